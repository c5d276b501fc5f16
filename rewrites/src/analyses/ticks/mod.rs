//! Rules at the boundary of a tick group: what needs not be simultaneous with the rest of it leaves it.
//!
//! Only [`Edges`] leave: operators that the rest of the group does not read. So the group stays one node, and each of
//! its boundary operators has as many places as there are operators that could leave by it.

mod idle;
mod remainder;
mod split;

pub use split::{Split, splits};

use crate::Logical;
use crate::analyses::lineage::Memo;
use crate::analyses::{Constraints, Encoded};
use crate::language::Node;
use crate::language::condition::{Condition, Conditions};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::check::Closedness;
use suki_ir::{Kind, Order};
use suki_ir::{Op, OperatorId, Program, Shape, Stream, TickId, Ty};

/// For each `batch` and `all_ticks`, the stateless operators beside it that nothing else in the tick reads; the one
/// next to the boundary first.
#[derive(Clone, Debug, Default)]
pub struct Edges {
    beside: FxHashMap<OperatorId, Vec<OperatorId>>,
    all: FxHashSet<OperatorId>,
}

impl Edges {
    /// Those of a program.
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
        let anyway = !conditions.hold(Condition::StutterInvariant);
        let idles = |tick: TickId| anyway || idle::is_stutter_invariant(program, streams, lineage, tick);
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

    /// Whether an operator may leave its tick.
    pub fn contains(&self, operator: OperatorId) -> bool {
        self.all.contains(&operator)
    }

    /// The operators beside a boundary operator, the one next to it first.
    pub fn beside(&self, boundary: OperatorId) -> &[OperatorId] {
        self.beside.get(&boundary).map_or(&[], Vec::as_slice)
    }
}

/// Whether a value of this type may outlive its tick. What is not known may borrow from a singleton.
fn is_owned(ty: &Ty) -> bool {
    match ty {
        Ty::Unknown | Ty::Ref(_) => false,
        Ty::Tuple(items) | Ty::Path(_, items) => items.iter().all(is_owned),
        Ty::Array(item, _) => is_owned(item),
    }
}

/// What a `batch` yields in each tick when `stream` enters by it.
pub(crate) fn argument(encoded: &Encoded, batch: OperatorId, stream: Id) -> Option<Id> {
    let stream = encoded.graph.find(stream);
    let is_argument = |node: &Node| {
        encoded.logical(node) == Some(&Logical::Argument { batch }) && encoded.graph.find(node.children[0]) == stream
    };
    encoded.readers(stream).find(|parent| encoded.graph[*parent].nodes.iter().any(is_argument))
}

/// The operators beside `batch` that are still inside when `stream` enters by it.
pub fn entered(encoded: &Encoded, batch: OperatorId, stream: Id) -> &[OperatorId] {
    let beside = encoded.edges.beside(batch);
    let Some(argument) = argument(encoded, batch, stream) else { return beside };
    match beside.iter().rposition(|id| is_class(encoded, *id, argument)) {
        Some(last_outside) => &beside[last_outside + 1..],
        None => beside,
    }
}

/// What is made in each tick of what leaves by `output` as `stream`.
pub fn leaving(encoded: &Encoded, output: OperatorId, stream: Id) -> Option<Id> {
    let leaves = |node: &&Node| encoded.logical(node) == Some(&Logical::Project { output });
    encoded.graph[stream].nodes.iter().find(leaves).map(|node| encoded.graph.find(node.children[0]))
}

/// The operators beside `output` that are still inside when `body` leaves by it.
pub fn left(encoded: &Encoded, output: OperatorId, body: Id) -> &[OperatorId] {
    let beside = encoded.edges.beside(output);
    match beside.iter().position(|id| is_class(encoded, *id, body)) {
        Some(first_inside) => &beside[first_inside..],
        None => &[],
    }
}

fn is_class(encoded: &Encoded, operator: OperatorId, class: Id) -> bool {
    encoded.classes[operator.index()].is_some_and(|own| encoded.graph.find(own) == encoded.graph.find(class))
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
