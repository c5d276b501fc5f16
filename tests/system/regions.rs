//! Latency, traffic and placement from traced requests. Expected latencies are sums of the round trips in `aws-five-regions`.

use crate::program::Compiled;
use crate::support::runs::{assert_all_answered, cached, ran};
use crate::support::{Run, read, run, scratch, utf8};
use serde_json::Value;
use std::path::{Path, PathBuf};
use suki_cost_model::Target;

const THREE: &str = "us-east-1, us-west-1, eu-west-1";
const LEARNERS_TAKE_TURNS: &str = "slot % LEARNERS as u64 == self_id().index() as u64";

/// Returns the text of an example, with a list of regions for each declaration that begins with the given words.
fn placed(example: &str, regions: &[(&str, &str)]) -> String {
    regions.iter().fold(read(format!("examples/{example}.ir")), |text, (declaration, list)| {
        assert!(text.contains(&format!("\n{declaration}")), "{declaration}");
        text.replace(&format!("\n{declaration}"), &format!("\n#[region({list:?})] {declaration}"))
    })
}

/// Runs a command on five regions, whose machines have one core so that planning is quick.
fn on_five_regions(command: &str, file: &Path, flags: &str) -> Run {
    let name = format!("{}.toml", file.file_stem().unwrap().display());
    let target = scratch(&name, "base = \"aws-five-regions\"\nname = \"five\"\n[machine]\ncores = 1\n");
    let mut command = cached(&[command, utf8(file), "--target", utf8(&target), "--message-format", "json"]);
    run(command.args(flags.split_whitespace()))
}

fn ms(ns: &Value) -> f64 {
    (ns.as_f64().expect("it is a number") / 1e6).round()
}

#[test]
fn raft_waits_for_its_nearest_follower_and_no_guess_meets_a_limit() {
    let file =
        scratch("regions_raft.ir", placed("raft", &[("cluster servers", THREE), ("external", "us-east-1, eu-west-1")]));
    assert_eq!(on_five_regions("plan", &file, "--max-machines 3").succeeds().json()["latency_basis"], "guessed");
    let report = on_five_regions("plan", &file, "--max-machines 3 --max-latency 153ms").succeeds().json();
    let clients = report["after"]["clients"].as_array().unwrap().iter();
    let latencies = Vec::from_iter(clients.map(|it| [ms(&it["latency_ns_p50"]), ms(&it["latency_ns_p99"])]));
    assert_eq!((report["latency_basis"].as_str(), latencies), (Some("traced"), vec![[72.0; 2], [152.0; 2]]));
    // The two other members are 152 ms apart, and their clients on average 40 or 112 ms from the new leader.
    let outage = &report["geography"]["outage"];
    assert!(outage["place"] == "us-east-1" && [192.0, 264.0].contains(&ms(&outage["latency_ns_p50"])), "{outage}");
    // The average of 112 ms would meet this limit.
    let refused = on_five_regions("plan", &file, "--max-machines 3 --max-latency 120ms");
    assert!(refused.code == 1 && format!("{refused:?}").contains("a latency of 152."), "{refused:?}");
}

#[test]
fn the_placement_of_raft_is_the_best_of_all() {
    let regions = Target::shipped("aws-five-regions").and_then(|target| target.regions).unwrap();
    let rtt = &regions.rtt_ms_p50;
    let far = |from: usize, to: usize| if from == to { 0.0 } else { rtt[from][to] };
    let pairs =
        (0..5).flat_map(|leader| (0..5).filter(move |other| *other != leader).map(move |other| (leader, other)));
    let mean_ms = |(leader, follower): (usize, usize)| {
        (0..5).map(|at| far(at, leader)).sum::<f64>() / 5.0 + far(leader, follower)
    };
    let best = pairs.min_by(|one, other| mean_ms(*one).total_cmp(&mean_ms(*other))).unwrap();

    let file = scratch("regions_open.ir", placed("raft", &[("external", &regions.names.join(", "))]));
    let report =
        on_five_regions("plan", &file, "--max-machines 3 --survive region --objective latency").succeeds().json();
    let chosen = &report["regions"][0];
    assert!(chosen["region"].as_str().unwrap().starts_with(&regions.names[best.0]), "{chosen}");
    assert!((ms(&chosen["latency_ns_p50"]) - mean_ms(best)).abs() < 1.0, "{chosen}");
}

#[test]
fn a_quorum_waits_for_its_nearest_members() {
    for (count, round_trip_ms) in [(1, 0.0), (2, 72.0), (3, 80.0)] {
        let text = placed("voting", &[("cluster", THREE), ("external", "us-east-1")])
            .replace("id, N)", &format!("id, {count})"));
        let report = on_five_regions("plan", &scratch("regions_quorum.ir", text), "--rates counted --max-machines 9")
            .succeeds()
            .json();
        assert_eq!(["before", "after"].map(|side| ms(&report[side]["latency_ns_p50"])), [round_trip_ms; 2], "{count}");
    }
}

#[test]
fn protocols_of_the_library_wait_for_a_majority() {
    for (example, cluster, regions, round_trip_ms) in [
        ("paxos", "cluster acceptors", THREE, 72.0),
        ("store", "cluster nodes", THREE, 72.0),
        ("store", "cluster nodes", "eu-west-1, us-east-1, us-west-1", 160.0),
    ] {
        let file = scratch(
            &format!("regions_{example}.ir"),
            placed(example, &[(cluster, regions), ("external", "us-east-1")]),
        );
        let report = on_five_regions("plan", &file, "--rates counted --max-machines 9").succeeds().json();
        for found in ["before", "after"].map(|side| ms(&report[side]["latency_ns_p50"])) {
            assert!((0.0..5.0).contains(&(found - round_trip_ms)), "{example} in {regions}: {found} ms");
        }
    }
}

#[test]
fn a_single_coordinator_does_not_survive_its_region() {
    let refused =
        on_five_regions("plan", &scratch("regions_voting.ir", read("examples/voting.ir")), "--survive region");
    assert!(refused.code == 1 && format!("{refused:?}").contains("cannot survive the loss of a region"), "{refused:?}");
}

/// Returns the file of the plan that "Paxos in three regions" arrives at, and its report.
fn fused_paxos(name: &str) -> (PathBuf, Value) {
    let text =
        placed("multipaxos", &[("external", "us-east-1")]).replace(LEARNERS_TAKE_TURNS, "self_id().index() == 0");
    let file = scratch(&format!("{name}.ir"), text + "colocate(proposers, acceptors, learners);\n");
    let plan = file.with_extension("plan.ir");
    let goal = "--survive region --max-latency 80ms --min-throughput 20000 --objective price";
    let report = on_five_regions("plan", &file, &format!("{goal} --emit plan,ir={}", plan.display())).succeeds().json();
    (plan, report)
}

#[test]
fn the_price_of_fused_paxos_has_the_traffic_that_is_measured() {
    let (plan, report) = fused_paxos("regions_priced");
    let after = &report["after"];
    assert_eq!((after["machines"].as_u64(), ms(&after["latency_ns_p50"])), (Some(3), 72.0));
    let number = |value: &Value| value.as_f64().expect("it is a number");
    let traffic = number(&after["traffic"]["bytes"]) * 20_000.0 * 3_600.0 / 1e9 * 0.02;
    let machines = number(&after["price_per_hour"]) - traffic;
    assert!(traffic > 0.3 && (0.57..0.66).contains(&machines), "{after}");

    let flags = "--build dev --pairs 1 --seconds 2 --rate 400 --share 0 --keep-unsound";
    let measured = on_five_regions("bench", &plan, flags).succeeds().json();
    let found = &measured["cells"][0]["optimised"]["distances"];
    assert!(ms(&found["clients"][0]["latency_ns"]["p50"]) >= 72.0, "{found}");
    let ratio = number(&found["predicted_bytes_per_request"]) / number(&found["bytes_per_request"]);
    assert!((0.85..1.15).contains(&ratio), "{found}");
}

/// Member 2 has no proposer, which is the first location of its process.
#[test]
fn fused_paxos_is_verified() {
    let (plan, _) = fused_paxos("regions_verified");
    let source = plan.with_extension("").with_extension("ir");
    run(cached(&["verify", utf8(&source), "--plan", utf8(&plan)]).args(["--states", "2000", "--seeds", "50"]))
        .succeeds();
}

#[test]
fn fused_paxos_stays_available_without_any_one_process() {
    let (plan, _) = fused_paxos("regions_killed");
    for member in 0..3 {
        let victim = format!("proposers_acceptors_learners/{member}/0");
        let report = ran(&[utf8(&plan), "--plan", "source", "--seconds", "4", "--settle", "15", "--kill", &victim]);
        assert_all_answered(&report, &victim);
        assert_eq!(report["linearizable"]["verdict"], "holds", "{victim}: {report}");
    }
}

#[test]
fn a_rust_program_is_traced_placed_and_fused() {
    let program = Compiled::example("suki-multipaxos", scratch("regions_multipaxos.plan", ""));
    let flags = "plan --target aws-five-regions --survive region --objective machines --colocate proposers,acceptors,learners \
        --max-machines 3 --message-format json";
    let planned = program.run(&Vec::from_iter(flags.split(' '))).succeeds();
    let report: Value = serde_json::from_str(planned.stdout.lines().next().expect("a line")).expect("an object");
    assert_eq!((report["latency_basis"].as_str(), report["after"]["machines"].as_u64()), (Some("traced"), Some(3)));
    assert_eq!(report["geography"]["regions"].as_array().map(Vec::len), Some(3), "{report}");
    let ran = program.run(&["run", "--seconds", "1"]).succeeds();
    assert!(
        std::fs::read_to_string(&program.plan).unwrap().contains("fuse(proposers, acceptors, learners)"),
        "{ran:?}"
    );
}
