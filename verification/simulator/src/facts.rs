//! Checks the facts that a program declares of its streams: `#[unique(..)]`, `#[fd(..)]` and `#[agree(..)]`.
//!
//! The simulated code of both back ends calls [`check`] for each element of such a stream. The check is active only during the
//! turns at the level of elements, so a process that replays its log does not seem to repeat elements.

use crate::evidence;
use crate::oracle::{Oracle, Violation};
use crate::program::Claim;
use rustc_hash::FxHashMap;
use serde::Serialize;
use std::cell::RefCell;
use std::collections::hash_map::Entry;
use std::fmt::Debug;
use suki_runtime::wire::{Codec, Wire};

/// A declared fact.
#[derive(Clone, Copy, Debug)]
pub struct Fact {
    number: u32,
    name: &'static str,
    is_unique: bool,
    spans_members: bool,
    spans_restarts: bool,
}

impl Fact {
    /// Describes a fact whose `number` no other fact of the program has.
    ///
    /// If it `is_unique`, no determinant may occur twice. If it `spans_members`, the elements of all processes are compared. If it
    /// `spans_restarts`, so are those of all lives of one process.
    pub const fn new(
        number: u32,
        name: &'static str,
        is_unique: bool,
        spans_members: bool,
        spans_restarts: bool,
    ) -> Self {
        Fact { number, name, is_unique, spans_members, spans_restarts }
    }
}

/// The encodings of an element's determining and determined fields.
pub type Encoded = (Vec<u8>, Vec<u8>);

/// The process whose turn it is.
pub(crate) struct Turn {
    /// Its number, and that of its life. A process that forgets its past begins a new life.
    pub life: (u32, u32),
    /// Its name, if the run is traced. Only then are elements formatted.
    pub name: Option<String>,
}

/// The elements that one fact compares with one another.
#[derive(Debug, PartialEq, Eq, Hash)]
enum Scope {
    /// The number of a [`Fact`], and the life of a process unless the fact spans members.
    Stream(u32, Option<(u32, u32)>),
    /// The fact of a [`Claim`], its channel, its sender unless it spans all, and its receiver.
    Channel(&'static str, u16, Option<u32>, u32),
}

/// The first element with some determinant.
struct First {
    dependent: Vec<u8>,
    description: Option<String>,
}

/// The state of one simulation.
#[derive(Default)]
struct Facts {
    turn: Option<Turn>,
    seen: FxHashMap<(Scope, Vec<u8>), First>,
    violation: Option<Violation>,
}

thread_local! {
    static FACTS: RefCell<Facts> = RefCell::default();
}

impl Facts {
    fn compare(&mut self, fact: &Fact, key: (Scope, Vec<u8>), dependent: Vec<u8>, show: &dyn Fn() -> String) {
        let describe = || Some(format!("at {}: {}", self.turn.as_ref()?.name.as_ref()?, show()));
        match self.seen.entry(key) {
            Entry::Vacant(free) => drop(free.insert(First { dependent, description: describe() })),
            Entry::Occupied(first) if fact.is_unique || first.get().dependent != dependent => {
                let mut why = format!("{} does not hold", fact.name);
                if let (Some(first), Some(second)) = (&first.get().description, describe()) {
                    why = format!("{why}\n  first {first}\n  then  {second}");
                }
                // The description is not shortened, because the elements may differ anywhere.
                self.violation.get_or_insert(Violation { oracle: Oracle::Fact, why });
            }
            Entry::Occupied(_) => {}
        }
    }
}

/// Checks `fact` on one element. `encode` returns its fields, unless they have no encoding, and `show` formats it.
pub fn check(fact: &Fact, encode: &dyn Fn() -> Option<Encoded>, show: &dyn Fn() -> String) {
    FACTS.with_borrow_mut(|facts| {
        let Some(Turn { life: (process, life), .. }) = facts.turn else { return };
        let Some((determinant, dependent)) = encode() else { return };
        evidence::note(|evidence| *evidence.facts.entry(fact.name).or_default() += 1);
        let life = if fact.spans_restarts { 0 } else { life };
        let scope = Scope::Stream(fact.number, (!fact.spans_members).then_some((process, life)));
        facts.compare(fact, (scope, determinant), dependent, show);
    });
}

/// Checks the `claim` of a handwritten [`SimulatedProgram`](crate::SimulatedProgram) about a message from `domain` to an endpoint.
pub(crate) fn check_claim(channel: u16, domain: Option<u32>, to: u32, claim: Claim) -> Result<(), Violation> {
    let Claim { fact, of_all, determinant, dependent } = claim;
    let (scope, name) = (Scope::Channel(fact, channel, domain.filter(|_| !of_all), to), fact);
    FACTS.with_borrow_mut(|facts| {
        let fact = Fact::new(0, name, dependent.is_none(), of_all, true);
        facts.compare(&fact, (scope, determinant), dependent.unwrap_or_default(), &String::new);
    });
    end_turn()
}

/// Activates the checks for one turn.
pub(crate) fn begin_turn(turn: Turn) {
    FACTS.with_borrow_mut(|facts| facts.turn = Some(turn));
}

/// Deactivates the checks, and returns the first violation of the turn.
pub(crate) fn end_turn() -> Result<(), Violation> {
    FACTS.with_borrow_mut(|facts| {
        facts.turn = None;
        facts.violation.take().map_or(Ok(()), Err)
    })
}

/// Forgets all elements.
pub(crate) fn end_simulation() {
    drop(FACTS.take());
}

/// Parts of an element, whose type may lack serde or `Debug`. Method resolution prefers the inherent methods to those of [`Opaque`].
pub struct Fields<T>(pub T);

impl<T: Serialize> Fields<T> {
    /// Returns their encoding, unless serde fails.
    pub fn encoded(&self) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        Wire::encode(&self.0, &mut bytes).ok().map(|()| bytes)
    }
}

impl<T: Debug> Fields<T> {
    /// Formats them.
    pub fn text(&self) -> String {
        format!("{:?}", self.0)
    }
}

/// The fallbacks for types without serde or `Debug`.
pub trait Opaque {
    /// Returns `None`.
    fn encoded(&self) -> Option<Vec<u8>> {
        None
    }

    /// Returns a placeholder.
    fn text(&self) -> String {
        "an element without `Debug`".into()
    }
}

impl<T> Opaque for Fields<T> {}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks pairs of a key and a value, each in a turn of the given process and life. Returns the first violation.
    fn violation(fact: Fact, elements: &[((u32, u32), u8, u8)]) -> Option<String> {
        let check = |(life, key, value): &((u32, u32), u8, u8)| {
            begin_turn(Turn { life: *life, name: Some(format!("p{}", life.0)) });
            check(&fact, &|| Some((vec![*key], vec![*value])), &|| format!("{key} -> {value}"));
            end_turn().err().map(|violation| violation.why)
        };
        crate::probe::scope(|| elements.iter().find_map(check))
    }

    #[test]
    fn a_dependency_holds_for_each_life_of_a_process() {
        let fact = Fact::new(0, "it", false, false, false);
        assert_eq!(violation(fact, &[((0, 0), 1, 7), ((0, 0), 1, 7), ((1, 0), 1, 8), ((0, 1), 1, 9)]), None);
        let why = violation(fact, &[((0, 0), 1, 7), ((0, 0), 2, 8), ((0, 0), 1, 8)]);
        assert_eq!(why.as_deref(), Some("it does not hold\n  first at p0: 1 -> 7\n  then  at p0: 1 -> 8"));
    }

    #[test]
    fn a_sent_stream_is_remembered_across_restarts() {
        assert!(violation(Fact::new(0, "it", false, false, true), &[((0, 0), 1, 7), ((0, 1), 1, 8)]).is_some());
    }

    #[test]
    fn agreement_spans_processes() {
        let why = violation(Fact::new(0, "it", false, true, false), &[((0, 0), 1, 7), ((1, 0), 1, 7), ((2, 0), 1, 8)]);
        assert_eq!(why.as_deref(), Some("it does not hold\n  first at p0: 1 -> 7\n  then  at p2: 1 -> 8"));
    }

    #[test]
    fn a_unique_key_does_not_even_repeat_in_a_copy() {
        assert!(violation(Fact::new(0, "it", true, false, false), &[((0, 0), 1, 7), ((0, 0), 1, 7)]).is_some());
    }
}
