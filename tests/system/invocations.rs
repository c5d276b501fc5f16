//! One table of `run` invocations, for `suki-opt` and for a Rust program. Both programs have a `leader` that needs all its members.

use crate::support::runs::cache;
use crate::support::{command, fresh, in_rust, root};
use harness::{Child, Folder, Signal, write};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::process::{Command, Stdio};

const CORRECT: &str = "0 lost, 0 duplicated, 0 wrong";

/// The flags, the exit code, a part of the output, and a file that exists afterwards. Later rows use the state of earlier ones.
const TABLE: &[(&str, i32, &str, &str)] = &[
    ("--plan source --requests 50 --connections 2 --outstanding 3 --seed 7 --check-share 0.5", 0, CORRECT, ""),
    ("--plan source --requests 20 --rate 200 --tcp", 0, CORRECT, ""),
    ("--plan source --requests 50 --data one --log-bytes 200000", 0, CORRECT, "one/leader-0-0/state.1"),
    ("--plan source --seconds 1 --rate 100 --data one --kill all", 0, CORRECT, ""),
    ("--plan source --seconds 3 --settle 0.2 --rate 100 --kill leader/0/0", 1, " lost", ""),
    ("--plan source --script script.jsonl", 0, r#"{"port":"replies","client":0,"value":7}"#, ""),
    ("--plan source --script missing.jsonl", 2, "missing.jsonl", ""),
    ("--plan source --serve at", 0, "serving; press Ctrl-C to stop", "at"),
    ("--plan source --serve at --data two --log-bytes 200000 --tcp", 0, "serving", "two/plan.manifest"),
    ("--plan source --serve same --data same", 2, "for both the addresses and the state", ""),
    ("--plan source --freeze leader/0/1", 2, "no process is called `leader/0/1`", ""),
    ("--plan source --kill all", 2, "no process is called `all`", ""),
    ("--plan source --connections 0", 2, "invalid value `0` for --connections", ""),
    ("--kill leader/0/0 --freeze leader/0/0", 2, "cannot be used with", ""),
    ("--http 0 --script script.jsonl", 2, "cannot be used with", ""),
    ("--plan source --http 0.0.0.0:0", 2, "set SUKI_PROXY_SECRET", ""),
    ("--without-tls", 2, "--http <PORT>", ""),
    ("--http x", 2, "expected a port, such as 8080", ""),
    ("--serve", 2, "a value is required for '--serve <DIR>'", ""),
    ("--log-bytes 200000", 2, "--data <DIR>", ""),
    ("--plan best", 2, "possible values: optimised, source", ""),
    ("--speed 9", 2, "unexpected argument '--speed'", ""),
    ("--help", 0, "Connect processes over TCP", ""),
];

/// Runs the rows that have the `flag`, with `request` as the script. A service is interrupted as soon as it prints its address.
fn check_table(test: &str, flag: &str, request: Value, start: impl Fn() -> Command) {
    let (folder, runs) = (fresh(test), Folder::new());
    write(folder.join("script.jsonl"), json!({ "port": "requests", "client": 0, "value": request }).to_string());
    for (flags, code, words, file) in TABLE.iter().filter(|(flags, ..)| flags.contains(flag)) {
        let (mut command, log) = (start(), File::create(folder.join("log")).expect("it can be created"));
        command.args(flags.split(' ')).current_dir(&folder).env("TMPDIR", &*runs).env("SUKI_CACHE", cache());
        let mut child = Child::start(command.stdout(Stdio::piped()).stderr(log));
        let lines = child.lines().map(|line| line + "\n");
        let mut output: String =
            if *code == 0 && flags.contains("--serve") { lines.take(1).collect() } else { lines.collect() };
        if output == "at\n" {
            let address = fs::read_to_string(folder.join("at/leader-0-0")).expect("it is published");
            assert_eq!(address.starts_with("127.0.0.1:"), flags.contains("--tcp"));
            child.signal(Signal::INT);
        }
        let status = child.wait();
        output += &fs::read_to_string(folder.join("log")).expect("it exists");
        assert!(status.code() == Some(*code) && output.contains(words), "{flags}: {status}\n{output}");
        assert!(folder.join(file).exists(), "{flags}: there is no {file}");
    }
    runs.assert_unused();
}

fn rust_program(optimizer: &str) -> Command {
    let mut command = Command::new(in_rust("suki-begin"));
    command.arg("run").env("SUKI_OPT", optimizer).stdin(Stdio::null());
    command
}

#[test]
fn suki_opt_passes_the_table() {
    let program = root().join("examples/voting.ir");
    check_table("table-ir", "", json!({ "id": 7, "payload": vec![0; 16] }), || {
        command(&["run", &program.to_string_lossy(), "--build", "dev"])
    });
}

#[test]
fn a_rust_program_passes_the_table() {
    check_table("table-rust", "", json!({ "id": 7 }), || rust_program("/nowhere/suki-opt"));
}

#[test]
fn a_rust_program_passes_its_flags_to_suki_opt() {
    check_table("table-both", "--serve", Value::Null, || rust_program(env!("CARGO_BIN_EXE_suki-opt")));
}
