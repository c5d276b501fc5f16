//! Members that come and go: the faults `wipe`, `zombie`, `resize` and `blackout`, and the check `settled`.
//!
//! The simulator acts as the operator's commands do. A destructive step waits until the previous change is complete and no member is
//! down. A few steps do not wait; requests may then stay unanswered, but all answers must still be right.

use super::{Process, Simulation};
use crate::event_queue::Event;
use crate::faults::FaultKind;
use crate::limits::{OPERATOR_POLL_US, SETTLE_US_MAX, WANTED_DELAY_US_MAX};
use crate::oracle::{Oracle, Violation};
use crate::scenario::Fault;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;
use suki_runtime::rejoin::Storage;
use suki_runtime::{Change, Incarnation, MemberId};

/// The distance between the generations of new members. It exceeds the restarts of a lazy member in one seed.
const GENERATION_STEP: u64 = 1_000;
/// Requests of each client after all changes, which read what should have survived.
const FINAL_REQUESTS: u32 = 2;

/// The state of the `#[rejoin]` clusters.
#[derive(Default)]
pub(super) struct Members {
    /// By fault domain.
    pub domains: Vec<Member>,
    /// Pairs of fault domains, the lower one first.
    pub sessions: BTreeSet<(u32, u32)>,
    version: u64,
    /// By the role of a cluster: the number of wanted slots, if it differs from the founders.
    sizes: BTreeMap<u16, u32>,
    /// The number of incarnations that have been drawn.
    drawn: u64,
    /// The destructive steps that wait for the current change.
    steps: VecDeque<Fault>,
    /// A replacement. The version rises when its peers have seen it join.
    joining: Option<u32>,
    is_polling: bool,
    /// Whether a member has crashed for good, so that no change can complete.
    is_degraded: bool,
    /// Whether a member has lost state.
    has_lost_state: bool,
}

/// The part of a fault domain in the `#[rejoin]` clusters.
#[derive(Clone, Default)]
pub(super) struct Member {
    pub life: Life,
    pub incarnation: Incarnation,
    /// The highest version that this incarnation has completed.
    pub ready: Option<u64>,
    /// By slot: the last incarnation with which it had a session.
    pub known: BTreeMap<u32, Incarnation>,
    /// The slots that it has been notified of as lost.
    pub lost: BTreeSet<u32>,
    /// The changes that it has not seen yet.
    pub changes: VecDeque<(u16, Change<()>)>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Life {
    /// It holds its slot, although it may be down. This includes all locations without `#[rejoin]`.
    #[default]
    Member,
    /// It has been replaced, and still runs.
    Zombie,
    Vacant,
}

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Decides which fault domains are founders, before they start.
    pub(super) fn found(&mut self) {
        let topology = self.setting.topology;
        let has_disks = self.setting.durable || topology.layout.clusters.iter().any(|it| it.storage != Storage::None);
        for (number, domain) in (0..).zip(&topology.domains) {
            let mut member = Member::default();
            match domain.cluster {
                Some(it) if domain.member >= it.founders || topology.slot_of(number) != number => {
                    member.life = Life::Vacant
                }
                Some(it) if it.storage == Storage::Lazy => member.incarnation.generation = 1,
                Some(it) if it.storage == Storage::None && has_disks => member.incarnation = self.draw_incarnation(),
                _ => {}
            }
            self.members.domains.push(member);
        }
    }

    /// Gives the founders their first changes and their sessions. Elements that they send at once are not lost.
    pub(super) fn connect_founders(&mut self) {
        let topology = self.setting.topology;
        let founders: Vec<u32> = self.occupants().filter(|_| topology.has_rejoin()).collect();
        founders.iter().for_each(|domain| self.greet(*domain));
        for domain in founders {
            topology.domains[domain as usize].neighbors.iter().for_each(|other| self.connect(domain, *other));
        }
    }

    fn draw_incarnation(&mut self) -> Incarnation {
        self.members.drawn += 1;
        Incarnation { generation: self.members.drawn * GENERATION_STEP, id: self.members.drawn }
    }

    /// Returns the fault domains that hold a slot or belong to no `#[rejoin]` cluster.
    pub(super) fn occupants(&self) -> impl Iterator<Item = u32> + '_ {
        (0..).zip(&self.members.domains).filter(|(_, member)| member.life == Life::Member).map(|(domain, _)| domain)
    }

    /// Returns `domain`, or if that holds no slot, one of the same cluster that does.
    pub(super) fn occupant(&self, domain: u32) -> u32 {
        let domains = &self.setting.topology.domains;
        let Some(twin) = domains[domain as usize].twin else { return domain };
        let alike = |other: &u32| domains[*other as usize].cluster == domains[domain as usize].cluster;
        let alike: Vec<u32> = self.occupants().filter(alike).collect();
        let other = alike.get(domains[domain as usize].member as usize % alike.len().max(1));
        [domain, twin].into_iter().find(|it| alike.contains(it)).or(other.copied()).unwrap_or(domain)
    }

    fn size(&self, domain: u32) -> u32 {
        let cluster = self.setting.topology.domains[domain as usize].cluster;
        cluster.map_or(u32::MAX, |it| self.members.sizes.get(&it.role).copied().unwrap_or(it.founders))
    }

    fn is_wanted(&self, domain: u32) -> bool {
        self.setting.topology.domains[domain as usize].member < self.size(domain)
    }

    /// Returns the current `Wanted` of each cluster.
    fn wanted(&self) -> Vec<(u16, Change<()>)> {
        let topology = self.setting.topology;
        let of = |role: u16| {
            let domain = topology.domains.iter().position(|domain| domain.locations.contains(&role))?;
            let slots = (0..self.size(domain as u32)).map(MemberId::new).collect();
            Some((role, Change::Wanted { version: self.members.version, slots }))
        };
        topology.layout.clusters.iter().filter_map(|cluster| of(cluster.role)).collect()
    }

    /// Passes the changes that precede its first turn to a fault domain.
    fn greet(&mut self, domain: u32) {
        self.wanted().iter().for_each(|(cluster, change)| self.observe(domain, *cluster, change));
        let own = &self.setting.topology.domains[domain as usize];
        let joined = Change::Joined(MemberId::new(own.member), self.members.domains[domain as usize].incarnation);
        own.locations.iter().filter(|_| own.cluster.is_some()).for_each(|role| self.observe(domain, *role, &joined));
    }

    /// Prepares the start of a fault domain that is down. Returns false if it does not start, because it has lost its slot.
    pub(super) fn begin_restart(&mut self, domain: u32) -> bool {
        let storage = self.setting.topology.domains[domain as usize].cluster.map(|cluster| cluster.storage);
        let Member { life, mut incarnation, .. } = self.members.domains[domain as usize];
        if life != Life::Member || self.is_up(domain) {
            return false;
        }
        match storage {
            Some(Storage::Lazy) => incarnation.generation += 1,
            Some(Storage::None) => {
                incarnation = self.draw_incarnation();
                self.erase(domain);
            }
            Some(Storage::Durable) | None => {}
        }
        self.members.domains[domain as usize] = Member { incarnation, ..Member::default() };
        true
    }

    /// Lets a fault domain that has started meet the others.
    pub(super) fn end_restart(&mut self, domain: u32) {
        if self.setting.topology.has_rejoin() {
            self.greet(domain);
            let delay_us = self.record.choices.pick(&[0, 5_000, 200_000, 1_000_000]);
            self.connect_all(domain, delay_us);
        }
    }

    /// Ends the sessions of a fault domain that has stopped.
    pub(super) fn disconnect(&mut self, domain: u32) {
        let own = &self.setting.topology.domains[domain as usize];
        own.neighbors.iter().for_each(|other| self.end_session(domain, *other));
        self.members.domains[domain as usize].changes.clear();
        self.members.domains[domain as usize].ready = None;
        // Its clients have no sessions that would resend their requests.
        self.may_lose |= own.cluster.is_some() && own.has_clients && self.setting.retry_us().is_none();
    }

    /// Deletes the disks of a fault domain that is down.
    fn erase(&mut self, domain: u32) {
        for place in &self.setting.topology.domains[domain as usize].places {
            let Process { epoch, storage, .. } = self.processes[*place as usize];
            self.processes[*place as usize] = Process { epoch, storage, ..Process::default() };
            self.latest_values.forget(*place);
        }
    }

    /// Crashes a `#[rejoin]` member: for good if the program tolerates that and no change is under way, otherwise until a restart.
    pub(super) fn crash_member(&mut self, fault: Fault) {
        let domain = &self.setting.topology.domains[fault.domain as usize];
        let is_final = fault.kind == FaultKind::Crash
            && fault.selector.is_multiple_of(2)
            && self.setting.tolerates(fault.domain, &self.crashed_domains())
            && (self.members.is_degraded || (!self.members.is_polling && self.incomplete().is_none()));
        match domain.cluster.map(|cluster| cluster.storage) {
            _ if !self.is_up(fault.domain) => {}
            _ if is_final => {
                self.stop_domain(fault.domain);
                self.members.is_degraded = true;
                self.record.fault_counts.count(FaultKind::Crash);
            }
            Some(Storage::Durable) => self.crash_durable(fault),
            // Its state matters to the service, so losing it is a destructive step.
            Some(Storage::None) if domain.reports_ready => self.request_step(Fault { kind: FaultKind::Wipe, ..fault }),
            _ => {
                self.power_off(fault.domain, fault.duration_us);
                self.record.fault_counts.count(FaultKind::Restart);
            }
        }
    }

    fn power_off(&mut self, domain: u32, duration_us: u64) {
        if self.stop_domain(domain) {
            self.members.has_lost_state = true;
            self.event_queue.push(self.now_us + duration_us, Event::Restart(domain));
        }
    }

    /// Crashes everything at once that can restart. Lazy processes lose a part of their unsynced logs.
    pub(super) fn blackout(&mut self, fault: Fault) {
        self.record.fault_counts.count(FaultKind::Blackout);
        self.trace("power".into(), "fails", Self::duration(fault));
        for (number, domain) in (0..).zip(&self.setting.topology.domains) {
            match self.processes[domain.root as usize].storage {
                _ if !self.is_up(number) => {}
                Storage::Durable => {
                    for index in 0..domain.places.len() as u32 {
                        self.crash_durable(Fault { domain: number, selector: 2 * index, ..fault });
                    }
                }
                Storage::None if domain.cluster.is_none() => {}
                storage => {
                    self.may_lose |= storage == Storage::None && domain.reports_ready;
                    let late_us = u64::from(self.record.choices.below(fault.duration_us as u32));
                    self.power_off(number, fault.duration_us + late_us);
                }
            }
        }
    }

    /// Queues a destructive step, or in one of eight cases takes it without waiting.
    pub(super) fn request_step(&mut self, fault: Fault) {
        if self.members.is_degraded {
            return;
        }
        if fault.selector % 8 == 7 && self.members.joining.is_none() {
            self.may_lose |= self.incomplete().is_some();
            self.take_step(fault);
        } else {
            self.members.steps.push_back(fault);
        }
        self.start_polling();
    }

    fn start_polling(&mut self) {
        if !std::mem::replace(&mut self.members.is_polling, true) {
            self.event_queue.push(self.now_us, Event::Poll);
        }
    }

    fn take_step(&mut self, fault: Fault) {
        let topology = self.setting.topology;
        let members: Vec<u32> =
            self.occupants().filter(|it| topology.domains[*it as usize].cluster.is_some()).collect();
        let named = Some(self.occupant(fault.domain)).filter(|domain| members.contains(domain));
        let domain = named.unwrap_or_else(|| members[fault.selector as usize / 8 % members.len()]);
        if fault.kind == FaultKind::Resize {
            return self.resize(domain, fault);
        }
        let Some(successor) = topology.domains[domain as usize].twin else { return };
        self.record.fault_counts.count(fault.kind);
        self.members.has_lost_state = true;
        if fault.kind == FaultKind::Zombie {
            self.trace(topology.domain_name(domain), "is replaced", format!("and runs on {}", Self::duration(fault)));
            self.members.domains[domain as usize].life = Life::Zombie;
            self.may_lose |= topology.domains[domain as usize].has_clients && self.setting.retry_us().is_none();
            self.event_queue.push(self.now_us + fault.duration_us, Event::Fence(domain));
        } else {
            self.trace(topology.domain_name(domain), "is wiped", String::new());
            self.vacate(domain);
        }
        self.create(successor, if fault.kind == FaultKind::Zombie { 0 } else { fault.duration_us });
        self.members.joining = Some(successor);
    }

    fn resize(&mut self, domain: u32, fault: Fault) {
        let topology = self.setting.topology;
        let Some(cluster) = topology.domains[domain as usize].cluster else { return };
        let role = &topology.plan.roles[cluster.role as usize];
        let sizes: Vec<u32> = (cluster.founders..=role.members).filter(|size| *size != self.size(domain)).collect();
        if sizes.is_empty() {
            return;
        }
        let size = self.record.choices.pick(&sizes);
        self.record.fault_counts.count(FaultKind::Resize);
        self.trace(role.name.into(), "is resized", format!("to {size}"));
        self.members.sizes.insert(cluster.role, size);
        self.members.has_lost_state = true;
        self.raise_version();
        for (number, slot) in (0..).zip(&topology.domains).filter(|(_, it)| it.cluster == Some(cluster)) {
            let mut copies = [Some(number), slot.twin].into_iter().flatten();
            if slot.member < size && copies.all(|copy| self.members.domains[copy as usize].life != Life::Member) {
                let delay_us = u64::from(self.record.choices.below(fault.duration_us as u32));
                self.create(number, delay_us);
            }
        }
    }

    /// Creates an empty member that starts after `delay_us`.
    fn create(&mut self, domain: u32, delay_us: u64) {
        self.vacate(domain);
        self.erase(domain);
        self.members.domains[domain as usize] = Member { incarnation: self.draw_incarnation(), ..Member::default() };
        self.event_queue.push(self.now_us + delay_us, Event::Restart(domain));
    }

    fn vacate(&mut self, domain: u32) {
        self.stop_domain(domain);
        self.members.domains[domain as usize].life = Life::Vacant;
    }

    /// Stops a member that has been replaced.
    pub(super) fn fence(&mut self, domain: u32) {
        if self.members.domains[domain as usize].life == Life::Zombie {
            self.vacate(domain);
        }
    }

    fn raise_version(&mut self) {
        self.members.version += 1;
        let wanted = self.wanted();
        for domain in 0..self.members.domains.len() as u32 {
            for (cluster, change) in &wanted {
                if self.is_up(domain) {
                    let delay_us = u64::from(self.record.choices.below(WANTED_DELAY_US_MAX));
                    self.notify(domain, *cluster, change.clone(), delay_us);
                }
            }
        }
    }

    /// Describes a member that keeps the current change from being complete, if there is one.
    fn incomplete(&self) -> Option<String> {
        let (topology, version) = (self.setting.topology, self.members.version);
        let reason = |domain: u32| {
            let (member, own) = (&self.members.domains[domain as usize], &topology.domains[domain as usize]);
            let why = if !self.is_up(domain) {
                own.cluster.map(|_| "is down".into())
            } else if self.members.joining == Some(domain) {
                Some("has not joined".into())
            } else if !member.changes.is_empty() {
                Some("has not seen all changes".into())
            } else {
                (own.reports_ready && member.ready < Some(version))
                    .then(|| format!("has not reported `ready({version})`"))
            };
            why.map(|why: String| format!("{} {why}", topology.domain_name(domain)))
        };
        self.occupants().filter(|domain| self.is_wanted(*domain)).find_map(reason)
    }

    /// Advances the current change, and takes the next step when it is complete.
    pub(super) fn poll(&mut self) {
        if let Some(new) = self.members.joining {
            let neighbors = &self.setting.topology.domains[new as usize].neighbors;
            let has_seen = |it: u32| self.has_session(new, it) && self.members.domains[it as usize].changes.is_empty();
            if self.is_up(new) && self.occupants().filter(|it| neighbors.contains(it) && self.is_up(*it)).all(has_seen)
            {
                self.members.joining = None;
                self.raise_version();
            }
        } else if self.incomplete().is_none() {
            let retired: Vec<u32> = self.occupants().filter(|domain| !self.is_wanted(*domain)).collect();
            for domain in retired {
                self.trace(self.setting.topology.domain_name(domain), "is retired", String::new());
                self.vacate(domain);
            }
            let Some(fault) = self.members.steps.pop_front() else { return self.members.is_polling = false };
            self.take_step(fault);
            if self.setting.program.drives() && self.clients.are_done() {
                self.add_requests(1);
            }
        }
        if !self.is_silent {
            self.event_queue.push(self.now_us + OPERATOR_POLL_US, Event::Poll);
        }
    }

    /// Runs until all changes are complete, then reads the state once more.
    ///
    /// # Errors
    /// Reports `settled` if a change does not complete on a calm network, unless a crash or a hasty step may have prevented that.
    pub(super) fn check_settled(&mut self) -> Result<(), Violation> {
        if !self.setting.topology.has_rejoin() {
            return Ok(());
        }
        if !self.members.is_degraded {
            self.start_polling();
        }
        let (mut progress, mut since_us, mut lines) = (None, self.now_us, 0);
        while self.members.is_polling && !self.may_lose && self.step()? {
            let now = Some((self.members.version, self.members.steps.len()));
            if progress != now {
                (progress, since_us, lines) = (now, self.now_us, self.record.trace.len());
            }
            if let Some(why) = (self.now_us > since_us + SETTLE_US_MAX).then(|| self.incomplete()).flatten() {
                self.record.trace.truncate(lines + super::progress::STALL_LINES);
                let (version, seconds) = (self.members.version, SETTLE_US_MAX / 1_000_000);
                let why = format!("version {version} of `Wanted` is not complete after {seconds} s: {why}");
                return Err(Violation::new(Oracle::Settled, why));
            }
        }
        self.members.steps.clear();
        if self.members.has_lost_state && self.setting.program.drives() {
            self.add_requests(FINAL_REQUESTS);
        }
        self.await_answers(Oracle::Lost)
    }
}
