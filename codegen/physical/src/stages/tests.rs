//! Lowers small programs with scopes, and checks where their operators run.

use crate::PhysicalPlan;
use crate::tests::{named, parse};
use serde_json::{Value, json};
use suki_ir::{Op, Shape};

fn schedule(plan: &PhysicalPlan) -> Value {
    serde_json::from_str(&plan.schedule.text).expect("it is JSON")
}

#[test]
fn aggregates_run_as_elements_arrive() {
    let plan = PhysicalPlan::of(&parse(
        r#"process a; process b; epoch job at a: whole;
        let words = a.read_from::<String>(lines("in")).batch(job).send(b);
        let counts = words.key_by(|word| word.clone()).count();
        let _saved = counts.entries().sort().write_to(stdout());"#,
    ));
    let counts = named(&plan, "counts");
    assert_eq!((plan.clock(counts), plan.shape(counts)), (None, Shape::RunningKeyed));
    assert!(plan.is_reset_each_time(counts));
    // The only buffer is the queue in front of the epoch.
    assert_eq!(plan.order().filter(|id| matches!(plan.op(*id), Op::Batch(_))).count(), 1);
    let stages =
        json!([{ "channels": [], "ticks": [], "loops": [] }, { "channels": [0], "ticks": [[1, 1]], "loops": [] }]);
    assert_eq!(schedule(&plan)["scopes"][0]["stages"], stages);
    assert!(plan.schedule.channels.is_empty() && plan.is_finite());
}

#[test]
fn a_join_behind_a_hop_keeps_its_index_across_rounds() {
    let plan = PhysicalPlan::of(&parse(
        r#"process a; process b; epoch job at a: whole; rounds level in job;
        let edges = b.read_from::<(u64, u64)>(csv("in")).batch(job).batch(level).persist();
        let found: (u64, ()) = a.source_iter(|| vec![(0u64, ())]).batch(job).batch(level).union(next.next_round());
        let joined = found.send(b).join(edges);
        let next: (u64, ()) = joined.map(|x| (x.1.1, ())).send(a);
        let _saved = found.all_ticks().count().write_to(stdout());"#,
    ));
    let joined = named(&plan, "joined");
    assert!(plan.is_incremental(joined) && plan.ticks[joined].build_side == Some(1));
    let schedule = schedule(&plan);
    assert_eq!(
        (&schedule["scopes"][0]["stages"][0]["loops"], &schedule["sinks"][0]["stage"]),
        (&json!([1]), &json!(1))
    );
    let votes: Vec<[u16; 2]> = plan.schedule.channels.iter().map(|channel| channel.roles).collect();
    assert_eq!(votes, [[0, 1], [1, 0]]);
}

#[test]
fn a_program_without_scopes_is_not_lowered() {
    let program = parse(r#"process a; external c; c.output("out", c.input::<u64>("in").send(a));"#);
    let plan = PhysicalPlan::of(&program);
    assert!(plan.program == program && plan.stages.is_none() && plan.schedule.text.is_empty());
}

/// Checks the streams whose deferred elements are reported at the end of `e` or its loop `r`. `statements` compute `out` from `x`.
#[track_caller]
fn check_holders(kind: &str, statements: &str, expected: &[&str]) {
    let plan = PhysicalPlan::of(&parse(&format!(
        r#"process a; epoch e at a: {kind}; rounds r in e;
        let x = a.read_from::<(u64, u64)>(csv("in")).batch(e); {statements} let _saved = out.write_to(stdout());"#
    )));
    let schedule = schedule(&plan);
    let scopes = schedule["scopes"].as_array().expect("it has scopes");
    let holders = scopes.iter().filter_map(|scope| scope["holders"].as_array()).flatten();
    assert_eq!(holders.filter_map(|it| it["name"].as_str()).collect::<Vec<_>>(), expected, "{statements}");
}

#[test]
fn elements_that_an_epoch_holds_back_are_reported() {
    for kind in ["whole", "batches(1ms)"] {
        check_holders(kind, "let out = x.defer_tick();", &["x"]);
        check_holders(
            kind,
            "let all: (u64, u64) = x.union(all.defer_tick().filter(|x| x.0 > 1)); let out = all.unique();",
            &["all"],
        );
        check_holders(kind, "let out = x.recent(3);", &[]);
        check_holders(kind, "let out: (u64, u64) = x.union(out.defer_tick());", &[]);
    }
}

#[test]
fn elements_that_a_loop_holds_back_are_reported() {
    let search = "let found: (u64, u64) = x.batch(r).union(found.next_round()).anti_join(found.map(|x| x.0).defer_tick().persist());";
    check_holders("whole", &format!("{search} let out = found.all_ticks();"), &[]);
    check_holders("whole", &format!("{search} let out = found.defer_tick().all_ticks();"), &["found"]);
}

#[test]
fn a_deferred_singleton_is_reported_unless_it_is_state() {
    let total = "let n = x.count(); let next = start.cross_singleton(n).map(|(start, n)| start + n);
        let start = next.defer_tick(|| 0u64);";
    for (kind, is_whole) in [("whole", true), ("batches(1ms)", false)] {
        check_holders(kind, "let n = x.count(); let out = n.defer_tick(|| 0u64).flat_map(|n| [n]);", &["n"]);
        check_holders(kind, &format!("{total} let out = next.flat_map(|n| [n]);"), &[]);
        let only_in_whole = |name: &'static str| Vec::from_iter(is_whole.then_some(name));
        check_holders(kind, &format!("{total} let out = start.flat_map(|n| [n]);"), &only_in_whole("next"));
        let beside = "let n = x.count(); let out = x.cross_singleton(n.defer_tick(|| 0u64)).map(|(x, n)| x.0 + *n);";
        check_holders(kind, beside, &only_in_whole("n"));
    }
}

#[test]
fn an_unnamed_input_is_reported_by_its_statement() {
    check_holders("whole", "let out = x.map(|x| x.0).defer_tick();", &["out"]);
}

#[test]
fn elements_that_a_local_tick_holds_back_are_reported() {
    let holders = |statements: &str| {
        let plan = PhysicalPlan::of(&parse(&format!(
            r#"process a; tick t at a; epoch e at a: whole;
            let x = a.read_from::<(u64, u64)>(csv("in")).batch(t); {statements}
            let _saved = out.all_ticks().batch(e).write_to(stdout());"#
        )));
        schedule(&plan)["tick_holders"].take()
    };
    let found = holders("let out = x.defer_tick();");
    assert_eq!((&found[0]["holder"]["name"], &found[0]["tick"]), (&json!("x"), &json!("t")));
    assert_eq!(found[0]["upstream"]["files"], json!([0]));
    let filtered = "let all: (u64, u64) = x.union(all.defer_tick().filter(|x| x.0 > 1)); let out = all.unique();";
    assert_eq!(holders(filtered)[0]["holder"]["name"], "all");
    assert_eq!(holders("let out = x.union(x.defer_tick());"), Value::Null);
    assert_eq!(found[0]["holder"]["is_lost"], true);
    for state in [filtered, "let out = x.defer_tick().unique();"] {
        assert_eq!(holders(state)[0]["holder"]["is_lost"], false, "{state}");
    }
}

/// A migration finds out by the connector whether a source has ended.
#[test]
fn every_source_is_listed_with_its_connector() {
    let plan = PhysicalPlan::of(&parse(
        r#"process a; epoch e at a: whole;
        let read = a.read_from::<u64>(csv("read")).batch(e);
        let polled = a.read_from::<u64>(csv("polled")).unique().batch(e);
        let printed = a.read_from::<u64>(program("seq 3")).batch(e);
        let _saved = read.union(polled).union(printed).write_to(stdout());"#,
    ));
    let files = schedule(&plan)["files"].take();
    let sources = files.as_array().into_iter().flatten().map(|it| (it["connector"].as_str(), it["timer"].is_u64()));
    let expected = [(r#"csv("read")"#, false), (r#"csv("polled")"#, true), (r#"program("seq 3")"#, true)];
    assert_eq!(Vec::from_iter(sources), expected.map(|(connector, is_polled)| (Some(connector), is_polled)));
}

/// The open sessions of release 0.1.3 have another semantic hash, so a migration finds them by this name.
#[test]
fn open_sessions_keep_their_stored_name() {
    let plan = PhysicalPlan::of(&parse(
        r#"use std::analytics; process p; epoch pane at p: windows(1s);
        let hits = p.read_from::<(u64, u64, u64)>(csv("in")).window(pane, |hit| hit.1);
        let _visits = hits.sessions::<u64, u64>(pane, 30s).write_to(json_lines("out"));"#,
    ));
    let names = suki_ir::state::names(&plan.program, &[], str::to_string);
    let carried: Vec<&str> =
        plan.order().filter(|id| plan.is_carried(*id)).map(|id| names[id.index()].as_str()).collect();
    assert_eq!(carried, ["pieces_defer_tick"]);
    assert_eq!(schedule(&plan)["scopes"][0]["gaps"]["carriers"][0]["name"], "open");
}
