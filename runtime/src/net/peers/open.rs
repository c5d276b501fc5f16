//! Open sessions: those between two fault domains of which at least one is a `#[rejoin]` member.
//!
//! Unlike other sessions they can end and begin again, which discards their queues. Each end has a *token*, and changes it whenever it
//! ends a session. A session is a pair of tokens, and no token serves in two sessions. So if one end has discarded anything, the next
//! handshake fails, and the other end discards its session too.

use super::{Admission, Peer, State};
use crate::ExitReason;
use crate::limits::{SESSION_ROUNDS_MAX, SILENCE_DOUBLINGS_MAX};
use crate::log::Level;
use crate::net::{Context, Peers, Target};
use crate::turn_log::Entry;
use crate::wire::frame::{self, Pieces};
use crate::wire::greeting::{Contact, Greeting};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The kind of session with a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bond {
    /// Neither process belongs to a `#[rejoin]` member.
    Fixed,
    /// Both belong to the same `#[rejoin]` member. The session lasts as long as their incarnation.
    Inner,
    /// An open session.
    Open,
}

/// One end of an open session. A snapshot has the fields that a replay reproduces.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct OpenSession {
    /// The number of sessions that have ended.
    pub ended: u64,
    /// The last process that was accepted.
    pub known: Option<Greeting>,
    /// Whether no frame has shown yet that the other end has begun the session too.
    pub awaits_frame: bool,
    /// Whether the slot is not wanted, so that this process does not connect to it.
    #[serde(skip)]
    pub is_vacant: bool,
    /// Maintenance rounds in which this process does not connect, so that a refused peer does and learns the reason.
    #[serde(skip)]
    pub pause_rounds: u32,
    /// How often this incarnation has been lost through silence.
    #[serde(skip)]
    silences: u32,
}

impl Peer {
    /// Returns the state of its open session.
    pub fn contact(&self) -> Contact {
        match self.open.known.and_then(|known| known.incarnation) {
            _ if self.state == State::Failed => Contact::Down,
            Some(incarnation) if !self.open.awaits_frame => Contact::Up(incarnation),
            _ => Contact::Pending,
        }
    }

    /// Sets whether its slot is not wanted.
    pub fn set_vacant(&mut self, is_vacant: bool) {
        self.open.is_vacant = is_vacant;
    }

    /// Stops connecting to a peer that was refused, so that it connects and learns the reason.
    pub fn pause_dialing(&mut self) {
        self.open.pause_rounds = SESSION_ROUNDS_MAX;
    }

    /// Continues the open session in a snapshot.
    pub fn restore_open(&mut self, session: OpenSession) {
        self.open = session;
    }
}

impl Peers {
    /// Returns the peers whose open sessions have changed since the last turn.
    #[inline]
    pub fn changed(&self) -> &BTreeSet<usize> {
        &self.changed
    }

    pub fn take_changed(&mut self) -> BTreeSet<usize> {
        std::mem::take(&mut self.changed)
    }

    /// Returns whether a peer has shown that the folder of this process is an old copy.
    pub fn is_outdated(&self) -> bool {
        self.is_outdated
    }

    /// Returns the number by which this process names its end of the session with a peer.
    pub fn token(&self, cx: &Context, index: usize) -> u64 {
        cx.incarnation.wrapping_add(self.all[index].open.ended).max(1)
    }

    /// Begins the open session with the peer that has `token`, or continues it. Any session with another token must have ended.
    pub fn begin_open(&mut self, cx: &mut Context, index: usize, token: u64, greeting: Greeting) {
        let peer = &mut self.all[index];
        let known = peer.open.known.replace(greeting);
        if peer.met == Some(token) && known.is_some() {
            return;
        }
        if known.is_none_or(|known| known.incarnation != greeting.incarnation) {
            peer.open.silences = 0;
        }
        (peer.met, peer.open.awaits_frame, peer.away_rounds) = (Some(token), true, 0);
        if peer.state == State::Failed {
            self.set(index, State::Disconnected);
        }
        cx.storage.note(Entry::Met { index: index as u32, token, greeting }, true);
    }

    /// Ends an open session, and drops all elements for the peer until the next one begins.
    #[cold]
    pub fn end_open(&mut self, cx: &mut Context, index: usize, why: &str) {
        let peer = &mut self.all[index];
        if peer.state == State::Failed && peer.met.is_none() {
            return;
        }
        if peer.met.take().is_some() && cx.storage.durable().is_none_or(|log| log.is_live()) {
            cx.log.line(Level::Info, "session_ended", &[("peer", &peer.name), ("why", &why)]);
        }
        peer.queue.close();
        peer.queue.outbox.reset();
        peer.inbox.reset();
        peer.pieces = Pieces::default();
        (peer.open.ended, peer.open.awaits_frame) = (peer.open.ended + 1, false);
        self.set(index, State::Failed);
        self.end_pace(cx, index);
        cx.storage.note(Entry::Lost { index: index as u32 }, true);
        self.changed.insert(index);
        cx.ask_for_turn();
    }

    /// Ends this process, because the peer at `index` knows a later state than the one in its folder.
    pub fn fence_old_copy(&mut self, cx: &mut Context, index: usize) {
        let name = self.all[index].name.clone();
        let why = "it knows a later state of this process, so the folder is an old copy";
        cx.log.line(Level::Warn, "fenced", &[("peer", &name), ("why", &why)]);
        self.is_outdated = true;
        cx.finish(ExitReason::Fenced(name));
    }

    /// Handles control frames, or the first frames, of an open session. Returns whether a durable process has to log them.
    #[cold]
    pub(super) fn open_arrivals(&mut self, cx: &mut Context, index: usize, frames: &[u8]) -> bool {
        if !frames.is_empty() && std::mem::take(&mut self.all[index].open.awaits_frame) {
            self.changed.insert(index);
            cx.ask_for_turn();
            return true;
        }
        let mut has_effect = false;
        frame::elements(frames, |frame| has_effect |= frame.channel != frame::PING);
        has_effect
    }

    /// Runs a maintenance round for an open session.
    pub(super) fn check_open(&mut self, cx: &mut Context, index: usize) {
        let is_read = matches!(self.admission(cx, Target::Peer(index)), Admission::Open);
        let peer = &mut self.all[index];
        peer.open.pause_rounds = peer.open.pause_rounds.saturating_sub(1);
        if peer.state != State::Connected {
            peer.away_rounds = peer.away_rounds.saturating_add(1);
            if peer.away_rounds > SESSION_ROUNDS_MAX {
                self.end_open(cx, index, "it has no connection");
            }
            return;
        }
        peer.end_round();
        peer.silent_rounds += u32::from(is_read);
        if peer.silent_rounds > SESSION_ROUNDS_MAX << peer.open.silences {
            // It may be busy with one long turn, which would be cut off each time that it is repeated.
            peer.open.silences = (peer.open.silences + 1).min(SILENCE_DOUBLINGS_MAX);
            return self.end_open(cx, index, "it is silent");
        }
        // A member that lacks one of its processes must be noticed as lost.
        if self.domain_stands() {
            self.ping(cx, index, &[]);
        }
        self.write(cx, index);
    }
}
