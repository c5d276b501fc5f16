//! Cycles around which no more than so much may be under way.

use super::StreamId;
use egg::Id;
use suki_cost_model::Rates;
use suki_ir::{Fact, OperatorId};
use suki_rewrites::analyses::Encoded;

/// A cycle that says how much may be under way around it.
#[derive(Clone, Debug, PartialEq)]
pub struct Cycle {
    /// What defines the feedback variables on its way: each trip goes through one of them at least.
    pub definitions: Vec<StreamId>,
    /// Trips for each unit of workload, one after the other.
    pub trips: f64,
}

impl Cycle {
    /// Those of a program, whose streams have numbers.
    pub(super) fn of(encoded: &Encoded, rates: &Rates, number: impl Fn(Id) -> Option<StreamId>) -> Vec<Cycle> {
        let program = encoded.program();
        let limited = program.operator_ids().filter_map(|id| {
            let facts = &program.operator(id).facts;
            let most =
                facts.iter().find_map(|fact| if let Fact::InFlight(most) = fact { Some(*most) } else { None })?;
            Some((id, most as f64))
        });
        let cycles = limited.map(|(id, most)| {
            let after = reached(encoded, id);
            let around = encoded.definitions.iter().filter(|(variable, _)| {
                after[variable.index()] && (*variable == id || reached(encoded, *variable)[id.index()])
            });
            let definitions = around.filter_map(|(_, stream)| number(encoded.graph.find(*stream))).collect();
            Cycle { definitions, trips: rates.of(id).total / most }
        });
        cycles.filter(|cycle| !cycle.definitions.is_empty()).collect()
    }
}

/// By operator whether an element of `from` leads to one of its.
fn reached(encoded: &Encoded, from: OperatorId) -> Vec<bool> {
    let consumers = encoded.program().consumers();
    let mut reached = vec![false; consumers.len()];
    let mut stack = vec![from];
    while let Some(id) = stack.pop() {
        for consumer in &consumers[id.index()] {
            if !std::mem::replace(&mut reached[consumer.index()], true) {
                stack.push(*consumer);
            }
        }
    }
    reached
}
