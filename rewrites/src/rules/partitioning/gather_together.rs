//! The results of one element leave a partition in one message.

use crate::Distribution;
use crate::analyses::Encoded;
use crate::language::{Demand, GATHER_TOGETHER, Implementation, Need, Offer};
use crate::rules::{Apply, Rule, Strength};
use smallvec::smallvec;
use suki_ir::Order;

pub(crate) const RULE: Rule = Rule {
    name: GATHER_TOGETHER,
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
    if demand.place.distribution != Distribution::One || encoded.keeps_closures || !encoded.may_pack(demand.stream) {
        return Vec::new();
    }
    let is_bag = encoded.graph[demand.stream].data.stream().order == Order::None;
    let senders = encoded.roles(demand.place.role.domain()).iter().filter(|(role, _)| is_bag && role.is_split());
    let needs = senders.map(|(_, place)| Need { place: *place, stream: demand.stream });
    needs.map(|need| Offer { means: Implementation::Move, needs: smallvec![need] }).collect()
}
