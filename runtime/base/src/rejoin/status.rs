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
    /// The reason why `/ready` fails, if it does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<Obstacle>,
}

/// The reason why a process is not ready. If several apply, the first one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the messages document the variants")]
pub enum Obstacle {
    #[error("a write to its disk does not complete")]
    Stalled,
    #[error("it is catching up, or has no contact with a majority")]
    Behind,
    #[error("it is stopping, or lacks a peer that it needs")]
    Disconnected,
}

impl MembersStatus {
    /// Returns whether the process has completed `version`, and is still caught up and able to sync.
    ///
    /// The caller judges its connections, because only it knows which peers are lost.
    pub fn is_ready(&self, version: u64) -> bool {
        self.has_completed(version) && matches!(self.obstacle, None | Some(Obstacle::Disconnected))
    }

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
