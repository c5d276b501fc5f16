//! The replicated log of a program of services, as snapshots show it.
//!
//! A call is acknowledged once the acceptors have it on disk. Replicas store its effect later, so after a crash they apply it again,
//! and another version of the code would compute another result. The types here are the parts of those in `std::replicated` that
//! reveal such calls, whatever the types of the services.

use crate::msgpack;
use crate::stored::KeepError;
use crate::stored::sections::Saved;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use std::collections::BTreeMap;

/// The names of the streams with the states of acceptors and replicas.
const ACCEPTORS: &str = "answers_scan";
/// The name of the state of the replicas.
pub const REPLICAS: &str = "effects_scan";

#[derive(Deserialize)]
struct Acceptor {
    entries: BTreeMap<u64, Accept>,
}

#[derive(Deserialize)]
struct Accept {
    command: Option<Command>,
}

#[derive(Deserialize)]
struct Command {
    request: Option<IgnoredAny>,
    era: u64,
}

#[derive(Deserialize)]
struct Replica {
    store: Position,
    waiting: BTreeMap<u64, Option<Command>>,
    image: Option<Image>,
}

#[derive(Deserialize)]
struct Image {
    next: u64,
}

/// A replica applies no command below the slot `next`, and none from before the ballot `era`.
#[derive(Clone, Copy, Default, Deserialize)]
struct Position {
    next: u64,
    era: u64,
}

/// Passes each shard of a `stream` in the snapshot to `visit`.
pub fn each_shard<T: DeserializeOwned>(
    file: &mut Saved,
    stream: &str,
    mut visit: impl FnMut(u32, T),
) -> Result<(), KeepError> {
    let Some(at) = file.find(|title| title.name == stream && title.part.is_empty()) else { return Ok(()) };
    file.each(at, &mut |input| msgpack::decode(input).map(|(shard, state)| visit(shard, state)))
}

/// The calls and the positions of the replicas in a set of snapshots.
#[derive(Default)]
pub struct ServiceLog {
    /// By shard and slot: the highest era of a call.
    calls: BTreeMap<(u32, u64), u64>,
    /// By member and shard.
    replicas: BTreeMap<u32, BTreeMap<u32, Position>>,
}

impl ServiceLog {
    /// Adds the snapshot of one process of a member.
    pub fn read(&mut self, member: u32, file: &mut Saved) -> Result<(), KeepError> {
        let mut add = |shard, slot, era: Option<u64>| {
            let highest = era.max(self.calls.get(&(shard, slot)).copied());
            self.calls.extend(highest.map(|era| ((shard, slot), era)));
        };
        let era = |command: Option<Command>| command.filter(|it| it.request.is_some()).map(|it| it.era);
        each_shard(file, ACCEPTORS, |shard, Acceptor { entries }| {
            entries.into_iter().for_each(|(slot, accept)| add(shard, slot, era(accept.command)));
        })?;
        let positions = self.replicas.entry(member).or_default();
        each_shard(file, REPLICAS, |shard, Replica { store, waiting, image }| {
            positions.insert(shard, store);
            waiting.into_iter().for_each(|(slot, command)| add(shard, slot, era(command)));
            // An encoded copy of the state is not migrated, so no replica may need it any more.
            image.into_iter().for_each(|image| add(shard, image.next.saturating_sub(1), Some(u64::MAX)));
        })
    }

    /// Returns whether there is a call that a replica outside of these snapshots might still apply.
    pub fn has_calls(&self) -> bool {
        !self.calls.is_empty()
    }

    /// Returns the number of calls that a replica has applied, and that one which lags behind could still obtain.
    pub fn retained(&self) -> usize {
        let is_applied = |(shard, slot): &&(u32, u64)| {
            self.replicas.values().filter_map(|positions| positions.get(shard)).any(|position| *slot < position.next)
        };
        self.calls.keys().filter(is_applied).count()
    }

    /// Returns the members that may still apply calls, each with the number of these.
    pub fn unapplied(&self) -> BTreeMap<u32, usize> {
        let counts = self.replicas.iter().map(|(member, positions)| {
            let pending = self.calls.iter().filter(|((shard, slot), era)| {
                let position = positions.get(shard).copied().unwrap_or_default();
                *slot >= position.next && **era >= position.era
            });
            (*member, pending.count())
        });
        counts.filter(|(_, count)| *count > 0).collect()
    }
}
