//! Draws and injects the faults of whole processes.

use super::host::Trap;
use super::{Deployment, Run};
use crate::faults::FaultKind;
use crate::simulation::RunRecord;
use std::cell::Cell;
use std::cmp::Reverse;
use suki_runtime::faults::PROCESS_EVENTS;
use suki_runtime::simulation::{Conditions, reset};

const HOUR_MS: i64 = 3_600_000;
/// The errors of a wrong clock: within the tolerance, within the spread at which clocks confirm each other, and far beyond.
const CLOCK_ERRORS_MS: [i64; 7] = [800, 30_000, -30_000, HOUR_MS, -HOUR_MS, 1_000_000 * HOUR_MS, -500_000 * HOUR_MS];
/// The time for which a crash waits for its operation of the disk.
const TRAP_MS: u64 = 300;

#[derive(Clone, Copy)]
struct Fault {
    kind: FaultKind,
    at_ms: u64,
    duration_ms: u64,
    /// Selects the host.
    target: usize,
}

/// The scenario of one seed.
pub struct Schedule {
    pub conditions: Conditions,
    pub log_bytes: u64,
    /// The time at which the last fault ends.
    pub calm_ms: u64,
    /// The replacements and upgrades, with their earliest times. One runs at a time.
    pub operations: Vec<(u64, FaultKind)>,
    /// The faults that are still to come, the next one last.
    faults: Vec<Fault>,
    /// The only member whose clocks are ever wrong, so that a majority is right.
    wrong_member: Option<u32>,
    /// The time at which its clocks are corrected.
    corrected_ms: Option<u64>,
}

impl Schedule {
    pub fn draw(record: &mut RunRecord, deployment: &Deployment<'_>, spans_ms: &[u64]) -> Schedule {
        let choices = &mut record.choices;
        let (span_ms, count) = (choices.pick(spans_ms), choices.pick(&[0, 1, 2, 3, 4, 6, 8, 12, 16]));
        let mut conditions = Conditions { sync_ms: choices.pick(&[1, 0, 5, 40]), ..Conditions::default() };
        if deployment.has(FaultKind::Delay) && choices.chance(500) {
            record.fault_counts.count(FaultKind::Delay);
            (conditions.latency_ms, conditions.busy_ms) = (choices.pick(&[3, 0, 10, 60]), choices.pick(&[0, 3]));
            conditions.window_bytes = choices.pick(&[1 << 20, 512]);
        }
        // Short logs make snapshots frequent.
        let log_bytes = choices.pick(&[1 << 20, 4_096, 0, 0]);
        let mut operations = Vec::new();
        for (kind, permille) in [(FaultKind::Upgrade, 800), (FaultKind::Wipe, 200), (FaultKind::Wipe, 200)] {
            let (happens, at_ms) = (choices.chance(permille), choices.below(span_ms as u32).into());
            operations.extend((happens && deployment.has(kind)).then_some((at_ms, kind)));
        }
        operations.sort();
        // Half of the seeds leave out some kinds, so that the others meet more often.
        let omitted = choices.pick(&[0, u32::MAX]) & choices.below(1 << FaultKind::ALL.len());
        let kinds = Vec::from_iter(
            PROCESS_EVENTS.into_iter().filter(|kind| deployment.has(*kind) && omitted >> *kind as u32 & 1 == 0),
        );
        let mut faults = Vec::new();
        for _ in (0..count).filter(|_| !kinds.is_empty()) {
            let (kind, duration_ms) =
                (choices.pick(&kinds), choices.pick(&[1, span_ms / 50, span_ms / 10, span_ms / 3, span_ms]));
            let at_ms = choices.below((span_ms - duration_ms * 3 / 4) as u32).into();
            faults.push(Fault { kind, at_ms, duration_ms, target: choices.below(1 << 10) as usize });
        }
        faults.sort_by_key(|fault| Reverse(fault.at_ms));
        let calm_ms = faults.iter().map(|fault| fault.at_ms + fault.duration_ms).fold(span_ms, u64::max);
        Schedule { conditions, log_bytes, calm_ms, operations, faults, wrong_member: None, corrected_ms: None }
    }

    /// Returns the time of the next fault.
    pub fn due_ms(&self) -> Option<u64> {
        self.faults.last().map(|fault| fault.at_ms)
    }
}

impl Run<'_, '_> {
    /// Injects the faults that are due.
    pub(super) fn inject_faults(&mut self, now_ms: u64) {
        if self.schedule.corrected_ms.take_if(|at_ms| *at_ms <= now_ms).is_some() {
            self.set_wrong_clocks(0);
        }
        while let Some(fault) = self.schedule.faults.pop_if(|fault| fault.at_ms <= now_ms) {
            let at = fault.target % self.hosts.len();
            if self.hosts[at].may_crash()
                || !matches!(fault.kind, FaultKind::Restart | FaultKind::Power | FaultKind::Full)
            {
                self.record.fault_counts.count(fault.kind);
                self.hosts[at].machine.trace(fault.kind.as_str(), || format!("for {} ms", fault.duration_ms));
                self.inject(fault, at, now_ms);
            }
        }
    }

    fn inject(&mut self, Fault { kind, duration_ms, .. }: Fault, at: usize, now_ms: u64) {
        let (world, until_ms) = (self.world, now_ms + duration_ms);
        let other = world.below(self.hosts.len() as u64 + 1) as usize;
        let other = self.hosts.get(other).map_or(&self.scheduler.outside, |host| &host.machine).clone();
        let prolong = |end_ms: &Cell<u64>| end_ms.set(end_ms.get().max(until_ms));
        let (host, operations) = (&mut self.hosts[at], 2 << world.below(5));
        match kind {
            FaultKind::Restart | FaultKind::Power if world.below(4) == 0 => {
                host.crash(kind == FaultKind::Power, duration_ms)
            }
            FaultKind::Restart | FaultKind::Power => {
                host.arm(Trap { kind, until_ms: now_ms + TRAP_MS, down_ms: duration_ms }, operations)
            }
            FaultKind::Full => host.arm(Trap { kind, until_ms, down_ms: 0 }, operations),
            FaultKind::Blackout => {
                self.hosts
                    .iter_mut()
                    .filter(|host| host.may_crash())
                    .for_each(|host| host.crash(true, world.below(duration_ms + 1)));
            }
            FaultKind::Stall => prolong(&host.machine.stalled_until_ms),
            FaultKind::Pause => prolong(&host.machine.paused_until_ms),
            FaultKind::Partition => self.partition(at, now_ms, until_ms),
            FaultKind::Link => {
                host.machine.trace("no link", || format!("to {}", other.name));
                host.machine.cut_link(&other, until_ms);
                host.observed.cut_until_ms = host.observed.cut_until_ms.max(until_ms);
            }
            FaultKind::Reset => reset(&host.machine, |peer| [peer.number, host.machine.number].contains(&other.number)),
            FaultKind::Clock => {
                self.schedule.wrong_member.get_or_insert(host.domain.member);
                self.schedule.corrected_ms = Some(until_ms);
                self.set_wrong_clocks(CLOCK_ERRORS_MS[world.below(CLOCK_ERRORS_MS.len() as u64) as usize]);
            }
            _ => unreachable!("it is not among the events"),
        }
    }

    /// Separates the fault domain of a host from all others, in one direction or both. Clients reach it in half of the cases.
    fn partition(&mut self, at: usize, now_ms: u64, until_ms: u64) {
        let (domain, direction) = (self.hosts[at].domain, self.world.below(4));
        let clients = (self.world.below(2) == 0).then_some(&self.scheduler.outside);
        let (inside, others): (Vec<_>, Vec<_>) = self.hosts.iter_mut().partition(|host| host.is_in(domain));
        for host in inside {
            for other in others.iter().map(|other| &other.machine).chain(clients) {
                host.machine.cut_link(other, if direction == 0 { 0 } else { until_ms });
                other.cut_link(&host.machine, if direction == 1 { 0 } else { until_ms });
            }
            if direction != 1 && host.observed.isolated_ms.end <= now_ms {
                host.observed.isolated_ms = now_ms..until_ms;
            }
        }
    }

    fn set_wrong_clocks(&self, error_ms: i64) {
        for host in self.hosts.iter().filter(|host| Some(host.domain.member) == self.schedule.wrong_member) {
            host.machine.trace("clock", || format!("is ahead by {error_ms} ms"));
            host.machine.clock_error_ms.set(error_ms);
        }
    }
}
