//! Rules at the boundary of a tick group: what needs not be simultaneous with the rest of it leaves it.
//!
//! Only [`Edges`] leave: operators that the rest of the group does not read. So the group stays one node, and each of
//! its boundary operators has as many places as there are operators that could leave by it.

pub mod filter_across_batch;
mod idle;
pub mod map_across_batch;
mod remainder;
mod split;
pub mod split_by_key;
pub mod split_stateless_tick;
pub mod stateless_across_all_ticks;

pub use split::{Split, splits};

use crate::condition::{Condition, Conditions};
use crate::encode::{Constraints, Encoded};
use crate::language::{Head, Node};
use crate::lineage::Memo;
use crate::rule::{Derived, Side};
use crate::{Logical, algebra};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use smallvec::smallvec;
use suki_ir::check::Closedness;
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

/// Operators beside a `batch` that `fits` says yes to, applied before it: to what enters, and to what makes the group
/// tick.
pub(crate) fn enter_later(encoded: &mut Encoded, node: &Node, fits: fn(&Op) -> bool) -> Vec<Derived> {
    match encoded.logical(node) {
        Some(&Logical::Trigger { batch }) => {
            let next = next_inside(encoded, batch, node.children[0]).filter(|(op, _)| fits(op));
            let derive = |(_, stage)| {
                let left = Side::leaf(node.clone());
                Derived { left, right: over(encoded, node.head, stage) }
            };
            next.map(derive).into_iter().collect()
        }
        Some(Logical::InTick(op)) if fits(op) => {
            let (op, mut derived) = (op.clone(), Vec::new());
            for (argument, head) in algebra::nodes(encoded, node.children[0]) {
                let Logical::Argument { batch } = &*head else { continue };
                let next = next_inside(encoded, *batch, argument.children[0]).filter(|(next, _)| *next == op);
                if let Some((_, stage)) = next {
                    let right = over(encoded, argument.head, stage);
                    derived.push(Derived { left: Side::over(node.clone(), Side::leaf(argument)), right });
                }
            }
            derived
        }
        _ => Vec::new(),
    }
}

fn over(encoded: &mut Encoded, head: Head, stage: Node) -> Side {
    let stream = encoded.graph.add(stage.clone());
    Side::over(Node { head, children: smallvec![stream] }, Side::leaf(stage))
}

/// The operator that `stream`, which enters by `batch`, comes to first inside: by itself, and applied before.
fn next_inside(encoded: &mut Encoded, batch: OperatorId, stream: Id) -> Option<(Op, Node)> {
    let input = encoded.program().operator(batch).inputs[0];
    let mut before = encoded.graph.find(encoded.classes[input.index()]?);
    for id in encoded.edges.beside(batch).to_vec() {
        let op = encoded.program().operator(id).op.clone();
        let head = encoded.intern(Logical::Stateless(vec![op.clone()]));
        let stage = Node { head, children: smallvec![before] };
        if before == encoded.graph.find(stream) {
            return Some((op, stage));
        }
        let after = encoded.graph.add(stage);
        before = encoded.graph.find(after);
    }
    None
}
