//! Recognizes ticks that buffer elements until their group is complete.
//!
//! Such a tick carries its elements over with `defer_tick`, and removes the complete groups with `anti_join`. A group is kept or removed as
//! a whole. The remainder therefore has no complete group, and has none in the next tick unless new input arrives.

use crate::Key;
use crate::analyses::lineage::Memo;
use suki_ir::{Kind, Op, OperatorId, Program, Shape, Stream};

/// The operators that buffer the elements of incomplete groups.
#[derive(Clone, Copy, Debug)]
pub(super) struct Remainder {
    /// The `defer_tick` that carries the elements to the next tick.
    pub defer: OperatorId,
    /// The stream of all elements that are present in a tick.
    pub open: OperatorId,
    /// The filter that yields results only for complete groups.
    pub complete: OperatorId,
    /// The keys of complete groups.
    pub leaving: OperatorId,
    /// The elements of incomplete groups, in the form that they have in `open`.
    pub remaining: OperatorId,
}

/// Returns the remainders whose `defer_tick` satisfies `inside`.
pub(super) fn remainders(
    program: &Program,
    streams: &[Stream],
    lineage: &Memo,
    inside: impl Fn(OperatorId) -> bool,
) -> Vec<Remainder> {
    let defers = |id: &OperatorId| inside(*id) && matches!(program.operator(*id).op, Op::DeferTick { init: None });
    let found = program.operator_ids().filter(defers);
    found.filter_map(|defer| remainder(program, streams, lineage, defer)).collect()
}

fn remainder(program: &Program, streams: &[Stream], lineage: &Memo, defer: OperatorId) -> Option<Remainder> {
    let is_map = |op: &Op| matches!(op, Op::Map(_));
    let remaining = program.operator(defer).inputs[0];
    let (anti_join, after) = chain_before(program, remaining, is_map);
    let [left, leaving] = program.operator(anti_join).inputs[..] else { return None };
    if !matches!(program.operator(anti_join).op, Op::AntiJoin) {
        return None;
    }
    let (open, mut pairs) = chain_before(program, left, is_map);
    let (aggregate, key_stages) = chain_before(program, leaving, |op| op.kind() == Kind::Stateless);
    let is_keyed = streams[aggregate.index()].shape == Shape::Keyed;
    if program.operator(aggregate).op.kind() != Kind::Aggregate || !is_keyed {
        return None;
    }
    let (all, grouped) =
        chain_before(program, program.operator(aggregate).inputs[0], |op| is_map(op) || matches!(op, Op::KeyBy(_)));
    let first = Key::Path(vec!["0".into()]);
    let pull_back = |key: &Key, stages: &[Op], input: OperatorId| {
        lineage.pull_back_confirmed(key, stages, &streams[input.index()].element)
    };
    let group = pull_back(&first, &grouped, all)?;
    // Complete groups must be reported and removed by the key that they are grouped by.
    let by_key =
        pull_back(&Key::whole(), &key_stages, aggregate)? == first && pull_back(&first, &pairs, open)? == group;
    pairs.extend(after);
    let is_same = pull_back(&Key::whole(), &pairs, open)? == Key::whole();
    let chain = std::iter::successors(Some(leaving), |id| program.operator(*id).inputs.first().copied());
    let decides = |id: &OperatorId| matches!(program.operator(*id).op, Op::Filter(_) | Op::FilterMap(_));
    let complete = chain.take(key_stages.len()).find(decides)?;
    (all == open && by_key && is_same).then_some(Remainder { defer, open, complete, leaving, remaining })
}

/// Follows the chain of unary operators that satisfy `is` backwards from `id`. Returns the input of the chain, and its operators in dataflow
/// order.
fn chain_before(program: &Program, id: OperatorId, is: impl Fn(&Op) -> bool) -> (OperatorId, Vec<Op>) {
    let (mut at, mut stages) = (id, Vec::new());
    // Cycles end at a `defer_tick` at the latest.
    while let ([input], true) = (&program.operator(at).inputs[..], is(&program.operator(at).op)) {
        stages.push(program.operator(at).op.clone());
        at = *input;
    }
    stages.reverse();
    (at, stages)
}
