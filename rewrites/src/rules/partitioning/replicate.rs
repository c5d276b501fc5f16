//! Copies a stream to every partition of a helper, for an operator that needs all of it at each partition.
//!
//! ```text
//! before:
//!     let watermark = requests.map(|(_, request)| request.id);
//!     let pairs = bids.join(asks).until(watermark, |time| *time);
//! after:
//!     helper server_helper of server[4];
//!     let watermark = requests.map(|(_, request)| request.id);
//!     let pairs = bids.exchange(server_helper, |x| x.0.clone())
//!         .join(asks.exchange(server_helper, |x| x.0.clone()))
//!         .until(watermark.replicate(server_helper), |time| *time);
//! ```

use crate::Distribution;
use crate::analyses::{Encoded, moved};
use crate::language::{Demand, Offer};
use crate::rules::{Apply, Rule, Strength};

pub(crate) const RULE: Rule = Rule {
    name: "replicate",
    effect: Some("streams replicated to every partition"),
    strength: Strength::Equal,
    statement: "at(helpers, replicated, x) => a channel to each partition from at(L, one, x)",
    condition: "x is deterministic given its oracles, which do not move",
    reason: "Every partition sees the same history, and its consumers must allow for that.",
    counter_example: "An oracle on a replicated stream would choose separately at each partition.",
    theorem: "replicate",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if !demand.place.role.is_split() || demand.place.distribution != Distribution::Replicated {
        return Vec::new();
    }
    moved(encoded, demand, |role| !role.is_split() || role == demand.place.role).collect()
}
