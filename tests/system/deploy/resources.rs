//! `deploy` reports pods that cannot be scheduled and flags that have no effect, and leaves no state on its host.

use super::capacity::{dry_run, list, node};
use super::stand_in::{StandIn, name, waiting};
use super::{compiled, refused};
use crate::support::runs::wait_until;
use crate::support::{run, scratch, utf8};
use harness::{Child, Signal};
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

#[track_caller]
fn check(said: &str, present: &[&str], absent: &[&str]) {
    present.iter().for_each(|words| assert!(said.contains(words), "{words:?} is missing in\n{said}"));
    absent.iter().for_each(|words| assert!(!said.contains(words), "{words:?} is in\n{said}"));
}

/// Returns the messages of a dry run for a process and five members with these `attributes`, on `count` nodes in three zones.
fn relay(test: &str, attributes: [&str; 2], count: usize, args: &[&str]) -> String {
    let [front, mirrors] = attributes;
    let text = format!(
        "{front} process front;\n{mirrors} cluster mirrors[5];\nexternal clients;\n\
         clients.output(\"seen\", clients.input::<u64>(\"notes\").send(front).broadcast(mirrors));\n"
    );
    let zoned = |number: usize| {
        let mut node = node(&format!("n{number}"), "4");
        node["metadata"]["labels"]["topology.kubernetes.io/zone"] = json!(format!("z{}", number % 3));
        node
    };
    let (file, nodes) = (scratch(&format!("{test}.ir"), text), (0..count).map(zoned).collect::<Vec<_>>());
    let args = [&[utf8(&file), "--plan", "source", "--without-tls"], args].concat();
    dry_run(test, &args, &[("get nodes", list(&nodes))]).1
}

#[test]
fn declared_requests_that_no_node_can_meet_are_reported() {
    let said = |attributes, count| relay("oversized", attributes, count, &[]);
    let words = ["`front` cannot be scheduled", "8 cores and 64000 MiB", "4 cores and 16384 MiB"];
    check(&said(["#[cpu(8.0)] #[memory_mib(64000)]", ""], 10), &words, &["`mirrors`"]);
    check(&said(["#[memory_mib(64000)]", ""], 10), &words[..1], &[]);
    check(&said(["", "#[cpu(3.0)]"], 3), &["2 of 5 members of `mirrors` cannot be scheduled"], &["is enough"]);
    check(&said(["#[cpu(4.0)]", "#[cpu(4.0)]"], 5), &["not all pods can be scheduled", "24 cores"], &["is enough"]);
    check(&said(["#[cpu(4.0)] #[memory_mib(16384)]", "#[cpu(4.0)]"], 6), &[], &["warning"]);
}

#[test]
fn members_without_a_fault_domain_of_their_own_are_reported() {
    let said = |count, args: &[&str]| relay("apart", ["", ""], count, args);
    let short = "2 of 5 members of `mirrors` cannot be scheduled";
    check(&said(10, &["--apart", "--fault-domain", "zone"]), &[short, "3 zones"], &[]);
    check(&said(3, &["--apart"]), &[short, "3 nodes"], &["share a node", "is enough"]);
    check(&said(10, &["--fault-domain", "zone"]), &[], &["warning"]);
    check(&said(6, &["--apart"]), &[], &["warning"]);
}

#[test]
fn the_advice_to_add_nodes_has_a_reason() {
    check(&relay("shared", ["", ""], 5, &[]), &["is enough", "share its network and fail together", "add nodes"], &[]);
}

#[test]
fn a_gateway_outside_the_budget_is_reported() {
    let said = |budget| dry_run("spare", &["examples/echo.ir", "--http", "--max-machines", budget], &[]).1;
    check(&said("2"), &["second gateway", "outside the budget of 2 machines"], &[]);
    check(&said("3"), &[], &["second gateway"]);
}

#[test]
fn no_two_autoscaling_sizes_have_the_same_pods() {
    // Budgets 2 and 3 both give one process and two gateways.
    let said = dry_run("sizes", &["examples/echo.ir", "--http", "--autoscale", "2..4"], &[]).1;
    let sizes: Vec<u32> = said.lines().filter_map(|line| line.split_whitespace().next()?.parse().ok()).collect();
    assert_eq!(sizes, [3, 4], "{said}");
}

#[test]
fn a_disk_of_a_few_bytes_is_refused() {
    for size in ["10", "500k", "10m"] {
        refused("tiny-disk", None, &["--disk", size], &["is too small", "give a unit"]);
    }
}

fn deploying(cluster: &StandIn, args: &[&str]) -> Command {
    let program = compiled();
    cluster.command(&[&["deploy", utf8(&program), "--name", "app", "--without-tls", "--load", "true"], args].concat())
}

#[track_caller]
fn deploy(cluster: &StandIn, args: &[&str]) -> String {
    run(&mut deploying(cluster, args)).succeeds().stderr
}

#[test]
fn flags_that_do_not_change_existing_volumes_are_reported() {
    let cluster = StandIn::new("disk");
    cluster.cluster().objects.push(json!({ "kind": "StorageClass", "metadata": { "name": "fast" } }));
    check(&deploy(&cluster, &[]), &[], &["new volumes"]);
    let words = [
        "--disk 20Gi applies only",
        "has 10Gi",
        "kubectl patch pvc data-app-",
        " --namespace default`",
        "class fast applies",
    ];
    check(&deploy(&cluster, &["--disk", "20Gi", "--storage-class", "fast"]), &words, &[]);

    // The claims have been expanded, and their templates have not.
    let claim = |set: &Value| {
        let metadata = json!({ "name": format!("data-{}-0", name(set)), "labels": set["metadata"]["labels"] });
        let spec = json!({ "resources": { "requests": { "storage": "20Gi" } } });
        json!({ "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec })
    };
    let claims: Vec<Value> =
        cluster.cluster().objects.iter().filter(|it| it["kind"] == "StatefulSet").map(claim).collect();
    cluster.cluster().objects.extend(claims);
    check(&deploy(&cluster, &["--disk", "20480Mi", "--unset", "storage-class"]), &[], &["new volumes"]);
}

#[test]
fn the_private_directory_of_a_killed_deploy_is_deleted_by_the_next() {
    let cluster = StandIn::new("killed");
    cluster.cluster().status = Box::new(|_, _| Some(waiting("ContainerCreating", 0)));
    let mut killed = Child::start(deploying(&cluster, &[]).stderr(Stdio::null()));
    let dir = |number: u32| cluster.dir.join(format!("cache/deploy-{number}"));
    wait_until("it waits", || cluster.cluster().objects.iter().any(|object| object["kind"] == "Pod"));
    let is_locked = fs::File::open(dir(killed.id()).join("deploy.lock")).is_ok_and(|lock| lock.try_lock().is_err());
    killed.stop(Signal::KILL);
    assert_eq!(dir(killed.id()).metadata().expect("it remains").permissions().mode() & 0o777, 0o700);
    assert!(is_locked);
    cluster.shorten_lease();

    // No process has these IDs. One command runs in another container, and an earlier release has left the other directory.
    let (running, earlier) = (dir(5_000_000), dir(5_000_001));
    [&running, &earlier].into_iter().try_for_each(fs::create_dir).expect("the cache exists");
    let _lock = harness::lock(&running.join("deploy.lock"));
    cluster.cluster().objects.retain(|object| object["kind"] != "Pod");
    cluster.cluster().status = Box::new(|_, _| None);
    deploy(&cluster, &[]);
    assert_eq!([dir(killed.id()), earlier, running].map(|dir| dir.exists()), [false, false, true]);
}
