//! Files whose rows partitions format.
//!
//! Partitions send their rows as text, and the root process appends them to its one file, so all parts are committed together. If it has
//! dealt the elements itself, it records the receiver of each, and takes the rows in that order.

use super::gate::Gate;
use super::schedule::SplitOutput;
use super::sink::Chunk;
use super::steps::send_bytes;
use super::{Handle, Operators, Rows, blocks};
use crate::Net;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// The state of a root process for one split output.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Collector {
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

/// The state of a process for all split outputs.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SplitOutputs(Vec<Collector>);

impl SplitOutputs {
    pub fn new(outputs: &[SplitOutput]) -> Self {
        Self(vec![Collector::default(); outputs.len()])
    }

    /// Sends the rows that this partition has formatted, and saves the receivers of the elements that this root process has dealt.
    ///
    /// It also starts the recording of both, so it must run before the operators do.
    pub fn flush(&mut self, outputs: &[SplitOutput], operators: &mut dyn Operators, gate: &Gate, net: &mut Net) {
        for (index, output) in outputs.iter().enumerate() {
            if index == net.scopes.receivers.len() {
                net.scopes.receivers.push((output.dealt, Vec::new()));
            }
            self.0[index].order.extend(net.scopes.receivers[index].1.drain(..));
            operators.visit(output.formatter, &mut |handle| {
                let Handle::Rows(rows) = handle else { return };
                for Chunk { mut text, lengths, with_header, .. } in rows.take_chunks() {
                    blocks::append_trailer(&mut text, &(lengths, with_header));
                    send_bytes(output.rows, gate.receivers(output.rows), &text, net);
                }
            });
        }
    }

    /// Appends the rows that a partition has sent on `channel`. Returns `None` if that channel has no such frames.
    pub fn collect(
        &mut self,
        outputs: &[SplitOutput],
        operators: &mut dyn Operators,
        channel: u16,
        part: u32,
        frame: &[u8],
    ) -> Option<()> {
        let index = outputs.iter().position(|output| output.rows == channel)?;
        let (text, (lengths, with_header)) = blocks::split_trailer::<(VecDeque<u32>, Vec<u8>)>(frame)?;
        if lengths.iter().map(|length| *length as usize).sum::<usize>() != text.len() {
            return None;
        }
        let mut chunk = Chunk { text: text.to_vec(), start: 0, lengths, with_header };
        let (output, collector) = (&outputs[index], &mut self.0[index]);
        operators.visit(output.writer, &mut |handle| {
            let Handle::Rows(rows) = handle else { return };
            match output.dealt {
                Some(_) => collector.collect(part as usize, std::mem::take(&mut chunk), rows),
                None => while rows.append_from(&mut chunk) {},
            }
        });
        Some(())
    }
}
