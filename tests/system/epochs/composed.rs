//! Scopes that feed each other publish what a naive evaluation of every window computes, also if their state is migrated on the way.

use super::{BackEnd, Generated, PlannedGenerated, PlannedRust, Rust, folder, published};
use crate::support::{in_rust, numbered, read, run};
use harness::{Service, Signal, wait_until, write};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const OUTPUTS: [&str; 10] =
    ["none.csv", "joined", "counts", "busy", "fresh", "recent", "due", "visits", "latest", "sums"];
/// Prints the times after the first that have not been read. While the file `more` exists, blank lines follow.
const FEED: &[u8] = b"tail -n +$((SUKI_TAKEN + 2)) times; while [ -e more ] && echo; do sleep 0.1; done";

/// Returns increasing times with gaps of various lengths.
fn times(seed: u64, count: usize) -> Vec<u64> {
    let mut random = fastrand::Rng::with_seed(seed);
    let next = |time: &u64| Some(time + random.choice([1, 101, 302, 700, 1_000, 1_001, 3_000, 20_000])?);
    std::iter::successors(Some(100), next).take(count).collect()
}

/// Computes the files of each query on its own.
fn expected(times: &[u64]) -> BTreeMap<String, String> {
    let mut files = BTreeMap::from([("none.csv".to_string(), "key,value".to_string())]);
    let mut write = |name: &str, second: u64, mut rows: Vec<String>| {
        rows.sort_unstable();
        files.extend((!rows.is_empty()).then(|| (format!("{name}/{}.csv", 1_000 * second), rows.join(" "))));
    };
    let within = |second: u64| times.iter().filter(move |time| **time / 1_000 == second);
    let unless_zero = |count: usize| Vec::from_iter((count > 0).then(|| count.to_string()));
    let by_key = [0, 1, 2].map(|key| times.iter().copied().filter(|time| time % 3 == key).collect::<Vec<_>>());
    for second in 0..times[times.len() - 1] / 1_000 + 60 {
        let count = |key: u64, ago: u64| {
            second.checked_sub(ago).into_iter().flat_map(within).filter(|time| **time % 3 == key).count()
        };
        write("joined", second, within(second).map(|time| format!("{time},{}", 10 + time % 3)).collect());
        write("counts", second, unless_zero(within(second).count()));
        write(
            "fresh",
            second,
            (0..3).filter(|key| count(*key, 0) > 0 && count(*key, 1) == 0).map(|key| key.to_string()).collect(),
        );
        let most =
            |key| (0..5).map(|ago| count(key, ago)).max().filter(|most| *most > 0).map(|most| format!("{key},{most}"));
        write("recent", second, (0..3).filter_map(most).collect());
        write(
            "due",
            second,
            times.iter().filter(|time| time.div_ceil(1_000) + 7 == second).map(u64::to_string).collect(),
        );
        let sessions = by_key.iter().flat_map(|times| times.chunk_by(|time, next| next - time < 2_500));
        let ended = sessions.filter(|it| (it[it.len() - 1] + 2_500).div_ceil(1_000) == second);
        write("visits", second, ended.map(|it| format!("{},{},{}", it[0] % 3, it[0], it.len())).collect());
        write("latest", second, within(second).rev().zip(0..2).map(|(time, rank)| format!("{rank},{time}")).collect());
        let sum = |key: u64| {
            // The scaled shares are integers, so their sum is exact.
            let scale = (1_u128 << 100) as f64;
            let shares = within(second).filter(|time| **time % 2 == key).map(|time| (scale / *time as f64) as u128);
            shares.reduce(|sum, share| sum + share).map(|sum| format!("{key},{}", (sum as f64 / scale).to_bits()))
        };
        write("sums", second, (0..2).filter_map(sum).collect());
        if second % 60 == 0 {
            write("busy", second, unless_zero((second..second + 60).filter(|it| within(*it).count() > 0).count()));
        }
    }
    files
}

fn feed(folder: &Path, times: &[u64]) {
    write(folder.join("times"), times.iter().map(|time| format!("{time}\n")).collect::<String>());
}

fn inputs(back_end: BackEnd, name: &str, times: &[u64]) -> PathBuf {
    let folder = back_end
        .folder(name, &[("feed.sh", FEED), ("first.jsonl", b"100"), ("table.csv", b"0,10\n1,11\n1,11\n2,12\n")]);
    feed(&folder, times);
    folder
}

fn check_results(back_end: BackEnd, seed: u64) {
    let times = times(seed, 40);
    let folder = inputs(back_end, "composed", &times);
    let finished = back_end.finish("composed", &folder);
    assert!(finished.code == 0 && !finished.stderr.contains("still defers"), "{finished:?}");
    assert_eq!(published(&folder, &OUTPUTS), expected(&times), "seed {seed}");
}

#[test]
fn composed_windows_end_and_publish_the_results_of_every_window() {
    (0..4).for_each(|seed| check_results(Rust, seed));
}

#[test]
#[ignore = "slow: builds a program"]
fn generated_code_composes_windows() {
    check_results(Generated("dev"), 4);
}

/// The cycle before `due` never releases the time 0.
#[test]
fn an_element_that_is_deferred_beyond_the_limit_fails_the_job() {
    let folder = inputs(Rust, "deferred", &[100, 0]);
    Rust.finish("composed", &folder).exits(2, "incomplete: a cycle still defers");
    assert_eq!(published(&folder, &["due"]), BTreeMap::from([("due/8000.csv".into(), "100".into())]));
}

/// Starts a durable run, and kills all of its processes when `file` appears.
fn kill_once_published(command: &mut Command, file: &Path) {
    let mut job = Service::of(command.args(["--data", "state"]));
    wait_until("the last complete window", || file.exists() || job.has_exited());
    assert!(!job.has_exited());
    job.crash();
}

/// Runs each command on a further part of the input, and kills all but the last while a window is open.
fn check_migrations(back_end: BackEnd, name: &str, commands: impl Fn(&Path) -> Vec<Command>) {
    let (times, folder) = (times(5, 60), inputs(back_end, name, &[]));
    let (mut commands, expected) = (commands(&folder), expected(&times));
    let mut last = commands.pop().expect("there are several");
    write(folder.join("more"), "");
    for (mut command, part) in commands.into_iter().zip([&times[..20], &times[..40]]) {
        feed(&folder, part);
        let closed = part.iter().map(|time| time / 1_000).rfind(|second| *second < part[part.len() - 1] / 1_000);
        let file = folder.join(format!("recent/{}000.csv", closed.expect("there are several windows")));
        kill_once_published(&mut command, &file);
    }
    feed(&folder, &times);
    fs::remove_file(folder.join("more")).expect("it exists");
    last.args(["--data", "state"]);
    if name == "rebuilt" {
        run(&mut last).exits(2, "another executable has begun it");
        last.arg("--new-executable");
    }
    let finished = run(&mut last);
    assert!(finished.code == 0 && folder.join("state/before").exists(), "{finished:?}");
    assert!(!finished.stderr.contains("files of an earlier run"), "{finished:?}");
    assert_eq!(published(&folder, &OUTPUTS), expected);
    // The table had ended before the first migration.
    write(folder.join("table.csv"), "0,10\n");
    run(&mut last).exits(2, "table.csv has changed since this job read it");
}

#[test]
fn open_windows_survive_changes_of_the_plan() {
    check_migrations(Rust, "replanned", |folder| {
        [Rust, PlannedRust, Rust].map(|it| it.example("composed", folder)).into()
    });
}

/// The program stops each run within a window, while the file is ahead. Padding makes the file longer than the blocks in flight.
#[test]
fn a_file_changes_between_partitions_and_one_reader() {
    let pace = [0, 2_500, 7_500, 28_500, 33_500];
    let events = (0..40_000_u64).map(|row| if row > 2_000 && row % 7 == 0 { row - 2_000 } else { row });
    let events: String = events.map(|time| format!("{time:<400}\n")).collect();
    let [straight, migrated] = ["unsplit", "resplit"].map(|name| {
        let folder = inputs(Rust, name, &pace);
        write(folder.join("events.jsonl"), &events);
        folder
    });
    assert_eq!(Rust.finish("paced", &straight).code, 0);
    write(migrated.join("more"), "");
    for (last, back_end) in (1..).zip([Rust, PlannedRust, Rust, PlannedRust]) {
        feed(&migrated, &pace[..=last]);
        let file = migrated.join(format!("digits/{}.csv", pace[last] - 1_500));
        kill_once_published(&mut back_end.example("paced", &migrated), &file);
    }
    assert!(read(migrated.with_extension("paced.plan")).contains("#[split] json_lines"));
    fs::remove_file(migrated.join("more")).expect("it exists");
    run(Rust.example("paced", &migrated).args(["--data", "state"])).succeeds();
    assert_eq!(published(&migrated, &["digits"]), published(&straight, &["digits"]));
    // A crash may repeat rows outside epochs.
    let late = |folder| BTreeSet::from_iter(published(folder, &["late.csv"])["late.csv"].split(' ').map(String::from));
    assert!(late(&migrated) == late(&straight));
}

#[test]
fn open_windows_survive_another_executable() {
    check_migrations(Rust, "rebuilt", |folder| {
        let mut rebuilt = Command::new(numbered(&in_rust("suki-epochs"), "rebuilt", 1));
        rebuilt.arg("run").env("EXAMPLE", "composed").current_dir(folder);
        vec![Rust.example("composed", folder), rebuilt]
    });
}

#[test]
#[ignore = "campaign: builds a program and its plan"]
fn long_campaign_of_migrations_in_generated_code() {
    check_migrations(Generated("dev"), "regenerated", |folder| {
        let mut all = [Generated("dev"), PlannedGenerated, Generated("dev")].map(|it| it.example("composed", folder));
        all[2].args(["--plan", "source"]);
        all.into()
    });
}

#[test]
fn a_partly_computed_epoch_is_not_migrated() {
    // The last line is malformed, so the first attempt stops within the epoch.
    let lines = "to be\n".repeat(300_000);
    let folder = folder("partly", &[("book.txt", &[lines.as_bytes(), b"\xff\n"].concat())]);
    let attempt = |back_end: BackEnd| run(back_end.example("word_count", &folder).args(["--data", "state"]));
    assert_eq!(attempt(Rust).code, 2);
    write(folder.join("book.txt"), lines);
    attempt(PlannedRust).exits(2, "an epoch of `job` is partly computed");
    assert_eq!(attempt(Rust).stdout, "be\t300000\nto\t300000\n");
}

#[test]
fn an_interrupted_run_with_open_windows_fails() {
    let folder = inputs(Rust, "interrupted", &[100, 1_100]);
    write(folder.join("more"), "");
    let mut job = Service::of(&mut Rust.example("composed", &folder));
    wait_until("the first window", || folder.join("counts/0.csv").exists());
    assert_eq!(job.stop(Signal::INT).code(), Some(2));
    job.assert_clean();
}
