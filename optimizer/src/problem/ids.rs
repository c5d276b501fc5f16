//! Typed indices, and vectors that accept only one type of index. The wrappers have no cost at run time.

use std::marker::PhantomData;
use std::ops::{Deref, DerefMut, Index, IndexMut, Range};

/// A typed index.
pub trait Id: Copy {
    /// Returns the position in a vector.
    fn index(self) -> usize;
    /// Creates the ID for a position.
    fn new(index: usize) -> Self;
}

macro_rules! ids {
    ($($(#[$doc:meta])* $Name:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $Name(u32);

        impl $Name {
            /// The sentinel for an absent ID.
            pub const NONE: Self = Self(u32::MAX);
        }

        impl Id for $Name {
            #[inline]
            fn index(self) -> usize {
                self.0 as usize
            }

            #[inline]
            fn new(index: usize) -> Self {
                Self(index as u32)
            }
        }
    )*};
}

ids! {
    /// The ID of a site: a stream at one place.
    SiteId;
    /// The ID of a way to fill a site.
    WayId;
    /// The ID of a stream, independent of its place.
    StreamId;
    /// The ID of a location or a helper.
    HostId;
    /// The ID of a [`Slot`](super::Slot).
    SlotId;
    /// The ID of a consumer: a reader of a stream, which pays a share of the stream's cost.
    ConsumerId;
}

/// An iterator over consecutive IDs.
#[derive(Clone, Debug)]
pub struct Ids<I> {
    range: Range<u32>,
    kind: PhantomData<I>,
}

impl<I: Id> Ids<I> {
    /// Creates an iterator over the IDs in `range`.
    pub fn of(range: Range<usize>) -> Self {
        Self { range: range.start as u32..range.end as u32, kind: PhantomData }
    }

    /// Returns the index at which the remaining range starts.
    pub fn start(&self) -> usize {
        self.range.start as usize
    }
}

impl<I: Id> Iterator for Ids<I> {
    type Item = I;

    #[inline]
    fn next(&mut self) -> Option<I> {
        self.range.next().map(|number| I::new(number as usize))
    }

    #[inline]
    fn nth(&mut self, count: usize) -> Option<I> {
        self.range.nth(count).map(|number| I::new(number as usize))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.range.size_hint()
    }
}

impl<I: Id> ExactSizeIterator for Ids<I> {}

/// A vector that is indexed by IDs of the type `I`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdVec<I, T> {
    all: Vec<T>,
    kind: PhantomData<I>,
}

impl<I: Id, T> IdVec<I, T> {
    /// Creates a vector of `count` copies of `value`.
    pub fn filled(value: T, count: usize) -> Self
    where
        T: Clone,
    {
        vec![value; count].into()
    }

    /// Appends a value, and returns its ID.
    pub fn push(&mut self, value: T) -> I {
        self.all.push(value);
        I::new(self.all.len() - 1)
    }

    /// Returns the IDs of all elements.
    pub fn ids(&self) -> Ids<I> {
        Ids::of(0..self.all.len())
    }

    /// Returns all elements with their IDs.
    pub fn entries(&self) -> impl Iterator<Item = (I, &T)> + Clone {
        self.ids().zip(&self.all)
    }

    /// Returns the element for `id`, or `None` if it is out of range, as [`NONE`](SiteId::NONE) is.
    pub fn find(&self, id: I) -> Option<&T> {
        self.all.get(id.index())
    }

    /// Returns the element for `id` mutably, or `None` if it is out of range.
    pub(crate) fn find_mut(&mut self, id: I) -> Option<&mut T> {
        self.all.get_mut(id.index())
    }
}

impl<I, T> Default for IdVec<I, T> {
    fn default() -> Self {
        Vec::new().into()
    }
}

impl<I, T> From<Vec<T>> for IdVec<I, T> {
    fn from(all: Vec<T>) -> Self {
        Self { all, kind: PhantomData }
    }
}

impl<I, T> FromIterator<T> for IdVec<I, T> {
    fn from_iter<A: IntoIterator<Item = T>>(all: A) -> Self {
        all.into_iter().collect::<Vec<T>>().into()
    }
}

impl<I: Id, T> Index<I> for IdVec<I, T> {
    type Output = T;

    #[inline]
    fn index(&self, id: I) -> &T {
        &self.all[id.index()]
    }
}

impl<I: Id, T> IndexMut<I> for IdVec<I, T> {
    #[inline]
    fn index_mut(&mut self, id: I) -> &mut T {
        &mut self.all[id.index()]
    }
}

impl<I, T> Deref for IdVec<I, T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.all
    }
}

impl<I, T> DerefMut for IdVec<I, T> {
    fn deref_mut(&mut self) -> &mut [T] {
        &mut self.all
    }
}

impl<'a, I, T> IntoIterator for &'a IdVec<I, T> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.all.iter()
    }
}
