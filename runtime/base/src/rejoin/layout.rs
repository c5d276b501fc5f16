//! The facts about `#[rejoin]` clusters that a plan passes to the runtime.

use crate::{Place, Plan};

/// The way in which the members of a `#[rejoin]` cluster store their state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Storage {
    /// Not at all: each start is a new, empty incarnation.
    #[default]
    None,
    /// `#[durable]`: each turn is synced before its output leaves, and a crash is only a pause.
    Durable,
    /// `#[durable(lazy)]`: logged channels are synced in the background, and a restart is a new generation with earlier state.
    Lazy,
}

/// A `#[rejoin]` cluster. Its [`Role::members`](crate::Role::members) is the number of slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cluster {
    /// The index of its location in [`Plan::roles`]. Helpers are not listed.
    pub role: u16,
    /// The number of slots that are occupied when the service is created.
    pub founders: u32,
    /// Its storage.
    pub storage: Storage,
}

/// The `#[rejoin]` clusters of a plan, and their uses. It is the same in every process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Layout {
    /// The clusters.
    pub clusters: &'static [Cluster],
    /// For each `x.members(c)` where `c` is one of the clusters: the roles of `x` and of `c`.
    pub observers: &'static [(u16, u16)],
    /// The roles that call `Net::ready`.
    pub reporters: &'static [u16],
    /// The channels whose elements a lazy receiver logs.
    pub logged: &'static [u16],
    /// The channels whose elements a lazy sender holds until its log is on disk.
    pub synced: &'static [u16],
}

impl Layout {
    /// The layout of a program without `#[rejoin]`.
    pub const NONE: Layout = Layout { clusters: &[], observers: &[], reporters: &[], logged: &[], synced: &[] };

    /// Returns the `#[rejoin]` cluster that a process runs or helps. Colocated clusters have equal attributes; this is the first.
    pub fn cluster_at(&self, plan: &Plan, place: Place) -> Option<Cluster> {
        let root = plan.root_of(place);
        self.clusters.iter().copied().find(|cluster| plan.roles_at(root).any(|(role, _)| role == cluster.role))
    }

    /// Returns whether a process observes the cluster with this role.
    pub fn observes(&self, plan: &Plan, place: Place, cluster: u16) -> bool {
        plan.roles_at(place).any(|(role, _)| self.observers.contains(&(role, cluster)))
    }

    /// Returns whether a process reports the versions of [`Wanted`](super::Wanted) that it has completed.
    pub fn reports_ready(&self, plan: &Plan, place: Place) -> bool {
        plan.roles_at(place).any(|(role, _)| self.reporters.contains(&role))
    }
}
