//! The simulated clients: they send requests and check replies, with the code of the load driver but without
//! connections.

use crate::evidence;
use crate::history::History;
use crate::limits::ABANDONED_MAX;
use crate::oracle::{Oracle, Violation};
use crate::scenario::Scenario;
use crate::topology::client_id;
use crate::trace::Trace;
use suki_runtime::ClientId;
use suki_runtime::client::check::{Shared, Spec, Verdict, View};
use suki_runtime::client::program::{Collected, Program};
use suki_runtime::client::releases::Releases;
use suki_runtime::client::requests::{Outcome, Requests};
use suki_runtime::client::workload::Meaning;

struct Client<P: Program> {
    id: ClientId,
    requests: Requests<P>,
    releases: Releases<P>,
    /// Requests that it has still to make.
    left: u32,
    /// It has left, and takes no replies.
    is_gone: bool,
}

/// Checks whether the clients of a program may leave. Deliveries and clients with fixed numbers need a fixed set of clients.
pub fn allows_churn(program: &impl Program) -> bool {
    program.drives() && !program.names_clients() && program.deliveries().is_empty()
}

/// All clients, and the history of their operations.
pub struct Clients<'a, P: Program, S: Spec> {
    program: &'a P,
    all: Vec<Client<P>>,
    /// The clients that have arrived and not left.
    present: Vec<u32>,
    /// The next client to arrive.
    next: u32,
    /// Requests that departed clients have left unanswered.
    abandoned: usize,
    outstanding: usize,
    history: History<'a, P, S>,
    /// What is checked of all clients together.
    shared: Shared<P::Request, P::Reply>,
    waiting: usize,
    /// Requests made by all clients: each gets its number from here, so that numbers are unique.
    issued: u64,
}

/// The effect of a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplyEffect {
    /// A request is answered that was first sent at this time.
    Answered { asked_us: u64 },
    /// The request is sent again, to another member.
    Redirected,
    /// No effect: a repeated reply, or one that belongs to no request.
    Ignored,
}

impl<'a, P, S> Clients<'a, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Creates the clients of a scenario.
    pub fn new(program: &'a P, spec: S, scenario: &Scenario) -> Self {
        let client = |number| Client {
            id: client_id(number),
            requests: Requests::new(u64::from(scenario.workload_seed))
                .within(scenario.number_bound)
                .with_extremes(scenario.has_extremes),
            left: if program.drives() && number < scenario.clients { scenario.requests } else { 0 },
            is_gone: false,
            releases: Releases::default(),
        };
        Clients {
            program,
            all: (0..scenario.all_clients).map(client).collect(),
            present: (0..scenario.clients).collect(),
            next: scenario.clients,
            abandoned: 0,
            outstanding: scenario.outstanding as usize,
            history: History::new(program, spec),
            shared: Shared::new(program.invariants(), program.deliveries()),
            waiting: 0,
            issued: 0,
        }
    }

    /// Returns the clients that have arrived and not left.
    pub fn present(&self) -> &[u32] {
        &self.present
    }

    /// Gives a client more requests to make.
    pub fn add_requests(&mut self, client: u32, count: u32) {
        self.all[client as usize].left += count;
    }

    /// Cancels the requests that clients have still to make.
    pub fn cancel_requests(&mut self) {
        self.all.iter_mut().for_each(|client| client.left = 0);
    }

    /// Returns the number of the next request.
    pub fn next_number(&self) -> u64 {
        self.issued
    }

    /// Leaves out the request numbers below `number`.
    pub fn skip_to(&mut self, number: u64) {
        self.issued = self.issued.max(number);
    }

    /// Returns the number of requests for which any client awaits an answer.
    pub fn all_waiting(&self) -> usize {
        self.waiting
    }

    /// Returns the number of requests for which a client awaits an answer.
    pub fn waiting(&self, client: u32) -> usize {
        self.all[client as usize].requests.waiting()
    }

    /// Checks whether the outstanding requests of a client fit into the limit of abandoned ones.
    pub fn may_abandon(&self, client: u32) -> bool {
        self.abandoned + self.waiting(client) <= ABANDONED_MAX as usize
    }

    /// Replaces the present client at `position` by a new one, and returns that. The old client abandons its outstanding requests, and
    /// the new one inherits those that are still to be made.
    pub fn replace(&mut self, position: usize) -> u32 {
        let old = &mut self.all[self.present[position] as usize];
        let (left, waiting) = (std::mem::take(&mut old.left), old.requests.waiting());
        old.is_gone = true;
        self.abandoned += waiting;
        self.waiting -= waiting;
        let new = self.next;
        self.next += 1;
        (self.present[position], self.all[new as usize].left) = (new, left);
        new
    }

    /// Checks whether a client has left.
    pub fn is_gone(&self, client: u32) -> bool {
        self.all[client as usize].is_gone
    }

    /// Checks whether a client has requests to make or waits for answers.
    pub fn is_busy(&self, client: u32) -> bool {
        let Client { left, requests, is_gone, .. } = &self.all[client as usize];
        !is_gone && (*left > 0 || requests.waiting() > 0)
    }

    /// Checks whether a client may make a request now. Bursts ignore this limit.
    pub fn may_issue(&self, client: u32) -> bool {
        let Client { left, requests, .. } = &self.all[client as usize];
        *left > 0 && requests.waiting() < self.outstanding
    }

    /// Sends the next request of a client, unless all were sent. Returns whether it did.
    ///
    /// # Errors
    /// An invariant of the workload does not hold.
    pub fn issue(&mut self, client: u32, now_us: u64, outbox: &mut Collected) -> Result<bool, Violation> {
        let Client { id, requests, left, .. } = &mut self.all[client as usize];
        if *left == 0 {
            return Ok(false);
        }
        let (now_ns, waiting, position) = (now_us * 1_000, requests.waiting(), self.history.next_position());
        let Some(request) = requests.issue(self.program, self.issued, position, now_ns, now_ns) else {
            return Ok(false);
        };
        self.issued += 1;
        *left -= 1;
        self.history.ask(client, request.clone(), now_us);
        self.shared.asked(request)?;
        self.program.send(*id, request, outbox);
        self.waiting += requests.waiting() - waiting;
        Ok(true)
    }

    /// Sends all requests again that have waited for `after_us`, without a limit on retries: more retries find more
    /// bugs.
    pub fn retry(&mut self, client: u32, after_us: u64, now_us: u64, outbox: &mut Collected) {
        let Client { id, requests, .. } = &mut self.all[client as usize];
        for slot in requests.overdue(self.program, |_| after_us * 1_000, now_us * 1_000) {
            if let Some(request) = requests.request(slot) {
                self.program.send(*id, request, outbox);
            }
        }
    }

    /// Handles a reply.
    ///
    /// # Errors
    /// A reply that cannot be read, is wrong, comes twice, or breaks an invariant.
    pub fn reply(
        &mut self,
        client: u32,
        channel: u16,
        payload: &[u8],
        now_us: u64,
        outbox: &mut Collected,
    ) -> Result<ReplyEffect, Violation> {
        let read = self.program.receive(channel, payload);
        let reply = read.map_err(|error| Violation::new(Oracle::Failed, format!("cannot decode a reply: {error}")))?;
        let Client { id, requests, releases, .. } = &mut self.all[client as usize];
        let outcome = requests.reply(self.program, &reply, payload, now_us * 1_000);
        evidence::note(|evidence| {
            *evidence.outputs.entry(channel).or_default() += 1;
            evidence.answers += u64::from(matches!(outcome, Outcome::Answered(_)));
        });
        if let Outcome::Answered(waiting) = &outcome {
            self.history.answer(waiting.invoked, waiting.request.clone(), channel, payload, now_us);
        }
        self.shared.told(&reply)?;
        match outcome {
            Outcome::Answered(waiting) => {
                self.shared.answered(&waiting.request, &reply)?;
                releases.answered(self.program, waiting.i, waiting.request, payload.len());
                releases
                    .take_due(self.program, requests)
                    .iter()
                    .for_each(|release| self.program.send(*id, release, outbox));
                self.waiting -= usize::from(!waiting.is_optional);
                Ok(ReplyEffect::Answered { asked_us: waiting.due_ns / 1_000 })
            }
            Outcome::Redirected(slot) => {
                if let Some(request) = requests.request(slot) {
                    self.program.send(*id, request, outbox);
                }
                Ok(ReplyEffect::Redirected)
            }
            Outcome::Repeated | Outcome::Notice | Outcome::Stale => Ok(ReplyEffect::Ignored),
            Outcome::Duplicated => {
                Err(Violation::new(Oracle::Duplicated, format!("client {client} received {reply:?} twice")))
            }
            Outcome::Wrong => {
                let why = format!("{reply:?} matches no request of client {client}, or differs from an earlier reply");
                Err(Violation::new(Oracle::Wrong, why))
            }
        }
    }

    /// Handles the report that a guard has rolled back request `seq` of a client.
    ///
    /// # Errors
    /// The workload requires an answer to the request.
    pub fn failed(&self, id: ClientId, seq: u64) -> Result<(), Violation> {
        let client = self.all.iter().find(|client| client.id == id);
        let Some(request) = client.and_then(|client| client.requests.awaited(seq)) else { return Ok(()) };
        Err(Violation::new(Oracle::Panic, format!("{request:?} failed: {}", crate::campaign::last_panic())))
    }

    /// Handles the notice that request `seq` of a client has opened a session, which expects releases.
    pub fn retained(&mut self, id: ClientId, seq: u64) {
        if let Some(Client { requests, releases, .. }) = self.all.iter_mut().find(|client| client.id == id) {
            releases.expected(self.program, requests, seq);
        }
    }

    /// Handles the notice that the answers to request `seq` of a client may differ.
    pub fn not_retained(&mut self, id: ClientId, seq: u64) {
        if let Some(client) = self.all.iter_mut().find(|client| client.id == id) {
            client.requests.allow_other_answers(seq);
        }
    }

    /// Sends the releases with which a client ends its sessions.
    pub fn close(&self, client: u32, outbox: &mut Collected) {
        let Client { id, requests, releases, .. } = &self.all[client as usize];
        releases
            .closing(self.program, requests, true)
            .iter()
            .for_each(|release| self.program.send(*id, release, outbox));
    }

    /// Whether a message is a lattice value for an observer that joins what it receives, and not an answer.
    pub fn joins(&self, channel: u16, payload: &[u8]) -> bool {
        let joined =
            |reply| self.program.view(&reply) == View::Lattice && self.program.meaning(&reply) == Meaning::Notice;
        self.program.receive(channel, payload).is_ok_and(joined)
    }

    /// Whether a client has requests to make.
    pub fn has_more(&self, client: u32) -> bool {
        self.all[client as usize].left > 0
    }

    /// Whether all requests are made and answered, and all messages delivered.
    pub fn are_done(&self) -> bool {
        self.waiting == 0 && self.shared.undelivered() == 0 && self.all.iter().all(|client| client.left == 0)
    }

    /// Describes an unanswered request.
    pub fn example_waiting(&self) -> Option<String> {
        let waiting = |(number, client): (usize, &Client<P>)| {
            let request = client.requests.all_waiting().find(|waiting| !waiting.is_optional)?;
            Some(format!("client {number} is still waiting for the reply to {:?}", request.request))
        };
        let undelivered = || Some(format!("{:?} was not delivered", self.shared.example_undelivered()?));
        self.all.iter().enumerate().filter(|(_, client)| !client.is_gone).find_map(waiting).or_else(undelivered)
    }

    /// Adds the operations that explain `violation` to `trace`, and returns the violation.
    pub fn explain(&self, violation: Violation, trace: &mut Trace) -> Violation {
        self.history.explain(violation, trace)
    }

    /// Checks the history of all operations.
    ///
    /// # Errors
    /// The history is not linearizable, or that could not be decided.
    pub fn finish(&self) -> Result<(), Violation> {
        match self.history.verdict() {
            Verdict::Holds => Ok(()),
            Verdict::Violated(why) => Err(Violation::new(Oracle::Linearizable, why)),
            Verdict::Unknown(why) => Err(Violation::new(Oracle::Unknown, format!("linearizable: {why}"))),
        }
    }
}
