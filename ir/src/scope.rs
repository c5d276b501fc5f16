//! Scopes: epochs, and the loops (`rounds`) inside them.
//!
//! A scope is a [`Tick`](crate::Tick) that may contain network operators. A stream in a scope has one finite collection for each *time*:
//! an epoch, or a round within an epoch. One process, the *clock*, decides where epochs end.
//!
//! | operator | from | to |
//! | --- | --- | --- |
//! | `batch(e)` for `whole` and `batches`, `window(e, ..)` | outside | the epoch `e` |
//! | `batch(r)` | the parent of the loop `r` | the first round of `r` |
//! | `all_ticks()` | a loop | its parent, with the elements of all rounds |
//! | `all_ticks()` | an epoch | outside |
//! | `late()` | a `window` | outside |
//!
//! All other operators keep the scope of their inputs, which is [`Stream::scope`].

mod ends;
mod gaps;
mod pinned;
pub mod split;

pub use ends::{end_obstacle, ends, is_finite, is_poll_timer, polled_source, unclosed_windows};
pub(crate) use gaps::filters;
pub use gaps::{Gaps, Query, REQUESTED_WINDOWS_MAX, trailing_windows};
pub use pinned::{feeders, interior, is_pinned, keeps_ends, sensitive_entries, unfusable};

use crate::op::Ticks;
use crate::{Kind, LocationId, Op, OperatorId, Program, Stream, TickId, TickKind};
use std::collections::{BTreeSet, HashSet};

impl Program {
    /// Returns whether the program has a stream in an epoch or a loop.
    pub fn has_scopes(&self) -> bool {
        let mut named = self.operators.iter().filter_map(|operator| operator.op.tick());
        self.scopes().next().is_some() && named.any(|tick| self.tick_kind(tick).is_scope())
    }

    /// Returns all epochs and loops, each after its parent.
    pub fn scopes(&self) -> impl Iterator<Item = TickId> + '_ {
        (0..self.ticks.len()).map(TickId::new).filter(|id| self.tick_kind(*id).is_scope())
    }

    /// Returns the kind of a tick. An unknown id, which only an invalid program has, counts as a local tick.
    pub fn tick_kind(&self, id: TickId) -> TickKind {
        self.ticks.get(id.index()).map_or(TickKind::Local, |tick| tick.kind)
    }

    /// Returns `scope` and the scopes that enclose it, from the inside out. The last one is the epoch.
    pub fn enclosing(&self, scope: TickId) -> impl Iterator<Item = TickId> + '_ {
        std::iter::successors(Some(scope), |inner| self.tick_kind(*inner).parent().filter(|parent| parent < inner))
    }

    /// Returns the epoch that `scope` belongs to.
    pub fn epoch_of(&self, scope: TickId) -> TickId {
        self.enclosing(scope).last().unwrap_or(scope)
    }
}

/// Returns the scope of each operator's result without inferring types. For a valid program, this is [`Stream::scope`].
///
/// An operator that mixes scopes gets the one declared last, whatever the order of the statements.
pub(crate) fn of_operators(program: &Program) -> Vec<Option<TickId>> {
    let mut scopes = vec![None; program.operators.len()];
    if !program.has_scopes() {
        return scopes;
    }
    let named = |id: OperatorId| program.operator(id).op.tick().filter(|tick| program.tick_kind(*tick).is_scope());
    let mut open: Vec<(OperatorId, TickId)> = program.operator_ids().filter_map(|id| Some((id, named(id)?))).collect();
    let (readers, mut seen) = (program.consumers(), HashSet::new());
    while let Some((id, scope)) = open.pop() {
        if !seen.insert((id, scope)) {
            continue;
        }
        scopes[id.index()] = scopes[id.index()].max(Some(scope));
        let next = |reader: &OperatorId| {
            let op = &program.operator(*reader).op;
            let scope = match op.properties().ticks {
                _ if matches!(op.kind(), Kind::Hop | Kind::Move) => Some(scope),
                Ticks::Any | Ticks::Both | Ticks::Inside => Some(scope),
                Ticks::Leave => program.tick_kind(scope).parent(),
                Ticks::Outside | Ticks::Enter | Ticks::Read | Ticks::LeaveAtomic | Ticks::EndAtomic => None,
            };
            Some((*reader, scope?))
        };
        open.extend(readers[id.index()].iter().filter_map(next));
    }
    scopes
}

/// Returns the operators that enter `scope`: its `batch` and `window` operators.
pub fn entries(program: &Program, scope: TickId) -> impl Iterator<Item = OperatorId> + '_ {
    program.operator_ids().filter(move |id| entered(&program.operator(*id).op) == Some(scope))
}

/// Returns the tick or scope that `op` moves a stream into.
pub fn entered(op: &Op) -> Option<TickId> {
    if let Op::Batch(tick) | Op::Window { tick, .. } = op { Some(*tick) } else { None }
}

/// Returns whether `op` is a `window` whose time is a literal, as in `|_| 0`. If its input ends, it is a *table*, which is never idle.
pub fn has_constant_time(op: &Op) -> bool {
    let Op::Window { time, .. } = op else { return false };
    time.parsed().is_some_and(|closure| match &*closure.body {
        syn::Expr::Block(body) => matches!(body.block.stmts[..], [syn::Stmt::Expr(syn::Expr::Lit(_), None)]),
        body => matches!(body, syn::Expr::Lit(_)),
    })
}

/// Returns the operators that reach `entry` through element-wise operators only, and are not element-wise themselves.
pub fn origins(program: &Program, entry: OperatorId) -> Vec<OperatorId> {
    let (mut seen, mut found) = (BTreeSet::new(), BTreeSet::new());
    let mut open = program.operator(entry).inputs.clone();
    while let Some(id) = open.pop() {
        let Some(operator) = program.operators.get(id.index()).filter(|_| seen.insert(id)) else { continue };
        if is_elementwise(&operator.op) {
            open.extend(&operator.inputs);
        } else {
            found.insert(id);
        }
    }
    found.into_iter().collect()
}

/// Returns whether `op` emits all results for an element at once and keeps nothing, so that it ends when its inputs end.
pub fn is_elementwise(op: &Op) -> bool {
    op.kind() == Kind::Stateless || matches!(op, Op::Inspect(_))
}

/// Returns whether `op` is a source that ends.
pub(crate) fn is_finite_source(op: &Op) -> bool {
    matches!(op, Op::Read { .. } | Op::SourceIter { .. })
}

/// Returns the locations that take part in `scope`: those with a stream in it or in one of its loops, and the clock of an epoch.
pub fn participants(program: &Program, streams: &[Stream], scope: TickId) -> BTreeSet<LocationId> {
    let is_inside = |stream: &&Stream| stream.scope.is_some_and(|own| program.enclosing(own).any(|it| it == scope));
    let clock = program.tick_kind(scope).is_epoch().then(|| program.tick(scope).at);
    streams.iter().filter(is_inside).map(|stream| stream.at).chain(clock).collect()
}

/// Returns all operators whose elements can reach `id` through operators that `pass`. It is among them only if it lies on a cycle.
pub fn upstream(program: &Program, id: OperatorId, pass: impl Fn(OperatorId) -> bool) -> BTreeSet<OperatorId> {
    let inputs = |id| program.operator(id).inputs.iter().copied().filter(|input| pass(*input));
    crate::reach::reached(inputs(id), inputs)
}

/// Returns by operator whether it yields a *history*: the result of a `persist`, or a stream that is computed from histories alone.
///
/// The back ends update a history with its new elements, but a channel would send all of it in each epoch or round.
pub fn histories(program: &Program) -> Vec<bool> {
    let is_incremental =
        |op: &Op| matches!(op.kind(), Kind::Stateless | Kind::Keyed | Kind::Aggregate) || *op == Op::CrossProduct;
    let mut found = vec![false; program.operators.len()];
    let readers = program.consumers();
    let mut open: Vec<OperatorId> =
        program.operator_ids().filter(|id| program.operator(*id).op == Op::Persist).collect();
    while let Some(id) = open.pop() {
        if !std::mem::replace(&mut found[id.index()], true) {
            open.extend(readers[id.index()].iter().filter(|reader| {
                let operator = program.operator(**reader);
                is_incremental(&operator.op) && operator.inputs.iter().all(|input| found[input.index()])
            }));
        }
    }
    found
}
