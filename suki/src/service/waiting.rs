//! The effects of a shard that wait for an attempt, and the order in which they start.
//!
//! Each service has its own slots. Half of them are reserved for keys without a running effect, so the hanging effects of one key delay
//! no other key. The indexes find such a key without visiting the backlog of the others, and are not stored.

use super::agenda::Run;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::{BTreeMap, BTreeSet};
use suki_runtime::idempotency::hash;

/// The running effects of a service from which on only keys without one get a slot.
const SHARED_MAX: usize = 32;
/// The running effects of a service, at most.
const RUNNING_MAX: usize = 64;

/// The due time and the number of an effect or a timer.
pub(super) type Position = (u64, u64);
/// The hashes of a service and of one of its keys.
type Owner = (u64, u64);

#[derive(Default)]
pub(super) struct Waiting {
    runs: BTreeMap<Position, Run>,
    by_owner: BTreeSet<(Owner, Position)>,
    /// By service: the first effect of each of its keys, with that key.
    heads: BTreeMap<u64, BTreeMap<Position, u64>>,
}

fn owner(run: &Run) -> Owner {
    let call = run.message.call.parts();
    (hash(0, call.service), hash(0, call.key.as_bytes()))
}

impl Waiting {
    fn indexed(runs: BTreeMap<Position, Run>) -> Self {
        let mut waiting = Waiting::default();
        runs.into_iter().for_each(|(position, run)| waiting.insert(position, run));
        waiting
    }

    pub fn all(&self) -> &BTreeMap<Position, Run> {
        &self.runs
    }

    pub fn insert(&mut self, position: Position, run: Run) {
        self.index(owner(&run), position, true);
        self.runs.insert(position, run);
    }

    pub fn remove(&mut self, position: Position) -> Option<Run> {
        self.runs.remove(&position).inspect(|run| self.index(owner(run), position, false))
    }

    pub fn retain(&mut self, mut retains: impl FnMut(&mut Run) -> bool) {
        self.runs.retain(|_, run| retains(run));
        *self = Waiting::indexed(std::mem::take(&mut self.runs));
    }

    /// Subtracts `by_ms` from all due times.
    pub fn rewind(&mut self, by_ms: u64) {
        for ((due_ms, number), run) in std::mem::take(self).runs {
            self.insert((due_ms.saturating_sub(by_ms), number), run);
        }
    }

    /// Adds an effect to the indexes, or removes it.
    fn index(&mut self, owner @ (service, key): Owner, position: Position, is_added: bool) {
        let head = |all: &BTreeSet<(Owner, Position)>| {
            all.range((owner, (0, 0))..).next().filter(|it| it.0 == owner).map(|it| it.1)
        };
        let heads = self.heads.entry(service).or_default();
        if let Some(old) = head(&self.by_owner) {
            heads.remove(&old);
        }
        if is_added {
            self.by_owner.insert((owner, position));
        } else {
            self.by_owner.remove(&(owner, position));
        }
        heads.extend(head(&self.by_owner).map(|new| (new, key)));
    }

    /// Returns the first effect that is due later than `now_ms`.
    pub fn first_after(&self, now_ms: u64) -> Option<&Position> {
        self.runs.range((now_ms.checked_add(1)?, 0)..).next().map(|(position, _)| position)
    }

    /// Returns the first effect that is due, and may start beside the `running` ones.
    pub fn next<'a>(&self, running: impl ExactSizeIterator<Item = &'a Run>, now_ms: u64) -> Option<Position> {
        let first = self.runs.keys().next().filter(|(due_ms, _)| *due_ms <= now_ms)?;
        if running.len() < SHARED_MAX {
            return Some(*first);
        }
        let running: Vec<Owner> = running.map(owner).collect();
        let firsts = self.heads.iter().filter_map(|(service, heads)| {
            let count = running.iter().filter(|(of, _)| of == service).count();
            let mut due = heads.iter().take_while(|((due_ms, _), _)| *due_ms <= now_ms && count < RUNNING_MAX);
            due.find(|(_, key)| count < SHARED_MAX || !running.contains(&(*service, **key)))
                .map(|(position, _)| *position)
        });
        firsts.min()
    }
}

impl Serialize for Waiting {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.runs.serialize(to)
    }
}

impl<'de> Deserialize<'de> for Waiting {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        BTreeMap::deserialize(from).map(Waiting::indexed)
    }
}
