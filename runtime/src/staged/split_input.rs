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

use super::gate::{Gate, Link, Marker, Verdict};
use super::schedule::{Schedule, SplitInput, SplitWindow};
use super::sources::is_congested;
use super::steps::{send, send_message, send_to};
use super::{Action, Handle, Operators, Position, Watermark, Windows, blocks, runs};
use crate::guard::is_draining;
#[cfg(feature = "durable")]
use crate::keep::{KeepError, Parts};
use crate::limits::{BLOCK_BYTES, BLOCKS_AHEAD_MAX};
use crate::{Net, answers};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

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
    pub late_blocks: BTreeMap<u16, usize>,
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

    /// Returns whether this root process has judged all blocks of a file.
    pub fn is_judged(&self, index: usize) -> bool {
        let Blocks { dealt, judged, is_exhausted } = self.files[index];
        is_exhausted && judged == dealt
    }

    /// Saves or migrates the watermarks at the clock, after the operators have announced their streams.
    #[cfg(feature = "durable")]
    pub fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        for (operator, stream) in std::mem::take(&mut parts.split_windows) {
            self.windows.get_mut(&operator).map_or(Ok(()), |windows| windows.keep_at_clock(stream, parts))?;
        }
        if self.has_blocks_in_flight() { parts.save_blocks_in_flight() } else { Ok(()) }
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

/// The two sides of the protocol, with the parts of a process that they use.
pub(super) struct SplitFiles<'a> {
    pub state: &'a mut SplitInputs,
    pub links: &'a mut [Link],
    pub operators: &'a mut dyn Operators,
    pub gate: &'a Gate,
    pub schedule: &'a Schedule,
    pub positions: &'a [Position],
}

impl SplitFiles<'_> {
    fn perform(&mut self, action: Action, net: &mut Net) -> usize {
        let rows = self.operators.perform(action, net);
        self.operators.turn(net);
        rows
    }

    fn with_watermark(&mut self, operator: u32, mut action: impl FnMut(&mut Watermark)) {
        self.operators.visit(operator, &mut |handle| {
            if let Handle::Window(watermark, _) = handle {
                action(watermark);
            }
        });
    }

    /// Sends up to one block to each partition. Returns false if a slow peer prevents that.
    pub fn deal_blocks(&mut self, index: usize, input: &SplitInput, net: &mut Net) -> bool {
        let (parts, operator) = (self.gate.receivers(input.blocks).len(), self.schedule.files[input.cutter].operator);
        for _ in 0..parts {
            let Blocks { dealt, judged, is_exhausted } = self.state.files[index];
            if is_exhausted || dealt - judged >= blocks_ahead_max() * parts {
                return true;
            }
            if is_congested(net) {
                return false;
            }
            let block = blocks::cut(block_size, || _ = self.operators.perform(Action::Read { operator }, net));
            if block.is_empty() {
                self.state.files[index].is_exhausted = true;
                send(self.gate, &[input.blocks], Marker::End, net);
            } else {
                self.state.files[index].dealt += 1;
                send_message(input.blocks, self.gate.receivers(input.blocks)[dealt % parts], &block, net);
            }
        }
        net.again();
        true
    }

    fn unjudged(&self, input: &SplitInput) -> usize {
        input.windows.iter().map(|it| self.state.unjudged[&it.operator]).max().unwrap_or(0)
    }

    /// Returns whether this partition has the verdicts on all of its blocks of a file.
    pub fn is_parsed(&self, input: &SplitInput) -> bool {
        self.links[self.gate.links_of_channel(input.blocks).start].marker.is_some() && self.unjudged(input) == 0
    }

    /// Parses the next block, if there is one, and reports its times. Returns the number of its rows.
    pub fn parse_block(&mut self, input: &SplitInput, net: &mut Net) -> Option<usize> {
        if self.unjudged(input) >= blocks_ahead_max() {
            return None;
        }
        let block = self.links[self.gate.links_of_channel(input.blocks).start].next_message()?;
        let operator = self.schedule.files[input.parser].operator;
        let rows = blocks::parse(block, || self.perform(Action::Read { operator }, net));
        let (mut times, mut report) = (Vec::new(), Vec::new());
        for SplitWindow { operator, .. } in &input.windows {
            self.with_watermark(*operator, |it| times.push(std::mem::take(&mut it.unreported_ms)));
            self.state.unjudged.entry(*operator).and_modify(|count| *count += 1);
        }
        blocks::append_trailer(&mut report, &times);
        send_message(input.reports, self.gate.receivers(input.reports)[0], &report, net);
        Some(rows)
    }

    /// Passes the times of the next block through the watermarks, and sends the verdicts. Returns whether its report has arrived.
    pub fn judge_block(&mut self, index: usize, input: &SplitInput, net: &mut Net) -> bool {
        let (links, state) = (self.gate.links_of_channel(input.reports), &mut *self.state);
        let link = links.start + state.files[index].judged % links.len();
        let Some(report) = self.links[link].next_message() else { return false };
        let Some((_, times)) = blocks::split_trailer::<Vec<Vec<u64>>>(&report) else {
            net.fail(format!("cannot decode `{}`", net.cx.plan.channels[usize::from(input.reports)].name));
            return false;
        };
        state.files[index].judged += 1;
        let partition = net.cx.plan.place(self.gate.sender(link).1);
        for (SplitWindow { operator, scope, .. }, times) in input.windows.iter().zip(times) {
            let Some(windows) = state.windows.get_mut(operator) else { continue };
            let late = (0..times.len()).filter(|at| windows.offer(times[*at], ()).is_some()).collect();
            let (clock, block) = (&self.positions[*scope].clock, state.files[index].judged);
            let open = clock.open.filter(|_| clock.has_admitted());
            let verdict = Marker::Verdict(Verdict { operator: *operator, block, count: times.len(), late, open });
            for channel in &self.schedule.scopes[*scope].control {
                if let Some(to) = self.gate.receivers(*channel).iter().find(|to| net.cx.plan.place(**to) == partition) {
                    send_to(*channel, &[*to], &verdict, net);
                }
            }
        }
        true
    }

    /// Applies a verdict that has arrived in place of the announcement of a window.
    pub fn apply_verdict(&mut self, epoch: usize, verdict: &Verdict, net: &mut Net) {
        let operator = verdict.operator;
        self.with_watermark(operator, |watermark| watermark.verdict.clone_from(verdict));
        self.perform(Action::Judge { operator }, net);
        self.state.unjudged.entry(operator).and_modify(|count| *count = count.saturating_sub(1));
        for window in self.schedule.split_inputs.iter().flat_map(|it| &it.windows).filter(|it| it.operator == operator)
        {
            send(self.gate, &window.late, Marker::Complete, net);
        }
        if let Some(window) = verdict.open {
            self.perform(Action::Admit { operator, window }, net);
        }
        self.gate.links_on(&self.schedule.scopes[epoch].control).for_each(|link| self.links[link].marker = None);
        net.again();
    }

    /// Admits the elements that wait at this partition for the window that starts at `start_ms`.
    pub fn admit(&mut self, epoch: usize, start_ms: u64, net: &mut Net) {
        for input in &self.schedule.split_inputs {
            let is_here = runs(net.cx.plan, net.cx.me, self.schedule.files[input.parser].role);
            for SplitWindow { operator, size_ms, .. } in input.windows.iter().filter(|it| is_here && it.scope == epoch)
            {
                self.perform(Action::Admit { operator: *operator, window: start_ms / size_ms }, net);
            }
        }
    }
}

/// A simulation has few blocks, and must reach the limit.
fn blocks_ahead_max() -> usize {
    if answers::is_simulated() { 2 } else { BLOCKS_AHEAD_MAX }
}
