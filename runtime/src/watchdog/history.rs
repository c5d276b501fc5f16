//! The knowledge of a process about the writes that have returned at its member, and so may have been acknowledged.
//!
//! A replica answers before its own log is synced, so a crash or a lost disk can hide a return. A process therefore vouches only for the
//! commands that were accepted after its start, and after the last change of members, which may have removed a witness. The watchdog
//! passes the history on to the next start.

use crate::clock::TOLERANCE_MS;
use serde::{Deserialize, Serialize};

/// The fate of a write at one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fate {
    /// It has returned or panicked.
    Ended,
    /// It has never ended, and was accepted under this version of the membership.
    Unfinished(u64),
    /// It may have ended in an earlier process, or at a former member.
    Unknown,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct History {
    /// It is complete for the commands that were accepted after this time.
    since_ms: Option<u64>,
    /// The version of the membership.
    version: Option<u64>,
    /// By shard: the highest position of a write that has ended.
    ended: [u64; 32],
}

impl History {
    /// Returns the history of a founder at its first start.
    pub fn complete() -> Self {
        History { since_ms: Some(0), ..History::default() }
    }

    /// Takes the version of the membership, and the agreed time if that is known.
    pub fn follow(&mut self, version: u64, now_ms: Option<u64>) {
        if self.version.replace(version).is_some_and(|known| known != version) {
            self.since_ms = None;
        }
        // The time of this node and that of the leader may be off in opposite directions.
        self.since_ms = self.since_ms.or(now_ms.map(|now_ms| now_ms + 2 * TOLERANCE_MS));
    }

    #[inline]
    pub fn end(&mut self, shard: u8, position: u64) {
        let ended = &mut self.ended[usize::from(shard)];
        *ended = position.max(*ended);
    }

    pub fn fate(&self, shard: u8, position: u64, accepted_ms: u64) -> Fate {
        match self.since_ms.zip(self.version) {
            _ if position <= self.ended[usize::from(shard)] => Fate::Ended,
            Some((since_ms, version)) if since_ms < accepted_ms => Fate::Unfinished(version),
            _ => Fate::Unknown,
        }
    }
}
