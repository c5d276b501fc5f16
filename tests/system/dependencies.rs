//! Programs that use other crates.

use crate::support::runs::{cache, cached, start_until_locked};
use crate::support::{fresh, run};
use harness::write;
use std::path::{Path, PathBuf};

const LIMITS: &str = "
mod ask {
    #[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
    pub struct Ask { pub seq: u64, pub user: u64 }
}
pub use ask::Ask;
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct Verdict { pub seq: u64, pub allowed: bool }
pub fn judge(ask: &Ask, count: u64) -> Verdict { Verdict { seq: ask.seq, allowed: count < 5 } }
#[derive(Clone, Debug, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct Payment { pub id: u64, pub at: u64 }
impl PartialEq for Payment { fn eq(&self, other: &Self) -> bool { self.id == other.id } }
impl std::hash::Hash for Payment { fn hash<H: std::hash::Hasher>(&self, to: &mut H) { to.write_u64(self.id) } }
";

const RATE: &str = "#[dependency(path = \"limits\")]
extern crate limits;
use limits::{Ask, Verdict};
process gate;
external clients;
let asks = clients.input::<Ask>(\"asks\").send(gate);
let verdicts = asks.key_by(|(_, ask)| -> u64 { ask.user }).arrival_order().scan(|| 0_u64, |count, (client, ask), out| {
    *count += 1;
    out.push((client, limits::judge(&ask, *count)));
}).values();
clients.output(\"verdicts\", verdicts);
workload {
    drive(\"asks\", |i, rng| Ask { seq: i, user: rng.below(100) });
    answer(\"asks\", \"verdicts\", |ask, verdict| ask.seq == verdict.seq);
}
";

/// A program in a folder of its own.
fn program(name: &str, text: &str) -> PathBuf {
    let folder = fresh(name);
    write(folder.join("rate.ir"), text);
    folder
}

fn ran(folder: &Path, more: &[&str]) -> crate::support::Run {
    let file = folder.join("rate.ir").display().to_string();
    run(&mut cached(&[&["run", &file, "--build", "dev", "--requests", "100"], more].concat()))
}

#[test]
fn a_crate_that_is_not_there_is_named_at_its_place() {
    let parts = ["crate `limits` not found in `limits`", "rate.ir:1:1", "is relative to the program's directory"];
    ran(&program("dependency-missing", RATE), &["--plan", "source"]).reports(1, &parts);
}

/// The same with its crate.
fn program_with_crate(name: &str) -> PathBuf {
    let folder = program(name, RATE);
    write(folder.join("limits/src/lib.rs"), LIMITS);
    let manifest = "[package]\nname = \"limits\"\nedition = \"2024\"\n[workspace]\n[dependencies]\nserde = { version = \"1\", features = [\"derive\"] }\n";
    write(folder.join("limits/Cargo.toml"), manifest);
    folder
}

#[test]
#[ignore = "slow: builds its own program"]
fn types_are_asked_for_one_program_at_a_time() {
    let (folder, probe) = (program_with_crate("dependency-types"), cache().join("probe"));
    let text = probe.join("probe.rs");
    let lock = harness::lock(&probe.join("suki.lock"));
    let _ = std::fs::remove_file(&text);
    let emit = format!("rust={}", folder.join("code").display());
    let file = folder.join("rate.ir").display().to_string();
    let mut generating = start_until_locked(&mut cached(&[&file, "--emit", &emit]), &probe, "probe.log");
    assert!(!text.exists(), "another program has the place");
    drop(lock);
    assert!(generating.wait().success());
}

#[test]
#[ignore = "slow: builds its own program"]
fn a_program_and_its_plan_use_a_crate() {
    let folder = program_with_crate("dependency");
    for which in ["source", "optimised"] {
        ran(&folder, &["--plan", which]).prints(0, &["0 lost, 0 duplicated, 0 wrong"]);
    }
}

/// Removes repeated payments, which the other crate compares by their IDs.
const PAYMENTS: &str = r#"
#[dependency(path = "limits")]
extern crate limits;
use limits::Payment;
process server;
external clients;
let payments = clients.input::<Payment>("payments").send(server);
let horizon: u64 = payments.map(|(_, payment)| payment.at.saturating_sub(3600));
let fresh = payments.unique().until(horizon, |(_, payment)| -> u64 { payment.at });
let charged: (ClientId, u64) = fresh.map(|(client, payment)| (client, payment.id));
clients.output("charged", charged);
"#;

#[test]
#[ignore = "slow: builds its own program"]
fn a_resent_payment_of_another_crate_is_charged_once() {
    let folder = program_with_crate("dependency-equality");
    let line = |(id, at)| format!(r#"{{"port": "payments", "value": {{"id": {id}, "at": {at}}}}}"#);
    write(folder.join("script"), [(71, 1), (71, 2), (72, 3)].map(line).join("\n"));
    let horizon = "payments.map(|(_, payment)| payment.at.saturating_sub(3600))";
    let sharded = PAYMENTS
        .replace("let payments", "#[shards(4, |payment| -> u64 { payment.id })] let payments")
        .replace(horizon, "server.interval(1s).map(|()| 0)");
    for text in [PAYMENTS, &sharded] {
        write(folder.join("rate.ir"), text);
        let arguments = ["run", "rate.ir", "--plan", "source", "--build", "dev", "--script", "script"];
        let ran = run(cached(&arguments).current_dir(&folder));
        let reply = |line| serde_json::from_str::<serde_json::Value>(line).ok()?["value"].as_u64();
        assert_eq!(ran.stdout.lines().filter_map(reply).collect::<Vec<_>>(), [71, 72], "{ran:?}");
    }
}

/// Uses serde's attributes and imports, a derive with helper attributes, and macros and generic functions of other crates.
const ORDINARY: &str = r#"
#[dependency("2")]
extern crate thiserror;
#[dependency("1")]
extern crate serde_json;
use serde::{Deserialize, Serialize};
use serde_json::json;

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Op { ReadOnly, AddTo(u64) }

#[derive(thiserror::Error)]
#[error("round {round} is old")]
#[serde(deny_unknown_fields)]
struct Refusal { round: u64 }

fn text<T: Serialize>(value: &T) -> String { serde_json::to_string(value).unwrap_or_default() }

process server;
external clients;
let answers = clients.input::<u64>("n").send(server).map(|(client, round)| {
    let all = [json!([Op::AddTo(round)]).to_string(), text(&serde_json::json!(null)), Refusal { round }.to_string()];
    (client, all.join(" ").replace('"', ""))
});
clients.output("out", answers);
"#;

#[test]
#[ignore = "slow: builds its own program"]
fn attributes_derives_and_macros_of_other_crates_compile() {
    let folder = program("dependency-macros", ORDINARY);
    write(folder.join("script"), r#"{"port": "n", "value": 3}"#);
    let arguments = ["run", "rate.ir", "--plan", "source", "--build", "dev", "--script", "script"];
    let ran = run(cached(&arguments).current_dir(&folder));
    assert!(ran.code == 0 && ran.stdout.contains("[{add_to:3}] null round 3 is old"), "{ran:?}");
}
