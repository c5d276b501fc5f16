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

#[test]
#[ignore = "slow: plans many or large programs"]
fn a_quorum_waits_for_its_nearest_members() {
    let voting = |count| include_str!("../../examples/voting.ir").replace("id, N)", &format!("id, {count})"));
    let [paxos, store] = [include_str!("../../examples/paxos.ir"), include_str!("../../examples/store.ir")];
    for (text, cluster, regions, round_trip_ms) in [
        (&*voting(1), "participants", US_FIRST, 0.0),
        (&voting(2), "participants", US_FIRST, 91.0),
        (&voting(3), "participants", US_FIRST, 147.0),
        (&voting(2), "participants", "us-east-1, eu-central-1", 0.0),
        (paxos, "acceptors", US_FIRST, 91.0),
        (store, "nodes", US_FIRST, 91.0),
        (store, "nodes", "ap-northeast-1, eu-central-1, us-east-1", 147.0),
    ] {
        let report = spread("quorum", text, cluster, regions, &[]);
        for found in ["before", "after"].map(|side| latency_ms(&report[side])) {
            assert!(
                (0.0..5.0).contains(&(found - round_trip_ms)),
                "{cluster} in {regions}: {found} ms, not {round_trip_ms}"
            );
        }
    }
}

#[test]
fn a_quorum_in_another_region_hears_the_members_with_the_shortest_detour() {
    let latencies = [1, 2].map(|count| {
        let text = format!(
            r#"#[region("us-east-1")] external clients; #[region("us-east-1")] process front;
            #[region({US_FIRST:?})] cluster members[3]; #[region("eu-central-1")] process collector;
            let votes = clients.input::<u64>("in").send(front).broadcast(members).send(collector);
            clients.output("out", votes.quorum(|x| *x, {count}));"#
        );
        latency_ms(&plan("detour", &text, &["--target", "aws-three-regions"])["before"])
    });
    assert_eq!(latencies, [91.0; 2]);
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
