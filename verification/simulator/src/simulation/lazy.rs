//! Lazy processes: they log the elements of logged channels, and a crash cuts off a part of what is not synced.

use super::Simulation;

use crate::event_queue::Event;
use crate::limits::LAZY_SYNC_US;
use crate::network::Message;
use crate::oracle::{Oracle, Violation};
use std::collections::VecDeque;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;
use suki_runtime::host::Host;
use suki_runtime::{Incarnation, Sender};

/// The channel, the sender and the payload of a logged element.
type Entry = (u16, Sender, Vec<u8>);

/// The log of a lazy process.
#[derive(Default)]
pub(super) struct LazyLog {
    /// The logged elements of the next turn.
    pub received: Vec<Entry>,
    /// The turns that had logged elements, and the first one.
    turns: Vec<(Incarnation, Vec<Entry>)>,
    /// The number of turns that are on disk.
    synced: usize,
    /// The number of turns that are on disk or being synced.
    requested: usize,
    /// Whether a periodic sync is in the event queue.
    is_flush_due: bool,
    /// The outputs that wait for the disk, each with the number of turns that it waits for.
    held: VecDeque<(usize, Output)>,
    /// Whether the process has dropped output in a replay.
    pub has_replayed: bool,
}

/// An output that waits for the disk.
pub(super) enum Output {
    Message(Message),
    Ready(u64),
}

impl LazyLog {
    /// Logs a turn, if it has elements or is the first.
    pub fn log_turn(&mut self, incarnation: Incarnation) {
        let entries = std::mem::take(&mut self.received);
        if !entries.is_empty() || self.turns.is_empty() {
            self.turns.push((incarnation, entries));
        }
    }

    pub fn hold(&mut self, output: Output) {
        self.held.push_back((self.turns.len(), output));
    }

    /// Crashes the process. `kept` chooses how many of the unsynced turns have reached the disk. Returns the number of lost ones.
    pub fn crash(&mut self, kept: impl FnOnce(usize) -> usize) -> usize {
        let mut turns = std::mem::take(&mut self.turns);
        let before = turns.len();
        turns.truncate(self.synced + kept(before - self.synced));
        let count = turns.len();
        *self = LazyLog { turns, synced: count, requested: count, ..LazyLog::default() };
        before - count
    }
}

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Replays the log of a lazy process that starts, and drops all output.
    pub(super) fn replay_lazily(&mut self, place: u32, host: &mut Host) -> Result<(), Violation> {
        let (incarnation, name) = (self.incarnation(place), self.setting.topology.name(place));
        let log = &mut self.processes[place as usize].lazy;
        crate::open_order::begin_turn(None);
        for (incarnation, entries) in &log.turns {
            host.set_incarnation(*incarnation);
            for (channel, sender, payload) in entries {
                host.receive(*channel, *sender, payload)
                    .map_err(|why| Violation::new(Oracle::Failed, format!("{name}: {why}")))?;
            }
            host.turn(|_, _| {});
        }
        log.has_replayed = !log.turns.is_empty();
        host.take_ready();
        host.end_replay(incarnation);
        Ok(())
    }

    /// Ends the turn of a lazy process: syncs at once if an output waits for that, otherwise later.
    pub(super) fn end_lazy_turn(&mut self, place: u32, epoch: u32) -> Result<(), Violation> {
        let log = &mut self.processes[place as usize].lazy;
        if let Some(turns) = log.held.back().map(|(turns, _)| *turns).filter(|turns| *turns > log.requested) {
            log.requested = turns;
            let sync_us = u64::from(self.record.choices.below(self.scenario.sync_us + 1));
            self.event_queue.push(self.now_us + sync_us, Event::LazySync { place, epoch, turns: Some(turns as u32) });
        } else if log.turns.len() > log.requested && !std::mem::replace(&mut log.is_flush_due, true) {
            self.event_queue.push(self.now_us + LAZY_SYNC_US, Event::LazySync { place, epoch, turns: None });
        }
        self.release_synced(place)
    }

    /// Marks the first `turns` of a log as synced, or all for a periodic sync.
    pub(super) fn lazy_synced(&mut self, place: u32, epoch: u32, turns: Option<u32>) -> Result<(), Violation> {
        let process = &mut self.processes[place as usize];
        if process.epoch != epoch {
            return Ok(());
        }
        let log = &mut process.lazy;
        log.is_flush_due &= turns.is_some();
        let turns = turns.map_or(log.turns.len(), |turns| turns as usize);
        if turns > log.synced {
            (log.synced, log.requested) = (turns, log.requested.max(turns));
            let topology = self.setting.topology;
            self.record.trace.push(self.now_us, || (topology.name(place), "syncs", format!("{turns} turns")));
        }
        self.release_synced(place)
    }

    fn release_synced(&mut self, place: u32) -> Result<(), Violation> {
        loop {
            let log = &mut self.processes[place as usize].lazy;
            let is_synced = log.held.front().is_some_and(|(turns, _)| *turns <= log.synced);
            match is_synced.then(|| log.held.pop_front()).flatten() {
                Some((_, Output::Ready(version))) => self.report_ready(place, version),
                Some((_, Output::Message(message))) if self.route(place, message.to) == Some(message.to) => {
                    self.emit(message)?
                }
                Some(_) => {}
                None => return Ok(()),
            }
        }
    }
}
