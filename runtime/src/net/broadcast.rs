//! Broadcasts of all elements of a turn. Their frames are copied to each receiver in batches, which saves most of the work per message.

use super::Net;
use crate::wire::frame;
use crate::{Flush, Instance};
use serde::Serialize;

/// The size at which a batch ends, small enough to stay in the processor's cache.
const BATCH_BYTES: usize = 8 << 10;

impl Net {
    /// Sends each of `values` to all of `to`, with the same effect as [`send_all`](Self::send_all) for one after the other.
    pub fn send_each_to_all<T: Serialize>(&mut self, channel: u16, to: &[Instance], values: impl Iterator<Item = T>) {
        // The log of a durable process has a checksum of single messages.
        let batch_bytes = if !self.cx.storage.is_durable() && self.cx.flush == Flush::Turn { BATCH_BYTES } else { 0 };
        let (mut frames, mut count) = (std::mem::take(&mut self.scratch), 0);
        frames.clear();
        for value in values {
            match frame::append_element(&mut frames, channel, &value) {
                Ok(_) => count += 1,
                Err(error) => self.cx.unsendable(channel, &error),
            }
            if frames.len() > batch_bytes {
                self.send_batch(channel, to, &frames, std::mem::take(&mut count));
                frames.clear();
            }
        }
        if count > 0 {
            self.send_batch(channel, to, &frames, count);
        }
        self.scratch = frames;
    }

    /// Sends the frames of `count` elements like those of one, and counts them all.
    fn send_batch(&mut self, channel: u16, to: &[Instance], frames: &[u8], count: u64) {
        let sent = |net: &Net| net.cx.counters.channels.get(channel as usize).map_or(0, |traffic| traffic.messages_out);
        let (sent_before, dropped_before) = (sent(self), self.cx.counters.dropped);
        to.iter().for_each(|instance| self.send_bytes(channel, *instance, frames, frames.len()));
        self.cx.counters.dropped += (self.cx.counters.dropped - dropped_before) * (count - 1);
        if let Some(traffic) = self.cx.counters.channels.get_mut(channel as usize) {
            traffic.messages_out += (traffic.messages_out - sent_before) * (count - 1);
        }
    }
}
