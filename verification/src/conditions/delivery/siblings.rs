//! A tick or an unkeyed `scan` sees all results of one element or none, unless the plan partitions it by key and no result merges
//! the state of several partitions.
//!
//! These *siblings* come from a `flat_map`, a `scan` or a join, or from paths that fork and meet again. The checker finds their paths in
//! the source. The plan must have the same streams, from one copy of a fork, and without an exchange other than one that
//! packs all of them into one message.

use super::{Broken, Classes, Flow, Graph, reached};
use crate::conditions::Keys;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::combiner::LIFT;
use suki_ir::{Kind, OperatorId, Shape};

type Operators = BTreeSet<OperatorId>;

/// The operators that decide whether siblings travel in one message.
pub(super) struct Packing {
    /// The exchanges that send each batch of a partition as one list.
    pub channels: Operators,
    /// The operators that may yield results of one element at several partitions.
    pub scattering: Operators,
    /// The joins of the source that have elements before any input. At a partition, an input could arrive between two of those.
    pub preloaded: Operators,
}

/// Returns the operators of the plan that separate siblings.
///
/// `totals` has the `arrival_order` of each `scan` whose results are merged across partitions.
pub(super) fn separated(
    source: &Graph<'_>,
    plan: &Graph<'_>,
    classes: &Classes,
    keys: &Keys<'_>,
    packing: &Packing,
    totals: &Operators,
) -> Vec<Broken> {
    let twins = plan.ids().filter(|id| matches!(plan.flow(*id), Flow::Choice | Flow::Entry));
    let twins = twins.filter_map(|id| Some((plan.view.origins[id.index()]?, id)));
    let observers: Vec<(OperatorId, OperatorId)> = twins.filter(|(written, _)| observes(source, *written)).collect();
    let compared = Compared { source, plan, classes, packing, totals, observers };
    // A join that frees its pairs matches each element at most once.
    let frees = std::cell::LazyCell::new(|| suki_ir::check::operators_that_free(source.view.program));
    let mut found = Vec::new();
    for id in reached(compared.observers.iter().map(|(written, _)| *written), |id| source.local_inputs(id)) {
        let multiplies = source.op(id).closures().last().is_some_and(|closure| match source.op(id).name() {
            "flat_map" => closure.text() != LIFT && !keys.returns_option(closure.text()),
            name => name == "scan" && !keys.emits_at_most_one(closure.text()),
        });
        if multiplies || matches!(source.flow(id), Flow::Pairs | Flow::PairsUntil) && !frees[id.index()] {
            found.extend(compared.separation(id, vec![id]));
        }
        found.extend(compared.separation(id, meetings(source, keys, id)));
    }
    found.into_iter().map(|id| (id, "a tick or scan may see only some results of one element".into())).collect()
}

fn shape(graph: &Graph<'_>, id: OperatorId) -> Shape {
    graph.view.streams[id.index()].shape
}

fn is_value(graph: &Graph<'_>, id: OperatorId) -> bool {
    matches!(shape(graph, id), Shape::Singleton | Shape::Optional)
}

/// Returns the readers that get the siblings of a stream together.
fn next(source: &Graph<'_>, id: OperatorId) -> Vec<OperatorId> {
    let keeps = |reader: &OperatorId| match source.flow(*reader) {
        Flow::Unordered => !source.is_outside_ticks(*reader),
        Flow::Log | Flow::Output | Flow::Move => false,
        _ => source.op(*reader).name() != "defer_tick",
    };
    source.local_readers(id).filter(|reader| !is_value(source, id) && keeps(reader)).collect()
}

/// Returns whether an operator enters a tick, or chooses the order of an unkeyed `scan`.
fn observes(source: &Graph<'_>, id: OperatorId) -> bool {
    let in_order = |at: OperatorId| {
        let passes = at == id || matches!(source.flow(at), Flow::Each | Flow::Inspect);
        if passes && shape(source, at) == Shape::Collection { next(source, at) } else { Vec::new() }
    };
    source.flow(id) == Flow::Entry || reached([id], in_order).into_iter().any(|at| source.flow(at) == Flow::Scan)
}

/// Returns whether an operator enters a tick that computes or reads an unkeyed aggregate of its elements.
fn aggregates(source: &Graph<'_>, entry: OperatorId) -> bool {
    let is_keyed = |id| matches!(shape(source, id), Shape::Keyed | Shape::RunningKeyed);
    let inside = reached([entry], |id| if source.is_outside_ticks(id) { Vec::new() } else { next(source, id) });
    inside.into_iter().any(|id| is_value(source, id) || source.op(id).kind() == Kind::Aggregate && !is_keyed(id))
}

/// Returns the unions and the entries of ticks at which two readers of `fork` arrive by different arguments.
fn meetings(source: &Graph<'_>, keys: &Keys<'_>, fork: OperatorId) -> Vec<OperatorId> {
    let branches = next(source, fork);
    if branches.len() < 2 {
        return Vec::new();
    }
    // By union or tick: the number of each branch that arrives, its argument unless that is the fork, and the operator.
    let mut places: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (number, branch) in branches.iter().copied().enumerate() {
        let mut edges = vec![(None, branch)];
        for from in reached([branch], |id| next(source, id)) {
            edges.extend(next(source, from).into_iter().map(|to| (Some(from), to)));
        }
        for (from, to) in edges.into_iter().filter(|(_, to)| matches!(source.flow(*to), Flow::Union | Flow::Entry)) {
            places.entry(source.op(to).tick().ok_or(to)).or_default().push((number, from, to));
        }
    }
    let met = places.into_values().filter(|arrivals| {
        let mut pairs = arrivals.iter().flat_map(|one| arrivals.iter().map(move |other| (one, other)));
        pairs.any(|((one, from, _), (other, other_from, _))| {
            let differ = one != other && (from.is_none() || from != other_from);
            differ && !source.are_exclusive(keys, fork, [branches[*one], branches[*other]])
        })
    });
    met.flatten().map(|(.., operator)| operator).collect()
}

struct Compared<'a> {
    source: &'a Graph<'a>,
    plan: &'a Graph<'a>,
    classes: &'a Classes,
    packing: &'a Packing,
    totals: &'a Operators,
    /// The operators at which other input could come between siblings, in the source and in the plan.
    observers: Vec<(OperatorId, OperatorId)>,
}

impl Compared<'_> {
    /// Checks the paths from `origin`, on which the operators `first` are the first that carry siblings.
    fn separation(&self, origin: OperatorId, first: Vec<OperatorId>) -> Option<OperatorId> {
        let Self { source, plan, .. } = self;
        let is_fork = first != [origin];
        let carrying = reached(first, |id| next(source, id));
        // The entries of one tick must get their siblings from the same copy of a fork.
        let mut groups: BTreeMap<_, (Operators, Operators)> = BTreeMap::new();
        for (written, planned) in self.observers.iter().filter(|(written, _)| carrying.contains(written)) {
            let group = groups.entry(plan.op(*planned).tick().ok_or(*planned)).or_default();
            group.0.insert(*written);
            group.1.insert(*planned);
        }
        groups.into_values().find_map(|(written, planned)| self.follow(origin, is_fork, &written, &planned))
    }

    /// Follows the paths from `origin` to one observer, whose operators are `written` in the source and `planned` in the plan.
    fn follow(
        &self,
        origin: OperatorId,
        is_fork: bool,
        written: &Operators,
        planned: &Operators,
    ) -> Option<OperatorId> {
        let Self { source, plan, classes, .. } = self;
        let end = *planned.first()?;
        if self.totals.contains(&end) {
            return Some(end);
        }
        let upstream = |graph: &Graph<'_>, ends: &Operators| {
            reached(ends.iter().flat_map(|end| graph.local_inputs(*end)), |id| graph.local_inputs(id))
        };
        let (on_paths, before) = (upstream(source, written), upstream(plan, planned));
        let is_copy = |id: OperatorId| classes.are_equal_bags(origin, id);
        let onward = |id| plan.local_readers(id).filter(|id| before.contains(id) || planned.contains(id));
        // A fork may be moved before its paths part.
        let starts = |id: &OperatorId| is_copy(*id) && (!is_fork || onward(*id).any(|reader| !is_copy(reader)));
        let starts: Vec<OperatorId> = before.iter().copied().filter(starts).collect();
        let paths = reached(starts.iter().flat_map(|id| onward(*id)), onward);
        let streams = reached([origin], |id| next(source, id).into_iter().filter(|id| on_paths.contains(id)));
        let packs_all = |channel: OperatorId| {
            self.packing.channels.contains(&channel) && streams.is_disjoint(&self.packing.preloaded) && {
                let first = starts.iter().copied().filter(|id| !paths.contains(id));
                let before = reached(first, |id| onward(id).filter(move |reader| *reader != channel));
                before.is_disjoint(planned) && before.is_disjoint(&self.packing.scattering)
            }
        };
        let mut exchanges = paths.iter().copied().filter(|id| plan.flow(*id) == Flow::Move && !packs_all(*id));
        let is_split = plan.view.program.parts(plan.view.streams[end.index()].at) > 1;
        if is_split && !written.iter().any(|entry| aggregates(source, *entry)) {
            return exchanges.find(|id| plan.op(*id).name() == "replicate");
        }
        // Plans regroup unions.
        let is_kept = |id: OperatorId| {
            source.flow(id) == Flow::Union || paths.iter().chain(&starts).any(|twin| classes.are_equal_bags(id, *twin))
        };
        let is_copied = is_fork && starts.iter().filter(|id| !paths.contains(id)).count() > 1;
        exchanges.next().or((is_copied || !streams.iter().copied().all(is_kept)).then_some(end))
    }
}
