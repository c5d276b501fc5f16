//! The nodes of a cluster: their types, their places and their free CPU and memory.

use crate::image::{ARCHITECTURE_LABEL, OS_LABEL, architecture};
use crate::{Kubectl, MIB, bytes, name_of};
use serde_json::Value;
use std::collections::BTreeMap;
use suki_codegen::deploy::{Deployment, place_label};
use suki_cost_model::Target;
use suki_ir::Program;

const MACHINE: &str = "node.kubernetes.io/instance-type";

/// The nodes that accept the pods of a deployment.
#[derive(Debug)]
pub struct Nodes {
    /// The nodes, by descending free CPU.
    pub(crate) all: Vec<Node>,
    /// Whether Cluster Autoscaler or Karpenter adds nodes for pending pods.
    pub can_grow: bool,
}

#[derive(Debug)]
pub(crate) struct Node {
    pub name: String,
    pub labels: Value,
    /// The allocatable cores that the pods of other applications have not requested.
    pub free_cores: f64,
    /// The memory that is free in the same sense, in MiB. It is infinite if the node does not report any.
    pub free_mib: f64,
}

impl Node {
    /// Returns whether it has all labels of a `nodeSelector`.
    pub fn matches(&self, selector: &Value) -> bool {
        selector.as_object().into_iter().flatten().all(|(key, value)| self.labels[key] == *value)
    }
}

impl Nodes {
    /// Reads the nodes. Returns `None` if the user may not list them, or if none accepts pods.
    pub fn read(kubectl: &Kubectl, deployment: &Deployment) -> Option<Self> {
        let get = |args: &[&str]| kubectl.json(&[&["get"], args].concat()).ok().flatten();
        let nodes = get(&["nodes"])?;
        let is_active = "--field-selector=status.phase!=Succeeded,status.phase!=Failed";
        // The user may be restricted to one namespace.
        let pods =
            get(&["pods", "--all-namespaces", is_active]).or_else(|| get(&["pods", is_active])).unwrap_or_default();
        let labels = deployment.metadata("", Value::Null)["labels"].take();
        let is_own = |pod: &Value| {
            pod["metadata"]["namespace"] == kubectl.namespace.as_str()
                && labels.as_object().into_iter().flatten().all(|(key, value)| pod["metadata"]["labels"][key] == *value)
        };
        let mut requested: BTreeMap<&str, (f64, f64)> = BTreeMap::new();
        for pod in items(&pods["items"]).filter(|pod| !is_own(pod)) {
            let used = requested.entry(pod["spec"]["nodeName"].as_str().unwrap_or_default()).or_default();
            *used = (used.0 + requested_cores(&pod["spec"]), used.1 + requested_mib(&pod["spec"]));
        }
        let node = |node: &Value| {
            let (used_cores, used_mib) = requested.get(name_of(node)).copied().unwrap_or_default();
            let free_cores = (cores(&node["status"]["allocatable"]["cpu"]) - used_cores).max(0.0);
            let free_mib = (mib(&node["status"]["allocatable"]["memory"]).unwrap_or(f64::INFINITY) - used_mib).max(0.0);
            Node { name: name_of(node).into(), labels: node["metadata"]["labels"].clone(), free_cores, free_mib }
        };
        let mut all: Vec<Node> = items(&nodes["items"]).filter(|node| accepts_pods(node)).map(node).collect();
        all.sort_by(|one, other| other.free_cores.total_cmp(&one.free_cores));
        let can_grow = all.iter().any(|node| node.labels["karpenter.sh/nodepool"].is_string())
            || get(&["configmap", "cluster-autoscaler-status", "--namespace=kube-system"]).is_some();
        (!all.is_empty()).then_some(Nodes { all, can_grow })
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Returns whether a node can run the image, and is neither cordoned nor tainted.
fn accepts_pods(node: &Value) -> bool {
    let platform = [(OS_LABEL, "linux"), (ARCHITECTURE_LABEL, architecture())];
    if platform.iter().any(|(key, value)| node["metadata"]["labels"][key].as_str().is_some_and(|found| found != *value))
    {
        return false;
    }
    // GKE taints Arm nodes, but admits the pods that select them.
    let is_harmless = |taint: &Value| taint["effect"] == "PreferNoSchedule" || taint["key"] == "kubernetes.io/arch";
    node["spec"]["unschedulable"] != true && items(&node["spec"]["taints"]).all(is_harmless)
}

/// Returns the cores that the containers of a pod specification request.
pub(crate) fn requested_cores(spec: &Value) -> f64 {
    requests(spec).map(|request| cores(&request["cpu"])).sum()
}

/// Returns the memory that the containers of a pod specification request, in MiB.
pub(crate) fn requested_mib(spec: &Value) -> f64 {
    requests(spec).filter_map(|request| mib(&request["memory"])).sum()
}

fn requests(spec: &Value) -> impl Iterator<Item = &Value> {
    let sidecars = items(&spec["initContainers"]).filter(|container| container["restartPolicy"] == "Always");
    items(&spec["containers"]).chain(sidecars).map(|container| &container["resources"]["requests"])
}

fn mib(quantity: &Value) -> Option<f64> {
    Some(bytes(quantity.as_str()?)? / MIB)
}

/// Parses a CPU quantity in the canonical form of the API server, such as `4` or `3920m`.
fn cores(quantity: &Value) -> f64 {
    crate::quantity::amount(quantity).unwrap_or(0.0)
}

/// Returns `target` without the regions and the machine type that the cluster does not have, so that no pod waits for a node
/// unless the program explicitly requests it.
pub fn restrict_to_cluster(target: Target, program: &Program, kubectl: &Kubectl) -> Target {
    if target.cloud.is_none() && target.regions.is_none() {
        return target;
    }
    // The user may lack the permission to list nodes. Then only the program constrains the placement.
    let nodes = kubectl.json(&["get", "nodes"]).ok().flatten().unwrap_or_default();
    among(&nodes, target, program)
}

fn among(nodes: &Value, mut target: Target, program: &Program) -> Target {
    let nodes = || nodes["items"].as_array().into_iter().flatten();
    let has = |label: &str, value: &str| nodes().any(|node| node["metadata"]["labels"][label] == value);
    let is_named = |region: &str| program.locations.iter().any(|it| it.wishes.regions().any(|it| it == region));
    target.cloud = target.cloud.filter(|cloud| has(MACHINE, &cloud.machine));
    target.regions =
        target.regions.and_then(|regions| regions.only(|name| has(place_label(name), name) || is_named(name)));
    target
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_what_the_cluster_has_is_chosen() {
        let program = |region: &str| suki_ir::parse(&format!("{region} process p;")).0;
        let check = |machine: &str, region: &str, named: &str, expected: (bool, &[&str])| {
            let nodes =
                json!({ "items": [{ "metadata": { "labels": { MACHINE: machine, (place_label(region)): region } } }] });
            let target = Target::shipped("aws-three-regions").expect("it is built in");
            let found = among(&nodes, target, &program(named));
            let regions = found.regions.map(|regions| regions.names).unwrap_or_default();
            assert!(found.cloud.is_some() == expected.0 && regions == expected.1, "{machine} {region}: {regions:?}");
        };
        check("m6i.xlarge", "eu-central-1", "", (true, &["eu-central-1"]));
        check("m5.large", "nowhere", "", (false, &[]));
        check("m5.large", "us-east-1", "#[region(\"eu-central-1\")]", (false, &["us-east-1", "eu-central-1"]));
    }
}
