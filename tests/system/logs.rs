//! Processes that are not durable recover their logs, whichever plan has written them.

use crate::campaign::processes::Programs;
use crate::support::{fresh, run, scratch};
use harness::Child;
use serde_json::{Value, json};
use std::path::Path;
use std::process::{Command, Stdio};

const STORE: &str = "optimizer/tests/services/write_ahead_log.ir";
const KEYS: usize = 30;

/// Starts the processes, sets all keys to `value`, and kills them. Each key must have been `expect`.
#[track_caller]
fn check(programs: &Programs, data: &Path, value: u64, expect: Option<u64>) {
    let addresses = data.join(format!("at-{value}"));
    std::fs::create_dir_all(&addresses).expect("it can be written");
    let program = |name: &str| {
        let mut command = Command::new(programs.folder.join(name));
        command.arg("--membership").arg(&addresses);
        command
    };
    let start = |[name, _, part]: &[String; 3]| {
        Child::start(program(name).args(["--part", part, "--data"]).arg(data).stderr(Stdio::null()))
    };
    let started: Vec<Child> = programs.places.iter().map(start).collect();
    let set = |id| json!({ "Set": { "id": id, "key": format!("key {id}"), "value": value } });
    let lines = (0..KEYS).map(|id| json!({ "port": "commands", "value": set(id), "wait": true }).to_string() + "\n");
    let script = scratch("logs.jsonl", lines.collect::<String>());
    let played = run(program("client").arg("--script").arg(script));
    drop(started);
    let replies = played.stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("it is JSON"));
    let before: Vec<Option<u64>> = replies.map(|reply| reply["value"][1].as_u64()).collect();
    assert_eq!(before, [expect; KEYS], "{played:?}");
}

#[test]
fn a_log_is_split_and_joined_again() {
    let whole = Programs::build(&[STORE, "--plan", "source"]);
    let split = Programs::build(&[STORE, "--max-machines", "3"]);
    let data = fresh("split-log");
    check(&whole, &data, 1, None);
    check(&split, &data, 2, Some(1));
    assert!(!data.join("server-0-0-wal.log").exists(), "the plan has the log in one piece");
    check(&split, &data, 3, Some(2));
    check(&whole, &data, 4, Some(3));
}
