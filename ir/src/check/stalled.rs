//! Local ticks that never run, and deferred elements that may wait forever.
//!
//! A tick runs when one of its batches has elements or, if it has no batch, when one of its snapshots changes. Neither the start of a
//! process nor the contents of a `defer_tick` cause a tick.

use super::graph::Graph;
use super::place::{Clock, Place};
use crate::reach::reached;
use crate::scope::{ends, filters, upstream};
use crate::{Code, Diagnostic, Kind, Op, OperatorId, Shape, TickId};
use std::collections::{BTreeMap, BTreeSet};

/// The number of `defer_tick`s that are examined. Each takes time in proportion to the size of the program.
const DEFERS_MAX: usize = 256;

/// Warns of both in a program without errors.
pub(super) fn check(graph: &Graph, places: &[Place]) -> Vec<Diagnostic> {
    let program = graph.program;
    let mut entries: BTreeMap<TickId, Vec<OperatorId>> = BTreeMap::new();
    for id in program.operator_ids() {
        if let Some(tick) = local_tick(graph, id) {
            entries.entry(tick).or_default().push(id);
        }
    }
    // A statement with a syntax error leaves its readers without that input.
    if entries.is_empty() || program.operator_ids().any(|id| graph.inputs(id).count() < graph.op(id).inputs.len()) {
        return Vec::new();
    }
    let running = running(graph, &entries);
    let idle = entries.iter().filter(|(tick, _)| !running.contains(tick));
    let mut diagnostics: Vec<_> = idle.filter_map(|(tick, entries)| never_runs(graph, *tick, entries)).collect();

    let defers = program.operator_ids().filter_map(|id| match (&graph.op(id).op, places[id.index()].clock) {
        (Op::DeferTick { .. }, Clock::Inside(tick)) if running.contains(&tick) => Some((id, tick)),
        _ => None,
    });
    for (id, tick) in defers.take(DEFERS_MAX) {
        let group = Tick { graph, places, id: tick, entries: &entries[&tick] };
        // At the end of a finite input no timer helps, and `run` reports the elements that remain.
        let is_finite = || program.has_scopes() && ends(program)[id.index()];
        if !graph.is_meant(id) && group.holds_results(id) && !group.is_woken() && !is_finite() {
            diagnostics.push(group.may_wait(id));
        }
    }
    diagnostics
}

/// Returns the local tick that a `batch`, `snapshot` or `first_tick` names.
fn local_tick(graph: &Graph, id: OperatorId) -> Option<TickId> {
    graph.op(id).op.tick().filter(|tick| graph.tick_at(*tick).is_some() && !graph.program.tick_kind(*tick).is_scope())
}

/// Returns the ticks that elements of some source can start.
fn running(graph: &Graph, entries: &BTreeMap<TickId, Vec<OperatorId>>) -> BTreeSet<TickId> {
    let is_root = |id: &OperatorId| {
        let op = &graph.op(*id).op;
        op.kind() == Kind::Source || (op.tick().is_some() && local_tick(graph, *id).is_none())
    };
    let mut open: Vec<OperatorId> = graph.program.operator_ids().filter(is_root).collect();
    let (mut reached, mut running) = (vec![false; graph.program.operators.len()], BTreeSet::new());
    while let Some(id) = open.pop() {
        if !std::mem::replace(&mut reached[id.index()], true) {
            open.extend(graph.consumers(id));
            if let Some(tick) = local_tick(graph, id).filter(|tick| running.insert(*tick)) {
                open.extend(&entries[&tick]);
            }
        }
    }
    running
}

fn never_runs(graph: &Graph, tick: TickId, entries: &[OperatorId]) -> Option<Diagnostic> {
    let (name, at) = (graph.tick_name(tick), graph.location_name(graph.tick_at(tick)?));
    let entry = entries.iter().find(|id| !name.starts_with('_') && !graph.is_meant(**id))?;
    let warning = Diagnostic::new(Code::UnusedPlace, graph.span(*entry), format!("tick `{name}` never runs"));
    Some(warning.label("no `batch` or `snapshot` of this tick can get a first element").help(format!(
        "to run it once at the start, use `{at}.source_iter(|| [()]).batch({name}).first()` instead of `first_tick()`"
    )))
}

/// Returns whether an operator is the `filter_map` by which a timer runs a tick without adding elements.
fn drops_all(op: &Op) -> bool {
    matches!(op, Op::FilterMap(closure) if closure.is_always_none())
}

/// A local tick that runs.
struct Tick<'a> {
    graph: &'a Graph<'a>,
    places: &'a [Place],
    id: TickId,
    entries: &'a [OperatorId],
}

impl Tick<'_> {
    fn op(&self, id: OperatorId) -> &Op {
        &self.graph.op(id).op
    }

    fn contains(&self, id: OperatorId) -> bool {
        self.places[id.index()].clock == Clock::Inside(self.id)
    }

    /// Returns whether a timer or the tick's own results may cause further ticks.
    fn is_woken(&self) -> bool {
        let is_batch = |id: &OperatorId| matches!(self.op(*id), Op::Batch(_));
        let has_batch = self.entries.iter().any(is_batch);
        let entries = self.entries.iter().copied().filter(|id| is_batch(id) == has_batch);
        let inputs = |id: OperatorId| self.graph.inputs(id).filter(|input| !drops_all(self.op(*input)));
        let wakes = |id| self.contains(id) || matches!(self.op(id), Op::Interval { .. } | Op::Random { .. });
        reached(entries.flat_map(inputs), inputs).into_iter().any(wakes)
    }

    /// Returns whether a tick without new elements could turn the contents of a `defer_tick` into results that no earlier tick has had.
    fn holds_results(&self, defer: OperatorId) -> bool {
        let Some(input) = self.graph.input(defer, 0) else { return false };
        let before = upstream(self.graph.program, defer, |id| self.contains(id));
        if before.contains(&defer) && !self.releases_by_tick(defer, &before) {
            return false;
        }
        let filled = self.filled_when_idle();
        // A pair with a deferred element is delayed, although its other half is not.
        let is_deferred = |id: OperatorId| {
            let is_stage = |id: &OperatorId| self.op(*id).kind() == Kind::Stateless && *self.op(*id) != Op::Union;
            let chain = std::iter::successors(Some(id), |id| self.graph.input(*id, 0).filter(|_| is_stage(id)));
            !before.contains(&defer) && chain.take(self.places.len()).any(|id| id == defer)
        };
        let undelayed = self.outputs(input, |id| match self.op(id) {
            Op::DeferTick { .. } => false,
            Op::Join { .. } | Op::CrossProduct | Op::CrossSingleton => !self.graph.inputs(id).any(is_deferred),
            _ => true,
        });
        !self.outputs(defer, |id| filled.contains(&id)).is_subset(&undelayed)
    }

    /// Returns whether the cycle of a `defer_tick` is a queue that may need only another tick to release an element.
    ///
    /// A cycle without a filter is state. One that joins or aggregates its elements waits for others, as votes do, and those cause a
    /// tick. That does not hold if it selects elements by their position, or waits for a `snapshot`.
    fn releases_by_tick(&self, defer: OperatorId, before: &BTreeSet<OperatorId>) -> bool {
        let readers = |id| self.graph.consumers(id).iter().copied().filter(|next| before.contains(next));
        let cycle = reached(readers(defer), readers);
        let is_single = |id: &OperatorId| self.places[id.index()].shape == Some(Shape::Optional);
        let selects = |id: &OperatorId| *self.op(*id) == Op::Enumerate || is_single(id);
        let combines = |id: &OperatorId| {
            *self.op(*id) != Op::Union
                && (self.graph.inputs(*id).count() > 1
                    || matches!(self.op(*id).kind(), Kind::Aggregate | Kind::Ordered))
        };
        let is_value = matches!(self.places[defer.index()].shape, Some(Shape::Singleton | Shape::Optional));
        !is_value
            && cycle.iter().any(|id| filters(self.op(*id)))
            && (cycle.iter().any(selects)
                || before.iter().any(|id| matches!(self.op(*id), Op::Snapshot(_)))
                || !cycle.iter().any(combines))
    }

    /// Returns the operators that may have elements in a tick whose batches are empty.
    fn filled_when_idle(&self) -> BTreeSet<OperatorId> {
        let remembers = |id: &OperatorId| {
            matches!(self.op(*id), Op::Snapshot(_) | Op::Persist | Op::DeferTick { .. })
                || self.places[id.index()].shape == Some(Shape::Singleton)
        };
        let mut open: Vec<_> =
            self.graph.program.operator_ids().filter(|id| self.contains(*id)).filter(remembers).collect();
        let mut filled: BTreeSet<OperatorId> = open.iter().copied().collect();
        while let Some(id) = open.pop() {
            for next in self.graph.consumers(id).iter().filter(|next| self.contains(**next)) {
                let needed = match self.op(*next) {
                    Op::Join { .. } | Op::CrossProduct | Op::CrossSingleton | Op::FilterIfSome => 2,
                    Op::AntiJoin | Op::FilterIfNone => 1,
                    _ => 0,
                };
                if self.graph.inputs(*next).take(needed).all(|input| filled.contains(&input)) && filled.insert(*next) {
                    open.push(*next);
                }
            }
        }
        filled
    }

    /// Returns the exits and effects that the elements of `from` reach through operators that `pass`.
    fn outputs(&self, from: OperatorId, pass: impl Fn(OperatorId) -> bool) -> BTreeSet<OperatorId> {
        let (mut found, mut seen, mut open) = (BTreeSet::new(), BTreeSet::new(), vec![from]);
        while let Some(id) = open.pop() {
            for next in self.graph.consumers(id) {
                let only_excludes =
                    matches!(self.op(*next), Op::AntiJoin | Op::FilterIfNone) && self.graph.input(*next, 0) != Some(id);
                if !self.contains(*next) || self.op(*next).kind() == Kind::Effect {
                    found.insert(*next);
                }
                if self.contains(*next) && !only_excludes && pass(*next) && seen.insert(*next) {
                    open.push(*next);
                }
            }
        }
        found
    }

    fn may_wait(&self, defer: OperatorId) -> Diagnostic {
        let (graph, name) = (self.graph, self.graph.tick_name(self.id));
        let at = graph.tick_at(self.id).map_or("?", |at| graph.location_name(at));
        let stream = graph.describe(graph.input(defer, 0).unwrap_or(defer));
        Diagnostic::new(Code::DeadOperator, graph.span(defer), format!("deferred elements of {stream} may wait forever"))
            .label(format!("`{name}` runs again only when more input arrives"))
            .help(format!(
                "let a timer run the tick: add `.union({at}.interval(10ms).batch({name}).filter_map(|()| None))` to a collection in it"
            ))
    }
}
