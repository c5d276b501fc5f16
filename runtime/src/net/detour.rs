//! Takes a durable process through the [stages](Stage) of a detour.
//!
//! When the route to a peer changes, a barrier is the last message on the old one. What is sent to the peer is held until it says
//! that the barrier has arrived, so no element overtakes another. All of it happens in turns, and is computed again after a crash.

mod earlier;
mod passing;
mod roots;
#[cfg(feature = "durable")]
mod saved;

pub(crate) use earlier::Earlier;
#[cfg(feature = "durable")]
pub(crate) use earlier::{EarlierPlan, FIRST_ROLE, Port};
pub(crate) use roots::Roots;
#[cfg(feature = "durable")]
pub(crate) use saved::SavedDetour;

use super::{Clients, Context, Peers, State};
use crate::limits::QUEUE_BYTES_DURABLE_MAX;
use crate::log::Level;
use crate::stage::Stage;
use crate::turn_log::Entry;
use crate::wire::envelope::Envelope;
use crate::wire::frame::{self, Frame};
use std::collections::BTreeMap;

/// Where a process is in a detour.
#[derive(Debug, Default)]
pub(crate) struct Detour {
    stage: Stage,
    /// The stage that the next turn begins with.
    next: Option<Stage>,
    roots: Roots,
    /// Other plans whose clients go through the root process.
    earlier: Earlier,
    /// By peer whose barrier is open: the frames that wait for it.
    held: BTreeMap<usize, Vec<u8>>,
    /// Envelopes that have arrived since the last turn, by the peer that they go to; this process handles its own.
    passing: BTreeMap<usize, Vec<u8>>,
}

impl Detour {
    /// Barriers that have not arrived yet.
    pub fn barriers(&self) -> usize {
        self.held.len()
    }

    pub fn stage(&self) -> Stage {
        self.stage
    }

    pub fn roots(&self) -> &Roots {
        &self.roots
    }

    #[inline]
    pub fn earlier(&self) -> &Earlier {
        &self.earlier
    }

    /// Has the next turn of a replay enter the stage that the log names.
    pub fn replay_stage(&mut self, stage: Stage) {
        self.next = Some(stage);
    }

    /// Has the next turn go on to `stage`, if that is the next one. Returns whether it does.
    pub fn ask_for_stage(&mut self, cx: &mut Context, stage: Stage) -> bool {
        let detour = self;
        let is_due = detour.roots.exist() && detour.stage.next() == stage && detour.held.is_empty();
        if is_due && detour.next.replace(stage).is_none() {
            cx.storage.note(Entry::Stage { stage }, true);
        }
        is_due
    }

    /// The beginning of a turn: passes on what has arrived, and goes on to the next stage.
    #[inline]
    pub fn begin_turn(&mut self, cx: &mut Context, peers: &mut Peers, clients: &mut Clients) {
        if !self.passing.is_empty() {
            self.pass_on(cx, peers, clients);
        }
        if let Some(stage) = self.next.take() {
            self.enter(cx, peers, stage);
        }
    }

    fn enter(&mut self, cx: &mut Context, peers: &mut Peers, stage: Stage) {
        let roots = &self.roots;
        let (outer, links): (Vec<usize>, _) = (roots.outer().collect(), roots.links());
        match stage {
            Stage::Diverted | Stage::Returned => {
                outer.into_iter().for_each(|index| self.send_barrier(cx, peers, index))
            }
            Stage::Apart => outer.into_iter().for_each(|index| peers.end_session(cx, index)),
            Stage::Direct => links.for_each(|index| peers.end_session(cx, index)),
            Stage::Linked | Stage::Reconnected => {}
        }
        self.stage = stage;
        self.follow_stage(peers);
        if cx.storage.durable().is_some_and(|log| log.is_live()) {
            cx.log.line(Level::Info, "stage", &[("name", &stage.name())]);
        }
    }

    /// Decides which peers this process connects with, and whose messages take another route.
    fn follow_stage(&mut self, peers: &mut Peers) {
        let Detour { stage, roots, held, .. } = self;
        for index in roots.outer() {
            let peer = &mut peers[index];
            let is_diverted = peer.is_fed && (stage.is_detoured() || held.contains_key(&index));
            peer.set_route(peer.is_known() && *stage != Stage::Apart, is_diverted);
        }
        roots.links().for_each(|index| peers[index].set_route(*stage != Stage::Direct, false));
    }

    /// Sends a barrier on the present route to a peer, and holds all that follows.
    fn send_barrier(&mut self, cx: &mut Context, peers: &mut Peers, index: usize) {
        let peer = &peers[index];
        if !peer.is_fed || peer.state() == State::Failed {
            return;
        }
        let first = if self.stage.is_detoured() { self.roots.towards(index) } else { Some(index) };
        let Some(first) = first else { return };
        self.held.insert(index, Vec::new());
        peers.send_envelope(cx, first, Envelope::Barrier { from: peers.own() as u32, to: index as u32 });
    }

    /// A barrier has arrived at a peer: what was held takes the new route.
    fn release(&mut self, cx: &mut Context, peers: &mut Peers, index: usize) {
        let Some(frames) = self.held.remove(&index) else { return };
        if self.stage.is_detoured() {
            frame::elements(&frames, |frame| self.send_through_roots(cx, peers, index, frame));
        } else {
            let peer = &mut peers[index];
            peer.set_route(peer.wanted(), false);
            peers.send_frames(cx, index, &frames);
        }
    }

    /// The last `bytes` for a peer are an element that must not take the direct route.
    #[cold]
    pub fn divert(&mut self, cx: &mut Context, peers: &mut Peers, index: usize, bytes: usize) {
        let frames = peers[index].queue.outbox.take_last(bytes);
        let Some(held) = self.held.get_mut(&index) else {
            return frame::elements(&frames, |frame| self.send_through_roots(cx, peers, index, frame));
        };
        held.extend_from_slice(&frames);
        if held.len() > QUEUE_BYTES_DURABLE_MAX {
            self.held.remove(&index);
            peers.give_up(cx, index, "its queue is full");
        }
    }

    fn send_through_roots(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        index: usize,
        Frame { channel, payload }: Frame<'_>,
    ) {
        let roots = &self.roots;
        let (Some(hop), Some(first)) = (roots.signature(channel), roots.towards(index)) else {
            let name = cx.plan.channels.get(channel as usize).map_or("?", |channel| channel.name);
            return cx.fail(format!("`{name}` cannot be rerouted"));
        };
        let (from, to) = (cx.me.member, peers[index].place.member);
        peers.send_envelope(cx, first, Envelope::Element { hop, from, to, payload });
    }
}
