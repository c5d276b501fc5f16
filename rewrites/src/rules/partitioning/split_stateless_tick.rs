//! Partitions a tick that keeps no state between ticks, without a key. Each partition aggregates its own batch, which is a batch that
//! the single tick could have taken.
//!
//! ```text
//! before:
//!     tick round at server;
//!     let counts = orders.batch(round).key_by(|order| order.key).count().entries().all_ticks();
//! after:
//!     helper server_helper of server[4];
//!     tick round at server_helper;
//!     let batch = orders.exchange(server_helper, |x| x.clone()).batch(round);
//!     let counts = batch.key_by(|order| order.key).count().entries().all_ticks();
//! ```

use crate::analyses::Encoded;
use crate::language::{Demand, Offer};
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};

pub(crate) const RULE: Rule = Rule {
    name: "split-stateless-tick",
    effect: Some("ticks that aggregate a batch run at every partition"),
    strength: Strength::Refines,
    statement: "one tick of x => a tick at each partition of at(L, any, x)",
    condition: "the group has one batch or is a combiner, keeps nothing from tick to tick, and its input and outputs are unordered",
    reason: "The batch of one partition is a batch that the single tick could have taken.",
    counter_example: "With persist().count() in the tick, each partition reports only the elements that it has seen.",
    theorem: "split_stateless_tick",
    conditions: &[],
    armed_by: &[Sort::Region, Sort::Trigger, Sort::Project],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if demand.place.distribution != Distribution::Any {
        return Vec::new();
    }
    let offers = operators(encoded, demand).filter_map(|(id, logical, children)| {
        let (inside, needs) = match logical {
            Logical::Project { .. } => (children[1], &children[1..]),
            Logical::Region { .. } | Logical::Trigger { .. } => (demand.stream, children),
            _ => return None,
        };
        let tick = encoded.graph[inside].data.stream().clock?;
        encoded.is_stateless(tick).then(|| in_place(demand, id, needs))
    });
    offers.collect()
}
