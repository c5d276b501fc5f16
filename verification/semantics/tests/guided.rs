//! Refinement checks in which the source has more states than the budget allows: the plan's decisions must lead to matching runs.

use crate::support::{native_closures, numbers, program};
use suki_meaning::refine::{Replayed, replay};
use suki_meaning::{Bounds, Budget, EvalContext, InterpretError, Native, NativeClosures, Verdict, refines};

/// Three members forward what they receive, and a tick counts what has arrived.
fn text(answer: &str) -> String {
    format!(
        "process a; cluster m[3]; external clients; tick t at a;
        let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
        let heard = x.broadcast(m).send(a).map(|x| x.1).arrival_order().batch(t).count().all_ticks();
        clients.output(\"out\", {answer}.map(|x| (0, x)));"
    )
}

fn verdict(answer: &str, source_states_max: usize) -> Verdict {
    verdict_within(answer, &Budget { source_states_max, schedules: 5, ..Budget::default() })
}

fn verdict_within(answer: &str, budget: &Budget) -> Verdict {
    let (source, plan) = (program(&text("heard")), program(&text(answer)));
    let mut native_closures = native_closures();
    let mut context = EvalContext::new(&mut native_closures);
    refines(&source, &plan, &numbers("in", &[1, 2]), budget, &mut context).expect("no closure fails")
}

#[test]
fn few_states_of_the_source_are_enough_for_a_proof() {
    assert!(matches!(verdict("heard", 100_000), Verdict::Proven { .. }));
    assert!(matches!(verdict("heard", 3), Verdict::Proven { .. }));
}

#[test]
fn a_wrong_plan_is_refuted_with_few_states_of_the_source() {
    for wrong in ["heard.map(|x| x + 1)", "heard.filter(|x| *x > 1)"] {
        assert!(verdict(wrong, 100_000).is_violated(), "{wrong}");
        let few = verdict(wrong, 3);
        assert!(few.is_violated(), "{wrong}: {few:?}");
    }
}

/// Without schedules, the replay cannot make up for a fault of the search.
#[test]
fn the_search_refutes_a_plan_that_withholds_output() {
    let budget = Budget { source_states_max: 100_000, schedules: 0, ..Budget::default() };
    let verdict = verdict_within("heard.filter(|x| *x > 1)", &budget);
    assert!(verdict.is_violated(), "{verdict:?}");
}

/// Replays six requests, while `a` or two members may crash. The statements compute `out` from the numbers `x`.
fn replayed(source: &str, plan: &str) -> Replayed {
    replayed_with(2, source, plan)
}

fn replayed_with(crashes_max: u32, source: &str, plan: &str) -> Replayed {
    let [source, plan] = [source, plan].map(|statements| {
        program(&format!(
            "process a; process b; cluster m[3]; external clients; let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            {statements} clients.output(\"out\", out.map(|x| (0, x)));"
        ))
    });
    let crashes = vec![("a".into(), 0), ("m".into(), 0), ("m".into(), 1), ("m".into(), 2)];
    let bounds = Bounds { crashes, crashes_max, beats_max: 2, ..numbers("in", &[1, 2, 3, 4, 5, 6]) };
    let budget = Budget { schedules: 60, source_states_max: 2_000, ..Budget::default() };
    replay(&source, &plan, &bounds, None, &budget, &mut EvalContext::new(&mut native_closures()))
        .expect("no closure fails")
}

#[track_caller]
fn check_matches(source: &str, plan: &str) -> Replayed {
    let found = replayed(source, plan);
    assert_eq!(
        found.matched,
        60,
        "{:?}\n{}",
        found.limit,
        found.violation.as_ref().map_or(String::new(), ToString::to_string)
    );
    found
}

/// Checks that a plan is refuted, by a run with this number of requests and crashes.
#[track_caller]
fn check_refuted(source: &str, plan: &str, size: usize) {
    let violation = replayed(source, plan).violation.expect("the plan is wrong");
    assert_eq!(violation.trace.iter().filter(|event| !event.contains(" < ")).count(), size, "{violation}");
}

const SUMS: &str = "arrival_order().scan(|| 0, |sum, x, out| { *sum += x; out.push(*sum); })";

#[test]
fn the_source_loses_messages_only_when_the_plan_does() {
    let lossy = format!("#[lossy] let sent = x.broadcast(m); let out = sent.send(b).map(|x| x.1).{SUMS};");
    let coverage = check_matches(&lossy, &lossy).coverage;
    assert!(coverage.lost > 10 && coverage.crashes > 10, "{coverage:?}");
    check_refuted(&lossy, &lossy.replace("sent.send", "sent.filter(|x| *x < 2).send"), 1);
    check_refuted(&lossy.replace("#[lossy]", ""), &lossy, 1);
}

#[test]
fn a_replicated_watermark_is_followed() {
    let source =
        "let marks = x.send(b); let out = x.broadcast(m).send(b).quorum(|key| *key, 2).until(marks, |key| *key);";
    let plan = source.replace("(m).send(b)", "(m).send(h, |x| x.1)").replace("(marks,", "(marks.replicate(h),");
    check_matches(source, &format!("helper h of b[3]; {plan}"));
}

#[test]
fn another_quorum_is_refuted_with_the_fewest_crashes() {
    let quorum = |count: u32| format!("let out = x.broadcast(m).send(b).quorum(|key| *key, {count});");
    check_refuted(&quorum(3), &quorum(2), 2);
    check_refuted(&quorum(2), &quorum(1), 3);
    let at_members = |count: u32| quorum(count).replace("send(b)", "broadcast(m)");
    check_refuted(&at_members(2), &at_members(3), 2);
}

#[test]
fn partitions_overtake_one_another_in_a_sequence() {
    let source = format!("let out = x.{SUMS}; workload {{ observe(\"out\", sequence); }}");
    check_refuted(&source, &format!("helper h of a[2]; let out = x.{SUMS}.exchange(h, |x| x);"), 2);
}

#[test]
fn observers_of_siblings_do_not_block_one_another() {
    let source = "let out = x.union(x).interleave(x); workload { observe(\"out\", sequence); }";
    check_matches(source, source);
}

#[test]
fn an_unused_channel_is_counted() {
    let source = "let never = x.filter(|x| *x < 2).filter(|x| *x > 1).send(b); let always = x.send(b); let out = never.union(always);";
    let channels = check_matches(source, source).coverage.channels;
    assert!(channels["never"] == 0 && channels["always"] > 40, "{channels:?}");
}

#[test]
fn a_panic_has_its_shortest_run() {
    let source = program(
        "process a; external clients; let x = clients.input::<u64>(\"in\").send(a); clients.output(\"out\", x.map(|x| checked(x)));",
    );
    let checked: Native = |arguments| match arguments[0].items()[1].as_number() {
        Some(3) => Err(InterpretError::panic("line 1: three")),
        _ => Ok(arguments[0].clone()),
    };
    let (mut closures, bounds) = (NativeClosures::of([("|x| checked(x)", checked)]), numbers("in", &[1, 2, 3, 4]));
    let context = &mut EvalContext::new(&mut closures);
    let shrunk = replay(&source, &source, &bounds, None, &Budget::default(), context).unwrap_err();
    assert_eq!(shrunk.run(), ["c0 > in: 3", "  client 0 -> a  x: (0, 3)"]);
    let searched = refines(&source, &source, &bounds, &Budget::default(), context).unwrap_err();
    assert!(searched.run().ends_with(shrunk.run()), "{searched:?}");
}

#[test]
fn an_endless_plan_matches_only_an_endless_source() {
    let ring = "let out = x.unordered(); let token: u64 = a.source_iter(|| vec![1, 2]).union(token).arrival_order().send(b).send(a);";
    check_matches(ring, ring);
    let found = replayed("let out = x.unordered();", ring);
    assert!(found.violation.is_none() && found.limit.is_some_and(|limit| limit.contains("not quiescent")));
}

#[test]
fn a_relay_that_crashes_may_have_forwarded_only_a_later_key() {
    let [source, plan] = [("", "b"), ("helper h of b[2];", "h, |key| *key")].map(|(helper, relay)| {
        program(&format!(
            "process a; process b; external clients; {helper} let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
            clients.output(\"out\", x.send({relay}).send(a).key_by(|key| *key).{SUMS}.values().map(|x| (0, x)));"
        ))
    });
    let bounds = Bounds { crashes: vec![("b".into(), 0)], crashes_max: 1, ..numbers("in", &[1, 2]) };
    let verdict = refines(&source, &plan, &bounds, &Budget::default(), &mut EvalContext::new(&mut native_closures()));
    assert!(matches!(verdict, Ok(Verdict::Proven { .. })), "{verdict:?}");
}

#[test]
fn an_outage_shows_a_quorum_that_survives_too_much() {
    let quorum =
        |count: u32| format!("#[lossy] let sent = x.broadcast(m); let out = sent.send(b).quorum(|key| *key, {count});");
    check_matches(&quorum(2), &quorum(2));
    let violation = replayed_with(0, &quorum(2), &quorum(1)).violation.expect("the plan is wrong");
    assert_eq!(violation.trace.len(), 1, "{violation}");
}

#[test]
fn a_plan_must_recover_what_it_has_acknowledged() {
    let source =
        "let logged = x.persist_to(\"log\"); let out = logged.union(a.recover::<u64>(\"log\").map(|x| x + 10));";
    check_matches(source, source);
    for plan in [&source.replace("logged.union", "x.union"), "let out = x.unordered();"] {
        let violation = replayed(source, plan).violation.expect(plan);
        assert!(violation.trace.contains(&"restart a[0]".into()), "{violation}");
    }
}

#[test]
fn a_snapshot_takes_unordered_inputs_in_any_order() {
    let source = "tick t at b; #[lossy] let sent = x.unordered().send(b); let new = sent.unique();
        let out = new.batch(t).cross_singleton(new.max().snapshot(t)).map(|x| x.1.clone()).all_ticks();";
    check_matches(source, source);
}
