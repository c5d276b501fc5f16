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

/// Returns the logical nodes that may compute the demanded stream at its place, with their heads and children.
pub(crate) fn operators<'a>(
    encoded: &'a Encoded,
    demand: &Demand,
) -> impl Iterator<Item = (LogicalId, &'a Logical, &'a [Id])> + use<'a> {
    let promise = encoded.settled.restricted.promise_against_computing(demand);
    let promise = promise.inspect(|promise| encoded.reject(demand, Rejection::Promise(*promise)));
    let nodes = if promise.is_some() { &[] } else { encoded.graph[demand.stream].nodes.as_slice() };
    nodes.iter().filter_map(|node| match node.head {
        Head::Logical(id) => Some((id, encoded.graph.analysis.payloads.logical(id), node.children.as_slice())),
        _ => None,
    })
}

/// Offers to run an operator at the demanded place, with all of its inputs at the same place.
pub(crate) fn in_place(demand: &Demand, id: LogicalId, children: &[Id]) -> Offer {
    execute(id, children.iter().map(|child| demand.beside(*child)))
}

/// Offers to run an operator at the demanded place, with the inputs `needs`.
pub(crate) fn execute(id: LogicalId, needs: impl IntoIterator<Item = Need>) -> Offer {
    Offer::new(Implementation::Execute(id), needs)
}

/// Offers to run the effects that satisfy `is` at the demanded place. Replicas would repeat an effect, so they get no offer.
/// If `in_order` is set, the effects of a sequence must happen in order, at one instance.
pub(crate) fn effect(encoded: &Encoded, demand: &Demand, is: fn(&Op) -> bool, in_order: bool) -> Vec<Offer> {
    let distribution = &demand.place.distribution;
    // For a stream with an order per key, `Any` adds nothing to partitioning by that key.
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

/// Offers to run the binary operators that satisfy `is` with a partitioned left input and a replicated right input.
pub(crate) fn with_replicated_right(encoded: &Encoded, demand: &Demand, is: fn(&Logical) -> bool) -> Vec<Offer> {
    if demand.place.distribution != Distribution::Any {
        return Vec::new();
    }
    let everywhere = |stream| encoded.need(demand.place.role, Distribution::Replicated, stream);
    let offer = |id, children: &[Id]| execute(id, [demand.beside(children[0]), everywhere(children[1])]);
    let found = operators(encoded, demand).filter(|(_, logical, _)| is(logical));
    found.map(|(id, _, children)| offer(id, children)).collect()
}

/// Returns whether the stream's fault domain, membership events, tick and order allow it to be at the demanded place.
pub fn admissible(encoded: &Encoded, demand: &Demand) -> bool {
    if demand.place.role.is_split() && encoded.source_facts.unpartitioned.contains(&demand.place.role.domain()) {
        encoded.reject(demand, Rejection::Promise(Condition::WatermarkBehindData));
        return false;
    }
    if encoded.is_within_scope(demand) {
        return true;
    }
    let facts = encoded.graph[demand.stream].data.stream();
    let Place { role, distribution } = &*demand.place;
    let is_sink = || operators(encoded, demand).any(|(_, logical, _)| matches!(logical, Logical::Sink { .. }));
    if role.domain() != facts.domain && encoded.conditions.hold(Condition::StateInFamily) && !is_sink() {
        return false;
    }
    if facts.has_membership && !matches!(role, Role::Root(_)) {
        encoded.reject(demand, Rejection::Membership);
        return false;
    }
    // An operator on bags that has moved to the sender would not keep the order of each partition.
    let is_on_bags = |logical: &Logical| matches!(logical, Logical::Keyed(_) | Logical::Whole(_));
    if encoded.settled.gaps.is_sent_in_place(demand.stream)
        && operators(encoded, demand).any(|(_, logical, _)| is_on_bags(logical))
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
    if !encoded.settled.key_orders.keeps_keys_together(encoded.view(), demand) {
        encoded.reject(demand, Rejection::Promise(Condition::SenderOrder));
        return false;
    }
    let by_entry = || *distribution == Distribution::Any && scan::may_scatter(encoded, demand.stream);
    let by_order_key = || encoded.settled.key_orders.is_routed_by_its_key(encoded.view(), demand);
    let is_in_order = || order_survives(encoded, facts.order, distribution) || by_entry() || by_order_key();
    *distribution != Distribution::One && is_in_order()
}

/// Returns whether a distribution preserves the order that the stream guarantees.
fn order_survives(encoded: &Encoded, order: Order, distribution: &Distribution) -> bool {
    if !encoded.conditions.hold(Condition::OrderOnWire) {
        return true;
    }
    match (order, distribution) {
        (Order::None, _) | (_, Distribution::Replicated) => true,
        (Order::PerKey, Distribution::Hash(key)) => within_group_key(key),
        // No exchange routes arbitrarily: such a stream is in fact partitioned by some function of its key.
        (Order::PerKey, Distribution::Any) => true,
        // For any key, the elements that share it are at one partition, in order.
        (Order::Total, Distribution::Hash(_)) => true,
        (Order::PerKey, Distribution::One) | (Order::Total, Distribution::Any | Distribution::One) => false,
    }
}

/// Returns whether a stream keeps its order when it is collected from `role`. There is no order across partitions.
pub(crate) fn keeps_order_when_gathered(encoded: &Encoded, order: Order, role: Role) -> bool {
    order == Order::None || !role.is_split() || !encoded.conditions.hold(Condition::OrderOnWire)
}

/// Returns whether `role` may send a stream to another fault domain. An order per key survives, because each key has one partition.
pub(crate) fn may_send(encoded: &Encoded, order: Order, role: Role) -> bool {
    order == Order::PerKey || keeps_order_when_gathered(encoded, order, role)
}

/// Returns whether a stream is outside all ticks, and so may be exchanged. The streams of a tick must stay simultaneous.
pub(crate) fn outside_ticks(encoded: &Encoded, facts: &StreamFacts) -> bool {
    facts.clock.is_none() || !encoded.conditions.hold(Condition::TickGroupWhole)
}

/// Returns whether state that is keyed by the first component of the demanded elements may be partitioned by `key`.
pub(crate) fn is_by_group(encoded: &Encoded, demand: &Demand, key: &Key) -> bool {
    within_group_key(key) && keys::keeps_groups(encoded.view(), demand.stream, &["0"], key)
}
