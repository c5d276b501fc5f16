//! A tick or a `scan` sees all results of one element or none. If the plan partitions it by a key, that holds for each key.
//!
//! These *siblings* come from a `flat_map`, a `scan` or a join, or from paths that fork and meet again. The checker finds their paths in
//! the source. The plan must have the same streams, from one copy of a fork and at one instance. Each exchange on the way must carry all
//! siblings in one message, except that the last one may have a message for each key. No barrier may follow, because its rare events
//! could pass between siblings at different partitions.

use super::claims::has_one_result;
use super::{Broken, Classes, Flow, Graph, items, reached};
use crate::conditions::{Keys, Placing};
use crate::packing::{KEYED_RULE, RULE};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use suki_certificate::Distribution;
use suki_ir::combiner::is_exit;
use suki_ir::{Kind, OperatorId, Order, Shape};

type Operators = BTreeSet<OperatorId>;

/// Returns the operators of the plan that separate siblings. `shared` has the operators behind barriers.
pub(super) fn separated(
    source: &Graph<'_>,
    plan: &Graph<'_>,
    classes: &Classes,
    placing: &Placing<'_>,
    shared: &Operators,
) -> Vec<Broken> {
    let keys = &placing.keys;
    let twins = plan.ids().filter(|id| matches!(plan.flow(*id), Flow::Choice | Flow::Entry));
    let twins = twins.filter_map(|id| Some((plan.view.origins[id.index()]?, id)));
    let observers: Vec<(OperatorId, OperatorId)> = twins.filter(|(written, _)| observes(source, *written)).collect();
    let (late, meetings_of_siblings) = (items::late(plan), RefCell::default());
    let compared = Compared { source, plan, classes, placing, shared, late, observers, meetings_of_siblings };
    let multiplies = multiplying(source, keys);
    let mut found = Vec::new();
    for id in reached(compared.observers.iter().map(|(written, _)| *written), |id| source.local_inputs(id)) {
        if multiplies(id) {
            found.extend(compared.separation(id, vec![id]));
        }
        found.extend(compared.separation(id, meetings(source, Some(keys), id)));
    }
    found.into_iter().map(|id| (id, "a tick or scan may see only some results of one element".into())).collect()
}

/// Returns the test whether an operator may yield several results for one element.
fn multiplying(source: &Graph<'_>, keys: &Keys<'_>) -> impl Fn(OperatorId) -> bool {
    // A join that frees its pairs matches each element at most once.
    let frees = std::cell::LazyCell::new(move || suki_ir::check::operators_that_free(source.view.program));
    move |id| {
        ["flat_map", "scan"].contains(&source.op(id).name()) && !has_one_result(source.op(id), keys.subset)
            || matches!(source.flow(id), Flow::Pairs | Flow::PairsUntil) && !frees[id.index()]
    }
}

fn shape(graph: &Graph<'_>, id: OperatorId) -> Shape {
    graph.view.streams[id.index()].shape
}

fn is_value(graph: &Graph<'_>, id: OperatorId) -> bool {
    matches!(shape(graph, id), Shape::Singleton | Shape::Optional)
}

/// Lists the local inputs whose elements may cause results of an operator. A watermark causes none.
fn causes(graph: &Graph<'_>, id: OperatorId) -> impl Iterator<Item = OperatorId> {
    graph.local_inputs(id).take(graph.inputs(id).len() - usize::from(graph.flow(id).has_watermark()))
}

/// Lists the local readers in which the elements of a stream may cause results.
fn data_readers(graph: &Graph<'_>, id: OperatorId) -> impl Iterator<Item = OperatorId> {
    graph.local_readers(id).filter(move |reader| causes(graph, *reader).any(|input| input == id))
}

/// Returns the readers that get the siblings of a stream together.
fn next(source: &Graph<'_>, id: OperatorId) -> Vec<OperatorId> {
    let keeps = |reader: &OperatorId| match source.flow(*reader) {
        Flow::Unordered => !source.is_outside_ticks(*reader),
        Flow::Log | Flow::Output | Flow::Move => false,
        _ => source.op(*reader).name() != "defer_tick",
    };
    data_readers(source, id).filter(keeps).collect()
}

/// Returns whether an operator enters a tick whose results depend on its batches, or chooses the order of a `scan`.
fn observes(source: &Graph<'_>, id: OperatorId) -> bool {
    if source.flow(id) == Flow::Entry {
        let tick = source.op(id).tick();
        let inside = |at| source.local_readers(at).filter(|it| source.view.streams[it.index()].group() == tick);
        let is_plain = |at: OperatorId| source.op(at).kind() == Kind::Stateless || source.op(at).name() == "batch";
        return tick.is_some_and(|tick| source.view.program.tick_kind(tick).is_scope())
            || !reached([id], inside).into_iter().all(is_plain);
    }
    let in_order = |at: OperatorId| {
        let passes = matches!(source.flow(at), Flow::Choice | Flow::Each | Flow::Inspect);
        if passes { next(source, at) } else { Vec::new() }
    };
    // A sequence keeps its siblings adjacent, and a tick has taken them together.
    source.is_outside_ticks(id)
        && source.inputs(id).iter().all(|input| source.view.streams[input.index()].order == Order::None)
        && reached([id], in_order).into_iter().any(|at| source.flow(at) == Flow::Scan)
}

/// Returns whether the entries of a keyed aggregate behind `id` are grouped again, so that one result may cover several keys.
fn regroups(source: &Graph<'_>, id: OperatorId) -> bool {
    let behind = reached([id], |id| next(source, id));
    let unkeyed = behind.into_iter().filter(|id| ["entries", "values", "keys"].contains(&source.op(*id).name()));
    let groups = |id| ["key_by", "scan"].contains(&source.op(id).name()) || source.op(id).kind() == Kind::Aggregate;
    reached(unkeyed, |id| next(source, id)).into_iter().any(groups)
}

/// Returns whether an operator enters a tick that computes or reads an unkeyed aggregate of its elements.
fn aggregates(source: &Graph<'_>, entry: OperatorId) -> bool {
    let is_keyed = |id| matches!(shape(source, id), Shape::Keyed | Shape::RunningKeyed);
    let inside = reached([entry], |id| {
        if source.is_outside_ticks(id) || is_value(source, id) { Vec::new() } else { next(source, id) }
    });
    inside.into_iter().any(|id| is_value(source, id) || source.op(id).kind() == Kind::Aggregate && !is_keyed(id))
}

/// Returns whether a join pairs the results of an observer with each other, so that one pair may show several keys.
fn is_joined_again(source: &Graph<'_>, observer: OperatorId) -> bool {
    let behind = reached([observer], |id| next(source, id));
    let mut joins = behind.iter().filter(|id| matches!(source.flow(**id), Flow::Pairs | Flow::PairsUntil));
    joins.any(|id| source.is_outside_ticks(*id) && source.inputs(*id)[..2].iter().all(|side| behind.contains(side)))
}

/// Returns the unions, joins and entries of ticks at which two readers of `fork` arrive by different arguments.
///
/// With `keys`, readers whose filters exclude each other do not count.
fn meetings(source: &Graph<'_>, keys: Option<&Keys<'_>>, fork: OperatorId) -> Vec<OperatorId> {
    let branches = next(source, fork);
    if branches.len() < 2 {
        return Vec::new();
    }
    let may_meet = |id: OperatorId| match source.flow(id) {
        Flow::Pairs | Flow::PairsUntil => {
            source.is_outside_ticks(id) && source.view.streams[id.index()].scope.is_none()
        }
        flow => matches!(flow, Flow::Union | Flow::Entry),
    };
    // By operator or tick: the number of each branch that arrives, its argument unless that is the fork, and the operator.
    let mut places: BTreeMap<_, Vec<_>> = BTreeMap::new();
    // A value that several branches reach is one result, so it continues as a branch of its own.
    let (behind, mut seen) =
        (branches.iter().flat_map(|branch| reached([*branch], |id| next(source, id))), Operators::new());
    let merging: Operators = behind.filter(|id| is_value(source, *id) && !seen.insert(*id)).collect();
    let until_merged = |id: OperatorId| if merging.contains(&id) { Vec::new() } else { next(source, id) };
    let merged = &reached(branches.iter().copied(), until_merged) & &merging;
    for (number, branch) in branches.iter().copied().chain(merged).enumerate() {
        let is_written = number < branches.len();
        let onward = |id| if is_written { until_merged(id) } else { next(source, id) };
        let mut edges = Vec::from_iter(is_written.then_some((None, branch)));
        for from in reached([branch], onward) {
            edges.extend(onward(from).into_iter().map(|to| (Some(from), to)));
        }
        for (from, to) in edges.into_iter().filter(|(_, to)| may_meet(*to)) {
            places.entry(source.op(to).tick().ok_or(to)).or_default().push((number, from, to));
        }
    }
    let met = places.into_values().filter(|arrivals| {
        let mut pairs = arrivals.iter().flat_map(|one| arrivals.iter().map(move |other| (one, other)));
        pairs.any(|((one, from, _), (other, other_from, _))| {
            let differ = one != other && (from.is_none() || from != other_from);
            let keys = keys.filter(|_| *one.max(other) < branches.len());
            differ && !keys.is_some_and(|keys| source.are_exclusive(keys, fork, [branches[*one], branches[*other]]))
        })
    });
    met.flatten().map(|(.., operator)| operator).collect()
}

struct Compared<'a, 'p> {
    source: &'a Graph<'a>,
    plan: &'a Graph<'a>,
    classes: &'a Classes,
    placing: &'a Placing<'p>,
    shared: &'a Operators,
    /// The streams of the plan that get recovered elements or the items of a `source_iter` through a move.
    late: Operators,
    /// The operators at which other input could come between siblings, in the source and in the plan.
    observers: Vec<(OperatorId, OperatorId)>,
    /// By fork of the source: the places where its paths meet, even if their filters exclude each other.
    meetings_of_siblings: RefCell<BTreeMap<OperatorId, Vec<OperatorId>>>,
}

impl Compared<'_, '_> {
    /// Returns the streams of the source that have several results of one element because `id` has.
    ///
    /// An aggregate turns them into one value, but that value may meet the others, or another aggregate of them.
    fn carriers(&self, id: OperatorId) -> Vec<OperatorId> {
        if is_value(self.source, id) {
            return Vec::new();
        }
        let mut known = self.meetings_of_siblings.borrow_mut();
        [next(self.source, id), known.entry(id).or_insert_with(|| meetings(self.source, None, id)).clone()].concat()
    }

    /// Returns whether an operator of the plan may yield the results of one element at several partitions, or at several times.
    fn scatters(&self, id: OperatorId) -> bool {
        let is_apart = |side: &OperatorId| {
            self.late.contains(side) || *self.placing.distribution(*side) == Distribution::Replicated
        };
        // Each event waits for its own locks.
        let is_before_locks = self.plan.local_readers(id).any(|scan| self.placing.rule(scan) == crate::locks::RULE);
        self.shared.contains(&id)
            || is_before_locks
            || matches!(self.plan.flow(id), Flow::Pairs | Flow::PairsUntil)
                && self.plan.inputs(id)[..2].iter().any(is_apart)
    }

    /// Returns whether a move of the plan carries the siblings of each key in one message: as a list, or merged by a combiner.
    fn keeps_each_key(&self, channel: OperatorId) -> bool {
        let Self { source, plan, .. } = self;
        let sent = plan.inputs(channel)[0];
        let exit = if plan.op(sent).name() == "key_by" { plan.inputs(sent)[0] } else { sent };
        let written =
            plan.view.origins[exit.index()].filter(|id| is_exit(source.view.program, source.view.streams, *id));
        self.placing.rule(channel) == KEYED_RULE
            || plan.op(channel).name() == "exchange" && written.is_some_and(|exit| !regroups(source, exit))
    }

    /// Checks the paths from `origin`, on which the operators `first` are the first that carry siblings.
    fn separation(&self, origin: OperatorId, first: Vec<OperatorId>) -> Option<OperatorId> {
        let (plan, is_fork) = (self.plan, first != [origin]);
        let carrying = reached(first, |id| self.carriers(id));
        // The entries of one tick must get their siblings from the same copy of a fork.
        let mut groups: BTreeMap<_, (Operators, Operators)> = BTreeMap::new();
        for (written, planned) in self.observers.iter().filter(|(written, _)| carrying.contains(written)) {
            let group = groups.entry(plan.op(*planned).tick().ok_or(*planned)).or_default();
            group.0.insert(*written);
            group.1.insert(*planned);
        }
        groups.into_values().find_map(|(written, planned)| {
            let follow = |origin| self.follow(origin, is_fork, &written, &planned);
            let found = follow(origin);
            let is_union = |id| self.source.flow(id) == Flow::Union;
            if !(is_fork && is_union(origin)) {
                return found;
            }
            // Plans regroup unions. The paths then part at each operand of the fork.
            let operands = reached([origin], |id| self.source.local_inputs(id).filter(move |_| is_union(id)));
            let operands = Vec::from_iter(operands.into_iter().filter(|id| !is_union(*id)));
            let is_regrouped = found.is_some() || self.bypasses(origin, &operands);
            operands.into_iter().filter(|_| is_regrouped).find_map(follow)
        })
    }

    /// Returns whether the plan computes a later union of the source from one of the `operands` of `union`, instead of from that union.
    fn bypasses(&self, union: OperatorId, operands: &[OperatorId]) -> bool {
        let Self { source, plan, classes, .. } = self;
        let mut later = reached([union], |id| source.local_readers(id).filter(|id| source.flow(*id) == Flow::Union));
        later.remove(&union);
        let copies = plan.ids().filter(|id| operands.iter().any(|operand| classes.are_equal_bags(*operand, *id)));
        let passes = |id: &OperatorId| {
            matches!(plan.flow(*id), Flow::Union | Flow::Move | Flow::Unordered) && !classes.are_equal_bags(union, *id)
        };
        let beside = reached(copies, |id| plan.local_readers(id).filter(passes));
        beside.iter().any(|id| later.iter().any(|written| classes.are_equal_bags(*written, *id)))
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
        let upstream = |graph: &Graph<'_>, ends: &Operators| {
            reached(ends.iter().flat_map(|end| causes(graph, *end)), |id| causes(graph, id))
        };
        let (on_paths, before) = (upstream(source, written), upstream(plan, planned));
        let is_copy = |id: OperatorId| classes.are_equal_bags(origin, id);
        let onward = |id| data_readers(plan, id).filter(|id| before.contains(id) || planned.contains(id));
        // A fork may be moved before its paths part.
        let starts = |id: &OperatorId| is_copy(*id) && (!is_fork || onward(*id).any(|reader| !is_copy(reader)));
        let starts: Vec<OperatorId> = before.iter().copied().filter(starts).collect();
        let paths = reached(starts.iter().flat_map(|id| onward(*id)), onward);
        let streams = reached([origin], |id| next(source, id).into_iter().filter(|id| on_paths.contains(id)));
        let first = Vec::from_iter(starts.iter().copied().filter(|id| !paths.contains(id)));
        // The elements of a fork are no siblings yet.
        let mut carriers = paths.iter().chain(planned).chain(first.iter().filter(|_| !is_fork));
        if let Some(id) = carriers.find(|id| self.scatters(**id)) {
            return Some(*id);
        }
        let is_move = |id: &OperatorId| plan.flow(*id) == Flow::Move;
        let has_key = || {
            planned.iter().all(|id| matches!(self.placing.distribution(*id), Distribution::Hash(_)))
                && !written.iter().any(|end| aggregates(source, *end) || is_joined_again(source, *end))
        };
        let keeps = |channel: OperatorId| {
            let beside = reached(first.iter().copied(), |id| onward(id).filter(move |reader| *reader != channel));
            let is_last = || !reached(onward(channel), onward).iter().any(is_move);
            beside.is_disjoint(planned)
                && (self.placing.rule(channel) == RULE || self.keeps_each_key(channel) && is_last() && has_key())
        };
        if let Some(channel) = paths.iter().copied().filter(is_move).find(|channel| !keeps(*channel)) {
            return Some(channel);
        }
        // No rule takes such an operator across a network operator, so its results are together however the plan computes them.
        if !is_fork && !before.iter().any(|id| is_move(id) || self.scatters(*id)) {
            return None;
        }
        // Plans regroup unions.
        let is_kept = |id: OperatorId| {
            source.flow(id) == Flow::Union || paths.iter().chain(&starts).any(|twin| classes.are_equal_bags(id, *twin))
        };
        (is_fork && first.len() > 1 || !streams.iter().copied().all(is_kept)).then_some(end)
    }
}
