//! A job whose partitions parse and format its files, as generated code.

use super::folder;
use crate::support::runs::{cache, cached, wait_until};
use crate::support::{command, suki_opt};
use harness::{Service, Signal};
use std::fs;
use std::process::Command;

pub const PROGRAM: &str = r#"
struct Note { time: u64, text: String }
process p;
helper h of p[3];
epoch pane at p: windows(1s);
let notes = h.read_from::<Note>(#[split] csv("notes.csv")).window(pane, |note| note.time);
let _late = notes.late().gather(p).write_to(csv("late.csv"));
let _sorted = notes.gather(p).sort().exchange(h, |note| note.time.clone()).gather(p).write_to(#[split] csv("sorted"));
"#;

/// Returns a file of notes with these times.
pub fn table(times: &mut dyn Iterator<Item = u64>) -> String {
    times.fold(String::from("time,text\n"), |all, time| all + &format!("{time},\"a\n{time},b\"\n"))
}

#[test]
#[ignore = "slow: builds a program"]
fn split_files_keep_their_rows_and_their_order_across_kills() {
    // Each window is in descending order, and ends with an element of the previous one.
    let mut times = (1..150).flat_map(|window| (window * 1_000 - 1..(window + 1) * 1_000).rev());
    let folder = folder("split", &[("job.ir", PROGRAM.as_bytes()), ("notes.csv", table(&mut times).as_bytes())]);
    let mut run = command(&["run", "job.ir", "--build", "dev"]);
    run.env("SUKI_CACHE", cache()).current_dir(&folder);
    let read = |path: &str| fs::read_to_string(folder.join(path)).unwrap_or_default();
    let check_and_remove_windows = || {
        for start in (1_000..150_000).step_by(1_000) {
            assert!(read(&format!("sorted/{start}.csv")) == table(&mut (start..start + 1_000)), "{start}");
        }
        fs::remove_dir_all(folder.join("sorted")).expect("it exists");
    };
    assert_eq!(crate::support::run(run.args(["--data", "state"])).code, 0);
    check_and_remove_windows();
    assert_eq!(read("late.csv"), table(&mut (999..149_000).step_by(1_000)));

    fs::remove_dir_all(folder.join("state")).expect("it exists");
    let mut job = Service::of(&mut run);
    for (start, victims) in [(2_000, 0..1), (30_000, 1..3), (60_000, 0..4)] {
        wait_until("another window", || !read(&format!("sorted/{start}.csv")).is_empty());
        for process in job.processes("").get(victims).expect("the job is still running") {
            process.signal(Signal::KILL);
        }
    }
    assert_eq!(job.wait().code(), Some(0));
    check_and_remove_windows();
}

#[test]
fn a_job_whose_last_windows_cannot_close_is_refused() {
    let text = r#"process p; process q; epoch pane at q: windows(1s);
        #[lossy] let times = p.read_from::<u64>(json_lines("Cargo.toml")).send(q);
        #[accept(S0110)]
        let _all = times.window(pane, |time| *time).write_to(stdout());"#;
    let file = folder("blocked-end", &[("job.ir", text.as_bytes())]).join("job.ir");
    suki_opt(&["run", &file.to_string_lossy()]).fails("last windows of `pane` would never close");
}

const SESSIONS: &str = r#"
use std::analytics;
process p;
epoch pane at p: windows(10s);
let hits = p.read_from::<(u64, u64, u64)>(csv("hits.csv")).window(pane, |hit| hit.1);
let _late = hits.late();
let sessions = hits.sessions::<u64, u64>(pane, 30s);
let _sizes = sessions.map(|(_, events)| (events.len(), events.is_sorted())).write_to(stdout());
"#;

/// Prints the CPU time of 800,000 events in 8,000 sessions and in one.
#[test]
#[ignore = "slow: builds a program"]
fn a_long_session_takes_at_most_twice_the_time_of_short_ones() {
    let folder = folder("long-session", &[("job.ir", SESSIONS.as_bytes())]);
    let seconds = |events: usize, length: usize| {
        let hits: String = (0..events).map(|at| format!("{},{},0\n", at / length, 100 * at)).collect();
        fs::write(folder.join("hits.csv"), hits).expect("it can be written");
        // `times` prints the CPU time of the shell, and then that of its children.
        let mut shell = Command::new("sh");
        shell.args(["-c", "\"$0\" run job.ir --build dev && times >&2", env!("CARGO_BIN_EXE_suki-opt")]);
        let finished = crate::support::run(shell.env("SUKI_CACHE", cache()).current_dir(&folder));
        assert!(finished.stdout == format!("{length}\ttrue\n").repeat(events / length), "{}", finished.stderr);
        let parse = |time: &str| {
            let (minutes, seconds) = time.strip_suffix('s')?.split_once('m')?;
            Some(60.0 * minutes.parse::<f64>().ok()? + seconds.parse::<f64>().ok()?)
        };
        finished.stderr.split_whitespace().rev().take(2).map(parse).sum::<Option<f64>>().expect("there are two times")
    };
    // The first run builds the program.
    let [_, short, long] = [seconds(1, 1), seconds(800_000, 100), seconds(800_000, 800_000)];
    println!("{short:.2} s in short sessions, {long:.2} s in one");
    assert!(long <= 2.0 * short);
}

#[test]
#[ignore = "slow: builds a program"]
fn elements_that_are_deferred_at_the_end_are_reported_in_every_scope() {
    let text = r#"process p; epoch job at p: whole; epoch atom at p: batches(1h); rounds level in job: at_most(2);
        let all = p.source_iter(|| vec![1u64, 2]).batch(job);
        let _whole = all.defer_tick().write_to(csv("whole.csv"));
        let some = p.source_iter(|| vec![3u64]).batch(atom);
        let _batches = some.defer_tick().write_to(csv("batches"));
        let looped: u64 = all.batch(level).union(looped.next_round());
        let _rounds = looped.defer_tick().all_ticks().write_to(csv("rounds.csv"));
        let size = all.count();
        let _singleton = size.defer_tick(|| 0u64).flat_map(|n| [n]).write_to(csv("singleton.csv"));
        tick turn at p;
        let rows = p.source_iter(|| vec![4u64, 5, 6]).batch(turn);
        let largest = rows.max();
        let length = rows.count();
        let values = largest.defer_tick().flat_map(|n| [n]).union(length.defer_tick(|| 0u64).flat_map(|n| [n]));
        let _ticks = rows.defer_tick().union(values).all_ticks().batch(job).write_to(csv("ticks.csv"));"#;
    let folder = folder("held", &[("job.ir", text.as_bytes())]);
    let finished = crate::support::run(cached(&["run", "job.ir", "--build", "dev"]).current_dir(folder));
    assert!(finished.code == 1 && finished.stderr.contains("are incomplete or wrong"), "{finished:?}");
    for held in [
        "`all` in `job` still defers 2",
        "`some` in `atom` still defers 1",
        "`looped` in `level` still defers 2",
        "`size` in `job` still defers 1",
        "`rows` in `turn` still defers 3",
        "`largest` in `turn` still defers 1",
        "`length` in `turn` still defers 1",
    ] {
        assert!(finished.stderr.contains(held), "{held}: {finished:?}");
    }
}
