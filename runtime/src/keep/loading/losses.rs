//! Finds what the new types of a state would lose of its stored entries.

use crate::keep::verbatim::{decoded, encoded};
use crate::msgpack::{self, Change, Field};
use crate::wire::named::Verbatim;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

/// The losses of all entries so far.
#[derive(Default)]
pub(super) struct Losses {
    /// The number of entries of maps and sets whose keys have become equal.
    pub entries: u64,
    /// The number of values of each field that is no longer read.
    pub fields: BTreeMap<Field, u64>,
    /// The first changed value of each field, with the number of all its changed values.
    pub changes: BTreeMap<Option<&'static str>, Change>,
}

/// Decodes an entry, and adds to the `losses` if they are asked for.
pub(super) fn checked<T: Serialize + DeserializeOwned>(
    input: &mut msgpack::Input<'_>,
    losses: &mut Option<Losses>,
) -> Result<T, msgpack::Error> {
    let Some(losses) = losses else { return msgpack::decode(input) };
    let stored: Verbatim = msgpack::decode(input)?;
    let (entry, seen) = msgpack::observe(&[], || decoded::<T>(&stored));
    let entry = entry?;
    if seen.is_self_checked {
        return Ok(entry);
    }
    let recoded = encoded(&entry)?;
    if recoded != stored {
        losses.add([&stored, &recoded], seen, &msgpack::observe(&[], || decoded::<T>(&recoded)).1)?;
    }
    Ok(entry)
}

impl Losses {
    /// Compares the stored and the new encoding of an entry, given what was `seen` and `retained` in decoding them.
    fn add(
        &mut self,
        [stored, recoded]: [&Verbatim; 2],
        mut seen: msgpack::Observations,
        retained: &msgpack::Observations,
    ) -> Result<(), msgpack::Error> {
        self.entries += seen.entries.saturating_sub(retained.entries);
        seen.forget_fields_of(retained);
        for change in msgpack::changes(&stored.0, &recoded.0, &seen)? {
            let count = change.count;
            self.changes.entry(change.field).and_modify(|known| known.count += count).or_insert(change);
        }
        seen.unknown_fields.into_iter().for_each(|(field, count)| *self.fields.entry(field).or_default() += count);
        Ok(())
    }
}
