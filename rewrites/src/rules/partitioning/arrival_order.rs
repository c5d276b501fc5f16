//! Runs `arrival_order` at one instance, or at partitions if no reader observes the order across keys. Each partition then chooses the
//! order of its own keys.
//!
//! ```text
//! before:
//!     let by_key = orders.key_by(|order| order.key);
//!     let ordered = by_key.arrival_order();
//! after:
//!     helper server_helper of server[4];
//!     let by_key = orders.exchange(server_helper, |x| x.key.clone()).key_by(|order| order.key);
//!     let ordered = by_key.arrival_order();
//! ```

use crate::analyses::{Encoded, Observed};
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::partitioning::widen;
use crate::rules::placement::{in_place, is_by_group, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};

pub(crate) const RULE: Rule = Rule {
    name: "implement-arrival-order",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, d, arrival_order(w, x)) => arrival_order(w) at L of at(L, d, x)",
    condition: "d is one instance; or d hashes a canonical key, which is a function of the stream's own key if it has one",
    reason: "Each partition orders its own keys. These orders are projections of one sequence, which no operator reads as a whole.",
    counter_example: "Two partitions order one stream: its consumers see an order that no single oracle produces.",
    theorem: "implement_arrival_order",
    conditions: &[Condition::OneOracleOneMachine, Condition::CanonicalKey],
    armed_by: &[Sort::ArrivalOrder],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let mut offers = Vec::new();
    for (id, logical, children) in operators(encoded, demand) {
        let Logical::ArrivalOrder { keyed, .. } = logical else { continue };
        // An order that some operator reads as a whole would be decided at the partitions in vain.
        let is_read_by_key = || *encoded.observed(demand.stream) != Observed::Total;
        let anywhere = !encoded.conditions.hold(Condition::OneOracleOneMachine);
        match &demand.place.distribution {
            Distribution::One => offers.push(in_place(demand, id, children)),
            Distribution::Hash(key)
                if anywhere || if *keyed { is_by_group(encoded, demand, key) } else { is_read_by_key() } =>
            {
                offers.push(in_place(demand, id, children));
            }
            Distribution::Any if anywhere => offers.push(in_place(demand, id, children)),
            Distribution::Any if *keyed => {
                offers.extend(widen::by_group(encoded, demand, &["0"]));
            }
            Distribution::Any | Distribution::Hash(_) | Distribution::Replicated => {}
        }
    }
    offers
}
