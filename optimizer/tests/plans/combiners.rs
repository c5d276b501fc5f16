//! Partial aggregation: which programs get combiners, what they gain, and which must stay as written.

use crate::sequences::{checked, planned, program};
use crate::support::plan::{Ask, gain};
use crate::support::read;
use suki_cost_model::Flush;
use suki_ir::Op;
use suki_ir::delivery::Delivery;
use suki_optimizer::Outcome;
use suki_rewrites::analyses::combiner::{Scope, find};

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

fn combines(outcome: &Outcome) -> bool {
    outcome.rules.iter().any(|rule| rule.name == "combine-before-send")
}

fn is_offered(text: &str, keeps_closures: bool) -> bool {
    let (program, streams) = read(text);
    !find(&program, &streams, Scope { keeps_closures, with_keys: true, is_busy: &|_| true }).is_empty()
}

#[test]
#[allow(deprecated)]
fn the_deprecated_function_moves_a_combiner_to_its_sender() {
    let (program, streams) = read(
        r#"process p; cluster members[3]; external clients; tick t at p;
        let readings = clients.input::<(MemberId<members>, u64)>("readings").demux(members).map(|(_, value)| value);
        let highest = readings.send(p).map(|(_, value)| value).batch(t).persist().max();
        let report = p.interval(1s).batch(t).cross_singleton(highest).map(|(_, value)| (ClientId::new(0), value.clone()));
        clients.output("report", report.all_ticks());"#,
    );
    let scope = Scope { keeps_closures: false, with_keys: true, is_busy: &|_| true };
    let found = find(&program, &streams, scope);
    let moved = suki_rewrites::combiner::at_senders(&program, &streams, scope, &found);
    assert!(!found.is_empty() && moved.len() == found.len() && moved != found, "{moved:?}");
    assert!(moved.iter().all(|combiner| matches!(program.operator(combiner.root()).op, Op::Send { .. })), "{moved:?}");
}

#[test]
fn peak_matches_its_version_by_hand() {
    let by_hand = program("peak").replace(
        r#"clients.input::<u64>("readings").send(monitor).map(|(_, value)| value);"#,
        r#"partial.send(monitor).map(|(_, value)| value);
        cluster parts[19]; tick turn at parts;
        #[balanced] let all = clients.input::<(MemberId<parts>, u64)>("readings").demux(parts);
        #[rate(0.01)] let partial = all.map(|(_, value)| value).batch(turn).max().all_ticks();"#,
    );
    let by_hand = planned(&by_hand, false).after.throughput_per_s;
    for keeps_closures in [false, true] {
        let outcome = planned(&program("peak"), keeps_closures);
        assert!(outcome.after.throughput_per_s >= 0.8 * by_hand, "{}x\n{}", gain(&outcome), outcome.plan);
        // The simulator must not reorder the partial results of one partition, because the runtime does not.
        let Outcome { plan, streams, .. } = &outcome;
        let gather = plan.operator_ids().find(|id| matches!(plan.operator(*id).op, Op::Gather { .. }));
        assert!(Delivery::of(plan, streams).is_fifo(streams, gather.expect("partial results are gathered")));
    }
}

#[test]
fn aggregates_scale_with_the_partitions() {
    let both = [
        ("", "events.count().snapshot(t)"),
        ("", "events.map(|event| event.value).min().snapshot(t)"),
        ("", "events.filter(|event| event.value > 9).count().snapshot(t)"),
        ("", "events.fold(|| 0u64, #[commutative] |sum, event| *sum += event.value).snapshot(t)"),
        ("", "events.reduce(#[commutative] |best, other| if other.value > best.value { *best = other }).snapshot(t)"),
        ("", "events.batch(t).map(|event| event.value).persist().max()"),
        ("", "events.batch(t).persist().count()"),
        ("", "events.key_by(|event| event.user).count().snapshot(t).values().max()"),
        ("", "events.map(|event| (event.user, event.value)).key_by(|pair| pair.0).max().snapshot(t).values().max()"),
        ("", "events.batch(t).persist().key_by(|event| event.user).count().values().max()"),
        (
            "clients.output(\"acks\", arrived.map(|(client, event)| (client, event.user)));",
            "events.count().snapshot(t)",
        ),
        (
            "",
            "events.fold(|| Stats { count: 0, sum: 0, high: 0 }, #[commutative] |stats, event| {
            stats.count += 1; stats.sum += event.value; if event.value > stats.high { stats.high = event.value; }
        }).snapshot(t)",
        ),
    ];
    let needs_closures = [
        "events.key_by(|event| event.user).fold(|| 0i64, #[commutative] |sum, event| *sum -= event.delta)
            .snapshot(t).values().min()",
        "events.count().snapshot(t).cross_singleton(arrived.map(|(_, event)| event.value).max().snapshot(t))
            .map(|(count, high)| (count, *high))",
        "events.batch(t).filter(|event| event.value > 9).persist().count()",
    ];
    let both = both.iter().flat_map(|(statements, value)| [false, true].map(|rust| (*statements, *value, rust)));
    for (statements, value, keeps_closures) in both.chain(needs_closures.map(|value| ("", value, false))) {
        let outcome = planned(&reporting(statements, value), keeps_closures);
        println!("{:>6.2}x {value}", gain(&outcome));
        assert!(combines(&outcome) && gain(&outcome) > 10.0, "{value}: {}x\n{}", gain(&outcome), outcome.plan);
    }
    for value in needs_closures {
        assert!(!is_offered(&reporting("", value), true), "{value}");
    }
    let outcome = planned(&program("statistics"), false);
    assert!(gain(&outcome) > 10.0, "{}x\n{}", gain(&outcome), outcome.plan);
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
        assert!(combines(&compiled) && gain(&compiled) > 8.0, "{value}: {}x\n{}", gain(&compiled), compiled.plan);
        assert_eq!(compiled.plan, free.plan);
    }
}

/// Returns a join that forgets old keys. Its data passes through `order`.
fn windowed(order: &str) -> String {
    format!(
        r#"process p; external clients;
        let events = clients.input::<(u64, u64)>("events").send(p);
        let data = events{order};
        let views = data.map(|(client, (time, ad))| ((time, ad), client));
        let clicks = clients.input::<(u64, u64)>("clicks").send(p).map(|(_, key)| (key, ()));
        let low: u64 = events.map(|(_, (time, _))| time.saturating_sub(10));
        let pairs = views.join(clicks).until(low, |(time, _)| *time);
        clients.output("pairs", pairs.map(|(key, (client, ()))| (client, key)));"#
    )
}

#[test]
fn watermarks_are_combined_unless_they_must_stay_behind_their_data() {
    for keeps_closures in [false, true] {
        let outcome = planned(&windowed(".unordered()"), keeps_closures);
        assert!(combines(&outcome) && gain(&outcome) > 8.0, "{}x\n{}", gain(&outcome), outcome.plan);
    }
    assert!(!is_offered(&windowed(".filter(|_| true)"), false));
}

#[test]
fn traps_get_no_combiner() {
    let pairs = "events.map(|event| (1u64, event.value))";
    let traps = [
        // The tick confirms each element, so a later report must include it.
        ("let all = arrived.batch(t); clients.output(\"acks\", all.all_ticks());", "all.persist().count()".into()),
        (
            "let all = arrived.batch(t).all_ticks_atomic(); clients.output(\"acks\", all.end_atomic());",
            "all.count().snapshot(t)".into(),
        ),
        // A client's query must see its earlier events.
        ("clients.output(\"asked\", arrived.batch(t).all_ticks());", "events.count().snapshot(t)".into()),
        ("", "events.arrival_order().count().snapshot(t)".into()),
        ("", "events.map(|event| event.value).union(p.source_iter(|| vec![7u64])).max().snapshot(t)".into()),
        ("", format!("{pairs}.reduce(#[commutative] |a, b| {{ a.0 += 1; a.1 += b.1; }}).snapshot(t)")),
        (
            "",
            format!(
                "{pairs}.key_by(|pair| pair.0).reduce(#[commutative] |a, b| a.0 += b.0).snapshot(t).keys().sort().last()"
            ),
        ),
        ("", format!("{pairs}.fold(|| 100u64, #[commutative] |sum, (_, n)| *sum += n).snapshot(t)")),
        ("", format!("{pairs}.fold(|| 0u64, #[commutative] |sum, _| *sum += *sum / 2 + 1).snapshot(t)")),
        ("", format!("{pairs}.fold(|| 0u64, #[commutative] |sum, _| if *sum < 9 {{ *sum += 1 }}).snapshot(t)")),
        ("", format!("{pairs}.fold(|| (0u64, 0u64), #[commutative] |(a, b), _| {{ *a += 1; *b += *a; }}).snapshot(t)")),
        ("", format!("{pairs}.fold(|| 0u64, #[commutative] |all, (a, b)| {{ *all += a; *all |= b; }}).snapshot(t)")),
    ];
    for (statements, value) in traps {
        assert!(!is_offered(&reporting(statements, &value), false), "{statements} {value}");
    }
    // A partial sum of signed numbers may overflow where no prefix does, and a program in Rust may check for that.
    let signed = reporting("", "events.map(|event| event.delta).reduce(#[commutative] |a, b| *a += b).snapshot(t)");
    assert!(is_offered(&signed, false) && !is_offered(&signed, true));
}

#[test]
fn a_combiner_that_sends_nothing_is_not_used() {
    let outcome = checked(&Ask { flush: Flush::Turn, ..Ask::machines(1) }, &program("peak"));
    assert!(!combines(&outcome) && outcome.plan.ticks.len() == 1, "{}", outcome.plan);
}

#[test]
fn equal_aggregates_get_their_own_partial_results() {
    for count in ["events.count().snapshot(t)", "all.count()"] {
        let all = if count.starts_with("all") { "let all = events.batch(t).persist();" } else { "" };
        let outcome =
            planned(&reporting(all, &format!("{count}.cross_singleton({count}).map(|(a, b)| a + *b)")), false);
        assert!(gain(&outcome) > 10.0, "{count}: {}x\n{}", gain(&outcome), outcome.plan);
    }
}

#[test]
fn a_barrier_shares_partial_results() {
    for value in ["events.count().snapshot(t)", "events.batch(t).filter(|event| event.value > 9).persist().count()"] {
        let text =
            reporting("", value).replace("p.interval(1s)", r#"clients.input::<u64>("queries").send(p).unordered()"#);
        let outcome = planned(&text, false);
        assert!(combines(&outcome) && gain(&outcome) > 8.0, "{value}: {}x\n{}", gain(&outcome), outcome.plan);
    }
}
