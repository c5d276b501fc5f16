//! The session with one other process.

use super::{OpenSession, Pace, is_one_domain, leads};
use crate::limits::DIAL_ROUNDS_MAX;
use crate::net::{Bond, SendQueue};
use crate::session::Inbox;
use crate::wire::frame::Pieces;
use crate::wire::hello::Refusal;
use crate::{Place, Plan};

/// One other process.
#[derive(Debug)]
pub(crate) struct Peer {
    pub place: Place,
    pub name: String,
    pub queue: SendQueue,
    pub(super) inbox: Inbox,
    /// Of an element that is longer than a frame.
    pub(super) pieces: Pieces,
    pub(super) state: State,
    /// The incarnation of the current session.
    pub(super) met: Option<u64>,
    pub(super) bond: Bond,
    /// Unused unless its bond is open.
    pub(super) open: OpenSession,
    /// The hash that both sides of a connection must agree on.
    pub(super) agreement: u64,
    /// Whether this process has a session with it at the present stage.
    pub(super) wanted: bool,
    /// Whether this process connects to it, and does not wait for it to do so.
    pub(super) is_dialled: bool,
    /// Whether this process has sent it a hello that is not answered yet.
    pub awaits_answer: bool,
    /// Whether there is a channel from it to this process.
    pub(super) feeds: bool,
    /// Whether there is a channel from this process to it.
    pub is_fed: bool,
    /// Whether elements for it are held, or take a detour.
    pub(super) is_diverted: bool,
    /// Whether it is the root process of this one, or one of its helpers.
    pub domain: bool,
    /// Whether it is in the same fault domain, which also holds between two helpers.
    pub(super) shares_domain: bool,
    /// Whether there is evidence that it has ended, and is not merely unreachable.
    pub(super) has_ended: bool,
    /// Whether it has reported that another process of its fault domain is silent.
    pub(super) misses_others: bool,
    /// Whether it has the same root process. Only a process that can reroute knows that.
    pub(super) is_inner: bool,
    /// Whether its location recovers, so that a new incarnation may take its place.
    pub(super) restartable: bool,
    /// Whether it takes part in a scope with this process: see [`depend_on`](super::Peers::depend_on).
    pub(super) is_indispensable: bool,
    /// In a durable process: whether lossy messages to it are dropped in the current turn.
    pub(super) drops_lossy: Option<bool>,
    /// Maintenance rounds since the last byte.
    pub(super) silent_rounds: u32,
    /// Maintenance rounds without a connection.
    pub(super) away_rounds: u32,
    /// Once it is declared failed: maintenance rounds since it stopped reading or lost its connection.
    pub(super) failed_rounds: u32,
    /// How it keeps up with what it is sent.
    pub(super) pace: Pace,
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

impl Peer {
    pub(super) fn new(plan: &Plan, me: Place, place: Place) -> Peer {
        let domain = place != me && is_one_domain(plan, me, place);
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
            wanted: domain || sends(me, place) || sends(place, me),
            is_dialled: me < place,
            awaits_answer: false,
            feeds: sends(place, me),
            is_fed: sends(me, place),
            is_diverted: false,
            domain,
            shares_domain: domain || (place != me && plan.root_of(place) == plan.root_of(me)),
            has_ended: false,
            misses_others: false,
            is_inner: false,
            restartable: plan.is_restartable(place),
            is_indispensable: false,
            drops_lossy: None,
            silent_rounds: 0,
            away_rounds: 0,
            failed_rounds: 0,
            pace: Pace::default(),
        }
    }

    /// The session of a root process with another one, in a detour.
    pub(super) fn link(plan: &Plan, me: Place, place: Place, agreement: u64) -> Peer {
        // Plans may have their processes in another order.
        let is_dialled = plan.name(me) < plan.name(place);
        let name = format!("{} (rerouted)", plan.name(place));
        Peer { name, agreement, wanted: false, is_dialled, feeds: true, ..Peer::new(plan, me, place) }
    }

    /// Whether this process has a session with it at some stage.
    pub fn is_known(&self) -> bool {
        self.domain || self.feeds || self.is_fed || self.bond == Bond::Open
    }

    /// Returns whether messages to it are dropped: it has failed, or the channel is lossy and the peer is away or left behind.
    #[inline]
    pub fn is_closed_for(&self, channel: u16, plan: &Plan) -> bool {
        match self.state {
            State::Failed => true,
            State::Connected if !self.drops_lossy.unwrap_or(self.pace.is_left_behind()) => false,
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

    /// Returns whether a hello from it crosses one from this process that takes precedence.
    ///
    /// If both were accepted, each side would replace the other's connection with its own, and both would be closed.
    pub fn is_crossed(&self) -> bool {
        self.awaits_answer && self.is_dialled && self.bond != Bond::Open
    }

    /// The incarnation that a hello to it names. For one that is given up that is none of its own: it has lost messages.
    pub fn remembered(&self) -> u64 {
        match (self.state, self.met) {
            (State::Failed, Some(met)) => !met,
            // It must refuse the hello, so that it connects itself and learns that it has failed.
            (State::Failed, None) if self.bond != Bond::Open => u64::MAX,
            (_, met) => met.unwrap_or(0),
        }
    }

    /// Returns whether this process keeps trying to connect to it.
    ///
    /// Two processes may have declared each other failed. One of them still connects, so that it is refused and exits.
    pub fn may_come(&self) -> bool {
        let connects = if self.restartable { self.met.is_some() } else { self.is_dialled };
        self.state != State::Failed || (connects && !self.domain) || self.bond == Bond::Open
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
            (_, Some(met)) if met != incarnation && (self.domain || !self.restartable) => Err(Refusal::Incarnation),
            (_, Some(met)) if met != incarnation && self.is_indispensable => Err(Refusal::Incarnation),
            (State::Failed, Some(met)) if met == incarnation || !self.restartable => Err(Refusal::Fenced),
            (State::Failed, None) => Err(Refusal::Fenced),
            _ => Ok(()),
        }
    }

    #[inline]
    pub fn state(&self) -> State {
        self.state
    }

    #[inline]
    pub fn met(&self) -> Option<u64> {
        self.met
    }

    #[inline]
    pub fn bond(&self) -> Bond {
        self.bond
    }

    #[inline]
    pub fn agreement(&self) -> u64 {
        self.agreement
    }

    #[inline]
    pub fn wanted(&self) -> bool {
        self.wanted
    }

    #[inline]
    pub fn is_diverted(&self) -> bool {
        self.is_diverted
    }

    pub fn open(&self) -> &OpenSession {
        &self.open
    }

    /// Returns the position up to which its stream has arrived.
    pub fn received(&self) -> u64 {
        self.inbox.received()
    }

    /// Takes the start of an element that is longer than a frame.
    #[inline]
    pub fn take_pieces(&mut self) -> Pieces {
        std::mem::take(&mut self.pieces)
    }

    /// Makes the handshake fail unless the peer has the same `fingerprint`.
    pub fn require(&mut self, fingerprint: u64) {
        self.agreement ^= fingerprint;
    }

    /// Sets whether a durable process drops lossy messages to it.
    pub fn set_drops_lossy(&mut self, drops: bool) {
        self.drops_lossy = Some(drops);
    }

    /// Sets the kind of its session, before the first one.
    pub fn set_bond(&mut self, bond: Bond) {
        debug_assert!(self.met.is_none(), "a session keeps its kind");
        self.bond = bond;
        self.wanted |= bond == Bond::Open;
    }

    /// Sets whether this process connects with it, and whether its elements take another route.
    pub fn set_route(&mut self, wanted: bool, is_diverted: bool) {
        (self.wanted, self.is_diverted) = (wanted, is_diverted);
    }

    /// Prepares it for rerouting. Whatever passes a root process makes its helpers wait for one another.
    pub fn allow_detours(&mut self, is_inner: bool) {
        self.feeds |= self.domain;
        self.is_inner = is_inner;
    }
}
