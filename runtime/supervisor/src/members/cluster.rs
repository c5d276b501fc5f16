//! The fault domains of a plan, grouped by their root process.

use crate::{Manifest, ProcessEntry};
use suki_physical::manifest::Instance;

/// A location with its helpers. A `process` counts as a cluster of one, and colocated locations as one cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// The names of its locations, the largest first. There is at least one.
    pub names: Vec<String>,
    /// The number of slots, or of members without `#[rejoin]`.
    pub slots: u32,
    /// The number of founders, if it is `#[rejoin]`.
    pub founders: Option<u32>,
    /// Whether each of its processes has a folder.
    pub has_disk: bool,
    /// Whether its members report `ready`. Only then does a new member depend on the others.
    pub reports_ready: bool,
    /// The kinds of its processes, the root first.
    kinds: Vec<ProcessEntry>,
}

impl Cluster {
    /// Returns the clusters of a plan. `is_durable` states whether it runs with a data directory.
    pub fn all(manifest: &Manifest, is_durable: bool) -> Vec<Cluster> {
        let first = |kind| Instance { kind, member: 0, part: 0 };
        let cluster = |root| {
            let name = first(root).name();
            let helpers =
                manifest.processes.iter().filter(|kind| *kind != root && manifest.root_of(&first(kind)) == name);
            let mut roles: Vec<_> = manifest
                .roles
                .iter()
                .filter(|role| role.name == role.domain && root.roles.contains(&role.name))
                .collect();
            roles.sort_by_key(|role| std::cmp::Reverse(role.members));
            let names: Vec<String> = roles.iter().map(|role| role.name.clone()).collect();
            Cluster {
                names: if names.is_empty() { vec![root.name.clone()] } else { names },
                slots: root.members,
                founders: root.rejoin.map(|rejoin| rejoin.founders),
                has_disk: root.durable && is_durable,
                reports_ready: root.rejoin.is_some_and(|rejoin| rejoin.reports_ready),
                kinds: [root].into_iter().chain(helpers).cloned().collect(),
            }
        };
        manifest
            .processes
            .iter()
            .filter(|kind| manifest.root_of(&first(kind)) == first(kind).name())
            .map(cluster)
            .collect()
    }

    /// Returns the name under which it is shown.
    pub fn name(&self) -> &str {
        &self.names[0]
    }

    /// Returns whether `name` is one of its locations.
    pub fn is_called(&self, name: &str) -> bool {
        self.names.iter().any(|own| own == name)
    }

    /// Returns `CLUSTER/SLOT`, the name of a member in commands.
    pub fn member(&self, slot: u32) -> String {
        format!("{}/{slot}", self.name())
    }

    /// Returns the name of the root process of a member.
    pub fn root(&self, slot: u32) -> String {
        Instance { kind: &self.kinds[0], member: slot, part: 0 }.name()
    }

    /// Returns the names of all processes of a member, the root first.
    pub fn processes(&self, slot: u32) -> Vec<String> {
        let kinds = self.kinds.iter().filter(|kind| slot < kind.members);
        kinds.flat_map(|kind| (0..kind.parts).map(move |part| Instance { kind, member: slot, part }.name())).collect()
    }
}
