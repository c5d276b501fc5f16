//! Meets a demand for any distribution with a stream that is partitioned by some key. The rule adds no operator: it chooses the key, so
//! that `filter` below can share the `exchange` that `unique` needs.
//!
//! ```text
//! before:
//!     let distinct = orders.unique();
//!     let valid = orders.filter(|order| is_valid(order));
//! after:
//!     helper server_helper of server[4];
//!     let by_id = orders.exchange(server_helper, |x| x.id.clone());
//!     let distinct = by_id.unique();
//!     let valid = by_id.filter(|order| is_valid(order));
//! ```

use crate::analyses::{Encoded, keys, senders};
use crate::language::condition::Condition;
use crate::language::{Demand, Implementation, Need, Offer};
use crate::rules::placement::{operators, outside_ticks};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Key, Logical};
use suki_ir::Order;

pub(crate) const RULE: Rule = Rule {
    name: "widen",
    effect: Some("existing partitioning reused"),
    strength: Strength::Equal,
    statement: "at(helpers, any, x) => at(helpers, hash k, x)",
    condition: "none",
    reason: "A consumer that accepts any distribution also accepts a distribution by key.",
    counter_example: "No counterexample: the theorem has no condition.",
    theorem: "widen",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Placement(apply),
};

/// Offers the demanded stream partitioned by the group key at `path` in its elements, or by a part of that key.
pub(crate) fn by_group(encoded: &Encoded, demand: &Demand, path: &[&str]) -> Vec<Offer> {
    let element = &encoded.graph[demand.stream].data.stream().element;
    let by = |key| encoded.need(demand.place.role, Distribution::Hash(key), demand.stream);
    let keys = keys::candidates(encoded.view(), element, path);
    encoded.progress.key_widths.note_alternative_keys(encoded.view(), demand.stream, &keys);
    keys.into_iter().map(|key| offer(by(key))).collect()
}

fn offer(need: Need) -> Offer {
    Offer::new(Implementation::Widen, [need])
}

/// Offers to partition by the element, by its owner, so that a client uses one partition, by the block of its position, and by
/// every key that another operator demands of this stream at this role. An ordered key or sender stays in one partition. The first of
/// several offers with equal cost wins.
fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    // A tick group is placed as a whole, so its streams cannot choose their own keys. Partial results must stay in order.
    if demand.place.distribution != Distribution::Any
        || encoded.is_within_scope(demand)
        || encoded.is_partial(demand.stream)
        || !outside_ticks(encoded, encoded.graph[demand.stream].data.stream())
    {
        return Vec::new();
    }
    let (role, stream) = (demand.place.role, demand.stream);
    if encoded.graph[stream].data.stream().order == Order::PerKey && encoded.conditions.hold(Condition::OrderOnWire) {
        // The rules for `scan` and `arrival_order` make these offers themselves.
        let makes = |logical: &Logical| matches!(logical, Logical::Scan { .. } | Logical::ArrivalOrder { .. });
        if !operators(encoded, demand).any(|(_, logical, _)| makes(logical)) {
            return by_group(encoded, demand, &["0"]);
        }
    }
    let by = |key| encoded.need(role, Distribution::Hash(key), stream);
    if encoded.keeps_senders(stream) {
        let keys = senders::sender_keys(encoded.view(), stream)
            .into_iter()
            .chain(encoded.observed(stream).fields().iter().cloned());
        return keys.map(|key| offer(by(key))).collect();
    }
    let is_key = keys::is_key(encoded.view(), &encoded.graph[stream].data.stream().element);
    let whole = (is_key || encoded.settled.merges.carries_partial_joins(stream)).then(|| by(Key::whole()));
    let client = encoded.client_key(stream).map(by);
    let asked = encoded.asked_by_key(role, stream).iter().map(|place| Need { place: *place, stream });
    let asked = asked.filter(|need| Some(*need) != client);
    // A client that sends to its own partition needs one connection. Otherwise the element balances better, as some clients send more.
    let either = if encoded.is_routed(stream) { [client, whole] } else { [whole, client] };
    let member = encoded.settled.merges.member_key(stream).map(by).filter(|need| !either.contains(&Some(*need)));
    let block = encoded.block_key(stream).map(by);
    let asked = asked.filter(|need| ![member, block].contains(&Some(*need)));
    member.into_iter().chain(either.into_iter().flatten()).chain(block).chain(asked).map(offer).collect()
}
