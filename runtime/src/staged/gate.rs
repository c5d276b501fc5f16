//! The gate, which delivers each sender's frames up to its marker, and holds the rest until the scope begins again.
//!
//! It never stops reading, because all channels share one connection. A frame is a tag byte, followed by a marker or by a *run*: a
//! `Vec` of elements in the wire encoding. The channels of split files have plain bytes instead of runs.

use super::schedule::Schedule;
use super::{Carried, runs};
use crate::limits::{HELD_BYTES_HIGH, RUN_BYTES};
use crate::net::RUN;
use crate::wire::{Codec, Wire, WireError};
use crate::{Channel, Instance, Place, Plan, Reach, Sender};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::ops::Range;

/// The memory that a held frame takes beside its bytes.
const FRAME_OVERHEAD_BYTES: usize = 64;

/// The tag of a frame with plain bytes.
pub const BYTES: u8 = 8;

/// The last frame of a sender in an epoch or round.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Marker {
    /// On a data channel: all elements have been sent.
    Complete,
    /// From the clock: it has closed the epoch with this number.
    Epoch(u64),
    /// From the clock: there are no more epochs. Outside scopes: there are no more elements.
    End,
    /// In a loop: whether the sender has elements for another round.
    Vote(bool),
    /// From the clock: it has closed the window with this number, which is the last of so many empty ones. These outputs
    /// discard its results.
    Empty(u64, u64, Vec<u32>),
    /// To the clock: the contents of each carrier at the sender, after the window with this number.
    Carried(u64, Vec<Carried>),
    /// From the clock to one partition, before the announcement of a window.
    Verdict(Verdict),
}

/// The decision of the clock on the elements that one block of a split file has for one `window`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    pub operator: u32,
    /// The number of the block, from 1.
    pub block: usize,
    /// The number of elements.
    pub count: usize,
    /// The ascending indices of the late ones.
    pub late: Vec<usize>,
    /// The window that closes next, if its elements may enter it already.
    pub open: Option<u64>,
}

impl Marker {
    /// Appends its frame to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Marker::Complete => out.push(1),
            Marker::Epoch(number) => out.extend([2].into_iter().chain(number.to_le_bytes())),
            Marker::End => out.push(3),
            Marker::Vote(vote) => out.extend([4, u8::from(*vote)]),
            Marker::Empty(number, gap, muted) => {
                out.extend([5].into_iter().chain(number.to_le_bytes()).chain(gap.to_le_bytes()));
                out.extend(muted.iter().flat_map(|output| output.to_le_bytes()));
            }
            Marker::Verdict(verdict) => {
                out.push(7);
                Wire::encode(verdict, out).expect("it consists of numbers");
            }
            Marker::Carried(number, all) => {
                out.extend([6].into_iter().chain(number.to_le_bytes()));
                out.extend(all.iter().flat_map(|it| [it.count, it.digest]).flat_map(u64::to_le_bytes));
            }
        }
    }

    fn decode(frame: &[u8]) -> Option<Marker> {
        let word = |bytes: &[u8]| bytes.try_into().ok().map(u64::from_le_bytes);
        match frame {
            [1] => Some(Marker::Complete),
            [2, number @ ..] => word(number).map(Marker::Epoch),
            [3] => Some(Marker::End),
            [4, vote] => Some(Marker::Vote(*vote > 0)),
            [5, rest @ ..] => {
                let muted = rest.get(16..)?.chunks(4).map(|it| it.try_into().ok().map(u32::from_le_bytes));
                Some(Marker::Empty(word(&rest[..8])?, word(&rest[8..16])?, muted.collect::<Option<_>>()?))
            }
            [6, rest @ ..] => {
                let carried = |it: &[u8]| Some(Carried { count: word(it.get(..8)?)?, digest: word(&it[8..])? });
                Some(Marker::Carried(word(rest.get(..8)?)?, rest[8..].chunks(16).map(carried).collect::<Option<_>>()?))
            }
            [7, rest @ ..] => Wire::decode(rest).ok().map(Marker::Verdict),
            _ => None,
        }
    }
}

/// Formats a frame of a scope's channel for a trace. `run` formats an encoded `Vec` of elements.
pub fn describe_frame(frame: &[u8], run: impl FnOnce(&[u8]) -> String) -> String {
    match (frame, Marker::decode(frame)) {
        ([RUN, elements @ ..], _) => run(elements),
        ([BYTES, bytes @ ..], _) => format!("{} bytes", bytes.len()),
        (_, Some(marker)) => format!("marker {marker:?}"),
        (_, None) => "an invalid frame".into(),
    }
}

/// The buffers of full runs that have been delivered. The allocator would return them to the system after each turn.
#[derive(Debug, Default)]
pub struct Spare(Vec<Vec<u8>>);

impl Spare {
    const SIZES: Range<usize> = RUN_BYTES..2 * RUN_BYTES;

    pub fn copy(&mut self, frame: &[u8]) -> Vec<u8> {
        let mut buffer = self.0.pop_if(|_| Self::SIZES.contains(&frame.len())).unwrap_or_default();
        buffer.clear();
        buffer.reserve_exact(frame.len());
        buffer.extend_from_slice(frame);
        buffer
    }

    pub fn recycle(&mut self, buffer: Vec<u8>) {
        if Self::SIZES.contains(&buffer.len()) && self.0.len() < HELD_BYTES_HIGH / RUN_BYTES {
            self.0.push(buffer);
        }
    }
}

/// The frames of one sender on one channel.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Link {
    held: VecDeque<Vec<u8>>,
    held_bytes: usize,
    /// The marker of the current epoch or round, once all frames before it are delivered.
    pub marker: Option<Marker>,
}

impl Link {
    /// Adds a frame that has arrived.
    ///
    /// # Errors
    /// Fails if it is neither a run nor a marker.
    pub fn hold(&mut self, frame: Vec<u8>) -> Result<(), WireError> {
        if !matches!(frame[..], [RUN | BYTES, ..]) && Marker::decode(&frame).is_none() {
            return Err(WireError::Message("it is neither a run of elements nor a marker".into()));
        }
        self.held_bytes += frame.len() + FRAME_OVERHEAD_BYTES;
        self.held.push_back(frame);
        Ok(())
    }

    /// Returns the next run before the marker, with its tag.
    pub fn next_run(&mut self) -> Option<Vec<u8>> {
        if self.marker.is_some() {
            return None;
        }
        let frame = self.held.pop_front()?;
        self.held_bytes -= frame.len() + FRAME_OVERHEAD_BYTES;
        self.marker = Marker::decode(&frame);
        self.marker.is_none().then_some(frame)
    }

    /// Removes the bytes before the next [`Marker::Complete`], once that has arrived. Any other marker stays.
    pub fn next_message(&mut self) -> Option<Vec<u8>> {
        self.held.iter().find(|frame| frame[0] != BYTES)?;
        let mut message = Vec::new();
        while let Some(frame) = self.next_run() {
            message.extend_from_slice(&frame[1..]);
        }
        self.marker.take_if(|marker| *marker == Marker::Complete).map(|_| message)
    }

    /// Returns the memory of the frames that have not been delivered.
    pub fn held_bytes(&self) -> usize {
        self.held_bytes
    }
}

/// The senders and receivers of a process on the channels of scopes. It numbers the [`Link`]s.
#[derive(Debug)]
pub struct Gate {
    /// By link: its channel and sender.
    senders: Vec<(u16, Instance)>,
    /// By channel: its links, or `None` if it has no markers.
    by_channel: Vec<Option<Range<usize>>>,
    by_scope: Vec<Range<usize>>,
    outer: Range<usize>,
    /// By channel: the instances that get this process's markers.
    receivers: Vec<Vec<Instance>>,
}

impl Gate {
    pub fn new(plan: &Plan, schedule: &Schedule, me: Place) -> Self {
        let count = plan.channels.len();
        let (by_channel, receivers) = (vec![None; count], vec![Vec::new(); count]);
        let mut gate = Gate { senders: Vec::new(), by_channel, by_scope: Vec::new(), outer: 0..0, receivers };
        for scope in &schedule.scopes {
            let links = gate.add(plan, me, scope.channels(), &scope.control);
            gate.by_scope.push(links);
        }
        gate.outer = gate.add(plan, me, schedule.outer.iter().map(|it| it.channel), &[]);
        for requests in schedule.scopes.iter().map(|scope| &scope.gaps.requests) {
            gate.add(plan, me, requests.iter().copied(), requests);
        }
        gate.add(plan, me, schedule.block_channels(), &[]);
        gate
    }

    /// Adds the links of some channels, and returns them. A process sends nothing to itself on `control` channels.
    fn add(&mut self, plan: &Plan, me: Place, channels: impl Iterator<Item = u16>, control: &[u16]) -> Range<usize> {
        let first = self.links();
        for number in channels {
            let Channel { from, to, reach, .. } = plan.channels[usize::from(number)];
            let is_own = |other: &Instance| control.contains(&number) && plan.place(*other) == Some(me);
            let peers = |own: u16, others: u16| {
                let all = instances(plan, others).filter(|other| reach == Reach::Everyone || other.member == me.member);
                all.filter(|other| runs(plan, me, own) && !is_own(other)).collect::<Vec<Instance>>()
            };
            let start = self.links();
            self.senders.extend(peers(to, from).into_iter().map(|sender| (number, sender)));
            self.by_channel[usize::from(number)] = Some(start..self.links());
            self.receivers[usize::from(number)] = peers(from, to);
        }
        first..self.links()
    }

    /// Returns the links of the channels outside scopes.
    pub fn outer_links(&self) -> Range<usize> {
        self.outer.clone()
    }

    /// Returns the number of links.
    pub fn links(&self) -> usize {
        self.senders.len()
    }

    /// Returns the link of a frame, or `None` if its channel has no markers.
    ///
    /// # Errors
    /// Fails if the channel does not lead from that sender to this process.
    pub fn link(&self, channel: u16, from: Sender) -> Result<Option<usize>, WireError> {
        let Some(Some(links)) = self.by_channel.get(usize::from(channel)) else { return Ok(None) };
        let Sender::Peer(from) = from else { return Err(WireError::Channel(channel)) };
        let key = |(_, sender): &(u16, Instance)| (sender.member, sender.part);
        let found = self.senders[links.clone()].binary_search_by_key(&(from.member, from.part), key);
        found.map(|at| Some(links.start + at)).map_err(|_| WireError::Channel(channel))
    }

    /// Returns the channel and the sender of a link.
    pub fn sender(&self, link: usize) -> (u16, Instance) {
        self.senders[link]
    }

    /// Returns the links of a scope, without those of its loops.
    pub fn links_of(&self, scope: usize) -> Range<usize> {
        self.by_scope[scope].clone()
    }

    /// Returns the links of some channels.
    pub fn links_on<'a>(&'a self, channels: &'a [u16]) -> impl Iterator<Item = usize> + 'a {
        channels.iter().flat_map(|channel| self.links_of_channel(*channel))
    }

    /// Returns the links of one channel, ordered by member and part.
    pub fn links_of_channel(&self, channel: u16) -> Range<usize> {
        self.by_channel[usize::from(channel)].clone().unwrap_or_default()
    }

    /// Returns the instances that get this process's markers on a channel.
    pub fn receivers(&self, channel: u16) -> &[Instance] {
        &self.receivers[usize::from(channel)]
    }
}

/// Returns all instances of a role, ordered by member and part.
fn instances(plan: &Plan, role: u16) -> impl Iterator<Item = Instance> {
    let (members, parts) = (plan.roles[usize::from(role)].members, plan.roles[usize::from(role)].parts);
    (0..members).flat_map(move |member| (0..parts).map(move |part| Instance::new(role, member, part)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(marker: Marker) -> Vec<u8> {
        let mut frame = Vec::new();
        marker.encode(&mut frame);
        frame
    }

    #[test]
    fn a_link_holds_frames_behind_its_marker() {
        let mut link = Link::default();
        for frame in [vec![RUN, 1], frame(Marker::Complete), vec![RUN, 2], frame(Marker::Epoch(7))] {
            link.hold(frame).expect("it is valid");
        }
        assert_eq!([link.next_run(), link.next_run(), link.next_run()], [Some(vec![RUN, 1]), None, None]);
        assert_eq!(link.marker.take(), Some(Marker::Complete));
        assert_eq!([link.next_run(), link.next_run()], [Some(vec![RUN, 2]), None]);
        assert_eq!((link.held_bytes(), link.marker), (0, Some(Marker::Epoch(7))));
    }

    #[test]
    fn invalid_frames_are_rejected() {
        for frame in [&[][..], &[1, 0], &[2, 1, 2], &[4], &[5], &[5; 18], &[6], &[6; 17], &[7]] {
            assert!(Link::default().hold(frame.to_vec()).is_err(), "{frame:?}");
        }
    }
}
