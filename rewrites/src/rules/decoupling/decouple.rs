//! Brings a stream to a helper with one instance, so that its readers can run there. The stream comes from another process of the fault
//! domain, or its network operator is redirected to the helper.
//!
//! ```text
//! before:
//!     let orders = requests.map(|(_, request)| request);
//!     let checked = orders.filter(|order| is_valid(order));
//! after:
//!     helper server_aside of server[1];
//!     let orders = requests.map(|(_, request)| request);
//!     let checked = orders.gather(server_aside).filter(|order| is_valid(order));
//! ```

use crate::Role;
use crate::analyses::{Encoded, moved};
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::decoupling::enter::arrivals;
use crate::rules::placement::{keeps_order_when_gathered, outside_ticks};
use crate::rules::{Apply, Rule, Strength};

pub(crate) const RULE: Rule = Rule {
    name: crate::language::DECOUPLE,
    effect: Some("streams moved to a helper"),
    strength: Strength::Equal,
    statement: "at(helper of A, one, x) => the channel from at(L, d, x), L in A's fault domain; or the network operator, \
         redirected there",
    condition: "the helper is in A's fault domain; an ordered stream comes from one instance; clients send directly to \
                the helper only if their input has no fixed address",
    reason: "Within one fault domain, a send is the identity on histories.",
    counter_example: "A helper in another fault domain can lose its state in a crash that the source cannot have.",
    theorem: "decouple",
    conditions: &[Condition::OrderOnWire, Condition::StateInFamily, Condition::ClientsDoNotChange],
    armed_by: &[],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if !matches!(demand.place.role, Role::Solo(..)) {
        return Vec::new();
    }
    let mut offers = arrivals(encoded, demand);
    let facts = encoded.graph[demand.stream].data.stream();
    if outside_ticks(encoded, facts) {
        // The role stands for any number of helpers, so it may also get the stream from itself.
        let gives = |role| keeps_order_when_gathered(encoded, facts.order, role);
        offers.extend(moved(encoded, demand, gives));
    }
    offers
}
