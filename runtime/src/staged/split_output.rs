//! Files whose rows partitions format.
//!
//! Partitions send their rows as text, and the root process appends them to its one file, so all parts are committed together. If it has
//! dealt the elements itself, it records the receiver of each, and takes the rows in that order.

use super::sink::Chunk;
use super::steps::send_bytes;
use super::{Handle, Rows, Staged, blocks};
use crate::Net;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// The state of a root process for one split output.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Collector {
    /// The partitions of the elements that have been dealt, and whose rows have not been appended.
    order: VecDeque<u32>,
    /// By partition: the rows that wait for those of another.
    waiting: Vec<VecDeque<Chunk>>,
}

impl Collector {
    /// Adds the rows of a partition, and appends all that are next in order.
    fn collect(&mut self, part: usize, chunk: Chunk, rows: &mut Rows) {
        self.waiting.resize(self.waiting.len().max(part + 1), VecDeque::new());
        self.waiting[part].push_back(chunk);
        while let Some(queue) = self.order.front().and_then(|next| self.waiting.get_mut(*next as usize))
            && let Some(chunk) = queue.front_mut()
        {
            if rows.append_from(chunk) {
                self.order.pop_front();
            }
            if chunk.lengths.is_empty() {
                queue.pop_front();
            }
        }
    }
}

impl Staged {
    /// Sends the rows that this partition has formatted, and saves the receivers of the elements that this root process has dealt.
    ///
    /// It also starts the recording of both, so it must run before the operators do.
    pub(super) fn flush_split_outputs(&mut self, net: &mut Net) {
        for (index, output) in self.schedule.split_outputs.iter().enumerate() {
            if index == net.scopes.receivers.len() {
                net.scopes.receivers.push((output.dealt, Vec::new()));
            }
            self.state.collectors[index].order.extend(net.scopes.receivers[index].1.drain(..));
            self.operators.visit(output.formatter, &mut |handle| {
                let Handle::Rows(rows) = handle else { return };
                for Chunk { mut text, lengths, with_header, .. } in rows.take_chunks() {
                    blocks::append_trailer(&mut text, &(lengths, with_header));
                    send_bytes(output.rows, self.gate.receivers(output.rows), &text, net);
                }
            });
        }
    }

    /// Appends the rows that a partition has sent on `channel`. Returns `None` if that channel has no such frames.
    pub(super) fn collect_rows(&mut self, channel: u16, part: u32, frame: &[u8]) -> Option<()> {
        let index = self.schedule.split_outputs.iter().position(|output| output.rows == channel)?;
        let (text, (lengths, with_header)) = blocks::split_trailer::<(VecDeque<u32>, Vec<u8>)>(frame)?;
        if lengths.iter().map(|length| *length as usize).sum::<usize>() != text.len() {
            return None;
        }
        let mut chunk = Chunk { text: text.to_vec(), start: 0, lengths, with_header };
        let (output, collector) = (&self.schedule.split_outputs[index], &mut self.state.collectors[index]);
        self.operators.visit(output.writer, &mut |handle| {
            let Handle::Rows(rows) = handle else { return };
            match output.dealt {
                Some(_) => collector.collect(part as usize, std::mem::take(&mut chunk), rows),
                None => while rows.append_from(&mut chunk) {},
            }
        });
        Some(())
    }
}
