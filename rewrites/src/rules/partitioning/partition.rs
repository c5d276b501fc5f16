//! Routes each element of a stream to the partition of its key. The rule redirects a network operator to the partitions, as below, or
//! adds an `exchange` within the fault domain.
//!
//! ```text
//! before:
//!     let requests = clients.input::<Request>("requests").send(server);
//!     let by_key = requests.key_by(|(_, request)| request.key);
//! after:
//!     helper server_part of server[4];
//!     let requests = clients.input::<Request>("requests").send(server_part, |x| x.1.key.clone());
//!     let by_key = requests.key_by(|(_, request)| request.key);
//! ```

use crate::analyses::{Encoded, keys, moved};
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::decoupling::enter::arrivals;
use crate::rules::placement::keeps_order_when_gathered;
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Key, Rejection};
use suki_ir::Order;

pub(crate) const RULE: Rule = Rule {
    name: crate::language::PARTITION,
    effect: Some("streams partitioned by a key"),
    strength: Strength::Equal,
    statement: "at(helpers of A, hash k, x) => the channels from at(L, d, x), each element to the partition of its k",
    condition: "as for decouple; k is readable and canonical; a sequence comes from one instance; a per-key order is \
                chosen where it is used, not earlier",
    reason: "Together, the partitions carry the same bag.",
    counter_example: "Two deposits, ordered per account but routed by amount, reach their account in the wrong order.",
    theorem: "partition",
    conditions: &[
        Condition::OrderOnWire,
        Condition::StateInFamily,
        Condition::ClientsDoNotChange,
        Condition::CanonicalKey,
        Condition::TransparentTypes,
    ],
    armed_by: &[],
    apply: Apply::Placement(apply),
};

/// Returns whether a channel can partition the stream by the demanded key.
pub(crate) fn can_route(encoded: &Encoded, demand: &Demand) -> bool {
    let Distribution::Hash(key) = &demand.place.distribution else { return false };
    let element = &encoded.graph[demand.stream].data.stream().element;
    let is_any_routing = encoded.settled.merges.carries_partial_joins(demand.stream) && *key == Key::whole();
    if !demand.place.role.is_split() || !(is_any_routing || keys::spreads(encoded.view(), element, key)) {
        return false;
    }
    // The sender computes the key before encoding, and the partition needs the key of the decoded element.
    let is_routable = encoded.types().is_routable(demand.stream);
    if !is_routable {
        encoded.reject(demand, Rejection::OpaqueType);
    }
    is_routable
}

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if !can_route(encoded, demand) || encoded.settled.locks.is_input_of_locks(demand) {
        return Vec::new();
    }
    let facts = encoded.graph[demand.stream].data.stream();
    let mut offers = arrivals(encoded, demand);
    let moves = |role| match facts.order {
        Order::None => true,
        Order::PerKey => !encoded.conditions.hold(Condition::OrderOnWire),
        Order::Total => keeps_order_when_gathered(encoded, facts.order, role),
    };
    if facts.clock.is_none() {
        offers.extend(moved(encoded, demand, moves));
    }
    offers
}
