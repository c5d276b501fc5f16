//! Tests the guarantees on the order of elements within a process, under all schedules.

use crate::support::{numbers, outcomes};
use std::collections::BTreeSet;
use suki_meaning::Bounds;

/// The input 2 has the two results 2 and 12 in `halves`. The input 1 is `other`.
const HEAD: &str = "process a; external clients; tick t at a; tick u at a;
    let y = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unordered();
    let large = y.filter(|x| *x > 1); let other = y.filter(|x| *x < 2); let halves = large.flat_map(|x| vec![x, x + 10]);";
/// A `scan` that appends two decimal digits for each element, so that its last result shows their order.
const DIGITS: &str = "scan(|| 0, |acc, x, out| { *acc = *acc * 100 + x; out.push(*acc); })";

/// Lists the possible contents of the stream `z`, each in ascending order.
fn results(body: &str, bounds: Bounds) -> BTreeSet<Vec<u64>> {
    let text = format!("{HEAD} {} clients.output(\"out\", z.map(|x| (0, x)));", body.replace("DIGITS", DIGITS));
    let sorted = |outcome: &String| {
        let mut numbers: Vec<u64> = outcome.split_whitespace().map(|word| word.parse().expect("a number")).collect();
        numbers.sort_unstable();
        numbers
    };
    outcomes(&text, bounds).iter().map(sorted).collect()
}

/// Lists the orders in which the elements of `events` can reach an unkeyed `scan`.
fn orders(events: &str, sent: &[u64]) -> BTreeSet<u64> {
    let found = results(&format!("{events} let z = events.arrival_order().DIGITS;"), numbers("in", sent));
    found.iter().filter_map(|numbers| numbers.last().copied()).collect()
}

#[track_caller]
fn check(body: &str, sent: &[u64], expected: &[&[u64]]) {
    let expected: BTreeSet<Vec<u64>> = expected.iter().map(|numbers| numbers.to_vec()).collect();
    assert_eq!(results(body, numbers("in", sent)), expected, "{body}");
}

#[test]
fn no_input_comes_between_siblings_at_a_scan() {
    let together = BTreeSet::from([10212, 11202, 21201, 120201]);
    for events in [
        "halves",
        "large.union(large.map(|x| x + 10))",
        "halves.arrival_order()",
        "halves.unique()",
        "large.arrival_order().union(large.map(|x| x + 10))",
        "halves.batch(t).all_ticks()",
        "large.batch(t).flat_map(|x| vec![x, x + 10]).all_ticks()",
        "large.unordered().flat_map(|x| vec![x, x + 10])",
    ] {
        assert_eq!(orders(&format!("let events = {events}.union(other);"), &[1, 2]), together, "{events}");
    }
}

#[test]
fn the_guarantee_ends_at_channels_disks_and_unordered() {
    for end in ["send(a)", "persist_to(\"log\")", "unordered()", "batch(t).unordered().all_ticks()"] {
        let found = orders(&format!("let events = halves.{end}.union(other);"), &[1, 2]);
        assert!(found.contains(&20112), "{end}: {found:?}");
    }
}

#[test]
fn the_order_of_a_channel_ends_where_its_stream_loses_it() {
    let pair = "large.arrival_order().flat_map(|x| vec![x, x + 10])";
    let (by_key, by_value) = ("ordered_by(|x| *x % 2).send(a)", "key_by(|x| *x).values()");
    let check = |path: &str, expected: &[u64]| {
        assert_eq!(Vec::from_iter(orders(&format!("let events = {pair}.{path};"), &[2])), expected, "{path}");
    };
    for start in ["send(a)", "send(a).interleave(other.send(a).arrival_order())", &format!("{by_key}.arrival_order()")]
    {
        check(&format!("{start}.map(|x| x)"), &[212]);
        for end in ["unordered()", "union(other.send(a))", "map(|x| x).ready().union(other.send(a))", by_value] {
            check(&format!("{start}.{end}"), &[212, 1202]);
        }
    }
    check(&format!("{by_key}.union(other.send(a))"), &[212]);
    check(&format!("{by_key}.{by_value}"), &[212, 1202]);
    // A log that is recovered has a queue of its own.
    let logged = format!(
        "let z = {pair}.persist_to(\"log\").union(other.send(a)).arrival_order().DIGITS;
         clients.output(\"old\", a.recover::<u64>(\"log\").map(|x| (0, x)));"
    );
    let found = results(&logged, Bounds { crashes: vec![("a".into(), 0)], crashes_max: 1, ..numbers("in", &[2]) });
    assert!(found.contains(&vec![12, 1202]), "{found:?}");
}

/// A process runs its ticks only after all messages of a turn.
#[test]
fn a_sibling_that_passes_a_tick_may_come_late() {
    let found = orders("let events = large.union(large.map(|x| x + 10).batch(t).all_ticks()).union(other);", &[1, 2]);
    assert!(found.contains(&20112), "{found:?}");
}

#[test]
fn siblings_stay_together_through_an_aggregate() {
    let events =
        "let b = large.batch(t); let events = b.all_ticks().union(b.max().all_ticks().map(|x| x + 10)).union(other);";
    assert_eq!(orders(events, &[1, 2]), BTreeSet::from([10212, 11202, 21201, 120201]));
}

/// A tick emits one stream after the other, so its own results may come between siblings. The input 1 does not pass the tick.
#[test]
fn only_results_of_their_tick_come_between_siblings_on_two_paths() {
    let events =
        "let b = large.batch(t); let events = b.all_ticks().union(b.map(|x| x + 10).all_ticks()).union(other);";
    let found = orders(events, &[1, 2, 3]);
    assert!(found.contains(&203121301) && !found.contains(&203011213), "{found:?}");
}

/// The count shows that 2 and 3 were in one tick.
#[test]
fn elements_of_one_tick_are_no_siblings() {
    let body = "let b = large.batch(t); let z = b.all_ticks().union(other).arrival_order().DIGITS.union(b.count().all_ticks());";
    let found = results(body, numbers("in", &[1, 2, 3]));
    assert!(found.contains(&vec![2, 2, 201, 20103]), "{found:?}");
}

#[test]
fn results_of_a_join_are_siblings() {
    let events =
        "let events = large.cross_product(a.source_iter(|| vec![1, 2])).map(|x| x.1).map(|x| x + 10).union(other);";
    assert_eq!(orders(events, &[1, 2]), BTreeSet::from([11112, 11211, 111201, 121101]));
}

/// The keys are the remainders modulo 2, so 4 and 14 share theirs with 0, and not with 1.
#[test]
fn a_keyed_scan_keeps_the_siblings_of_each_key_together() {
    let keyed = "union(other).key_by(|x| *x % 2).arrival_order().DIGITS.values();";
    check(
        &format!("let z = halves.{keyed}"),
        &[0, 4],
        &[&[0, 4, 414], &[0, 14, 1404], &[4, 414, 41400], &[14, 1404, 140400]],
    );
    // The keys may see the inputs 2 and 4 in opposite orders.
    let found = results(&format!("let z = large.union(large.map(|x| x + 1)).{keyed}"), numbers("in", &[2, 4]));
    assert!(found.contains(&vec![2, 5, 204, 503]), "{found:?}");
}

#[test]
fn siblings_enter_a_tick_together() {
    check("let z = halves.batch(t).count().all_ticks();", &[2, 3], &[&[2, 2], &[4]]);
    check("let z = halves.arrival_order().batch(t).count().all_ticks();", &[2], &[&[2]]);
    check("let z = halves.batch(u).all_ticks().batch(t).count().all_ticks();", &[2], &[&[2]]);
    check("let z = halves.count().snapshot(t).all_ticks();", &[2], &[&[2]]);
    check("let z = large.batch(t).union(large.batch(t)).count().all_ticks();", &[2], &[&[2]]);
    check("let z = halves.unordered().batch(t).count().all_ticks();", &[2], &[&[1, 1], &[2]]);
}

#[test]
fn a_watermark_from_a_tick_stays_behind_its_data() {
    let body = "let pairs = large.map(|x| (x % 2, x)); let low = large.batch(t).max().all_ticks();
        let z = pairs.join(pairs).until(low, |key| *key).map(|x| x.1.0);";
    check(body, &[2], &[&[2]]);
}

#[test]
fn recovered_elements_come_before_the_items_of_source_iter() {
    let body = "let kept = large.persist_to(\"log\");
        let z = a.recover::<u64>(\"log\").union(a.source_iter(|| vec![1, 2])).unique().arrival_order().DIGITS;";
    let bounds = Bounds { crashes: vec![("a".into(), 0)], crashes_max: 1, ..numbers("in", &[7]) };
    let found = results(body, bounds);
    let with_all: BTreeSet<u64> =
        found.iter().filter_map(|all| all.last().copied()).filter(|last| *last > 9999).collect();
    assert_eq!(with_all, BTreeSet::from([70102, 70201]));
}
