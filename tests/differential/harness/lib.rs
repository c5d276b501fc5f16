//! The library that compiled cases link: it runs a source and its plans, and compares what they do.
//!
//! `rustc.rs` compiles this crate once, with optimization. Its generic functions only erase types, so that a case adds
//! little code of its own. It shares no code with the back ends.

mod dataflow;
mod random;
mod split;
mod stream;

pub use dataflow::{Graph, Hop, Location, Schedule, compare_plans};
pub use random::Random;
pub use split::{compare_split, instances, routing_key};
pub use stream::{Stream, input, source_iter};

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;

/// The number of clients that send requests.
pub const CLIENTS: u32 = 3;

/// The sender of a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ClientId(pub u64);

impl ClientId {
    pub const fn new(number: u64) -> Self {
        Self(number)
    }

    pub const fn number(self) -> u64 {
        self.0
    }
}

/// A member of the cluster `L`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct MemberId<L>(u32, PhantomData<L>);

impl<L> MemberId<L> {
    pub const fn new(index: u32) -> Self {
        Self(index, PhantomData)
    }

    pub const fn index(self) -> u32 {
        self.0
    }
}

/// A type that can be sent. A plan that sends any other type does not compile.
pub trait Wire: Sized {
    /// Returns the value after encoding and decoding.
    fn received(self) -> Self {
        self
    }
}

macro_rules! lossless {
    ($($ty:ty),*) => { $(impl Wire for $ty {})* };
}
lossless!((), bool, char, u8, u16, u32, u64, usize, i8, i16, i32, i64, f32, f64, String, ClientId);

macro_rules! tuples {
    ($(($($name:ident $index:tt),*))*) => {
        $(impl<$($name: Wire),*> Wire for ($($name,)*) {
            fn received(self) -> Self {
                ($(self.$index.received(),)*)
            }
        })*
    };
}
tuples!((A 0) (A 0, B 1) (A 0, B 1, C 2) (A 0, B 1, C 2, D 3) (A 0, B 1, C 2, D 3, E 4));

impl<L> Wire for MemberId<L> {}
impl<const N: usize> Wire for [u64; N] {}
impl Wire for BTreeSet<u64> {}
impl Wire for BTreeMap<u64, u64> {}

impl<T: Wire> Wire for Option<T> {
    fn received(self) -> Self {
        self.map(T::received)
    }
}

impl<T: Wire> Wire for Box<T> {
    fn received(self) -> Self {
        Box::new((*self).received())
    }
}

impl<T: Wire> Wire for Vec<T> {
    fn received(self) -> Self {
        self.into_iter().map(T::received).collect()
    }
}

/// The result of a case. An error starts with the kind of the difference and a colon.
pub type Verdict = Result<(), String>;

/// Runs all cases, and prints one line for each: its seed, a space, and `ok` or the difference.
pub fn run(cases: &[(u64, fn() -> Verdict)]) {
    std::panic::set_hook(Box::new(|_| {}));
    for (seed, case) in cases {
        let verdict = caught(case).unwrap_or_else(|| Err("invalid: the harness panics".into()));
        println!("{seed} {}", verdict.err().as_deref().unwrap_or("ok"));
    }
}

/// Returns the result of `work`, or `None` if it panics.
pub fn caught<T>(work: impl FnOnce() -> T) -> Option<T> {
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(work)).ok()
}

/// Hashes the text of a routing key. As in the back ends, the key's own `Hash` and `Eq` play no role.
fn hash(key: &str, salt: u64) -> u64 {
    key.bytes().fold(salt, |hash, byte| Random::new(hash ^ u64::from(byte)).below(u64::MAX))
}
