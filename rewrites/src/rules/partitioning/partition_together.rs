//! Partitions a stream by key, and keeps the results of one element that have the same key in one message. The sender packs each batch
//! into one list for each key, and the partition unpacks it.
//!
//! ```text
//! before:
//!     let changes = transfers.flat_map(|(from, to, n)| [(from, -n), (to, n)]);
//!     let by_account = changes.key_by(|change| change.0);
//! after:
//!     helper server_helper of server[4];
//!     tick packing_1 at server;
//!     let changes = transfers.flat_map(|(from, to, n)| [(from, -n), (to, n)]).arrival_order().batch(packing_1);
//!     let lists = changes.key_by(|x| x.0.clone()).fold(|| Vec::<(u64, i64)>::new(), |packed, partial| packed.push(partial));
//!     let packed_results = lists.entries().all_ticks().exchange(server_helper, |(key, _)| key.clone());
//!     let by_account = packed_results.flat_map(|(_, packed)| packed).key_by(|change| change.0);
//! ```

use super::partition::can_route;
use crate::Distribution;
use crate::analyses::Encoded;
use crate::language::{Demand, Implementation, Need, Offer, PARTITION_TOGETHER};
use crate::rules::{Apply, Rule, Strength};
use suki_ir::Order;
use suki_ir::projection::ANY_KEY;

pub(crate) const RULE: Rule = Rule {
    name: PARTITION_TOGETHER,
    effect: Some("operators that send the results of one element in one message for each key"),
    strength: Strength::Refines,
    statement: "at(helpers, hash k, x) => flatten of the channels from a list for each k of each batch of at(L, d, x)",
    condition: "as for partition; outside the theorem: all results of one element arise at one instance, and reach their readers \
                only through x and no further channel; these readers are partitioned by key",
    reason: "A batch has all results of an element or none, and the partition of a key handles its list as one element.",
    counter_example: "If a debit and a credit of one account travel in messages of their own, a read may see only one of them.",
    theorem: "partition_together",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let is_bag = encoded.graph[demand.stream].data.stream().order == Order::None;
    if encoded.keeps_closures
        || !is_bag
        || !encoded.settled.packing.may_pack_by_key(demand.stream)
        || !can_route(encoded, demand)
    {
        return Vec::new();
    }
    // The lists are grouped by their key and sent with it, but a key whose type is erased can be neither compared nor decoded.
    if matches!(&demand.place.distribution, Distribution::Hash(key) if key.to_closure_text().contains(ANY_KEY)) {
        return Vec::new();
    }
    let senders = encoded.roles(demand.place.role.domain()).iter();
    let needs = senders.map(|(_, place)| Need { place: *place, stream: demand.stream });
    needs.map(|need| Offer::new(Implementation::Move, [need])).collect()
}
