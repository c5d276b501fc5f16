//! The run in which the elements of streams are counted.

use super::{RunRecord, Setting, Simulation};
use crate::count::{self, Counts};
use crate::limits::{COUNTED_REQUESTS, COUNTING_PAUSE_US};
use crate::oracle::{Oracle, Violation};
use crate::scenario::Scenario;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;

/// Counts the elements of a run without faults. The count begins once each client has an answer, so it omits the first election.
///
/// # Errors
/// Fails if a request is not answered, or if the program violates a check.
pub fn count<P, S>(setting: &Setting<P>, spec: S, record: &mut RunRecord) -> Result<Counts, Violation>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let mut simulation = Simulation::new(setting, spec, record, &|_| Scenario::steady(setting.topology));
    simulation.begin()?;
    simulation.await_answers(Oracle::Lost)?;
    simulation.run_for(COUNTING_PAUSE_US)?;
    let first = simulation.clients.next_number();
    count::begin();
    simulation.add_requests(COUNTED_REQUESTS / simulation.scenario.clients);
    let ended = simulation.await_answers(Oracle::Lost).and_then(|()| simulation.run_for(COUNTING_PAUSE_US));
    let counts = count::end(simulation.clients.next_number() - first);
    ended.map(|()| counts)
}
