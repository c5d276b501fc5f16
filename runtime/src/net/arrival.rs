//! Checks and counts received frames, and passes them to the node.

use super::{Bond, Net, Target};
use crate::counters::Traffic;
use crate::durable::quarantine::Screening;
use crate::wire::envelope::{self, Envelope};
use crate::wire::frame::{self, Frame};
use crate::wire::{WireError, frame::CONTROL, message};
use crate::{Channel, ClientId, Instance, Node, Place, Plan, Sender};

/// The sender at the other end of a connection; its frames are checked against it.
#[derive(Clone, Copy, Debug)]
enum Source {
    Peer(Place),
    Client(u16, ClientId),
}

/// The sending role of a channel, and whether the channel leads to this process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Inlet {
    role: u16,
    /// None: clients.
    process: Option<u16>,
    pub here: bool,
}

/// By channel.
pub(crate) fn inlets(plan: &Plan, me: Place) -> Vec<Inlet> {
    let inlet = |channel: &Channel| Inlet {
        role: channel.from,
        process: plan.roles[channel.from as usize].process,
        here: plan.roles_at(me).any(|(role, _)| role == channel.to),
    };
    plan.channels.iter().map(inlet).collect()
}

impl Net {
    /// Handles all complete frames in `bytes`; returns their length.
    pub(crate) fn arrived(
        &mut self,
        node: &mut dyn Node,
        from: Target,
        bytes: &[u8],
    ) -> (usize, Result<(), WireError>) {
        match from {
            Target::Peer(index) => self.peer_arrivals(node, index, bytes),
            Target::Client(at) => self.client_arrivals(node, at, bytes, usize::MAX),
        }
    }

    /// Handles the whole messages of a client in `bytes`, up to `requests_max` requests; returns their length.
    pub(crate) fn client_arrivals(
        &mut self,
        node: &mut dyn Node,
        position: usize,
        bytes: &[u8],
        requests_max: usize,
    ) -> (usize, Result<(), WireError>) {
        let Some(client) = self.clients.get(position) else { return (0, Ok(())) };
        let source = Source::Client(client.role, client.id);
        let (mut at, mut stream_bytes, mut requests) = (0, 0, 0);
        let result = loop {
            let message = match message::first(&bytes[at..]) {
                Ok(Some(message)) if requests < requests_max || message.channel >= CONTROL => message,
                other => break other.map(drop),
            };
            let frame = Frame { channel: message.channel, payload: &message.payload };
            let is_request = frame.channel < CONTROL;
            let taken = if is_request { self.data(node, source, frame) } else { self.client_control(position, frame) };
            if taken.is_err() {
                break taken;
            }
            at += message.bytes;
            if is_request {
                (stream_bytes, requests) = (stream_bytes + message.bytes, requests + 1);
            }
        };
        self.heard_client(position, requests, stream_bytes);
        self.note_frames(Target::Client(position), &bytes[..at], stream_bytes);
        (at, result)
    }

    fn peer_arrivals(&mut self, node: &mut dyn Node, index: usize, bytes: &[u8]) -> (usize, Result<(), WireError>) {
        let source = Source::Peer(self.peers.all[index].place);
        let mut pieces = std::mem::take(&mut self.peers.all[index].pieces);
        let (mut at, mut control_bytes) = (0, 0);
        let result = loop {
            let frame = match frame::first(&bytes[at..]) {
                Ok(None) => break Ok(()),
                Ok(Some(frame)) => frame,
                Err(error) => break Err(error),
            };
            let taken = if frame.channel < CONTROL {
                match pieces.complete(frame.payload) {
                    Some(whole) => self.data(node, source, Frame { channel: frame.channel, payload: &whole }),
                    None => self.data(node, source, frame),
                }
            } else if frame.channel == frame::PIECE {
                pieces.add(frame.payload)
            } else {
                self.control(index, frame)
            };
            if taken.is_err() {
                break taken;
            }
            at += frame.bytes();
            control_bytes += if frame::is_control(frame.channel) { frame.bytes() } else { 0 };
        };
        let stream_bytes = at - control_bytes;
        self.peers.all[index].pieces = pieces;
        self.acknowledge(index, stream_bytes);
        let peer = &self.peers.all[index];
        let is_special = peer.bond == Bond::Open && (stream_bytes == 0 || peer.open.awaits_frame);
        if !is_special || self.open_arrivals(index, &bytes[..at]) {
            self.note_frames(Target::Peer(index), &bytes[..at], stream_bytes);
        }
        (at, result)
    }

    // A call costs as many instructions as the checks.
    #[inline(always)]
    fn data(&mut self, node: &mut dyn Node, source: Source, frame: Frame<'_>) -> Result<(), WireError> {
        if !matches!(self.screening, Screening::Off) && self.is_skipped(frame) {
            return Ok(());
        }
        let inlet = self.inlets.get(frame.channel as usize).filter(|inlet| inlet.here);
        let sender = match (source, inlet) {
            (Source::Peer(peer), Some(inlet)) if inlet.process == Some(peer.process) => {
                Sender::Peer(Instance::new(inlet.role, peer.member, peer.part))
            }
            (Source::Client(role, client), Some(inlet)) if inlet.role == role => Sender::Client(client),
            _ => return self.indirect(node, source, frame),
        };
        self.deliver(node, sender, frame)
    }

    /// Takes a frame that is of no channel from its sender to this process.
    #[cold]
    fn indirect(&mut self, node: &mut dyn Node, source: Source, frame: Frame<'_>) -> Result<(), WireError> {
        match source {
            Source::Peer(_) if frame.channel == envelope::CHANNEL => {
                self.envelope_arrived(node, Envelope::decode(frame.payload)?)
            }
            Source::Peer(_) => Err(WireError::Channel(frame.channel)),
            Source::Client(role, client) => self.earlier_request(node, (role, client), frame),
        }
    }

    /// Passes an element of a channel that leads here to the node.
    #[inline]
    pub(super) fn deliver(&mut self, node: &mut dyn Node, sender: Sender, frame: Frame<'_>) -> Result<(), WireError> {
        count_in(&mut self.counters.channels[frame.channel as usize], frame);
        node.receive(frame.channel, sender, frame.payload)?;
        if let Some(lazy) = &mut self.lazy {
            lazy.arrived(sender, frame);
        }
        Ok(())
    }

    fn control(&mut self, index: usize, frame: Frame<'_>) -> Result<(), WireError> {
        let payload = if frame.channel == frame::PING { self.take_clock(index, frame.payload) } else { frame.payload };
        match (frame.channel, payload) {
            (frame::ACKNOWLEDGE, payload) => self.peers.all[index].queue.outbox.confirmed(payload),
            (frame::PING, []) => Ok(()),
            (frame::PING, [flags]) => {
                self.peers.all[index].misses_others = flags & !super::readiness::STALLED > 0;
                self.readiness.pinged(index, *flags);
                Ok(())
            }
            (frame::PRESSURE, [distance]) => {
                self.pressure_reported(index, *distance);
                Ok(())
            }
            _ => Err(WireError::Channel(frame.channel)),
        }
    }

    fn acknowledge(&mut self, index: usize, bytes: usize) {
        let peer = &mut self.peers.all[index];
        peer.silent_rounds = 0;
        peer.inbox.take(bytes);
        // A durable process acknowledges what is on disk.
        if self.durable.is_none() && peer.queue.outbox.confirm(&mut peer.inbox) {
            self.mark(Target::Peer(index));
        }
    }

    /// Delivers the messages that the last turn has sent to this process itself.
    pub(crate) fn deliver_own(&mut self, node: &mut dyn Node) {
        let own = self.take_own();
        frame::elements(&own, |frame| {
            if let Err(error) = self.data(node, Source::Peer(self.me), frame) {
                self.fail(format!("a message from this process to itself was rejected: {error}"));
            }
        });
        self.own_done(own);
    }
}

#[inline]
fn count_in(traffic: &mut Traffic, frame: Frame<'_>) {
    traffic.messages_in += 1;
    traffic.bytes_in += frame.bytes() as u64;
}
