//! The command line that `suki::run` gives a program.

use super::take_over::{plan_of, write_plan};
use harness::{Service, Signal, wait_within};
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

/// Runs a command of the program.
fn run(arguments: &[&str], variables: &[(&str, &str)]) -> harness::Run {
    let mut command = Command::new(env!("CARGO_BIN_EXE_suki-begin"));
    harness::run(command.args(arguments).envs(variables.iter().copied()))
}

#[track_caller]
fn check(arguments: &[&str], variables: &[(&str, &str)], code: i32, parts: &[&str]) {
    let text = run(arguments, variables).exits(code, "").text();
    for part in parts {
        assert!(text.contains(part), "no `{part}` in\n{text}");
    }
}

/// A plan file, as `plan` writes it.
fn plan(name: &str, change: impl Fn(&str) -> String) -> PathBuf {
    let text = run(&["ir"], &[]).text();
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
    let program = suki_ir::parse(&text).0;
    let plan = plan_of(&program, 6).to_string();
    let mut annex = suki_codegen::compiled_annex(&suki_ir::parse(&plan).0, suki_codegen::Source { name, text: "" });
    annex.stamp = Some(suki_ir::state::Stamp::new(&program, &suki_ir::parse(&plan).0));
    write_plan(&path, change(&text), annex.appended_to(&plan));
    path
}

#[test]
fn a_program_runs_as_written_and_as_planned() {
    let flags = ["run", "--requests", "200"];
    check(&flags, &[], 0, &["begin, as written, 3 processes", "0 lost, 0 duplicated, 0 wrong"]);
    let path = plan("begin.plan", str::to_string);
    let planned = [("SUKI_PLAN", path.to_str().expect("it is UTF-8"))];
    check(&flags, &planned, 0, &["begin, as planned, 7 processes", "0 lost, 0 duplicated"]);
    check(&["simulate", "--seeds", "5"], &planned, 0, &["begin, as planned: 5 seeds, no violations"]);
    check(&["simulate", "--seeds", "5", "--plan", "source"], &planned, 0, &["begin, as written: 5 seeds"]);
    check(&["simulate", "--plan=optimised", "--seeds", "5"], &planned, 0, &["begin, as planned: 5 seeds"]);
    check(&["simulate", "--plan", "optimised"], &[], 2, &["begin has no plan"]);
    check(&["simulate", "--plan"], &planned, 2, &["use `source` or `optimised`"]);
}

#[test]
fn a_plan_of_an_older_checker_does_not_run_unchecked() {
    let path = plan("stale.plan", str::to_string);
    let stamp = format!("\"checker\":{}", suki_ir::state::CHECKER_VERSION);
    harness::write(&path, std::fs::read_to_string(&path).expect("it exists").replace(&stamp, "\"checker\":1"));
    let variables = [("SUKI_PLAN", path.to_str().expect("it is UTF-8")), ("SUKI_OPT", "/nowhere/suki-opt")];
    check(&["run"], &variables, 2, &["until the current checker has validated it", "`SUKI_OPT`", "`--plan source`"]);
    check(&["run", "--plan", "source", "--requests", "5"], &variables, 0, &["0 lost"]);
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
            &["--plan <WHICH>", "--serve <DIR>", "--http", "--data <DIR>", "--seconds <S>", "per client [default: 32]"],
        ),
        ("bench", &["--seconds S", "per client (500)"]),
        ("drive", &["--membership PATH", "--seconds S"]),
        ("simulate", &["--plan WHICH", "--seeds N", "--faults KINDS"]),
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
    assert!(!run(&["simulate", "--help"], &[]).text().contains("--mutant"));
    check(&["run", "--http", "0", "--help"], &[], 0, &["Usage: cargo run -- run"]);
}

#[test]
fn run_accepts_repeated_flags_and_those_of_the_load_driver() {
    let flags = "run --requests 9 --requests 5 --warm-up 0 --think 0.01 --flush each --identity 3";
    check(&flags.split(' ').collect::<Vec<_>>(), &[], 0, &["begin, as written, 3 processes", "0 lost"]);
}

#[test]
fn a_program_is_served_until_it_is_no_longer_wanted() {
    let mut served = Service::stopped();
    let [at, data] = ["at", "data"].map(|name| served.folder.at(name));
    let mut command = Command::new(env!("CARGO_BIN_EXE_suki-begin"));
    served.start(
        command.args(["run", "--serve", &at, "--data", &data, "--http", "0"]).env("SUKI_OPT", "/nowhere/suki-opt"),
    );
    assert_eq!(served.announced()[0], at);
    let post = |body| served.gateway().send("POST /requests", &[], body);
    let answer = post("{}");
    assert!(answer.status == 200 && answer.body.parse::<u64>().is_ok(), "{answer:?}");
    let answer = post("{\n\"id\": 7}");
    assert!(answer.status == 400 && answer.body.contains("unknown field `id`"), "{answer:?}");
    assert!(answer.body.contains("\"line\":2"), "{answer:?}");
    let children = served.processes("");
    assert_eq!(children.len(), 4, "three processes and the gateway");
    assert!(children.iter().all(|child| child.signal(Signal::KILL)));
    // A gateway that is dying could still accept the connection.
    wait_within(Duration::from_secs(10), "their end", || children.iter().all(|child| child.read("stat").is_none()));
    assert_eq!(post("{}").status, 200, "all of them restart");
    assert_eq!(served.stop(Signal::INT).code(), Some(0));
    assert_eq!(std::fs::read_dir(&at).expect("it is there").count(), 0, "nobody looks for what has ended");
    assert!(
        served.folder.join("data/leader-0-0/state.1").exists(),
        "another version could not go on with the log alone"
    );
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
