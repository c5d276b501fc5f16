//! Checks that requests are answered during a partial partition.
//!
//! `--survives` declares which members may crash. If every cut link has such a member at one end, all other processes can still
//! communicate, exactly as after its crash. The program must then make progress, although the member keeps running and reaches
//! some of its peers. A program that tolerates no crash promises nothing, and is not checked.

use super::{FOREVER, Simulation};
use crate::event_queue::Event;
use crate::faults::FaultKind;
use crate::limits::{SESSION_TIMEOUT_US, SETTLE_US_MAX};
use crate::links::Cut;
use crate::oracle::{Oracle, Violation};
use crate::scenario::LastingPartition;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;

/// Requests of each client in one round.
const REQUESTS: u32 = 2;
/// Lines of the trace that are shown from the start of a round that stalls.
pub(super) const STALL_LINES: usize = 150;

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Runs the lasting partition of the scenario, if it has one, and heals it.
    pub(super) fn check_progress(&mut self) -> Result<(), Violation> {
        let Some(LastingPartition { cuts, delay_us, pauses_us }) = self.scenario.lasting_partition.take() else {
            return Ok(());
        };
        let cuts = self.tolerated(cuts);
        if self.may_lose || cuts.is_empty() {
            return Ok(());
        }
        let topology = self.setting.topology;
        let describe =
            |cut: &Cut| format!("{} has no links {}", topology.domain_name(cut.domain), cut.describe(topology));
        let cause = cuts.iter().map(describe).collect::<Vec<_>>().join("; ");
        self.add_requests(REQUESTS);
        self.run_for(delay_us)?;
        for cut in cuts {
            self.record.fault_counts.count(FaultKind::Link);
            let details = format!("{}, until all requests are answered", cut.describe(topology));
            self.trace(topology.domain_name(cut.domain), "no links", details);
            self.cuts.push((cut, FOREVER));
        }
        if topology.has_rejoin() {
            self.event_queue.push(self.now_us + SESSION_TIMEOUT_US, Event::Timeout);
        }
        self.await_progress(&cause)?;
        for pause_us in pauses_us {
            self.run_for(pause_us)?;
            self.add_requests(REQUESTS);
            self.await_progress(&cause)?;
        }
        self.trace("network".into(), "heals", String::new());
        self.cuts.retain(|(_, until_us)| *until_us != FOREVER);
        std::mem::take(&mut self.parked).into_iter().for_each(|arrival| self.postpone(arrival, self.now_us));
        Ok(())
    }

    /// Selects the cuts of fault domains that could all crash, in addition to those that are down.
    fn tolerated(&self, mut cuts: Vec<Cut>) -> Vec<Cut> {
        let mut lost = self.crashed_domains();
        cuts.retain_mut(|cut| {
            cut.move_to(self.occupant(cut.domain));
            let is_kept = !cut.is_empty() && !lost.contains(&cut.domain) && self.setting.tolerates(cut.domain, &lost);
            lost.extend(is_kept.then_some(cut.domain));
            is_kept
        });
        cuts
    }

    /// Runs until the requests of a round are answered. `cause` describes the partition.
    fn await_progress(&mut self, cause: &str) -> Result<(), Violation> {
        let lines = self.record.trace.len();
        let why = match self.await_answers(Oracle::Stalled) {
            Err(Violation { oracle: Oracle::Stalled, why }) => why,
            other => return other,
        };
        // Thousands of heartbeats and retries follow, which would push the cause out of view.
        self.record.trace.truncate(lines + STALL_LINES);
        let seconds = SETTLE_US_MAX / 1_000_000;
        Err(Violation::new(Oracle::Stalled, format!("no reply for {seconds} s while {cause}: {why}")))
    }
}
