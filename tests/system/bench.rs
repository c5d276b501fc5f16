//! `suki-opt bench`: short runs; fields and arithmetic, never speeds.

use crate::program::Compiled;
use crate::support::runs::{cache, cached, wait_until};
use crate::support::{changed, command, fresh, read, read_json, run, scratch, suki_opt, utf8};
use harness::{Child, Folder, Process, Signal, run_cleanly};
use serde_json::Value;
use std::path::Path;
use std::process::{Command, Stdio};

/// Returns the command for one short pair of runs, with the shared cache.
fn bench(args: &[&str]) -> Command {
    cached(&[&["bench", "--build", "dev", "--pairs", "1", "--warm-up", "0.2"], args].concat())
}

#[track_caller]
fn is_about(found: &Value, expect: f64) {
    let found = found.as_f64().unwrap_or(f64::NAN);
    assert!((found / expect - 1.0).abs() < 1e-9, "{found} instead of {expect}");
}

#[test]
#[ignore = "slow: builds its own programs"]
fn voting_is_measured_beside_its_plan() {
    let out = fresh("bench-out.d");
    let args = ["examples/voting.ir", "--max-machines", "6", "--flush", "turn", "--slow-cpu"];
    let more = ["--seconds", "1", "--share", "0.1", "--keep-unsound", "--out", utf8(&out), "--message-format", "json"];
    let report = run_cleanly(&mut bench(&[&args[..], &more].concat())).succeeds().json();
    assert_eq!((&report["program"], &report["target"]), (&"voting".into(), &"emulated-cluster".into()));
    let cells = report["cells"].as_array().expect("there are cells");
    assert_eq!(cells.len(), 1);
    let cell = &cells[0];
    assert_eq!((&cell["budget"], &cell["flush"], &cell["pairs"]), (&6.into(), &"turn".into(), &1.into()));
    assert_eq!((&cell["share"], &cell["quotas"]), (&0.1.into(), &"processes".into()));
    assert!(cell["cpus"]["servers"].is_u64() && report["machine"]["congestion_control"].is_string(), "{report}");
    let number = |value: &Value| value.as_f64().expect("it is a number");
    let (source, optimised) = (number(&cell["source_per_s"]), number(&cell["optimised_per_s"]));
    assert!(source > 0.0 && optimised > 0.0, "{cell}");
    for name in ["median", "min", "max"] {
        is_about(&cell["ratio"][name], optimised / source);
    }
    let predicted = number(&cell["optimised"]["predicted_per_s"]) / number(&cell["source"]["predicted_per_s"]);
    is_about(&cell["predicted_ratio"], predicted);
    // Trials find the load of each side. Whether that is above or below the predicted one depends on the speed of this machine.
    for (clients, side) in [("clients", "source"), ("plan_clients", "optimised")] {
        let predicted = number(&cell[side]["predicted_per_s"]) * 0.07 / number(&cell[clients]["connections"]);
        let outstanding = number(&cell[clients]["outstanding"]);
        assert!(outstanding >= 1.0 && outstanding != predicted.round(), "{outstanding} of {predicted}");
    }
    is_about(&cell["error_percent"], (predicted / (optimised / source) - 1.0) * 100.0);
    assert_eq!((&cell["source"]["machines"], cell["optimised"]["machines"].as_u64() <= Some(6)), (&4.into(), true));
    let locations = |side: &str| {
        let roles = cell[side]["roles"].as_array().expect("there are roles");
        assert!(roles.iter().all(|role| number(&role["cpu_ns_per_command"]) > 0.0), "{roles:?}");
        roles.iter().map(|role| role["instances"].as_u64().expect("a count")).sum::<u64>()
    };
    assert_eq!(Some(locations("source")), cell["source"]["machines"].as_u64());
    // `leader` has no work left, but is there.
    assert_eq!(Some(locations("optimised")), cell["optimised"]["machines"].as_u64().map(|machines| machines + 1));
    assert_eq!(cell["source"]["predicted_bottleneck"], "leader");
    let leader = &cell["source"]["predicted_roles"][0];
    assert_eq!((&leader["name"], &leader["messages"]), (&"leader".into(), &4.0.into()));
    for name in ["voting.bench.json", "voting.bench.md", "voting.throughput.svg", "voting.latency.svg"] {
        assert!(std::fs::read_to_string(out.join(name)).is_ok_and(|text| text.len() > 500), "{name}");
    }
    std::fs::remove_dir_all(&out).expect("it is ours");
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_program_that_is_wrong_is_not_measured() {
    let edit = ("map(|(id, (client, ()))| (client, id))", "map(|(id, (client, ()))| (client, id + 1))");
    let file = scratch("off_by_one.ir", changed(&read("examples/voting.ir"), &[edit]));
    let args =
        [utf8(&file), "--max-machines", "4", "--flush", "turn", "--clients", "2x2", "--slow-cpu", "--share", "0.1"];
    let out = harness::Folder::new();
    let phrases = ["gave incorrect results, so it was not measured", "the logs of the source are in"];
    run_cleanly(bench(&args).args(["--seconds", "1", "--out", &out.at("results")])).refuses(1, &phrases);
    let logs = std::fs::read_to_string(out.join("results/failed-source.log")).expect("the logs are kept");
    assert!(logs.contains("==> leader-0-0 <==") && logs.contains("listening"), "{logs}");
}

/// Keeps a plan for 30 clients, and then compares it with itself without a compiler, at a rate that it cannot serve.
#[test]
#[ignore = "slow: builds its own programs"]
fn kept_executables_are_measured_again() {
    let kept = fresh("bench-kept").display().to_string();
    let (plan, plot) = (format!("{kept}/plan-2-turn"), format!("{kept}/latency.svg"));
    let common = ["examples/echo.ir", "--seconds", "0.3", "--slow-cpu", "--keep-unsound", "--out", &kept];
    let cell = || read_json(format!("{kept}/echo.bench.json"))["cells"][0].take();
    let flags = ["--max-machines", "2", "--clients", "30", "--keep", &kept, "--plot", &plot];
    let first = run(bench(&common).args(flags)).succeeds();
    assert_eq!(first.stderr.matches("saturates the plan").count(), 1, "{first:?}");
    let found = cell();
    for (clients, side) in [(&found["clients"], &found["source"]), (&found["plan_clients"], &found["optimised"])] {
        assert_eq!(clients["connections"], 30);
        assert!(side["peak_memory_bytes"].as_u64() > Some(1 << 20) && side["single_request_ns"].is_u64(), "{side}");
    }
    let plot = std::fs::read_to_string(plot).expect("it was written");
    assert!(plot.matches("<polyline").count() == 2 && plot.matches("<circle").count() >= 10, "{plot}");
    for side in ["source", "optimised"] {
        let loads = found[side]["lighter_loads_in_flight"].as_array().expect("it is a list");
        assert_eq!(loads[..4], [1, 4, 16, 60], "{side}");
    }
    assert!(first.stdout.lines().next().is_some_and(|line| line.contains(" in flight, and the source ")), "{first:?}");
    let saved = std::fs::read_to_string(found["plan_file"].as_str().expect("it is a path")).expect("it was saved");
    assert!(saved.contains("helper "), "{saved}");

    let again = ["--baseline", &plan, "--plan", &plan, "--rate", "1000000", "--clients", "2x20"];
    let empty_cache = Path::new(&kept).join("cache");
    run(bench(&common).args(again).env("SUKI_CACHE", &empty_cache)).prints(0, &["OVERLOADED, the baseline"]);
    assert!(!empty_cache.exists(), "nothing is built");
    let repeated = cell();
    assert_eq!((&repeated["plan_hash"], &repeated["source"]["machines"]), (&found["plan_hash"], &2.into()));
    assert!(repeated["predicted_ratio"].is_null(), "{repeated}");

    run(bench(&common).args(["--baseline", &plan, "--keep", &kept])).exits(2, "--keep could overwrite");

    let file = format!("{plan}/plan.ir");
    let edited = std::fs::read_to_string(&file).expect("it was kept").replace("[2];", "[3];");
    std::fs::write(file, edited).expect("it is ours");
    let messages = ["are those of `echo`, not of `kvs`", "were not built from its `plan.ir`"];
    run_cleanly(&mut bench(&["examples/kvs.ir", "--plan", &plan])).reports(2, &messages);
    std::fs::remove_dir_all(kept).expect("it is ours");
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_slow_closure_is_planned_with_its_measured_cost() {
    let text = r#"process server; external clients;
        let mixed = clients.input::<u64>("in").send(server).map(|(client, n)| (client, (n, (0..500).fold(n, |a, b| a ^ b))));
        let replies = mixed.map(|(client, (n, mix))| (client, (mix, n)));
        clients.output("out", replies);
        workload { drive("in", |i, _| i); answer("in", "out", |n, reply| *n == reply.1); }"#;
    let file = scratch("slow_closure.ir", text);
    let flags = "--max-machines 1 --build dev --pairs 1 --seconds 0.5 --clients 4x10 --slow-cpu --keep-unsound";
    let mut tune = command(&["tune", file.to_str().expect("it is UTF-8")]);
    run(tune.args(flags.split(' ')).env("SUKI_CACHE", cache())).succeeds();
    let plan = std::fs::read_to_string(file.with_extension("tuned.ir")).expect("it was written");
    let cost = plan.split_once("#[cost_ns(").and_then(|(_, rest)| rest.split_once(')')?.0.parse::<u64>().ok());
    assert!(cost > Some(300), "{plan}");
}

/// Measures Paxos with about 300 requests in flight on each key, as an optimized build has at saturation.
///
/// There are no quotas, under which a debug build on a busy machine would miss its heartbeats.
pub fn check_saturated_paxos() {
    let plan = ["examples/paxos.ir", "--target", "emulated-cluster"];
    let load = ["--share", "0", "--clients", "10x3000", "--keep-unsound"];
    let run = run_cleanly(&mut bench(&[&plan[..], &load].concat()));
    assert!(run.code == 0 && !run.stdout.contains("NOT VERIFIED"), "{run:?}");
    assert!(run.stdout.starts_with("The plan of paxos serves "), "{run:?}");
    let progress = ["pair 1 of 1, source; about 0:10 left", "pair 1 of 1, plan; about ", "], predicted "];
    run.exits(0, "CPU quotas: none").reports(0, &progress);
}

/// A short run with few clients, for tests of modes.
const BRIEFLY: [&str; 13] = [
    "--flush",
    "turn",
    "--clients",
    "4x4",
    "--seconds",
    "1",
    "--slow-cpu",
    "--share",
    "0.2",
    "--keep-unsound",
    "--http",
    "--message-format",
    "json",
];

/// Checks that both sides have served requests through the gateways that were planned, and returns the report.
#[track_caller]
fn check_gateways(run: &crate::support::Run) -> Value {
    assert_eq!(run.code, 0, "{run:?}");
    let report = run.json();
    let cell = &report["cells"][0];
    for side in [&cell["source"], &cell["optimised"]] {
        let roles = side["roles"].as_array().expect("there are roles");
        let gateway = roles.iter().find(|role| role["name"] == "gateway").expect("there is a gateway");
        assert!(
            gateway["instances"] == side["gateways"] && gateway["cpu_ns_per_command"].as_f64() > Some(0.0),
            "{side}"
        );
        assert!(side["per_s"]["median"].as_f64() > Some(0.0), "{side}");
    }
    assert!(cell["optimised"]["gateways"].as_u64() > Some(1) && cell["predicted_ratio"].as_f64() > Some(1.0), "{cell}");
    report
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_replicated_store_is_measured_durable_with_tls_through_gateways() {
    let data = Folder::new();
    let args = ["examples/paxos.ir", "--max-machines", "10", "--tls", "--data", data.to_str().expect("it is UTF-8")];
    let report = check_gateways(&run_cleanly(&mut bench(&[&args[..], &BRIEFLY].concat())));
    assert!(["durable", "tls", "http"].iter().all(|mode| report[mode] == true), "{report}");
    data.assert_unused();
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_program_that_declares_durability_is_measured_with_its_log() {
    let file = scratch("declared.ir", read("examples/kvs.ir").replace("\nprocess ", "\n#[durable] process "));
    let args = [file.to_str().expect("it is UTF-8"), "--max-machines", "1"];
    run(&mut bench(&[&args[..], &BRIEFLY[..10]].concat())).prints(0, &[", durable: one pair"]);
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_wrong_value_is_detected_through_the_gateway() {
    let text = read("examples/kvs.ir");
    let (program, workload) = text.split_once("workload {").expect("it has a workload");
    let stale =
        format!("{program}workload {{{}", workload.replace("register.replace(new)", "register.replace(new + 1)"));
    let (data, file) = (Folder::new(), scratch("stale.ir", stale.replace("10_000", "3")));
    let args =
        [file.to_str().expect("it is UTF-8"), "--max-machines", "2", "--check-share", "1", "--data", &data.at("")];
    run_cleanly(&mut bench(&[&args[..], &BRIEFLY].concat())).exits(1, "linearizable: violated");
    data.assert_unused();
}

#[test]
#[ignore = "slow: measures for seconds"]
fn a_rust_program_is_measured_as_a_service() {
    let (data, program) = (Folder::new(), Compiled::shop("bench", 1));
    let bench = |flags: &[&str]| {
        run_cleanly(program.command(&["bench", "--pairs", "1", "--warm-up", "0.2", "--max-machines", "5"]).args(flags))
    };
    let durable = ["--data", data.to_str().expect("it is UTF-8")];
    assert_eq!(check_gateways(&bench(&[&durable[..], &BRIEFLY].concat()))["program"], "shop");
    let kept = fresh("bench-rust-kept").display().to_string();
    bench(&[&durable[..], &BRIEFLY[..10], &["--keep", &kept]].concat()).prints(0, &[", durable: one pair"]);
    let again = bench(&[&durable[..], &BRIEFLY[..10], &["--plan", &format!("{kept}/plan-5-turn")]].concat());
    assert!(again.code == 0 && !again.stderr.contains("are those of"), "{again:?}");
    std::fs::remove_dir_all(kept).expect("it is ours");
    data.assert_unused();
}

/// With control groups where the system has them: the processes are in them.
#[test]
#[ignore = "slow: builds its own programs"]
fn an_interrupted_measurement_leaves_nothing() {
    let folder = Folder::new();
    let args = ["examples/voting.ir", "--max-machines", "6", "--flush", "turn", "--clients", "4x5", "--seconds", "500"];
    let mut child = Child::start(bench(&args).env("TMPDIR", &*folder).stdout(Stdio::null()).stderr(Stdio::piped()));
    // The leader, three participants, the client.
    wait_until("start", || Process::mentioning(&folder).len() == 5);
    let pid = child.id();
    child.signal(Signal::INT);
    child.finish().exits(2, "interrupted");
    folder.assert_unused();
    for groups in ["/sys/fs/cgroup", "/sys/fs/cgroup/cpu"] {
        assert!(!Path::new(groups).join(format!("suki-{pid}-0")).exists());
    }
}

#[test]
fn wrong_arguments_are_said() {
    for (args, words) in [
        (["--clients", "50x"], "such as 600 or 50x20"),
        (["--seconds", "0"], "a number greater than 0"),
        (["--share", "2"], "a fraction between 0 and 1"),
        (["--share", "0.0001"], "minimum of 0.001"),
        (["--share", "0.5"], "lower --share to 0.04 or less"),
        (["--warm-up", "1e30"], "at most 86400 seconds"),
        (["--keep", "examples/voting.ir/kept"], "--keep: examples/voting.ir is not a directory"),
        (["--check-share", "1.5"], "a fraction between 0 and 1"),
        (["--max-machines", "0"], "max-machines"),
        (["--target", "nowhere"], "unknown target `nowhere`"),
    ] {
        suki_opt(&["bench", "examples/voting.ir", args[0], args[1]]).exits(2, words);
    }
}

/// The budget allows no helper, so the test builds no further plans whatever it measures.
#[test]
#[ignore = "slow: builds its own programs"]
fn a_tuned_profile_predicts_what_tune_has_fitted() {
    let out = fresh("tune");
    let flags = "--max-machines 1 --build dev --pairs 1 --seconds 1 --clients 4x50 --slow-cpu --keep-unsound --message-format json";
    let mut tune = command(&["tune", "examples/echo.ir", "--out", out.to_str().expect("it is UTF-8")]);
    let report = run_cleanly(tune.args(flags.split(' ')).env("SUKI_CACHE", cache())).succeeds().json();
    let [plan, profile] = ["plan", "profile"].map(|name| report[name].as_str().expect("it is a path"));
    let [predicted, fitted] =
        ["predicted_per_s", "fitted_per_s"].map(|name| report["trials"][0][name].as_f64().expect("a rate"));
    assert!(fitted < predicted / 2.0, "an unoptimized build is slower than the target: {report}");
    let planned = suki_opt(&[plan, "--profile", profile, "--message-format", "json"]).json();
    is_about(&planned["before"]["throughput_per_s"], fitted);
    assert!(suki_opt(&[plan, "--profile", profile]).stdout.contains("per turn, tuned\n"));
}

#[test]
fn tune_refuses_flags_that_give_no_single_result() {
    for [flag, value] in [
        ["--rate", "10"],
        ["--flush", "each,turn"],
        ["--clients", "1x1,2x2"],
        ["--keep", "kept"],
        ["--plan", "a.ir"],
        ["--baseline", "kept"],
        ["--plot", "a.svg"],
        ["--hosts", "hosts.toml"],
    ] {
        suki_opt(&["tune", "examples/voting.ir", flag, value]).reports(2, &["cannot run `tune`", flag]);
    }
}

#[test]
fn a_program_without_a_workload_is_refused_before_the_build() {
    let text = r#"process p; external clients; clients.output("out", clients.input::<u64>("in").send(p));"#;
    let file = scratch("bench_no_workload.ir", text).display().to_string();
    for verb in ["bench", "tune"] {
        suki_opt(&[verb, &file, "--max-machines", "3"]).exits(2, "it has no workload");
    }
}
