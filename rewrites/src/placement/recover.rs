//! Logs by key: each part recovers what it has written.

use crate::encode::Encoded;
use crate::placement::{in_place, keys, operators};
use crate::rule::{Apply, Demand, Offer, Rule, Strength};
use crate::{Distribution, Logical, Sort};

pub(crate) const RULE: Rule = Rule {
    name: "split-log",
    strength: Strength::Refines,
    statement: "at(helpers, hash k, recover(l)) = each part recovers its own log l",
    condition: "l is written at the same helpers by the same k; it is no sequence that others know; recovered \
                elements are not moved before an order is chosen",
    reason: "A family fails as one, so its logs come back together. One after the other they are a log of the source, \
             in the order of each key.",
    counter_example: "Written by client and recovered by account: after a restart an account lacks the deposits that \
                      other parts have stored. Numbered before they are written: a crash leaves number 5 without 4.",
    theorem: "split_log",
    conditions: &[],
    armed_by: &[Sort::Source],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let Distribution::Hash(key) = &demand.place.distribution else { return Vec::new() };
    let element = &encoded.graph[demand.stream].data.stream().element;
    let offers = operators(encoded, demand).filter_map(|(id, logical, _)| {
        let Logical::Source { origin, .. } = logical else { return None };
        let written = encoded.split_log(*origin)?;
        keys::spreads(encoded, element, key).then(|| in_place(demand, id, &[written]))
    });
    offers.collect()
}
