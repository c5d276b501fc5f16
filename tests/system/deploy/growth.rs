//! On the real cluster: a service that grows and shrinks with its load. Its callers notice nothing but that some answers take longer.

use super::{Cluster, Endpoint, changed_file, post};
use crate::support::{root, scratch, utf8};
use harness::{Child, Signal};
use serde_json::{Value, json};
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};
use suki_cost_model::Profile;

const WRITERS: u64 = 6;
const KEYS: u64 = 5;
/// Planning, building and a change of the size are among what is waited for, on a machine where other tests build first.
const PATIENCE: Duration = Duration::from_secs(1_800);

/// Applies an operation to a register, and returns its previous value.
fn called(address: &Endpoint, key: u64, op: &Value) -> Option<u64> {
    post(address, &json!({"key": key, "op": op})).unwrap_or_else(|response| panic!("{response}"))["value"].as_u64()
}

#[track_caller]
fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < deadline, "{what}: it takes too long");
        std::thread::sleep(super::POLL_INTERVAL);
    }
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn a_service_follows_its_load_on_kubernetes() {
    let cluster = Cluster::new("store");
    let file = root().join("examples/kvs.ir");
    let served = cluster.deploy(&file, &["--http", "--max-machines", "1"]);
    assert_eq!(served["processes"], 1, "{served}");
    let address = cluster.gateway();
    for key in 0..100 {
        assert_eq!(called(&address, 1_000 + key, &json!({"Put": key})), None);
    }
    cluster.gateway_refuses_strangers(&json!({ "key": 1_007, "op": { "Put": 0 } }));
    assert_eq!(called(&address, 1_007, &json!("Get")), Some(7));
    // A state that does not fit is refused while the service runs on.
    let pods = || cluster.kubectl(&["get", "pods", "-o", "jsonpath={.items[*].metadata.uid}"]);
    let before = pods();
    let arms = |get: &str, put: &str| format!("Op::Get => {get},\n            Op::Put(new) => {put},\n        }};");
    let numbers = arms("*register", "register.replace(new)");
    let texts = arms(
        "register.as_ref().map(|text: &String| text.len() as u64)",
        "register.replace(new.to_string()).map(|text| text.len() as u64)",
    );
    let texts = changed_file(&file, "store-next", &[(&numbers, &texts)]);
    cluster.try_deploy(&texts, &["--http", "--max-machines", "1"]).exits(1, "nothing has changed");
    assert_eq!(before, pods());
    // What it has logged says what it carries.
    let profile = scratch("store.profile.toml", "");
    let args = ["profile", utf8(&file), "--deployed", "store", "--build", "dev", "--out", utf8(&profile)];
    cluster.suki_opt(&args).succeeds();
    let measured = Profile::parse(&std::fs::read_to_string(&profile).expect("it was written")).expect("a profile");
    assert_eq!(measured.streams["answered"].rate, Some(1.0), "{measured:?}");

    // An idle process of the dev build can use 1 % of a core, and shrinking needs less than 40 % of this target.
    let target = super::capacity::light_gateway("growth");
    let limits = ["--http", "--target", &target, "--autoscale", "2..3", "--cpu-percent", "4", "--cooldown", "20s"];
    let mut scaling = Child::start(cluster.command(&file, &limits).stdout(Stdio::null()));
    let processes = ["get", "statefulsets", "-l", "app.kubernetes.io/component=instance", "-o", "name"];
    let sets = || cluster.kubectl(&processes).lines().count();
    let annotations = ["get", "configmap", "store", "-o", "jsonpath={.metadata.annotations}"];
    // The first size may restart the only process with other settings, which can take longer than a request may wait.
    wait_until("it measures the load", || cluster.kubectl(&annotations).contains("suki-opt/autoscale"));
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let write = |writer: u64| {
            let mut last = [None; KEYS as usize];
            for value in 1.. {
                let key = value % KEYS;
                // Each was written once, in order.
                let before = called(&address, writer * KEYS + key, &json!({"Put": value}));
                assert_eq!(before, last[key as usize].replace(value), "{writer}, {value}");
                if is_over.load(Relaxed) {
                    break;
                }
            }
            last
        };
        let writers: Vec<_> = (0..WRITERS).map(|writer| scope.spawn(move || write(writer))).collect();
        wait_until("it grows", || writers.iter().any(|writer| writer.is_finished()) || sets() > 1);
        let status = cluster.suki_opt(&["status", "store"]).stdout;
        assert!(status.contains("autoscale: "), "{status}");
        // Until the larger one has answered, too.
        let ready = ["rollout", "status", "deployment/store-http", "--timeout=300s"];
        cluster.kubectl(&ready);
        std::thread::sleep(Duration::from_secs(2));
        is_over.store(true, Relaxed);
        let written: Vec<_> = writers.into_iter().map(|writer| writer.join().expect("no panic")).collect();
        wait_until("it shrinks", || sets() == 1);
        for (writer, last) in (0..).zip(written) {
            for (key, value) in (0..).zip(last) {
                assert_eq!(called(&address, writer * KEYS + key, &json!("Get")), value);
            }
        }
        assert_eq!(called(&address, 1_007, &json!("Get")), Some(7));
    });
    wait_until("the rollout ends", || !cluster.kubectl(&annotations).contains("suki-opt/upgrade"));
    assert!(scaling.stop(Signal::INT).success());

    // What has ended can go on, unless its data is deleted.
    cluster.suki_opt(&["undeploy", "store"]).exits(0, "its data is retained in ");
    cluster.suki_opt(&["status", "store"]).exits(2, "store is not running, but its data is retained");
    assert_eq!(cluster.kubectl(&["get", "networkpolicies", "-o", "name"]), "");
    cluster.deploy(&file, &["--http", "--max-machines", "1"]);
    assert_eq!(cluster.kubectl(&["get", "networkpolicies", "-o", "jsonpath={.items[*].metadata.name}"]), "store");
    // The Service has a new address, but the secret is the first one.
    let address = Endpoint { secret: address.secret, ..cluster.gateway() };
    assert_eq!(called(&address, 1_007, &json!("Get")), Some(7));
    assert_eq!(cluster.suki_opt(&["undeploy", "store", "--delete-data", "--yes"]).code, 0);
    assert_eq!(cluster.kubectl(&["get", "persistentvolumeclaims,secrets", "-o", "name"]), "");
}
