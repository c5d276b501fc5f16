//! Reads a feedback variable, the stream that closes a cycle, at any place to which its defining network operator can deliver. A cycle
//! can therefore run at helpers, without passing through the root process.
//!
//! ```text
//! before:
//!     let seen: u64 = seeds.union(halves).unique();
//!     let halves = seen.map(|n| n / 2).send(server);
//! after:
//!     helper server_helper of server[4];
//!     let seen: u64 = seeds.exchange(server_helper, |x| x.clone()).union(halves).unique();
//!     let halves = seen.map(|n| n / 2).send(server_helper, |x| x.clone());
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Implementation, Offer};
use crate::rules::placement::operators;
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};

pub(crate) const RULE: Rule = Rule {
    name: "refer",
    effect: Some("feedback read where it is defined"),
    strength: Strength::Equal,
    statement: "at(L, d, variable c) => the stream that the definition of c yields at (L, d)",
    condition: "the definition is required at the same place; it is a network operator, which buffers; a lossy one \
                sends each element to one instance",
    reason: "Equal functions have equal least fixpoints, so a variable may be read from any copy of its definition.",
    counter_example: "If the variable shares a class with its body, extraction returns the variable as its own definition.",
    theorem: "refer",
    conditions: &[Condition::OneOracleOneMachine],
    armed_by: &[Sort::Variable],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let mut offers = Vec::new();
    for (_, logical, _) in operators(encoded, demand) {
        let Logical::Variable { origin } = logical else { continue };
        // The copies for several partitions would be lost independently. An element with one route is lost or not, as in the source.
        let is_one = encoded.view().may_be_lost(*origin) && encoded.conditions.hold(Condition::OneOracleOneMachine);
        if is_one && demand.place.distribution == Distribution::Replicated {
            continue;
        }
        offers.extend(
            encoded
                .definition(*origin)
                .map(|stream| Offer::new(Implementation::Refer(*origin), [demand.beside(stream)])),
        );
    }
    offers
}
