//! Runs a whole tick group in one process: the root process, or a helper with one instance. The operators of a group stay together,
//! because they must see the same batches.
//!
//! ```text
//! before:
//!     tick round at server;
//!     let sizes = orders.batch(round).count().all_ticks();
//! after:
//!     helper server_aside of server[1];
//!     tick round at server_aside;
//!     let sizes = orders.gather(server_aside).batch(round).count().all_ticks();
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, LogicalId, Offer};
use crate::rules::placement::{execute, in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};
use suki_ir::Kind;

pub(crate) const RULE: Rule = Rule {
    name: "implement-region",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, one, region(body, x, ..)) => region(body) at L of at(L, one, x), ..",
    condition: "the whole tick group and its oracles are in one instance",
    reason: "Simultaneous events remain simultaneous; only the arrival times of inputs change, and these are unobservable.",
    counter_example: "One sender writes k1, then k2; a client sees the reply for k2, then reads the old k1 from another instance.",
    theorem: "implement_region",
    conditions: &[Condition::TickGroupWhole],
    armed_by: &[Sort::Region, Sort::Trigger, Sort::Project, Sort::InTick, Sort::Argument, Sort::Deferred],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let mut offers = Vec::new();
    let split = demand.place.distribution != Distribution::One;
    if split && encoded.conditions.hold(Condition::TickGroupWhole) {
        return offers;
    }
    for (id, logical, children) in operators(encoded, demand) {
        if !encoded.conditions.hold(Condition::TickGroupWhole) {
            offers.extend(split_region(encoded, demand, id));
        }
        match logical {
            // The bodies belong to the group and have no place of their own.
            Logical::Region { batches, .. } => {
                offers.push(execute(id, children[..batches.len()].iter().map(|stream| demand.beside(*stream))));
            }
            Logical::Trigger { .. } => offers.push(execute(id, [demand.beside(children[0])])),
            Logical::Project { .. } => offers.push(execute(id, [demand.beside(children[1])])),
            _ => {}
        }
    }
    offers
}

/// Offers to run one operator of a group at the demanded place, in a tick of its own. Used only if `TickGroupWhole` is disabled.
fn split_region(encoded: &Encoded, demand: &Demand, id: LogicalId) -> Option<Offer> {
    let (_, logical, children) = operators(encoded, demand).find(|(known, ..)| *known == id)?;
    let inside = match logical {
        Logical::InTick(_) | Logical::Argument { .. } => children.to_vec(),
        Logical::Deferred { defer: origin } => {
            let operator = encoded.program().operator(*origin);
            // A value that the previous tick deferred depends on itself, so it has no input to demand.
            let delayed = operator.op.kind() == Kind::InTick;
            if delayed { Vec::new() } else { vec![encoded.classes[operator.inputs[0].index()]?] }
        }
        Logical::Project { .. } => vec![children[0]],
        _ => return None,
    };
    Some(in_place(demand, id, &inside))
}
