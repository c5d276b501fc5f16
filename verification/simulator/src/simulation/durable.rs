//! Durable processes: they log what comes in, turn by turn, and compute their state again after a crash. Nobody else may
//! notice more than a pause, so that the program must do what it does without any fault.

use super::{Process, Simulation};
use crate::faults::FaultKind;
use crate::oracle::{Oracle, Violation};
use crate::random;
use crate::scenario::Fault;
use std::hash::{DefaultHasher, Hash, Hasher};
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;
use suki_runtime::client::rng::Rng;
use suki_runtime::host::{Host, Receiver};
use suki_runtime::rejoin::Storage;
use suki_runtime::wire::frame::Frame;
use suki_runtime::{Change, Sender};

/// Something that the next turn handles.
pub(super) enum Entry {
    /// A message.
    Received { channel: u16, sender: Sender, payload: Vec<u8> },
    /// A timer, with the random numbers from there on.
    Fired { timer: u16, numbers: Rng },
    /// Elements of logs are on disk.
    Persisted,
    /// A change of a `#[rejoin]` cluster.
    Observed { cluster: u16, change: Change<()> },
}

/// One turn on disk.
pub(super) struct Turn {
    entries: Vec<Entry>,
    /// What it has sent.
    said: u64,
}

/// A crash that waits for the next turn.
#[derive(Clone, Copy)]
pub(super) struct Strike {
    duration_us: u64,
    /// Whether the turn is on disk when it happens.
    is_logged: bool,
}

/// The hash of what a turn sends.
#[derive(Default)]
pub(super) struct Said(DefaultHasher);

impl Said {
    pub fn add(&mut self, receiver: Receiver, frame: &Frame<'_>) {
        match receiver {
            Receiver::Place(place) => (place.process, place.member, place.part).hash(&mut self.0),
            Receiver::Client(client) => client.number().hash(&mut self.0),
        }
        (frame.channel, frame.payload).hash(&mut self.0);
    }
}

impl Process {
    /// The entries so far were handled by a turn that is on disk now.
    pub fn log_turn(&mut self, said: &Said) {
        let entries = std::mem::take(&mut self.entries);
        self.turns.push(Turn { entries, said: said.0.finish() });
    }
}

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Notes what has happened to a process, if it is durable.
    #[inline]
    pub(super) fn note(&mut self, place: u32, entry: impl FnOnce() -> Entry) {
        if self.processes[place as usize].storage == Storage::Durable {
            self.processes[place as usize].entries.push(entry());
        }
    }

    /// Kills a process of a fault domain: now, or in the turn that it is about to take.
    pub(super) fn crash_durable(&mut self, fault: Fault) -> Result<(), Violation> {
        let places = &self.setting.topology.domains[fault.domain as usize].places;
        let place = places[fault.selector as usize / 2 % places.len()];
        self.record.fault_counts.count(FaultKind::Restart);
        let strike = Strike { duration_us: fault.duration_us, is_logged: fault.selector.is_multiple_of(2) };
        let process = &mut self.processes[place as usize];
        if process.is_due {
            process.strike = Some(strike);
            return Ok(());
        }
        self.come_back(place, strike)
    }

    /// Whether a crash undoes the turn that a process was about to take. What had arrived for it arrives again.
    pub(super) fn is_undone(&mut self, place: u32) -> Result<bool, Violation> {
        let process = &mut self.processes[place as usize];
        let Some(strike) = process.strike.take_if(|strike| !strike.is_logged) else { return Ok(false) };
        process.is_due = false;
        self.come_back(place, strike)?;
        self.schedule_turn(place);
        Ok(true)
    }

    /// A crash after a turn is on disk, and before the last of `count` messages has left. Returns how many have left, and how
    /// much later the others do.
    pub(super) fn is_interrupted(&mut self, place: u32, count: usize) -> Result<Option<(usize, u64)>, Violation> {
        let Some(strike) = self.processes[place as usize].strike.take() else { return Ok(None) };
        self.come_back(place, strike)?;
        Ok(Some((self.record.choices.below(count as u32 + 1) as usize, strike.duration_us)))
    }

    /// Replaces a process by one that computes its state again.
    fn come_back(&mut self, place: u32, strike: Strike) -> Result<(), Violation> {
        let topology = self.setting.topology;
        let numbers = random::numbers();
        let mut host = self.host(place, &suki_runtime::Recovered::default())?;
        let process = &mut self.processes[place as usize];
        let failed = |why: String| Violation::new(Oracle::Failed, format!("{}: {why}", topology.name(place)));
        for turn in &process.turns {
            repeat(&mut host, &turn.entries).map_err(failed)?;
            let mut said = Said::default();
            host.turn(|receiver, frame| said.add(receiver, &frame));
            host.take_records();
            if said.0.finish() != turn.said {
                return Err(failed("replay produced different output from the original run".into()));
            }
        }
        repeat(&mut host, &process.entries).map_err(failed)?;
        process.host = Some(host);
        process.paused_until_us = process.paused_until_us.max(self.now_us + strike.duration_us);
        random::go_on(numbers);
        let when = if strike.is_logged { "after its last turn" } else { "before its turn is on disk" };
        self.record.trace.push(self.now_us, || (topology.name(place), "crashes", when.to_string()));
        Ok(())
    }
}

/// Lets everything happen again that was logged.
pub(super) fn repeat(host: &mut Host, entries: &[Entry]) -> Result<(), String> {
    for entry in entries {
        match entry {
            Entry::Received { channel, sender, payload } => {
                host.receive(*channel, *sender, payload).map_err(|error| error.to_string())?;
            }
            Entry::Fired { timer, numbers } => {
                random::go_on(numbers.clone());
                host.fire(*timer);
            }
            Entry::Persisted => host.persisted(),
            Entry::Observed { cluster, change } => host.observe(*cluster, change),
        }
    }
    Ok(())
}
