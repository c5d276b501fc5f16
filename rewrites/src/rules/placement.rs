//! The functions that the decoupling, partitioning and fusion rules share.
//!
//! Such a *placement rule* meets a demand in one of two ways: it runs an operator of the stream's class at the demanded place, or it
//! fetches the stream from another place.

use super::partitioning::scan;
use crate::analyses::Encoded;
use crate::analyses::facts::StreamFacts;
use crate::analyses::keys::{self, within_group_key};
use crate::language::condition::Condition;
use crate::language::{Demand, Head, Implementation, LogicalId, Need, Offer};
use crate::{Distribution, Key, Logical, Place, Rejection, Role};
use egg::Id;
use suki_ir::{Op, Order};

/// The D-operators that may make the demanded stream at its place, with their heads and children.
pub(crate) fn operators<'a>(
    encoded: &'a Encoded,
    demand: &Demand,
) -> impl Iterator<Item = (LogicalId, &'a Logical, &'a [Id])> + use<'a> {
    let promise = encoded.promise_at_root(demand.stream).filter(|_| !matches!(demand.place.role, Role::Home(_)));
    let promise = promise.inspect(|promise| encoded.reject(demand, Rejection::Promise(*promise)));
    let nodes = if promise.is_some() { &[] } else { encoded.graph[demand.stream].nodes.as_slice() };
    nodes.iter().filter_map(|node| match node.head {
        Head::Logical(id) => Some((id, encoded.graph.analysis.payloads.logical(id), node.children.as_slice())),
        _ => None,
    })
}

/// The operator executed where it is demanded, with all operands at the same place.
pub(crate) fn in_place(demand: &Demand, id: LogicalId, children: &[Id]) -> Offer {
    execute(id, children.iter().map(|child| demand.beside(*child)))
}

/// The operator executed where it is demanded.
pub(crate) fn execute(id: LogicalId, needs: impl IntoIterator<Item = Need>) -> Offer {
    Offer { means: Implementation::Execute(id), needs: needs.into_iter().collect() }
}

/// An effect that `is` says yes to, executed wherever its stream is: by each part on what it has, so never by replicas.
/// `in_order`: those of one sequence happen one after the other, at one instance.
pub(crate) fn effect(encoded: &Encoded, demand: &Demand, is: fn(&Op) -> bool, in_order: bool) -> Vec<Offer> {
    let distribution = &demand.place.distribution;
    // At whichever part is the same as at that of its key.
    let is_spread = match encoded.graph[demand.stream].data.stream().order {
        Order::None => false,
        Order::PerKey => *distribution == Distribution::Any,
        Order::Total => in_order && demand.place.role.is_split() && encoded.conditions.hold(Condition::OrderOnWire),
    };
    if *distribution == Distribution::Replicated || is_spread {
        return Vec::new();
    }
    let asked = |logical: &Logical| matches!(logical, Logical::Effect { op, .. } if is(op));
    let effects = operators(encoded, demand).filter(|(_, logical, _)| asked(logical));
    effects.map(|(id, _, children)| in_place(demand, id, children)).collect()
}

/// An operator of two inputs that `is` says yes to, on parts of which each has some of the left and all of the right.
pub(crate) fn beside_replicas(encoded: &Encoded, demand: &Demand, is: fn(&Logical) -> bool) -> Vec<Offer> {
    if demand.place.distribution != Distribution::Any {
        return Vec::new();
    }
    let everywhere = |stream| encoded.need(demand.place.role, Distribution::Replicated, stream);
    let offer = |id, children: &[Id]| execute(id, [demand.beside(children[0]), everywhere(children[1])]);
    let found = operators(encoded, demand).filter(|(_, logical, _)| is(logical));
    found.map(|(id, _, children)| offer(id, children)).collect()
}

/// Whether the stream may be at the place at all: family, timers, clock and order.
pub fn admissible(encoded: &Encoded, demand: &Demand) -> bool {
    if encoded.is_within_scope(demand) {
        return true;
    }
    let facts = encoded.graph[demand.stream].data.stream();
    let Place { role, distribution } = &*demand.place;
    let is_sink = || operators(encoded, demand).any(|(_, logical, _)| matches!(logical, Logical::Sink { .. }));
    if role.domain() != facts.family && encoded.conditions.hold(Condition::StateInFamily) && !is_sink() {
        return false;
    }
    let is_away = !matches!(role, Role::Home(_));
    if facts.timed && is_away && encoded.conditions.hold(Condition::TimerStays) {
        encoded.reject(demand, Rejection::Timer);
        return false;
    }
    // An operator on bags that has moved to the sender would not keep the order of each partition.
    let is_on_bags = |logical: &Logical| matches!(logical, Logical::Keyed(_) | Logical::Whole(_));
    if encoded.is_sent_in_place(demand.stream) && operators(encoded, demand).any(|(_, logical, _)| is_on_bags(logical))
    {
        return false;
    }
    if !role.is_split() {
        return *distribution == Distribution::One;
    }
    if !facts.clock.is_none_or(|tick| encoded.is_divisible(tick)) && encoded.conditions.hold(Condition::TickGroupWhole)
    {
        encoded.reject(demand, Rejection::Tick);
        return false;
    }
    let by_entry = || *distribution == Distribution::Any && scan::may_scatter(encoded, demand.stream);
    let is_in_order = || order_survives(encoded, facts.order, distribution) || by_entry();
    *distribution != Distribution::One && is_in_order()
}

/// The order condition: what a distribution leaves of an order must be what the stream promises.
fn order_survives(encoded: &Encoded, order: Order, distribution: &Distribution) -> bool {
    if !encoded.conditions.hold(Condition::OrderOnWire) {
        return true;
    }
    match (order, distribution) {
        (Order::None, _) | (_, Distribution::Replicated) => true,
        (Order::PerKey, Distribution::Hash(key)) => within_group_key(key),
        // No rule moves a stream to whichever part: it is there because it is spread by some function of its key.
        (Order::PerKey, Distribution::Any) => true,
        // Whatever the key is, elements with the same one are at one part, in order.
        (Order::Total, Distribution::Hash(_)) => true,
        (Order::PerKey, Distribution::One) | (Order::Total, Distribution::Any | Distribution::One) => false,
    }
}

/// Whether a stream of that order may be taken from a role: several parts keep no order among them.
pub(crate) fn leaves_whole(encoded: &Encoded, order: Order, role: Role) -> bool {
    order == Order::None || !role.is_split() || !encoded.conditions.hold(Condition::OrderOnWire)
}

/// Whether a stream of that order may leave its family from a role: each part has all of some keys.
pub(crate) fn may_send(encoded: &Encoded, order: Order, role: Role) -> bool {
    order == Order::PerKey || leaves_whole(encoded, order, role)
}

/// Whether a stream may be moved: what belongs to a tick is simultaneous with the rest of it.
pub(crate) fn outside_ticks(encoded: &Encoded, facts: &StreamFacts) -> bool {
    facts.clock.is_none() || !encoded.conditions.hold(Condition::TickGroupWhole)
}

/// Returns whether state for each first component of the demanded elements may be split by `key`.
pub(crate) fn is_by_group(encoded: &Encoded, demand: &Demand, key: &Key) -> bool {
    within_group_key(key) && keys::is_group_key(encoded, demand, &["0"])
}
