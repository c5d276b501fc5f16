//! Exactly-once delivery between two incarnations, across reconnections.
//!
//! Each direction of a session is one stream of bytes, made of whole frames. The sender keeps all bytes that are not
//! acknowledged. After a reconnection the receiver sends the number of bytes that it has, and the sender continues
//! there.
//!
//! Acknowledgements and pings travel between the frames of the stream, and are not counted: when they are sent depends
//! on time, and a process that has computed its messages again after a crash must arrive at the same positions. Sending
//! them again is harmless.

mod segments;

pub use segments::Segment;

use crate::limits::ACKNOWLEDGE_EVERY_BYTES;
use crate::wire::frame::{self, HEADER_BYTES};
use crate::wire::{WireError, message};
use segments::Segments;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// Bytes are moved to the front of the buffer if at least so many before them are free.
const COMPACT_BYTES_MIN: usize = 64 << 10;

/// What [`Outbox::confirm`] appends.
pub const CONFIRMATION_BYTES: usize = HEADER_BYTES + size_of::<u64>();

/// Capacity that an empty buffer keeps.
const SPARE_BYTES_MAX: usize = 4 << 20;

/// The sending side.
#[derive(Debug, Default)]
pub struct Outbox {
    /// The buffer consists of `segments` and then `bytes`, and all offsets count from its beginning.
    segments: Segments,
    bytes: Vec<u8>,
    /// The first unacknowledged byte.
    start: usize,
    /// End of the bytes that were written to the connection.
    written: usize,
    /// The same for earlier connections. A hello may be outdated when it arrives, so a later one may name more than it.
    written_before: usize,
    /// Position in the stream of the byte at `start`.
    acknowledged: u64,
    /// The value of `acknowledged` at the last call of `trim_unless_busy`.
    acknowledged_at_trim: u64,
    /// The control frames in the buffer.
    control: VecDeque<Control>,
    control_bytes: usize,
    /// Where the bytes of turns begin that are being written to the log of a durable process, and where those of turns
    /// begin that come after them. Neither may be sent yet.
    held: [Option<usize>; 2],
}

/// A control frame between the frames of the stream.
#[derive(Debug)]
struct Control {
    /// The position in the stream at which it stands.
    position: u64,
    bytes: usize,
}

impl Outbox {
    /// An outbox that keeps these frames of the stream, which begin at `position`.
    pub fn with(position: u64, frames: Vec<u8>) -> Outbox {
        Outbox { bytes: frames, acknowledged: position, ..Outbox::default() }
    }

    /// Returns the frames of the stream that are not acknowledged, without the control frames between them.
    pub fn kept(&self) -> Vec<u8> {
        let (mut frames, mut at) = (Vec::with_capacity(self.stream_bytes()), self.start);
        for control in &self.control {
            let before = (control.position - self.acknowledged) as usize - frames.len();
            self.slices(at, at + before).for_each(|slice| frames.extend_from_slice(slice));
            at += before + control.bytes;
        }
        self.slices(at, self.len()).for_each(|slice| frames.extend_from_slice(slice));
        frames
    }

    #[inline]
    fn len(&self) -> usize {
        self.segments.bytes + self.bytes.len()
    }

    /// Returns the bytes between two offsets. No slice is empty.
    #[inline]
    fn slices(&self, from: usize, to: usize) -> impl Iterator<Item = &[u8]> {
        let (last, mut left) = (&self.bytes[from.saturating_sub(self.segments.bytes)..], to - from);
        self.segments.slices(from).chain([last]).map_while(move |slice| {
            let slice = &slice[..left.min(slice.len())];
            left -= slice.len();
            (!slice.is_empty()).then_some(slice)
        })
    }

    /// The buffer to append frames of the stream to. Only whole frames may be appended.
    #[inline]
    pub fn end(&mut self) -> &mut Vec<u8> {
        if self.start >= COMPACT_BYTES_MIN && self.start >= self.bytes.len() / 2 && self.segments.bytes == 0 {
            self.compact();
        }
        &mut self.bytes
    }

    /// Returns a buffer like [`end`](Self::end), but replaces a full one, so that retained bytes need not be moved later.
    #[inline]
    pub fn end_with_space(&mut self) -> &mut Vec<u8> {
        if self.bytes.len() >= Segment::FULL_BYTES {
            self.end_segment();
        }
        &mut self.bytes
    }

    /// Appends frames of the stream without copying them.
    pub fn share(&mut self, frames: &Segment) {
        self.end_segment();
        self.segments.push(frames.clone());
    }

    fn end_segment(&mut self) {
        if !self.bytes.is_empty() {
            self.segments.push(Segment::take(&mut self.bytes));
        }
    }

    /// Moves all retained bytes to the front of `bytes`.
    #[cold]
    fn compact(&mut self) {
        if self.segments.bytes == 0 {
            self.bytes.drain(..self.start);
        } else {
            self.bytes = Vec::from_iter(self.slices(self.start, self.len())).concat();
            self.segments = Segments::default();
        }
        self.lower_offsets(self.start);
        self.bytes.shrink_to(SPARE_BYTES_MAX.max(2 * self.bytes.len()));
    }

    /// Adapts the offsets after `count` bytes have left the front of the buffer.
    fn lower_offsets(&mut self, count: usize) {
        self.written -= count;
        self.written_before = self.written_before.saturating_sub(count);
        self.held.iter_mut().flatten().for_each(|from| *from -= count);
        self.start -= count;
    }

    /// The last `count` bytes belong to a turn that is not on disk.
    #[inline]
    pub fn hold(&mut self, count: usize) {
        let from = self.len() - count;
        self.held[1].get_or_insert(from);
    }

    /// The turns of all held bytes are being written to disk.
    pub fn seal(&mut self) {
        let [writing, later] = &mut self.held;
        if writing.is_none() {
            *writing = later.take();
        }
    }

    /// The turns that were sealed are on disk: their bytes may be sent.
    pub fn release(&mut self) {
        self.held[0] = None;
    }

    /// Bytes that were not written to the connection, held ones included.
    #[inline]
    pub fn waiting_bytes(&self) -> usize {
        self.len() - self.written
    }

    /// Appends a control frame.
    pub fn append_control(&mut self, channel: u16, payload: &[u8]) {
        let position = self.end_position();
        // One that was written, and that nothing follows, is not needed any more.
        if self.written == self.len()
            && !self.bytes.is_empty()
            && let Some(last) = self.control.back().filter(|last| last.position == position)
        {
            let bytes = last.bytes;
            self.control.pop_back();
            self.bytes.truncate(self.bytes.len() - bytes);
            self.written -= bytes;
            self.written_before = self.written_before.min(self.written);
            self.control_bytes -= bytes;
        }
        frame::append_bytes(self.end(), channel, payload);
        let bytes = HEADER_BYTES + payload.len();
        self.control.push_back(Control { position, bytes });
        self.control_bytes += bytes;
    }

    /// The position in the stream after everything in the buffer.
    #[inline]
    pub fn end_position(&self) -> u64 {
        self.acknowledged + self.stream_bytes() as u64
    }

    /// Bytes of the stream in the buffer, written or not.
    #[inline]
    pub fn stream_bytes(&self) -> usize {
        self.kept_bytes() - self.control_bytes
    }

    /// The last `count` bytes, which were just appended and are not shared.
    #[inline]
    pub fn last_bytes(&self, count: usize) -> &[u8] {
        &self.bytes[self.bytes.len() - count..]
    }

    /// Takes back the last `count` bytes, which were just appended.
    pub fn take_last(&mut self, count: usize) -> Vec<u8> {
        self.bytes.split_off(self.bytes.len() - count)
    }

    /// The first of the [`unwritten_slices`](Self::unwritten_slices). There is no other one unless the outbox has segments.
    #[inline]
    pub fn unwritten(&self) -> &[u8] {
        self.unwritten_slices().next().unwrap_or_default()
    }

    /// The bytes that were not written yet, and may be.
    #[inline]
    pub fn unwritten_slices(&self) -> impl Iterator<Item = &[u8]> {
        self.slices(self.written, self.written + self.unwritten_bytes())
    }

    /// The total length of the [`unwritten_slices`](Self::unwritten_slices).
    #[inline]
    pub fn unwritten_bytes(&self) -> usize {
        self.held[0].or(self.held[1]).unwrap_or(self.len()) - self.written
    }

    /// `count` of the unwritten bytes were written.
    #[inline]
    pub fn wrote(&mut self, count: usize) {
        self.written += count;
        if self.control_bytes == self.written - self.start && self.written == self.len() {
            // Everything else is acknowledged.
            self.forget(self.control_bytes, 0);
        }
    }

    /// Treats everything as written: it was, before this process has computed it again.
    pub fn pretend_written(&mut self) {
        self.wrote(self.unwritten_bytes());
    }

    /// Bytes in the buffer, written or not.
    #[inline]
    pub fn kept_bytes(&self) -> usize {
        self.len() - self.start
    }

    /// Drops all written bytes, for receivers without retransmission.
    #[inline]
    pub fn forget_written(&mut self) {
        let bytes = self.written - self.start;
        self.forget(bytes, bytes);
    }

    /// The position before which the receiver has all bytes.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// The receiver has all bytes before `position`.
    ///
    /// # Errors
    /// These bytes were never written.
    pub fn acknowledge(&mut self, position: u64) -> Result<(), NeverSent> {
        // An old acknowledgement may arrive again after a reconnection.
        let Some(count) = position.checked_sub(self.acknowledged) else { return Ok(()) };
        let written_bytes = self.written - self.start;
        if count > written_bytes as u64 {
            return Err(NeverSent);
        }
        let before = self.control.iter().take_while(|control| control.position < position);
        let control_bytes: usize = before.map(|control| control.bytes).sum();
        if count as usize + control_bytes > written_bytes {
            return Err(NeverSent);
        }
        self.forget(count as usize + control_bytes, count as usize);
        Ok(())
    }

    /// Removes the first `bytes` of the buffer, of which `count` are of the stream.
    fn forget(&mut self, bytes: usize, count: usize) {
        self.start += bytes;
        self.acknowledged += count as u64;
        while self.control_bytes > 0 && self.control.front().is_some_and(|first| first.position < self.acknowledged) {
            self.control_bytes -= self.control.pop_front().map_or(0, |first| first.bytes);
        }
        if self.segments.bytes > 0 {
            let removed = self.segments.remove_before(self.start);
            self.lower_offsets(removed);
        }
        if self.start == self.len() {
            (self.control_bytes, self.control) = (0, VecDeque::new());
            self.bytes.clear();
            (self.start, self.written, self.written_before, self.held) = (0, 0, 0, [None; 2]);
            // Returns the memory of a long queue.
            self.bytes.shrink_to(SPARE_BYTES_MAX);
        }
    }

    /// Continues on a new connection whose other side has all bytes before `position`.
    ///
    /// # Errors
    /// The bytes after it are gone, or `position` was never written. Nothing changes then.
    pub fn resume(&mut self, position: u64) -> Result<(), NeverSent> {
        if position < self.acknowledged {
            return Err(NeverSent);
        }
        let written = self.written;
        self.written = written.max(self.written_before);
        self.acknowledge(position).inspect_err(|_| self.written = written)?;
        self.written_before = self.written;
        self.written = self.start;
        Ok(())
    }

    /// Tells the other side how much `inbox` has received, now and then. Returns whether it does so now.
    #[inline]
    pub fn confirm(&mut self, inbox: &mut Inbox) -> bool {
        let is_due = inbox.is_due(ACKNOWLEDGE_EVERY_BYTES);
        if is_due {
            self.append_control(frame::ACKNOWLEDGE, &inbox.acknowledge().to_le_bytes());
        }
        is_due
    }

    /// Takes what the other side has written with [`confirm`](Self::confirm).
    ///
    /// # Errors
    /// [`WireError::Control`] where the payload is no position, or nothing was sent up to there.
    pub fn confirmed(&mut self, payload: &[u8]) -> Result<(), WireError> {
        let position = payload.try_into().map(u64::from_le_bytes).map_err(|_| WireError::Control)?;
        self.acknowledge(position).map_err(|_| WireError::Control)
    }

    /// Trims the buffer unless more than its capacity has passed through it since the last call: it would only grow again.
    pub fn trim_unless_busy(&mut self) {
        let before = std::mem::replace(&mut self.acknowledged_at_trim, self.acknowledged);
        if self.acknowledged.saturating_sub(before) <= (self.segments.bytes + self.bytes.capacity()) as u64 {
            self.trim();
        }
    }

    /// Returns the memory of a buffer that is mostly unused.
    pub fn trim(&mut self) {
        let needed_bytes = self.kept_bytes().max(COMPACT_BYTES_MIN);
        if self.segments.bytes + self.bytes.capacity() > 4 * needed_bytes {
            self.compact();
            self.bytes.shrink_to(needed_bytes);
        }
    }

    /// Starts a new stream with the messages of a client that no connection has taken in full. The receiver cannot have handled
    /// these. It may have handled all others, which are dropped.
    pub fn restart(&mut self) {
        self.compact();
        let (written, mut at) = (self.written.max(self.written_before), self.start);
        let mut unsent = Vec::new();
        while let Ok(Some((last, length))) = message::peek(&self.bytes[at..]) {
            if at + length > written && !frame::is_control(last.channel) {
                unsent.extend_from_slice(&self.bytes[at..at + length]);
            }
            at += length;
        }
        *self = Outbox::with(0, unsent);
    }

    /// Starts a new stream.
    pub fn reset(&mut self) {
        *self = Outbox::default();
    }
}

/// The other side acknowledges bytes that were never sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NeverSent;

/// The receiving side.
#[derive(Debug, Default)]
pub struct Inbox {
    received: u64,
    acknowledged: u64,
}

impl Inbox {
    /// An inbox that has received so many bytes.
    pub fn with(received: u64) -> Inbox {
        Inbox { received, acknowledged: 0 }
    }

    /// Number of bytes received in whole frames of the stream.
    #[inline]
    pub fn received(&self) -> u64 {
        self.received
    }

    /// Counts received frames of the stream.
    #[inline]
    pub fn take(&mut self, bytes: usize) {
        self.received += bytes as u64;
    }

    /// Whether more than `bytes` were received since the last acknowledgement.
    #[inline]
    pub fn is_due(&self, bytes: u64) -> bool {
        self.received - self.acknowledged > bytes
    }

    /// The position to acknowledge now.
    pub fn acknowledge(&mut self) -> u64 {
        self.acknowledged = self.received;
        self.received
    }

    /// Starts a new stream.
    pub fn reset(&mut self) {
        *self = Inbox::default();
    }
}

/// Frames that are not acknowledged, and their position in the stream.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Sent(pub u64, pub Vec<u8>);

impl Sent {
    /// Copies the frames that `outbox` retains.
    pub fn of(outbox: &Outbox) -> Sent {
        Sent(outbox.acknowledged(), outbox.kept())
    }

    /// Restores the outbox.
    pub fn outbox(self) -> Outbox {
        Outbox::with(self.0, self.1)
    }
}

#[cfg(test)]
mod tests;
