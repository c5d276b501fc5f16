//! What elements and states have to be.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cell::Cell;
use std::fmt::{self, Debug};
use std::hash::Hash;
use std::ops::Deref;
use std::rc::Rc;
use suki_runtime::MemberId;

/// An element of a stream: a plan may send it to another machine.
pub trait Element: Clone + Debug + Serialize + DeserializeOwned + 'static {}
impl<T: Clone + Debug + Serialize + DeserializeOwned + 'static> Element for T {}

/// An element by which others are found.
pub trait Key: Element + Eq + Hash {}
impl<T: Element + Eq + Hash> Key for T {}

/// What an operator remembers: durable processes save it.
pub trait State: Serialize + DeserializeOwned + 'static {}
impl<T: Serialize + DeserializeOwned + 'static> State for T {}

/// The value of a singleton, as `cross_singleton` gives it to each element: shared, not copied.
#[derive(PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Ref<T> {
    value: Rc<T>,
}

impl<T> Ref<T> {
    /// A reference to a value of its own.
    pub fn new(value: T) -> Self {
        Ref::of(Rc::new(value))
    }

    /// A reference to a shared value.
    pub(super) fn of(value: Rc<T>) -> Self {
        Ref { value }
    }

    /// The shared value.
    pub(super) fn into_shared(self) -> Rc<T> {
        self.value
    }
}

impl<T> Clone for Ref<T> {
    fn clone(&self) -> Self {
        Ref::of(self.value.clone())
    }
}

impl<T> Deref for Ref<T> {
    type Target = T;
    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T: Debug> Debug for Ref<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

impl<T: Serialize> Serialize for Ref<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.value.serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Ref<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(Ref::new)
    }
}

thread_local! {
    static MEMBER: Cell<u32> = const { Cell::new(0) };
}

/// `member` runs on this thread from now on.
pub(super) fn enter(member: u32) {
    MEMBER.set(member);
}

/// In closures: the member that runs.
pub fn self_id<L>() -> MemberId<L> {
    MemberId::new(MEMBER.get())
}
