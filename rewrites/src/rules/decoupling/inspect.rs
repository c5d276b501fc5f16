//! Runs `inspect` wherever its input is, unless the input is replicated. Also places `ready`, which runs only at the root process.
//!
//! ```text
//! before:
//!     let valid = orders.filter(|order| is_valid(order));
//!     let shown = valid.inspect(|order| format!("{order:?}"));
//! after:
//!     helper server_helper of server[4];
//!     let valid = orders.exchange(server_helper, |x| x.clone()).filter(|order| is_valid(order));
//!     let shown = valid.inspect(|order| format!("{order:?}")); // each partition prints its own elements
//! ```

use crate::analyses::Encoded;
use crate::language::{Demand, Offer};
use crate::rules::placement::effect;
use crate::rules::{Apply, Rule, Strength};
use crate::{Role, Sort};
use suki_ir::Op;
use suki_ir::connectors::writes_to_program;

pub(crate) const RULE: Rule = Rule {
    name: "implement-inspect",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, d, inspect(x)) => inspect at L of at(L, d, x)",
    condition: "d is not replicated; ready runs at the root process; outside the theorem: a sink that is a program is not \
                partitioned",
    reason: "Each element is printed once, by the partition that holds it, and passes through unchanged.",
    counter_example: "If the stream is replicated, every partition prints each element.",
    theorem: "implement_inspect",
    conditions: &[],
    armed_by: &[Sort::Effect],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if matches!(demand.place.role, Role::Root(_)) {
        return effect(encoded, demand, |op| matches!(op, Op::Inspect(_) | Op::Ready), true);
    }
    if demand.place.role.is_split() {
        return effect(encoded, demand, |op| matches!(op, Op::Inspect(_)) && !writes_to_program(op), true);
    }
    effect(encoded, demand, |op| matches!(op, Op::Inspect(_)), true)
}
