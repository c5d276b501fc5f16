//! Paxos on the real cluster: its pods are deleted, and it gets other versions and plans under load.

use super::capacity::light_gateway;
use super::{Cluster, Endpoint, changed_file, post};
use crate::support::root;
use serde_json::{Value, json};
use std::ops::Range;
use std::time::{Duration, Instant};

/// The longest time that a request may wait during a rolling upgrade, on a machine with spare CPU time.
const WAIT_MAX: Duration = Duration::from_secs(2);
/// The delay of requests without any upgrade, above which the machine counts as too busy for that limit.
const BUSY: Duration = Duration::from_millis(250);

/// Repeats an operation until it has a reply, and returns the value in it. The gateway gives up on a request after ten seconds.
fn call(address: &Endpoint, op: &Value) -> Option<u64> {
    let began = Instant::now();
    loop {
        match post(address, &json!({ "op": op })) {
            Ok(reply) => return reply["value"].as_u64(),
            Err(response) => {
                let is_late = ["status 503", "status 504"].iter().any(|status| response.starts_with(status));
                assert!(is_late && began.elapsed() < Duration::from_secs(600), "{response}");
            }
        }
    }
}

/// Writes one new key after the other while `work` runs, and extends `keys`. Returns its result, and the longest wait of a request.
fn under_load<T: Send>(address: &Endpoint, keys: &mut Range<u64>, work: impl FnOnce() -> T + Send) -> (T, Duration) {
    std::thread::scope(|scope| {
        let (work, mut longest) = (scope.spawn(work), Duration::ZERO);
        while !work.is_finished() {
            let began = Instant::now();
            call(address, &json!({ "Put": [keys.end, keys.end * 7] }));
            (keys.end, longest) = (keys.end + 1, longest.max(began.elapsed()));
            std::thread::sleep(Duration::from_millis(100));
        }
        (work.join().expect("it does not panic"), longest)
    })
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn paxos_keeps_what_it_has_acknowledged_whatever_happens_to_its_pods_on_kubernetes() {
    let (cluster, example) = (Cluster::new("paxos"), root().join("examples/paxos.ir"));
    // All versions have one path, so that their builds are incremental.
    let version = |changes: &[(&str, &str)]| changed_file(&example, "paxos-deployed", changes);
    let as_written = ["--http", "--plan", "source"];
    let served = cluster.deploy(&version(&[]), &as_written);
    assert_eq!(served["processes"], 8, "{served}");
    // The load driver uses smaller keys.
    let (address, mut keys) = (cluster.gateway(), 1_000..1_000);
    call(&address, &json!({ "Get": 0 }));

    // The image is not loaded, and the node has no registry at that port.
    let next = version(&[("Op::Get(_) => *register", "Op::Get(_) => register.as_ref().copied()")]);
    let unpullable = [&as_written[..], &["--image", "localhost:1/paxos", "--load", "true"]].concat();
    let before = cluster.generations();
    let (failed, undisturbed) = under_load(&address, &mut keys, || cluster.try_deploy(&next, &unpullable));
    failed.reports(2, &["cannot pull the image localhost:1/paxos:", "the previous version is still running"]);
    assert_eq!(cluster.generations(), before);

    let (upgraded, longest) = under_load(&address, &mut keys, || cluster.deploy(&next, &as_written));
    assert_ne!(upgraded["image"], served["image"]);
    println!("longest wait of a request: {longest:.2?} during the rolling upgrade, {undisturbed:.2?} before it");
    // A failover takes several steps in a row, and a busy machine delays each of them.
    let allowance = if undisturbed > BUSY { 4 * undisturbed } else { Duration::ZERO };
    assert!(longest <= WAIT_MAX + allowance, "a request waited {longest:?}; without an upgrade, {undisturbed:?}");

    // The history is linearizable, although each process is gone for a while.
    cluster.start_driver(&upgraded["image"], "12");
    cluster.delete_pods();
    cluster.check_driver();

    let larger = ["--unset", "plan", "--target", &light_gateway("paxos"), "--max-machines", "13"];
    let (served, _) = under_load(&address, &mut keys, || cluster.deploy(&next, &larger));
    assert!(served["processes"].as_u64() > Some(8), "{served}");
    keys.for_each(|key| assert_eq!(call(&address, &json!({ "Get": key })), Some(key * 7)));

    let before = cluster.generations();
    cluster
        .try_deploy(&version(&[("const F: usize = 1", "const F: usize = 2")]), &as_written)
        .exits(1, "`acceptors` has 3 members and would have 5");
    assert_eq!(cluster.generations(), before);
}
