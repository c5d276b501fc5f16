//! Constraints on rewriting beyond the semantics of streams: inferred types, lossy encodings, panics and freed state.
//!
//! The rules are proved for total functions with fixed types, and for channels that change no value. This module finds the operators for
//! which Rust does not guarantee that, and the facts on which a join relies to free its pairs.

use crate::language::condition::{Condition, Conditions};
use crate::limits::IMPLIED_FACTS_MAX;
use egg::Id;
use rustc_hash::FxHashMap;
use suki_ir::check::transparency::{Cause, Opaque};
use suki_ir::check::{Closedness, Memo, Transparency, Vocabulary, closedness, operators_that_free};
use suki_ir::{Fact, Kind, LocationId, Op, OperatorId, Program, Stream, is_enumerate};

/// The constraints on one stream.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Constraints {
    /// The origin of its type.
    pub closedness: Closedness,
    /// True if a plan must compute it only once. Each copy of an open stream would have its type inferred from its own readers.
    pub is_single: bool,
    /// True if a join or a quorum relies on a declared fact of this stream to free its state.
    pub has_needed_fact: bool,
    /// True if it is the result of a join that frees each pair.
    pub frees_pairs: bool,
}

impl Constraints {
    /// Combines the constraints of two equal streams.
    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            closedness: self.closedness.max(other.closedness),
            is_single: self.is_single || other.is_single,
            has_needed_fact: self.has_needed_fact || other.has_needed_fact,
            frees_pairs: self.frees_pairs || other.frees_pairs,
        }
    }
}

/// Finds the constraints on each operator of `program`.
pub(super) fn constraints(program: &Program, vocabulary: &Vocabulary, conditions: Conditions) -> Vec<Constraints> {
    let mut found = vec![Constraints::default(); program.operators.len()];
    if conditions.hold(Condition::ClosedTypes) {
        let closedness = closedness(program, vocabulary, &mut Memo::default());
        for ((found, closedness), readers) in found.iter_mut().zip(closedness).zip(program.consumers()) {
            found.closedness = closedness;
            found.is_single = closedness == Closedness::Open && readers.len() > 1;
        }
    }
    let may_free = program.operators.iter().any(|operator| matches!(operator.op, Op::Join { .. } | Op::Quorum { .. }));
    if may_free && conditions.hold(Condition::StateIsFreed) {
        let frees = operators_that_free(program);
        let mut open: Vec<OperatorId> = program.operator_ids().filter(|id| frees[id.index()]).collect();
        let mut is_upstream = vec![false; found.len()];
        while let Some(id) = open.pop() {
            if !std::mem::replace(&mut is_upstream[id.index()], true) {
                let operator = program.operator(id);
                found[id.index()].has_needed_fact = operator.facts.iter().any(is_key);
                found[id.index()].frees_pairs = frees[id.index()] && matches!(operator.op, Op::Join { .. });
                // These operators do not preserve the keys of their inputs.
                let forgets = matches!(operator.op, Op::Union | Op::FlatMap(_) | Op::Quorum { .. } | Op::Scan { .. })
                    || operator.op.kind() == Kind::Aggregate;
                if !forgets || frees[id.index()] || is_enumerate(&operator.op) {
                    open.extend(&operator.inputs);
                }
            }
        }
        release_implied_facts(program, &frees, &mut found);
    }
    found
}

fn is_key(fact: &Fact) -> bool {
    matches!(fact, Fact::Unique(_))
}

/// Clears `has_needed_fact` where the same operators free their state without the fact, starting from the last operator.
///
/// Each attempt runs inference on the whole program again.
fn release_implied_facts(program: &Program, frees: &[bool], found: &mut [Constraints]) {
    // No rule bypasses a network operator from clients.
    let is_inner = |at: &usize| {
        program.operators[*at].inputs.iter().any(|input| !matches!(program.operator(*input).op, Op::Input { .. }))
    };
    let stated: Vec<usize> = (0..found.len()).rev().filter(|at| found[*at].has_needed_fact).filter(is_inner).collect();
    let mut without = program.clone();
    for at in stated.into_iter().take(IMPLIED_FACTS_MAX) {
        without.operators[at].facts.retain(|fact| !is_key(fact));
        if operators_that_free(&without) == frees {
            found[at].has_needed_fact = false;
        } else {
            without.operators[at].facts.clone_from(&program.operators[at].facts);
        }
    }
}

/// Returns whether a closure of the operator decides its result type, and its term has no origin of its own.
fn decides_type(op: &Op) -> bool {
    matches!(op, Op::Map(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::KeyBy(_))
        || matches!(op, Op::Scan { .. } | Op::Fold { .. } | Op::Quorum { .. })
}

/// Returns the operators that are not closed and have the text of another operator, in ascending order.
fn twins_by(program: &Program, is_closed: impl Fn(OperatorId) -> bool) -> Vec<OperatorId> {
    let mut by_text: FxHashMap<Op, Vec<OperatorId>> = FxHashMap::default();
    for id in program.operator_ids().filter(|id| decides_type(&program.operator(*id).op)) {
        let mut op = program.operator(id).op.clone();
        op.forget_cost();
        by_text.entry(op).or_default().push(id);
    }
    let mut twins: Vec<OperatorId> = by_text.into_values().filter(|all| all.len() > 1).flatten().collect();
    twins.retain(|id| !is_closed(*id));
    twins.sort();
    twins
}

/// Returns the operators that may compute different functions although they have the text of another operator.
///
/// A certificate gives the origin of each, so that the checker keeps them apart.
pub fn twins(program: &Program) -> Vec<OperatorId> {
    let closedness = std::cell::LazyCell::new(|| closedness(program, &Vocabulary::of(program), &mut Memo::default()));
    twins_by(program, |id| closedness[id.index()] == Closedness::Closed)
}

/// Marks the closures of twins with their origin, so that the e-graph does not merge them. Returns the closedness of each operator
/// whose own closure leaves its type undecided.
pub(super) fn mark_twins(program: &mut Program, constraints: &[Constraints]) -> FxHashMap<Op, Closedness> {
    for id in twins_by(program, |id| constraints[id.index()].closedness == Closedness::Closed) {
        if let Some(closure) = program.operators[id.index()].op.closures_mut().into_iter().next() {
            *closure = closure.with_origin(id);
        }
    }
    let all = program.operators.iter().zip(constraints);
    let undecided = all.filter(|(operator, own)| own.closedness != Closedness::Closed && decides_type(&operator.op));
    undecided.map(|(operator, own)| (operator.op.clone(), own.closedness)).collect()
}

/// Returns an operator outside ticks that no output needs, but that reads a needed open stream and so may decide its type.
pub(super) fn unneeded_reader(
    program: &Program,
    streams: &[Stream],
    constraints: &[Constraints],
    classes: &[Option<Id>],
) -> Option<OperatorId> {
    let is_open =
        |id: &OperatorId| classes[id.index()].is_some() && constraints[id.index()].closedness == Closedness::Open;
    let is_unneeded = |id: &OperatorId| classes[id.index()].is_none() && streams[id.index()].group().is_none();
    program.operator_ids().filter(is_unneeded).find(|id| program.operator(*id).inputs.iter().any(is_open))
}

/// Returns whether `conditions` let a plan send a type with this flaw. An unknown type calls for an annotation, not for a declaration.
pub(super) fn permits(conditions: Conditions, flaw: Option<Opaque>) -> bool {
    flaw.is_none_or(|flaw| {
        !conditions.hold(if flaw.cause == Cause::Unknown {
            Condition::ClosedTypes
        } else {
            Condition::TransparentTypes
        })
    })
}

/// Returns the endpoints of the channels whose elements may change in transit. A channel within one process does not encode them.
pub fn opaque_hops(program: &Program, conditions: Conditions) -> Vec<[LocationId; 2]> {
    let (streams, transparency) = (suki_ir::infer(program).0, Transparency::of(program, &Vocabulary::of(program)));
    let hops = program.operators.iter().zip(&streams).filter(|(operator, _)| operator.op.kind() == Kind::Hop);
    let opaque = hops.filter(|(_, stream)| !permits(conditions, transparency.check_channel(&stream.element).err()));
    opaque.filter_map(|(hop, stream)| Some([streams[hop.inputs.first()?.index()].at, stream.at])).collect()
}
