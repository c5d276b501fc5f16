//! What waits in a tick until its group is complete: elements that go round by `defer_tick`, without the groups that have been
//! found complete. A group stays whole or leaves whole. So what remains has no complete group, and has none in the next tick
//! unless something comes.

use crate::Key;
use crate::analyses::lineage::Memo;
use suki_ir::{Kind, Op, OperatorId, Program, Shape, Stream};

/// Elements that wait.
#[derive(Clone, Copy, Debug)]
pub(super) struct Remainder {
    /// What hands them to the next tick.
    pub defer: OperatorId,
    /// All that are there in a tick.
    pub open: OperatorId,
    /// Yields something only of groups that are complete.
    pub complete: OperatorId,
    /// The keys of complete groups.
    pub leaving: OperatorId,
    /// What remains, as it was in `open`.
    pub remaining: OperatorId,
}

/// Those of the operators that `inside` says yes to.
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
    let (anti_join, after) = back(program, remaining, is_map);
    let [left, leaving] = program.operator(anti_join).inputs[..] else { return None };
    if !matches!(program.operator(anti_join).op, Op::AntiJoin) {
        return None;
    }
    let (open, mut pairs) = back(program, left, is_map);
    let (aggregate, told) = back(program, leaving, |op| op.kind() == Kind::Stateless);
    let is_keyed = streams[aggregate.index()].shape == Shape::Keyed;
    if program.operator(aggregate).op.kind() != Kind::Aggregate || !is_keyed {
        return None;
    }
    let (all, grouped) =
        back(program, program.operator(aggregate).inputs[0], |op| is_map(op) || matches!(op, Op::KeyBy(_)));
    let first = Key::Path(vec!["0".into()]);
    let pull_back = |key: &Key, stages: &[Op], input: OperatorId| {
        lineage.pull_back_confirmed(key, stages, &streams[input.index()].element)
    };
    let group = pull_back(&first, &grouped, all)?;
    // Complete groups are told by their keys, and taken out by the same keys.
    let by_key = pull_back(&Key::whole(), &told, aggregate)? == first && pull_back(&first, &pairs, open)? == group;
    pairs.extend(after);
    let is_same = pull_back(&Key::whole(), &pairs, open)? == Key::whole();
    let chain = std::iter::successors(Some(leaving), |id| program.operator(*id).inputs.first().copied());
    let decides = |id: &OperatorId| matches!(program.operator(*id).op, Op::Filter(_) | Op::FilterMap(_));
    let complete = chain.take(told.len()).find(decides)?;
    (all == open && by_key && is_same).then_some(Remainder { defer, open, complete, leaving, remaining })
}

/// The operators that `is` says yes to, before and with `id`, in the order of the stream, and the one before them.
fn back(program: &Program, id: OperatorId, is: impl Fn(&Op) -> bool) -> (OperatorId, Vec<Op>) {
    let (mut at, mut stages) = (id, Vec::new());
    // Cycles end at a `defer_tick` at the latest.
    while let ([input], true) = (&program.operator(at).inputs[..], is(&program.operator(at).op)) {
        stages.push(program.operator(at).op.clone());
        at = *input;
    }
    stages.reverse();
    (at, stages)
}
