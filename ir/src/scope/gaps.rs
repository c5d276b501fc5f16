//! Windows without elements: which of them each output needs.
//!
//! An output has the results that it would have if every window ran. It skips the rest of a gap once the state before it has reached a
//! fixed point. That depends only on its own operators, so queries in one scope do not affect each other.

use super::upstream;
use crate::{Op, OperatorId, Program, Shape, Stream, TickId};
use std::collections::BTreeSet;

/// The number of windows after the end of the input in which cycles may request another one.
pub const REQUESTED_WINDOWS_MAX: u64 = 10_000;

/// The behavior of one scope of `windows` in a *gap*: a sequence of windows that no element enters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gaps {
    /// The windows that run at the start of each gap: the longest chain of `defer_tick`s and `delta`s that lie on no cycle.
    pub trailing: u64,
    /// The `defer_tick`s on cycles.
    pub carriers: Vec<OperatorId>,
    /// The carriers whose cycles filter their elements, and may therefore hold one back for a later window.
    pub filtered: Vec<OperatorId>,
    /// The filtered carriers that depend on `number()`, and may release an element after any number of windows without a change.
    pub timed: Vec<OperatorId>,
    /// The outputs. There are none if all need exactly the trailing windows.
    pub queries: Vec<Query>,
}

/// An output of `windows`, and the conditions under which it needs an empty window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    /// A `write_to` or `all_ticks`, which discards the results of other windows, or an `inspect`.
    pub output: OperatorId,
    /// The number of windows that a change takes to reach the output.
    pub depth: u64,
    /// The carriers before the output. It needs the window after each change of their contents.
    pub carriers: Vec<OperatorId>,
    /// The carriers that make it need every window while they have elements.
    pub pending: Vec<OperatorId>,
    /// Whether it needs every window up to the end of the input.
    pub is_dense: bool,
}

/// An upper bound on the contents of a stream in a long gap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Trend {
    Empty,
    Constant,
    /// It depends on `number()`.
    Timed,
}

impl Gaps {
    /// Analyzes a `scope` of a checked program.
    pub fn of(program: &Program, streams: &[Stream], scope: TickId) -> Self {
        let op = |id: &OperatorId| &program.operator(*id).op;
        let input = |id: &OperatorId| program.operator(*id).inputs[0];
        let is_own = |id: &OperatorId| streams[id.index()].scope == Some(scope);
        let is_inside = |id: OperatorId| streams[id.index()].scope.is_some_and(|own| program.epoch_of(own) == scope);
        let before = |id: OperatorId| upstream(program, id, is_inside);
        let inside: Vec<OperatorId> = program.operator_ids().filter(|id| is_inside(*id)).collect();
        let delays =
            inside.iter().copied().filter(|id| is_own(id) && matches!(op(id), Op::DeferTick { .. } | Op::Delta));
        let (cyclic, delays): (BTreeSet<_>, BTreeSet<_>) = delays.partition(|id| before(*id).contains(id));
        let (deltas, carriers): (Vec<_>, Vec<_>) = cyclic.into_iter().partition(|id| *op(id) == Op::Delta);
        let depths = depths(program, &inside, &delays);
        let trailing = depths.iter().copied().max().unwrap_or(0);

        let trends_with = |empty: &[OperatorId]| trends(program, streams, scope, &inside, (&carriers, empty));
        let drained = trends_with(&carriers);
        // Whether an operator may change its state or release an element, although no carrier changes.
        let is_active = |id: &OperatorId, trends: &[Trend]| match op(id) {
            Op::Scan { .. } | Op::Persist if is_own(id) => trends[input(id).index()] > Trend::Empty,
            Op::DeferTick { .. } | Op::Delta if is_own(id) => trends[input(id).index()] == Trend::Timed,
            op => {
                (filters(op) || matches!(op, Op::Join { .. } | Op::Scan { .. })) && trends[id.index()] == Trend::Timed
            }
        };
        let is_filtered = |id: &OperatorId| {
            *op(id) == Op::DeferTick { init: None }
                && before(*id).iter().any(|other| filters(op(other)) && before(*other).contains(id))
        };
        let filtered: Vec<OperatorId> = carriers.iter().copied().filter(is_filtered).collect();
        // A minimal set of carriers that keeps all `operators` inactive while it is empty. It favors the `preferred` ones.
        let activators = |operators: &BTreeSet<OperatorId>, preferred: &[OperatorId]| {
            let mut empty = carriers.clone();
            empty.sort_by_key(|id| preferred.contains(id));
            for carrier in empty.clone() {
                let others: Vec<OperatorId> = empty.iter().copied().filter(|id| *id != carrier).collect();
                let trends = trends_with(&others);
                if !operators.iter().any(|id| is_active(id, &trends)) {
                    empty = others;
                }
            }
            empty
        };
        let timed =
            filtered.iter().copied().filter(|id| activators(&BTreeSet::from([*id]), &[*id]).contains(id)).collect();

        let is_output = |id: &OperatorId| match op(id) {
            Op::Write(_) | Op::AllTicks => is_own(&input(id)),
            op => matches!(op, Op::Inspect(_)) && is_inside(*id),
        };
        let query = |output: OperatorId| {
            let sources = before(output);
            Query {
                output,
                depth: depths[input(&output).index()] + deltas.iter().filter(|id| sources.contains(id)).count() as u64,
                carriers: carriers.iter().copied().filter(|id| sources.contains(id)).collect(),
                pending: activators(&sources, &filtered),
                is_dense: sources.iter().any(|id| is_active(id, &drained)),
            }
        };
        let mut queries: Vec<Query> = program.operator_ids().filter(is_output).map(query).collect();
        if queries.iter().all(|it| it.depth == trailing && it.carriers.is_empty() && !it.is_dense) {
            queries.clear();
        }
        Gaps { trailing, carriers, filtered, timed, queries }
    }
}

/// Returns the trend of each operator `inside` a scope, if its `carriers` are constant and some of them `empty`.
fn trends(
    program: &Program,
    streams: &[Stream],
    scope: TickId,
    inside: &[OperatorId],
    (carriers, empty): (&[OperatorId], &[OperatorId]),
) -> Vec<Trend> {
    let (mut trends, mut has_grown) = (vec![Trend::Empty; program.operators.len()], true);
    while std::mem::take(&mut has_grown) {
        for id in inside {
            let (operator, stream) = (program.operator(*id), &streams[id.index()]);
            let inputs: Vec<Trend> = operator.inputs.iter().map(|input| trends[input.index()]).collect();
            let (largest, is_own) = (inputs.iter().copied().max().unwrap_or(Trend::Empty), stream.scope == Some(scope));
            let trend = match operator.op {
                _ if empty.contains(id) => Trend::Empty,
                _ if carriers.contains(id) => Trend::Constant,
                Op::Number { .. } if is_own => Trend::Timed,
                Op::Persist if is_own => largest.max(Trend::Constant),
                Op::Delta if is_own && largest == Trend::Constant => Trend::Empty,
                Op::AntiJoin | Op::FilterIfNone if inputs[0] == Trend::Empty => Trend::Empty,
                Op::Join { .. } | Op::CrossProduct | Op::CrossSingleton | Op::FilterIfSome
                    if inputs.contains(&Trend::Empty) =>
                {
                    Trend::Empty
                }
                _ => largest,
            };
            let trend = if stream.shape == Shape::Singleton { trend.max(Trend::Constant) } else { trend };
            has_grown |= trend > std::mem::replace(&mut trends[id.index()], trend);
        }
    }
    trends
}

/// Returns whether an operator may drop an element.
pub(crate) fn filters(op: &Op) -> bool {
    let is_array =
        |text: &str| syn::parse_str(text).is_ok_and(|it: syn::ExprClosure| matches!(*it.body, syn::Expr::Array(_)));
    matches!(op, Op::Filter(_) | Op::FilterMap(_) | Op::AntiJoin | Op::FilterIfSome | Op::FilterIfNone)
        || matches!(op, Op::FlatMap(closure) if !is_array(closure.text()))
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
