//! The operations of all clients: checks that they are linearizable, and selects those that explain a violation.

use crate::limits::{OPERATIONS_SHOWN_MAX, SHOWN_CHARS_MAX};
use crate::oracle::{Oracle, Violation};
use crate::trace::{Row, Trace, shortened};
use std::sync::Arc;
use suki_runtime::client::check::{self, Linearizability, Spec, Verdict};
use suki_runtime::client::program::Program;

/// A point in a history.
#[derive(Clone, Copy)]
struct Moment {
    /// The number of requests and answers so far. Unlike the time, it is unique.
    event: u64,
    at_us: u64,
}

struct Operation<Q> {
    client: u32,
    request: Q,
    invoked: Moment,
    /// The channel and the payload of the first answer. Replies cannot be cloned, so each check decodes them.
    answer: Option<(Moment, u16, Vec<u8>)>,
}

impl<Q> Operation<Q> {
    /// Returns the answer, if it has arrived by the event `until`.
    fn answer_by(&self, until: u64) -> Option<&(Moment, u16, Vec<u8>)> {
        self.answer.as_ref().filter(|(answered, ..)| answered.event <= until)
    }
}

/// All requests in the order in which they were sent, with their answers.
pub struct History<'a, P: Program, S> {
    program: &'a P,
    spec: Arc<S>,
    operations: Vec<Operation<P::Request>>,
    events: u64,
}

impl<'a, P, S> History<'a, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Creates an empty history.
    pub fn new(program: &'a P, spec: S) -> Self {
        History { program, spec: Arc::new(spec), operations: Vec::new(), events: 0 }
    }

    /// Returns the position that the next request will have.
    pub fn next_position(&self) -> u64 {
        self.operations.len() as u64
    }

    /// Adds a request.
    pub fn ask(&mut self, client: u32, request: P::Request, at_us: u64) {
        let invoked = self.tick(at_us);
        self.operations.push(Operation { client, request, invoked, answer: None });
    }

    /// Adds the answer to the request at `position`, whose last attempt was `request`.
    pub fn answer(&mut self, position: u64, request: P::Request, channel: u16, payload: &[u8], at_us: u64) {
        let answered = self.tick(at_us);
        let operation = &mut self.operations[position as usize];
        (operation.request, operation.answer) = (request, Some((answered, channel, payload.to_vec())));
    }

    fn tick(&mut self, at_us: u64) -> Moment {
        self.events += 1;
        Moment { event: self.events, at_us }
    }

    /// Checks whether the whole history is linearizable.
    pub fn verdict(&self) -> Verdict {
        self.verdict_until(self.events)
    }

    /// Checks the history up to the event `until`. Operations that are answered later count as unanswered.
    fn verdict_until(&self, until: u64) -> Verdict {
        let is_checked = |it: &&Operation<_>| it.invoked.event <= until && self.program.expects_answer(&it.request);
        let mut operations: Vec<_> = self.operations.iter().filter(is_checked).collect();
        operations.sort_by_key(|it| it.answer_by(until).map_or(u64::MAX, |(answered, ..)| answered.event));
        let mut check = Linearizability::new(self.spec.clone());
        for operation in operations {
            let answer = operation.answer_by(until).and_then(|(answered, channel, payload)| {
                Some((answered.event, self.program.receive(*channel, payload).ok()?))
            });
            check.over(check::Operation {
                invoked: operation.invoked.event,
                request: operation.request.clone(),
                answer,
            });
        }
        check.finish().verdict
    }

    /// Adds the operations that explain `violation` to `trace`, and returns the violation.
    ///
    /// Linearizability is checked when the run is over. For that violation, this also ends the trace at the first reply that no
    /// order explains, and leaves out the operations on other keys.
    pub fn explain(&self, violation: Violation, trace: &mut Trace) -> Violation {
        if !trace.is_kept() {
            return violation;
        }
        let all = self.operations.iter();
        if let Some((culprit, answered, why)) = self.first_conflict(violation.oracle) {
            let key = self.spec.key(&culprit.request);
            let on_key = all.filter(|it| it.invoked.event < answered.event && self.spec.key(&it.request) == key);
            trace.set_history("the operations that conflict", self.rows(on_key.collect(), answered.event));
            trace.end_at(answered.at_us);
            return Violation::new(Oracle::Linearizable, why);
        }
        let is_open = |it: &&Operation<_>| it.answer.is_none() && self.program.expects_answer(&it.request);
        let (heading, shown) = match violation.oracle {
            Oracle::Lost | Oracle::Stalled if all.clone().any(|it| is_open(&it)) => {
                ("the requests without a reply", all.filter(is_open).collect())
            }
            _ => ("the requests and replies", all.collect()),
        };
        trace.set_history(heading, self.rows(shown, self.events));
        violation
    }

    /// Finds the operation whose answer ends the shortest history that is not linearizable, with that moment and the reason.
    fn first_conflict(&self, oracle: Oracle) -> Option<(&Operation<P::Request>, Moment, String)> {
        if oracle != Oracle::Linearizable {
            return None;
        }
        let mut answers: Vec<_> = self.operations.iter().filter_map(|it| Some((it, it.answer.as_ref()?.0))).collect();
        answers.sort_by_key(|(_, answered)| answered.event);
        let reason = |answered: &Moment| match self.verdict_until(answered.event) {
            Verdict::Violated(why) => Some(why),
            Verdict::Holds | Verdict::Unknown(_) => None,
        };
        let (culprit, answered) = *answers.get(answers.partition_point(|(_, answered)| reason(answered).is_none()))?;
        Some((culprit, answered, reason(&answered)?))
    }

    /// Lists the requests and answers of the most recent `operations`, up to the event `until`.
    fn rows(&self, mut operations: Vec<&Operation<P::Request>>, until: u64) -> Vec<Row> {
        operations.sort_by_key(|it| it.answer_by(until).map_or(it.invoked.event, |(answered, ..)| answered.event));
        let earlier = operations.len().saturating_sub(OPERATIONS_SHOWN_MAX);
        let mut rows = Vec::new();
        for operation in &operations[earlier..] {
            let (client, answer) = (format!("client {}", operation.client), operation.answer_by(until));
            let request = shown(&operation.request);
            let is_open = answer.is_none() && self.program.expects_answer(&operation.request);
            let note = if is_open { "  (no reply yet)" } else { "" };
            rows.push((operation.invoked, client.clone(), format!("asks      {request}{note}")));
            if let Some((answered, channel, payload)) = answer
                && let Ok(reply) = self.program.receive(*channel, payload)
            {
                rows.push((*answered, client, format!("receives  {}", shown(&reply))));
            }
        }
        rows.sort_by_key(|(moment, ..)| moment.event);
        let first = rows.first().filter(|_| earlier > 0);
        let omitted =
            first.map(|(moment, ..)| (moment.at_us, "..".to_string(), format!("{earlier} earlier operations")));
        omitted.into_iter().chain(rows.into_iter().map(|(moment, who, text)| (moment.at_us, who, text))).collect()
    }
}

/// Formats a request or a reply for one row.
fn shown(value: &impl std::fmt::Debug) -> String {
    shortened(format!("{value:?}"), SHOWN_CHARS_MAX)
}
