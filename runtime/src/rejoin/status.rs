//! The response to `GET /members` on the admin port.

use super::Incarnation;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The view that one process has of the `#[rejoin]` clusters. Only that of a root process covers its whole member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembersStatus {
    /// The version of this format.
    pub format: u32,
    /// The incarnation of its member. A helper has none until it has met its root process.
    pub incarnation: Option<Incarnation>,
    /// The version of [`Wanted`](super::Wanted) that it has read.
    pub wanted: u64,
    /// Whether its location has a `ready` sink.
    pub reports_ready: bool,
    /// The highest version that this incarnation has passed to that sink.
    pub ready: Option<u64>,
    /// By the name of the cluster: its own slot, and the slots with which its member exchanges messages.
    pub clusters: BTreeMap<String, Vec<SlotStatus>>,
}

impl MembersStatus {
    /// Returns whether the process has read `version`, and has completed it if it reports that.
    pub fn has_completed(&self, version: u64) -> bool {
        self.wanted >= version && (!self.reports_ready || self.ready.is_some_and(|ready| ready >= version))
    }
}

/// One slot of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotStatus {
    /// Its index.
    pub slot: u32,
    /// Whether it should be occupied.
    pub is_wanted: bool,
    /// Whether all sessions with it are established.
    pub is_joined: bool,
    /// The last incarnation that has joined.
    pub incarnation: Option<Incarnation>,
}
