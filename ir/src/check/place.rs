//! Where each operator lives, in which tick, and the shape of what it yields: a fixpoint over the graph.
//!
//! What is once known of an operator never changes, so the work is linear in the operators, and an operator
//! with contradicting arguments goes by the first; [`super::expect`] reports the others.

use super::graph::Graph;
use super::shape;
use crate::op::Ticks;
use crate::{Kind, LocationId, Op, OperatorId, Shape, TickId, scope};

/// Which tick a stream belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Clock {
    /// Not known, because of a cycle or an error.
    Unknown,
    /// Outside ticks.
    Outside,
    /// Outside ticks, in the atomic region of one.
    Atomic(TickId),
    /// Inside a tick, an epoch or a loop.
    Inside(TickId),
}

/// What is known of an operator's place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place {
    /// Where its result is.
    pub at: Option<LocationId>,
    /// The tick of its result.
    pub clock: Clock,
    /// The shape of its result.
    pub shape: Option<Shape>,
}

impl Place {
    const UNKNOWN: Place = Place { at: None, clock: Clock::Unknown, shape: None };

    /// Keeps what is known and takes over the rest.
    fn filled_from(self, other: Place) -> Place {
        Place {
            at: self.at.or(other.at),
            clock: if self.clock == Clock::Unknown { other.clock } else { self.clock },
            shape: self.shape.or(other.shape),
        }
    }
}

/// The place of every operator.
pub(super) fn places(graph: &Graph) -> Vec<Place> {
    let mut places = vec![Place::UNKNOWN; graph.program.operators.len()];
    let scopes = scope::of_operators(graph.program);
    graph.propagate(|id| {
        let place = places[id.index()].filled_from(derived(graph, &places, id, scopes[id.index()].is_some()));
        std::mem::replace(&mut places[id.index()], place) != place
    });
    places
}

/// Derives an operator's place from its parameters and arguments. `is_scoped` states whether its result can be in a scope.
fn derived(graph: &Graph, places: &[Place], id: OperatorId, is_scoped: bool) -> Place {
    let op = &graph.op(id).op;
    let input = |position| graph.input(id, position).map(|input| places[input.index()]);
    let exists = |at: LocationId| (at.index() < graph.program.locations.len()).then_some(at);
    let inputs = || graph.inputs(id).find_map(|input| places[input.index()].at);
    let at = match op.kind() {
        Kind::Source => op.stands_at().and_then(exists),
        Kind::Hop | Kind::Move => op.target().and_then(exists),
        Kind::Boundary | Kind::InTick => {
            inputs().or(op.stands_at().and_then(exists)).or(op.tick().and_then(|tick| graph.tick_at(tick)))
        }
        Kind::Stateless | Kind::Effect | Kind::Keyed | Kind::Ordered | Kind::Aggregate | Kind::Sink => inputs(),
    };
    let shape_at = |position| input(position).and_then(|place| place.shape);
    let clock = clock(graph, places, id, is_scoped);
    Place { at, clock, shape: shape::result(op, clock, shape_at(0), shape_at(1)) }
}

/// The tick of an operator's result.
fn clock(graph: &Graph, places: &[Place], id: OperatorId, is_scoped: bool) -> Clock {
    let mut clocks = graph.inputs(id).map(|input| places[input.index()].clock);
    let op = &graph.op(id).op;
    match op.properties().ticks {
        Ticks::Enter | Ticks::Read => named(graph, op),
        // It may have no input that says in which.
        Ticks::Inside if op.tick().is_some() => named(graph, op),
        Ticks::Inside => clocks.find(|clock| matches!(clock, Clock::Inside(_))).unwrap_or(Clock::Unknown),
        Ticks::Any | Ticks::Both => clocks.find(|clock| *clock != Clock::Unknown).unwrap_or(Clock::Unknown),
        Ticks::LeaveAtomic => match clocks.next() {
            Some(Clock::Inside(tick)) => Clock::Atomic(tick),
            _ => Clock::Unknown,
        },
        // A channel keeps the scope of its input, and a loop is left into its parent.
        ticks @ (Ticks::Outside | Ticks::Leave) if is_scoped => match clocks.next() {
            None | Some(Clock::Unknown) => Clock::Unknown,
            Some(clock) => {
                let is_kept = ticks == Ticks::Outside;
                let parent = |scope| graph.program.tick_kind(scope).parent();
                let scope = if is_kept { graph.scope(clock) } else { graph.scope(clock).and_then(parent) };
                scope.map_or(Clock::Outside, Clock::Inside)
            }
        },
        Ticks::Outside | Ticks::Leave | Ticks::EndAtomic => Clock::Outside,
    }
}

/// The tick that an operator names, if it exists.
fn named(graph: &Graph, op: &Op) -> Clock {
    let tick = op.tick().filter(|tick| tick.index() < graph.program.ticks.len());
    tick.map_or(Clock::Unknown, Clock::Inside)
}

/// Whether the operator exists both inside and outside ticks.
pub(super) fn lives_anywhere(op: &Op) -> bool {
    matches!(op.properties().ticks, Ticks::Any | Ticks::Both)
}

/// Whether the operator may stand in an atomic region: it keeps nothing, or a running value for a snapshot.
pub(super) fn may_be_atomic(op: &Op) -> bool {
    matches!(op.properties().ticks, Ticks::Any | Ticks::Read | Ticks::EndAtomic)
}
