//! The clients of a random schedule, which pipeline their requests, follow redirects and retry.

use super::Coverage;
use super::script::Action;
use crate::{Bounds, Choices, Event, InterpretError, Seeded, Store, Value};
use std::collections::VecDeque;
use std::rc::Rc;

/// The most requests of one schedule.
const REQUESTS_MAX: usize = 12;
/// The most requests that are first sent in one round.
const BURST_MAX: usize = 6;
/// The most attempts of one request.
const ATTEMPTS_MAX: u64 = 8;

/// One attempt of a request, with the arguments of a `drive` clause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Attempt {
    /// The seed of the schedule, from which the values of its requests follow.
    pub seed: u64,
    /// The number of the request among those of all clients.
    pub i: u64,
    /// The number below which all requests of this client have been answered.
    pub acked: u64,
    /// The number of earlier attempts.
    pub attempt: u64,
    /// The member that the client asks, modulo the size of its cluster.
    pub target: u32,
}

/// The meaning of an output for its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reply {
    /// It answers the request with this number.
    Answer(u64),
    /// It redirects the request with this number to a member.
    Redirect(u64, u32),
}

/// The requests of a program's clients, and the meaning of its replies.
pub trait Workload {
    /// Returns the input and the element of an attempt, and whether its client waits for an answer.
    ///
    /// # Errors
    /// Fails if a closure of the workload does.
    fn request(&mut self, attempt: &Attempt) -> Result<((String, Value), bool), InterpretError>;

    /// Classifies an element of the output `port`, for a client with these unanswered requests.
    fn reply(&mut self, port: &str, element: Value, waiting: &[Attempt]) -> Option<Reply>;

    /// Returns whether clients send an unanswered request again.
    fn retries(&self) -> bool;
}

/// An unanswered request.
struct Waiting {
    client: u32,
    last: Attempt,
    /// The round in which it is sent again, and the member that then gets it.
    again: Option<(usize, u32)>,
}

/// All clients of one schedule.
pub(super) struct Clients<'a> {
    bounds: &'a Bounds,
    workload: Option<&'a mut dyn Workload>,
    coverage: &'a mut Coverage,
    seed: u64,
    /// The round and the client of each request that has not been sent.
    unsent: VecDeque<(usize, u32)>,
    /// The number of requests that each client has sent.
    sent: Vec<usize>,
    targets: Vec<u32>,
    waiting: Vec<Waiting>,
    /// The rounds before the first retry.
    patience: usize,
    has_answer: bool,
}

impl<'a> Clients<'a> {
    pub fn new(
        bounds: &'a Bounds,
        workload: Option<&'a mut dyn Workload>,
        seed: u64,
        coverage: &'a mut Coverage,
    ) -> Self {
        let (mut random, count) = (Seeded::new(seed), bounds.inputs.len());
        let mut senders: Vec<u32> = if workload.is_some() && count > 0 {
            let active = 1 + random.choose(count);
            (0..2 + random.choose(REQUESTS_MAX - 1)).map(|_| random.choose(active) as u32).collect()
        } else {
            (0..).zip(&bounds.inputs).flat_map(|(client, inputs)| inputs.iter().map(move |_| client)).collect()
        };
        let (mut unsent, mut round) = (VecDeque::new(), random.choose(2));
        let (burst_max, gap_max) = ([2, BURST_MAX, BURST_MAX][random.choose(3)], [1, 1, 3, 8][random.choose(4)]);
        while !senders.is_empty() {
            for _ in 0..senders.len().min(1 + random.choose(burst_max)) {
                unsent.push_back((round, senders.swap_remove(random.choose(senders.len()))));
            }
            round += 1 + random.choose(gap_max);
        }
        let targets = (0..count).map(|_| u32::from(random.choose(4) == 0)).collect();
        let (sent, waiting, patience) = (vec![0; count], Vec::new(), 1 + random.choose(4));
        Clients { bounds, workload, coverage, seed, unsent, sent, targets, waiting, patience, has_answer: false }
    }

    /// Draws the round of one of the requests.
    pub(crate) fn busy_round(&self, random: &mut Seeded) -> usize {
        self.unsent.get(random.choose(self.unsent.len())).map_or(0, |(round, _)| *round)
    }

    pub(crate) fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }

    pub(crate) fn is_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    fn overdue(&self, round: usize) -> Option<usize> {
        self.waiting
            .iter()
            .position(|it| it.again.is_some_and(|(due, _)| due <= round) && it.last.attempt + 1 < ATTEMPTS_MAX)
    }

    /// Returns whether a client has something to send in this round.
    pub fn is_due(&self, round: usize) -> bool {
        self.unsent.front().is_some_and(|(due, _)| *due <= round) || self.overdue(round).is_some()
    }

    /// Returns the next request or retry, if one [is due](Self::is_due).
    pub fn send(&mut self, round: usize) -> Result<Option<Action>, InterpretError> {
        let (client, i, attempt) = if let Some(at) = self.overdue(round) {
            let Waiting { client, last, again } = self.waiting.remove(at);
            self.targets[client as usize] = again.map_or(0, |(_, target)| target);
            self.coverage.retries += 1;
            (client, last.i, last.attempt + 1)
        } else {
            let Some((_, client)) = self.unsent.pop_front() else { return Ok(None) };
            self.sent[client as usize] += 1;
            self.coverage.requests += 1;
            (client, self.sent.iter().sum::<usize>() as u64 - 1, 0)
        };
        let Some(workload) = &mut self.workload else {
            let input = &self.bounds.inputs[client as usize][self.sent[client as usize] - 1];
            return Ok(Some(Action::Send(client, Rc::new(input.clone()))));
        };
        let acked = self.waiting.iter().filter(|it| it.client == client).map(|it| it.last.i).fold(i, u64::min);
        let last = Attempt { seed: self.seed, i, acked, attempt, target: self.targets[client as usize] };
        let (input, is_awaited) = workload.request(&last)?;
        let again = workload.retries().then_some((round + (self.patience << attempt.min(2)), last.target + 1));
        self.waiting.extend(is_awaited.then_some(Waiting { client, last, again }));
        Ok(Some(Action::Send(client, Rc::new(input))))
    }

    /// Hands an observable event of this round to its client, if it is an output.
    pub fn receive(&mut self, event: &Event, round: usize, store: &Store) {
        let (Event::Out { port, element }, Some(workload)) = (event, &mut self.workload) else { return };
        let client = store.as_number(store.component(*element, 0));
        let own: Vec<Attempt> =
            self.waiting.iter().filter(|it| u64::from(it.client) == client).map(|it| it.last).collect();
        match workload.reply(port, store.value(store.component(*element, 1)), &own) {
            Some(Reply::Answer(i)) => {
                self.waiting.retain(|it| it.last.i != i);
                self.coverage.answered += 1;
                self.coverage.schedules_with_answer += usize::from(!std::mem::replace(&mut self.has_answer, true));
            }
            Some(Reply::Redirect(i, member)) => {
                // Repeated redirects are followed more slowly, so that attempts remain until an election has ended.
                for waiting in self.waiting.iter_mut().filter(|it| it.last.i == i) {
                    waiting.again = Some((round + 2 * waiting.last.attempt as usize, member));
                }
            }
            None => {}
        }
    }

    /// Cancels the requests of a client that has crashed.
    pub fn remove(&mut self, client: u32) {
        self.unsent.retain(|(_, sender)| *sender != client);
        self.waiting.retain(|it| it.client != client);
    }
}
