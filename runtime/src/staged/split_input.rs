//! Files that partitions parse.
//!
//! The root process cuts the text into blocks of whole rows, and deals them to the partitions in turn. A partition parses a block, and
//! reports the times of its elements for each `window`. The root process, which is their clock, passes these through the watermark in
//! the order of the file, and answers with a [`Verdict`]. The same elements are therefore late as with one reader.
//!
//! A verdict precedes the announcement of its windows on the same channel. Both sides run at most [`BLOCKS_AHEAD_MAX`] blocks for each
//! partition ahead of the verdicts, which bounds their memory.
//!
//! While a migration drains it, the clock judges all blocks that it has dealt, and begins no window. Each row before the position of the
//! file is then late, or has a window.

use super::gate::{Marker, Verdict};
use super::schedule::{SplitInput, SplitWindow};
use super::sources::is_congested;
use super::steps::{Next, send, send_message, send_to};
use super::{Action, Staged, Windows, blocks, runs};
use crate::control::is_draining;
use crate::limits::{BLOCK_BYTES, BLOCKS_AHEAD_MAX};
use crate::{Net, answers};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Range;

/// The state of a process for all split inputs.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct SplitInputs {
    /// By input.
    files: Vec<Blocks>,
    /// At the clock, by `window`: its watermark, and the numbers of elements that wait at the partitions.
    pub windows: BTreeMap<u32, Windows<()>>,
    /// At a partition, by `window`: the number of blocks without a verdict.
    unjudged: BTreeMap<u32, usize>,
    /// By channel of late elements: the number of blocks whose elements have been delivered.
    late_blocks: BTreeMap<u16, usize>,
    /// At the clock: whether a migration runs the current turn.
    #[serde(skip)]
    pub is_draining: bool,
}

/// The progress of a root process in one file.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Blocks {
    dealt: usize,
    judged: usize,
    is_exhausted: bool,
}

impl SplitInputs {
    /// Creates the initial state. `is_own` returns whether this process runs the source with an index.
    pub fn new(inputs: &[SplitInput], is_own: impl Fn(usize) -> bool) -> Self {
        let windows = |side: fn(&SplitInput) -> usize| -> Vec<&SplitWindow> {
            inputs.iter().filter(|input| is_own(side(input))).flat_map(|input| &input.windows).collect()
        };
        let (at_clock, at_partition) = (windows(|it| it.cutter), windows(|it| it.parser));
        SplitInputs {
            files: vec![Blocks::default(); inputs.len()],
            windows: at_clock.iter().map(|it| (it.operator, Windows::new(it.size_ms, it.late_after_ms))).collect(),
            unjudged: at_partition.iter().map(|it| (it.operator, 0)).collect(),
            late_blocks: at_clock.iter().flat_map(|it| &it.late).map(|channel| (*channel, 0)).collect(),
            is_draining: false,
        }
    }

    pub fn begin_turn(&mut self) {
        self.is_draining = !self.windows.is_empty() && answers::io(|| vec![u8::from(is_draining())]) == [1];
    }

    /// Returns whether this root process has dealt a block that it has not judged.
    #[cfg(feature = "durable")]
    pub fn has_blocks_in_flight(&self) -> bool {
        self.files.iter().any(|file| file.judged < file.dealt)
    }
}

/// Small blocks give a simulation more schedules.
fn block_size(offset: u64) -> usize {
    if answers::is_simulated() { 1 + offset as usize / 8 } else { BLOCK_BYTES }
}

impl Staged {
    /// Does the work of one turn for all split inputs. Returns whether one has to wait for a slow peer.
    pub(super) fn read_split_files(&mut self, net: &mut Net) -> bool {
        let (inputs, mut is_held) = (self.split_inputs.clone(), false);
        for (index, input) in inputs.iter().enumerate() {
            let mut has_progressed = !self.state.ended[input.parser] && self.parse_block(input, net);
            if !self.state.ended[input.cutter] {
                while self.is_wanted(input.cutter) && self.judge_block(index, input, net) {
                    has_progressed = true;
                    self.advance_all(net);
                }
                is_held |= !self.deal_blocks(index, input, net);
                let Blocks { dealt, judged, is_exhausted } = self.state.split_inputs.files[index];
                self.state.ended[input.cutter] = is_exhausted && judged == dealt;
                has_progressed |= self.state.ended[input.cutter];
            }
            if has_progressed {
                self.advance_all(net);
                net.again();
            }
        }
        is_held
    }

    /// Sends up to one block to each partition. Returns false if a slow peer prevents that.
    fn deal_blocks(&mut self, index: usize, input: &SplitInput, net: &mut Net) -> bool {
        let (parts, operator) = (self.gate.receivers(input.blocks).len(), self.schedule.files[input.cutter].operator);
        for _ in 0..parts {
            let Blocks { dealt, judged, is_exhausted } = self.state.split_inputs.files[index];
            if is_exhausted || dealt - judged >= blocks_ahead_max() * parts {
                return true;
            }
            if is_congested(net) {
                return false;
            }
            let block = blocks::cut(block_size, || _ = self.operators.perform(Action::Read { operator }, net));
            if block.is_empty() {
                self.state.split_inputs.files[index].is_exhausted = true;
                send(&self.gate, &[input.blocks], Marker::End, net);
            } else {
                self.state.split_inputs.files[index].dealt += 1;
                send_message(input.blocks, self.gate.receivers(input.blocks)[dealt % parts], &block, net);
            }
        }
        net.again();
        true
    }

    /// Parses the next block, and reports its times. Returns whether there was one, or the file has ended.
    fn parse_block(&mut self, input: &SplitInput, net: &mut Net) -> bool {
        let unjudged = input.windows.iter().map(|it| self.state.split_inputs.unjudged[&it.operator]).max().unwrap_or(0);
        if unjudged >= blocks_ahead_max() {
            return false;
        }
        let link = &mut self.state.links[self.gate.links_of_channel(input.blocks).start];
        let Some(block) = link.next_message() else {
            self.state.ended[input.parser] = link.marker.is_some() && unjudged == 0;
            return self.state.ended[input.parser];
        };
        let operator = self.schedule.files[input.parser].operator;
        let rows = blocks::parse(block, || self.perform(Action::Read { operator }, net));
        self.state.progress.rows += rows as u64;
        let (mut times, mut report) = (Vec::new(), Vec::new());
        for SplitWindow { operator, .. } in &input.windows {
            times.extend(self.with_watermark(*operator, |it, _| std::mem::take(&mut it.unreported_ms)));
            self.state.split_inputs.unjudged.entry(*operator).and_modify(|count| *count += 1);
        }
        blocks::append_trailer(&mut report, &times);
        send_message(input.reports, self.gate.receivers(input.reports)[0], &report, net);
        true
    }

    /// Passes the times of the next block through the watermarks, and sends the verdicts. Returns whether its report has arrived.
    fn judge_block(&mut self, index: usize, input: &SplitInput, net: &mut Net) -> bool {
        let (links, state) = (self.gate.links_of_channel(input.reports), &mut self.state.split_inputs);
        let link = links.start + state.files[index].judged % links.len();
        let Some(report) = self.state.links[link].next_message() else { return false };
        let Some((_, times)) = blocks::split_trailer::<Vec<Vec<u64>>>(&report) else {
            net.fail(format!("cannot decode `{}`", self.plan.channels[usize::from(input.reports)].name));
            return false;
        };
        state.files[index].judged += 1;
        let partition = self.plan.place(self.gate.sender(link).1);
        for (SplitWindow { operator, scope, .. }, times) in input.windows.iter().zip(times) {
            let Some(windows) = state.windows.get_mut(operator) else { continue };
            let late = (0..times.len()).filter(|at| windows.offer(times[*at], ()).is_some()).collect();
            let (clock, block) = (&self.state.positions[*scope].clock, state.files[index].judged);
            let open = clock.open.filter(|_| clock.has_admitted());
            let verdict = Marker::Verdict(Verdict { operator: *operator, block, count: times.len(), late, open });
            for channel in &self.schedule.scopes[*scope].control {
                if let Some(to) = self.gate.receivers(*channel).iter().find(|to| self.plan.place(**to) == partition) {
                    send_to(*channel, &[*to], &verdict, net);
                }
            }
        }
        true
    }

    /// Applies a verdict that has arrived in place of the announcement of a window, and continues to wait for that.
    pub(super) fn apply_verdict(&mut self, epoch: usize, verdict: &Verdict, net: &mut Net) -> Next {
        let operator = verdict.operator;
        self.with_watermark(operator, |watermark, _| watermark.verdict.clone_from(verdict));
        self.perform(Action::Judge { operator }, net);
        self.state.split_inputs.unjudged.entry(operator).and_modify(|count| *count = count.saturating_sub(1));
        for window in self.split_inputs.iter().flat_map(|it| &it.windows).filter(|it| it.operator == operator) {
            send(&self.gate, &window.late, Marker::Complete, net);
        }
        if let Some(window) = verdict.open {
            self.perform(Action::Admit { operator, window }, net);
        }
        self.gate.links_on(&self.schedule.scopes[epoch].control).for_each(|link| self.state.links[link].marker = None);
        self.deliver(epoch, net);
        net.again();
        Next::Jump(0)
    }

    /// Admits the elements that wait at this partition for the window that starts at `start_ms`.
    pub(super) fn admit_split(&mut self, epoch: usize, start_ms: u64, net: &mut Net) {
        for input in self.split_inputs.clone().iter() {
            let is_here = runs(self.plan, self.me, self.schedule.files[input.parser].role);
            for SplitWindow { operator, size_ms, .. } in input.windows.iter().filter(|it| is_here && it.scope == epoch)
            {
                self.perform(Action::Admit { operator: *operator, window: start_ms / size_ms }, net);
            }
        }
    }

    /// Delivers the elements of channels outside scopes. The late elements of a split file follow the order of their blocks.
    pub(super) fn deliver_outer(&mut self, net: &mut Net) {
        for index in 0..self.schedule.outer.len() {
            let channel = self.schedule.outer[index].channel;
            let links = self.gate.links_of_channel(channel);
            if self.deliver_late(channel, &links, net) {
                self.deliver_links(links, net);
            }
        }
    }

    /// Delivers the late elements of consecutive blocks. Returns false while the next block is incomplete.
    fn deliver_late(&mut self, channel: u16, links: &Range<usize>, net: &mut Net) -> bool {
        while let Some(block) = self.state.split_inputs.late_blocks.get(&channel).copied() {
            let link = links.start + block % links.len();
            self.deliver_links(link..link + 1, net);
            if self.state.links[link].marker.take_if(|marker| *marker == Marker::Complete).is_none() {
                return self.state.links[link].marker.is_some();
            }
            self.state.split_inputs.late_blocks.insert(channel, block + 1);
        }
        true
    }
}

/// A simulation has few blocks, and must reach the limit.
fn blocks_ahead_max() -> usize {
    if answers::is_simulated() { 2 } else { BLOCKS_AHEAD_MAX }
}
