//! Runs a source at the root process, where the program has it. Its readers may run elsewhere, but the source is never copied to
//! partitions, which would each produce its elements.
//!
//! ```text
//! before:
//!     let numbers = server.source_iter(|| 0..100u64);
//!     let squares = numbers.map(|n| n * n);
//! after:
//!     helper server_aside of server[1];
//!     let numbers = server.source_iter(|| 0..100u64); // stays at the root process
//!     let squares = numbers.gather(server_aside).map(|n| n * n);
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Logical, Role, Sort};

pub(crate) const RULE: Rule = Rule {
    name: "implement-source",
    effect: None,
    strength: Strength::Equal,
    statement: "at(root, source) => source at root",
    condition: "the source runs at its root process",
    reason: "This is the source program's own placement.",
    counter_example: "A timer in n partitions fires n times.",
    theorem: "implement_source",
    conditions: &[Condition::OneOracleOneMachine],
    armed_by: &[Sort::Source],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let anywhere = !encoded.conditions.hold(Condition::OneOracleOneMachine);
    if !matches!(demand.place.role, Role::Root(_)) && !anywhere || encoded.scoped(demand.stream).is_some() {
        return Vec::new();
    }
    let sources = operators(encoded, demand).filter_map(|(id, logical, _)| match logical {
        // A log that may be partitioned must be written at the place that recovers it.
        Logical::Source { origin, .. } if !encoded.is_added(*origin) => {
            Some(in_place(demand, id, encoded.settled.logs.split_log(*origin).as_slice()))
        }
        _ => None,
    });
    sources.collect()
}
