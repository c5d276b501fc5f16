//! Runs an operator that needs all of its input in one process: the root process, or a helper with one instance. This applies to
//! running aggregates, `merge`, `cross_product` and `deal`.
//!
//! ```text
//! before:
//!     let pairs = bids.cross_product(asks);
//!     let total = pairs.count();
//! after:
//!     helper server_aside of server[1];
//!     let pairs = bids.gather(server_aside).cross_product(asks.gather(server_aside));
//!     let total = pairs.count();
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Role, Sort};

pub(crate) const RULE: Rule = Rule {
    name: "implement-whole",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, one, whole(x, ..)) => whole at L of at(L, one, x), ..",
    condition: "one instance",
    reason: "The operator sees all of its inputs, wherever they were gathered.",
    counter_example: "A count in two partitions: each counts half, and a reader of either gets half.",
    theorem: "implement_whole",
    conditions: &[Condition::OneOracleOneMachine],
    armed_by: &[Sort::Whole, Sort::Deal],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let anywhere = !encoded.conditions.hold(Condition::OneOracleOneMachine);
    if demand.place.distribution != Distribution::One && !anywhere {
        return Vec::new();
    }
    let wholes = operators(encoded, demand).filter(|(_, logical, _)| match logical {
        Logical::Deal { op, .. } => matches!(demand.place.role, Role::Root(_)) || !encoded.program().needs_root(op),
        other => matches!(other, Logical::Whole(_)),
    });
    wholes.map(|(id, _, children)| in_place(demand, id, children)).collect()
}
