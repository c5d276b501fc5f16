//! Partitions a tick group in which all state has the same key. Each partition runs its own ticks, independently of the others.
//!
//! ```text
//! before:
//!     tick round at server;
//!     let priced = sales.batch(round).join(prices.batch(round).persist()).all_ticks();
//! after:
//!     helper server_helper of server[4];
//!     tick round at server_helper;
//!     let known = prices.exchange(server_helper, |x| x.0.clone()).batch(round).persist();
//!     let priced = sales.exchange(server_helper, |x| x.0.clone()).batch(round).join(known).all_ticks();
//! ```

use crate::analyses::ticks::split_distribution;
use crate::analyses::{Encoded, ticks};
use crate::language::{Demand, Offer};
use crate::rules::placement::{execute, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Key, Logical, Sort};
use egg::Id;

pub(crate) const RULE: Rule = Rule {
    name: "split-by-key",
    effect: Some("ticks partitioned by the key of their state"),
    strength: Strength::Refines,
    statement: "tick t => tick t[k]",
    condition: "the group is stutter invariant for each key; each of its folds is per key; no other location observes the \
                order of its inputs",
    reason: "A tick for one key is a tick of the group in which no other key has input.",
    counter_example: "One sender writes k1, then k2; a client sees the reply for k2, then reads the old k1 from another instance.",
    theorem: "split_by_key",
    conditions: &[],
    armed_by: &[Sort::Region, Sort::Trigger, Sort::Project],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let (role, distribution) = (demand.place.role, &demand.place.distribution);
    if !role.is_split() {
        return Vec::new();
    }
    let mut offers = Vec::new();
    for (id, logical, children) in operators(encoded, demand) {
        match logical {
            Logical::Project { output } => {
                let tick = encoded.graph[children[1]].data.stream().clock;
                // Stages that drop the key normally leave the tick first. Those on a path of siblings stay as they are written.
                let first_stage = encoded
                    .edges
                    .beside(*output)
                    .last()
                    .filter(|_| encoded.settled.restricted.has_siblings(demand.stream));
                let keyed = first_stage.and_then(|stage| encoded.class(encoded.program().operator(*stage).inputs[0]));
                for (number, split) in tick.map_or(&[][..], |tick| encoded.splits(tick)).iter().enumerate() {
                    let fits = match distribution {
                        Distribution::Hash(key) => split.key(encoded, children[0]) == Some(key),
                        Distribution::Any => split.key(encoded, keyed.unwrap_or(children[0])).is_some(),
                        Distribution::One | Distribution::Replicated => false,
                    };
                    offers.extend(
                        fits.then(|| execute(id, [encoded.need(role, split_distribution(number), children[1])])),
                    );
                }
            }
            Logical::Region { batches, .. } if *distribution != Distribution::Any => {
                offers.push(execute(id, children[..batches.len()].iter().map(|entry| demand.beside(*entry))));
            }
            Logical::Trigger { batch } => {
                let argument = ticks::argument(encoded, *batch, children[0]);
                let key = argument.and_then(|stream| key(encoded, distribution, stream));
                let need = key.map(|key| encoded.need(role, Distribution::Hash(key), children[0]));
                offers.extend(need.map(|need| execute(id, [need])));
            }
            _ => {}
        }
    }
    offers
}

/// Returns the partitioning key of a stream in a tick group that has the distribution `group`.
pub(crate) fn key(encoded: &Encoded, group: &Distribution, stream: Id) -> Option<Key> {
    let splits = encoded.splits(encoded.graph[stream].data.stream().clock?);
    let number = (0..splits.len()).find(|number| split_distribution(*number) == *group)?;
    splits[number].key(encoded, stream).cloned()
}
