//! Checks linearizability incrementally, separately for each key.

use super::configurations::Configurations;
use super::spec::Spec;
use super::verdict::Verdict;
use super::witness::Witness;
use rustc_hash::FxHashMap;
use std::mem;

/// An operation as its client saw it. Times are monotonic, from one clock.
#[derive(Clone, Debug)]
pub struct Operation<Q, R> {
    /// When it was requested.
    pub invoked: u64,
    /// The request.
    pub request: Q,
    /// The time and content of the answer; none if there was none.
    pub answer: Option<(u64, R)>,
}

/// Checks a history that grows: gets each operation once it is over, decides each once nothing before it is open.
///
/// Memory is that of the operations not yet decided, and one state for each key.
///
/// ```
/// use suki_runtime_client::check::{Linearizability, Operation, Sequential, Verdict};
///
/// let register = Sequential::<Option<u64>, u64, _, _, _, _>::new(
///     |_: &Option<u64>| Some(()),
///     || 0,
///     |value: &mut u64, put: &Option<u64>| { let old = *value; *value = put.unwrap_or(old); old },
///     |reply: &u64| Some(*reply),
/// );
/// let mut check = Linearizability::new(register);
/// check.over(Operation { invoked: 0, request: Some(5), answer: Some((1, 0)) });
/// check.over(Operation { invoked: 2, request: None, answer: Some((3, 0)) }); // stale: 5 was there
/// assert!(matches!(check.finish().verdict, Verdict::Violated(_)));
/// ```
pub struct Linearizability<S: Spec> {
    spec: S,
    /// Begin and end events that were not processed yet.
    events: Vec<(u64, Event<S>)>,
    keys: FxHashMap<S::Key, Key<S>>,
    /// For replies with positions; none if the verdict is known.
    witnesses: FxHashMap<S::Key, Option<Witness<S>>>,
    tally: Tally,
}

enum Event<S: Spec> {
    Begin { key: S::Key, ticket: u64, request: S::Request, value: Option<S::Value> },
    End { key: S::Key, ticket: u64 },
}

struct Key<S: Spec> {
    /// None if the verdict is final; the key is then ignored.
    configurations: Option<Configurations<S>>,
    /// The positions of pending operations.
    pending: Vec<(u64, usize)>,
}

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tally {
    /// The worst over all keys.
    pub verdict: Verdict,
    /// Operations that have been decided.
    pub operations: u64,
    /// Number of keys.
    pub keys: u64,
}

impl<S: Spec> Linearizability<S> {
    /// A check against `spec`.
    pub fn new(spec: S) -> Self {
        let tally = Tally { verdict: Verdict::Holds, operations: 0, keys: 0 };
        Self { spec, events: Vec::new(), keys: FxHashMap::default(), witnesses: FxHashMap::default(), tally }
    }

    /// Adds a completed operation: answered, or given up.
    pub fn over(&mut self, operation: Operation<S::Request, S::Reply>) {
        let Some(key) = self.spec.key(&operation.request) else { return };
        let ticket = self.tally.operations;
        self.tally.operations += 1;
        if self.spec.has_places() {
            return self.placed(key, operation);
        }
        let Operation { invoked, request, answer } = operation;
        let (returned, value) = match answer {
            Some((returned, reply)) => (Some(returned), self.spec.value(&reply)),
            None => (None, None),
        };
        if let (Some(returned), Some(_)) = (returned, &value) {
            self.events.push((returned, Event::End { key: key.clone(), ticket }));
        }
        self.events.push((invoked, Event::Begin { key, ticket, request, value }));
    }

    /// Adds an operation whose reply has its position.
    fn placed(&mut self, key: S::Key, operation: Operation<S::Request, S::Reply>) {
        let witness = self.witnesses.entry(key.clone()).or_insert_with(|| Some(Witness::new(&self.spec)));
        if let Some(Err(verdict)) = witness.as_mut().map(|witness| witness.over(&self.spec, operation)) {
            *witness = None;
            self.tally.verdict.worsen(of_key(&key, verdict));
        }
    }

    /// Number of undecided operations.
    pub fn undecided(&self) -> usize {
        self.events.len() / 2
    }

    /// Decides everything before `watermark`. Every operation invoked before it must have been added.
    pub fn advance(&mut self, watermark: u64) {
        // At equal times begins come first, since the operations may have overlapped.
        let mut events = mem::take(&mut self.events);
        events.sort_by_key(|(time, event)| (*time, matches!(event, Event::End { .. })));
        let later = events.partition_point(|(time, _)| *time < watermark);
        self.events = events.split_off(later);
        for (_, event) in events {
            self.decide(event);
        }
    }

    /// The verdict on the whole history.
    pub fn finish(mut self) -> Tally {
        self.advance(u64::MAX);
        self.tally.keys = (self.keys.len() + self.witnesses.len()) as u64;
        for (key, witness) in mem::take(&mut self.witnesses) {
            if let Some(Err(verdict)) = witness.map(|witness| witness.finish(&self.spec)) {
                self.tally.verdict.worsen(of_key(&key, verdict));
            }
        }
        self.tally
    }

    fn decide(&mut self, event: Event<S>) {
        let spec = &self.spec;
        let (name, outcome) = match event {
            Event::Begin { key: name, ticket, request, value } => {
                let new = || Key { configurations: Some(Configurations::new(spec)), pending: Vec::new() };
                let key = self.keys.entry(name.clone()).or_insert_with(new);
                let Some(configurations) = &mut key.configurations else { return };
                let answered = value.is_some();
                let begun = configurations.invoked(spec, request, value).map(|position| {
                    if answered {
                        key.pending.push((ticket, position));
                    }
                });
                (name, begun)
            }
            Event::End { key: name, ticket } => {
                let Some(key) = self.keys.get_mut(&name) else { return };
                let Some(configurations) = &mut key.configurations else { return };
                let Some(at) = key.pending.iter().position(|(begun, _)| *begun == ticket) else { return };
                let (_, position) = key.pending.swap_remove(at);
                (name, configurations.returned(spec, position))
            }
        };
        if let Err(verdict) = outcome {
            if let Some(key) = self.keys.get_mut(&name) {
                key.configurations.take_if(|configurations| !configurations.can_find_violation());
            }
            self.tally.verdict.worsen(of_key(&name, verdict));
        }
    }
}

fn of_key(key: &impl std::fmt::Debug, verdict: Verdict) -> Verdict {
    match verdict {
        Verdict::Violated(why) => Verdict::Violated(format!("key {key:?}: {why}")),
        Verdict::Unknown(why) => Verdict::Unknown(format!("key {key:?}: {why}")),
        Verdict::Holds => Verdict::Holds,
    }
}
