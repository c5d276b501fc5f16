//! Partitions a running aggregate of a keyed stream by a function of its key. Each partition holds the values of its own keys.
//!
//! ```text
//! before:
//!     let by_key = orders.key_by(|order| order.key);
//!     let counts = by_key.count();
//! after:
//!     helper server_helper of server[4];
//!     let by_key = orders.exchange(server_helper, |x| x.key.clone()).key_by(|order| order.key);
//!     let counts = by_key.count();
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::placement::{in_place, is_by_group, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};
use suki_ir::Shape;

pub(crate) const RULE: Rule = Rule {
    name: "implement-running",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, hash k, fold(x)) => fold at L of at(L, hash k, x)",
    condition: "there is one value per key; k is a function of that key, on which equal keys agree",
    reason: "All inputs of a value have its key, so they reach the partition that holds the value.",
    counter_example: "Summing by account while deposits are partitioned by amount leaves each partition with a partial sum.",
    theorem: "implement_running",
    conditions: &[Condition::CanonicalKey],
    armed_by: &[Sort::Whole],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let is_by_key = matches!(&demand.place.distribution, Distribution::Hash(key) if is_by_group(encoded, demand, key));
    if !is_by_key || !is_keyed(encoded, demand) {
        return Vec::new();
    }
    let wholes = operators(encoded, demand).filter(|(_, logical, _)| matches!(logical, Logical::Whole(_)));
    wholes.map(|(id, _, children)| in_place(demand, id, children)).collect()
}

/// Returns whether the demanded stream is a running value for each key.
fn is_keyed(encoded: &Encoded, demand: &Demand) -> bool {
    let mut operators = encoded.program().operator_ids().filter(|id| encoded.view().is_class_of(*id, demand.stream));
    operators.any(|id| encoded.streams()[id.index()].shape == Shape::RunningKeyed)
}
