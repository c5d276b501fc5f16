//! `suki-opt run`: how it starts, checks, and ends. Programs are built once for all tests, in a cache of their own;
//! `examples.rs` runs all of them.

use crate::support::{Run, WAITING, command, root, run, scratch, suki_opt};
use serde_json::Value;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Nothing here takes so long unless it is broken; the first build takes most of it.
const PATIENCE: Duration = Duration::from_secs(600);

/// What was killed is gone after this time, also on a busy machine.
const EXIT_MAX: Duration = Duration::from_secs(10);

/// Where generated code is kept for all tests.
pub fn cache() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("cache")
}

/// The command with a cache and a folder for runs that are this test's own.
pub fn runner(args: &[&str], runs: &Path) -> Command {
    std::fs::create_dir_all(runs).expect("the folder can be written");
    let mut all = vec!["run", "--build", "dev", "--seed", "1"];
    all.extend(args);
    let mut command = command(&all);
    command.env("SUKI_CACHE", cache()).env("TMPDIR", runs);
    command
}

/// A short folder for runs: paths of sockets are short.
pub fn runs(name: &str) -> PathBuf {
    std::env::temp_dir().join(format!("suki-{name}-{}", std::process::id()))
}

/// What is left in the folder for runs, which is then removed.
pub fn left(runs: &Path) -> Vec<PathBuf> {
    let left = std::fs::read_dir(runs).expect("it is there").flatten().map(|entry| entry.path()).collect();
    std::fs::remove_dir_all(runs).expect("it is ours");
    left
}

/// Processes whose command line mentions `runs`.
pub fn processes(runs: &Path) -> Vec<String> {
    let mark = runs.display().to_string();
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let lines = entries.filter_map(|entry| std::fs::read(entry.path().join("cmdline")).ok());
    lines.map(|line| String::from_utf8_lossy(&line).replace('\0', " ")).filter(|line| line.contains(&mark)).collect()
}

/// Processes of `runs` that stay. One that was killed is there for a moment, longer if it has much memory.
pub fn remaining(runs: &Path) -> Vec<String> {
    let asked = Instant::now();
    while !processes(runs).is_empty() && asked.elapsed() < EXIT_MAX {
        std::thread::sleep(Duration::from_millis(5));
    }
    processes(runs)
}

#[track_caller]
pub fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < deadline, "{what}: it takes too long");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Starts a command, and returns when it waits for the lock on `folder`. Its standard error goes to the scratch file `log`.
pub fn start_until_locked(command: &mut Command, folder: &Path, log: &str) -> Child {
    let log = scratch(log, "");
    let mut child =
        command.stderr(std::fs::File::create(&log).expect("it exists")).spawn().expect("the binary is built");
    wait_until("the wait for the lock", || {
        let text = std::fs::read_to_string(&log).expect("it exists");
        assert!(child.try_wait().expect("it is a child").is_none(), "it has not waited: {text}");
        text.contains(&format!("{WAITING}{},", folder.display()))
    });
    child
}

/// Runs a program; nothing is left behind, however it ends.
#[track_caller]
pub fn tried(name: &str, args: &[&str]) -> Run {
    let runs = runs(name);
    let run = run(&mut runner(&[args, &["--message-format", "json"]].concat(), &runs));
    assert_eq!((left(&runs), remaining(&runs)), (Vec::new(), Vec::new()), "something is left behind");
    run
}

/// Runs a program, which must end well; the report.
#[track_caller]
pub fn ran(name: &str, args: &[&str]) -> Value {
    let run = tried(name, args);
    assert_eq!(run.code, 0, "{run:?}");
    serde_json::from_str(&run.stdout).expect("it is JSON")
}

/// Runs a program for 2,000 requests; the report, once everything in it is right.
#[track_caller]
pub fn check(name: &str, args: &[&str]) -> Value {
    let report = ran(name, &[&["--requests", "2000"], args].concat());
    let count = |field: &str| report[field].as_u64();
    assert_eq!(
        [count("replies"), count("lost"), count("duplicated"), count("wrong")],
        [Some(2_000), Some(0), Some(0), Some(0)]
    );
    assert!(report["throughput_per_s"].as_f64() > Some(0.0), "{report}");
    assert!(report["latency_ns"]["p50"].as_u64() > Some(0), "{report}");
    assert!(report["latency_ns"]["p99"].as_u64() >= report["latency_ns"]["p50"].as_u64(), "{report}");
    for role in report["roles"].as_array().expect("it has roles") {
        assert!(role["name"].is_string() && role["instances"].as_u64() > Some(0), "{role}");
        for field in ["cpu_ns_per_command", "syscalls_per_command", "bytes_per_command"] {
            // What a plan has emptied only waits.
            assert!(role[field].as_f64() >= Some(0.0), "{role}");
        }
    }
    report
}

pub fn instances(report: &Value) -> Vec<(String, u64)> {
    let roles = report["roles"].as_array().expect("it has roles");
    let one =
        |role: &Value| (role["name"].as_str().unwrap_or("?").to_string(), role["instances"].as_u64().unwrap_or(0));
    roles.iter().map(one).collect()
}

#[test]
fn a_program_that_loses_replies_fails() {
    let text = std::fs::read_to_string(root().join("examples/voting.ir")).expect("it is there");
    let lossy = text.replace(
        "clients.output(\"replies\", replies);",
        "clients.output(\"replies\", replies.filter(|(_, id)| *id % 100 != 7));",
    );
    assert_ne!(lossy, text);
    let file = scratch("lossy.ir", lossy);
    let runs = runs("lossy");
    let mut command = runner(
        &[
            file.to_str().expect("it is UTF-8"),
            "--plan",
            "source",
            "--requests",
            "200",
            "--connections",
            "1",
            "--settle",
            "1",
        ],
        &runs,
    );
    let run = run(&mut command);
    assert_eq!(run.code, 1, "{run:?}");
    assert!(run.stderr.contains("lossy failed its checks: 2 lost"), "{}", run.stderr);
    assert!(run.stdout.contains("2 lost, 0 duplicated, 0 wrong"), "{}", run.stdout);
    assert_eq!((left(&runs), remaining(&runs)), (Vec::new(), Vec::new()));
}

#[test]
fn a_script_is_played() {
    let lines = [
        r#"{"port":"requests","value":{"seq":0,"key":7,"op":{"Put":5}}}"#,
        r#"{"port":"requests","value":{"seq":1,"key":7,"op":"Get"}}"#,
        // Another client, once the answer is there.
        r#"{"port":"requests","value":{"seq":2,"key":7,"op":{"Put":6}},"wait":true}"#,
        r#"{"port":"requests","client":1,"value":{"seq":3,"key":7,"op":"Get"}}"#,
    ];
    let script = scratch("script.jsonl", lines.join("\n"));
    let runs = runs("script");
    let script = script.to_str().expect("it is UTF-8");
    let run = run(&mut runner(&["examples/kvs.ir", "--plan", "source", "--script", script], &runs));
    let expected = "{\"port\":\"replies\",\"client\":0,\"value\":{\"seq\":0,\"value\":null}}\n{\"port\":\"replies\",\"client\":0,\"value\":{\"seq\":1,\"value\":5}}\n{\"port\":\"replies\",\"client\":0,\"value\":{\"seq\":2,\"value\":5}}\n{\"port\":\"replies\",\"client\":1,\"value\":{\"seq\":3,\"value\":6}}\n";
    assert_eq!((run.code, run.stdout.as_str()), (0, expected), "{run:?}");
    assert_eq!(left(&runs), Vec::<PathBuf>::new());
}

/// Serde knows arrays of up to 32 elements: longer ones are sent, logged and answered as well, also by themselves.
#[test]
fn long_arrays_travel() {
    let text = "process store;\nexternal clients;\n\
        let old = store.recover::<(ClientId, [u8; 40])>(\"pages\");\n\
        let pages = clients.input::<[u8; 40]>(\"pages\").send(store).persist_to(\"pages\");\n\
        clients.output(\"kept\", pages.union(old));\n";
    let page = serde_json::to_string(&vec![7; 40]).expect("numbers");
    let script = scratch("pages.jsonl", format!(r#"{{"port":"pages","value":{page}}}"#));
    let (file, runs) = (scratch("pages.ir", text), runs("pages"));
    let [file, script] = [&file, &script].map(|path| path.to_str().expect("it is UTF-8"));
    let run = run(&mut runner(&[file, "--plan", "source", "--script", script], &runs));
    let expected = format!("{{\"port\":\"kept\",\"client\":0,\"value\":{page}}}\n");
    assert_eq!((run.code, run.stdout), (0, expected), "{}", run.stderr);
}

#[test]
fn a_program_that_nobody_asks_is_named() {
    let text = "process server;\nexternal clients;\n\
        clients.output(\"replies\", clients.input::<u64>(\"ask\").send(server));\n";
    let file = scratch("unasked.ir", text);
    let run = tried("unasked", &[file.to_str().expect("it is UTF-8"), "--plan", "source", "--seconds", "0.1"]);
    assert!(run.code == 0 && run.stderr.contains("unasked has no workload: clients send nothing"), "{run:?}");
}

/// The plan has no use for it, and clients may send to it.
#[test]
fn an_input_that_nothing_reads_is_taken() {
    let text = "process server;\nexternal clients;\n\
        let asked = clients.input::<u64>(\"ask\").send(server);\n\
        let _notes = clients.input::<u64>(\"note\").send(server).unique();\n\
        clients.output(\"replies\", asked);\n";
    let lines = "{\"port\":\"note\",\"value\":1}\n{\"port\":\"ask\",\"value\":2}\n";
    let (file, script, runs) = (scratch("dead.ir", text), scratch("dead.jsonl", lines), runs("dead"));
    let [file, script] = [&file, &script].map(|path| path.to_str().expect("it is UTF-8"));
    let run = run(&mut runner(&[file, "--script", script], &runs));
    let expected = "{\"port\":\"replies\",\"client\":0,\"value\":2}\n";
    assert_eq!((run.code, run.stdout.as_str()), (0, expected), "{}", run.stderr);
}

/// Sensors send at a pace of their own, far more than the sink can read: they wait for it, and nothing is lost.
#[test]
fn a_slow_process_slows_what_feeds_it() {
    let text = r#"
struct Reading { number: u64, body: String }
fn digest(body: &str) -> u64 {
    (0..20u64).map(|round| body.bytes().fold(round, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(31))).max().unwrap_or(0)
}
cluster sensors[2];
process sink;
external clients;
let readings = sensors.random(1ms).flat_map(|dice| {
    (0..10u64).map(|number| Reading { number: number ^ dice, body: "x".repeat(100_000) }).collect::<Vec<_>>()
}).send(sink);
let known = readings.map(|(_, reading)| digest(&reading.body) ^ reading.number).max();
tick round at sink;
let asked = clients.input::<u64>("ask").send(sink).batch(round);
let top = known.snapshot(round).map(|_| true).unwrap_or(asked.count().map(|_| false));
clients.output("top", asked.cross_singleton(top).map(|((client, id), _)| (client, id)).all_ticks());
workload {
    drive("ask", |i, rng| i);
    answer("ask", "top", |id, reply| id == reply);
    observe("top", bag);
}
"#;
    let file = scratch("slow_consumer.ir", text);
    let file = file.to_str().expect("it is UTF-8");
    let report = ran("slow", &[file, "--plan", "source", "--seconds", "4", "--rate", "100", "--connections", "2"]);
    assert_eq!(report["warnings"], Value::Array(Vec::new()), "{report}");
    assert!(report["replies"].as_u64() > Some(100), "{report}");
}

#[test]
fn wrong_arguments_are_said() {
    let said = |run: &Run, code: i32, words: &str| assert!(run.code == code && run.stderr.contains(words), "{run:?}");
    said(&suki_opt(&["run", "examples/nothing.ir"]), 2, "could not read examples/nothing.ir");
    said(&suki_opt(&["run", "tests/errors/cycle.ir"]), 1, "error[S0011]");
    said(&suki_opt(&["run", "examples/kvs.ir", "--plan", "best"]), 2, "optimised");
    let folder = scratch("same", "").with_extension("folder").display().to_string();
    let same = suki_opt(&["run", "examples/kvs.ir", "--serve", &folder, "--data", &folder]);
    said(&same, 2, "for both the addresses and the state");
    let taken = TcpListener::bind("127.0.0.1:0").expect("there is a free port");
    let port = taken.local_addr().expect("it is bound").port().to_string();
    said(&suki_opt(&["run", "examples/kvs.ir", "--http", &port]), 2, "could not serve HTTP at 127.0.0.1:");
}

/// A run that goes on until it is ended, once all its processes are there.
fn endless(name: &str) -> (Child, PathBuf) {
    let runs = runs(name);
    let mut command = runner(&["examples/voting.ir", "--plan", "source", "--seconds", "500"], &runs);
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary is built");
    // The leader, three participants, the client.
    wait_until("start", || processes(&runs).len() == 5);
    (child, runs)
}

fn signal(pid: &str, signal: &str) {
    let status = Command::new("kill").args([signal, pid]).status().expect("there is a kill");
    assert!(status.success());
}

#[test]
fn ends_cleanly_when_it_is_interrupted() {
    let (child, runs) = endless("interrupt");
    signal(&child.id().to_string(), "-INT");
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("interrupted"));
    assert_eq!((left(&runs), remaining(&runs)), (Vec::new(), Vec::new()));
}

#[test]
fn leaves_nothing_when_it_is_killed() {
    let (mut child, runs) = endless("kill");
    child.kill().expect("it runs");
    child.wait().expect("it ends");
    wait_until("the processes end", || processes(&runs).is_empty());
    assert_eq!(left(&runs), Vec::<PathBuf>::new());
}

#[test]
fn says_which_process_has_ended() {
    let (child, runs) = endless("crash");
    let victim = std::fs::read_dir("/proc").expect("it is there").flatten().find_map(|entry| {
        let line = std::fs::read(entry.path().join("cmdline")).ok()?;
        let line = String::from_utf8_lossy(&line).into_owned();
        (line.contains(&runs.display().to_string()) && line.contains("bin/participants"))
            .then(|| entry.file_name().to_string_lossy().into_owned())
    });
    signal(&victim.expect("a participant runs"), "-KILL");
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(2));
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(stderr.contains("participants/") && stderr.contains("was killed by signal 9"), "{stderr}");
    assert!(stderr.contains("listening"), "the end of its log is shown: {stderr}");
    assert_eq!((left(&runs), remaining(&runs)), (Vec::new(), Vec::new()));
}
