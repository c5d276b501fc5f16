//! Detection of replicas that differ, in a running service.
//!
//! Each replica hashes a shard when the time of its commands passes a boundary, so all do it after the same call. The boundaries of a
//! larger state are further apart, which bounds the share of time for hashing; a call only compares two numbers. The schedulers
//! exchange the samples without the log, so nothing is written.
//!
//! A node is *outvoted*, and stops, if most of the nodes that it hears share another state. If no state has a majority, all stop after a
//! delay in which a node that is restarting can still break the tie.

use super::call::SHARDS;
use super::digest::Digest;
use serde::{Deserialize, Serialize};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use suki_runtime::log::{Level, Logger};
use suki_runtime::status;

/// The shortest time between two boundaries. Each sample must reach the other nodes meanwhile.
const PERIOD_MS_MIN: u64 = 2_048;
/// Up to this period, a shard may cause only one unit of work in `MS_PER_WORK`.
const PERIOD_MS_SHORT: u64 = 8_192;
const MS_PER_WORK: u64 = 4;
/// The [work](Digest::work) that a shard may cause for each millisecond of a longer period.
const WORK_PER_MS: u64 = 16;

/// The number of calls in a shard, and its time.
type Position = (u64, u64);

/// The hash of a shard at a position.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Sample {
    position: Position,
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
    pub fn advance(&self, now_ms: u64, position: Position, digest: impl FnOnce() -> Digest) {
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
        let short_ms = (self.work.get() * MS_PER_WORK).clamp(PERIOD_MS_MIN, PERIOD_MS_SHORT);
        let period_ms = (self.work.get() / WORK_PER_MS).max(short_ms).next_power_of_two();
        let phase_ms = u64::from(shard) * PERIOD_MS_SHORT / SHARDS as u64;
        let next_ms = (now_ms + phase_ms + 1).next_multiple_of(period_ms) - phase_ms;
        self.boundary_ms.set(Some(self.boundary_ms.get().map_or(next_ms, |known_ms| known_ms.min(next_ms))));
        self.last.get()
    }
}

/// The comparison of a node's samples with those of its peers.
///
/// It measures time in the node's own samples, so neither a pause nor a step of the clock makes a peer seem silent.
#[derive(Default)]
pub(super) struct Comparison {
    now: u64,
    /// The version of the membership.
    version: u64,
    own: BTreeMap<u8, Sample>,
    peers: BTreeMap<u32, Peer>,
    /// The shards in which this node has no majority, each with the time at which it has found that.
    disputed: BTreeMap<u8, u64>,
}

#[derive(Default)]
struct Peer {
    heard: u64,
    samples: BTreeMap<u8, Sample>,
    /// The shards whose last comparable sample has differed.
    differing: BTreeSet<u8>,
    /// The version of the membership at the last difference. In a later one, the slot may have another member.
    differed_in: u64,
}

impl Comparison {
    /// The time, about a minute, after which a silent peer no longer counts. It may have been removed.
    const SILENCE: u64 = 1_500;
    /// The time after a start in which the first samples of all running peers arrive.
    const WARM_UP: u64 = SHARDS as u64;
    /// The time, about 20 s, for which a tie may last. It is less than `SILENCE`, so the nodes that stop first still count.
    const PATIENCE: u64 = 512;

    /// Takes a sample of a `peer`, or of this node if there is none, and reports the result to the runtime.
    #[inline(never)] // `benches/service_checks.sh` finds it by name.
    pub fn report(&mut self, shard: u8, peer: Option<u32>, sample: Sample, version: u64) {
        self.version = version;
        if self.add(shard, peer, sample) {
            status::outvoted();
        }
        status::diverged(self.diverged_shards(), self.differing_slots());
    }

    /// Returns the members whose samples have arrived lately.
    pub fn peers(&self) -> impl Iterator<Item = u32> {
        self.peers.keys().copied()
    }

    /// Stores a sample. Returns whether the sample shows that this node is outvoted.
    fn add(&mut self, shard: u8, from: Option<u32>, sample: Sample) -> bool {
        if let Some(from) = from {
            let peer = self.peers.entry(from).or_default();
            peer.heard = self.now;
            peer.samples.insert(shard, sample);
        } else {
            self.now += 1;
            self.peers.retain(|_, peer| self.now < peer.heard + Self::SILENCE);
        }
        let is_new = from.is_some() || self.own.insert(shard, sample) != Some(sample);
        let differs = is_new && self.compare(shard, from);
        let (nodes, opponents) = (1 + self.peers.len(), self.peers.values().filter(|it| it.differing.contains(&shard)));
        let others: Vec<&Sample> = opponents.filter_map(|peer| peer.samples.get(&shard)).collect();
        if 2 * others.len() < nodes {
            self.disputed.remove(&shard);
        } else if differs {
            // A peer that has stopped must not tip the balance when another one falls silent, so only news begins a dispute.
            self.disputed.entry(shard).or_insert(self.now);
        }
        let has_winner = others.iter().any(|one| 2 * others.iter().filter(|other| *other == one).count() > nodes);
        let deadline = |since: &u64| if has_winner { Self::WARM_UP } else { since + Self::PATIENCE };
        self.disputed.get(&shard).is_some_and(|since| self.now >= deadline(since))
    }

    /// Compares a shard with that of one peer, or of all, and logs new differences. Returns whether there is a difference.
    fn compare(&mut self, shard: u8, from: Option<u32>) -> bool {
        let Some(own) = self.own.get(&shard) else { return false };
        let mut differs = false;
        for (member, peer) in self.peers.iter_mut().filter(|(member, _)| from.is_none_or(|from| from == **member)) {
            let Some(theirs) = peer.samples.get(&shard).filter(|it| it.position == own.position) else { continue };
            differs |= theirs != own;
            if theirs == own {
                peer.differing.remove(&shard);
                continue;
            }
            peer.differed_in = self.version;
            if peer.differing.insert(shard) {
                let why = format!(
                    "shard {shard} has different states after {} calls, so a method is not deterministic. `state` prints each replica",
                    own.position.0
                );
                Logger::here().line(Level::Warn, "diverged", &[("peer", &format!("nodes/{member}")), ("why", &why)]);
            }
        }
        differs
    }

    /// Returns the slots, as bits, whose current members are known to differ from this node.
    fn differing_slots(&self) -> u32 {
        let known = self.peers.iter().filter(|(_, it)| !it.differing.is_empty() && it.differed_in == self.version);
        known.fold(0, |bits, (slot, _)| bits | 1u32.unbounded_shl(*slot))
    }

    /// Returns the number of shards that differ from those of some peer.
    fn diverged_shards(&self) -> usize {
        self.peers.values().flat_map(|peer| &peer.differing).collect::<BTreeSet<_>>().len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Applies a call in each millisecond, while a scheduler asks every `poll_ms`. Returns the positions that are hashed.
    fn sampled(work: u64, poll_ms: u64) -> Vec<u64> {
        let (sampler, mut positions) = (Sampler::default(), Vec::new());
        for now_ms in 1..140_000 {
            sampler.advance(now_ms, (now_ms, 0), || {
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
        assert_eq!(sampled(1, 1_300), sampled(1, 1_700));
        assert_eq!([1, 2_000].map(|work| sampled(work, 1_300).len()), [68, 18]);
        assert_eq!(sampled(1_000_000, 1_300), [2_048, 65_536, 131_072]);
        assert!(sampled(1, u64::MAX).is_empty(), "a replay has no scheduler");
    }

    #[test]
    fn only_samples_of_one_position_begin_or_end_a_difference() {
        let mut comparison = Comparison::default();
        let samples = [(None, 1, 1), (Some(1), 2, 2), (Some(1), 1, 2), (Some(1), 2, 3), (None, 2, 3), (Some(1), 2, 3)];
        let counts = samples.map(|(peer, position, hash)| {
            comparison.add(0, peer, Sample { position: (position, 0), hash });
            comparison.diverged_shards()
        });
        assert_eq!(counts, [0, 0, 1, 1, 0, 0]);
    }

    #[test]
    fn a_slot_differs_from_its_first_other_sample_until_its_member_may_have_changed() {
        let mut comparison = Comparison::default();
        let samples = [(None, 1, 0), (Some(2), 2, 0), (None, 1, 1), (Some(2), 2, 1), (Some(2), 1, 1)];
        let slots = samples.map(|(peer, hash, version)| {
            comparison.report(0, peer, Sample { position: (1, 0), hash }, version);
            comparison.differing_slots()
        });
        assert_eq!(slots, [0, 0b100, 0, 0b100, 0]);
    }

    /// Returns the nodes that stop if they have these `hashes`, and each sends its sample so many `times`.
    fn outvoted(hashes: &[u64], times: u64) -> Vec<usize> {
        let stops = |me: &usize| {
            let mut comparison = Comparison::default();
            (0..times).flat_map(|_| hashes.iter().enumerate()).any(|(from, &hash)| {
                comparison.add(0, (from != *me).then_some(from as u32), Sample { position: (1, 0), hash })
            })
        };
        (0..hashes.len()).filter(stops).collect()
    }

    #[test]
    fn only_the_nodes_of_a_majority_continue() {
        for times in [Comparison::WARM_UP + 1, 2 * Comparison::SILENCE] {
            assert!(outvoted(&[1, 1, 1], times).is_empty());
            assert_eq!(outvoted(&[2, 1, 1], times), [0]);
            assert_eq!(outvoted(&[1, 1, 2], times), [2]);
            assert_eq!(outvoted(&[2, 2, 1, 1, 1], times), [0, 1]);
        }
    }

    #[test]
    fn without_a_majority_all_stop_after_a_delay() {
        for hashes in [&[1, 2][..], &[1, 2, 3], &[1, 1, 2, 2]] {
            assert!(outvoted(hashes, Comparison::PATIENCE).is_empty());
            assert_eq!(outvoted(hashes, Comparison::PATIENCE + 1).len(), hashes.len());
        }
    }
}
