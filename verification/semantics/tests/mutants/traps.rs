//! Wrong plans that rules would make without their conditions, and the tests for conditions that traces do not show.

use crate::mutant::{Mutant, NONE};

/// By condition: a plan that rules without it would make.
pub const TRAPS: &[Mutant] = &[
    Mutant {
        rule: "a round trip through another fault domain is not the identity",
        wrong: "a participant that only echoes is bypassed, which hides its crash",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.send(b).map(|x| x + 1).send(a);",
        right: "let z = x.map(|x| x + 1).send(b).send(a);",
        mutant: "let z = x.map(|x| x + 1);",
        sent: &[&[1]],
        crash: Some(("b", 0)),
    },
    Mutant {
        rule: "stateless operators stay in the producer's or consumer's fault domain",
        wrong: "a `map` runs in a third fault domain, which crashes",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.map(|x| x + 1).send(b);",
        right: "let z = x.send(b).map(|x| x + 1);",
        mutant: "let z = x.send(c).map(|x| x + 1).send(b);",
        sent: &[&[1]],
        crash: Some(("c", 0)),
    },
    Mutant {
        rule: "the results of one element stay in one tick",
        wrong: "the results of one `flat_map` call fall into two ticks",
        common: "tick t at a; let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.batch(t).flat_map(|x| vec![x, x + 10]).count().all_ticks();",
        right: "let z = x.flat_map(|x| vec![x, x + 10]).batch(t).count().all_ticks();",
        mutant: "let z = x.flat_map(|x| vec![x, x + 10]).send(a).batch(t).count().all_ticks();",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "partial aggregation needs unordered input or a final reader",
        wrong: "an order-dependent fold is computed out of order",
        common: "clients.output(\"out\", z.map(|x| (0, x)));",
        source: "tick t at b; let z = a.source_iter(|| vec![1, 2]).send(b).fold(|| 0, |acc, x| *acc = *acc * 10 + x)
            .snapshot(t).all_ticks();",
        right: "tick t at b; let z = a.source_iter(|| vec![1, 2]).send(b).fold(|| 0, |acc, x| *acc = *acc * 10 + x)
            .snapshot(t).all_ticks();",
        mutant: "tick t at b; let z = a.source_iter(|| vec![1, 2]).unordered().send(b)
            .fold(|| 0, #[commutative] |acc, x| *acc = *acc * 10 + x).snapshot(t).all_ticks();",
        sent: &[&[]],
        ..NONE
    },
    Mutant {
        rule: "FIFO holds per channel, not per pair of instances",
        wrong: "two channels are assumed to preserve their relative order",
        common: "let s = a.source_iter(|| vec![1, 2]);
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = s.send(b).SUM;",
        right: "let z = s.send(b).SUM;",
        mutant: "let z = s.filter(|x| *x < 2).send(b).union(s.filter(|x| *x > 1).send(b)).arrival_order().SUM;",
        sent: &[&[]],
        ..NONE
    },
    Mutant {
        rule: "an atomic region moves as a unit",
        wrong: "a count misses a write that was already acknowledged",
        common: "tick t at a; let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); let w = x.batch(t);
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let k = w.all_ticks_atomic(); clients.output(\"acks\", k.end_atomic().map(|x| (0, x))); let z = k.count().snapshot(t).filter_if_some(w.max()).all_ticks();",
        right: "let k = w.all_ticks_atomic(); clients.output(\"acks\", k.end_atomic().map(|x| (0, x))); let z = k.count().snapshot(t).filter_if_some(w.max()).all_ticks();",
        mutant: "let k = w.all_ticks(); clients.output(\"acks\", k.map(|x| (0, x))); let z = k.count().snapshot(t).filter_if_some(w.max()).all_ticks();",
        sent: &[&[1, 2]],
        ..NONE
    },
    Mutant {
        rule: "quiescence ignores timers",
        wrong: "all replies are dropped while the heartbeat continues",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"beats\", a.interval(1s).map(|_| 7).map(|x| (0, x))); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.map(|x| x + 1);",
        right: "helper g of a[1]; let z = x.exchange(g, |x| x).map(|x| x + 1);",
        mutant: "let z = x.map(|x| x + 1).filter(|x| *x < 2).filter(|x| *x > 1);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "quorum emits keys only",
        wrong: "the payload of one vote is treated as the agreed value",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.broadcast(m).send(a).quorum(|x| x, 2);",
        right: "let z = x.broadcast(m).send(a).quorum(|x| x, 2);",
        mutant: "let z = x.broadcast(m).send(a).map(|x| x.0 * 100 + x.1);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "splitting a tick into keyed ticks needs unordered or per-key inputs",
        wrong: "the second of two ordered writes is acknowledged before the first is applied",
        common: "let s = b.source_iter(|| vec![1, 2]).send(a); let q = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"acks\", y.map(|x| (0, x))); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "tick t at a; let w = s.batch(t); let y = w.filter(|x| *x > 1).all_ticks();
            let n = w.persist().filter(|x| *x < 2).count();
            let z = q.batch(t).cross_singleton(n).map(|x| x.0 * 100 + *x.1).all_ticks();",
        right: "helper g of a[1]; tick t at g; let w = s.exchange(g, |x| x).batch(t); let y = w.filter(|x| *x > 1).all_ticks();
            let n = w.persist().filter(|x| *x < 2).count();
            let z = q.exchange(g, |x| x).batch(t).cross_singleton(n).map(|x| x.0 * 100 + *x.1).all_ticks();",
        mutant: "helper g of a[1]; helper k of a[1]; tick t at g; tick u at k;
            let y = s.filter(|x| *x > 1).exchange(k, |x| x).batch(u).all_ticks();
            let n = s.filter(|x| *x < 2).exchange(g, |x| x).batch(t).persist().count();
            let z = q.exchange(g, |x| x).batch(t).cross_singleton(n).map(|x| x.0 * 100 + *x.1).all_ticks();",
        sent: &[&[3]],
        ..NONE
    },
    Mutant {
        rule: "a nondeterministic choice may be split only by key",
        wrong: "a timer in two partitions fires twice",
        common: "clients.output(\"out\", z.map(|x| (0, x)));",
        source: "tick t at a; let z = a.interval(1s).batch(t).count().all_ticks();",
        right: "tick t at a; let z = a.interval(1s).batch(t).count().all_ticks();",
        mutant: "tick t at a; let z = a.interval(1s).union(a.interval(1s)).batch(t).count().all_ticks();",
        sent: &[&[]],
        ..NONE
    },
    Mutant {
        rule: "a refinement is not an equality in the e-graph",
        wrong: "two different refinements of one order are both used",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); let w = x.map(|x| x + 1);
            clients.output(\"out\", z.map(|x| (0, x))); clients.output(\"other\", y.map(|x| (0, x)));",
        source: "let o = x.union(w).arrival_order(); let z = o.SUM; let y = o.SUM;",
        right: "let o = x.union(w).arrival_order(); let z = o.SUM; let y = o.SUM;",
        mutant: "let z = x.union(w).arrival_order().SUM; let y = w.union(x).arrival_order().SUM;",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "role names do not make a refinement safe",
        wrong: "two orders with the same name are treated as one",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x))); clients.output(\"other\", y.map(|x| (0, x)));",
        source: "let y = x.arrival_order().SUM; let z = x.map(|x| x + 1).arrival_order().SUM;",
        right: "let y = x.arrival_order().SUM; let z = x.map(|x| x + 1).arrival_order().SUM;",
        mutant: "let y = x.arrival_order().SUM; let z = x.arrival_order().SUM;",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "facts do not propagate across a refinement",
        wrong: "a property of single-element ticks is applied to larger ticks",
        common: "tick t at a; let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.batch(t).unique().count().all_ticks();",
        right: "let z = x.batch(t).unique().count().all_ticks();",
        mutant: "let z = x.batch(t).count().all_ticks();",
        sent: &[&[1, 1]],
        ..NONE
    },
    Mutant {
        rule: "a fault domain fails as a unit",
        wrong: "a partition crashes alone while the heartbeat continues",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"beats\", a.interval(1s).map(|_| 7).map(|x| (0, x))); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.unique();",
        right: "helper h of a[2]; let z = x.exchange(h, |x| x).unique();",
        mutant: "let z = x.send(c).unique();",
        sent: &[&[1]],
        crash: Some(("c", 0)),
    },
    Mutant {
        rule: "an acknowledgement waits for the disk",
        wrong: "an acknowledged write is lost in a restart",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); let kept = x.persist_to(\"log\");
            clients.output(\"before\", a.recover::<u64>(\"log\").map(|x| (0, x)));
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = kept.map(|x| x + 1);",
        right: "let z = kept.map(|x| x + 1);",
        mutant: "let z = x.map(|x| x + 1);",
        sent: &[&[1]],
        crash: Some(("a", 0)),
    },
    Mutant {
        rule: "a quorum retains its keys until a watermark",
        wrong: "a key is freed at its quorum, and a late vote emits it again",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.broadcast(m).send(a).quorum(|x| x, 1);",
        right: "let z = x.broadcast(m).send(a).quorum(|x| x, 1);",
        mutant: "let z = x.broadcast(m).send(a).map(|x| x.1);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "facts about feedback variables hold by induction",
        wrong: "a loop's `unique` is removed because of the uniqueness that it provides",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.union(back).unique(); let back = z.union(z).filter(|x| *x < 3).map(|x| x + 1).send(a);",
        right: "let z = x.union(back).unique(); let back = z.union(z).filter(|x| *x < 3).map(|x| x + 1).send(a);",
        mutant: "let z = x.union(back); let back = z.union(z).filter(|x| *x < 3).map(|x| x + 1).send(a);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "each client's order is preserved",
        wrong: "two elements from one client reach a `scan` through different partitions",
        common: "let x = clients.input::<u64>(\"in\").send(a); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.map(|x| x.1).send(b).arrival_order().SUM;",
        right: "helper h of a[2]; let z = x.exchange(h, |x| x.0).map(|x| x.1).send(b).arrival_order().SUM;",
        mutant: "helper h of a[2]; let z = x.exchange(h, |x| x.1).map(|x| x.1).send(b).arrival_order().SUM;",
        sent: &[&[1, 2], &[3]],
        ..NONE
    },
    Mutant {
        rule: "each member's order is preserved",
        wrong: "two partitions of a member send one ordered stream",
        common: "let s = m.source_iter(|| vec![1, 2]); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = s.send(a).map(|x| x.1).arrival_order().SUM;",
        right: "helper g of m[1]; let z = s.exchange(g, |x| x).send(a).map(|x| x.1).arrival_order().SUM;",
        mutant: "helper h of m[2]; let z = s.exchange(h, |x| x).send(a).map(|x| x.1).arrival_order().SUM;",
        sent: &[&[]],
        ..NONE
    },
    Mutant {
        rule: "paths into one tick stay synchronized",
        wrong: "a read overtakes an earlier write on another channel",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "tick t at a; let n = x.filter(|x| *x < 2).batch(t).persist().count();
            let z = x.filter(|x| *x > 1).batch(t).cross_singleton(n).map(|x| x.0 * 100 + *x.1).all_ticks();",
        right: "helper g of a[1]; tick t at g; let y = x.exchange(g, |x| x);
            let n = y.filter(|x| *x < 2).batch(t).persist().count();
            let z = y.filter(|x| *x > 1).batch(t).cross_singleton(n).map(|x| x.0 * 100 + *x.1).all_ticks();",
        mutant: "helper g of a[1]; tick t at g; let n = x.filter(|x| *x < 2).exchange(g, |x| x).batch(t).persist().count();
            let z = x.filter(|x| *x > 1).exchange(g, |x| x).batch(t).cross_singleton(n).map(|x| x.0 * 100 + *x.1).all_ticks();",
        sent: &[&[1, 2]],
        ..NONE
    },
    Mutant {
        rule: "a watermark stays behind its data",
        wrong: "a replicated watermark overtakes an element in flight to a partition",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let w = x.map(|x| x + 1); let p = x.map(|x| (x, x)); let z = p.join(p).until(w, |x| *x).map(|x| x.0);",
        right: "helper g of a[1]; let y = x.exchange(g, |x| x); let p = y.map(|x| (x, x));
            let z = p.join(p).until(y.map(|x| x + 1), |x| *x).map(|x| x.0);",
        mutant: "helper h of a[2]; let p = x.map(|x| (x, x)).exchange(h, |x| x.0);
            let z = p.join(p).until(x.map(|x| x + 1).replicate(h), |x| *x).map(|x| x.0);",
        sent: &[&[1, 2]],
        ..NONE
    },
    Mutant {
        rule: "the items of `source_iter` come first",
        wrong: "an input reaches a helper before the items do",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.union(a.source_iter(|| vec![1, 2])).arrival_order().SUM;",
        right: "helper g of a[1]; let z = x.union(a.source_iter(|| vec![1, 2])).arrival_order().exchange(g, |x| x).SUM;",
        mutant: "helper g of a[1];
            let z = x.exchange(g, |x| x).union(a.source_iter(|| vec![1, 2]).exchange(g, |x| x)).arrival_order().SUM;",
        sent: &[&[3]],
        ..NONE
    },
];

/// Conditions whose absence no trace shows: the error, with the file and text of the test that detects it.
pub const ELSEWHERE: &[(&str, &str, &str, &str)] = &[
    (
        "every placement rule preserves order",
        "two deposits to one account are partitioned by amount, and reordered before the `scan`",
        "verification/semantics/tests/generated/rules/partition.toml",
        "a stream that is ordered per account is partitioned by amount",
    ),
    (
        "a member that loses its state is a new incarnation",
        "an acceptor restarts empty under its old ID and breaks its promise, so two values are chosen",
        "verification/semantics/tests/paxos.rs",
        "fn an_acceptor_that_comes_back_empty_is_found()",
    ),
    (
        "backpressure applies only to external inputs",
        "one stopped member blocks all of its senders",
        "runtime/tests/processes/overflow.rs",
        "fn a_member_that_has_stopped_is_given_up_and_the_rest_goes_on()",
    ),
    (
        "a Paxos promise (p1b) carries the checkpoint",
        "a new leader mistakes a truncated slot for a gap, and fills it",
        "tests/simulation/mutants.toml",
        "a promise does not carry the checkpoint",
    ),
    (
        "canonical keys",
        "0.0 and -0.0 are equal and are hashed apart",
        "optimizer/tests/traps/keys.rs",
        "0.0 and -0.0 are equal and are hashed apart",
    ),
    (
        "a buffer on every cycle",
        "fusing removes the send that made a cycle legal",
        "verification/tests/refused/meaning.rs",
        "a cycle without a hop",
    ),
];
