//! Predictions of latency, traffic and alignment, and the decisions that depend on them.

use crate::support::{scratch, suki_opt};
use serde_json::Value;

fn plan(name: &str, text: &str, flags: &[&str]) -> Value {
    let file = scratch(&format!("model_{name}.ir"), text);
    suki_opt(&[&[file.to_str().expect("it is UTF-8"), "--message-format", "json"], flags].concat()).succeeds().json()
}

fn latency_ms(figures: &Value) -> f64 {
    (figures["latency_ns_p50"].as_f64().expect("it is a number") / 1e6).round()
}

#[test]
fn a_cache_is_near_its_clients_if_most_requests_hit() {
    for (hits, misses, region, ms) in [
        ("(0.9)", "(0.1)", "eu-central-1", 0.0),
        ("(0.55)", "(0.45)", "eu-central-1", 0.0),
        ("(0.45)", "(0.55)", "us-east-1", 91.0),
    ] {
        let text = include_str!("model/far_cache.ir").replace("(0.9)", hits).replace("(0.1)", misses);
        let report = plan("cache", &text, &["--target", "aws-three-regions", "--objective", "latency"]);
        assert_eq!((&report["regions"][0]["region"], latency_ms(&report["before"])), (&region.into(), ms), "{hits}");
    }
}

#[test]
fn a_filter_precedes_the_ocean_if_traffic_costs_more_than_the_machine() {
    for (per_s, region) in [("50000", "eu-central-1"), ("10", "us-east-1")] {
        let flags = ["--target", "aws-three-regions", "--objective", "price", "--min-throughput", per_s];
        assert_eq!(plan("filter", include_str!("model/far_filter.ir"), &flags)["regions"][0]["region"], region);
    }
}

const US_FIRST: &str = "us-east-1, ap-northeast-1, eu-central-1";

/// Plans `text` with the members of a `cluster` in these `regions`, and the clients in the first of them.
fn spread(name: &str, text: &str, cluster: &str, regions: &str, flags: &[&str]) -> Value {
    let home = regions.split(',').next().expect("there is one");
    let text = text
        .replace(&format!("\ncluster {cluster}"), &format!("\n#[region({regions:?})] cluster {cluster}"))
        .replace("\nexternal", &format!("\n#[region({home:?})] external"));
    // Spare cores do not change distances, and searching for their use takes ten times as long.
    let target = scratch(
        &format!("model_{name}.toml"),
        "base = \"aws-three-regions\"\nname = \"one-core\"\n[machine]\ncores = 1\n",
    );
    plan(name, &text, &[&["--target", target.to_str().expect("it is UTF-8"), "--max-machines", "9"], flags].concat())
}

/// Three members in three regions, without a workload.
fn unsimulated() -> String {
    format!(
        r#"#[region("us-east-1")] external clients; #[region("us-east-1")] process front;
        #[region({US_FIRST:?})] cluster members[3];
        clients.output("out", clients.input::<u64>("in").send(front).broadcast(members).send(front).quorum(|x| *x, 2));"#
    )
}

#[test]
fn a_guess_is_named_and_decides_no_goal() {
    let file = scratch("model_guess.ir", unsimulated()).display().to_string();
    let planned =
        |flags: &[&str]| suki_opt(&[&[&file, "--target", "aws-three-regions", "--max-machines", "4"], flags].concat());
    assert!(planned(&[]).succeeds().stdout.contains("a guess"));
    for goal in [["--max-latency", "1s"], ["--objective", "latency"]] {
        planned(&goal).exits(1, "its latency would be a guess");
    }
    planned(&["--objective", "price", "--min-throughput", "100"]).exits(1, "its traffic would be a guess");
}

#[test]
fn clients_in_several_regions_each_have_a_latency() {
    let text = include_str!("model/far_cache.ir")
        .replace("#[region(\"eu-central-1\")]", "#[region(\"eu-central-1, eu-central-1, us-east-1\")]");
    let report = plan("clients", &text, &["--target", "aws-three-regions", "--objective", "latency"]);
    let clients = report["after"]["clients"].as_array().expect("it is a list");
    assert_eq!(Vec::from_iter(clients.iter().map(latency_ms)), [0.0, 0.0, 91.0]);
    assert_eq!(latency_ms(&report["after"]), 91.0);
}

#[test]
fn clients_without_a_region_are_named_as_an_assumption() {
    let report = plan("unplaced", TWO_PRICES, &["--target", "aws-three-regions", "--max-machines", "2"]);
    assert_eq!(
        (report["geography"]["assumed_clients"].as_str(), latency_ms(&report["after"])),
        (Some("us-east-1"), 147.0)
    );
}

#[test]
fn a_price_limit_counts_the_traffic_at_the_requested_load() {
    let text = r#"#[region("eu-central-1")] external clients; #[region("us-east-1")] process archive;
        #[bytes(1_000)] let lines = clients.input::<String>("lines").send(archive);
        #[bytes(1_000)] let copies = lines.map(|(client, line)| (client, line));
        clients.output("copies", copies);"#;
    let file = scratch("model_traffic.ir", text).display().to_string();
    let planned = |load| {
        suki_opt(&[&file, "--target", "aws-three-regions", "--max-price", "200/month", "--min-throughput", load])
    };
    // The machine costs 0.192 for an hour, and 2,000 bytes for each of 1,000 requests per second cost 0.144.
    let guessed = scratch("model_sizes.ir", text.replace("#[bytes(1_000)]", "")).display().to_string();
    suki_opt(&[&guessed, "--target", "aws-three-regions", "--max-price", "1", "--min-throughput", "1"])
        .exits(1, "would be a guess");
    planned("100").succeeds();
    planned("1000").exits(1, "at 0.34 USD per hour");
}

#[test]
fn members_with_one_number_are_fused_whatever_the_spelling_of_their_regions() {
    let machines = |first: &str| {
        let text = format!(
            r#"external clients; #[region({first:?})] cluster two[2]; #[region({US_FIRST:?})] cluster three[3]; colocate(two, three);
            clients.output("out", clients.input::<u64>("in").broadcast(two).broadcast(three).map(|(_, x)| x));"#
        );
        plan("spelling", &text, &["--target", "aws-three-regions", "--objective", "machines"])["after"]["machines"]
            .clone()
    };
    assert_eq!(["us-east-1,ap-northeast-1", "ap-northeast-1, us-east-1"].map(machines), [3, 5]);
}

#[test]
fn a_pinned_process_does_not_draw_a_cluster_into_its_zone() {
    let text = r#"external clients; #[region("us-east1-b")] process p; cluster c[3]; colocate(p, c);
        clients.output("out", clients.input::<u64>("in").send(p).broadcast(c));"#;
    assert_eq!(plan("drawn", text, &["--objective", "machines"])["after"]["machines"], 4);
}

#[test]
fn fusion_is_suggested_for_the_objective() {
    let apart = include_str!("../../examples/tiers.ir").replace("colocate(front, ledger);", "");
    for objective in ["latency", "machines", "price"] {
        let flags = ["--target", "gcp-n2-standard-4", "--max-machines", "3", "--objective", objective];
        let suggested = &plan("tiers", &apart, &flags)["refused"];
        let fused = &plan("tiers", include_str!("../../examples/tiers.ir"), &flags)["after"];
        assert_eq!(suggested["how"], "`colocate(front, ledger);`", "{objective}");
        assert!(
            ["machines", "latency_ns_p50", "price_per_hour"].iter().all(|it| suggested[it] == fused[it]),
            "{suggested} {fused}"
        );
    }
}

#[test]
fn the_front_begins_with_the_fused_plan() {
    let front =
        suki_opt(&["pareto", "examples/tiers.ir", "--max-machines", "3", "--message-format", "json"]).succeeds().json();
    assert_eq!(front["points"][0]["machines"], 1, "{front}");
}

#[test]
fn a_plan_counts_the_machines_of_its_assignment() {
    let text = r#"process front; cluster left[3]; cluster right[3]; fuse(front, left, right); external clients;
        helper work of left[2]; helper more of right[2];
        let all = clients.input::<u64>("in").send(front).broadcast(work, |x| x.1).broadcast(more, |x| x.1);
        clients.output("out", all.map(|(_, x)| x));"#;
    let plan = suki_ir::parse(text).0;
    let assigned = suki_ir::machines::machines(&plan, &suki_ir::infer(&plan).0, |_| 1);
    let listed: usize = assigned.iter().map(|machine| machine.members.len()).sum();
    // Only member 0 has a root process with work.
    assert_eq!((self::plan("assigned", text, &["--as-placed"])["after"]["machines"].as_u64(), listed), (Some(13), 13));
}

#[test]
fn a_deployment_follows_the_zones_and_refuses_a_contradiction() {
    let zones =
        "names = [\"us-east-1a\", \"us-east-1b\", \"us-east-1c\"], rtt_ms_p50 = [[0, 1, 1], [1, 0, 1], [1, 1, 0]]";
    let target = scratch(
        "model_zones.toml",
        format!("base = \"aws-three-regions\"\nmachine.cores = 1\nregions = {{ {zones} }}"),
    );
    let deploy = |name: &str, attribute: &str| {
        let file = scratch(
            name,
            include_str!("../../examples/voting.ir").replace("\ncluster", &format!("\n{attribute} cluster")),
        );
        let [file, target] = [&file, &target].map(|path| path.display().to_string());
        suki_opt(&["deploy", &file, "--dry-run", "--target", &target, "--max-machines", "4", "--fault-domain", "zone"])
    };
    let objects = deploy("model_open.ir", "").succeeds().json();
    let members = objects["items"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| it["metadata"]["name"].to_string().contains("participants"));
    let zones =
        members.filter_map(|it| it["spec"]["template"]["spec"]["nodeSelector"]["topology.kubernetes.io/zone"].as_str());
    assert_eq!(std::collections::BTreeSet::from_iter(zones).len(), 3);
    deploy("model_pinned.ir", "#[region(\"us-east-1a\")]")
        .exits(1, "puts several members of `participants` in us-east-1a");
}

const TWO_PRICES: &str = r#"external clients; #[region("us-east-1")] process front; #[region("ap-northeast-1")] process back;
    clients.output("out", clients.input::<u64>("in").send(front).unordered().map(#[cost_ns(50000)] |x| (x.0, x.1 ^ 1)).send(back));"#;

#[test]
fn a_price_limit_counts_each_machine_at_the_price_of_its_region() {
    // One machine costs 0.248, and each of the others 0.192.
    for (limit, machines) in [("0.44", 2), ("1.97", 9), ("1.98", 10)] {
        let report = plan("limit", TWO_PRICES, &["--target", "aws-three-regions", "--max-price", limit]);
        assert_eq!(report["after"]["machines"], machines, "{limit}");
    }
    let file = scratch("model_too_expensive.ir", TWO_PRICES).display().to_string();
    suki_opt(&[&file, "--target", "aws-three-regions", "--max-price", "0.43"]).exits(1, "at 0.44 USD");
}

#[test]
fn a_target_without_regions_is_a_caveat() {
    let is_told = |target| plan("caveat", TWO_PRICES, &["--target", target]).to_string().contains("has no regions");
    assert_eq!(["emulated-cluster", "aws-three-regions"].map(is_told), [true, false]);
}

#[test]
fn a_price_objective_without_prices_is_a_warning() {
    let warns = |target| {
        let flags = ["--objective", "price", "--min-throughput", "1000", "--target", target];
        suki_opt(&[&["examples/echo.ir"][..], &flags].concat()).stderr.contains("has no prices")
    };
    assert_eq!(["emulated-cluster", "aws-three-regions"].map(warns), [true, false]);
}

#[test]
fn each_member_pays_for_its_own_machine_and_traffic() {
    let prices = |regions| {
        let voting = include_str!("../../examples/voting.ir");
        let report = spread("prices", voting, "participants", regions, &["--min-throughput", "1000"]);
        ["price_per_hour", "traffic_price_per_hour"].map(|it| report["regions"][0][it].as_f64().expect("a price"))
    };
    let ([machines, two_far], [_, one_far]) = (prices(US_FIRST), prices("us-east-1, eu-central-1"));
    assert!((machines - (2.0 * 0.192 + 0.23 + 0.248)).abs() < 1e-9, "{machines}");
    assert!((two_far / one_far - 2.0).abs() < 1e-9, "{two_far} and {one_far}");
}

#[test]
fn branches_run_in_sequence_only_within_a_process() {
    let together = include_str!("model/fork.ir");
    let apart = together
        .replace("process server;", "process server; process one; process other;")
        .replace("left = requests", "left = requests.send(one)")
        .replace("right = requests", "right = requests.send(other)")
        .replace("left.join(right)", "left.send(server).join(right.send(server))");
    assert_eq!([together, &apart].map(|text| latency_ms(&plan("fork", text, &[])["before"])), [4.0, 2.0]);
}

#[test]
fn different_keys_with_equal_counts_are_not_aligned() {
    let equal = include_str!("model/unrelated_keys.ir");
    let [equal, unequal] = [equal, &equal.replacen("1_000_000", "1_000_001", 1)]
        .map(|text| plan("keys", text, &[])["gain"].as_f64().expect("it is a number"));
    assert!((equal / unequal - 1.0).abs() < 0.01, "{equal} and {unequal}");
}

/// With the default budget, the sharded plan is limited by its machines, and gains no more than the other.
#[test]
#[ignore = "slow: plans two versions of Paxos for 40 machines"]
fn one_log_limits_the_gain_of_paxos() {
    let [single, sharded] =
        [include_str!("../../examples/consensus/single_log.ir"), include_str!("../../examples/paxos.ir")]
            .map(|text| plan("paxos", text, &["--max-machines", "40"])["gain"].as_f64().expect("it is a number"));
    assert!((1.0..sharded / 1.5).contains(&single), "{single} and {sharded}");
}
