//! For each rule, a correct plan and one made by a wrong variant of the rule.

/// One wrong rule.
pub struct Mutant {
    /// The name of the rule, or of the condition that excludes the plan.
    pub rule: &'static str,
    /// What is wrong with the plan.
    pub wrong: &'static str,
    /// Statements that all three programs share.
    pub common: &'static str,
    /// The rest of the source.
    pub source: &'static str,
    /// The rest of the plan.
    pub right: &'static str,
    /// The rest of the wrong plan.
    pub mutant: &'static str,
    /// What each client sends.
    pub sent: &'static [&'static [u64]],
    /// Who may crash.
    pub crash: Option<(&'static str, u32)>,
}

pub(crate) const NONE: Mutant =
    Mutant { rule: "", wrong: "", common: "", source: "", right: "", mutant: "", sent: &[], crash: None };

const SUM: &str = "scan(|| 0, |acc, x, out| { *acc = *acc * 10 + x; out.push(*acc); })";

const SUMS: &str = "scan(|| (0, 0), |sums, x, out| {
    let sum = if x % 2 == 0 { &mut sums.0 } else { &mut sums.1 }; *sum = *sum * 10 + x; out.push(*sum); })";

/// Replaces `SUM` by a scan that appends digits, so that every order gives another result, and `SUMS` by one that does so for
/// even and odd numbers separately.
pub fn text(common: &str, rest: &str) -> String {
    format!("{common}\n{rest}").replace("SUMS", SUMS).replace("SUM", SUM)
}

/// Mutants of the rules, in the order of the rule table.
pub const RULES: &[Mutant] = &[
    Mutant {
        rule: "fuse-stateless",
        wrong: "the stages are fused in the wrong order",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.map(|x| x + 1).map(|x| x * 10);",
        right: "let z = x.map(|x| (x + 1) * 10);",
        mutant: "let z = x.map(|x| x * 10).map(|x| x + 1);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "push-down",
        wrong: "a closure that calls `self_id()` moves to the sender",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x.0 * 100 + x.1)));",
        source: "let z = x.broadcast(m).map(|x| x + self_id().index() as u64).send(a);",
        right: "let z = x.broadcast(m).map(|x| x + self_id().index() as u64).send(a);",
        mutant: "let z = x.map(|x| x + self_id().index() as u64).broadcast(m).send(a);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "push-down-tagged",
        wrong: "equal elements from different members are merged",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.broadcast(m).send(b).map(|x| x.1).map(|x| x + 1);",
        right: "let z = x.broadcast(m).map(|x| x + 1).send(b).map(|x| x.1);",
        mutant: "let z = x.broadcast(m).map(|x| x + 1).send(b).map(|x| x.1).unique();",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "project-early",
        wrong: "the projection drops a field that is used",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.map(|x| x.0 + 1);",
        right: "let z = x.map(|x| x.0).map(|x| x + 1);",
        mutant: "let z = x.map(|x| x.1).map(|x| x + 1);",
        sent: &[&[12]],
        ..NONE
    },
    Mutant {
        rule: "project-before-join",
        wrong: "the projection drops the join key",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.join(x).map(|x| x.1).map(|x| x.0);",
        right: "let z = x.join(x.map(|x| (x.0, ()))).map(|x| x.1).map(|x| x.0);",
        mutant: "let z = x.join(x.map(|x| (x.1, ()))).map(|x| x.1).map(|x| x.0);",
        sent: &[&[12, 13]],
        ..NONE
    },
    Mutant {
        rule: "filter-before-join",
        wrong: "a filter on one input is applied to both",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.join(x).filter(|x| x.1.0 > 2).map(|x| x.1).map(|x| x.0 * 100 + x.1);",
        right: "let z = x.filter(|x| x.1 > 2).join(x).map(|x| x.1).map(|x| x.0 * 100 + x.1);",
        mutant: "let z = x.filter(|x| x.1 > 2).join(x.filter(|x| x.1 > 2)).map(|x| x.1).map(|x| x.0 * 100 + x.1);",
        sent: &[&[12, 13]],
        ..NONE
    },
    crate::order::FILTER_BEFORE_MAP,
    crate::order::REORDER_JOINS,
    Mutant {
        rule: "stateless-before-union",
        wrong: "the operator is applied to only one input",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.union(x.map(|x| x * 10)).map(|x| x + 1);",
        right: "let z = x.map(|x| x + 1).union(x.map(|x| x * 10).map(|x| x + 1));",
        mutant: "let z = x.map(|x| x + 1).union(x.map(|x| x * 10));",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "unique-elimination",
        wrong: "`unique` is removed from a stream with duplicates",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.unique().unique();",
        right: "let z = x.unique();",
        mutant: "let z = x.map(|x| x);",
        sent: &[&[1, 1]],
        ..NONE
    },
    Mutant {
        rule: "unique-early",
        wrong: "duplicates from different members are not removed",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.broadcast(m).send(b).map(|x| x.1).unique();",
        right: "let z = x.unique().broadcast(m).send(b).map(|x| x.1).unique();",
        mutant: "let z = x.unique().broadcast(m).send(b).map(|x| x.1);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "combine-early",
        wrong: "the receiver does not combine the members' partial results",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.broadcast(m).send(b).map(|x| x.1).map(|x| x / 10).unique();",
        right: "let z = x.broadcast(m).unique().send(b).map(|x| x.1).map(|x| x / 10).unique();",
        mutant: "let z = x.broadcast(m).unique().send(b).map(|x| x.1).map(|x| x / 10);",
        sent: &[&[1, 1]],
        ..NONE
    },
    Mutant {
        rule: "forget-early",
        wrong: "the order is discarded before a `scan`",
        common: "clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = a.source_iter(|| vec![1, 2]).send(b).SUM.unordered();",
        right: "let z = a.source_iter(|| vec![1, 2]).send(b).SUM;",
        mutant: "let z = a.source_iter(|| vec![1, 2]).unordered().send(b).arrival_order().SUM;",
        sent: &[&[]],
        ..NONE
    },
    crate::shares::FORGET_BEFORE_HOP,
    Mutant {
        rule: "map-across-batch",
        wrong: "two results of one element fall into different ticks",
        common: "tick t at a; let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.batch(t).map(|x| x + 1).flat_map(|x| vec![x, x + 10]).count().all_ticks();",
        right: "let z = x.map(|x| x + 1).flat_map(|x| vec![x, x + 10]).batch(t).count().all_ticks();",
        mutant: "let z = x.map(|x| x + 1).flat_map(|x| vec![x, x + 10]).send(a).batch(t).count().all_ticks();",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "filter-across-batch",
        wrong: "a tick that would output a count of 0 is skipped",
        common: "tick t at a; tick u at a; let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.union(y).map(|x| (0, x)));",
        source: "let y = x.batch(u).filter(|x| *x > 1).all_ticks();
            let z = x.batch(t).filter(|x| *x > 1).count().all_ticks();",
        right: "let y = x.filter(|x| *x > 1).batch(u).all_ticks();
            let z = x.batch(t).filter(|x| *x > 1).count().all_ticks();",
        mutant: "let y = x.batch(u).filter(|x| *x > 1).all_ticks();
            let z = x.filter(|x| *x > 1).batch(t).count().all_ticks();",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "stateless-across-all-ticks",
        wrong: "the operator runs both inside and after the tick",
        common: "tick t at a; let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.batch(t).map(|x| x + 1).all_ticks();",
        right: "let z = x.batch(t).all_ticks().map(|x| x + 1);",
        mutant: "let z = x.batch(t).map(|x| x + 1).all_ticks().map(|x| x + 1);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "split-by-key",
        wrong: "elements that join in a tick go to different partitions",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x.1.0 * 100 + x.1.1)));",
        source: "tick t at a; let y = x.batch(t); let z = y.join(y.persist()).all_ticks();",
        right: "helper h of a[2]; tick t at h; let y = x.exchange(h, |x| x.0).batch(t);
            let z = y.join(y.persist()).all_ticks();",
        mutant: "helper h of a[2]; tick t at h; let y = x.exchange(h, |x| x.1).batch(t);
            let z = y.join(y.persist()).all_ticks();",
        sent: &[&[12, 13]],
        ..NONE
    },
    Mutant {
        rule: "split-stateless-tick",
        wrong: "the tick of each partition keeps its elements",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unordered();
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "tick t at a; let z = x.batch(t).count().flat_map(|x| vec![x]).unordered().all_ticks();",
        right: "helper h of a[2]; tick t at h;
            let z = x.exchange(h, |x| x).batch(t).count().flat_map(|x| vec![x]).unordered().all_ticks();",
        mutant: "helper h of a[2]; tick t at h;
            let z = x.exchange(h, |x| x).batch(t).persist().count().flat_map(|x| vec![x]).unordered().all_ticks();",
        sent: &[&[1, 2, 3]],
        ..NONE
    },
    crate::shares::SPLIT_BEHIND_BARRIER,
    Mutant {
        rule: "combine-before-send",
        wrong: "partial counts are counted instead of added",
        common: "tick t at a; let x = clients.input::<u64>(\"in\").send(a);
            clients.output(\"out\", z.all_ticks().map(|x| (0, x)));",
        source: "let z = x.batch(t).persist().count();",
        right: "helper h of a[2]; tick combiner_1 at h;
            let y = x.exchange(h, |x| x.0).batch(combiner_1).count().flat_map(|x| vec![x]).unordered().all_ticks();
            let z = y.gather(a).batch(t).persist().fold(|| 0, #[commutative] |acc, x| *acc += x);",
        mutant: "helper h of a[2]; tick combiner_1 at h;
            let y = x.exchange(h, |x| x.0).batch(combiner_1).count().flat_map(|x| vec![x]).unordered().all_ticks();
            let z = y.gather(a).batch(t).persist().count();",
        sent: &[&[1, 2], &[3]],
        ..NONE
    },
    Mutant {
        rule: "implement-source",
        wrong: "a timer is duplicated",
        common: "clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = a.interval(1s).map(|_| 7);",
        right: "helper g of a[1]; let z = a.interval(1s).map(|_| 7);",
        mutant: "let z = a.interval(1s).union(a.interval(1s)).map(|_| 7);",
        sent: &[&[]],
        ..NONE
    },
    Mutant {
        rule: "implement-stateless",
        wrong: "a sum is assumed to preserve the partitioning key",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.map(|x| x.0 + x.1).unique();",
        right: "helper h of a[2]; let z = x.map(|x| x.0 + x.1).exchange(h, |x| x).unique();",
        mutant: "helper h of a[2]; let z = x.exchange(h, |x| x.0).map(|x| x.0 + x.1).unique();",
        sent: &[&[12, 21]],
        ..NONE
    },
    Mutant {
        rule: "implement-union",
        wrong: "one input is replicated, and the other is partitioned",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.union(x.map(|x| x + 1));",
        right: "helper h of a[2]; let z = x.exchange(h, |x| x).union(x.map(|x| x + 1).exchange(h, |x| x));",
        mutant: "helper h of a[2]; let z = x.exchange(h, |x| x).union(x.map(|x| x + 1).replicate(h));",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "implement-join",
        wrong: "the inputs are partitioned by different fields",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x.1.0 * 100 + x.1.1)));",
        source: "let z = x.join(x);",
        right: "helper h of a[2]; let y = x.exchange(h, |x| x.0); let z = y.join(y);",
        mutant: "helper h of a[2]; let z = x.exchange(h, |x| x.0).join(x.exchange(h, |x| x.1));",
        sent: &[&[12]],
        ..NONE
    },
    Mutant {
        rule: "implement-join-replicated",
        wrong: "neither input is replicated",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x.1.0 * 100 + x.1.1)));",
        source: "let z = x.join(x);",
        right: "helper h of a[2]; let z = x.exchange(h, |x| x.0).join(x.replicate(h));",
        mutant: "helper h of a[2]; let z = x.exchange(h, |x| x.0).join(x.exchange(h, |x| x.1));",
        sent: &[&[12]],
        ..NONE
    },
    Mutant {
        rule: "implement-quorum",
        wrong: "votes are partitioned by sender",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.broadcast(m).send(a).quorum(|x| x, 2);",
        right: "helper h of a[2]; let z = x.broadcast(m).send(h, |x| x.1).quorum(|x| x, 2);",
        mutant: "helper h of a[2]; let z = x.broadcast(m).send(h, |x| x.0).quorum(|x| x, 2);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "implement-unique",
        wrong: "duplicates are partitioned by sender",
        common: "clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unique();",
        right: "helper h of a[2]; let z = clients.input::<u64>(\"in\").send(h, |x| x.1).map(|x| x.1).unique();",
        mutant: "helper h of a[2]; let z = clients.input::<u64>(\"in\").send(h, |x| x.0).map(|x| x.1).unique();",
        sent: &[&[1], &[1]],
        ..NONE
    },
    Mutant {
        rule: "implement-scan",
        wrong: "two partitions each have a copy of an unkeyed state",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.arrival_order().SUM;",
        right: "helper g of a[1]; let z = x.exchange(g, |x| x).arrival_order().SUM;",
        mutant: "helper h of a[2]; let z = x.exchange(h, |x| x).arrival_order().SUM;",
        sent: &[&[1, 2]],
        ..NONE
    },
    Mutant {
        rule: "implement-running",
        wrong: "two partitions each count the same key",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x.0 * 100 + x.1)));",
        source: "tick t at a; let z = x.key_by(|x| x.0).count().snapshot(t).entries().delta().all_ticks();",
        right: "helper h of a[2]; tick t at h;
            let z = x.exchange(h, |x| x.0).key_by(|x| x.0).count().snapshot(t).entries().delta().all_ticks();",
        mutant: "helper h of a[2]; tick t at h;
            let z = x.exchange(h, |x| x.1).key_by(|x| x.0).count().snapshot(t).entries().delta().all_ticks();",
        sent: &[&[12, 13]],
        ..NONE
    },
    Mutant {
        rule: "implement-arrival-order",
        wrong: "one arrival order is decided twice",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unordered();
            clients.output(\"out\", z.map(|x| (0, x))); clients.output(\"other\", y.map(|x| (0, x)));",
        source: "let o = x.arrival_order(); let z = o.SUM; let y = o.SUM;",
        right: "helper g of a[1]; let o = x.exchange(g, |x| x).arrival_order(); let z = o.SUM; let y = o.SUM;",
        mutant: "helper g of a[1]; let z = x.arrival_order().SUM; let y = x.exchange(g, |x| x).arrival_order().SUM;",
        sent: &[&[1, 2]],
        ..NONE
    },
    Mutant {
        rule: "implement-whole",
        wrong: "a cross product pairs elements only within each partition",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x.0 * 100 + x.1)));",
        source: "let z = x.cross_product(x);",
        right: "helper g of a[1]; let y = x.exchange(g, |x| x); let z = y.cross_product(y);",
        mutant: "helper h of a[2]; let y = x.exchange(h, |x| x); let z = y.cross_product(y);",
        sent: &[&[1, 2]],
        ..NONE
    },
    crate::shares::SPLIT_MERGE,
    Mutant {
        rule: "implement-cross-replicated",
        wrong: "both inputs are replicated",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x.0 * 100 + x.1)));",
        source: "let z = x.cross_product(x);",
        right: "helper h of a[2]; let z = x.exchange(h, |x| x).cross_product(x.replicate(h));",
        mutant: "helper h of a[2]; let z = x.replicate(h).cross_product(x.replicate(h));",
        sent: &[&[1, 2]],
        ..NONE
    },
    Mutant {
        rule: "implement-persist",
        wrong: "every replica logs and emits the element",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.persist_to(\"log\");",
        right: "helper h of a[2]; let z = x.exchange(h, |x| x).persist_to(\"log\");",
        mutant: "helper h of a[2]; let z = x.replicate(h).persist_to(\"log\");",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "split-log",
        wrong: "a log is written and recovered with different keys",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", old.map(|x| x.0).unique().map(|x| (0, x)));",
        source: "let kept = x.persist_to(\"log\"); let old = a.recover::<(u64, u64)>(\"log\");",
        right: "helper h of a[2]; let kept = x.exchange(h, |x| x.0).persist_to(\"log\");
            let old = h.recover_part::<(u64, u64)>(\"log\", |x| x.0);",
        mutant: "helper h of a[2]; let kept = x.exchange(h, |x| x.1).persist_to(\"log\");
            let old = h.recover_part::<(u64, u64)>(\"log\", |x| x.0);",
        sent: &[&[12, 13]],
        crash: Some(("a", 0)),
    },
    Mutant {
        rule: "implement-inspect",
        wrong: "every replica inspects and emits the element",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.inspect(|x| format!(\"{x}\"));",
        right: "helper h of a[2]; let z = x.exchange(h, |x| x).inspect(|x| format!(\"{x}\"));",
        mutant: "helper h of a[2]; let z = x.replicate(h).inspect(|x| format!(\"{x}\"));",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "implement-region",
        wrong: "two processes each run the tick group",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "tick t at a; let z = x.batch(t).persist().count().all_ticks();",
        right: "helper g of a[1]; tick t at g; let z = x.exchange(g, |x| x).batch(t).persist().count().all_ticks();",
        mutant: "helper g of a[1]; helper k of a[1]; tick t at g; tick s at k;
            let u = x.filter(|x| *x > 1).exchange(g, |x| x).batch(t).persist().count().all_ticks();
            let v = x.filter(|x| *x < 2).exchange(k, |x| x).batch(s).persist().count().all_ticks();
            let z = u.gather(a).union(v.gather(a));",
        sent: &[&[1, 2]],
        ..NONE
    },
    Mutant {
        rule: "implement-sink",
        wrong: "two partitions emit one ordered output",
        common: "clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = a.source_iter(|| vec![1, 2]); workload { observe(\"out\", sequence); }",
        right: "helper g of a[1]; let z = a.source_iter(|| vec![1, 2]).exchange(g, |x| x);",
        mutant: "helper h of a[2]; let z = a.source_iter(|| vec![1, 2]).exchange(h, |x| x);",
        sent: &[&[]],
        ..NONE
    },
    Mutant {
        rule: "refer",
        wrong: "a feedback variable is bound to the wrong stream",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.union(back.map(|x| x + 1)); let back = z.filter(|x| *x < 3).send(a);",
        right: "helper g of a[1]; let z = x.exchange(g, |x| x).union(back.map(|x| x + 1));
            let back = z.filter(|x| *x < 3).send(g, |x| x);",
        mutant: "let z = x.union(back.map(|x| x + 1)); let back = x.filter(|x| *x < 3).send(a);",
        sent: &[&[1]],
        ..NONE
    },
    Mutant {
        rule: "enter",
        wrong: "two partitions send one ordered stream",
        common: "clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = a.source_iter(|| vec![1, 2]).send(b).arrival_order().SUM;",
        right: "helper g of a[1]; let z = a.source_iter(|| vec![1, 2]).exchange(g, |x| x).send(b).arrival_order().SUM;",
        mutant: "helper h of a[2]; let z = a.source_iter(|| vec![1, 2]).exchange(h, |x| x).send(b).arrival_order().SUM;",
        sent: &[&[]],
        ..NONE
    },
    Mutant {
        rule: "decouple",
        wrong: "the helper is in another fault domain",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.map(|x| x + 1).send(b);",
        right: "helper g of a[1]; let z = x.exchange(g, |x| x).map(|x| x + 1).send(b);",
        mutant: "helper g of c[1]; let z = x.send(g, |x| x).map(|x| x + 1).send(b);",
        sent: &[&[1]],
        crash: Some(("c", 0)),
    },
    Mutant {
        rule: "partition",
        wrong: "a stream that is ordered per account is partitioned by amount",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"first\", o.SUM.values().map(|x| (0, x)));
            clients.output(\"out\", z.values().map(|x| (0, x)));",
        source: "let o = x.key_by(|x| x / 10).arrival_order(); let z = o.SUM;",
        right: "helper h of a[2]; let o = x.exchange(h, |x| x / 10).key_by(|x| x / 10).arrival_order(); let z = o.SUM;",
        mutant: "helper h of a[2]; let o = x.key_by(|x| x / 10).arrival_order();
            let z = o.exchange(h, |x| x.1).values().gather(a).key_by(|x| x / 10).arrival_order().SUM;",
        sent: &[&[1, 2]],
        ..NONE
    },
    crate::shares::PARTITION_TOGETHER,
    crate::shares::SEND_BY_KEY,
    crate::shares::ORDER_BY_KEY,
    crate::shares::LOCK_KEYS,
    crate::shares::GATHER,
    crate::shares::GATHER_TOGETHER,
    Mutant {
        rule: "replicate",
        wrong: "each replica makes its own nondeterministic choice",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unordered();
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.arrival_order().SUM.unique();",
        right: "helper h of a[2]; let z = x.arrival_order().SUM.replicate(h).gather(a).unique();",
        mutant: "helper h of a[2]; let z = x.replicate(h).arrival_order().SUM.gather(a).unique();",
        sent: &[&[1, 2]],
        ..NONE
    },
    Mutant {
        rule: "widen",
        wrong: "a stream is assumed to be partitioned by another key",
        common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.map(|x| x.1).unique();",
        right: "helper h of a[2]; let z = x.exchange(h, |x| x.1).map(|x| x.1).unique();",
        mutant: "helper h of a[2]; let z = x.exchange(h, |x| x.0).map(|x| x.1).unique();",
        sent: &[&[11, 21]],
        ..NONE
    },
    Mutant {
        rule: "fuse",
        wrong: "two locations share a process without `colocate`",
        common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
        source: "let z = x.send(b).send(a).union(x.send(c).send(a)).unique();",
        right: "helper g of a[1]; let z = x.send(b).send(a).union(x.send(c).send(a)).unique();",
        mutant: "fuse(b, c); let z = x.send(b).send(a).union(x.send(c).send(a)).unique();",
        sent: &[&[1]],
        crash: Some(("b", 0)),
    },
];
