//! Partial aggregation: plans with combiners, compared with other plans.

use crate::support::microbenchmark;
use crate::support::plan::{gain, planned, uses};
use suki_ir::Op;
use suki_ir::delivery::Delivery;
use suki_optimizer::Outcome;

const HEAD: &str = r#"
    struct Event { user: u64, value: u64, delta: i64 }
    struct Stats { count: u64, sum: u64, high: u64 }
    process p; external clients; tick t at p;
    let arrived = clients.input::<Event>("events").send(p);
    let events = arrived.map(|(_, event)| event);
    let beats = p.interval(1s).batch(t);
"#;

/// Returns a program that reports a value of the tick `t` once a second.
fn reporting(statements: &str, value: &str) -> String {
    let report = format!("beats.cross_singleton({value}).map(|(_, value)| (ClientId::new(0), value.clone()))");
    format!("{HEAD} {statements} clients.output(\"report\", {report}.all_ticks());")
}

#[test]
fn peak_matches_its_version_by_hand() {
    let by_hand = microbenchmark("peak").replace(
        r#"clients.input::<u64>("readings").send(monitor).map(|(_, value)| value);"#,
        r#"partial.send(monitor).map(|(_, value)| value);
        cluster parts[19]; tick turn at parts;
        #[balanced] let all = clients.input::<(MemberId<parts>, u64)>("readings").demux(parts);
        #[rate(0.01)] let partial = all.map(|(_, value)| value).batch(turn).max().all_ticks();"#,
    );
    let by_hand = planned(&by_hand, false).after.throughput_per_s;
    for keeps_closures in [false, true] {
        let outcome = planned(&microbenchmark("peak"), keeps_closures);
        assert!(outcome.after.throughput_per_s >= 0.8 * by_hand, "{}x\n{}", gain(&outcome), outcome.plan);
        // The simulator must not reorder the partial results of one partition, because the runtime does not.
        let Outcome { plan, streams, .. } = &outcome;
        let gather = plan.operator_ids().find(|id| matches!(plan.operator(*id).op, Op::Gather { .. }));
        assert!(Delivery::of(plan, streams).is_fifo(streams, gather.expect("partial results are gathered")));
    }
}

/// These combiners consist of the program's own closures, so a program in Rust gets them too.
#[test]
fn combiners_pass_a_union_without_new_closures() {
    let others = r#"let others = clients.input::<u64>("others").send(p).map(|(_, value)| value);"#;
    let carried = "let earlier: u64 = top.flat_map(|top| [top]).defer_tick();
        let top = events.map(|event| event.value).batch(t).union(earlier).max();";
    let united = "events.map(|event| event.value).batch(t).union(others.batch(t)).persist().max()";
    for (statements, value) in [(others, united), (carried, "top")] {
        let [free, compiled] = [false, true].map(|rust| planned(&reporting(statements, value), rust));
        assert!(uses(&compiled, "combine-before-send") > 0, "{value}\n{}", compiled.plan);
        assert!(gain(&compiled) > 8.0, "{value}: {}x\n{}", gain(&compiled), compiled.plan);
        assert_eq!(compiled.plan, free.plan);
    }
}
