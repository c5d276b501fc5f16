//! The streams of lazy locations: those that rewrites must preserve, and those that cost a log entry or a sync.

use super::reached;
use super::view::View;
use egg::Id;
use rustc_hash::FxHashSet;
use suki_ir::durability::Durability;
use suki_ir::{Fact, Kind, Op, OperatorId, Program, Stream};

/// The classes that need no log entry, and those that wait for a sync. They are computed after the algebraic rules.
#[derive(Default)]
pub(crate) struct DiskUse {
    unlogged: FxHashSet<Id>,
    synced: FxHashSet<Id>,
}

impl DiskUse {
    pub(super) fn of(view: View<'_>) -> Self {
        let (program, streams) = (view.program(), view.streams());
        let durability = Durability::of(program, streams);
        let classes = |has: &dyn Fn(OperatorId) -> bool| -> FxHashSet<Id> {
            let classes = program.operator_ids().filter(|id| has(*id)).flat_map(|id| view.classes_of(id));
            classes.flat_map(|class| view.with_forgotten(class)).collect()
        };
        let unlogged = classes(&|id| program.is_lazy(streams[id.index()].at) && !durability.is_logged(id));
        Self {
            unlogged: &unlogged - &classes(&|id| durability.is_logged(id)),
            synced: classes(&|id| durability.is_synced(id) && durability.follows_state(id)),
        }
    }

    /// Returns whether a durable process logs the stream when it receives it. A stream that only rewrites have is assumed to be logged.
    pub fn is_logged(&self, stream: Id) -> bool {
        !self.unlogged.contains(&stream)
    }

    /// Returns whether the stream comes from a network operator whose elements wait for a sync at their lazy sender.
    pub fn waits_for_sync(&self, stream: Id) -> bool {
        self.synced.contains(&stream)
    }
}

/// Returns whether an operator has `#[volatile]` at a location where that has an effect.
pub(super) fn is_marked(program: &Program, streams: &[Stream], id: OperatorId) -> bool {
    program.operator(id).facts.contains(&Fact::Volatile) && program.is_lazy(streams[id.index()].at)
}

/// Returns the streams whose readers must stay as they are written, so that the same elements are volatile in every plan.
///
/// These are the marked streams, the volatile streams that join others, and the unions that read either.
pub(super) fn volatile_borders(program: &Program, streams: &[Stream]) -> Vec<OperatorId> {
    let durability = Durability::of(program, streams);
    let (mut upstream, mut downstream) = (Vec::new(), Vec::new());
    for id in program.operator_ids().filter(|id| program.is_lazy(streams[id.index()].at)) {
        let (operator, is_marked) = (program.operator(id), is_marked(program, streams, id));
        downstream.extend(is_marked.then_some(id));
        match operator.op.kind() {
            Kind::Hop => {}
            // A rule could remove the operator, or move earlier stages past it.
            kind if is_marked && kind != Kind::Stateless => downstream.extend(&operator.inputs),
            _ if durability.is_volatile(id) => {}
            _ => upstream.extend(operator.inputs.iter().copied().filter(|input| durability.is_volatile(*input))),
        }
    }
    let is_union = |id: OperatorId| program.operator(id).op == Op::Union;
    downstream.extend(reached(upstream, |id| match is_union(id) && !is_marked(program, streams, id) {
        true => program.operator(id).inputs.clone(),
        false => Vec::new(),
    }));
    let consumers = if downstream.is_empty() { Vec::new() } else { program.consumers() };
    let unions = |id: OperatorId| consumers[id.index()].iter().copied().filter(|reader| is_union(*reader)).collect();
    reached(downstream, unions).into_iter().collect()
}
