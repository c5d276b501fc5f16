//! The warnings about late elements, and their file.

use super::{Rust, bid, events, folder};
use std::fs;

#[test]
fn one_time_far_in_the_future_makes_no_event_late() {
    let events = [5, 9_000_000, 6, 7].map(|time| bid(time, 1, 1)).concat();
    let folder = folder("outlier", &[("events.jsonl", events.as_bytes())]);
    let finished = Rust.finish("nexmark", &folder);
    assert!(finished.code == 0 && finished.stderr.contains("has the time 9000000, but the next has 6"), "{finished:?}");
    let files = ["q5/0.csv", "q5/9000000.csv"].map(|path| fs::read_to_string(folder.join(path)).expect("it exists"));
    assert_eq!(files.each_ref().map(|rows| rows.trim()), ["1,3", "1,1"]);
}

#[test]
fn two_times_far_in_the_future_fail_the_job() {
    let events: String = [u64::MAX; 2].into_iter().chain(0..1_000).map(|time| bid(time, 1, 1)).collect();
    let finished = Rust.finish("nexmark", &folder("future", &[("events.jsonl", events.as_bytes())]));
    let warning = format!("1000 elements of `in_panes` in a row are late, after one with the time {}", u64::MAX);
    assert!(finished.code == 2 && finished.stderr.contains(&warning), "{finished:?}");
    assert!(finished.stderr.contains("incomplete: times far in the future"), "{finished:?}");
}

#[test]
fn a_jump_in_time_gets_a_warning_even_if_few_elements_follow() {
    for (times, warning) in [
        ([900_000, 900_000, 5], "with the time 5 is late, after one with the time 900000"),
        ([9_000, 5, 6], "2 elements of `in_panes` in a row are late, after one with the time 9000"),
    ] {
        let events = times.map(|time| bid(time, 1, 1)).concat();
        let finished = Rust.finish("nexmark", &folder("jump", &[("events.jsonl", events.as_bytes())]));
        assert!(finished.code == 0 && finished.stderr.contains(warning), "{finished:?}");
    }
}

#[test]
fn a_run_replaces_the_late_elements_of_an_earlier_one() {
    let late = bid(1_000, 1, 7);
    let folder = folder("late", &[("events.jsonl", events().as_bytes()), ("late.jsonl", late.as_bytes())]);
    assert_eq!(Rust.finish("nexmark", &folder).code, 0);
    assert_eq!(fs::read_to_string(folder.join("late.jsonl")).expect("it exists"), late);
}
