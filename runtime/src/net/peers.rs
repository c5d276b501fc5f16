//! The other processes of the program and their state.

mod clocks;
mod domain;
mod open;
mod peer;
mod pressure;
#[cfg(feature = "durable")]
mod saved;
mod streams;

pub(crate) use open::{Bond, OpenSession};
pub(crate) use peer::{Peer, State};
pub(crate) use streams::Admission;

use super::{Connection, Context};
use crate::clock::PeerClock;
use crate::limits::START_ROUNDS_MAX;
use crate::log::Level;
use crate::net::readiness::STALLED;
use crate::turn_log::Entry;
use crate::wire::hello::Refusal;
use crate::{ExitReason, Instance, Place, Plan, Reach};
use pressure::{Pace, Pressure};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};
use std::rc::Rc;
use twox_hash::XxHash3_64;

/// All processes of the plan, by their position in [`Plan::places`]; then the links of a root process with others.
#[derive(Debug)]
pub(crate) struct Peers {
    all: Vec<Peer>,
    /// The position of this process.
    own: usize,
    /// By role: the position of its first process in `all`, members and parts.
    rows: Vec<Row>,
    /// Processes of the same fault domain without a session.
    domain_missing: usize,
    /// A process of the same fault domain is silent or unreachable.
    domain_silent: bool,
    /// This process waits for one of its fault domain, or for one whose own fault domain is incomplete.
    domain_waits: bool,
    /// Whether clients and timers have to wait.
    pressure: Pressure,
    /// The clocks of peers, by their positions.
    clocks: BTreeMap<usize, PeerClock>,
    /// The peers whose open sessions were confirmed or have ended since the last turn.
    changed: BTreeSet<usize>,
    /// Whether a peer has shown that the folder of this process is an old copy.
    is_outdated: bool,
    has_lossy: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Row {
    base: usize,
    /// Parts of the process, which may have more than the role.
    stride: usize,
    members: u32,
    parts: u32,
}

impl Deref for Peers {
    type Target = [Peer];

    #[inline]
    fn deref(&self) -> &[Peer] {
        &self.all
    }
}

impl DerefMut for Peers {
    #[inline]
    fn deref_mut(&mut self) -> &mut [Peer] {
        &mut self.all
    }
}

impl Peers {
    pub fn new(plan: &'static Plan, me: Place) -> Peers {
        let mut bases = vec![0; plan.processes.len()];
        for (index, process) in plan.processes.iter().enumerate().skip(1) {
            let before = &plan.processes[index - 1];
            bases[index] = bases[index - 1] + before.members as usize * before.parts as usize;
            debug_assert!(process.parts > 0);
        }
        let row = |role: &crate::Role| match role.process {
            None => Row::default(),
            Some(process) => Row {
                base: bases[process as usize],
                stride: plan.processes[process as usize].parts as usize,
                members: role.members,
                parts: role.parts,
            },
        };
        let rows = plan.roles.iter().map(row).collect();
        let all: Vec<Peer> = plan.places().map(|place| Peer::new(plan, me, place)).collect();
        let own = all.iter().position(|peer| peer.place == me).unwrap_or(usize::MAX);
        let domain_missing = all.iter().filter(|peer| peer.domain).count();
        Peers {
            all,
            own,
            rows,
            domain_missing,
            domain_silent: false,
            domain_waits: false,
            pressure: Pressure::default(),
            clocks: BTreeMap::new(),
            changed: BTreeSet::new(),
            is_outdated: false,
            has_lossy: plan.channels.iter().any(|channel| channel.lossy),
        }
    }

    /// The position of the process in which an instance runs.
    #[inline]
    pub fn index(&self, to: Instance) -> Option<usize> {
        let row = self.rows.get(to.role as usize)?;
        let exists = to.member < row.members && to.part < row.parts;
        exists.then(|| row.base + to.member as usize * row.stride + to.part as usize)
    }

    /// Marks all peers as connected, without connections.
    pub fn meet_all(&mut self) {
        (0..self.all.len()).for_each(|index| self.set(index, State::Connected));
    }

    /// The position of a process.
    pub fn find(&self, place: Place) -> Option<usize> {
        self.all.iter().position(|peer| peer.place == place)
    }

    /// Whether all processes of the fault domain are connected and alive.
    #[inline]
    pub fn domain_stands(&self) -> bool {
        self.domain_missing == 0 && !self.domain_waits
    }

    /// Returns whether a process of the fault domain is silent or unreachable. The others then wait without observable effects, so other
    /// locations see the fault domain as one slow process.
    #[inline]
    pub fn domain_waits(&self) -> bool {
        self.domain_waits
    }

    /// Changes the state of a peer.
    pub(super) fn set(&mut self, index: usize, state: State) {
        let peer = &mut self.all[index];
        if peer.domain {
            self.domain_missing += usize::from(peer.state == State::Connected && state != State::Connected);
            self.domain_missing -= usize::from(peer.state != State::Connected && state == State::Connected);
        }
        peer.state = state;
    }

    /// Returns the position of this process.
    #[inline]
    pub fn own(&self) -> usize {
        self.own
    }

    /// Adds a link with another root process, and returns its position.
    pub fn add_link(&mut self, cx: &Context, place: Place, agreement: u64) -> usize {
        self.all.push(Peer::link(cx.plan, cx.me, place, agreement));
        self.all.len() - 1
    }

    /// Peers may run another version of the program, if these channels have the same forms.
    pub fn agree(&mut self, cx: &Context) {
        for peer in &mut self.all {
            peer.agreement = agreement(cx.plan, cx.me, peer.place);
        }
    }

    /// Sets the new connection of a peer, which has received everything before `position`.
    pub fn connected(
        &mut self,
        cx: &mut Context,
        index: usize,
        incarnation: u64,
        position: u64,
        connection: Rc<Connection>,
    ) -> Result<(), Refusal> {
        let peer = &mut self.all[index];
        peer.check(incarnation)?;
        let is_new = peer.met != Some(incarnation);
        let has_more = !is_new && position > peer.queue.outbox.acknowledged();
        if let Err(refusal) = peer.resume(incarnation, position) {
            if has_more && cx.storage.is_durable() && cx.rejoins {
                self.fence_old_copy(cx, index);
            } else if has_more && cx.storage.is_durable() {
                let why = format!(
                    "{} has received more than this process has sent: --data is an older copy. Restore the latest one",
                    peer.name
                );
                cx.fail(why);
            }
            return Err(refusal);
        }
        cx.counters.reconnects += u64::from(!is_new && !peer.open.awaits_frame);
        peer.queue.close();
        peer.queue.connection = Some(connection);
        (peer.silent_rounds, peer.away_rounds, peer.misses_others, peer.has_ended) = (0, 0, false, false);
        cx.log.line(Level::Info, "peer_connected", &[("peer", &peer.name)]);
        self.set(index, State::Connected);
        self.begin_pace(cx, index);
        if self.all[index].bond == Bond::Open {
            // The ping confirms a new session.
            self.ping(cx, index, &[]);
        }
        cx.storage.note(Entry::Connected { index: index as u32, incarnation, position }, false);
        Ok(())
    }

    /// Removes a lost connection, unless it was replaced.
    pub fn disconnected(&mut self, cx: &Context, index: usize, connection: &Rc<Connection>) {
        let peer = &mut self.all[index];
        if peer.state == State::Connected && peer.queue.uses(connection) {
            peer.queue.connection = None;
            cx.log.line(Level::Info, "peer_disconnected", &[("peer", &peer.name)]);
            self.set(index, State::Disconnected);
            self.end_pace(cx, index);
        }
    }

    /// Ends a session in which nothing is on its way. The next one may be with a process of another plan.
    pub fn end_session(&mut self, cx: &Context, index: usize) {
        let peer = &mut self.all[index];
        if peer.state == State::Failed {
            return;
        }
        peer.queue.close();
        peer.queue.outbox.reset();
        peer.inbox.reset();
        (peer.met, peer.away_rounds) = (None, 0);
        self.set(index, State::Disconnected);
        self.end_pace(cx, index);
    }

    /// A peer cannot go on, or not with this process. A durable one may do so later, when somebody has helped it.
    #[cold]
    pub fn crash(&mut self, cx: &mut Context, index: usize, why: &str) {
        if !cx.storage.is_durable() || self.all[index].bond == Bond::Open {
            return self.give_up(cx, index, why);
        }
        let peer = &mut self.all[index];
        peer.queue.close();
        cx.log.refusal("peer_refused", &[("peer", &peer.name), ("why", &why)]);
        if peer.state == State::Connected {
            self.set(index, State::Disconnected);
            self.end_pace(cx, index);
        }
    }

    /// Declares a peer failed. If it is in the same fault domain, this process fails too.
    #[cold]
    pub fn give_up(&mut self, cx: &mut Context, index: usize, why: &str) {
        let peer = &mut self.all[index];
        if peer.bond == Bond::Open {
            return self.end_open(cx, index, why);
        }
        if peer.state == State::Failed {
            return;
        }
        peer.failed_rounds = peer.idle_rounds();
        peer.queue.close();
        peer.queue.outbox.reset();
        cx.counters.crashed += 1;
        cx.log.line(Level::Warn, "peer_crashed", &[("peer", &peer.name), ("why", &why)]);
        // A loss between two helpers is a failure that the source program cannot have.
        let (name, domain) = (peer.name.clone(), peer.domain || peer.fails_together(cx));
        self.set(index, State::Failed);
        self.end_pace(cx, index);
        // While the whole program is stopping, the first processes to end are no failure.
        if domain && !cx.stopping {
            cx.finish(ExitReason::DomainLost(name));
        }
    }

    /// Ends this process in place of a live peer that it has declared failed, if it has declared most members of that peer's
    /// cluster failed, and at least two. Only those count that it has lost at about the same time as that peer.
    ///
    /// A channel that has lost messages needs a crash at one of its ends. A process that has lost so many peers was probably cut
    /// off itself, and would end a healthy majority by refusing it. It stays if its location has no other member to replace it.
    ///
    /// # Errors
    /// Asks the peer to try again, which it does in vain.
    pub fn yield_to_majority(&self, cx: &mut Context, index: usize, incarnation: u64) -> Result<(), Refusal> {
        let peer = &self.all[index];
        if peer.restartable || peer.bond == Bond::Open || peer.check(incarnation) != Err(Refusal::Fenced) {
            return Ok(());
        }
        let location = |place| cx.plan.root_of(place).process;
        let members = |place| cx.plan.processes[usize::from(location(place))].members as usize;
        let is_lost = |other: &&Peer| {
            let is_simultaneous = other.failed_rounds.abs_diff(peer.failed_rounds) <= START_ROUNDS_MAX;
            other.state == State::Failed && location(other.place) == location(peer.place) && is_simultaneous
        };
        let lost: BTreeSet<u32> = self.all.iter().filter(is_lost).map(|other| other.place.member).collect();
        let others = members(peer.place) - usize::from(location(cx.me) == location(peer.place));
        if members(cx.me) == 1 || lost.len() < 2 || 2 * lost.len() <= others {
            return Ok(());
        }
        let why = "this process was cut off: it has declared most of a cluster failed, and this member is alive";
        cx.log.line(Level::Warn, "fenced", &[("peer", &peer.name), ("why", &why)]);
        cx.finish(ExitReason::Fenced(peer.name.clone()));
        Err(Refusal::Stopping)
    }

    /// A maintenance round: pings the fault domain, and finds silent, disconnected and stalled peers.
    pub fn check(&mut self, cx: &mut Context) {
        self.check_reports(cx);
        self.agree_on_time(cx);
        for index in 0..self.all.len() {
            self.check_durable_backlog(cx, index);
            let peer = &mut self.all[index];
            if peer.bond == Bond::Open {
                self.check_open(cx, index);
                continue;
            }
            if !peer.wanted || peer.state == State::Failed {
                peer.failed_rounds = peer.failed_rounds.saturating_add(1);
                continue;
            }
            if peer.state == State::Disconnected {
                peer.away_rounds = peer.away_rounds.saturating_add(1);
                if peer.domain && peer.has_ended && peer.is_unreachable(cx) {
                    self.crash(cx, index, "it has ended");
                    continue;
                }
            } else {
                peer.end_round();
                if peer.domain {
                    peer.silent_rounds += 1;
                    let misses_others = u8::from(self.domain_silent);
                    let stalled = u8::from(cx.storage.is_lazy() && cx.readiness.is_stalled()) * STALLED;
                    self.ping(cx, index, &[misses_others | stalled]);
                }
            }
            self.write(cx, index);
        }
        self.check_domain(cx);
        debug_assert_eq!(
            self.domain_missing,
            self.all.iter().filter(|peer| peer.domain && peer.state != State::Connected).count()
        );
        self.report_pressure(cx, true);
    }

    /// The peers that should be connected and are not.
    pub fn missing(&self) -> impl Iterator<Item = &Peer> {
        self.all.iter().filter(|peer| peer.wanted && peer.state != State::Connected && !peer.open.is_vacant)
    }

    /// Drops or accepts all elements for other processes. A lazy process drops them while it replays its log.
    pub fn mute(&mut self, is_muted: bool) {
        let state = if is_muted { State::Failed } else { State::Disconnected };
        (0..self.all.len()).for_each(|index| self.set(index, state));
    }

    /// Marks the peers at the other end of these channels as indispensable.
    ///
    /// A scope cannot end without any one of its participants, and a stage sends its whole result in one turn. So sources wait for
    /// such a peer however long it takes, its queue has no limit, and it cannot come back without its state.
    pub fn depend_on(&mut self, cx: &Context, channels: impl Iterator<Item = u16>) {
        let (plan, me) = (cx.plan, cx.me);
        for channel in channels.map(|number| &plan.channels[usize::from(number)]) {
            for peer in &mut self.all {
                let leads = |from, to| leads(plan, channel, from, to);
                peer.is_indispensable |= leads(me, peer.place) || leads(peer.place, me);
            }
        }
    }
}

/// Whether one place has a member of a location, and the other a helper of the same member.
fn is_one_domain(plan: &Plan, a: Place, b: Place) -> bool {
    let domains = |place| plan.roles_at(place).map(|(_, role)| role.domain).collect::<Vec<u16>>();
    let root = |place: Place| plan.roles_at(place).any(|(index, role)| index == role.domain);
    let shared = domains(a).iter().any(|domain| domains(b).contains(domain));
    // Helpers need no session with each other, only with their location.
    a.member == b.member && shared && (root(a) || root(b))
}

/// The hash of all that two processes must have alike: the forms of the channels between them. The processes of a member are one
/// location, which has one plan.
fn agreement(plan: &Plan, a: Place, b: Place) -> u64 {
    let domains = |place| plan.roles_at(place).map(|(_, role)| role.domain).collect::<Vec<u16>>();
    let is_one = a.member == b.member && domains(a).iter().any(|domain| domains(b).contains(domain));
    if is_one || plan.channels.iter().any(|channel| channel.form.is_none()) {
        return plan.hash;
    }
    let leads = |channel| leads(plan, channel, a, b) || leads(plan, channel, b, a);
    let shared =
        plan.channels.iter().filter(|channel| leads(channel)).filter_map(|channel| channel.form).map(u64::to_le_bytes);
    XxHash3_64::oneshot(&shared.flatten().collect::<Vec<u8>>())
}

/// Returns whether a channel leads from one of two places to the other.
pub(super) fn is_linked(plan: &Plan, a: Place, b: Place) -> bool {
    plan.channels.iter().any(|channel| leads(plan, channel, a, b) || leads(plan, channel, b, a))
}

/// Whether a channel leads from one place to another.
pub(super) fn leads(plan: &Plan, channel: &crate::Channel, from: Place, to: Place) -> bool {
    let at = |place, role| plan.roles_at(place).any(|(index, _)| index == role);
    let is_reached = channel.reach == Reach::Everyone || from.member == to.member;
    is_reached && at(from, channel.from) && at(to, channel.to)
}

#[cfg(test)]
mod tests;
