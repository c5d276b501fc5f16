//! Process state as snapshots save it: entry by entry and with field names, so that it can be migrated to another version or plan.

mod descriptors;
mod partitioner;
mod scanned;

pub(super) use descriptors::{Descriptors, RoutingMarker};
pub(super) use partitioner::Partitioner;
pub(super) use scanned::Scanned;

use super::data::{Element, Key, State};
use std::any::{Any, type_name};
use std::cell::RefCell;
use std::rc::Rc;
use suki_ir::OperatorId;
use suki_runtime::hashed::HashMap;
use suki_runtime::keep::{KeepError, Parts, Table};
use suki_runtime::op::{Delta, Groups, Join, Keyed, Unique, UniqueJoin, Until};

/// A state that operators share.
pub(super) trait Kept: Any {
    /// What rustc calls its entries.
    fn entry(&self) -> &'static str;

    /// Saves it, or adds what was saved and belongs to this part.
    fn keep(&self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError>;

    /// Replaces it by `initial`, the state of the same operator in a new process.
    fn reset(&self, initial: &dyn Kept);
}

/// Returns the state of the same operator in another process as the type that it has.
pub(super) fn twin<K: Kept>(other: &dyn Kept) -> &K {
    let Some(twin) = (other as &dyn Any).downcast_ref() else {
        unreachable!("an operator has the same type of state in every process")
    };
    twin
}

/// A state with its operator, and which of the operator's states it is: empty for the main one.
pub(super) type Owned = (OperatorId, &'static str, Rc<dyn Kept>);

/// What is [`Kept`] in a `RefCell`.
pub(super) trait Saved: 'static {
    /// What its entries are.
    type Entry;
    /// Which of its operator's states it is.
    const PART: &'static str = "";

    /// See [`Kept::keep`].
    fn keep(&mut self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError>;
}

impl<S: Saved> Kept for RefCell<S> {
    fn entry(&self) -> &'static str {
        type_name::<S::Entry>()
    }

    fn keep(&self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        self.borrow_mut().keep(parts, partitioner)
    }

    fn reset(&self, initial: &dyn Kept) {
        self.swap(twin(initial));
    }
}

/// Keeps a state whose entries are divided by their keys.
pub(super) fn rows<T: Table<Key: Element>>(
    table: &mut T,
    parts: &mut Parts<'_>,
    partitioner: &Partitioner,
) -> Result<(), KeepError> {
    let partitioner = partitioner.resolved(type_name::<T::Key>(), &[]);
    parts.table("", table, &|key| partitioner.of(key))
}

macro_rules! tables {
    ($([$($parameters:tt)*] $table:ty;)*) => {$(
        impl<$($parameters)*> Saved for $table {
            type Entry = <Self as Table>::Entry;

            fn keep(&mut self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
                rows(self, parts, partitioner)
            }
        }
    )*};
}

tables! {
    [T: Element] Vec<T>;
    [T: Key] Unique<T>;
    [T: Key] Delta<T>;
    [K: Key, V: Element] HashMap<K, V>;
    [K: Key, S: State] Keyed<K, S>;
    [K: Key, A: Element] Groups<K, A>;
    [K: Key, L: Element, R: Element] Join<K, L, R>;
    [K: Key, L: Element, R: Element] UniqueJoin<K, L, R>;
}

macro_rules! counters {
    ($($number:ty),*) => {$(
        impl Saved for $number {
            type Entry = Self;

            fn keep(&mut self, parts: &mut Parts<'_>, _: &Partitioner) -> Result<(), KeepError> {
                parts.part("", self)
            }
        }
    )*};
}

counters!(u32, u64);

impl<W: Element + Ord> Saved for Until<W> {
    type Entry = W;
    const PART: &'static str = suki_physical::WATERMARK;

    fn keep(&mut self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        parts.table("", self, &|_| partitioner.of(&()))
    }
}
