//! Runs a `join` at one instance, or partitions both inputs by the same function of the join key. A watermark is replicated to all
//! partitions.
//!
//! ```text
//! before:
//!     let pairs = bids.join(asks);
//!     let matches = pairs.filter(|(_, (bid, ask))| bid >= ask);
//! after:
//!     helper server_helper of server[4];
//!     let pairs = bids.exchange(server_helper, |x| x.0.clone()).join(asks.exchange(server_helper, |x| x.0.clone()));
//!     let matches = pairs.filter(|(_, (bid, ask))| bid >= ask);
//! ```

use crate::analyses::{Encoded, keys, lineage};
use crate::language::condition::Condition;
use crate::language::{Demand, LogicalId, Offer};
use crate::rules::partitioning::widen;
use crate::rules::placement::{execute, in_place, is_by_group, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Key, Logical, Sort};
use egg::Id;
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "implement-join",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, hash k, join(x, y)) => join at L of at(L, hash k, x), at(L, hash k, y)",
    condition: "k is a function of the join key, the same on both sides; equal join keys agree on it; a \
                watermark is replicated",
    reason: "Two elements match only if their keys are equal, and equal keys have equal hashes.",
    counter_example: "Partitioning the left side by one half of the key and the right side by the other separates matching elements.",
    theorem: "implement_join",
    conditions: &[
        Condition::KeyDetermined,
        Condition::SameKeyBothSides,
        Condition::WatermarkEverywhere,
        Condition::CanonicalKey,
    ],
    armed_by: &[Sort::Keyed],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let mut offers = Vec::new();
    for (id, logical, children) in operators(encoded, demand) {
        let Logical::Keyed(Op::Join { .. }) = logical else { continue };
        let element = &encoded.graph[demand.stream].data.stream().element;
        // The key of the result may have a known type although that of one side has none.
        let has_key = |side: Id, key: &Key| keys::keeps_groups(encoded.view(), side, &["0"], key);
        match &demand.place.distribution {
            Distribution::Hash(key) if !children[..2].iter().all(|side| has_key(*side, key)) => {}
            Distribution::One => offers.push(in_place(demand, id, children)),
            Distribution::Hash(key)
                if is_by_group(encoded, demand, lineage::position_of(key).as_ref().unwrap_or(key))
                    || !encoded.conditions.hold(Condition::KeyDetermined) =>
            {
                offers.push(split(encoded, demand, id, children, &[key, key]));
                if !encoded.conditions.hold(Condition::SameKeyBothSides) {
                    let others = keys::candidates(encoded.view(), element, &["0"]);
                    offers.extend(others.iter().map(|other| split(encoded, demand, id, children, &[key, other])));
                }
            }
            Distribution::Any => {
                offers.extend(widen::by_group(encoded, demand, &["0"]));
                if !encoded.conditions.hold(Condition::KeyDetermined) {
                    offers.extend(widen::by_group(encoded, demand, &["1", "0"]));
                }
            }
            Distribution::Hash(_) | Distribution::Replicated => {}
        }
    }
    offers
}

/// Partitions the first inputs by `keys`. A further input is a watermark, which every partition needs.
pub(super) fn split(encoded: &Encoded, demand: &Demand, id: LogicalId, inputs: &[Id], keys: &[&Key]) -> Offer {
    let is_everywhere = encoded.conditions.hold(Condition::WatermarkEverywhere);
    let watermark = if is_everywhere { Distribution::Replicated } else { Distribution::Any };
    let distributions = keys.iter().map(|key| Distribution::Hash(Key::clone(key))).chain([watermark]);
    execute(id, distributions.zip(inputs).map(|(spread, input)| encoded.need(demand.place.role, spread, *input)))
}
