//! Finds the `defer_tick`s whose elements are missing from a result if their scope or tick ends before it has released them.

use std::collections::{BTreeMap, BTreeSet};
use suki_ir::scope::{Gaps, upstream};
use suki_ir::{Kind, Op, Operator, OperatorId, Program, Stream, TickId, TickKind};

/// Returns the `defer_tick`s of a scope or local tick that hold elements back from an output. `streams` are those of `written`.
///
/// Others only remember elements: these reach the output without the delay too, or serve to exclude other elements. A singleton on a
/// cycle or beside the elements of `cross_singleton` is state as well, except in a `whole`, where no operator ever reads it.
///
/// Each comes with whether its last elements are certainly lost. Those on a cycle, or before a join or an aggregate, may be state.
///
/// The result is empty for `windows`, which continue after their input until such elements are released.
pub(super) fn holders(written: &Program, streams: &[Stream], scope: TickId) -> BTreeMap<OperatorId, bool> {
    let op = |id: OperatorId| &written.operator(id).op;
    let tick_of = |stream: &Stream| stream.scope.or(stream.clock);
    let is_own = |id: OperatorId| tick_of(&streams[id.index()]) == Some(scope);
    let defers = |id: OperatorId| is_own(id) && matches!(op(id), Op::DeferTick { .. });
    let kind = written.tick_kind(scope);
    if matches!(kind, TickKind::Windows { .. }) || !written.operator_ids().any(defers) {
        return BTreeMap::new();
    }
    let is_in_same_round = |id: OperatorId| {
        tick_of(&streams[id.index()]).is_some_and(|own| written.enclosing(own).any(|outer| outer == scope))
            && !(is_own(id) && *op(id) == Op::NextRound)
    };
    let is_output = |id: &OperatorId| {
        matches!(op(*id), Op::Write(_) | Op::AllTicks | Op::AllTicksAtomic | Op::Inspect(_) | Op::NextRound)
            && is_own(written.operator(*id).inputs[0])
    };
    let forwards = |id: OperatorId| defers(id) || matches!(op(id).kind(), Kind::Stateless | Kind::Move | Kind::Hop);
    let is_on_cycle = |id: OperatorId| upstream(written, id, is_in_same_round).contains(&id);
    let mut found = BTreeMap::new();
    for output in written.operator_ids().filter(is_output) {
        let undelayed = origins(written, output, true, |id| is_in_same_round(id) && !defers(id));
        let without_singletons = origins(written, output, false, is_in_same_round);
        let is_state = |id: OperatorId| {
            matches!(op(id), Op::DeferTick { init: Some(_) })
                && kind != TickKind::Whole
                && (!without_singletons.contains(&id) || is_on_cycle(id))
        };
        let holds = |id: &OperatorId| defers(*id) && !undelayed.contains(&deferred(written, *id)) && !is_state(*id);
        let direct = origins(written, output, false, |id| is_in_same_round(id) && forwards(id));
        for id in origins(written, output, true, is_in_same_round).into_iter().filter(holds) {
            *found.entry(id).or_default() |= kind == TickKind::Whole || (direct.contains(&id) && !is_on_cycle(id));
        }
    }
    if kind.parent().is_none() {
        // The cycles of a local tick are analyzed like those of an epoch.
        let scoped: Vec<Stream> = streams.iter().map(|it| Stream { scope: tick_of(it), ..it.clone() }).collect();
        for id in Gaps::of(written, &scoped, scope).filtered {
            found.entry(id).or_default();
        }
    }
    found
}

/// Returns the author's name for the elements of a `defer_tick`: that of its input, or else that of its statement.
pub(super) fn name(written: &Program, id: OperatorId) -> &str {
    let mut candidates =
        std::iter::once(written.operator(deferred(written, id))).chain(&written.operators[id.index()..]);
    candidates.find_map(|operator| operator.name.as_deref()).unwrap_or("defer_tick")
}

/// Returns the input of a `defer_tick`, before any channel that a plan has added.
fn deferred(written: &Program, id: OperatorId) -> OperatorId {
    suki_ir::state::unmoved(written, written.operator(id).inputs[0])
}

/// Returns the operators whose elements can become elements of `output`, on paths whose other operators `pass`.
///
/// The paths include the argument of `cross_singleton` only `with_singletons`.
fn origins(
    program: &Program,
    output: OperatorId,
    with_singletons: bool,
    pass: impl Fn(OperatorId) -> bool,
) -> BTreeSet<OperatorId> {
    let (mut seen, mut open) = (BTreeSet::new(), vec![output]);
    while let Some(id) = open.pop() {
        let Operator { op, inputs, .. } = program.operator(id);
        let count = match op {
            Op::AntiJoin | Op::FilterIfNone => 1,
            Op::CrossSingleton if !with_singletons => 1,
            _ => inputs.len(),
        };
        open.extend(inputs[..count].iter().filter(|input| seen.insert(**input) && pass(**input)));
    }
    seen
}
