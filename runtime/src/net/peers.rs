//! The other processes of the program and their state.

use super::open::OpenSession;
use super::{Bond, Connection, Net, Pace, Pressure, SendQueue};
use crate::durable::Entry;
use crate::limits::{DIAL_ROUNDS_MAX, FAMILY_AWAY_ROUNDS_MAX, SILENT_ROUNDS_MAX};
use crate::log::Level;
use crate::rejoin::Storage;
use crate::session::Inbox;
use crate::wire::frame::Pieces;
use crate::wire::hello::Refusal;
use crate::{ExitReason, Instance, Place, Plan, Reach};
use std::rc::Rc;
use twox_hash::XxHash3_64;

/// All processes of the plan, by their position in [`Plan::places`]; then the links of a home with others.
#[derive(Debug)]
pub(crate) struct Peers {
    pub all: Vec<Peer>,
    /// The position of this process.
    pub own: usize,
    /// By role: the position of its first process in `all`, members and parts.
    rows: Vec<Row>,
    /// Processes of the same family without a session.
    family_missing: usize,
    /// A process of the same family is connected and says nothing.
    family_silent: bool,
    /// This process waits for one of its family, or for one whose own family is incomplete.
    family_waits: bool,
    /// Whether clients and timers have to wait.
    pub pressure: Pressure,
}

#[derive(Clone, Copy, Debug, Default)]
struct Row {
    base: usize,
    /// Parts of the process, which may have more than the role.
    stride: usize,
    members: u32,
    parts: u32,
}

/// One other process.
#[derive(Debug)]
pub(crate) struct Peer {
    pub place: Place,
    pub name: String,
    pub queue: SendQueue,
    pub inbox: Inbox,
    /// Of an element that is longer than a frame.
    pub pieces: Pieces,
    pub state: State,
    /// The incarnation of the current session.
    pub met: Option<u64>,
    pub bond: Bond,
    /// Unused unless its bond is open.
    pub open: OpenSession,
    /// What it must have alike to be spoken with.
    pub agreement: u64,
    /// Whether this process has a session with it at the present stage.
    pub wanted: bool,
    /// Whether this process connects to it, and does not wait for it to do so.
    pub is_dialled: bool,
    /// Whether there is a channel from it to this process.
    pub feeds: bool,
    /// Whether there is a channel from this process to it.
    pub is_fed: bool,
    /// Whether elements for it are held, or take a detour.
    pub is_diverted: bool,
    /// Whether it is in the same family: the processes of a family fail together.
    pub family: bool,
    /// It has said that another process of its family is silent.
    pub misses_others: bool,
    restartable: bool,
    /// Whether it takes part in a scope with this process: see [`Net::depend_on`].
    pub is_indispensable: bool,
    /// In a durable process: whether lossy messages to it are dropped in the current turn.
    pub drops_lossy: Option<bool>,
    /// Maintenance rounds since the last byte.
    pub silent_rounds: u32,
    /// Maintenance rounds without a connection.
    pub away_rounds: u32,
    /// How it keeps up with what it is sent.
    pub pace: Pace,
}

/// The state of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// There is no connection; messages are kept.
    Disconnected,
    /// It is connected.
    Connected,
    /// It has been declared failed, and gets no more messages. With an open bond, that lasts until the next session begins.
    Failed,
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
        let family_missing = all.iter().filter(|peer| peer.family).count();
        Peers {
            all,
            own,
            rows,
            family_missing,
            family_silent: false,
            family_waits: false,
            pressure: Pressure::default(),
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

    /// Whether all processes of the family are connected and alive.
    #[inline]
    pub fn family_stands(&self) -> bool {
        self.family_missing == 0 && !self.family_waits
    }

    /// Whether a process of the family is silent. The others wait for it, and do nothing that anybody could notice: to other
    /// locations the family is one process, which is slow.
    #[inline]
    pub fn family_waits(&self) -> bool {
        self.family_waits
    }

    /// Changes the state of a peer.
    pub(super) fn set(&mut self, index: usize, state: State) {
        let peer = &mut self.all[index];
        if peer.family {
            self.family_missing += usize::from(peer.state == State::Connected && state != State::Connected);
            self.family_missing -= usize::from(peer.state != State::Connected && state == State::Connected);
        }
        peer.state = state;
    }
}

impl Peer {
    fn new(plan: &Plan, me: Place, place: Place) -> Peer {
        let family = place != me && is_family(plan, me, place);
        let sends = |from, to| place != me && plan.channels.iter().any(|channel| leads(plan, channel, from, to));
        Peer {
            place,
            name: plan.name(place),
            queue: SendQueue::default(),
            inbox: Inbox::default(),
            pieces: Pieces::default(),
            state: State::Disconnected,
            met: None,
            bond: Bond::Fixed,
            open: OpenSession::default(),
            agreement: plan.hash,
            wanted: family || sends(me, place) || sends(place, me),
            is_dialled: me < place,
            feeds: sends(place, me),
            is_fed: sends(me, place),
            is_diverted: false,
            family,
            misses_others: false,
            restartable: plan.is_restartable(place),
            is_indispensable: false,
            drops_lossy: None,
            silent_rounds: 0,
            away_rounds: 0,
            pace: Pace::default(),
        }
    }

    /// The session of a home with another one, in a detour.
    pub(super) fn link(plan: &Plan, me: Place, place: Place, agreement: u64) -> Peer {
        // Plans may have their processes in another order.
        let is_dialled = plan.name(me) < plan.name(place);
        let name = format!("{} (rerouted)", plan.name(place));
        Peer { name, agreement, wanted: false, is_dialled, feeds: true, ..Peer::new(plan, me, place) }
    }

    /// Whether this process has a session with it at some stage.
    pub fn is_known(&self) -> bool {
        self.family || self.feeds || self.is_fed || self.bond == Bond::Open
    }

    /// Whether messages to it are dropped: it has failed, or its queue is long and the channel is lossy.
    #[inline]
    pub fn is_closed_for(&self, channel: u16, plan: &Plan) -> bool {
        match self.state {
            State::Failed => true,
            State::Connected if !self.drops_lossy.unwrap_or(self.pace.long) => false,
            State::Disconnected if self.drops_lossy == Some(false) => false,
            State::Connected | State::Disconnected => {
                plan.channels.get(channel as usize).is_some_and(|channel| channel.lossy)
            }
        }
    }

    /// Whether this process should connect to it.
    pub fn is_missed(&self) -> bool {
        let is_left = self.open.pause_rounds > 0 || (self.open.is_vacant && self.met.is_none());
        self.wanted
            && !is_left
            && self.state != State::Connected
            && (self.is_dialled || self.away_rounds > DIAL_ROUNDS_MAX)
    }

    /// The incarnation that a hello to it names. For one that is given up that is none of its own: it has lost messages.
    pub fn remembered(&self) -> u64 {
        match (self.state, self.met) {
            (State::Failed, Some(met)) => !met,
            (_, met) => met.unwrap_or(0),
        }
    }

    /// Whether it may connect again.
    pub fn may_come(&self) -> bool {
        self.state != State::Failed || (self.restartable && !self.family) || self.bond == Bond::Open
    }

    /// Continues the session with `incarnation`, which has received everything before `position`, or begins it.
    ///
    /// # Errors
    /// The other side has received more than was sent, or less than it has acknowledged.
    pub fn resume(&mut self, incarnation: u64, position: u64) -> Result<(), Refusal> {
        if self.met.is_some_and(|met| met != incarnation) {
            self.queue.outbox.reset();
            self.inbox.reset();
            self.pieces = Pieces::default();
        }
        self.queue.outbox.resume(position).map_err(|_| Refusal::Resume)?;
        self.met = Some(incarnation);
        Ok(())
    }

    /// Checks the incarnation that the other side has sent.
    pub fn check(&self, incarnation: u64) -> Result<(), Refusal> {
        match (self.state, self.met) {
            _ if !self.is_known() => Err(Refusal::Stranger),
            _ if !self.wanted => Err(Refusal::Stage),
            (_, Some(met)) if met != incarnation && (self.family || !self.restartable) => Err(Refusal::Incarnation),
            (_, Some(met)) if met != incarnation && self.is_indispensable => Err(Refusal::Incarnation),
            (State::Failed, Some(met)) if met == incarnation || !self.restartable => Err(Refusal::Fenced),
            (State::Failed, None) => Err(Refusal::Fenced),
            _ => Ok(()),
        }
    }
}

/// Whether one place has a member of a location, and the other a helper of the same member.
fn is_family(plan: &Plan, a: Place, b: Place) -> bool {
    let families = |place| plan.roles_at(place).map(|(_, role)| role.family).collect::<Vec<u16>>();
    let home = |place: Place| plan.roles_at(place).any(|(index, role)| index == role.family);
    let shared = families(a).iter().any(|family| families(b).contains(family));
    // Helpers need no session with each other, only with their location.
    a.member == b.member && shared && (home(a) || home(b))
}

/// The hash of all that two processes must have alike: the forms of the channels between them. The processes of a member are one
/// location, which has one plan.
fn agreement(plan: &Plan, forms: &[u64], a: Place, b: Place) -> u64 {
    let families = |place| plan.roles_at(place).map(|(_, role)| role.family).collect::<Vec<u16>>();
    let is_one = a.member == b.member && families(a).iter().any(|family| families(b).contains(family));
    if is_one || forms.len() != plan.channels.len() {
        return plan.hash;
    }
    let leads = |channel| leads(plan, channel, a, b) || leads(plan, channel, b, a);
    let shared =
        plan.channels.iter().zip(forms).filter(|(channel, _)| leads(channel)).map(|(_, form)| form.to_le_bytes());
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

impl Net {
    /// Peers may run another version of the program, if these channels have the same forms.
    pub(crate) fn agree(&mut self, forms: &[u64]) {
        for peer in &mut self.peers.all {
            peer.agreement = agreement(self.plan, forms, self.me, peer.place);
        }
    }

    /// Sets the new connection of a peer, which has received everything before `position`.
    pub(crate) fn peer_connected(
        &mut self,
        index: usize,
        incarnation: u64,
        position: u64,
        connection: Rc<Connection>,
    ) -> Result<(), Refusal> {
        let peer = &mut self.peers.all[index];
        peer.check(incarnation)?;
        let is_new = peer.met != Some(incarnation);
        let has_more = !is_new && position > peer.queue.outbox.acknowledged();
        if let Err(refusal) = peer.resume(incarnation, position) {
            if has_more && self.members.as_ref().is_some_and(|members| members.storage == Some(Storage::Durable)) {
                self.fence_old_copy(index);
            } else if has_more && self.durable.is_some() {
                let why = format!(
                    "{} has received more than this process has sent: --data is an older copy. Restore the latest one",
                    peer.name
                );
                self.fail(why);
            }
            return Err(refusal);
        }
        self.counters.reconnects += u64::from(!is_new && !peer.open.awaits_frame);
        peer.queue.close();
        peer.queue.connection = Some(connection);
        (peer.silent_rounds, peer.away_rounds, peer.misses_others) = (0, 0, false);
        self.log.line(Level::Info, "peer_connected", &[("peer", &peer.name)]);
        self.peers.set(index, State::Connected);
        self.begin_pace(index);
        if self.peers.all[index].bond == Bond::Open {
            self.ping_open(index);
        }
        self.note(Entry::Connected { index: index as u32, incarnation, position }, false);
        Ok(())
    }

    /// Removes a lost connection, unless it was replaced.
    pub(crate) fn peer_disconnected(&mut self, index: usize, connection: &Rc<Connection>) {
        let peer = &mut self.peers.all[index];
        if peer.state == State::Connected && peer.queue.uses(connection) {
            peer.queue.connection = None;
            self.log.line(Level::Info, "peer_disconnected", &[("peer", &peer.name)]);
            self.peers.set(index, State::Disconnected);
            self.end_pace(index);
        }
    }

    /// Ends a session in which nothing is on its way. The next one may be with a process of another plan.
    pub(super) fn end_session(&mut self, index: usize) {
        let peer = &mut self.peers.all[index];
        if peer.state == State::Failed {
            return;
        }
        peer.queue.close();
        peer.queue.outbox.reset();
        peer.inbox.reset();
        (peer.met, peer.away_rounds) = (None, 0);
        self.peers.set(index, State::Disconnected);
        self.end_pace(index);
    }

    /// A peer cannot go on, or not with this process. A durable one may do so later, when somebody has helped it.
    #[cold]
    pub(crate) fn crash(&mut self, index: usize, why: &str) {
        if self.durable.is_none() || self.peers.all[index].bond == Bond::Open {
            return self.give_up(index, why);
        }
        let peer = &mut self.peers.all[index];
        peer.queue.close();
        self.log.refusal("peer_refused", &[("peer", &peer.name), ("why", &why)]);
        if peer.state == State::Connected {
            self.peers.set(index, State::Disconnected);
            self.end_pace(index);
        }
    }

    /// Declares a peer failed. If it is in the same family, this process fails too.
    #[cold]
    pub(crate) fn give_up(&mut self, index: usize, why: &str) {
        let peer = &mut self.peers.all[index];
        if peer.bond == Bond::Open {
            return self.end_open(index, why);
        }
        if peer.state == State::Failed {
            return;
        }
        peer.queue.close();
        peer.queue.outbox.reset();
        self.counters.crashed += 1;
        self.log.line(Level::Warn, "peer_crashed", &[("peer", &peer.name), ("why", &why)]);
        // No change would tell the observers of a `#[rejoin]` member about a loss between two of its helpers.
        let (name, family) = (peer.name.clone(), peer.family || (peer.bond == Bond::Inner && self.durable.is_none()));
        self.peers.set(index, State::Failed);
        self.end_pace(index);
        // While the whole program is stopping, the first processes to end are no failure.
        if family && !self.stopping {
            self.finish(ExitReason::FamilyLost(name));
        }
    }

    /// A maintenance round: pings the family, and finds silent, disconnected and stalled peers.
    pub(crate) fn check_peers(&mut self) {
        self.check_reports();
        self.agree_on_time();
        for index in 0..self.peers.all.len() {
            self.check_durable_backlog(index);
            let peer = &mut self.peers.all[index];
            if peer.bond == Bond::Open {
                self.check_open(index);
                continue;
            }
            if !peer.wanted || peer.state == State::Failed {
                continue;
            }
            if peer.state == State::Disconnected {
                peer.away_rounds += 1;
                let is_lost = peer.family && peer.met.is_some() && peer.away_rounds > FAMILY_AWAY_ROUNDS_MAX;
                if is_lost && self.durable.is_none() {
                    self.crash(index, "it did not reconnect");
                    continue;
                }
            } else {
                peer.end_round();
                if peer.family {
                    peer.silent_rounds += 1;
                    let misses_others = u8::from(self.peers.family_silent);
                    let stalled = u8::from(self.is_lazy() && self.readiness.is_stalled()) * super::readiness::STALLED;
                    self.ping(index, &[misses_others | stalled]);
                }
            }
            self.write(super::Target::Peer(index));
        }
        self.check_family();
        self.report_pressure(true);
    }

    /// Waits for silent processes of the family, and goes on when they are back.
    fn check_family(&mut self) {
        let connected = || self.peers.all.iter().filter(|peer| peer.family && peer.state == State::Connected);
        let silent = connected().find(|peer| peer.silent_rounds > SILENT_ROUNDS_MAX);
        let waits = silent.or_else(|| connected().find(|peer| peer.misses_others));
        if let Some(peer) = waits.filter(|_| !self.peers.family_waits) {
            self.log.line(Level::Info, "waiting", &[("peer", &peer.name)]);
        }
        let (is_silent, waits) = (silent.is_some(), waits.is_some());
        let goes_on = self.peers.family_waits && !waits;
        (self.peers.family_silent, self.peers.family_waits) = (is_silent, waits);
        if goes_on {
            self.log.line(Level::Info, "going_on", &[]);
            self.capacity_available.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests;
