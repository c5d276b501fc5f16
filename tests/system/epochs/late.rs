//! The warnings about late elements, idle inputs, and the files of earlier runs.

use super::{Rust, bid, events, folder, published};
use std::fs;
use std::path::Path;

#[test]
fn one_time_far_in_the_future_makes_no_event_late() {
    let events = [5, 9_000_000, 6, 7].map(|time| bid(time, 1, 1)).concat();
    let folder = folder("outlier", &[("events.jsonl", events.as_bytes())]);
    Rust.finish("nexmark", &folder).exits(0, "has the time 9000000, but the next has 6");
    let files = ["q5/0.csv", "q5/9000000.csv"].map(|path| fs::read_to_string(folder.join(path)).expect("it exists"));
    assert_eq!(files.each_ref().map(|rows| rows.trim()), ["1,3", "1,1"]);
}

#[test]
fn two_times_far_in_the_future_fail_the_job() {
    let events: String = [u64::MAX; 2].into_iter().chain(0..1_000).map(|time| bid(time, 1, 1)).collect();
    let finished = Rust.finish("nexmark", &folder("future", &[("events.jsonl", events.as_bytes())]));
    let warning = format!("in `in_panes`, 1000 of 1000 elements are late, after one with the time {}", u64::MAX);
    assert!(finished.code == 2 && finished.stderr.contains(&warning), "{finished:?}");
    assert!(finished.stderr.contains("incomplete: times far in the future"), "{finished:?}");
}

#[test]
fn a_jump_in_time_gets_a_warning_even_if_few_elements_follow() {
    for (times, warning) in [
        ([900_000, 900_000, 5], "with the time 5 is late, after one with the time 900000"),
        ([9_000, 5, 6], "2 of 2 elements are late, after one with the time 9000"),
    ] {
        let events = times.map(|time| bid(time, 1, 1)).concat();
        Rust.finish("nexmark", &folder("jump", &[("events.jsonl", events.as_bytes())])).exits(0, warning);
    }
}

#[test]
fn a_run_replaces_the_late_elements_of_an_earlier_one() {
    let late = bid(1_000, 1, 7);
    let folder = folder("late", &[("events.jsonl", events().as_bytes()), ("late.jsonl", late.as_bytes())]);
    assert_eq!(Rust.finish("nexmark", &folder).code, 0);
    assert_eq!(fs::read_to_string(folder.join("late.jsonl")).expect("it exists"), late);
}

/// Runs `lookup` with these scripts. Returns the rows of all files, and whether files of an earlier run have failed the job.
#[track_caller]
fn lookup(folder: &Path, table: &str, events: &str) -> (String, bool) {
    for (name, script) in [("table.sh", table), ("events.sh", events)] {
        fs::write(folder.join(name), script).expect("it can be written");
    }
    let finished = Rust.finish("lookup", folder);
    let is_stale = finished.stderr.contains("files of an earlier run");
    assert_eq!(finished.code, i32::from(is_stale), "{finished:?}");
    let rows = Vec::from_iter(published(folder, &["joined"]).into_values());
    (rows.join(" "), is_stale)
}

#[test]
fn a_table_is_never_idle_and_does_not_start_event_time() {
    let (folder, slow) = (folder("slow-table", &[]), "sleep 0.5; echo [2,8]; sleep 0.5; echo [1,7]");
    assert_eq!(lookup(&folder, slow, "echo [1,150]").0, "150,7");
    assert_eq!(lookup(&folder, "echo [1,9]", "sleep 1; echo [1,150]").0, "150,9");
}

#[test]
fn window_files_of_an_earlier_run_are_superseded_or_reported() {
    let folder = folder("stale", &[]);
    for (event, rows, fails) in [
        ("1,500", "500,7", false),
        ("1,501", "501,7", false),
        ("2,500", "", false),
        ("1,500", "500,7", false),
        ("2,300", "500,7", true),
        ("1,700", "500,7 700,7", true),
    ] {
        assert_eq!(lookup(&folder, "echo [1,7]", &format!("echo [{event}]")), (rows.into(), fails), "{event}");
    }
}
