//! Collects a stream from partitions at one instance, and keeps the results of one element in one message. Each partition packs a batch
//! into a list, and the receiver unpacks it.
//!
//! ```text
//! before:
//!     let changes = transfers.flat_map(|(from, to, n)| [(from, -n), (to, n)]);
//!     let ordered = changes.arrival_order();
//! after:
//!     helper server_helper of server[4];
//!     tick packing_1 at server_helper;
//!     let changes = transfers.exchange(server_helper, |x| x.clone()).flat_map(|(from, to, n)| [(from, -n), (to, n)]);
//!     let lists = changes.arrival_order().batch(packing_1).fold(|| Vec::<(u64, i64)>::new(), |packed, partial| packed.push(partial));
//!     let packed_results = lists.flat_map(|partial| [partial]).all_ticks().gather(server);
//!     let ordered = packed_results.flat_map(|packed| packed).arrival_order();
//! ```

use crate::Distribution;
use crate::analyses::Encoded;
use crate::language::{Demand, GATHER_TOGETHER, Implementation, Need, Offer};
use crate::rules::{Apply, Rule, Strength};
use suki_ir::Order;

pub(crate) const RULE: Rule = Rule {
    name: GATHER_TOGETHER,
    effect: Some("operators that gather the results of one element in one message"),
    strength: Strength::Refines,
    statement: "at(L, one, x) => flatten of the channels from a list of each batch of at(helpers, d, x)",
    condition: "as for gather; outside the theorem: all results of one element arise at one partition, and reach their reader only \
                through x",
    reason: "A batch has all results of an element or none, and the receiver handles a message as one element.",
    counter_example: "If both halves of a transfer travel in messages of their own, an audit may see only one of them.",
    theorem: "gather_together",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if demand.place.distribution != Distribution::One
        || encoded.keeps_closures
        || !encoded.settled.packing.may_pack(demand.stream)
    {
        return Vec::new();
    }
    let is_bag = encoded.graph[demand.stream].data.stream().order == Order::None;
    let senders = encoded.roles(demand.place.role.domain()).iter().filter(|(role, _)| is_bag && role.is_split());
    let needs = senders.map(|(_, place)| Need { place: *place, stream: demand.stream });
    needs.map(|need| Offer::new(Implementation::Move, [need])).collect()
}
