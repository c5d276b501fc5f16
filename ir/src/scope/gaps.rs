//! Windows without elements: which of them run, and which outputs publish their results.

use super::upstream;
use crate::{Op, OperatorId, Program, Stream, TickId};
use std::collections::BTreeSet;

/// The length of a gap, in windows, after which a [timed](Gaps::timed) cycle requests no more of them.
pub const REQUESTED_WINDOWS_MAX: u64 = 10_000;

/// The behavior of one scope of `windows` in a *gap*: a sequence of windows that no element enters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gaps {
    /// The windows that run at the start of each gap: the longest chain of `defer_tick`s and `delta`s that lie on no cycle.
    pub trailing: u64,
    /// The `defer_tick`s on cycles that filter their elements, and may therefore hold one back for a later window.
    pub filtered: Vec<OperatorId>,
    /// Those of them that depend on `number()`. Their elements request the next window.
    pub timed: Vec<OperatorId>,
    /// The `write_to`s and `all_ticks` that need fewer windows of a gap than the scope may run, each with that number. They discard
    /// the results of further ones, so that a query does not depend on its neighbors.
    pub outputs: Vec<(OperatorId, u64)>,
}

impl Gaps {
    /// Analyzes a `scope` of a checked program.
    pub fn of(program: &Program, streams: &[Stream], scope: TickId) -> Self {
        let op = |id: &OperatorId| &program.operator(*id).op;
        let is_own = |id: &OperatorId| streams[id.index()].scope == Some(scope);
        let is_inside = |id: OperatorId| streams[id.index()].scope.is_some_and(|own| program.epoch_of(own) == scope);
        let before = |id: OperatorId| upstream(program, id, is_inside);
        let is_number = |id: &OperatorId| is_own(id) && matches!(op(id), Op::Number { .. });
        let delays =
            program.operator_ids().filter(|id| is_own(id) && matches!(op(id), Op::DeferTick { .. } | Op::Delta));
        let (cyclic, delays): (BTreeSet<_>, BTreeSet<_>) = delays.partition(|id| before(*id).contains(id));
        let depths = depths(program, &program.operator_ids().filter(|id| is_inside(*id)).collect::<Vec<_>>(), &delays);
        let mut gaps = Gaps { trailing: depths.iter().copied().max().unwrap_or(0), ..Gaps::default() };
        for id in cyclic.iter().filter(|id| *op(id) == Op::DeferTick { init: None }) {
            let sources = before(*id);
            if sources.iter().any(|other| filters(op(other)) && before(*other).contains(id)) {
                gaps.filtered.push(*id);
                gaps.timed.extend(sources.iter().any(is_number).then_some(*id));
            }
        }
        for id in program.operator_ids().filter(|id| matches!(op(id), Op::Write(_) | Op::AllTicks)) {
            let Some(input) = program.operator(id).inputs.first().filter(|it| is_own(it)) else { continue };
            let (sources, depth) = (before(id), depths[input.index()]);
            // Such state may release an element in any window that runs.
            let is_timed = sources.iter().any(is_number);
            let evolves = sources.iter().filter(|it| is_own(it)).any(|it| {
                cyclic.contains(it)
                    || matches!(op(it), Op::Scan { .. })
                    || is_timed && matches!(op(it), Op::Persist | Op::Delta)
            });
            if !evolves && (depth < gaps.trailing || !gaps.timed.is_empty()) {
                gaps.outputs.push((id, depth));
            }
        }
        gaps
    }
}

/// Returns whether an operator may drop an element.
fn filters(op: &Op) -> bool {
    matches!(op, Op::Filter(_) | Op::FilterMap(_) | Op::AntiJoin | Op::FilterIfSome | Op::FilterIfNone)
        || matches!(op, Op::FlatMap(closure) if closure.text() != crate::combiner::LIFT)
}

/// Returns by operator the largest number of `delays` on a path to it that stays `inside`.
fn depths(program: &Program, inside: &[OperatorId], delays: &BTreeSet<OperatorId>) -> Vec<u64> {
    let (mut depths, mut has_grown) = (vec![0; program.operators.len()], true);
    while std::mem::take(&mut has_grown) {
        for id in inside {
            let inputs = program.operator(*id).inputs.iter().map(|input| depths[input.index()]);
            let depth = inputs.max().unwrap_or(0) + u64::from(delays.contains(id));
            has_grown |= depth > std::mem::replace(&mut depths[id.index()], depth);
        }
    }
    depths
}

/// Returns [`Gaps::trailing`], which is `n - 1` for `recent(n)`.
pub fn trailing_windows(program: &Program, streams: &[Stream], scope: TickId) -> u64 {
    Gaps::of(program, streams, scope).trailing
}
