//! Detection of replicas that differ, in a running service.
//!
//! Each replica hashes a shard when the time of its commands passes a boundary, so all do it after the same call. The boundaries of a
//! larger state are further apart, which bounds the share of time for hashing; a call only compares two numbers. The schedulers
//! exchange the samples without the log, so nothing is written.

use super::call::SHARDS;
use super::digest::Digest;
use serde::{Deserialize, Serialize};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use suki_runtime::log::{Level, Logger};

/// The shortest time between two boundaries. Each sample must reach the other nodes meanwhile.
const PERIOD_MS_MIN: u64 = 8_192;
/// The [work](Digest::work) that a shard may cause for each millisecond.
const WORK_PER_MS: u64 = 16;

/// The hash of a shard after `position` calls.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Sample {
    position: u64,
    hash: u64,
}

/// The sampling of one shard. It is not replicated, and is idle until a scheduler asks, so a replay hashes nothing.
#[derive(Default)]
pub(super) struct Sampler {
    boundary_ms: Cell<Option<u64>>,
    last: Cell<Option<Sample>>,
    work: Cell<u64>,
}

impl Sampler {
    /// Takes a sample if `now_ms` has passed the boundary, and the shard has changed.
    #[inline]
    pub fn advance(&self, now_ms: u64, position: u64, digest: impl FnOnce() -> Digest) {
        if self.boundary_ms.get().is_some_and(|boundary_ms| boundary_ms <= now_ms) {
            self.boundary_ms.set(None);
            if self.last.get().is_none_or(|last| last.position != position) {
                let Digest { hash, work } = digest();
                self.last.set(Some(Sample { position, hash }));
                self.work.set(work);
            }
        }
    }

    /// Sets the next boundary, and returns the last sample.
    pub fn request(&self, shard: u8, now_ms: u64) -> Option<Sample> {
        // Periods are powers of two, so replicas whose sizes differ still share boundaries. Shards take turns, to keep pauses short.
        let period_ms = (self.work.get() / WORK_PER_MS).max(PERIOD_MS_MIN).next_power_of_two();
        let phase_ms = u64::from(shard) * PERIOD_MS_MIN / SHARDS as u64;
        let next_ms = (now_ms + phase_ms + 1).next_multiple_of(period_ms) - phase_ms;
        self.boundary_ms.set(Some(self.boundary_ms.get().map_or(next_ms, |known_ms| known_ms.min(next_ms))));
        self.last.get()
    }
}

/// The comparison of a node's samples with those of its peers.
#[derive(Default)]
pub(super) struct Comparison {
    own: BTreeMap<u8, Sample>,
    /// The shards and peers whose last comparable sample has differed, each with the time of its last sample of any position.
    differing: BTreeMap<(u8, u32), u64>,
}

impl Comparison {
    /// The time after which a silent peer, which may have been removed, no longer counts.
    const SILENCE_MS: u64 = 60_000;

    /// Takes a sample of a `peer`, or of this node if there is none, and logs a new difference.
    pub fn add(&mut self, shard: u8, peer: Option<u32>, sample: Sample, now_ms: u64) {
        let Some(peer) = peer else {
            self.own.insert(shard, sample);
            return self.differing.retain(|_, heard_ms| now_ms < *heard_ms + Self::SILENCE_MS);
        };
        let has_differed = self.differing.remove(&(shard, peer)).is_some();
        let own = self.own.get(&shard).filter(|own| own.position == sample.position);
        if own.map_or(has_differed, |own| *own != sample) {
            self.differing.insert((shard, peer), now_ms);
            if !has_differed {
                let why = format!(
                    "shard {shard} has different states after {} calls, so a method is not deterministic. `state` prints each replica",
                    sample.position
                );
                Logger::here().line(Level::Warn, "diverged", &[("peer", &format!("nodes/{peer}")), ("why", &why)]);
            }
        }
    }

    /// Returns the number of shards that differ from those of some peer.
    pub fn diverged_shards(&self) -> usize {
        self.differing.keys().map(|(shard, _)| shard).collect::<BTreeSet<_>>().len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Applies a call in each millisecond, while a scheduler asks every `poll_ms`. Returns the positions that are hashed.
    fn sampled(work: u64, poll_ms: u64) -> Vec<u64> {
        let (sampler, mut positions) = (Sampler::default(), Vec::new());
        for now_ms in 1..140_000 {
            sampler.advance(now_ms, now_ms, || {
                positions.push(now_ms);
                Digest { hash: 0, work }
            });
            if now_ms % poll_ms == 0 {
                sampler.request(0, now_ms);
            }
        }
        positions
    }

    #[test]
    fn busy_replicas_sample_the_same_positions_and_large_states_less_often() {
        assert_eq!(sampled(1, 2_500), sampled(1, 3_100));
        assert_eq!(sampled(1, 2_500).len(), 17);
        assert_eq!(sampled(1_000_000, 2_500), [8_192, 65_536, 131_072]);
        assert!(sampled(1, u64::MAX).is_empty(), "a replay has no scheduler");
    }

    #[test]
    fn only_samples_of_one_position_begin_or_end_a_difference() {
        let mut comparison = Comparison::default();
        let samples = [(None, 1, 1), (Some(1), 2, 2), (Some(1), 1, 2), (Some(1), 2, 3), (None, 2, 3), (Some(1), 2, 3)];
        let counts = samples.map(|(peer, position, hash)| {
            comparison.add(0, peer, Sample { position, hash }, 0);
            comparison.diverged_shards()
        });
        assert_eq!(counts, [0, 0, 1, 1, 1, 0]);
    }
}
