//! States with many entries, which can be divided over the parts of a location, and put together again.

use super::loading::Loading;
use super::merge::Duplicates;
use super::sections::Writer;
use super::{KeepError, SectionHeader, restart};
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
    type Entry: Serialize + DeserializeOwned;

    /// Whether two entries with one key can be merged without loss, as when several partitions have had it.
    const IS_SET: bool = false;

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
    fn has_surplus(_entry: &Self::Entry, _may_return: bool) -> bool {
        false
    }

    /// An entry of a join without the elements of one `side`, 0 for the left one; none if nothing remains.
    fn without(entry: Self::Entry, _side: Option<u8>) -> Option<Self::Entry> {
        Some(entry)
    }
}

/// Adds the saved entries that belong to this partition to a `table`, and refuses the state if one of them does not fit.
pub(super) fn load<T: Table>(
    from: &mut Loading,
    title: &SectionHeader,
    table: &mut T,
    share: &dyn Fn(&T::Key) -> Share,
) -> Result<(), KeepError> {
    // A join may store its bags in a map. Every other map has one value per key, which a merge could lose.
    let (own, is_checked) = (from.part, title.op != "join" && from.was_split(title));
    // Only these operators copy one side of their state. Any other copy is whole, and is read from the first partition.
    let has_sides = ["join", "cross_product"].contains(&title.op.as_str());
    let own = own.filter(|_| has_sides || title.copied.is_none());
    let restarted = from.restarted.filter(|_| title.copied.is_none() && title.op != "window");
    let is_edited = title.is_stream() && title.part.is_empty() && !from.has_same_inputs(title);
    let (mut duplicates, mut has_surplus, mut has_foreign) = (Duplicates::default(), false, false);
    let may_collide = title.op != "join" && from.has_other_types(title) && !(T::IS_SET && from.saved_states(title) > 1);
    let mut collisions = 0;
    from.each(title, false, &mut |entry: T::Entry, repeated| {
        let Some(entry) = T::without(entry, repeated).filter(|_| has_sides || repeated.is_none()) else {
            return true;
        };
        has_foreign |= restarted.is_some_and(|own| restart::may_move(share(T::key(&entry)), own, is_edited));
        let own = match own.map(|own| (own, share(T::key(&entry)))) {
            Some((own, Share::Part(part))) if part != own => {
                title.copied.and_then(|side| T::without(entry, Some(1 - side)))
            }
            Some((_, Share::Unknown)) => return false,
            Some(_) | None => Some(entry),
        };
        if let Some(entry) = own {
            if is_checked
                && !T::IS_SET
                && let Some(key) = table.duplicate(&entry)
            {
                duplicates.add(key);
            }
            collisions += u64::from(may_collide && table.duplicate(&entry).is_some());
            has_surplus |= T::has_surplus(&entry, is_edited);
            table.add(entry);
        }
        true
    })?;
    if collisions > 0 {
        from.refuse_lost_entries(title, collisions);
    }
    from.refuse_merge(title, duplicates.conflict("").as_slice());
    if has_surplus {
        from.refuse_surplus(title);
    } else if has_foreign {
        from.refuse_state(title, restart::REDIVIDED.into());
    }
    Ok(())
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
