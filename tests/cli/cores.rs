//! Plans for machines with several cores.

use crate::support::{fresh, read, read_json, scratch, suki_opt};
use serde_json::Value;
use std::collections::BTreeSet;

const FOUR_CORES: [&str; 2] = ["--target", "gcp-n2-standard-4"];

fn plan(file: &str, machines: &str) -> Value {
    suki_opt(&[&["plan", file, "--max-machines", machines, "--message-format", "json"][..], &FOUR_CORES].concat())
        .succeeds()
        .json()
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("{value} is no number"))
}

#[test]
fn multipaxos_gains_on_the_machines_of_its_source() {
    let report = plan("examples/multipaxos.ir", "8");
    assert!(number(&report["gain"]) >= 3.0 && report["after"]["machines"] == 8, "{}", report["after"]);
    let groups = report["assignment"].as_array().expect("it is a list");
    assert_eq!(groups.iter().map(|it| number(&it["machines"])).sum::<f64>(), 8.0);
}

#[test]
fn large_commands_are_limited_by_the_network_of_each_machine() {
    let text = read("examples/multipaxos.ir");
    let large = text.replace("    op: Op,", "    op: Op,\n    payload: [[[u64; 8]; 8]; 8],");
    let large = large.replace("attempt > 0, op }", "attempt > 0, op, payload: [[[i; 8]; 8]; 8] }");
    let file = scratch("multipaxos_4k.ir", large).display().to_string();
    // The leader sends each command to three acceptors, through a link of 1.25 GB/s.
    let link_per_s = 1.25e9 / (3.0 * 4096.0);
    let [few, many] = ["8", "20"].map(|machines| number(&plan(&file, machines)["after"]["throughput_per_s"]));
    assert!(few < link_per_s && many > 1.25 * few, "{few} {many}");
}

#[test]
fn the_assignment_is_no_part_of_the_hash_that_processes_compare() {
    let shared =
        suki_opt(&[&["plan", "examples/voting.ir", "--emit", "ir"][..], &FOUR_CORES].concat()).succeeds().stdout;
    let apart = shared.replace("(format 1): 4 for", "(format 1): 2 for");
    assert_ne!(apart, shared);
    let hash = |text| {
        suki_codegen::compiled_manifest(&suki_ir::parse(text).0, suki_codegen::Source { name: "v.ir", text }).hash
    };
    assert_eq!(hash(&shared), hash(&apart));
}

#[test]
fn the_manifest_and_the_membership_follow_the_assignment() {
    let out = fresh("generate-cores");
    suki_opt(
        &[&["generate", "examples/voting.ir", &out.to_string_lossy(), "--max-machines", "5"][..], &FOUR_CORES].concat(),
    )
    .succeeds();
    let manifest = read_json(out.join("manifest.json"));
    let membership: toml::Value = toml::from_str(&read(out.join("deploy/membership.toml"))).expect("it is TOML");
    let (addresses, mut hosts, mut processes) = (&membership["addresses"], BTreeSet::new(), 0);
    for machine in manifest["machines"].as_array().expect("it is a list") {
        let names =
            Vec::from_iter(machine["processes"].as_array().expect("it is a list").iter().filter_map(Value::as_str));
        let members = BTreeSet::from_iter(names.iter().map(|name| name.split('/').nth(1)));
        let host = addresses[names[0]].as_str().and_then(|it| it.strip_suffix(":7000")).expect("it has the first port");
        for (name, port) in names.iter().zip(7000..) {
            assert_eq!(addresses[name].as_str(), Some(format!("{host}:{port}").as_str()));
        }
        assert!(members.len() == 1 && hosts.insert(host), "{machine}");
        processes += names.len();
    }
    assert_eq!(Some(processes), addresses.as_table().map(toml::Table::len));
    assert!(
        hosts.len() as f64 == number(&plan("examples/voting.ir", "5")["after"]["machines"]) && processes > hosts.len()
    );
}
