//! The members and backups of services on the real cluster. The long campaigns cover resizing, upgrades, and a pool with TLS:
//!
//!     tests/kubernetes/cluster run cargo test --workspace --test system replacement::long_campaign -- --ignored

use super::members::POOL;
use super::{Cluster, Endpoint, post};
use crate::program::Compiled;
use crate::support::{Run, fresh, in_rust, numbered, run, scratch, utf8};
use harness::OnDrop;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::{Duration, Instant};

/// Repeats a request until it has a reply.
pub(super) fn call(address: &Endpoint, request: &Value) -> Value {
    until_answered(|| post(address, request))
}

/// Repeats an idempotent request until it has a reply.
pub(super) fn until_answered(request: impl Fn() -> Result<Value, String>) -> Value {
    let began = Instant::now();
    loop {
        match request() {
            Ok(reply) => return reply,
            Err(response) => assert!(began.elapsed() < Duration::from_secs(180), "{response}"),
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

fn write(address: &Endpoint, key: u64) {
    call(address, &json!({ "key": key.to_string(), "op": { "Write": (key * 7).to_string() } }));
}

/// Checks that the store has the first `count` keys.
#[track_caller]
fn check_keys(address: &Endpoint, count: u64) {
    for key in 0..count {
        assert_eq!(call(address, &json!({ "key": key.to_string(), "op": "Read" }))["value"], (key * 7).to_string());
    }
}

/// Sends one numbered `request` after the other during a `scenario`, and returns how many were answered.
///
/// The scenario ends each step by calling its argument, which waits for one more answer and returns their number.
fn under_load(request: impl Fn(u64) + Sync, scenario: impl FnOnce(&dyn Fn(&str) -> u64)) -> u64 {
    let (is_over, answered, longest_ms) = (AtomicBool::new(false), AtomicU64::new(0), AtomicU64::new(0));
    let began = Instant::now();
    request(0);
    std::thread::scope(|scope| {
        let _end = OnDrop(|| is_over.store(true, SeqCst));
        let load = scope.spawn(|| {
            while !is_over.load(SeqCst) {
                let sent = Instant::now();
                request(answered.load(SeqCst));
                longest_ms.fetch_max(sent.elapsed().as_millis() as u64, SeqCst);
                answered.fetch_add(1, SeqCst);
                std::thread::sleep(Duration::from_millis(100));
            }
        });
        scenario(&|step| {
            let before = answered.load(SeqCst);
            while answered.load(SeqCst) == before {
                assert!(!load.is_finished(), "the load has failed");
                std::thread::sleep(Duration::from_millis(20));
            }
            println!("{:.0?} {step}: the longest request took {} ms", began.elapsed(), longest_ms.swap(0, SeqCst));
            before
        });
    });
    answered.into_inner()
}

/// Writes new keys during a `scenario` of [`under_load`], and then checks that the store has all of them.
#[track_caller]
fn check_writes_during(address: &Endpoint, scenario: impl FnOnce(&dyn Fn(&str) -> u64)) {
    check_keys(address, under_load(|key| write(address, key), scenario));
}

/// Plans the store with helpers, and returns the plan file.
pub(super) fn plan_with_helpers(name: &str) -> PathBuf {
    let store = Compiled::example("suki-store", scratch(&format!("{name}.plan"), ""));
    store.plan("6");
    store.plan
}

impl Cluster {
    /// Runs a command that takes `--deployed`, and returns its report.
    #[track_caller]
    pub(super) fn operate(&self, command: &[&str], args: &[&str]) -> Value {
        self.try_operate(command, args).succeeds().json()
    }

    fn try_operate(&self, command: &[&str], args: &[&str]) -> Run {
        self.suki_opt(&[command, &["--deployed", self.name], args, &["--message-format", "json"]].concat())
    }

    /// Runs `member`, and returns the status of each member.
    #[track_caller]
    pub(super) fn member(&self, action: &str, args: &[&str]) -> String {
        let args = [args, if args.is_empty() { &[] } else { &["--timeout", "120"] }].concat();
        let members = self.operate(&["member", action], &args)["members"].as_array().expect("a list").clone();
        members.iter().filter_map(|member| member["status"].as_str()).collect::<Vec<_>>().join(" ")
    }

    /// Waits until `member list` shows these statuses.
    #[track_caller]
    fn await_members(&self, expected: &str) {
        let began = Instant::now();
        loop {
            let found = self.member("list", &[]);
            if found == expected {
                return;
            }
            assert!(began.elapsed() < Duration::from_secs(90), "{found}\n{}", self.kubectl(&["get", "pods"]));
            std::thread::sleep(Duration::from_millis(500));
        }
    }

    /// Deletes the claim of a founder's process. Its StatefulSet then makes an empty one.
    fn lose_volume(&self, process: &str) {
        let pod = format!("{}-{process}-0", self.name);
        self.kubectl(&["delete", &format!("pvc/data-{pod}"), "--wait=false"]);
        self.kubectl(&["delete", "pod", &pod]);
    }

    /// Takes a backup, and returns its directory.
    #[track_caller]
    fn backup(&self, args: &[&str]) -> String {
        let out = utf8(&fresh(&format!("{}-backup", self.name))).to_string();
        println!("{}", self.operate(&["backup"], &[&[&out[..]], args].concat()));
        out
    }
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn a_store_loses_no_write_to_replacement_and_restore_on_kubernetes() {
    let (cluster, store) = (Cluster::new("replaced"), in_rust("suki-store"));
    let as_written = ["--without-tls", "--http", "--plan", "source"];
    assert_eq!(cluster.deploy(&store, &as_written)["processes"], 3);
    let (address, mut backup, mut saved) = (cluster.gateway(), String::new(), 0);
    check_writes_during(&address, |step| {
        step("start");
        cluster.lose_volume("nodes-1-0");
        cluster.await_members("ready lost ready");
        step("lost volume");
        assert_eq!(cluster.member("replace", &["nodes/1"]), "ready ready ready");
        saved = step("replace");
        backup = cluster.backup(&[]);
        step("backup");
    });
    let refused = cluster.try_deploy(&store, &[&as_written[..], &["--restore", &backup]].concat());
    assert!(refused.code == 2 && format!("{refused:?}").contains("nothing is ever overwritten"), "{refused:?}");
    drop(cluster);

    let (cluster, plan) = (Cluster::new("restored"), plan_with_helpers("restored"));
    run(cluster.command(&store, &["--without-tls", "--http", "--restore", &backup]).env("SUKI_PLAN", &plan)).succeeds();
    assert!(cluster.pods().len() > 3, "the plan must have helpers");
    assert!(
        cluster
            .kubectl(&["get", "configmap", "restored", "-o", "jsonpath={.data.service-id}"])
            .starts_with("suki-service-1")
    );
    check_keys(&cluster.gateway(), saved);
    cluster.await_members("ready ready ready");
}

#[test]
#[ignore = "campaign: takes minutes, and needs a Kubernetes cluster"]
fn long_campaign_resizes_a_store_on_kubernetes() {
    let cluster = Cluster::new("resized");
    cluster.deploy(&in_rust("suki-store"), &["--without-tls", "--http", "--plan", "source"]);
    let address = cluster.gateway();
    check_writes_during(&address, |step| {
        std::thread::scope(|scope| {
            let commands = [(); 2].map(|()| scope.spawn(|| cluster.member("scale", &["nodes=5"])));
            commands.map(|command| assert_eq!(command.join().expect("it succeeds"), ["ready"; 5].join(" ")))
        });
        assert_eq!(cluster.pods().len(), 5);
        step("3 to 5, by two commands");
        assert_eq!(cluster.member("scale", &["nodes=3"]), "ready ready ready");
        step("5 to 3");
    });
}

#[test]
#[ignore = "campaign: takes minutes, and needs a Kubernetes cluster"]
fn long_campaign_upgrades_a_store_with_helpers_and_a_lost_member_on_kubernetes() {
    let (cluster, plan) = (Cluster::new("helpers"), plan_with_helpers("helpers"));
    let first = in_rust("suki-store");
    let second = numbered(&first, "helpers", 2);
    let deploy = |file: &Path, flags: &[&str]| {
        let flags = [&["--http", "--without-tls", "--timeout", "180"], flags].concat();
        run(cluster.command(file, &flags).env("SUKI_PLAN", &plan)).succeeds();
    };
    deploy(&first, &[]);
    let address = cluster.gateway();
    check_writes_during(&address, |step| {
        cluster.lose_volume("nodes-1-0");
        cluster.await_members("ready lost ready");
        step("lost volume");
        deploy(&second, &[]);
        step("rolling upgrade");
        deploy(&second, &["--plan", "source"]);
        step("migration");
        cluster.await_members("ready lost ready");
        let refused = cluster.try_operate(&["backup"], &[utf8(&fresh("helpers-refused"))]);
        assert!(refused.code == 2 && format!("{refused:?}").contains("--without nodes/1"), "{refused:?}");
        cluster.backup(&["--without", "nodes/1"]);
        step("backup without a member");
    });
}

#[test]
#[ignore = "campaign: builds a program, and needs a Kubernetes cluster"]
fn long_campaign_resizes_and_restores_a_pool_of_workers_on_kubernetes() {
    let (cluster, file) = (Cluster::new("pool"), scratch("deployed_pool.ir", POOL));
    let flags = ["--http", "--plan", "source"];
    cluster.deploy(&file, &flags);
    let work =
        |address: &Endpoint, number: u64| assert_eq!(call(address, &json!({ "number": number }))["number"], number * 7);
    let (address, mut backup) = (cluster.gateway(), String::new());
    under_load(
        |number| work(&address, number),
        |step| {
            cluster.member("scale", &["workers=4"]);
            step("2 to 4");
            let uid = || cluster.kubectl(&["get", "pod", "pool-workers-0-0-0", "-o", "jsonpath={.metadata.uid}"]);
            let before = uid();
            cluster.member("replace", &["workers/0"]);
            assert_ne!(uid(), before);
            step("replace");
            cluster.member("scale", &["workers=3"]);
            assert_eq!(cluster.deploy(&file, &flags)["changed"], 0);
            step("4 to 3");
            backup = cluster.backup(&[]);
            step("backup");
        },
    );
    assert_eq!(cluster.suki_opt(&["undeploy", "pool", "--delete-data", "--yes"]).code, 0);
    assert_eq!(cluster.deploy(&file, &[&flags[..], &["--restore", &backup]].concat())["processes"], 4);
    work(&cluster.gateway(), 1);
}
