//! Sessions with `#[rejoin]` members, and the changes that their observers see.
//!
//! A session connects two fault domains. Without one, elements between them are dropped. When it ends, some of those in flight are lost,
//! and `Lost` or `Joined` follows at both ends, after a delay of its own.

use super::Simulation;

use super::members::Life;
use crate::event_queue::Event;
use crate::limits::SESSION_TIMEOUT_US;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;
use suki_runtime::{Change, MemberId};

fn pair(one: u32, other: u32) -> (u32, u32) {
    (one.min(other), one.max(other))
}

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Returns whether the processes of a fault domain run.
    pub(super) fn is_up(&self, domain: u32) -> bool {
        self.processes[self.setting.topology.domains[domain as usize].root as usize].host.is_some()
    }

    pub(super) fn has_session(&self, one: u32, other: u32) -> bool {
        self.members.sessions.contains(&pair(one, other))
    }

    /// Finds the copy of the endpoint `to` that gets an element of the process `from`. Returns `None` if the element is dropped.
    #[inline]
    pub(super) fn route(&self, from: u32, to: u32) -> Option<u32> {
        let topology = self.setting.topology;
        if !topology.has_rejoin() || topology.as_client(to).is_some() {
            return Some(to);
        }
        let own = topology.domain_of[from as usize];
        [to, topology.twin_of[to as usize]].into_iter().find(|copy| {
            let domain = topology.domain_of[*copy as usize];
            let is_fixed = [own, domain].iter().all(|it| topology.domains[*it as usize].cluster.is_none());
            domain == own || is_fixed || self.has_session(own, domain)
        })
    }

    /// Opens the sessions of a fault domain that has started, within `delay_us`. It learns of missing members by timeout.
    pub(super) fn connect_all(&mut self, domain: u32, delay_us: u64) {
        for other in self.setting.topology.domains[domain as usize].neighbors.iter().copied() {
            if self.members.domains[other as usize].life == Life::Vacant {
                continue;
            }
            let delay_us = u64::from(self.record.choices.below(delay_us as u32));
            self.event_queue.push(self.now_us + delay_us, Event::Connect(domain, other));
            if !self.is_up(other) {
                self.event_queue.push(self.now_us + SESSION_TIMEOUT_US, Event::Expire { observer: domain, other });
            }
        }
    }

    /// Opens a session, unless one end knows a later incarnation of the other.
    pub(super) fn connect(&mut self, one: u32, other: u32) {
        let topology = self.setting.topology;
        if !self.is_up(one) || !self.is_up(other) || self.has_session(one, other) {
            return;
        }
        let ends = [(one, other), (other, one)];
        if let Some(until_us) = self.sessions_blocked_until_us(one, other) {
            for (observer, other) in ends {
                self.event_queue.push(self.now_us + SESSION_TIMEOUT_US, Event::Expire { observer, other });
            }
            return self.postpone(Event::Connect(one, other), until_us);
        }
        for (observer, other) in ends {
            let known = self.members.domains[observer as usize].known.get(&topology.slot_of(other));
            if known.is_some_and(|known| *known > self.members.domains[other as usize].incarnation) {
                return;
            }
        }
        self.members.sessions.insert(pair(one, other));
        for (observer, other) in ends {
            let Some(twin) = topology.domains[other as usize].twin else { continue };
            // Nothing of a predecessor arrives after the first element of its successor.
            self.end_session(observer, twin);
            self.network.drop_some(|from, to| topology.connects(from, to, twin, observer), |count| count);
            let incarnation = self.members.domains[other as usize].incarnation;
            let view = &mut self.members.domains[observer as usize];
            view.known.insert(topology.slot_of(other), incarnation);
            view.lost.remove(&topology.slot_of(other));
            self.notify_about(observer, other, |slot| Change::Joined(slot, incarnation));
        }
    }

    fn sessions_blocked_until_us(&self, one: u32, other: u32) -> Option<u64> {
        let [one, other] = [one, other].map(|domain| self.setting.topology.domains[domain as usize].root);
        self.blocked_until_us(one, other).max(self.blocked_until_us(other, one))
    }

    /// Ends a session, if there is one. Some of its elements in flight are lost.
    pub(super) fn end_session(&mut self, one: u32, other: u32) {
        let topology = self.setting.topology;
        if !self.members.sessions.remove(&pair(one, other)) {
            return;
        }
        let choices = &mut self.record.choices;
        let applies = |from, to| topology.connects(from, to, one, other) || topology.connects(from, to, other, one);
        self.network.drop_some(applies, |count| choices.below(count as u32 + 1) as usize);
        for (observer, other) in [(one, other), (other, one)] {
            let delay_us = self.record.choices.pick(&[0, 20_000, 300_000, SESSION_TIMEOUT_US]);
            self.event_queue.push(self.now_us + delay_us, Event::Expire { observer, other });
        }
    }

    /// Ends the sessions that a partition or a pause blocks. They begin again when it is over.
    pub(super) fn time_out_sessions(&mut self) {
        for (one, other) in self.members.sessions.clone() {
            if let Some(until_us) = self.sessions_blocked_until_us(one, other) {
                let topology = self.setting.topology;
                self.trace(topology.domain_name(one), "no session", format!("with {}", topology.domain_name(other)));
                self.end_session(one, other);
                self.postpone(Event::Connect(one, other), until_us);
            }
        }
    }

    /// Reports the slot of `other` as lost, unless a session with it has begun meanwhile.
    pub(super) fn expire(&mut self, observer: u32, other: u32) {
        let topology = self.setting.topology;
        let Some(twin) = topology.domains[other as usize].twin else { return };
        let is_lost = self.is_up(observer) && !self.has_session(observer, other) && !self.has_session(observer, twin);
        if is_lost && self.members.domains[observer as usize].lost.insert(topology.slot_of(other)) {
            self.notify_about(observer, other, Change::Lost);
        }
    }

    /// Queues a change of each cluster that has a member in the fault domain `other`.
    fn notify_about(&mut self, observer: u32, other: u32, change: impl Fn(MemberId<()>) -> Change<()>) {
        let other = &self.setting.topology.domains[other as usize];
        for cluster in &other.locations {
            let delay_us = self.delay_us(self.setting.topology.domains[observer as usize].root);
            self.notify(observer, *cluster, change(MemberId::new(other.member)), delay_us);
        }
    }

    /// Queues a change for a fault domain. Its changes keep their order.
    pub(super) fn notify(&mut self, domain: u32, cluster: u16, change: Change<()>, delay_us: u64) {
        let epoch = self.processes[self.setting.topology.domains[domain as usize].root as usize].epoch;
        self.members.domains[domain as usize].changes.push_back((cluster, change));
        self.event_queue.push(self.now_us + delay_us, Event::Change { domain, epoch });
    }

    /// Delivers the next change of a fault domain, unless that has crashed meanwhile.
    pub(super) fn deliver_change(&mut self, domain: u32, epoch: u32) {
        let is_current = self.processes[self.setting.topology.domains[domain as usize].root as usize].epoch == epoch;
        let changes = &mut self.members.domains[domain as usize].changes;
        if let Some((cluster, change)) = is_current.then(|| changes.pop_front()).flatten() {
            self.observe(domain, cluster, &change);
        }
    }

    /// Passes a change to the root process of a fault domain, if that observes the cluster.
    pub(super) fn observe(&mut self, domain: u32, cluster: u16, change: &Change<()>) {
        let topology = self.setting.topology;
        let place = topology.domains[domain as usize].root;
        let observes = topology.layout.observes(topology.plan, topology.places[place as usize], cluster);
        let Some(host) = self.processes[place as usize].host.as_mut().filter(|_| observes) else { return };
        host.observe(cluster, change);

        let name = topology.plan.roles[cluster as usize].name;
        self.record.trace.push(self.now_us, || (topology.name(place), "observes", format!("{name}: {change:?}")));
        self.schedule_turn(place);
    }
}
