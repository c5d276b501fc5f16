//! A run as a list of actions, from which shrinking removes those that a violation does not need.
//!
//! Removing one [choice](crate::choices) gives all later choices another meaning, so a rare interleaving seldom survives it. An action
//! instead names its subject and its time. If a request is removed, only the messages that it has caused disappear, and everything else
//! happens as before. A message or timer event that is removed is delayed beyond the end of the script, which the network may do anyway.
//! This is delta debugging over external and internal events, as in DEMi (Scott et al., NSDI 2016).

use crate::event_queue::Event;
use crate::limits::{SCRIPT_RUNS_MAX, SCRIPT_STEPS_MAX};
use crate::network::Message;
use crate::oracle::Oracle;
use rustc_hash::{FxHashMap, FxHashSet};
use std::rc::Rc;
use suki_runtime::client::workload::key_of;

/// Something that the scheduler, a client or a fault does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// The fault at this position of the scenario begins.
    Fault(u32),
    /// A client sends the request with this number.
    Request { client: u32, number: u64 },
    /// A client repeats its overdue requests.
    Retry(u32),
    /// A timer fires.
    Fire { place: u32, timer: u16 },
    /// A process takes a turn.
    Turn(u32),
    /// A message arrives.
    Deliver(MessageId),
    /// A consequence of another action, such as a restart. It cannot be removed by itself.
    Consequence(Event),
}

/// Identifies a message across runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageId {
    pub channel: u16,
    pub from: u32,
    pub to: u32,
    pub sent_us: u64,
    /// A hash of the channel, both ends and the payload.
    pub content: u64,
}

impl MessageId {
    pub fn of(Message { channel, from, to, sent_us, payload, .. }: &Message) -> Self {
        let content = key_of(&(channel, from, to, payload));
        MessageId { channel: *channel, from: *from, to: *to, sent_us: *sent_us, content }
    }
}

/// The actions of a run so far, each with its time and the number of choices before it.
pub type Recording = Vec<(u64, usize, Action)>;

/// An action with its time and its choices.
#[derive(Debug)]
pub struct Step {
    pub at_us: u64,
    pub action: Action,
    pub choices: Vec<u32>,
}

/// The behavior of a run after the last step of its script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The run stops, because the violation has happened by then.
    Stop,
    /// Everything that was delayed happens, and the run continues without faults until the final checks.
    Settle,
}

impl Ending {
    /// Returns the ending that shows a violation of `oracle`. Returns `None` if the check injects its own faults or clients.
    pub fn of(oracle: Oracle) -> Option<Ending> {
        match oracle {
            Oracle::Wrong | Oracle::Duplicated | Oracle::Linearizable | Oracle::Invariant => Some(Ending::Stop),
            Oracle::Fact | Oracle::Failed | Oracle::Panic => Some(Ending::Stop),
            Oracle::Lost | Oracle::Settled | Oracle::Atomic | Oracle::Converged => Some(Ending::Settle),
            Oracle::Stalled | Oracle::Retained | Oracle::Ready | Oracle::Time | Oracle::Unknown => None,
        }
    }
}

/// A recorded run.
#[derive(Debug)]
pub struct Script {
    /// The choices before the first action, which determine the scenario.
    pub setup: Vec<u32>,
    /// All actions but the consequences.
    pub steps: Vec<Step>,
    /// The choices of each consequence, by its time.
    pub consequences: FxHashMap<(u64, Event), Vec<u32>>,
    /// The contents of the messages that it delivers.
    pub contents: FxHashSet<u64>,
    /// The time of the last action.
    pub end_us: u64,
    pub ending: Ending,
}

impl Script {
    /// Divides the `choices` of a run among its actions.
    pub fn new(recording: &Recording, choices: &[u32], ending: Ending) -> Self {
        let start = |position: usize| recording.get(position).map_or(choices.len(), |(_, start, _)| *start);
        let (mut steps, mut consequences, mut contents) = (Vec::new(), FxHashMap::default(), FxHashSet::default());
        for (position, (at_us, _, action)) in recording.iter().copied().enumerate() {
            let choices = choices[start(position)..start(position + 1)].to_vec();
            match action {
                Action::Consequence(event) => drop(consequences.insert((at_us, event), choices)),
                _ => steps.push(Step { at_us, action, choices }),
            }
            if let Action::Deliver(message) = action {
                contents.insert(message.content);
            }
        }
        let end_us = recording.last().map_or(0, |(at_us, ..)| *at_us);
        Script { setup: choices[..start(0)].to_vec(), steps, consequences, contents, end_us, ending }
    }
}

/// Some steps of a script, to be replayed.
#[derive(Clone, Debug)]
pub struct Replay {
    pub script: Rc<Script>,
    /// The positions of the steps, in ascending order.
    pub kept: Vec<usize>,
}

/// The kinds of actions in the order in which they are removed. Without a fault or request, its many messages disappear too.
const PASSES: [fn(&Action) -> bool; 4] = [
    |action| matches!(action, Action::Request { .. }),
    |action| matches!(action, Action::Fault(_)),
    |action| matches!(action, Action::Fire { .. } | Action::Retry(_)),
    |action| matches!(action, Action::Deliver(_) | Action::Turn(_)),
];

struct Search<F> {
    /// The steps that the smallest failing replay has performed.
    best: Rc<Script>,
    /// That replay.
    replay: Option<Replay>,
    attempt: F,
    runs: usize,
    cost: u64,
}

/// Returns the smallest replay found that fails, or `None` if not even the whole script does.
///
/// `attempt` runs a replay. It returns the number of events, and the script of that run if it fails in the same way.
pub fn shrink(script: Script, attempt: impl FnMut(Replay) -> (u64, Option<Script>)) -> Option<Replay> {
    let mut search = Search { best: Rc::new(script), replay: None, attempt, runs: 0, cost: 0 };
    if !search.try_with((0..search.best.steps.len()).collect()) {
        return None;
    }
    loop {
        let before = search.best.steps.len();
        search.truncate();
        PASSES.into_iter().for_each(|is_selected| search.remove(is_selected));
        if search.best.steps.len() == before || search.is_spent() {
            return search.replay;
        }
    }
}

impl<F: FnMut(Replay) -> (u64, Option<Script>)> Search<F> {
    fn is_spent(&self) -> bool {
        self.runs >= SCRIPT_RUNS_MAX || self.cost >= SCRIPT_STEPS_MAX
    }

    /// Replays some steps of the best script, and keeps the run if it fails and is the first or a shorter one.
    fn try_with(&mut self, kept: Vec<usize>) -> bool {
        let (replay, count) = (Replay { script: self.best.clone(), kept }, self.best.steps.len());
        let (events, failing) = (self.attempt)(replay.clone());
        (self.runs, self.cost) = (self.runs + 1, self.cost + events.max(replay.kept.len() as u64));
        let Some(script) = failing.filter(|it| self.replay.is_none() || it.steps.len() < count) else { return false };
        (self.best, self.replay) = (Rc::new(script), Some(replay));
        true
    }

    /// Finds the shortest prefix that fails, by bisection.
    fn truncate(&mut self) {
        let mut low = 0;
        while low < self.best.steps.len() && !self.is_spent() {
            let middle = low.midpoint(self.best.steps.len());
            if !self.try_with((0..middle).collect()) {
                low = middle + 1;
            }
        }
    }

    /// Removes ever shorter ranges of the selected actions. It begins at the end, because a removal changes only later steps.
    fn remove(&mut self, is_selected: fn(&Action) -> bool) {
        let selected = |script: &Script| -> Vec<usize> {
            (0..script.steps.len()).filter(|at| is_selected(&script.steps[*at].action)).collect()
        };
        let mut positions = selected(&self.best);
        let mut length = positions.len();
        while length > 0 {
            let mut end = positions.len();
            while end > 0 && !self.is_spent() {
                let start = end.saturating_sub(length);
                let is_kept = |at: &usize| positions[start..end].binary_search(at).is_err();
                if self.try_with((0..self.best.steps.len()).filter(is_kept).collect()) {
                    positions = selected(&self.best);
                }
                end = start.min(positions.len());
            }
            length = (length / 2).min(positions.len());
        }
    }
}
