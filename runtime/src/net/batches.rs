//! Sends consecutive elements with the same receivers in batches, which saves most of the work for each message.

use super::Net;
use crate::wire::{WireError, frame};
use crate::{Flush, Instance};
use serde::Serialize;

/// The size at which a batch ends, small enough to stay in the processor's cache.
const BATCH_BYTES: usize = 8 << 10;

/// Appends the frames of the next elements until the buffer is longer than the given length. Returns their number.
type Fill<'a> = &'a mut dyn FnMut(&mut Vec<u8>, usize) -> u64;

impl Net {
    /// Sends each of `values` to all of `to`, with the same effect as [`send_all`](Self::send_all) for one after the other.
    pub fn send_each_to_all<T: Serialize>(&mut self, channel: u16, to: &[Instance], values: impl Iterator<Item = T>) {
        values.for_each(|value| self.send_all(channel, to, &value));
    }

    /// Sends `values` like [`send_each_to_all`](Self::send_each_to_all), in the encoding that `encode` appends.
    #[doc(hidden)]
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

    /// Sends the frames of a batch like those of one element, and counts them all.
    #[inline(always)]
    pub(super) fn send_batch(&mut self, channel: u16, to: &[Instance], fill: Fill<'_>) {
        // The log of a durable process has a checksum of single messages.
        let batch_bytes = if !self.cx.storage.is_durable() && self.cx.flush == Flush::Turn { BATCH_BYTES } else { 0 };
        if let [one] = to
            && let Some(index) = self.peers.index(*one).filter(|index| *index != self.peers.own())
            && !self.peers[index].is_closed_for(channel, self.cx.plan)
        {
            let out = self.peers[index].queue.outbox.end();
            let start = out.len();
            if let count @ 1.. = fill(out, start + batch_bytes) {
                let bytes = out.len() - start;
                self.sent(index, channel, bytes, count);
            }
        } else {
            self.copy_batch(channel, to, batch_bytes, fill);
        }
    }

    /// Encodes a batch once, and copies it to each receiver.
    fn copy_batch(&mut self, channel: u16, to: &[Instance], batch_bytes: usize, fill: Fill<'_>) {
        let mut frames = std::mem::take(&mut self.scratch);
        frames.clear();
        if let count @ 1.. = fill(&mut frames, batch_bytes) {
            to.iter().for_each(|instance| self.send_frames(channel, *instance, &frames, count));
        }
        self.scratch = frames;
    }
}
