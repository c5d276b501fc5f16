//! Cycles with a limit on the number of elements in flight, which makes their latency limit the throughput.

use super::StreamId;
use egg::Id;
use suki_cost_model::Rates;
use suki_ir::{Fact, OperatorId};
use suki_rewrites::analyses::Encoded;

/// A cycle that declares the maximum number of its elements in flight.
#[derive(Clone, Debug, PartialEq)]
pub struct Cycle {
    /// The definitions of the feedback variables on the cycle. Each round trip passes through at least one of them.
    pub definitions: Vec<StreamId>,
    /// The number of sequential round trips per unit of workload: the rate divided by the limit.
    pub trips: f64,
}

impl Cycle {
    /// Returns the limited cycles of a program. `number` maps a class to its stream.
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

/// Returns for each operator whether it is reachable from `from`.
fn reached(encoded: &Encoded, from: OperatorId) -> Vec<bool> {
    let consumers = encoded.program().consumers();
    let readers = |id: OperatorId| consumers[id.index()].iter().copied();
    suki_ir::reach::marked(encoded.program(), readers(from), readers)
}
