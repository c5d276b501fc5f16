//! Runs a stateless operator in any process of its fault domain. If the result must be partitioned by a key, the rule traces that key
//! back through the closures, and partitions the input by it.
//!
//! ```text
//! before:
//!     let keys = requests.map(|(_, request)| request.key);
//!     let distinct = keys.unique();
//! after:
//!     helper server_helper of server[4];
//!     let keys = requests.exchange(server_helper, |x| x.1.key.clone()).map(|(_, request)| request.key);
//!     let distinct = keys.unique(); // already partitioned by its element
//! ```

use crate::analyses::Encoded;
use crate::language::{Demand, Need, Offer};
use crate::rules::placement::{execute, in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};
use suki_ir::Order;

pub(crate) const RULE: Rule = Rule {
    name: "implement-stateless",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, d, stateless(p, x)) => stateless(p) at L of at(L, d', x)",
    condition: "d' is d; if d hashes the key k, d' hashes k pulled back through the closures; a feedback variable is \
                still defined by a network operator",
    reason: "A stateless operator distributes over any partitioning of its input, and the key k of an output is a \
             function of its input.",
    counter_example: "Assuming that a key survives map(|(a, b)| (a + b, b)) puts equal sums in different partitions.",
    theorem: "implement_stateless",
    conditions: &[],
    armed_by: &[Sort::Stateless, Sort::Forget],
    apply: Apply::Placement(apply),
};

/// Offers only the shortest chains of stateless operators in the class. They do the same work, and can share their input with others.
fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if encoded.is_definition(demand.stream) {
        return Vec::new();
    }
    let length = |logical: &Logical| match logical {
        Logical::Stateless(stages) => Some(stages.len()),
        _ => None,
    };
    let shortest = operators(encoded, demand).filter_map(|(_, logical, _)| length(logical)).min();
    let order = |stream| encoded.graph[stream].data.stream().order;
    operators(encoded, demand)
        .filter(|(_, logical, _)| length(logical).is_none() || length(logical) == shortest)
        .filter_map(|(id, logical, children)| match (logical, &demand.place.distribution) {
            (Logical::Stateless(stages), Distribution::Hash(key)) => {
                let place = encoded.before(demand, id, key, stages, children[0])?;
                Some(execute(id, [Need { place, stream: children[0] }]))
            }
            // Arbitrary partitioning would lose the order of the input, and with it the order of each key.
            (Logical::Stateless(_), Distribution::Any)
                if order(demand.stream) == Order::PerKey && order(children[0]) == Order::Total =>
            {
                None
            }
            (Logical::Stateless(_) | Logical::Forget, _) => Some(in_place(demand, id, children)),
            _ => None,
        })
        .collect()
}
