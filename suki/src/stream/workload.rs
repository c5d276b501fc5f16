//! Correctness conditions on requests and their replies.

use super::Source;
use crate::Data;
use crate::clients::Workload;
use crate::lower::{self, Signature, Texts};
use crate::problem::Place;
use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;
use suki_ir::Clause;

/// A port that a clause speaks of, with the type that its closure says.
pub(crate) struct Typed {
    pub port: String,
    pub is_input: bool,
    /// None if the clause says nothing of it.
    pub ty: Option<&'static str>,
}

/// The port called `port` carries `T`.
pub(super) fn typed<T>(port: &'static str, is_input: bool) -> Typed {
    Typed { port: port.into(), is_input, ty: Some(std::any::type_name::<T>()) }
}

/// Adds a clause to the text, and to what runs.
pub(super) fn clause(
    at: Place,
    ports: &[Typed],
    op: impl FnOnce(&mut Texts) -> Clause,
    run: impl FnOnce(&mut Workload),
) -> usize {
    lower::workload(run);
    lower::clause(at, ports, op)
}

/// The requests `Q` and replies `R` that [`External::answer`](crate::External::answer) has paired. Its methods add
/// correctness conditions.
#[derive(Clone, Debug)]
pub struct Answers<Q, R> {
    output: String,
    types: PhantomData<fn(Q, R)>,
}

pub(super) fn answer<Q: Data + Send, R: Data + Send>(
    at: Place,
    input: &'static str,
    output: &'static str,
    matches: impl Fn(&Q, &R) -> bool + Send + Sync + 'static,
) -> Answers<Q, R> {
    let op = |texts: &mut Texts| Clause::Answer {
        input: input.into(),
        output: output.into(),
        matches: texts.clause(2, Signature::of::<(Q, R), bool>(2)),
    };
    let ports = [typed::<Q>(input, true), typed::<R>(output, false)];
    clause(at, &ports, op, |workload| workload.answer(input, output, matches));
    Answers { output: output.into(), types: PhantomData }
}

impl<Q: Data + Send, R: Data + Send> Answers<Q, R> {
    /// Declares that the service is linearizable with respect to a sequential specification.
    ///
    /// `init` returns the initial state. `apply` executes one request and returns the expected result. `value` extracts the
    /// actual result from a reply.
    #[track_caller]
    pub fn linearizable<S, V>(
        &self,
        init: impl Fn() -> S + Send + Sync + 'static,
        apply: impl Fn(&mut S, &Q) -> V + Send + Sync + 'static,
        value: impl Fn(&R) -> V + Send + Sync + 'static,
    ) -> Linearizable<Q, R>
    where
        S: Clone + Eq + Hash + Debug + Send + 'static,
        V: Clone + Eq + Debug + Send + 'static,
    {
        let op = |texts: &mut Texts| Clause::Linearizable {
            key: None,
            init: texts.clause(0, Signature::of::<(), S>(0)),
            apply: texts.clause(1, Signature::of::<(S, Q), V>(2)),
            value: texts.clause(2, Signature::of::<R, V>(1)),
            place: None,
        };
        let clause = clause(Source::caller(), &[], op, |workload| workload.linearizable(init, apply, value));
        Linearizable { clause, types: PhantomData }
    }

    /// Declares an invariant over all requests and replies.
    ///
    /// `holds` is called twice for each request: with `None` when it is sent, and with the reply when that arrives.
    #[track_caller]
    pub fn invariant<S: 'static>(
        &self,
        init: impl Fn() -> S + Send + Sync + 'static,
        holds: impl Fn(&mut S, &Q, Option<&R>) -> bool + Send + Sync + 'static,
    ) {
        let op = |texts: &mut Texts| Clause::Invariant {
            port: self.output.clone(),
            init: texts.clause(0, Signature::of::<(), S>(0)),
            holds: texts.clause(1, Signature::of::<(S, Q, R), bool>(3)),
        };
        clause(Source::caller(), &[], op, |workload| workload.answered(&self.output, init, holds));
    }
}

/// A linearizability condition, created by [`Answers::linearizable`].
#[derive(Clone, Copy, Debug)]
pub struct Linearizable<Q, R> {
    clause: usize,
    types: PhantomData<fn(Q, R)>,
}

impl<Q: Data + Send, R: Data + Send> Linearizable<Q, R> {
    /// Checks each key separately. Requests with different keys must be independent.
    #[track_caller]
    pub fn per_key<K>(self, key: impl Fn(&Q) -> K + Send + Sync + 'static) -> Self
    where
        K: Clone + Eq + Hash + Debug + Send + 'static,
    {
        lower::amend(Source::caller(), self.clause, |texts, clause| {
            if let Clause::Linearizable { key, .. } = clause {
                *key = Some(texts.clause(0, Signature::of::<Q, K>(1)));
            }
        });
        lower::workload(|workload| workload.per_key(key));
        self
    }

    /// Declares that each reply contains its request's position in the linearization order, starting at 0.
    ///
    /// The check then does not have to search for an order. With [`per_key`](Self::per_key), positions are counted for each
    /// key.
    #[track_caller]
    pub fn placed(self, place: impl Fn(&R) -> u64 + Send + Sync + 'static) -> Self {
        lower::amend(Source::caller(), self.clause, |texts, clause| {
            if let Clause::Linearizable { place, .. } = clause {
                *place = Some(texts.clause(0, Signature::of::<R, u64>(1)));
            }
        });
        lower::workload(|workload| workload.placed(place));
        self
    }
}
