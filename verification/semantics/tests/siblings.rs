//! Refinement checks of hand-written plans that keep or separate the results of one element.

use crate::support::program;
use suki_meaning::{Bounds, Budget, EvalContext, NativeClosures, Value, Verdict, known, refines};

/// Compares a plan with its source. Each of the numbers `sent` comes from another client, and `crash` names one that may crash.
///
/// `COUNT` is a `scan` with one counter for even numbers and one for odd ones. The inputs 0 and 1 read a counter, 9 lists those that
/// are not zero, and any other number increments one. `SAME` makes two numbers for one counter, and `BOTH` one for each.
fn verdict(source: &str, plan: &str, sent: &[u64], crash: Option<u32>) -> Verdict {
    let step = known!(|counts: change(u64, u64), x: own u64, out: change Vec<u64>| match x {
        0 => out.push(counts.0),
        1 => out.push(10 + counts.1),
        9 => out.extend([100 + counts.0, 110 + counts.1].into_iter().filter(|row| ![100, 110].contains(row))),
        _ => *[&mut counts.0, &mut counts.1][x as usize % 2] += 1,
    });
    let read = |text: &str| {
        let text = text
            .replace("COUNT", &format!("scan(|| (0, 0), {})", step.0))
            .replace("SAME", "flat_map(|x| vec![x, x + 10])")
            .replace("BOTH", "flat_map(|x| vec![x, x + 1])")
            .replace("PACK", "fold(|| Vec::<u64>::new(), |all, x| all.push(x)).flat_map(|all| [all]).all_ticks()");
        program(&format!(
            "process a; external clients; let input = clients.input::<u64>(\"in\");
            let y = input.send(a).map(|x| x.1).unordered();
            let reads = y.filter(|x| *x < 2); let lists = y.filter(|x| *x == 9); let writes = y.filter(|x| (2..9).contains(x));
            {text} clients.output(\"out\", z.unordered().map(|x| (1, x)));"
        ))
    };
    let (source, plan) = (read(source), read(plan));
    let mut closures = NativeClosures::of([
        step,
        known!(|| (0, 0)),
        known!(|| Vec::<u64>::new()),
        known!(|all: change Vec<u64>, x: own u64| all.push(x)),
        (String::from("|all| [all]"), known!(|all: own Vec<u64>| vec![all]).1),
        known!(|x: own u64| vec![x, x + 10]),
        known!(|x: own u64| vec![x, x + 1]),
        known!(|x: own u64| x + 1),
        known!(|x: own u64| x % 2),
        known!(|x: own(u64, u64)| x.1 % 2),
        known!(|x: own(u64, u64)| 1 - x.1 % 2),
        known!(|x: lend u64| *x < 2),
        known!(|x: lend u64| *x == 9),
        known!(|x: lend u64| (2..9).contains(x)),
        known!(|x: own u64| (1, x)),
    ]);
    let inputs = sent.iter().map(|n| vec![(String::from("in"), Value::number(*n))]).collect();
    let crashes = crash.iter().map(|client| (String::from("clients"), *client)).collect();
    let bounds = Bounds { inputs, crashes, crashes_max: 1, ..Bounds::default() };
    let budget = Budget { pairs_max: 100_000, ..Budget::default() };
    refines(&source, &plan, &bounds, &budget, &mut EvalContext::new(&mut closures)).expect("both can be interpreted")
}

#[track_caller]
fn assert_refines(source: &str, plan: &str, sent: &[u64]) {
    match verdict(source, plan, sent, None) {
        Verdict::Proven { .. } => {}
        Verdict::Violated(violation) => panic!("{violation}"),
        sampled @ Verdict::Sampled { .. } => panic!("{sampled:?}"),
    }
}

#[track_caller]
fn assert_violates(source: &str, plan: &str, sent: &[u64]) {
    let verdict = verdict(source, plan, sent, None);
    assert!(verdict.is_violated(), "{verdict:?}");
}

fn source(writes: &str) -> String {
    format!("let z = writes.{writes}.union(reads).union(lists).arrival_order().COUNT;")
}

fn partitioned(writes: &str) -> String {
    format!("helper h of a[2]; let z = writes.{writes}.union(reads.exchange(h, |x| x % 2)).arrival_order().COUNT;")
}

#[test]
fn a_channel_must_not_separate_siblings() {
    let plan = |writes: &str| {
        format!("helper g of a[1]; let z = writes.{writes}.union(reads.exchange(g, |x| x)).arrival_order().COUNT;")
    };
    assert_refines(&source("SAME"), &plan("exchange(g, |x| x).SAME"), &[2, 0]);
    assert_violates(&source("SAME"), &plan("SAME.exchange(g, |x| x)"), &[2, 0]);
    assert_refines(&source("SAME.unordered()"), &plan("SAME.exchange(g, |x| x)"), &[2, 0]);
}

#[test]
fn partitions_may_separate_siblings_with_different_keys() {
    assert_refines(&source("BOTH"), &partitioned("BOTH.exchange(h, |x| x % 2)"), &[2, 0, 1]);
}

#[test]
fn partitions_must_not_separate_siblings_with_one_key() {
    assert_refines(&source("SAME"), &partitioned("exchange(h, |x| x % 2).SAME"), &[2, 0]);
    assert_violates(&source("SAME"), &partitioned("SAME.exchange(h, |x| x % 2)"), &[2, 0]);
}

#[test]
fn a_plan_may_add_unordered() {
    assert_refines(&source("SAME"), &source("SAME.unordered()"), &[2, 0]);
}

/// Each input reads and increments the even counter, so two inputs cannot both read 0. One message may carry the results of both.
#[test]
fn a_packed_message_keeps_the_siblings_of_each_element_together() {
    let source = "let z = reads.SAME.union(lists).arrival_order().COUNT;";
    let plan = |order: &str| {
        format!(
            "helper h of a[2]; tick p at h; let packed = reads.exchange(h, |x| x).SAME.arrival_order().batch(p){order}.PACK;
            let z = packed.gather(a).flat_map(|x| x).arrival_order().COUNT;"
        )
    };
    assert_refines(source, &plan(""), &[0, 0]);
    assert_violates(source, &plan(".sort()"), &[0, 0]);
}

#[test]
fn a_rare_event_must_not_pass_between_siblings() {
    let plan = |writes: &str| {
        format!(
            "helper h of a[2]; {writes} let events = lists.arrival_order().replicate(h); let own = events.barrier_begin();
            let z = halves.exchange(h, |x| x % 2).union(events).arrival_order().COUNT.barrier_hold(own.union(own.replicate(h)));"
        )
    };
    assert_violates(&source("BOTH"), &plan("let halves = writes.BOTH;"), &[2, 9]);
    assert_refines(&source("BOTH.unordered()"), &plan("let halves = writes.BOTH;"), &[2, 9]);
    // Here the siblings are an element and an aggregate of its tick.
    let tick =
        "tick t at a; let b = writes.batch(t); let halves = b.all_ticks().union(b.max().all_ticks().map(|x| x + 1));";
    assert_violates(&format!("{tick} let z = halves.union(lists).arrival_order().COUNT;"), &plan(tick), &[2, 9]);
}

#[test]
fn a_client_must_not_send_one_request_as_two_messages() {
    let plan = |writes: &str| {
        format!(
            "helper h of a[2]; let first = input.send(h, |x| x.1 % 2).map(|x| x.1).filter(|x| (2..9).contains(x));
            {writes} let z = halves.union(reads.exchange(h, |x| x % 2)).arrival_order().COUNT;"
        )
    };
    let twice = plan(
        "let second = input.send(h, |x| 1 - x.1 % 2).map(|x| x.1).filter(|x| (2..9).contains(x));
        let halves = first.union(second.map(|x| x + 1));",
    );
    let once = plan("let halves = first.BOTH.exchange(h, |x| x % 2);");
    assert_refines(&source("BOTH"), &twice, &[2, 0, 1]);
    let [twice, once] = [twice, once].map(|plan| verdict(&source("BOTH"), &plan, &[2, 0, 1], Some(0)));
    assert!(matches!(once, Verdict::Proven { .. }), "{once:?}");
    let Verdict::Violated(violation) = twice else { panic!("{twice:?}") };
    assert!(violation.trace.contains(&"crash clients[0]".to_string()), "{violation}");
    assert_eq!(violation.source.len(), violation.plan.len(), "{violation}");
}

/// The plan answers on two paths, and the client that crashes cannot see that one of them was lost.
#[test]
fn a_crashed_client_observes_nothing() {
    let source = "let z = y.union(y.map(|x| x + 1));";
    let plan = "let z = y.union(input.send(a).map(|x| x.1).map(|x| x + 1));";
    assert!(matches!(verdict(source, plan, &[2, 4], Some(1)), Verdict::Proven { .. }));
    assert!(verdict(source, plan, &[2, 4], Some(0)).is_violated());
}
