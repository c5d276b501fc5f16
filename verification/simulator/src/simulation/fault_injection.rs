//! Injects faults.

use super::Simulation;
use crate::event_queue::Event;
use crate::faults::FaultKind;
use crate::links::Cut;
use crate::oracle::Violation;
use crate::scenario::Fault;
use crate::script::Action;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;

/// A split of the network into groups.
pub(super) struct Partition {
    pub until_us: u64,
    /// By endpoint: its group; 0 for all that are not cut off.
    group: Vec<u32>,
    direction: Direction,
}

/// The messages that a partition blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Direction {
    Both,
    /// Messages to a group that is cut off.
    Inbound,
    /// Messages from a group that is cut off.
    Outbound,
    /// Messages between groups that are cut off; all other messages pass.
    Internal,
}

impl Partition {
    pub fn blocks(&self, from: u32, to: u32) -> bool {
        let (from, to) = (self.group[from as usize], self.group[to as usize]);
        match self.direction {
            Direction::Both => from != to,
            Direction::Inbound => from == 0 && to > 0,
            Direction::Outbound => from > 0 && to == 0,
            Direction::Internal => from > 0 && to > 0 && from != to,
        }
    }
}

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    pub(super) fn fault(&mut self, number: usize) -> Result<(), Violation> {
        if self.faults_have_ended() {
            return Ok(());
        }
        self.record.note(self.now_us, || Action::Fault(number as u32));
        let fault = self.scenario.faults[number];
        let fault = Fault { domain: self.occupant(fault.domain), ..fault };
        let rejoins = self.setting.topology.domains[fault.domain as usize].cluster.is_some();
        match fault.kind {
            FaultKind::Crash | FaultKind::Restart if rejoins => self.crash_member(fault),
            FaultKind::Crash | FaultKind::Restart if self.setting.durable => self.crash_durable(fault),
            FaultKind::Crash => self.crash(fault),
            FaultKind::Restart => self.crash_and_restart(fault),
            FaultKind::Pause => self.pause(fault),
            FaultKind::Partition => self.partition(fault),
            FaultKind::Reset => self.reset(fault),
            FaultKind::Link => self.cut_links(fault),
            FaultKind::Burst => self.burst(fault)?,
            FaultKind::Churn => self.churn(fault)?,
            FaultKind::Wipe | FaultKind::Zombie | FaultKind::Resize => self.request_step(fault),
            FaultKind::Blackout => self.blackout(fault),
            // These are no events: they apply to messages, clocks and values during the whole simulation.
            FaultKind::Drift | FaultKind::Delay | FaultKind::Loss | FaultKind::Extreme => {}
            FaultKind::Power | FaultKind::Full | FaultKind::Stall | FaultKind::Clock | FaultKind::Upgrade => {
                unreachable!("only whole processes have these faults")
            }
        }
        // Real sessions end after seconds, or when a queue is full. These end sooner, because the faults are short.
        let blocks = matches!(fault.kind, FaultKind::Pause | FaultKind::Partition | FaultKind::Link);
        if blocks && self.setting.topology.has_rejoin() && self.record.choices.chance(500) {
            let delay_us = u64::from(self.record.choices.below(fault.duration_us as u32));
            self.event_queue.push(self.now_us + delay_us, Event::Timeout);
        }
        Ok(())
    }

    pub(super) fn trace(&mut self, who: String, what: &'static str, more: String) {
        self.record.trace.push(self.now_us, || (who, what, more));
    }

    pub(super) fn duration(fault: Fault) -> String {
        format!("for {}.{:03} ms", fault.duration_us / 1_000, fault.duration_us % 1_000)
    }

    /// Crashes a durable process. To the program that is a pause, which the level of processes verifies.
    pub(super) fn crash_durable(&mut self, fault: Fault) {
        let places = &self.setting.topology.domains[fault.domain as usize].places;
        let place = places[fault.selector as usize / 2 % places.len()];
        let until_us = &mut self.processes[place as usize].paused_until_us;
        *until_us = (self.now_us + fault.duration_us).max(*until_us);
        self.record.fault_counts.count(FaultKind::Restart);
        self.trace(self.setting.topology.name(place), "crashes", format!("and is down {}", Self::duration(fault)));
    }

    fn pause(&mut self, fault: Fault) {
        let places = &self.setting.topology.domains[fault.domain as usize].places;
        let place = places[fault.selector as usize % places.len()];
        let process = &mut self.processes[place as usize];
        if process.host.is_none() {
            return;
        }
        process.paused_until_us = self.now_us + fault.duration_us;
        self.record.fault_counts.count(FaultKind::Pause);
        self.trace(self.setting.topology.name(place), "pauses", Self::duration(fault));
    }

    /// Cuts off one fault domain, or about half of all, or separates the members of one location, or the processes of one
    /// fault domain.
    fn partition(&mut self, fault: Fault) {
        let topology = self.setting.topology;
        if topology.domains[fault.domain as usize].places.len() > 1 && (fault.selector / 10).is_multiple_of(3) {
            return self.split_domain(fault);
        }
        let locations = &topology.domains[fault.domain as usize].locations;
        let (direction, what) = match fault.selector % 5 {
            0 | 1 => (Direction::Both, "cut off"),
            2 => (Direction::Inbound, "no inbound"),
            3 => (Direction::Outbound, "no outbound"),
            _ => (Direction::Internal, "partitioned"),
        };
        let is_half = direction == Direction::Both && (fault.selector / 5) % 2 == 1;
        let mut groups = Vec::new();
        for (number, domain) in topology.domains.iter().enumerate() {
            groups.push(match direction {
                Direction::Internal if domain.locations == *locations => number as u32 + 1,
                Direction::Internal => 0,
                _ if is_half => self.record.choices.below(2),
                _ => u32::from(number == fault.domain as usize),
            });
        }
        let mut group: Vec<u32> = topology.domain_of.iter().map(|domain| groups[*domain as usize]).collect();
        for _ in 0..self.scenario.all_clients {
            group.push(if is_half { self.record.choices.below(2) } else { 0 });
        }
        self.cut(fault, group, direction, what);
    }

    /// Separates the processes of one fault domain. They go on at first; after a while they notice it, and wait.
    fn split_domain(&mut self, fault: Fault) {
        let topology = self.setting.topology;
        let places = &topology.domains[fault.domain as usize].places;
        let mut group = vec![0; topology.places.len() + self.scenario.all_clients as usize];
        for (number, place) in places.iter().enumerate() {
            group[*place as usize] = number as u32 + 1;
        }
        let notices = (fault.selector / 30).is_multiple_of(2);
        for place in places.iter().filter(|_| notices) {
            let process = &mut self.processes[*place as usize];
            process.paused_until_us = process.paused_until_us.max(self.now_us + fault.duration_us);
        }
        let what = if notices { "block on each other" } else { "cannot reach each other" };
        self.cut(fault, group, Direction::Internal, what);
    }

    fn cut(&mut self, fault: Fault, group: Vec<u32>, direction: Direction, what: &'static str) {
        let topology = self.setting.topology;
        let names: Vec<String> = (0..group.len())
            .filter(|endpoint| group[*endpoint] > 0)
            .map(|endpoint| topology.name(endpoint as u32))
            .collect();
        let until_us = self.now_us + fault.duration_us;
        self.record.fault_counts.count(FaultKind::Partition);
        self.trace(names.join(", "), what, Self::duration(fault));
        self.partitions.retain(|partition| partition.until_us > self.now_us);
        self.partitions.push(Partition { until_us, group, direction });
    }

    /// Cuts some links of one fault domain for a while.
    fn cut_links(&mut self, fault: Fault) {
        let topology = self.setting.topology;
        let cut = Cut::draw(&mut self.record.choices, topology, fault.domain);
        if cut.is_empty() {
            return;
        }
        self.record.fault_counts.count(FaultKind::Link);
        let details = format!("{} {}", cut.describe(topology), Self::duration(fault));
        self.trace(topology.domain_name(fault.domain), "no links", details);
        self.cuts.retain(|(_, until_us)| *until_us > self.now_us);
        self.cuts.push((cut, self.now_us + fault.duration_us));
    }

    /// Holds back all messages to one endpoint for a while.
    pub(super) fn block_inbound(&mut self, endpoint: usize, duration_us: u64) {
        let mut group = vec![0; self.processes.len() + self.scenario.all_clients as usize];
        group[endpoint] = 1;
        self.partitions.push(Partition { until_us: self.now_us + duration_us, group, direction: Direction::Inbound });
    }

    /// Crashes a fault domain for good. If the program declares how many crashes it survives, most crashes stay within
    /// that number.
    fn crash(&mut self, fault: Fault) {
        let is_survived = self.setting.tolerates(fault.domain, &self.crashed_domains());
        // Some crashes exceed it: requests may then stay unanswered, but all answers must still be right.
        let one_in = if self.setting.survives.is_empty() { 2 } else { 8 };
        if !is_survived && !fault.selector.is_multiple_of(one_in) {
            return;
        }
        if self.stop_domain(fault.domain) {
            self.may_lose |= !is_survived;
            self.record.fault_counts.count(FaultKind::Crash);
        }
    }

    /// Returns the fault domains that are down.
    pub(super) fn crashed_domains(&self) -> Vec<u32> {
        let domains = &self.setting.topology.domains;
        let is_down = |place: &u32| self.processes[*place as usize].host.is_none();
        self.occupants().filter(|domain| domains[*domain as usize].places.iter().any(is_down)).collect()
    }

    fn crash_and_restart(&mut self, fault: Fault) {
        let topology = self.setting.topology;
        let domains: Vec<u32> = (0..topology.domains.len() as u32)
            .filter(|domain| topology.domains[*domain as usize].restartable)
            .filter(|domain| topology.domains[*domain as usize].cluster.is_none())
            .collect();
        let Some(domain) = domains.get(fault.selector as usize % domains.len().max(1)).copied() else { return };
        if self.stop_domain(domain) {
            self.may_lose |= self.setting.retry_us().is_none();
            self.record.fault_counts.count(FaultKind::Restart);
            self.event_queue.push(self.now_us + fault.duration_us, Event::Restart(domain));
        }
    }

    /// Stops all processes of a fault domain; part of their messages and of their unwritten log records is lost.
    /// Returns false if one was down already.
    pub(super) fn stop_domain(&mut self, domain: u32) -> bool {
        let topology = self.setting.topology;
        let places = &topology.domains[domain as usize].places;
        if places.iter().any(|place| self.processes[*place as usize].host.is_none()) {
            return false;
        }
        for place in places {
            let process = &mut self.processes[*place as usize];
            process.host = None;
            process.epoch += 1;
            for (log, records) in process.pending.drain(..) {
                let kept = self.record.choices.below(records.len() as u32 + 1) as usize;
                process.disk[log as usize].extend(records.into_iter().take(kept));
            }

            let lost = process.lazy.crash(|count| self.record.choices.below(count as u32 + 1) as usize);
            let details = || if lost > 0 { format!("and loses {lost} unsynced turns") } else { String::new() };
            self.record.trace.push(self.now_us, || (topology.name(*place), "crashes", details()));
        }
        let choices = &mut self.record.choices;
        self.network.drop_some(|from, _| places.contains(&from), |count| choices.below(count as u32 + 1) as usize);
        self.disconnect(domain);
        true
    }

    pub(super) fn restart(&mut self, domain: u32) -> Result<(), Violation> {
        let topology = self.setting.topology;
        if !self.begin_restart(domain) {
            return Ok(());
        }
        let own = &topology.domains[domain as usize];
        for place in &own.places {
            let incarnation = self.incarnation(*place);
            let details = || own.cluster.map_or_else(String::new, |_| format!("as {incarnation:?}"));
            self.record.trace.push(self.now_us, || (topology.name(*place), "restarts", details()));
            self.start(*place)?;
        }
        self.end_restart(domain);
        Ok(())
    }

    fn reset(&mut self, fault: Fault) {
        let topology = self.setting.topology;
        let client = self.clients.present()[fault.selector as usize % self.clients.present().len()];
        let endpoint = topology.places.len() as u32 + client;
        let choices = &mut self.record.choices;
        self.network
            .drop_some(|from, to| from == endpoint || to == endpoint, |count| choices.below(count as u32 + 1) as usize);
        self.record.fault_counts.count(FaultKind::Reset);
        self.trace(format!("client {client}"), "reconnects", String::new());
    }
}
