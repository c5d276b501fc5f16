//! The timers of a shard.

use super::agenda::Message;
use super::call::MethodCall;
use super::waiting::Position;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use suki_runtime::idempotency::hash;

#[derive(Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Timers {
    all: BTreeMap<Position, Message>,
    /// The positions by the hash of the key. The first cancellation builds this index, so other services do not pay for it.
    #[serde(skip)]
    by_key: Option<BTreeSet<(u64, Position)>>,
}

fn owner(call: &MethodCall) -> (&[u8], &str) {
    let parts = call.parts();
    (parts.service, parts.key)
}

fn owner_hash(call: &MethodCall) -> u64 {
    let (service, key) = owner(call);
    hash(hash(0, service), key.as_bytes())
}

impl Timers {
    pub fn all(&self) -> &BTreeMap<Position, Message> {
        &self.all
    }

    /// Gives access for a change of many timers, and discards the index.
    pub fn all_mut(&mut self) -> &mut BTreeMap<Position, Message> {
        self.by_key = None;
        &mut self.all
    }

    pub fn first(&self) -> Option<&Position> {
        self.all.keys().next()
    }

    pub fn insert(&mut self, position: Position, timer: Message) {
        if let Some(index) = &mut self.by_key {
            index.insert((owner_hash(&timer.call), position));
        }
        self.all.insert(position, timer);
    }

    pub fn remove(&mut self, position: Position) -> Option<Message> {
        let timer = self.all.remove(&position)?;
        if let Some(index) = &mut self.by_key {
            index.remove(&(owner_hash(&timer.call), position));
        }
        Some(timer)
    }

    /// Returns the timers that have the service and the key of `call`.
    pub fn of_key(&mut self, call: &MethodCall) -> Vec<Position> {
        let (all, hash) = (&self.all, owner_hash(call));
        let index =
            self.by_key.get_or_insert_with(|| all.iter().map(|(at, timer)| (owner_hash(&timer.call), *at)).collect());
        let similar = index.range((hash, (0, 0))..=(hash, (u64::MAX, u64::MAX))).map(|(_, at)| *at);
        similar.filter(|at| owner(&all[at].call) == owner(call)).collect()
    }
}
