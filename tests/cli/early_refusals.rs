//! Mistakes that commands report before they compile or measure. These commands have no compiler.

use crate::support::{empty_folder, read, run, scratch, without_compiler};

#[track_caller]
fn check(args: &[&str], message: &str) {
    run(&mut without_compiler("early-refusals", args)).fails(message);
}

#[test]
fn flags_and_paths_are_checked_first() {
    for (line, message) in [
        ("profile examples/voting.ir --out nowhere/p.toml", "--out: directory nowhere does not exist"),
        ("profile examples/voting.ir --out examples", "--out: examples is a directory"),
        ("profile examples/voting.ir --out - --connections 0", "--connections"),
        ("calibrate --out nowhere/t.toml", "--out: directory nowhere does not exist"),
        ("run examples/voting.ir --script nowhere.json", "--script: nowhere.json does not exist"),
        ("run examples/voting.ir --data README.md/data", "--data: README.md is not a directory"),
        ("bench examples/voting.ir --keep README.md", "--keep: README.md is not a directory"),
        ("bench examples/voting.ir --plot examples", "--plot: examples is a directory"),
        ("bench examples/voting.ir --plot examples/echo.ir", "--plot: examples/echo.ir is not an SVG file"),
        ("bench examples/voting.ir --baseline examples", "--baseline: examples has no file `manifest.json`"),
        ("bench examples/voting.ir --plan examples/echo.ir", "it has no input"),
        ("bench examples/voting.ir --plan examples/voting.ir --max-machines 2", "--plan needs 4 machines"),
        ("simulate examples/voting.ir --diagram examples", "--diagram: examples is a directory"),
    ] {
        check(&Vec::from_iter(line.split(' ')), message);
    }
}

#[test]
fn too_few_hosts_and_other_systems_are_refused() {
    let bin = empty_folder("early-refusals-ssh");
    // This `ssh` runs its command here, where `uname` reports another architecture.
    for (name, script) in
        [("ssh", r#"echo welcome; for line; do :; done; eval "$line""#), ("uname", "echo Linux s390x")]
    {
        crate::support::copy_executable(&scratch(name, format!("#!/bin/sh\n{script}")), &bin.join(name));
    }
    let hosts = scratch("two-servers.toml", "servers = ['a', 'b']\nclients = ['c']").display().to_string();
    let echo = read("examples/echo.ir");
    let idle = scratch("idle-echo.ir", echo + "cluster spare[2];").display().to_string();
    for (args, message) in [
        ("examples/voting.ir", "examples/voting.ir needs 4 machines, but "),
        (idle.as_str(), "needs 3 machines"),
        ("examples/echo.ir --max-machines 3", "--max-machines 3 needs 3 machines"),
        ("examples/echo.ir", "a runs Linux s390x, but the executables are built for Linux "),
    ] {
        let mut bench = without_compiler("early-refusals", &["bench", "--hosts", &hosts]);
        run(bench.args(args.split(' ')).env("PATH", format!("{}:/usr/bin:/bin", bin.display()))).exits(2, message);
    }
}

#[test]
fn kept_executables_replace_no_other_files() {
    let keep = tempfile::tempdir().expect("a directory can be created");
    harness::write(keep.path().join("source/plan.ir"), "process mine;");
    let flags = ["bench", "examples/voting.ir", "--keep", &keep.path().display().to_string()];
    check(&flags, "source has files that `bench` has not written");
}

#[test]
fn a_plan_with_other_types_is_refused() {
    let text = r#"process server; external clients; struct Mine { n: u64 }
        clients.output("other", clients.input::<Mine>("requests").send(server));"#;
    let plan = scratch("other-types.ir", text).display().to_string();
    check(&["bench", "examples/voting.ir", "--plan", &plan], "the workload of its source does not fit it");
}

#[test]
fn a_workload_without_requests_is_not_measured() {
    let text = r#"process server; external clients;
        clients.output("out", clients.input::<u64>("in").send(server));
        workload { }"#;
    let file = scratch("undriven.ir", text).display().to_string();
    check(&["bench", &file], "it has no workload");
    check(&["profile", &file], "it has no workload");
}

/// The refusal of a share names the machines of the plan that would be measured.
#[test]
fn bench_keeps_the_placement_of_a_supplied_plan() {
    let plan =
        run(&mut without_compiler("early-refusals", &["examples/echo.ir", "--max-machines", "3", "--emit", "ir"]));
    let plan = scratch("placed_echo.ir", plan.stdout).display().to_string();
    check(&["bench", &plan, "--share", "0.5"], ": 3 machines would need");
    check(&["bench", "examples/echo.ir", "--plan", &plan, "--share", "0.5"], ": 3 machines would need");
    for message in [": 5 machines would need", "the program is planned again"] {
        check(&["bench", &plan, "--max-machines", "5", "--share", "0.5"], message);
    }
}

#[test]
fn bench_warns_of_a_plan_without_gain_before_it_builds() {
    let warning = "at most 1 machine, flush turn: the plan is predicted to be no faster";
    for (budget, warns) in [("1", true), ("4", false)] {
        let profile = scratch("no_gain.profile.toml", "").display().to_string();
        let args = ["bench", "examples/echo.ir", "--flush", "turn", "--max-machines", budget, "--profile", &profile];
        let errors = run(&mut without_compiler("early-refusals", &args)).stderr;
        assert_eq!([errors.contains(warning), errors.contains("no faster")], [warns; 2], "{errors}");
    }
}
