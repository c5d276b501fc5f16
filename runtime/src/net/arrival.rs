//! Checks and counts received frames, and passes them to the node.

use super::{Net, Target};
use crate::counters::Traffic;
use crate::quarantine::Screening;
use crate::turn_log::Entry;
use crate::wire::envelope::{self, Envelope};
use crate::wire::frame::{self, CONTROL, Frame};
use crate::wire::{Run, WireError, message};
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
            if message.bytes == frame.bytes()
                && let Some(sender) = self.sender_of_run(source, frame.channel)
            {
                let (count, length, result) =
                    self.deliver_run(node, sender, frame, &bytes[at..], requests_max - requests);
                (at, stream_bytes, requests) = (at + length, stream_bytes + length, requests + count);
                if result.is_ok() { continue } else { break result }
            }
            let is_request = frame.channel < CONTROL;
            let taken = if is_request { self.data(node, source, frame) } else { self.clients.control(position, frame) };
            if taken.is_err() {
                break taken;
            }
            at += message.bytes;
            requests += usize::from(is_request);
            stream_bytes += if frame::is_control(frame.channel) { 0 } else { message.bytes };
        };
        self.clients.arrived(&mut self.cx, position, &bytes[..at], requests, stream_bytes);
        (at, result)
    }

    fn peer_arrivals(&mut self, node: &mut dyn Node, index: usize, bytes: &[u8]) -> (usize, Result<(), WireError>) {
        let source = Source::Peer(self.peers[index].place);
        let mut pieces = self.peers[index].take_pieces();
        let (mut at, mut control_bytes) = (0, 0);
        let result = loop {
            let frame = match frame::first(&bytes[at..]) {
                Ok(None) => break Ok(()),
                Ok(Some(frame)) => frame,
                Err(error) => break Err(error),
            };
            let taken = if frame.channel < CONTROL {
                match (pieces.complete(frame.payload), self.sender_of_run(source, frame.channel)) {
                    (Some(whole), _) => self.data(node, source, Frame { channel: frame.channel, payload: &whole }),
                    (None, None) => self.data(node, source, frame),
                    (None, Some(sender)) => {
                        let (_, length, result) = self.deliver_run(node, sender, frame, &bytes[at..], usize::MAX);
                        at += length;
                        if result.is_ok() { continue } else { break result }
                    }
                }
            } else if frame.channel == frame::PIECE {
                pieces.add(frame.payload)
            } else {
                self.peers.control(&mut self.cx, index, frame)
            };
            if taken.is_err() {
                break taken;
            }
            at += frame.bytes();
            control_bytes += if frame::is_control(frame.channel) { frame.bytes() } else { 0 };
        };
        self.peers.arrived(&mut self.cx, index, &bytes[..at], at - control_bytes, pieces);
        (at, result)
    }

    /// Returns the sender of a channel that leads from `source` to this process.
    #[inline(always)]
    fn sender(&self, source: Source, channel: u16) -> Option<Sender> {
        let inlet = self.inlets.get(channel as usize).filter(|inlet| inlet.here)?;
        match source {
            Source::Peer(peer) => (inlet.process == Some(peer.process))
                .then(|| Sender::Peer(Instance::new(inlet.role, peer.member, peer.part))),
            Source::Client(role, client) => (inlet.role == role).then_some(Sender::Client(client)),
        }
    }

    /// Returns the sender if the node may take the frames as a run. The quarantine must see each of them first.
    #[inline(always)]
    fn sender_of_run(&self, source: Source, channel: u16) -> Option<Sender> {
        self.sender(source, channel).filter(|_| matches!(self.screening, Screening::Off))
    }

    /// Passes the run at the start of `bytes` to the node. Returns the number and the length of the frames that it has taken.
    #[inline(always)]
    fn deliver_run(
        &mut self,
        node: &mut dyn Node,
        sender: Sender,
        first: Frame<'_>,
        bytes: &[u8],
        count_max: usize,
    ) -> (usize, usize, Result<(), WireError>) {
        let mut run = Run::new(first, &bytes[first.bytes()..], count_max);
        let result = node.receive_run(sender, &mut run);
        let (count, length) = run.taken();
        count_in(&mut self.cx.counters.channels[first.channel as usize], count, length);
        if let Some(lazy) = self.cx.storage.lazy_mut().filter(|lazy| lazy.is_logged(first.channel)) {
            frame::elements(&bytes[..length], |frame| lazy.arrived(sender, frame));
        }
        (count, length, result)
    }

    #[inline]
    fn data(&mut self, node: &mut dyn Node, source: Source, frame: Frame<'_>) -> Result<(), WireError> {
        if !matches!(self.screening, Screening::Off)
            && self.screening.is_skipped(self.cx.plan, self.cx.me, &self.cx.log, frame)
        {
            self.cx.storage.note(Entry::Skip, false);
            return Ok(());
        }
        match self.sender(source, frame.channel) {
            Some(sender) => self.deliver(node, sender, frame),
            None => self.indirect(node, source, frame),
        }
    }

    /// Takes a frame that is of no channel from its sender to this process.
    #[cold]
    fn indirect(&mut self, node: &mut dyn Node, source: Source, frame: Frame<'_>) -> Result<(), WireError> {
        match source {
            Source::Peer(_) if frame.channel == envelope::CHANNEL => {
                self.envelope_arrived(node, Envelope::decode(frame.payload)?)
            }
            Source::Peer(_) => Err(WireError::Channel(frame.channel)),
            Source::Client(role, client) => {
                let envelope = self.detour.earlier_request((role, client), frame)?;
                self.envelope_arrived(node, envelope)
            }
        }
    }

    /// Passes an element of a channel that leads here to the node.
    #[inline]
    pub(super) fn deliver(&mut self, node: &mut dyn Node, sender: Sender, frame: Frame<'_>) -> Result<(), WireError> {
        count_in(&mut self.cx.counters.channels[frame.channel as usize], 1, frame.bytes());
        node.receive(frame.channel, sender, frame.payload)?;
        if let Some(lazy) = self.cx.storage.lazy_mut() {
            lazy.arrived(sender, frame);
        }
        Ok(())
    }

    /// Delivers the messages that the last turn has sent to this process itself.
    pub(crate) fn deliver_own(&mut self, node: &mut dyn Node) {
        let own = self.take_own();
        frame::elements(&own, |frame| {
            if let Err(error) = self.data(node, Source::Peer(self.cx.me), frame) {
                self.cx.fail(format!("a message from this process to itself was rejected: {error}"));
            }
        });
        self.own_done(own);
    }

    /// Handles the acknowledgements among the messages in `bytes`, ahead of requests that wait. Returns the length of all whole
    /// messages. The acknowledgements stay in place, since it is harmless to handle one twice.
    pub(crate) fn acknowledged_ahead(
        &mut self,
        node: &mut dyn Node,
        at: usize,
        bytes: &[u8],
    ) -> Result<usize, WireError> {
        let mut end = 0;
        while let Some((last, length)) = crate::wire::message::peek(&bytes[end..])? {
            if last.channel == crate::wire::frame::ACKNOWLEDGE {
                self.arrived(node, Target::Client(at), &bytes[end..end + length]).1?;
            }
            end += length;
        }
        Ok(end)
    }
}

#[inline]
fn count_in(traffic: &mut Traffic, count: usize, bytes: usize) {
    traffic.messages_in += count as u64;
    traffic.bytes_in += bytes as u64;
}
