//! Flags, files, exit codes.

use crate::support::{command, read, root, run, scratch, suki_opt, with_stdin};

const VOTING: &str = "examples/voting.ir";

#[test]
fn files_that_cannot_be_read() {
    suki_opt(&["examples/votin.ir"])
        .refuses(2, &["could not read examples/votin.ir", "did you mean examples/voting.ir?"]);
    suki_opt(&["nowhere/voting.ir"]).refuses(2, &["directory nowhere does not exist"]);
    suki_opt(&["examples"]).refuses(2, &["could not read examples: is a directory"]);
    let latin = scratch("latin.ir", b"//! ok\n//! caf\xe9\n");
    suki_opt(&[latin.to_str().expect("it is UTF-8")]).refuses(2, &["invalid UTF-8 on line 2"]);
    let target = scratch("utf16.toml", b"\xff\xfen\0a\0");
    suki_opt(&[VOTING, "--target", target.to_str().expect("it is UTF-8")])
        .refuses(2, &["UTF-16", "save the file as UTF-8"]);
    suki_opt(&[]).refuses(2, &["FILE"]);
}

#[test]
fn a_macos_executable_is_not_read_as_text() {
    let file = scratch("mach_o", b"\xcf\xfa\xed\xfe\x0c\0\0\x01").display().to_string();
    suki_opt(&["run", &file, "--http", "0", "--data", &format!("{file}.data")]).refuses(2, &["does not start"]);
}

#[test]
fn unknown_words_get_the_closest() {
    suki_opt(&[VOTING, "--emit", "plna"]).refuses(2, &["unknown output `plna`: did you mean `plan`?"]);
    suki_opt(&[VOTING, "--target", "loopbak"])
        .refuses(2, &["did you mean `loopback`?", "aws-three-regions, emulated-cluster, gcp-n2-standard-4, loopback"]);
    suki_opt(&[VOTING, "--target", "mars.toml"]).refuses(2, &["could not read mars.toml"]);
    suki_opt(&[VOTING, "--colocate", "leader,participant"]).refuses(2, &["did you mean `participants`?"]);
    suki_opt(&[VOTING, "--flush", "never"]).refuses(2, &["each", "turn"]);
    suki_opt(&[VOTING, "--max-machines", "0"]).refuses(2, &["0"]);
}

#[test]
fn regions_are_those_of_the_target() {
    let text = read(VOTING);
    let text = text.replacen("process leader", "#[region(\"eu-central\")] process leader", 1);
    let line = 1 + text.lines().position(|line| line.contains("#[region")).expect("it is there");
    let pinned = scratch("pinned.ir", text);
    let run = suki_opt(&[pinned.to_str().expect("it is UTF-8"), "--target", "aws-three-regions"]);
    run.refuses(1, &["has no region `eu-central`", "did you mean `eu-central-1`?", &format!("pinned.ir:{line}:")]);
}

#[test]
fn a_target_can_be_a_file() {
    let text = read("cost-model/targets/emulated-cluster.toml");
    let good = scratch("good.toml", &text);
    let with_file = suki_opt(&[VOTING, "--emit", "ir", "--target", good.to_str().expect("it is UTF-8")]);
    assert_eq!(with_file.stdout, suki_opt(&[VOTING, "--emit", "ir"]).stdout);
    let line = 1 + text.lines().position(|line| line.starts_with("read_ns")).expect("it is there");
    let bad = scratch("bad.toml", text.replacen("read_ns = 200", "reads_ns = 200", 1));
    let run = suki_opt(&[VOTING, "--target", bad.to_str().expect("it is UTF-8")]);
    run.refuses(2, &["unknown field `reads_ns`", &format!("bad.toml:{line}:"), "reads_ns = 200", "TARGETS.md"]);
    let above = scratch("above.toml", "base = \"good.toml\"\nname = \"above\"\n");
    let with_base = suki_opt(&[VOTING, "--emit", "ir", "--target", above.to_str().expect("it is UTF-8")]);
    assert_eq!(with_base.stdout, with_file.stdout);
    let round = scratch("round.toml", "name = \"round\"\nbase = \"round.toml\"\n");
    let run = suki_opt(&[VOTING, "--target", round.to_str().expect("it is UTF-8")]);
    run.refuses(2, &["a target cannot be its own base", "round.toml:2:", "base = \"round.toml\""]);
}

#[test]
fn a_profile_goes_before_what_the_program_says() {
    let profile = scratch(
        "profile.toml",
        "[streams]\nrequests = { rate = 1.0, bytes = 100_000 }\nvote = { rate = 3.0 }\n[streams.ready.cpu_ns]\nquorun = 70\n",
    );
    let run = suki_opt(&[VOTING, "--message-format", "short", "--profile", profile.to_str().expect("it is UTF-8")]);
    assert_eq!(run.code, 0);
    assert_ne!(run.stdout, suki_opt(&[VOTING, "--message-format", "short"]).stdout);
    assert_eq!(
        run.stderr,
        "warning: the profile measures `vote`, which the program does not have\n\
         warning: the profile measures `quorun` in `ready`, which has no such operator\n"
    );
    let bad = scratch("bad-profile.toml", "[streams]\nrequests = { speed = 1.0 }\n");
    suki_opt(&[VOTING, "--profile", bad.to_str().expect("it is UTF-8")]).refuses(2, &["bad-profile.toml:2:", "speed"]);
}

#[test]
fn a_budget_below_the_program_says_what_is_needed() {
    let run = suki_opt(&["examples/paxos.ir", "--max-machines", "5"]);
    run.refuses(1, &["5 machines are not enough", "needs 8", "--max-machines 8"]);
}

#[test]
fn products_go_where_they_are_sent() {
    let path = scratch("voting.plan.ir", "");
    let emit = format!("plan,ir={}", path.display());
    let run = suki_opt(&[VOTING, "--emit", &emit]).succeeds_quietly();
    assert_eq!(run.stdout, suki_opt(&[VOTING]).stdout);
    let written = std::fs::read_to_string(&path).expect("it is written");
    assert_eq!(written, suki_opt(&[VOTING, "--emit", "ir"]).stdout);
    suki_opt(&[VOTING, "--emit", "plan,ir"])
        .refuses(2, &["only one output can be written to standard output", "ir=PATH"]);
    suki_opt(&[VOTING, "--emit", "ir=examples/../examples/voting.ir"]).refuses(2, &["overwrite the program itself"]);
    suki_opt(&[VOTING, "--emit", "ir=nowhere/x.ir"]).refuses(2, &["could not write ir to nowhere/x.ir"]);
}

#[test]
fn standard_input_is_a_file() {
    let text = std::fs::read(root().join(VOTING)).expect("it is there");
    let run = with_stdin(&["-", "--emit", "ir"], &text);
    assert_eq!((run.code, run.stdout), (0, suki_opt(&[VOTING, "--emit", "ir"]).stdout));
}

#[test]
fn colours_are_asked_for() {
    let colored = |args: &[&str], no_color: &str| {
        let run = run(command(args).env("NO_COLOR", no_color));
        (run.stdout.contains('\u{1b}'), run.stderr.contains('\u{1b}'))
    };
    assert_eq!(colored(&[VOTING], ""), (false, false));
    assert_eq!(colored(&[VOTING, "--color", "always"], ""), (true, false));
    assert_eq!(colored(&[VOTING, "--color", "always"], "1"), (true, false));
    assert_eq!(colored(&["tests/errors/cycle.ir", "--color", "always"], ""), (false, true));
    assert_eq!(colored(&["tests/errors/cycle.ir", "--color", "never"], ""), (false, false));
    assert_eq!(colored(&["--color=always", "--emit", "x"], ""), (false, true));
    assert_eq!(colored(&["--color=never", "--emit", "x"], ""), (false, false));
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn locations_may_be_merged_when_the_user_says_so() {
    suki_opt(&["examples/paxos.ir", "--colocate", "acceptors,replicas", "--emit", "ir"]).succeeds_quietly();
    let together = "proposers,acceptors,replicas";
    let run = suki_opt(&[
        "examples/paxos.ir",
        "--target",
        "loopback",
        "--colocate",
        together,
        "--flush",
        "each",
        "--emit",
        "ir",
    ]);
    run.succeeds_quietly().prints(0, &["fuse(proposers, acceptors, replicas);"]);
    let separate = read("examples/paxos.ir") + "\nseparate(acceptors, replicas);\n";
    let run = with_stdin(&["-", "--colocate", "acceptors,replicas"], separate.as_bytes());
    run.refuses(2, &["separates `acceptors` and `replicas`"]);
}

/// Returns the predicted throughput of voting as written.
fn throughput(flags: &[&str]) -> f64 {
    let report = suki_opt(&[&[VOTING, "--message-format", "json"], flags].concat()).json();
    report["before"]["throughput_per_s"].as_f64().expect("it is finite")
}

#[test]
fn encryption_costs_throughput() {
    let (plain, encrypted) = (throughput(&[]), throughput(&["--tls"]));
    assert!(encrypted < 0.95 * plain && encrypted > 0.3 * plain, "{encrypted} and {plain}");
}

#[test]
fn turns_share_writes() {
    assert!(throughput(&["--flush", "turn"]) > 5.0 * throughput(&["--flush", "each"]));
}
