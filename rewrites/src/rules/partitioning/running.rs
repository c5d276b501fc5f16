//! Running values of a keyed stream are made where the elements of their keys are.

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::placement::{in_place, is_by_group, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};
use suki_ir::Shape;

pub(crate) const RULE: Rule = Rule {
    name: "implement-running",
    strength: Strength::Equal,
    statement: "at(L, hash k, fold(x)) => fold at L of at(L, hash k, x)",
    condition: "there is one value per key; k is a function of that key, which is canonical",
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

/// Whether the demanded stream is a value for each key.
fn is_keyed(encoded: &Encoded, demand: &Demand) -> bool {
    let is_demanded = |id: &suki_ir::OperatorId| {
        encoded.classes[id.index()].is_some_and(|class| encoded.graph.find(class) == encoded.graph.find(demand.stream))
    };
    let mut operators = encoded.program().operator_ids().filter(is_demanded);
    operators.any(|id| encoded.streams()[id.index()].shape == Shape::RunningKeyed)
}
