//! Mutants of the rules that let each partition emit a share of a sequence or of a lattice, or keep a copy of a shared state.

use crate::table::{Mutant, NONE};

pub const FORGET_BEFORE_HOP: Mutant = Mutant {
    rule: "forget-before-hop",
    wrong: "the results of an unkeyed `scan` are sent as a bag, and a crash leaves a gap",
    common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).arrival_order();
            clients.output(\"out\", z.map(|x| (0, x))); workload { observe(\"out\", bag); }",
    source: "let z = x.SUM.send(b);",
    right: "let z = x.SUM.send(b).unordered();",
    mutant: "helper h of a[2]; let z = x.SUM.unordered().exchange(h, |x| x).send(b);",
    sent: &[&[1, 2]],
    crash: Some(("a", 0)),
};

pub const SEND_BY_KEY: Mutant = Mutant {
    rule: "send-by-key",
    wrong: "the channels do not keep the order of each partition",
    common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.unordered().map(|x| (0, x)));",
    source: "let z = x.arrival_order().SUMS.send(b).SUMS;",
    right: "helper h of a[2]; helper k of b[2];
            let z = x.exchange(h, |x| x % 2).arrival_order().SUMS.send(k, |x| x % 2).arrival_order().SUMS;",
    mutant: "helper h of a[2]; helper k of b[2];
            let z = x.exchange(h, |x| x % 2).arrival_order().SUMS.unordered().send(k, |x| x % 2).arrival_order().SUMS;",
    sent: &[&[1, 2], &[3]],
    crash: Some(("a", 0)),
};

pub const PARTITION_TOGETHER: Mutant = Mutant {
    rule: "partition-together",
    wrong: "the results of one element reach the partition of their key in messages of their own",
    common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unordered().flat_map(|x| vec![x, x + 10]);
            clients.output(\"out\", y.key_by(|x| x % 2).arrival_order().SUM.values().map(|x| (0, x)));",
    source: "let y = x.map(|x| x);",
    right: "helper h of a[2]; tick u at a; let y = x.map(|x| x).arrival_order().batch(u).key_by(|x| x % 2)
            .fold(|| Vec::<u64>::new(), |packed, partial| packed.push(partial)).entries().all_ticks()
            .exchange(h, |(key, _)| key.clone()).flat_map(|(_, packed)| packed);",
    mutant: "helper h of a[2]; let y = x.map(|x| x).exchange(h, |x| x % 2);",
    sent: &[&[1, 3]],
    ..NONE
};

pub const GATHER: Mutant = Mutant {
    rule: "gather",
    wrong: "a replicated stream is gathered, which duplicates its elements",
    common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
    source: "let z = x.map(|x| x + 1);",
    right: "helper h of a[2]; let z = x.exchange(h, |x| x).map(|x| x + 1).gather(a);",
    mutant: "helper h of a[2]; let z = x.replicate(h).map(|x| x + 1).gather(a);",
    sent: &[&[1]],
    ..NONE
};

pub const GATHER_TOGETHER: Mutant = Mutant {
    rule: "gather-together",
    wrong: "a message repeats the results of earlier ones",
    common: "tick t at a; let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unordered();
            clients.output(\"out\", y.batch(t).count().all_ticks().map(|x| (0, x)));",
    source: "let y = x.flat_map(|x| vec![x, x + 10]);",
    right: "helper h of a[2]; tick u at h; let y = x.exchange(h, |x| x % 2).flat_map(|x| vec![x, x + 10]).arrival_order().batch(u)
            .fold(|| Vec::<u64>::new(), |packed, partial| packed.push(partial)).flat_map(|partial| [partial]).all_ticks()
            .gather(a).flat_map(|packed| packed);",
    mutant: "helper h of a[2]; tick u at h; let y = x.exchange(h, |x| x % 2).flat_map(|x| vec![x, x + 10]).arrival_order().batch(u)
            .persist().fold(|| Vec::<u64>::new(), |packed, partial| packed.push(partial)).flat_map(|partial| [partial]).all_ticks()
            .gather(a).flat_map(|packed| packed);",
    sent: &[&[1, 3]],
    ..NONE
};

pub const SPLIT_MERGE: Mutant = Mutant {
    rule: "split-merge",
    wrong: "each partition reports the size of its own set",
    common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); workload { observe(\"out\", lattice); }
            let s: SetUnion<u64> = y.map(|x| SetUnion::from_one(x));
            let z: Max<u64> = s.merge().map(#[monotone] |x| Max::new(x.len() as u64));
            clients.output(\"out\", z.map(#[monotone] |x| (0, x)));",
    source: "let y = x.map(|x| x);",
    right: "helper g of a[1]; let y = x.exchange(g, |x| x);",
    mutant: "helper h of a[2]; let y = x.exchange(h, |x| x);",
    sent: &[&[1, 2]],
    ..NONE
};

pub const SPLIT_BEHIND_BARRIER: Mutant = Mutant {
    rule: "split-behind-barrier",
    wrong: "a partition answers before the other one has applied a rare event",
    common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unordered();
            let y = asks.cross_singleton(sets.persist().count()).map(|x| x.0 * 100 + *x.1).all_ticks();
            clients.output(\"out\", z.map(|x| (0, x)));",
    source: "tick t at a; let asks = x.filter(|x| *x < 3).batch(t); let sets = x.filter(|x| *x > 2).batch(t);
            let z = y.map(|x| x);",
    right: "helper h of a[2]; tick t at h; let asks = x.filter(|x| *x < 3).exchange(h, |x| x).batch(t);
            let events = x.filter(|x| *x > 2).arrival_order().replicate(h); let sets = events.batch(t);
            let own = events.barrier_begin(); let z = y.barrier_hold(own.union(own.replicate(h)));",
    mutant: "helper h of a[2]; tick t at h; let asks = x.filter(|x| *x < 3).exchange(h, |x| x).batch(t);
            let sets = x.filter(|x| *x > 2).replicate(h).batch(t); let z = y.map(|x| x);",
    sent: &[&[3, 1, 2]],
    ..NONE
};

pub const ORDER_BY_KEY: Mutant = Mutant {
    rule: "order-by-key",
    wrong: "the order key does not determine the partition",
    common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).arrival_order();
            clients.output(\"out\", y.ordered_by(|x| x / 10).map(|x| (0, x)));",
    source: "let y = x.map(|x| x);",
    right: "helper h of a[2]; let y = x.exchange(h, |x| x / 10);",
    mutant: "helper h of a[2]; let y = x.exchange(h, |x| x % 2);",
    sent: &[&[1, 2, 11]],
    ..NONE
};

/// The closures of the locks are those of the runtime, whose tests explore their schedules. This shows that a plan needs them.
pub const LOCK_KEYS: Mutant = Mutant {
    rule: "lock-keys",
    wrong: "a step that accesses two keys runs at the partition of one, without the entry of the other",
    common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unordered();
            clients.output(\"out\", y.arrival_order().SUM.unordered().map(|x| (0, x)));",
    source: "let y = x.map(|x| x);",
    right: "helper g of a[1]; let y = x.exchange(g, |x| x % 2);",
    mutant: "helper h of a[2]; let y = x.exchange(h, |x| x % 2);",
    sent: &[&[1, 2]],
    ..NONE
};
