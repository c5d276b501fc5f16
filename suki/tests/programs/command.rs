//! The command line that `suki::run` gives a program.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

/// What a command prints, and its exit code.
fn run(arguments: &[&str], variables: &[(&str, &str)]) -> (String, Option<i32>) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_suki-begin"));
    let output = command.args(arguments).envs(variables.iter().copied()).output().expect("it runs");
    let text = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).concat();
    (text, output.status.code())
}

#[track_caller]
fn check(arguments: &[&str], variables: &[(&str, &str)], code: i32, parts: &[&str]) {
    let (text, found) = run(arguments, variables);
    assert_eq!(found, Some(code), "{text}");
    for part in parts {
        assert!(text.contains(part), "no `{part}` in\n{text}");
    }
}

/// A plan file, as `plan` writes it.
fn plan(name: &str, change: impl Fn(&str) -> String) -> PathBuf {
    let (text, _) = run(&["ir"], &[]);
    let program = suki_ir::parse(&text).0;
    let mut options = suki_driver::Options::default().within(6);
    options.goal.keeps_closures = true;
    let planned = suki_driver::plan(&program, &options).expect("a plan");
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
    let text = format!("// A plan.\n\n{}\n// ---- The plan.\n\n{}", change(&text), planned.program());
    std::fs::write(&path, text).expect("it can be written");
    path
}

#[test]
fn a_program_runs_as_written_and_as_planned() {
    let flags = ["--requests", "200"];
    check(
        &[&["run"][..], &flags].concat(),
        &[],
        0,
        &["begin, as written, 3 processes", "0 lost, 0 duplicated, 0 wrong"],
    );
    let path = plan("begin.plan", str::to_string);
    let planned = [("SUKI_PLAN", path.to_str().expect("it is UTF-8"))];
    check(&[&["run"][..], &flags].concat(), &planned, 0, &["begin, as planned, 7 processes", "0 lost, 0 duplicated"]);
    check(&["simulate", "--seeds", "5"], &planned, 0, &["begin, as planned: 5 seeds, no violations"]);
    check(&["simulate", "--seeds", "5", "--as-written"], &planned, 0, &["begin, as written: 5 seeds"]);
}

#[test]
fn a_plan_for_another_program_says_what_differs() {
    let path = plan("other.plan", |text| text.replace("request.id)", "request.id + 1)"));
    let planned = [("SUKI_PLAN", path.to_str().expect("it is UTF-8"))];
    let expect = [
        "is out of date, because the program has changed",
        "removed operator `map(|(_, request)| request.id + 1)`",
        "added operator `map(|(_, request)| request.id)`",
        "create a new plan with `cargo run -- plan`",
    ];
    check(&["run"], &planned, 2, &expect);
}

#[test]
fn what_cannot_be_done_is_said() {
    check(&["run", "--speed", "9"], &[], 2, &["unexpected argument '--speed'", "--help"]);
    check(&["run", "--think", "99"], &[], 2, &["invalid value `99` for --think", "--seconds <S>", "--serve <DIR>"]);
    check(&["simulate", "--seeds", "many"], &[], 2, &["invalid value `many` for --seeds"]);
    check(&["paln"], &[], 2, &["unknown command `paln`", "cargo run -- plan"]);
    check(&["plan"], &[("SUKI_OPT", "/nowhere/suki-opt")], 2, &["could not start /nowhere/suki-opt", "`SUKI_OPT`"]);
    check(&["upgrade", "--dry-run"], &[], 2, &["upgrade requires the data directory", "cargo run -- upgrade DIR"]);
    check(&["bench"], &[], 2, &["the program has no plan"]);
    check(&[], &[], 0, &["cargo run -- simulate"]);
    check(&["check"], &[], 0, &["begin: no errors, 0 warnings"]);
}

#[test]
fn commands_print_their_own_help() {
    let without_optimizer = [("SUKI_OPT", "/nowhere/suki-opt")];
    let commands: [(&str, &[&str]); 8] = [
        (
            "run",
            &["--as-written", "--serve <DIR>", "--http", "--data <DIR>", "--seconds <S>", "per client [default: 32]"],
        ),
        ("bench", &["--seconds S", "per client (500)"]),
        ("drive", &["--membership PATH", "--seconds S"]),
        ("simulate", &["--as-written", "--seeds N", "--faults KINDS"]),
        ("gateway", &["--listen HOST:PORT"]),
        ("plan", &["--max-machines N"]),
        ("check", &[]),
        ("ir", &[]),
    ];
    for (command, flags) in commands {
        let usage = format!("Usage: cargo run -- {command}");
        for help in ["--help", "-h"] {
            check(&[command, help], &without_optimizer, 0, &[&[usage.as_str()], flags].concat());
        }
    }
    assert!(!run(&["simulate", "--help"], &[]).0.contains("--mutant"));
    check(&["run", "--http", "0", "--help"], &[], 0, &["Usage: cargo run -- run"]);
}

#[test]
fn run_accepts_repeated_flags_and_those_of_the_load_driver() {
    let flags = "run --requests 9 --requests 5 --warm-up 0 --think 0.01 --flush each --identity 3 --membership at --durable no --json no";
    check(&flags.split(' ').collect::<Vec<_>>(), &[], 0, &["begin, as written, 3 processes", "0 lost"]);
}

/// Status line and body.
fn http(address: &str, path: &str, body: &str) -> (String, String) {
    let mut stream = TcpStream::connect(address).expect("it listens");
    let length = body.len();
    let head = format!("POST {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n");
    stream.write_all((head + body).as_bytes()).expect("it reads");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("it answers");
    let (head, body) = response.split_once("\r\n\r\n").expect("it has a head");
    (head.lines().next().unwrap_or_default().to_string(), body.to_string())
}

#[test]
fn a_program_is_served_until_it_is_no_longer_wanted() {
    let temporary = tempfile::tempdir().expect("a temporary directory");
    let folder = temporary.path();
    let [at, data] = ["at", "data"].map(|part| folder.join(part).display().to_string());
    let mut command = Command::new(env!("CARGO_BIN_EXE_suki-begin"));
    command.args(["run", "--serve", &at, "--data", &data, "--http", "0"]).env("SUKI_OPT", "/nowhere/suki-opt");
    let mut served = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it runs");
    let mut lines = BufReader::new(served.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    assert_eq!(lines.next(), Some(at.clone()));
    let address = lines.next().expect("it says where").trim_start_matches("http://").to_string();
    let (status, answer) = http(&address, "/requests", "{}");
    assert!(status.ends_with("200 OK") && answer.parse::<u64>().is_ok(), "{status} {answer}");
    let (status, answer) = http(&address, "/requests", "{\n\"id\": 7}");
    assert!(status.ends_with("400 Bad Request") && answer.contains("unknown field `id`"), "{status} {answer}");
    assert!(answer.contains("\"line\":2"), "{answer}");
    let children = std::fs::read_to_string(format!("/proc/{0}/task/{0}/children", served.id())).expect("it runs");
    assert_eq!(children.split_whitespace().count(), 4, "three processes and the gateway");
    let killed = Command::new("kill").arg("-KILL").args(children.split_whitespace()).status();
    assert!(killed.expect("there is a kill").success());
    // A gateway that is dying could still accept the connection.
    let is_alive = |id: &str| PathBuf::from("/proc").join(id).exists();
    (0..1_000).take_while(|_| children.split_whitespace().any(is_alive)).for_each(|_| sleep(Duration::from_millis(10)));
    assert!(http(&address, "/requests", "{}").0.ends_with("200 OK"), "all of them restart");
    let stopped = Command::new("kill").args(["-INT", &served.id().to_string()]).status();
    assert!(stopped.expect("there is a kill").success());
    assert_eq!(served.wait().expect("it ends").code(), Some(0));
    assert_eq!(std::fs::read_dir(&at).expect("it is there").count(), 0, "nobody looks for what has ended");
    assert!(folder.join("data/leader-0-0/state.1").exists(), "another version could not go on with the log alone");
}

#[test]
fn flags_for_serving_are_checked() {
    check(&["run", "--http=0", "--seconds=1"], &[], 2, &["cannot be used with '--seconds <S>'"]);
    check(&["run", "--http=0", "--build", "dev"], &[], 2, &["--build does not apply", "`cargo run --release -- run`"]);
    let without_optimizer = [("SUKI_OPT", "/nowhere/suki-opt")];
    check(&["upgrade", "x", "--build=dev"], &without_optimizer, 2, &["warning: --build does not", "could not start"]);
    check(&["gateway"], &[], 2, &["--membership is required"]);
    check(&["drive"], &[], 2, &["--membership is required"]);
}
