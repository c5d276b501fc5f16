//! Events with many keys, which would take quadratic work if each key had a visit of its own.
//!
//! Such an event goes to the partition of its first missing key, and locks all of its keys that are free there. Without conflicts it
//! visits each partition once. It waits only for its first missing key, and releases all later ones before it does, so the order of the
//! keys still excludes deadlock. It never releases an earlier one, so each visit makes progress.

use super::encodings::{Encodings, decoded};
use super::{Key, KeyLocks, Message, Program, Visit};
use crate::unique_ids::Partition;
use std::collections::BTreeMap;

/// The largest number of keys that an event locks one by one. It is part of the protocol, so `suki_ir::locks` has it too.
pub(super) const FEW_KEYS_MAX: usize = 8;

/// The copied values of each locked key, by the position of that key.
type Copies = BTreeMap<usize, Encodings>;

impl<E> Visit<E> {
    fn with_copies(event: E, keys: &[Key<'_>], copies: &Copies) -> Self {
        let held = copies.keys().enumerate().take_while(|(rank, position)| rank == *position).count();
        let mut encodings = Encodings::starting_with(keys[held].encoding());
        for (position, values) in copies {
            if *position > held {
                encodings.push(Some(position));
            }
            values.iter().for_each(|value| encodings.push_bytes(value));
        }
        Visit { event, held, encodings }
    }

    fn copies(&self, keys: &[Key<'_>]) -> Copies {
        let (mut first, mut rest, mut copies) = (0..self.held, self.encodings.iter().skip(1), Copies::new());
        while let Some(position) = first.next().or_else(|| rest.next().flatten().map(decoded)) {
            let values = copies.entry(position).or_default();
            rest.by_ref().take(keys[position].entries().count()).for_each(|value| values.push_bytes(value));
        }
        copies
    }
}

impl<E> KeyLocks<E> {
    /// Handles an event at the `partition` of its first missing key.
    pub(super) fn arrive_with_many<S, U>(
        &mut self,
        program: &mut Program<'_, S, E, U>,
        visit: Visit<E>,
        keys: &[Key<'_>],
        partition: Partition,
    ) {
        let (mut copies, next, mut releases) =
            (visit.copies(keys), keys[visit.held].encoding(), BTreeMap::<_, Vec<_>>::new());
        let mut release = |key: Encodings| releases.entry(partition.owner(key.first())).or_default().push(key);
        let here = partition.owner(next);
        let is_free = |key: &[u8]| partition.owner(key) == here && !self.locked.keys.contains(key);
        let free = Vec::from_iter((visit.held..keys.len()).filter(|at| is_free(keys[*at].encoding())));
        if !is_free(next) {
            copies.split_off(&visit.held).keys().for_each(|at| release(Encodings::starting_with(keys[*at].encoding())));
            self.waiting.entry(next.to_vec()).or_default().push_back(Visit::with_copies(visit.event, keys, &copies));
        } else if copies.len() + free.len() == keys.len() {
            let (held, values) = (|| copies.keys().map(|at| keys[*at]), copies.values().flat_map(Encodings::iter));
            self.run(program, visit.event, held, values, |key, _| {
                release(key);
                None
            });
        } else {
            for at in free {
                let values = copies.entry(at).or_default();
                keys[at].entries().for_each(|(table, key)| program.table(table).copy(key, values));
                self.locked.keys.insert(keys[at].encoding().to_vec());
            }
            program.send(Message::Visit(Visit::with_copies(visit.event, keys, &copies), self.locked.last));
        }
        releases.into_values().for_each(|all| program.send(Message::ReleaseAll(all, self.locked.last)));
    }
}
