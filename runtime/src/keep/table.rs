//! States with many entries, which can be divided over the parts of a location, and put together again.

use super::KeepError;
use super::sections::Writer;
use crate::lattice::{Lattice, grow};
use crate::route::part_of;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Which part of a location an entry belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Share {
    /// This one.
    Part(u32),
    /// Each has a copy.
    All,
    /// Nobody can say.
    Unknown,
}

impl Share {
    /// The part that handles `key`, of so many.
    pub fn of<K: Serialize + ?Sized>(key: &K, parts: u32) -> Share {
        Share::Part(part_of(key, parts))
    }
}

/// A state that is saved entry by entry.
pub trait Table {
    /// What decides to which part an entry belongs.
    type Key;
    /// An entry as it is saved.
    type Entry: DeserializeOwned;

    /// Passes on all entries.
    ///
    /// # Errors
    /// One cannot be written.
    fn save(&self, to: &mut Entries<'_>) -> Result<(), KeepError>;

    /// The key of an entry.
    fn key(entry: &Self::Entry) -> &Self::Key;

    /// Adds an entry.
    fn add(&mut self, entry: Self::Entry);

    /// Returns the key of `entry` as text, if adding the entry would replace another one.
    fn duplicate(&self, _entry: &Self::Entry) -> Option<String> {
        None
    }

    /// Returns whether `entry` has more elements of a join than this table can hold for one key. Those that have matched count only
    /// if their key may return.
    #[doc(hidden)]
    fn has_surplus(_entry: &Self::Entry, _may_return: bool) -> bool {
        false
    }

    /// An entry of a join without the elements of one `side`, 0 for the left one; none if nothing remains.
    fn without(entry: Self::Entry, _side: Option<u8>) -> Option<Self::Entry> {
        Some(entry)
    }
}

/// Takes the entries of a [`Table`].
#[derive(Debug)]
pub struct Entries<'a>(pub(super) &'a mut Writer);

impl Entries<'_> {
    /// Adds one, which is read as a [`Table::Entry`] again.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn add<T: Serialize>(&mut self, entry: &T) -> Result<(), KeepError> {
        self.0.entry(entry)
    }
}

/// The join of all points of a lattice so far: those of several parts are merged.
impl<T: Lattice + Serialize + DeserializeOwned> Table for Option<T> {
    type Key = T;
    type Entry = T;

    fn save(&self, to: &mut Entries<'_>) -> Result<(), KeepError> {
        self.iter().try_for_each(|point| to.add(point))
    }

    fn key(entry: &T) -> &T {
        entry
    }

    fn add(&mut self, entry: T) {
        grow(self, entry);
    }
}
