//! The run in which the elements of streams are counted.
//!
//! The first requests find caches empty and logs short, so the run has rounds of doubling length, until two successive ones agree.

use super::{RunRecord, Setting, Simulation};
use crate::count::{self, Counts};
use crate::limits::{
    COUNTED_BYTES_MAX, COUNTED_REQUESTS, COUNTING_PAUSE_PERIODS_MAX, COUNTING_PAUSE_US, STEPS_MAX, TIMER_PAUSE_US_MIN,
};
use crate::oracle::{Oracle, Violation};
use crate::scenario::Scenario;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;

/// Counts the elements of a run without faults, and returns its last round.
///
/// # Errors
/// Fails if a request is not answered, or if the program violates a check.
pub fn count<P, S>(setting: &Setting<P>, spec: S, record: &mut RunRecord) -> Result<Counts, Violation>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    count::begin();
    let scenario = |_: &mut _| Scenario { keeps_order: true, ..Scenario::steady(setting.topology) };
    let mut simulation = Simulation::new(setting, spec, record, &scenario);
    // Real processes reorder nothing. A protocol would repair each gap with more and larger messages.
    crate::open_order::end_simulation();
    simulation.begin()?;
    // The first answer of each client is not counted, because it may wait for an election.
    simulation.await_answers(Oracle::Lost)?;
    simulation.run_for(COUNTING_PAUSE_US)?;
    count::take(0);
    let mut requests = COUNTED_REQUESTS;
    let mut previous = simulation.count_round(requests)?;
    loop {
        requests *= 2;
        let mut counts = simulation.count_round(requests)?;
        // The next round would take about as many steps as all before it.
        let is_last = simulation.record.steps > STEPS_MAX / 3 || counts.bytes() > COUNTED_BYTES_MAX;
        if counts.mark_unsettled(&previous) == 0 || is_last {
            return Ok(counts);
        }
        previous = counts;
    }
}

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Counts the elements that `requests` cause, including those that wait for a timer.
    ///
    /// Heartbeats do not grow with the load, so the elements of a second pause without requests are subtracted.
    fn count_round(&mut self, requests: u32) -> Result<Counts, Violation> {
        let (first, began_us) = (self.clients.next_number(), self.now_us);
        self.add_requests(requests / self.scenario.clients);
        self.await_answers(Oracle::Lost)?;
        self.await_timers()?;
        let (mut counts, ended_us) = (count::take(self.clients.next_number() - first), self.now_us);
        let is_on_time = self.await_timers()?;
        let (idle, idle_us) = (count::take(0), self.now_us - ended_us);
        counts.subtract(&idle, (ended_us - began_us) as f64 / idle_us as f64);
        counts.idle_per_s = is_on_time.then(|| idle.per_s(idle_us));
        Ok(counts)
    }

    /// Runs until the remaining messages have arrived and each timer has fired. A timer fires early if it is too slow to wait for.
    /// Returns whether none has.
    fn await_timers(&mut self) -> Result<bool, Violation> {
        let topology = self.setting.topology;
        let periods_us = Vec::from_iter(topology.plan.timers.iter().map(|timer| timer.period_ms.max(1) * 1_000));
        let wanted_us = periods_us.iter().map(|period_us| TIMER_PAUSE_US_MIN.max(2 * period_us)).max();
        let affordable_us = periods_us.iter().map(|period_us| COUNTING_PAUSE_PERIODS_MAX * period_us).min();
        let pause_us = wanted_us.min(affordable_us).unwrap_or(0);
        self.run_for(COUNTING_PAUSE_US)?;
        for (place, timers) in (0..).zip(&topology.timers) {
            let slow = timers.iter().filter(|timer| 2 * periods_us[usize::from(**timer)] > pause_us);
            slow.for_each(|timer| self.fire_now(place, *timer));
        }
        self.run_for(pause_us)?;
        Ok(periods_us.iter().all(|period_us| 2 * period_us <= pause_us))
    }
}
