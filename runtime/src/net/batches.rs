//! Sends consecutive elements with the same receivers in batches, which saves most of the work for each message.

use super::Net;
use crate::limits::READ_BYTES_MAX;
use crate::session::Segment;
use crate::wire::{Run, WireError, frame};
use crate::{Flush, Instance};

/// The length of all copies of a batch from which its receivers share it instead.
const SHARED_BYTES_MIN: usize = 3 << 10;

/// Appends the frames of the next elements until the buffer is longer than the given length. Returns their number.
type Fill<'a> = &'a mut dyn FnMut(&mut Vec<u8>, usize) -> u64;

/// Received elements that a process only passes on. They are never decoded, and are copied only out of the read buffer.
#[derive(Debug, Default)]
pub struct Relay {
    frames: Vec<u8>,
    count: u64,
}

impl Relay {
    /// Adds the elements of `run`, which will leave on `channel`.
    ///
    /// # Errors
    /// Fails if an element is too long.
    pub fn add(&mut self, channel: u16, run: &mut Run<'_>) -> Result<(), WireError> {
        run.for_each(|payload| {
            frame::append_encoded(&mut self.frames, channel, verbatim(payload)).map(|_| self.count += 1)
        })
    }
}

fn verbatim(payload: &[u8]) -> impl Fn(&mut Vec<u8>) -> Result<(), WireError> {
    move |out| {
        out.extend_from_slice(payload);
        Ok(())
    }
}

impl Net {
    /// Sends each of `values` to all of `to`, in the encoding that `encode` appends. The effect is that of
    /// [`send_all`](Self::send_all) for one value after the other.
    #[inline]
    pub fn send_each<T>(
        &mut self,
        channel: u16,
        to: &[Instance],
        mut values: &[T],
        encode: impl Fn(&T, &mut Vec<u8>) -> Result<(), WireError>,
    ) {
        while !values.is_empty() {
            let mut failure = None;
            self.send_batch(channel, to, &mut |out, end| {
                let mut count = 0;
                for value in values {
                    if let Err(error) = frame::append_encoded(out, channel, |out| encode(value, out)) {
                        failure = Some(error);
                        break;
                    }
                    count += 1;
                    if out.len() > end {
                        break;
                    }
                }
                values = &values[count..];
                count as u64
            });
            if let Some(error) = failure {
                self.cx.unsendable(channel, &error);
                values = &values[1..];
            }
        }
    }

    /// Sends the elements of `relay` to all of `to`, and empties it.
    pub fn send_relayed(&mut self, channel: u16, to: &[Instance], relay: &mut Relay) {
        let count = std::mem::take(&mut relay.count);
        if self.has_batches() {
            self.send_frames(channel, to, &mut relay.frames, count);
        } else {
            frame::elements(&relay.frames, |frame| self.send_encoded(channel, to, &verbatim(frame.payload)));
            relay.frames.clear();
        }
        relay.frames.shrink_to(READ_BYTES_MAX);
    }

    /// The log of a durable process has a checksum of single messages.
    #[inline(always)]
    fn has_batches(&self) -> bool {
        !self.cx.storage.is_durable() && self.cx.flush == Flush::Turn
    }

    /// Sends the frames of a batch like those of one element, and counts them all.
    #[inline(always)]
    pub(super) fn send_batch(&mut self, channel: u16, to: &[Instance], fill: Fill<'_>) {
        let end = if self.has_batches() { Segment::FULL_BYTES } else { 0 };
        if let [one] = to
            && let Some(index) = self.peers.index(*one).filter(|index| *index != self.peers.own())
            && !self.peers[index].is_closed_for(channel, self.cx.plan)
        {
            let out = self.peers[index].queue.outbox.end_with_space();
            let start = out.len();
            if let count @ 1.. = fill(out, end) {
                let bytes = out.len() - start;
                self.sent(index, channel, bytes, count);
            }
        } else {
            let mut frames = std::mem::take(&mut self.scratch);
            frames.clear();
            let count = fill(&mut frames, end);
            self.send_frames(channel, to, &mut frames, count);
            self.scratch = frames;
        }
    }

    /// Sends the frames of `count` elements to each receiver, and empties their `buffer`.
    fn send_frames(&mut self, channel: u16, to: &[Instance], buffer: &mut Vec<u8>, count: u64) {
        if count == 0 {
            return;
        }
        // Frames that wait for a log are read or removed again, which a segment does not allow.
        let is_shared = buffer.len() * to.len() >= SHARED_BYTES_MIN
            && self.has_batches()
            && self.cx.storage.lazy_mut().is_none_or(|lazy| !lazy.is_synced(channel));
        let shared = is_shared.then(|| Segment::take(buffer));
        let frames = shared.as_ref().map_or(&buffer[..], Segment::bytes);
        for instance in to {
            match self.peers.index(*instance) {
                None => (0..count).for_each(|_| self.cx.drop_misaddressed(*instance)),
                Some(index) if index == self.peers.own() => {
                    self.own.extend_from_slice(frames);
                    self.cx.again |= !self.holds(None, channel, frames.len());
                }
                Some(index) if self.peers[index].is_closed_for(channel, self.cx.plan) => {
                    self.cx.counters.dropped += count;
                }
                Some(index) => {
                    let outbox = &mut self.peers[index].queue.outbox;
                    match &shared {
                        Some(segment) => outbox.share(segment),
                        None => outbox.end_with_space().extend_from_slice(frames),
                    }
                    self.sent(index, channel, frames.len(), count);
                }
            }
        }
        buffer.clear();
    }
}
