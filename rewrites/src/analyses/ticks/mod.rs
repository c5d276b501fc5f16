//! Analyses of tick groups: the operators that may move out of a group, and the ways to partition it.
//!
//! Only [`Edges`] may move out: chains of stateless operators next to an entry or exit that the rest of the group does not read. The group
//! therefore stays one node, and its boundary may lie at any point of such a chain.

mod idle;
mod obstacle;
mod remainder;
mod split;

pub use obstacle::{Cause, Obstacle};
pub use split::Split;

use crate::analyses::lineage::Memo;
use crate::analyses::{Constraints, Encoded};
use crate::language::Node;
use crate::language::condition::{Condition, Conditions};
use crate::{Key, Logical};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::check::Closedness;
use suki_ir::{Kind, Order};
use suki_ir::{Op, OperatorId, Program, Shape, Stream, TickId, Ty};

/// The stateless operators next to each `batch` and `all_ticks` that nothing else in the tick reads. Each chain starts at the boundary.
#[derive(Clone, Debug, Default)]
pub struct Edges {
    beside: FxHashMap<OperatorId, Vec<OperatorId>>,
    all: FxHashSet<OperatorId>,
}

impl Edges {
    /// Finds the operators that may move out of the ticks of a program.
    pub(crate) fn of(
        program: &Program,
        streams: &[Stream],
        lineage: &Memo,
        constraints: &[Constraints],
        conditions: Conditions,
    ) -> Self {
        let consumers = program.consumers();
        let mut edges = Self::default();
        let is_collection = |id: OperatorId| streams[id.index()].shape == Shape::Collection;
        // An operator that crosses the boundary loses its annotation and its facts.
        let may_cross = |id: OperatorId| {
            let (own, input) = (constraints[id.index()], constraints[program.operator(id).inputs[0].index()]);
            own.closedness == Closedness::Closed && !own.has_needed_fact && input.closedness != Closedness::Open
        };
        let sole_reader = |id: OperatorId| match consumers[id.index()].as_slice() {
            [reader] => Some(*reader),
            _ => None,
        };
        let boundaries = |is: fn(&Op) -> bool| program.operator_ids().filter(move |id| is(&program.operator(*id).op));
        let skips_check = !conditions.hold(Condition::StutterInvariant);
        let idles =
            |tick: TickId| skips_check || idle::observer_of_idle_ticks(program, streams, lineage, tick).is_none();
        let idles: Vec<bool> = (0..program.ticks.len()).map(|tick| idles(TickId::new(tick))).collect();
        for batch in boundaries(|op| matches!(op, Op::Batch(_))) {
            let filters = program.operator(batch).op.tick().is_some_and(|tick| idles[tick.index()]);
            let enters_later = |op: &Op| match op {
                Op::Map(_) => true,
                Op::Filter(_) | Op::FilterMap(_) => filters,
                _ => false,
            };
            let next = |id: &OperatorId| {
                let reader =
                    sole_reader(*id).filter(|reader| is_collection(*id) && may_cross(*id) && may_cross(*reader));
                reader.filter(|reader| enters_later(&program.operator(*reader).op) && is_collection(*reader))
            };
            edges.add(batch, std::iter::successors(next(&batch), next).collect());
        }
        for output in boundaries(|op| matches!(op, Op::AllTicks)) {
            let next = |id: &OperatorId| {
                let before = program.operator(*id).inputs[0];
                let stage = matches!(
                    program.operator(before).op,
                    Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_)
                );
                let leaves =
                    stage && may_cross(before) && !edges.all.contains(&before) && sole_reader(before) == Some(*id);
                let core = program.operator(before).inputs.first().filter(|_| leaves)?;
                (is_collection(*core) && is_owned(&streams[core.index()].element)).then_some(before)
            };
            let beside = std::iter::successors(next(&output), next).collect();
            edges.add(output, beside);
        }
        edges
    }

    fn add(&mut self, boundary: OperatorId, beside: Vec<OperatorId>) {
        self.all.extend(&beside);
        self.beside.insert(boundary, beside);
    }

    /// Returns whether an operator may move out of its tick.
    pub fn contains(&self, operator: OperatorId) -> bool {
        self.all.contains(&operator)
    }

    /// Returns the movable operators next to a boundary operator, the nearest first.
    pub fn beside(&self, boundary: OperatorId) -> &[OperatorId] {
        self.beside.get(&boundary).map_or(&[], Vec::as_slice)
    }
}

/// Returns whether a value of this type may outlive its tick. A value of unknown type may borrow from a singleton.
pub(super) fn is_owned(ty: &Ty) -> bool {
    match ty {
        Ty::Unknown | Ty::Ref(_) => false,
        Ty::Tuple(items) | Ty::Path(_, items) => items.iter().all(is_owned),
        Ty::Array(item, _) => is_owned(item),
    }
}

/// Returns the class that `batch` yields inside the tick when its input is `stream`.
pub(crate) fn argument(encoded: &Encoded, batch: OperatorId, stream: Id) -> Option<Id> {
    let stream = encoded.graph.find(stream);
    let is_argument = |node: &Node| {
        encoded.logical(node) == Some(&Logical::Argument { batch }) && encoded.graph.find(node.children[0]) == stream
    };
    encoded.view().readers(stream).find(|parent| encoded.graph[*parent].nodes.iter().any(is_argument))
}

/// Returns the movable operators after `batch` that are still inside the tick when its input is `stream`.
pub fn entered(encoded: &Encoded, batch: OperatorId, stream: Id) -> &[OperatorId] {
    let beside = encoded.edges.beside(batch);
    let Some(argument) = argument(encoded, batch, stream) else { return beside };
    match beside.iter().rposition(|id| encoded.view().is_class_of(*id, argument)) {
        Some(last_outside) => &beside[last_outside + 1..],
        None => beside,
    }
}

/// Returns the class inside the tick that the exit `output` turns into `stream`.
pub fn leaving(encoded: &Encoded, output: OperatorId, stream: Id) -> Option<Id> {
    let leaves = |node: &&Node| encoded.logical(node) == Some(&Logical::Project { output });
    encoded.graph[stream].nodes.iter().find(leaves).map(|node| encoded.graph.find(node.children[0]))
}

/// Returns the movable operators before the exit `output` that are still inside the tick when its input is `body`.
pub fn left(encoded: &Encoded, output: OperatorId, body: Id) -> &[OperatorId] {
    let beside = encoded.edges.beside(output);
    match beside.iter().position(|id| encoded.view().is_class_of(*id, body)) {
        Some(first_inside) => &beside[first_inside..],
        None => &[],
    }
}

/// Returns whether `split-stateless-tick` applies to a tick. One without an aggregate is left to the rules that move operators out of it.
pub(crate) fn is_stateless(program: &Program, streams: &[Stream], tick: TickId) -> bool {
    let is_inside = |id: &OperatorId| streams[id.index()].group() == Some(tick);
    let is_unordered = |id: OperatorId| streams[id.index()].order == Order::None;
    let (mut batches, mut aggregates) = (0, 0);
    let mut group =
        program.operator_ids().filter(|id| is_inside(id) || program.operator(*id).inputs.iter().any(is_inside));
    let fits = group.all(|id| match &program.operator(id).op {
        Op::Batch(_) => {
            batches += 1;
            is_unordered(id)
        }
        Op::AllTicks => is_unordered(id),
        Op::FilterIfSome => true,
        op => {
            aggregates += usize::from(op.kind() == Kind::Aggregate);
            matches!(op.kind(), Kind::Stateless | Kind::Aggregate)
        }
    });
    fits && (batches == 1 || program.tick(tick).name.starts_with(suki_ir::combiner::TICK_PREFIX)) && aggregates > 0
}

/// Returns the distribution that stands for the split with index `number`. A tick group has no elements, so the key encodes the index.
pub(crate) fn split_distribution(number: usize) -> crate::Distribution {
    crate::Distribution::Hash(Key::Path(vec![number.to_string()]))
}

/// Returns the ways to partition a tick group. The group must be stutter invariant, which then also holds for each key.
///
/// # Errors
/// Returns the first condition that fails, if there is no way.
pub fn splits(encoded: &Encoded, tick: TickId) -> Result<Vec<Split>, Obstacle> {
    let facts = &encoded.source_facts;
    split::find(
        encoded.view(),
        &encoded.edges,
        &facts.guarantees,
        &facts.delivery,
        encoded.barriers.shared_tick(tick),
        tick,
    )
}

impl Split {
    /// Returns the key of a stream of the group, or `None` if it has no known key.
    pub fn key(&self, encoded: &Encoded, stream: Id) -> Option<&Key> {
        self.key_of(encoded.view(), stream)
    }
}
