//! Fits a plan to the nodes of a cluster, and predicts the throughput that remains.
//!
//! Each machine of a plan should be a node. With fewer nodes, [`fit`] chooses the machines that share one, and lowers
//! the CPU requests until all pods can be scheduled. The scheduler treats the choice as a preference, so [`review`] checks the
//! result after the rollout.

pub mod shortage;

use crate::nodes::{Nodes, requested_cores};
use crate::{Kubectl, name_of, pod_name};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use suki_codegen::Manifest;
use suki_codegen::deploy::{DOMAIN_LABEL, Deployment, ROOT_LABEL, machine_owner};
use suki_cost_model::{Estimate, role_includes};

/// The smallest CPU request, in thousandths of a core.
const MILLI_MIN: f64 = 10.0;
/// The divisors of the CPU requests. The steps are coarse, because any change of a request restarts the pod.
const DIVISORS: [u32; 8] = [1, 2, 4, 8, 16, 32, 64, 128];

/// The CPU that a plan needs for its predicted throughput.
#[derive(Clone, Debug, Default)]
pub struct Demand {
    /// The predicted requests per second.
    pub per_s: f64,
    /// The cores that one process of each kind uses at that throughput.
    pub cores: BTreeMap<String, f64>,
    /// The number of gateways that the prediction assumes. More may run, for availability.
    pub gateways: u32,
    /// The cores that each of these uses.
    pub gateway_cores: f64,
    /// The cores to request for the busiest pod if the prediction is lower. The other requests rise in proportion.
    pub busiest_cores_min: f64,
}

impl Demand {
    /// Reads the demand of the processes in `manifest` from the `estimate` of their plan.
    pub fn of(estimate: &Estimate, manifest: &Manifest) -> Self {
        let per_s = estimate.throughput_per_s;
        let cores = |load_ns: f64| if per_s.is_finite() { load_ns * per_s / 1e9 } else { 0.0 };
        let kinds = manifest.processes.iter().map(|kind| {
            let roles =
                estimate.roles.iter().filter(|role| kind.roles.iter().any(|name| role_includes(&role.name, name)));
            (kind.name.clone(), roles.map(|role| cores(role.load_ns)).sum())
        });
        let gateway_cores = estimate.gateway.map_or(0.0, |gateway| cores(gateway.load_ns));
        Demand { per_s, cores: kinds.collect(), gateways: estimate.gateways(), gateway_cores, busiest_cores_min: 0.0 }
    }

    /// Sets the CPU requests of a deployment to this demand, divided by `divisor`, and adds the gateways that it lacks.
    pub fn request(&self, deployment: &mut Deployment, divisor: u32) {
        let busiest = self.cores.values().copied().fold(self.gateway_cores, f64::max);
        let factor = if busiest > 0.0 { (self.busiest_cores_min / busiest).max(1.0) } else { 1.0 };
        let milli = |cores: f64| (cores * factor * 1e3 / f64::from(divisor)).round().max(MILLI_MIN) as u32;
        deployment.cpu_milli = self.cores.iter().map(|(kind, cores)| (kind.clone(), milli(*cores))).collect();
        deployment.gateway_cpu_milli = milli(self.gateway_cores);
        deployment.gateway.iter_mut().for_each(|(_, pods)| *pods = self.gateways.max(*pods));
    }
}

/// The consequences of running a plan on certain nodes.
#[derive(Clone, Debug, PartialEq)]
pub struct Placement {
    /// The number of machines that the prediction assumes, for processes and gateways.
    pub machines: usize,
    /// The number of nodes that run one of them.
    pub nodes: usize,
    /// The fraction of the predicted throughput that the CPU of these nodes allows.
    pub throughput: f64,
    /// The clusters that have two members on one node.
    pub exposed: BTreeSet<String>,
    /// The processes that no node can run.
    pub unplaced: Vec<String>,
    /// The factor by which the CPU requests were lowered.
    pub divisor: u32,
}

impl Placement {
    /// Returns whether it uses fewer nodes, is slower, or tolerates fewer failures than `expected`.
    pub fn is_worse_than(&self, expected: &Placement) -> bool {
        self.nodes < expected.nodes.min(self.machines)
            || self.throughput < expected.throughput * 0.9
            || !self.exposed.is_subset(&expected.exposed)
    }
}

/// A process or a gateway.
struct Pod {
    /// The name of the process; `None` for a gateway.
    process: Option<String>,
    /// Whether the prediction has a machine for it, which a spare gateway has not.
    is_predicted: bool,
    /// The name of its machine, if the plan shares machines.
    machine: Option<String>,
    /// The cluster and the fault domain of a process. Gateways count as the members of a cluster without a name.
    cluster: String,
    domain: String,
    member: u32,
    cores: f64,
    /// Its CPU request in cores, with that of an idle process on its machine.
    request: f64,
    selector: Value,
}

impl Pod {
    fn shares_machine_with(&self, other: &Pod) -> bool {
        self.machine.is_some() && self.machine == other.machine
    }

    fn conflicts_with(&self, other: &Pod) -> bool {
        self.cluster == other.cluster && self.domain != other.domain
    }
}

/// Returns the processes that need a machine in the order of the manifest, and then the gateways.
fn pods(deployment: &Deployment, manifest: &Manifest, demand: &Demand) -> Vec<Pod> {
    let all: Vec<_> = deployment.instances(manifest).zip(deployment.sets(manifest)).collect();
    let mut requests: BTreeMap<String, f64> = BTreeMap::new();
    for (it, set) in &all {
        *requests.entry(machine_owner(manifest, it).name()).or_default() +=
            requested_cores(&set["spec"]["template"]["spec"]);
    }
    let planned = deployment.planned_machines(manifest);
    let processes = all.iter().filter(|(it, _)| requests.contains_key(&it.name())).map(|(it, set)| {
        let template = &set["spec"]["template"];
        let label = |key: &str| template["metadata"]["labels"][key].as_str().unwrap_or_default().to_string();
        Pod {
            process: Some(it.name()),
            is_predicted: true,
            machine: planned.get(&it.name()).cloned(),
            cluster: label(ROOT_LABEL),
            domain: label(DOMAIN_LABEL),
            member: it.member,
            cores: demand.cores.get(&it.kind.name).copied().unwrap_or(0.0),
            request: requests[&it.name()],
            selector: template["spec"]["nodeSelector"].clone(),
        }
    });
    let count = deployment.gateway.as_ref().map_or(0, |(_, pods)| *pods);
    let gateways = (0..count).map(|member| Pod {
        process: None,
        is_predicted: member < demand.gateways,
        machine: None,
        cluster: String::new(),
        domain: member.to_string(),
        member,
        cores: demand.gateway_cores * f64::from(demand.gateways) / f64::from(count),
        request: f64::from(deployment.gateway_cpu_milli) / 1e3,
        selector: Value::Null,
    });
    processes.chain(gateways).collect()
}

/// The index of each pod's node.
type Assignment = Vec<Option<usize>>;

/// Assigns each pod to a node that has no other member of its cluster, or else the fewest. Among these, it takes the node of its machine in
/// the plan, or else the least loaded one.
///
/// Nodes in `avoided` are not used. Free CPU only breaks ties, so the groups do not change when other workloads come and go.
fn assign(pods: &[Pod], nodes: &Nodes, avoided: &[usize]) -> Assignment {
    let candidates = |pod: &Pod| -> Vec<usize> {
        (0..nodes.all.len()).filter(|at| !avoided.contains(at) && nodes.all[*at].matches(&pod.selector)).collect()
    };
    let mut order: Vec<usize> = (0..pods.len()).collect();
    order.sort_by(|one, other| pods[*other].cores.total_cmp(&pods[*one].cores));
    // The members take turns, so each has a node before the helpers of another one occupy them all.
    let mut turns = BTreeMap::new();
    let mut order: Vec<_> = (order.into_iter())
        .map(|at| {
            let turn = *turns.entry(&pods[at].domain).and_modify(|turn| *turn += 1).or_insert(0_u32);
            (pods[at].process.is_none(), candidates(&pods[at]).len(), turn, at)
        })
        .collect();
    order.sort_by_key(|&(is_gateway, choices, turn, at)| {
        (is_gateway, choices, turn, &pods[at].cluster, pods[at].member)
    });
    let (mut assignment, mut hosted) = (vec![None; pods.len()], vec![Vec::<&Pod>::new(); nodes.all.len()]);
    for (.., at) in order {
        let cost = |node: &usize| {
            let conflicts = hosted[*node].iter().filter(|other| other.conflicts_with(&pods[at]));
            let members = conflicts.map(|other| &other.domain).collect::<BTreeSet<_>>().len();
            let is_planned = hosted[*node].iter().any(|other| other.shares_machine_with(&pods[at]));
            (members, !is_planned, hosted[*node].iter().map(|other| (other.cores * 1e6) as u64 + 1).sum::<u64>())
        };
        if let Some(node) = candidates(&pods[at]).into_iter().min_by_key(cost) {
            hosted[node].push(&pods[at]);
            assignment[at] = Some(node);
        }
    }
    assignment
}

/// Returns the node whose free CPU covers the smallest fraction of its pods' `need`, with that fraction.
fn tightest(pods: &[Pod], nodes: &Nodes, assignment: &Assignment, need: fn(&Pod) -> f64) -> Option<(usize, f64)> {
    let mut needs: BTreeMap<usize, f64> = BTreeMap::new();
    for (pod, node) in pods.iter().zip(assignment) {
        node.iter().for_each(|node| *needs.entry(*node).or_default() += need(pod));
    }
    // The tolerance absorbs rounding where a node has exactly the CPU that is needed.
    let covered = needs.into_iter().map(|(node, need)| (node, (nodes.all[node].free_cores + 1e-6) / need));
    covered.filter(|(_, fraction)| *fraction < 1.0).min_by(|one, other| one.1.total_cmp(&other.1))
}

fn assess(pods: &[Pod], nodes: &Nodes, assignment: &Assignment) -> Placement {
    let processes = || pods.iter().zip(assignment).filter(|(pod, _)| pod.process.is_some());
    let is_exposed = |(pod, node): &(&Pod, &Option<usize>)| {
        node.is_some() && processes().any(|(other, there)| there == *node && other.conflicts_with(pod))
    };
    let is_first = |(at, pod): &(usize, &Pod)| !pods[..*at].iter().any(|other| other.shares_machine_with(pod));
    Placement {
        machines: pods.iter().enumerate().filter(is_first).filter(|(_, pod)| pod.is_predicted).count(),
        nodes: assignment.iter().flatten().collect::<BTreeSet<_>>().len(),
        throughput: tightest(pods, nodes, assignment, |pod| pod.cores).map_or(1.0, |(_, fraction)| fraction),
        exposed: processes().filter(is_exposed).map(|(pod, _)| pod.cluster.clone()).collect(),
        unplaced: processes().filter(|(_, node)| node.is_none()).filter_map(|(pod, _)| pod.process.clone()).collect(),
        divisor: 1,
    }
}

/// Returns the best assignment. A nearly full node would limit the whole plan, so the tightest nodes are left out one by one.
fn choose(pods: &[Pod], nodes: &Nodes) -> Assignment {
    let mut avoided = Vec::new();
    let mut last = assign(pods, nodes, &avoided);
    let (mut best, mut outcome) = (last.clone(), assess(pods, nodes, &last));
    while let Some((node, _)) = tightest(pods, nodes, &last, |pod| pod.cores).filter(|_| avoided.len() < pods.len()) {
        avoided.push(node);
        last = assign(pods, nodes, &avoided);
        let found = assess(pods, nodes, &last);
        if found.unplaced.len() > outcome.unplaced.len() || !found.exposed.is_subset(&outcome.exposed) {
            break;
        }
        if found.throughput > outcome.throughput {
            (best, outcome) = (last.clone(), found);
        }
    }
    best
}

/// Sets the CPU requests and the node sharing of a deployment for these `nodes`, and returns the expected result.
///
/// The requests stay at the full demand if the cluster adds nodes by itself, because only pending pods make it do so.
pub fn fit(deployment: &mut Deployment, manifest: &Manifest, demand: &Demand, nodes: &Nodes) -> Placement {
    let all = pods(deployment, manifest, demand);
    let assignment = choose(&all, nodes);
    let first_on = |node: &Option<usize>| assignment.iter().position(|other| other.is_some() && other == node);
    let machines = all.iter().zip(&assignment).filter_map(|(pod, node)| {
        Some((pod.process.clone()?, first_on(node).map_or(pod, |first| &all[first]).process.clone()?))
    });
    deployment.machines = machines.collect();
    deployment.has_known_nodes = true;
    let is_schedulable = |divisor: &u32| {
        demand.request(deployment, *divisor);
        let requests = pods(deployment, manifest, demand);
        // An update starts a new gateway before it stops an old one.
        let surge = requests.iter().find(|pod| pod.process.is_none()).map_or(0.0, |gateway| gateway.request);
        let has_room = |node: usize| {
            let hosted = requests.iter().zip(&assignment).filter(|(_, at)| **at == Some(node));
            nodes.all[node].free_cores - hosted.map(|(pod, _)| pod.request).sum::<f64>() + 1e-6 >= surge
        };
        tightest(&requests, nodes, &assignment, |pod| pod.request).is_none() && (0..nodes.all.len()).any(has_room)
    };
    // If nothing fits, the declared requests or other workloads are the cause, which `shortage` reports.
    let divisor = if nodes.can_grow { None } else { DIVISORS.into_iter().find(is_schedulable) }.unwrap_or(1);
    demand.request(deployment, divisor);
    Placement { divisor, ..assess(&all, nodes, &assignment) }
}

/// Returns the placement that the scheduler has chosen for the running pods, or `None` if the cluster cannot be read.
pub fn review(kubectl: &Kubectl, deployment: &Deployment, manifest: &Manifest, demand: &Demand) -> Option<Placement> {
    let nodes = Nodes::read(kubectl, deployment)?;
    let mut running = kubectl.list("pods", &deployment.selector()).ok()?;
    running.retain(|pod| pod["metadata"]["deletionTimestamp"].is_null());
    let mut gateways =
        running.iter().filter(|pod| pod["metadata"]["labels"]["app.kubernetes.io/component"] == "gateway");
    let all = pods(deployment, manifest, demand);
    let node_of = |pod: &Pod| {
        let found = match &pod.process {
            Some(process) => running.iter().find(|it| name_of(it) == pod_name(deployment, process)),
            None => gateways.next(),
        }?;
        nodes.all.iter().position(|node| found["spec"]["nodeName"] == node.name.as_str())
    };
    let assignment = all.iter().map(node_of).collect();
    Some(assess(&all, &nodes, &assignment)).filter(|placement| placement.unplaced.is_empty())
}

#[cfg(test)]
mod tests;
