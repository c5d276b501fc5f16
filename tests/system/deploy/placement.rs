//! Placement and eviction, as the scheduler and the API server of a real cluster decide them.
//!
//! Ten nodes exist only as objects: pods are assigned to them and never start, so the test sets their readiness itself.

use super::Cluster;
use super::capacity::{GCP, dry_run, list, node, of_kind};
use crate::support::runs::wait_until;
use crate::support::{run, scratch, utf8};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::Command;

/// The label and the taint of these nodes.
const LABEL: &str = "suki-opt/placement-test";
/// A leader and three members, all with helpers.
const VOTING: [&str; 3] = ["tests/golden/voting.plan.ir", "--plan", "source"];

/// The nodes, which are deleted on drop. The first letter of a name is its zone.
struct Nodes(Vec<Value>);

impl Nodes {
    fn new(cluster: &Cluster) -> Self {
        let zoned = |(zone, number): (&str, usize)| {
            let mut node = node(&format!("{zone}{number}"), "4");
            node["metadata"]["labels"]["topology.kubernetes.io/zone"] = json!(format!("test-{zone}"));
            node["metadata"]["labels"][LABEL] = json!("yes");
            node
        };
        let nodes = Nodes(["a", "b", "c"].into_iter().cycle().zip(0..10).map(zoned).collect());
        let mut tainted = nodes.0.clone();
        // The pods of other tests need a node that runs them.
        tainted
            .iter_mut()
            .for_each(|node| node["spec"] = json!({ "taints": [{ "key": LABEL, "effect": "NoSchedule" }] }));
        apply(cluster, "nodes", &tainted);
        nodes
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        let _ = Command::new("kubectl").args(["delete", "nodes", "-l", LABEL, "--wait=false"]).output();
    }
}

fn apply(cluster: &Cluster, name: &str, items: &[Value]) {
    cluster.kubectl(&["apply", "-f", utf8(&scratch(&format!("{}.{name}.json", cluster.name), list(items)))]);
}

#[derive(Debug)]
struct Pod {
    name: String,
    node: String,
    cluster: String,
    member: String,
}

/// Has the scheduler place a program on `nodes`. If `is_fitted`, `deploy` knows them.
#[track_caller]
fn placed(cluster: &Cluster, args: &[&str], nodes: &[Value], is_fitted: bool) -> Vec<Pod> {
    let flags = ["--without-tls", "--disk", "1Mi", "--name", cluster.name, "--namespace", cluster.name];
    let answers = Vec::from_iter(is_fitted.then(|| ("get nodes", list(nodes))));
    let (mut objects, _) = dry_run("placed", &[args, &flags].concat(), &answers);
    let names: Vec<&Value> = nodes.iter().map(|node| &node["metadata"]["name"]).collect();
    let among =
        json!([{ "matchExpressions": [{ "key": "kubernetes.io/hostname", "operator": "In", "values": names }] }]);
    for set in objects.iter_mut().filter(|object| object["kind"] == "StatefulSet") {
        let spec = &mut set["spec"]["template"]["spec"];
        spec["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"] =
            among.clone();
        spec["tolerations"] = json!([{ "operator": "Exists" }]);
        // No kubelet confirms that a deleted pod has ended, so it would otherwise keep its CPU forever.
        spec["terminationGracePeriodSeconds"] = json!(0);
        // Placement needs no volumes, and provisioning them takes long.
        spec["volumes"].as_array_mut().expect("it has some").push(json!({ "name": "data", "emptyDir": {} }));
        set["spec"]["volumeClaimTemplates"] = json!([]);
    }
    apply(cluster, "objects", &objects);
    let pod = |pod: &Value| {
        let text = |value: &Value| value.as_str().map(str::to_string);
        let labels = &pod["metadata"]["labels"];
        let (name, node) = (text(&pod["metadata"]["name"])?, text(&pod["spec"]["nodeName"])?);
        Some(Pod { name, node, cluster: text(&labels["suki-opt/home"])?, member: text(&labels["suki-opt/family"])? })
    };
    let mut pods = Vec::new();
    wait_until("all pods have a node", || {
        let list: Value = serde_json::from_str(&cluster.kubectl(&["get", "pods", "-o", "json"])).expect("it is JSON");
        pods = list["items"].as_array().into_iter().flatten().filter_map(pod).collect();
        pods.len() == of_kind(&objects, "StatefulSet").len()
    });
    pods
}

fn nodes_used(pods: &[Pod]) -> usize {
    pods.iter().map(|pod| &pod.node).collect::<BTreeSet<_>>().len()
}

/// Checks that no two members of a cluster share a `domain`.
#[track_caller]
fn check_apart(pods: &[Pod], domain: fn(&Pod) -> &str) {
    for (one, other) in pods.iter().flat_map(|one| pods.iter().map(move |other| (one, other))) {
        assert!(
            one.cluster != other.cluster || one.member == other.member || domain(one) != domain(other),
            "{pods:#?}"
        );
    }
}

fn set_ready(cluster: &Cluster, pod: &Pod, status: &str) {
    let patch = json!({ "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": status }] } });
    cluster.kubectl(&["patch", "pod", &pod.name, "--subresource=status", "--type=merge", "-p", &patch.to_string()]);
}

/// Requests the eviction of a pod, as `kubectl drain` does, and returns whether its budget allows that.
#[track_caller]
pub(super) fn evict(cluster: &Cluster, pod: &str, is_dry_run: bool) -> bool {
    let eviction = json!({ "apiVersion": "policy/v1", "kind": "Eviction", "metadata": { "name": pod } });
    let file = scratch(&format!("{}.eviction.json", cluster.name), eviction.to_string());
    let query = if is_dry_run { "?dryRun=All" } else { "" };
    let path = format!("/api/v1/namespaces/{}/pods/{pod}/eviction{query}", cluster.name);
    let ended = run(Command::new("kubectl").args(["create", "--raw", &path, "-f", utf8(&file)]));
    assert!(ended.code == 0 || ended.stderr.contains("violate the pod's disruption budget"), "{ended:?}");
    ended.code == 0
}

/// Checks that any one node can be drained, and after the one with a helper only those of the same member or another cluster.
fn check_drains(cluster: &Cluster, pods: &[Pod]) {
    pods.iter().for_each(|pod| set_ready(cluster, pod, "True"));
    let allowed = ["get", "poddisruptionbudgets", "-o", "jsonpath={.items[*].status.disruptionsAllowed}"];
    wait_until("each budget allows one eviction", || cluster.kubectl(&allowed).split(' ').all(|count| count == "1"));
    assert!(pods.iter().all(|pod| evict(cluster, &pod.name, true)));
    let is_replicated = |pod: &Pod| pods.iter().any(|other| other.cluster == pod.cluster && other.member != pod.member);
    let is_root = |pod: &Pod| pod.name == format!("{}-{}-0-0", cluster.name, pod.member);
    let helper = pods.iter().find(|pod| !is_root(pod) && is_replicated(pod)).expect("a member has helpers");
    assert!(evict(cluster, &helper.name, false));
    // The rest of its member waits for it.
    let others = || pods.iter().filter(|pod| pod.name != helper.name);
    others().filter(|pod| pod.member == helper.member).for_each(|pod| set_ready(cluster, pod, "False"));
    for pod in others() {
        let stops_another_member = pod.cluster == helper.cluster && pod.member != helper.member;
        assert_eq!(evict(cluster, &pod.name, true), !stops_another_member, "{pod:?} after {helper:?}");
    }
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn each_process_gets_a_node_and_drains_stop_one_member_at_a_time_on_kubernetes() {
    // Each case needs empty nodes. `Cluster::new` waits until the earlier namespace of that name is gone.
    let empty = || Cluster::new("placed");
    let cluster = empty();
    let nodes = Nodes::new(&cluster);
    let pods = placed(&cluster, &VOTING, &nodes.0, true);
    check_apart(&pods, |pod| &pod.node);
    check_drains(&cluster, &pods);

    // The root process of this plan is idle, and needs no node.
    let eight = [&["examples/echo.ir", "--max-machines", "8"][..], &GCP].concat();
    for is_fitted in [true, false] {
        let pods = placed(&empty(), &eight, &nodes.0, is_fitted);
        assert_eq!(nodes_used(&pods), 8, "{pods:#?}");
    }

    let pods = placed(&empty(), &VOTING, &nodes.0[..3], true);
    assert!(pods.len() > 9 && nodes_used(&pods) == 3, "{pods:#?}");
    check_apart(&pods, |pod| &pod.node);

    let args = [&VOTING[..], &["--fault-domain", "zone", "--apart"]].concat();
    let pods = placed(&empty(), &args, &nodes.0, false);
    check_apart(&pods, |pod| &pod.node[..1]);
    assert!(
        pods.iter().all(|one| pods.iter().all(|other| one.member != other.member || one.node[..1] == other.node[..1]))
    );
}
