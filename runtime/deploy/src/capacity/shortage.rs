//! Finds the pods that the present nodes cannot run, wherever the scheduler puts the others.
//!
//! Each check is a necessary condition, so a shortage is certain. Pods that pass all checks may still fail to fit together.

use crate::nodes::{Node, Nodes, requested_cores, requested_mib};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use suki_codegen::Manifest;
use suki_codegen::deploy::{Apart, Deployment, FaultDomain, ROOT_LABEL};

/// Absorbs rounding where a node has exactly what is requested.
const TOLERANCE: f64 = 1e-6;

/// An amount of CPU and memory.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Resources {
    /// The CPU, in cores.
    pub cores: f64,
    /// The memory, in MiB.
    pub mib: f64,
}

impl Resources {
    fn requested(spec: &Value) -> Self {
        Resources { cores: requested_cores(spec), mib: requested_mib(spec) }
    }

    fn free(node: &Node) -> Self {
        Resources { cores: node.free_cores, mib: node.free_mib }
    }

    fn plus(self, other: Self) -> Self {
        Resources { cores: self.cores + other.cores, mib: self.mib + other.mib }
    }

    /// Returns how many pods with this `request` fit.
    fn room_for(self, request: Self) -> u32 {
        ((self.cores + TOLERANCE) / request.cores).min((self.mib + TOLERANCE) / request.mib) as u32
    }
}

impl fmt::Display for Resources {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        let cores = (self.cores * 1e3).round() / 1e3;
        write!(out, "{cores} {}", if cores == 1.0 { "core" } else { "cores" })?;
        if self.mib.is_finite() { write!(out, " and {:.0} MiB", self.mib) } else { Ok(()) }
    }
}

/// The reason why members cannot be scheduled.
#[derive(Clone, Debug, PartialEq)]
#[allow(missing_docs, reason = "the variants document their fields")]
pub enum Cause {
    /// The nodes have room for only so many `pods` of this `kind` of process. `largest` is free on the node with the most CPU.
    Room { kind: String, request: Resources, pods: u32, largest: Resources },
    /// Each member needs its own fault domain, and only this many can run one.
    Domains(u32),
    /// A member must share a zone with its helpers, and no zone has nodes for all of them.
    NoZone,
}

/// The members of one location that cannot be scheduled.
#[derive(Clone, Debug, PartialEq)]
pub struct Shortage {
    /// The location, as in the label of its pods.
    pub cluster: String,
    /// The number of its members.
    pub members: u32,
    /// The number of members of which a pod gets no node.
    pub unscheduled: u32,
    /// The tightest limit.
    pub cause: Cause,
}

/// Returns the locations that lack nodes for some members. Disregards those whose machine type or region no node has.
pub fn shortages(deployment: &Deployment, manifest: &Manifest, nodes: &Nodes) -> Vec<Shortage> {
    let mut clusters: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for (it, set) in deployment.instances(manifest).zip(deployment.sets(manifest)) {
        let template = &set["spec"]["template"];
        if it.member == 0 && it.part == 0 {
            let cluster = template["metadata"]["labels"][ROOT_LABEL].as_str().unwrap_or_default();
            clusters.entry(cluster.into()).or_default().push((it.kind, template["spec"].clone()));
        }
    }
    let shortages = clusters.into_iter().filter_map(|(cluster, kinds)| {
        let members = kinds.iter().map(|(kind, _)| kind.founders()).max()?;
        let (mut limits, mut hosts) = (Vec::new(), Vec::new());
        for (kind, spec) in &kinds {
            let request = Resources::requested(spec);
            let mut eligible: Vec<&Node> =
                nodes.all.iter().filter(|node| node.matches(&spec["nodeSelector"])).collect();
            let largest = Resources::free(eligible.first()?);
            let room = |node: &Node| Resources::free(node).room_for(request);
            let pods = eligible.iter().map(|node| room(node)).fold(0, u32::saturating_add);
            limits.push((pods / kind.parts.max(1), Cause::Room { kind: kind.name.clone(), request, pods, largest }));
            eligible.retain(|node| room(node) > 0);
            hosts.push(eligible);
        }
        limits.extend(domain_limit(deployment, &hosts, kinds.iter().map(|(kind, _)| kind.parts).sum::<u32>() > 1));
        let (scheduled, cause) = limits.into_iter().min_by_key(|(scheduled, _)| *scheduled)?;
        (scheduled < members).then(|| Shortage { cluster, members, unscheduled: members - scheduled, cause })
    });
    shortages.collect()
}

/// Returns the number of members that the required affinities allow, given the nodes that can run each of a member's processes.
fn domain_limit(deployment: &Deployment, hosts: &[Vec<&Node>], has_helpers: bool) -> Option<(u32, Cause)> {
    let zone = |node: &&Node| node.labels[FaultDomain::Zone.topology_key()].as_str().map(str::to_string);
    let count = match deployment.domain {
        FaultDomain::Node => hosts.iter().map(Vec::len).min()?,
        // Anti-affinity does not apply to a node without the label, whereas affinity excludes it.
        FaultDomain::Zone if !has_helpers && hosts.iter().flatten().any(|node| zone(node).is_none()) => return None,
        FaultDomain::Zone => {
            let zones = hosts.iter().map(|nodes| nodes.iter().filter_map(zone).collect::<BTreeSet<_>>());
            match zones.reduce(|one, other| &one & &other)?.len() {
                0 => return Some((0, Cause::NoZone)),
                count => count,
            }
        }
    };
    let count = u32::try_from(count).ok()?;
    (deployment.apart == Apart::Required).then_some((count, Cause::Domains(count)))
}

/// Returns the sum of all processes' requests and the sum of the free resources, if the former exceeds the latter.
pub fn excess(deployment: &Deployment, manifest: &Manifest, nodes: &Nodes) -> Option<(Resources, Resources)> {
    let sets = deployment.sets(manifest);
    let requests = sets.iter().map(|set| Resources::requested(&set["spec"]["template"]["spec"]));
    let requested = requests.fold(Resources::default(), Resources::plus);
    let free = nodes.all.iter().map(Resources::free).fold(Resources::default(), Resources::plus);
    (free.room_for(requested) == 0).then_some((requested, free))
}
