//! The two laws of placement: implement an operator somewhere, relocate a stream from somewhere else.

pub mod arrival_order;
pub mod cross_replicated;
pub mod decouple;
pub mod enter;
pub mod fuse;
pub mod gather;
pub mod gather_together;
pub mod inspect;
pub mod join;
pub mod join_replicated;
pub mod keys;
pub mod merge;
pub mod partition;
pub(crate) mod partition_together;
pub mod persist;
pub mod quorum;
pub mod recover;
pub mod region;
pub mod replicate;
pub mod running;
pub mod scan;
pub mod send_by_key;
pub mod sink;
pub mod source;
pub mod stateless;
pub mod union;
pub mod unique;
pub mod variable;
pub mod whole;
pub mod widen;

use crate::condition::Condition;
use crate::encode::Encoded;
use crate::facts::StreamFacts;
use crate::language::{Head, LogicalId};
use crate::rule::{Demand, Means, Need, Offer};
use crate::{Distribution, Key, Logical, Place, Rejection, Role, lineage};
use egg::Id;
use smallvec::smallvec;
use suki_ir::{Op, Order};

/// The D-operators that may make the demanded stream at its place, with their heads and children.
pub(crate) fn operators<'a>(
    encoded: &'a Encoded,
    demand: &Demand,
) -> impl Iterator<Item = (LogicalId, &'a Logical, &'a [Id])> + use<'a> {
    let promise = encoded.promise_at_home(demand.stream).filter(|_| !matches!(demand.place.role, Role::Home(_)));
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
    Offer { means: Means::Execute(id), needs: needs.into_iter().collect() }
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

/// The demanded stream, moved from each role of the demand's family that `gives` it. Running values, lattice streams and
/// those that others must not overtake are read where they are made.
pub(crate) fn moved(encoded: &Encoded, demand: &Demand, gives: impl Fn(Role) -> bool) -> impl Iterator<Item = Offer> {
    let stays =
        encoded.graph[demand.stream].data.stream().stays && encoded.conditions.hold(Condition::OneOracleOneMachine);
    let rejection = || match encoded.promise_against_move(demand) {
        Some(Condition::SiblingsTogether) if encoded.keeps_closures && encoded.is_beside_packing(demand.stream) => {
            Some(Rejection::NewPacking)
        }
        Some(promise) => Some(Rejection::Promise(promise)),
        None => (!encoded.is_transparent(demand.stream)).then_some(Rejection::OpaqueType),
    };
    let stays = stays || encoded.stays_with_log(demand.stream) || encoded.is_within_scope(demand);
    // A stream that can be packed is no obstacle.
    let stays = stays || !encoded.keeps_closures && encoded.may_pack(demand.stream);
    let stays = stays || rejection().inspect(|reason| encoded.reject(demand, *reason)).is_some();
    let (is_sent_in_place, to) = (encoded.is_sent_in_place(demand.stream), demand.place.role);
    let may_give = move |role: Role| !(stays || is_sent_in_place && (role.is_split() || to.is_split())) && gives(role);
    let roles = encoded.roles(to.family()).iter().filter(move |(role, _)| may_give(*role));
    roles
        .map(|(_, place)| Offer { means: Means::Move, needs: smallvec![Need { place: *place, stream: demand.stream }] })
}

/// Whether the stream may be at the place at all: family, timers, clock and order.
pub fn admissible(encoded: &Encoded, demand: &Demand) -> bool {
    if encoded.is_within_scope(demand) {
        return true;
    }
    let facts = encoded.graph[demand.stream].data.stream();
    let Place { role, distribution } = &*demand.place;
    let is_sink = || operators(encoded, demand).any(|(_, logical, _)| matches!(logical, Logical::Sink { .. }));
    if role.family() != facts.family && encoded.conditions.hold(Condition::StateInFamily) && !is_sink() {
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

/// Whether a key of `(K, V)` elements is a function of `K`.
pub(crate) fn within_group_key(key: &Key) -> bool {
    lineage::fields(key).is_some_and(|fields| fields.iter().all(|path| path.first().is_some_and(|name| name == "0")))
}

/// Returns whether state for each first component of the demanded elements may be split by `key`.
fn is_by_group(encoded: &Encoded, demand: &Demand, key: &Key) -> bool {
    within_group_key(key) && keys::is_group_key(encoded, demand, &["0"])
}
