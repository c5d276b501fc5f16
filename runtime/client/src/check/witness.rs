//! Checks histories whose replies contain the position of their operation in a log.
//!
//! A search for an order is exponential in the number of concurrent operations. With the log as a witness only the
//! positions of unanswered operations have to be found.

use super::linearizable::Operation;
use super::spec::Spec;
use super::verdict::Verdict;
use std::collections::BTreeMap;

/// Missing positions that are filled.
const UNANSWERED_MAX: usize = 1_000;
/// Attempts to fill them.
const FILLINGS_MAX: usize = 100_000;

/// The operations of one key, by their positions from 0.
pub(super) struct Witness<S: Spec> {
    log: Log<S>,
    /// Answered operations behind a missing position.
    waiting: BTreeMap<u64, Answered<S>>,
    /// Unanswered operations, with the time of their request.
    unanswered: Vec<(u64, S::Request)>,
}

/// The part of the log that was checked.
struct Log<S: Spec> {
    state: S::State,
    /// The first position that was not checked.
    next: u64,
    /// The latest request time of an operation before it.
    begun: u64,
}

struct Answered<S: Spec> {
    invoked: u64,
    returned: u64,
    request: S::Request,
    value: S::Value,
}

impl<S: Spec> Log<S> {
    /// Checks an answered operation at the next position.
    fn step(&mut self, spec: &S, answered: &Answered<S>) -> Result<(), Verdict> {
        let Answered { invoked, returned, request, value } = answered;
        let place = self.next;
        if *returned < self.begun {
            let why =
                format!("{request:?} at position {place} finished before a request at an earlier position started");
            return Err(Verdict::Violated(why));
        }
        let made = self.apply(spec, *invoked, request);
        if made != *value {
            let why = format!("{request:?} at position {place} returned {value:?}, but should return {made:?}");
            return Err(Verdict::Violated(why));
        }
        Ok(())
    }

    fn apply(&mut self, spec: &S, invoked: u64, request: &S::Request) -> S::Value {
        self.next += 1;
        self.begun = self.begun.max(invoked);
        spec.apply(&mut self.state, request)
    }
}

impl<S: Spec> Witness<S> {
    pub fn new(spec: &S) -> Self {
        Witness { log: Log { state: spec.init(), next: 0, begun: 0 }, waiting: BTreeMap::new(), unanswered: Vec::new() }
    }

    /// Adds a completed operation.
    pub fn over(&mut self, spec: &S, operation: Operation<S::Request, S::Reply>) -> Result<(), Verdict> {
        let Operation { invoked, request, answer } = operation;
        let answered = answer.and_then(|(returned, reply)| Some((returned, spec.value(&reply)?, spec.place(&reply)?)));
        let Some((returned, value, place)) = answered else {
            self.unanswered.push((invoked, request));
            return Ok(());
        };
        if place < self.log.next || self.waiting.contains_key(&place) {
            return Err(Verdict::Violated(format!("{request:?} got position {place}, which is taken")));
        }
        self.waiting.insert(place, Answered { invoked, returned, request, value });
        while let Some(answered) = self.waiting.remove(&self.log.next) {
            self.log.step(spec, &answered)?;
        }
        Ok(())
    }

    /// Ends the history: missing positions belong to unanswered operations.
    pub fn finish(self, spec: &S) -> Result<(), Verdict> {
        let Witness { log, waiting, mut unanswered } = self;
        let Some(last) = waiting.keys().next_back() else { return Ok(()) };
        let missing = (last + 1 - log.next).saturating_sub(waiting.len() as u64);
        if missing > unanswered.len() as u64 {
            return Err(Verdict::Violated(format!("{missing} positions from {} on belong to no request", log.next)));
        }
        if missing > UNANSWERED_MAX as u64 {
            return Err(Verdict::Unknown(format!("{missing} positions have no reply")));
        }
        let mut left = FILLINGS_MAX;
        fill(spec, log, &waiting, &mut unanswered, &mut left)
    }
}

/// Checks the rest of a log, with at most `left` more attempts to fill its gaps.
fn fill<S: Spec>(
    spec: &S,
    mut log: Log<S>,
    waiting: &BTreeMap<u64, Answered<S>>,
    unanswered: &mut Vec<(u64, S::Request)>,
    left: &mut usize,
) -> Result<(), Verdict> {
    while let Some(answered) = waiting.get(&log.next) {
        log.step(spec, answered)?;
    }
    if waiting.range(log.next..).next().is_none() {
        return Ok(());
    }
    let mut wrong = Verdict::Violated(format!("no operation fits position {}", log.next));
    for at in 0..unanswered.len() {
        if *left == 0 {
            return Err(Verdict::Unknown(format!("more than {FILLINGS_MAX} ways to fill unanswered positions")));
        }
        *left -= 1;
        let (invoked, request) = unanswered.swap_remove(at);
        let mut tried = Log { state: log.state.clone(), ..log };
        tried.apply(spec, invoked, &request);
        let filled = fill(spec, tried, waiting, unanswered, left);
        unanswered.push((invoked, request));
        let last = unanswered.len() - 1;
        unanswered.swap(at, last);
        match filled {
            Err(Verdict::Violated(why)) => wrong = Verdict::Violated(why),
            decided => return decided,
        }
    }
    Err(wrong)
}
