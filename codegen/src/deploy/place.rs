//! Scheduling rules: which processes share a node or a zone, and which do not.
//!
//! The cost model assumes a machine for each process, so pods avoid each other. Two members of a cluster must not fail with one
//! node, so their pods avoid each other most. The rules are preferences unless the user asks for more, because a volume may bind
//! its pod to a node, and a small cluster must still run the program.

use super::kubernetes::{COMPONENT, Deployment};
use super::names::{LABEL_MAX, host_name};
use crate::manifest::{Instance, Manifest, ProcessEntry};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use suki_ir::region_of_zone;
use suki_physical::assignment::Assignment;

/// The label that identifies the process of a pod.
pub(super) const INSTANCE_LABEL: &str = "suki-opt/instance";
/// The label that all members of a cluster and their helpers share.
pub const ROOT_LABEL: &str = "suki-opt/home";
/// The label that one member and its helpers share: their fault domain.
pub const DOMAIN_LABEL: &str = "suki-opt/family";
/// The label that processes share if they are meant to share a node.
const MACHINE_LABEL: &str = "suki-opt/machine";

/// The weight of separating the members of a cluster: the highest that Kubernetes allows.
const MEMBER_WEIGHT: u32 = 100;
/// The weight of following [`Deployment::machines`], which separates the members too.
const MACHINE_WEIGHT: u32 = 50;
/// The weight of separating processes if the nodes are unknown. The scheduler adds a weight for each pod on a node, and on a small
/// cluster a node with several helpers of the same member must still be better than one with another member.
const SPREAD_WEIGHT: u32 = 10;
/// The weight of a rule that only chooses among free nodes.
const TIE_WEIGHT: u32 = 4;

/// What fails as a whole.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum FaultDomain {
    /// A node.
    #[default]
    Node,
    /// All nodes of a zone.
    Zone,
}

/// Whether members of a cluster may share a fault domain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Apart {
    /// Where there are fewer domains than members.
    #[default]
    Preferred,
    /// Never: what has no domain of its own waits for one.
    Required,
}

impl FaultDomain {
    /// The label by which nodes say which one they are in.
    pub fn topology_key(self) -> &'static str {
        match self {
            FaultDomain::Node => "kubernetes.io/hostname",
            FaultDomain::Zone => "topology.kubernetes.io/zone",
        }
    }
}

/// The label of nodes that are in the region or zone `name`.
pub fn place_label(name: &str) -> &'static str {
    if region_of_zone(name).is_some() { FaultDomain::Zone.topology_key() } else { "topology.kubernetes.io/region" }
}

/// The kind of process that a fault domain is named after: the first that shares a location's fault domain with `kind`, itself or through
/// others.
pub(super) fn root_kind<'a>(manifest: &'a Manifest, kind: &'a str) -> &'a str {
    let domains = |name: &str| -> Vec<&str> {
        let roles = manifest.processes.iter().filter(|one| one.name == name).flat_map(|one| &one.roles);
        let of = |role: &String| manifest.roles.iter().find(|one| one.name == *role).map(|one| one.domain.as_str());
        roles.filter_map(of).collect()
    };
    let mut found = domains(kind);
    loop {
        let related = |name: &str| domains(name).iter().any(|domain| found.contains(domain));
        let all: Vec<&str> =
            manifest.processes.iter().map(|one| one.name.as_str()).filter(|name| related(name)).collect();
        let more: Vec<&str> =
            all.iter().flat_map(|name| domains(name)).filter(|domain| !found.contains(domain)).collect();
        if more.is_empty() {
            return all.first().copied().unwrap_or(kind);
        }
        found.extend(more);
    }
}

/// Returns the process on whose machine `it` runs: itself, unless it is a root process that shares one.
///
/// A root process whose work has all moved to helpers has no machine in the prediction, so it joins its first helper. A plan
/// may also put a working root process on the machine of a partition.
pub fn machine_owner<'a>(manifest: &'a Manifest, it: &Instance<'a>) -> Instance<'a> {
    let is_busy = |kind: &ProcessEntry| {
        manifest.channels.iter().any(|channel| kind.roles.contains(&channel.from) || kind.roles.contains(&channel.to))
    };
    if let Some(host) = manifest.host_of(it) {
        return host;
    }
    if is_busy(it.kind) {
        return *it;
    }
    let root = root_kind(manifest, &it.kind.name);
    let is_helper =
        |kind: &&ProcessEntry| is_busy(kind) && it.member < kind.members && root_kind(manifest, &kind.name) == root;
    manifest.processes.iter().find(is_helper).map_or(*it, |kind| Instance { kind, member: it.member, part: 0 })
}

/// Returns the value of [`INSTANCE_LABEL`] for the process with this name in the membership.
fn instance_label(process: &str) -> String {
    host_name(&process.replace('/', "_"), LABEL_MAX)
}

fn expression(key: &str, operator: &str, values: &[&str]) -> Value {
    json!({ "key": key, "operator": operator, "values": values })
}

/// An affinity or anti-affinity term with its weight. A term without a weight is required.
type Term = (Option<u32>, Value);

fn affinity(near: &[Term], far: &[Term]) -> Value {
    let rules = |terms: &[Term]| {
        let mut rules = json!({});
        for (weight, term) in terms {
            let (key, rule) = match weight {
                None => ("requiredDuringSchedulingIgnoredDuringExecution", term.clone()),
                Some(weight) => (
                    "preferredDuringSchedulingIgnoredDuringExecution",
                    json!({ "weight": weight, "podAffinityTerm": term }),
                ),
            };
            match rules[key].as_array_mut() {
                Some(all) => all.push(rule),
                None => rules[key] = json!([rule]),
            }
        }
        rules
    };
    let kinds = [("podAffinity", near), ("podAntiAffinity", far)].into_iter().filter(|(_, terms)| !terms.is_empty());
    Value::Object(kinds.map(|(kind, terms)| (kind.to_string(), rules(terms))).collect::<Map<_, _>>())
}

impl Deployment {
    /// Returns for each process the first one on its machine, as in [`Self::machines`]. The result is empty unless the plan shares machines.
    pub fn planned_machines(&self, manifest: &Manifest) -> BTreeMap<String, String> {
        let Some(plan) = &self.plan else { return BTreeMap::new() };
        let Assignment { machines } = Assignment::of(&suki_ir::parse(plan).0, manifest);
        machines.iter().flat_map(|it| it.processes.iter().map(|name| (name.clone(), it.processes[0].clone()))).collect()
    }

    /// Returns the labels that the scheduling rules and the disruption budgets select.
    pub(super) fn placement_labels(&self, manifest: &Manifest, it: &Instance) -> [(&'static str, String); 4] {
        let root = root_kind(manifest, &it.kind.name);
        [
            (INSTANCE_LABEL, instance_label(&it.name())),
            (ROOT_LABEL, host_name(root, LABEL_MAX)),
            (DOMAIN_LABEL, host_name(&format!("{root}_{}", it.member), LABEL_MAX)),
            (MACHINE_LABEL, self.machine_label(manifest, it)),
        ]
    }

    fn machine_label(&self, manifest: &Manifest, it: &Instance) -> String {
        let owner = machine_owner(manifest, it).name();
        instance_label(self.machines.get(&owner).unwrap_or(&owner))
    }

    /// Returns a term that selects pods of this deployment.
    fn term(&self, domain: FaultDomain, expressions: &[Value]) -> Value {
        let selector = json!({ "matchLabels": self.labels(&json!({})), "matchExpressions": expressions });
        json!({ "topologyKey": domain.topology_key(), "labelSelector": selector })
    }

    /// Returns the scheduling rules of a process.
    pub(super) fn affinity(&self, manifest: &Manifest, it: &Instance) -> Value {
        let [(_, own), (_, cluster), (_, domain), (_, machine)] = self.placement_labels(manifest, it);
        let root = root_kind(manifest, &it.kind.name);
        let related = || manifest.processes.iter().filter(|kind| root_kind(manifest, &kind.name) == root);
        let members = related().map(|kind| kind.members).max().unwrap_or(1);
        let (mut near, mut far) = (Vec::new(), Vec::new());

        let weight = Some(if self.has_known_nodes { MACHINE_WEIGHT } else { SPREAD_WEIGHT });
        let others = [expression(COMPONENT, "In", &["instance"]), expression(MACHINE_LABEL, "NotIn", &[&machine])];
        far.push((weight, self.term(FaultDomain::Node, &others)));
        if manifest.instances().filter(|other| self.machine_label(manifest, other) == machine).count() > 1 {
            near.push((weight, self.term(FaultDomain::Node, &[expression(MACHINE_LABEL, "In", &[&machine])])));
        }

        let other_members = [expression(ROOT_LABEL, "In", &[&cluster]), expression(DOMAIN_LABEL, "NotIn", &[&domain])];
        if members > 1 {
            let weight = (self.apart == Apart::Preferred).then_some(MEMBER_WEIGHT);
            far.push((weight, self.term(self.domain, &other_members)));
        }
        match self.domain {
            FaultDomain::Zone => {
                if related().map(|kind| kind.parts).sum::<u32>() > 1 {
                    near.push((None, self.term(FaultDomain::Zone, &[expression(DOMAIN_LABEL, "In", &[&domain])])));
                }
                if members > 1 {
                    far.push((Some(MEMBER_WEIGHT), self.term(FaultDomain::Node, &other_members)));
                }
            }
            // Helpers follow their root process to its zone, so that the loss of one zone tends to stop only one member.
            FaultDomain::Node => {
                let roots: Vec<String> =
                    (0..members).map(|member| instance_label(&format!("{root}/{member}/0"))).collect();
                let zone_of = |roots: &[String]| {
                    let roots: Vec<&str> = roots.iter().map(String::as_str).collect();
                    (Some(TIE_WEIGHT), self.term(FaultDomain::Zone, &[expression(INSTANCE_LABEL, "In", &roots)]))
                };
                if !roots.contains(&own) {
                    near.push(zone_of(&[instance_label(&format!("{root}/{}/0", it.member))]));
                } else if members > 1 {
                    far.push(zone_of(&roots));
                }
            }
        }
        affinity(&near, &far)
    }

    /// Returns the scheduling rules of the gateways, which avoid each other first, and then the processes.
    pub(super) fn gateway_affinity(&self) -> Value {
        let avoid = |weight, component| {
            (Some(weight), self.term(FaultDomain::Node, &[expression(COMPONENT, "In", &[component])]))
        };
        affinity(&[], &[avoid(MEMBER_WEIGHT, "gateway"), avoid(TIE_WEIGHT, "instance")])
    }
}
