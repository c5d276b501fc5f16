//! Checks that all processes have sent equal lattice values to their observers in the end.

use super::Simulation;
use super::members::Life;
use crate::limits::ROUNDS_UNCHANGED_MAX;
use crate::oracle::Violation;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Runs until no observed value changes any more, and compares them. After a crash that may have lost updates there
    /// is no check.
    pub(super) fn converge(&mut self) -> Result<(), Violation> {
        let (mut unchanged, mut lines) = (0, self.record.trace.len());
        while let Some(before) = self.latest_values.changes().filter(|_| !self.may_lose) {
            self.event_queue.begin_round();
            while !self.event_queue.is_round_over() && self.step()? {}
            if self.latest_values.changes() != Some(before) {
                (unchanged, lines) = (0, self.record.trace.len());
                continue;
            }
            unchanged += 1;
            crate::evidence::note(|evidence| evidence.convergences += 1);
            let Err(violation) = self.latest_values_agree() else { break };
            if unchanged == ROUNDS_UNCHANGED_MAX {
                // The rounds without a change do not help to explain the violation.
                self.record.trace.truncate(lines);
                return Err(violation);
            }
        }
        Ok(())
    }

    /// Compares the values of all processes that are up. Locations whose members have several parts are left out, since
    /// each part sends only its share.
    fn latest_values_agree(&self) -> Result<(), Violation> {
        let (topology, simulated) = (self.setting.topology, self.setting.simulated);
        let senders = |channel: u16| {
            let role = topology.plan.channels[channel as usize].from;
            let sends = |place: &u32| {
                let is_there = topology.plan.roles_at(topology.places[*place as usize]).any(|(index, _)| index == role);
                let process = &self.processes[*place as usize];
                let is_member = self.members.domains[topology.domain_of[*place as usize] as usize].life == Life::Member;
                // A replay drops its output, so the last value that such a process has sent may not be the one that it has.
                is_there && is_member && process.host.is_some() && !process.lazy.has_replayed
            };
            let is_whole = topology.plan.roles[role as usize].parts == 1;
            (0..topology.places.len() as u32).filter(|place| is_whole && sends(place)).collect()
        };
        self.latest_values.agree(
            senders,
            |place| topology.name(place),
            |channel, point| simulated.shown(channel, point),
        )
    }
}
