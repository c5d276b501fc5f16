//! The clients of a load driver: their requests, and the handling of replies. Sockets are opened elsewhere.

mod links;
pub(super) mod proxied;
mod scripted;
mod sending;

use super::check::{Operation, Shared, Spec, Tally, Verdict};
use super::checker::Checker;
use super::figures::Figures;
use super::limits::{IDENTITY_MAX, REQUESTS_PER_IDENTITY, UNDECIDED_MAX};
use super::load::Load;
use super::program::Program;
use super::releases::Releases;
use super::requests::{Outcome, Requests};
use super::routes::Routes;
use super::think::ThinkTimes;
use super::timeouts::Timeouts;
use super::transfers::Transfers;
use crate::ClientId;
use crate::ids::random_id;
use crate::wire::{WireError, frame, message};
use links::{Batched, ClientOutbox};
use proxied::{Call, Proxied};
use suki_runtime_base::limits::CLIENTS_PER_IDENTITY;
use suki_runtime_base::limits::MESSAGE_BYTES_MAX;
use tokio::time::Instant;

/// The phase of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Connections are being made; no requests are sent.
    Connect,
    /// Requests are sent, and not measured.
    WarmUp,
    /// The measurement begins with the next complete wave of answers.
    Begin,
    /// Answers are measured.
    Measure,
    /// Answers are measured until the wave is complete.
    End,
    /// No more requests are sent.
    Settle,
}

struct Client<P: Program> {
    id: ClientId,
    requests: Requests<P>,
    releases: Releases<P>,
    /// Requests without answers since the last tick or answer: they count as outstanding, else there would be no end of
    /// them.
    one_way: usize,
    links: Vec<Batched>,
    /// The time of the last check for overdue requests.
    checked_ns: u64,
}

/// The clients.
pub(super) struct Driver<P: Program, S: Spec> {
    pub program: P,
    pub load: Load,
    pub figures: Figures,
    pub routes: Routes,
    /// By process: whether it has no sessions, since it is not durable.
    is_volatile: Vec<bool>,
    phase: Phase,
    /// Whether requests continue after the measurement, for the sake of other drivers.
    pub keeps_asking: bool,
    /// Answers in one wave. With many outstanding requests each process handles one step of all of them before the next
    /// step, so answers arrive in waves, and a part of a wave does not represent the rate.
    wave: u64,
    clients: Vec<Client<P>>,
    think_times: ThinkTimes,
    /// Connections with unwritten requests, and since when there are some.
    dirty: Vec<(u32, u32)>,
    dirty_ns: u64,
    checker: Option<Checker<S>>,
    /// What is checked of all clients together.
    shared: Shared<P::Request, P::Reply>,
    /// Events so far: the logical time of histories.
    events: u64,
    started: Instant,
    timeouts: Timeouts,
    transfers: Transfers,
    /// The smallest size limit that a process has announced.
    message_bytes: usize,
    /// Others have used the processes, so that their state is unknown.
    pub has_others: bool,
    /// The number of the first request.
    first: u64,
    /// The client that sends the next request at a fixed rate.
    turn: usize,
    /// The outputs received, if a script collects them.
    pub outputs: Option<Vec<Output>>,
    /// The first error about a request or a reply that could not be transferred.
    pub transfer_error: Option<String>,
    /// Whether a connection has ended that has no session to resume.
    pub has_lost_link: bool,
    /// The requests for a proxy, if the clients have no connections of their own.
    pub proxied: Option<Proxied<P::Request>>,
}

/// An element of an output.
#[derive(Debug)]
pub(super) struct Output {
    /// The receiving client.
    pub client: u32,
    /// The output's name.
    pub port: &'static str,
    /// The element, as JSON.
    pub value: String,
}

impl<P, S> Driver<P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Creates the clients without connections.
    pub fn new(program: P, spec: S, load: Load) -> std::io::Result<Self> {
        let routes = Routes::new(&program);
        let count = u64::from(load.connections);
        let drawn = || if program.names_clients() { 0 } else { random_id() & IDENTITY_MAX };
        let identity = load.identity.unwrap_or_else(drawn);
        // Fewer bits than those of clients, since workloads calculate with these numbers.
        let first = (identity % CLIENTS_PER_IDENTITY) * REQUESTS_PER_IDENTITY;
        let client = |number| Client {
            id: ClientId::new(identity * CLIENTS_PER_IDENTITY + number),
            requests: Requests::new(load.seed).numbered_from(first),
            releases: Releases::default(),
            one_way: 0,
            links: routes.places.iter().map(|_| Batched::new()).collect(),
            checked_ns: 0,
        };
        let clients = (0..count).map(client).collect();
        let checker = Some(Checker::start(spec, load.check_share)?);
        let is_alone = crate::team::size().is_none_or(|drivers| drivers < 2);
        let shared = Shared::new(if is_alone { program.invariants() } else { Vec::new() }, program.deliveries());
        Ok(Self {
            program,
            figures: Figures::new(),
            is_volatile: vec![false; routes.places.len()],
            routes,
            phase: Phase::Connect,
            keeps_asking: !is_alone,
            wave: if load.rate_per_s.is_some() || !is_alone { 1 } else { count * u64::from(load.outstanding) },
            clients,
            think_times: ThinkTimes::new(load.connections, load.think, load.seed),
            dirty: Vec::new(),
            dirty_ns: 0,
            checker,
            shared,
            events: 0,
            started: Instant::now(),
            timeouts: Timeouts::default(),
            transfers: Transfers::default(),
            message_bytes: MESSAGE_BYTES_MAX,
            has_others: false,
            first,
            turn: 0,
            outputs: None,
            transfer_error: None,
            has_lost_link: false,
            proxied: None,
            load,
        })
    }

    /// How many clients there are.
    pub fn clients(&self) -> u32 {
        self.clients.len() as u32
    }

    /// A client's name.
    pub fn id(&self, client: u32) -> ClientId {
        self.clients[client as usize].id
    }

    /// Nanoseconds since the driver was made.
    pub fn now_ns(&self) -> u64 {
        self.started.elapsed().as_nanos() as u64
    }

    /// Outstanding requests, and messages that are still to be delivered.
    pub fn waiting(&self) -> usize {
        self.clients.iter().map(|client| client.requests.waiting()).sum::<usize>() + self.shared.undelivered()
    }

    /// Enters a phase.
    pub fn enter(&mut self, phase: Phase) {
        if phase == Phase::Measure {
            self.begin(self.now_ns());
        }
        // The answer that completes the last wave would have ended the measurement already.
        if phase == Phase::Settle && self.phase != phase && self.outstanding_after(0, false) > 0 {
            self.figures.stalled_until(self.now_ns());
        }
        self.phase = phase;
    }

    /// Starts the measurement at `now_ns`. Answers that were read together have the same time, so the next one is not
    /// earlier.
    fn begin(&mut self, now_ns: u64) {
        self.figures.begin(now_ns);
        self.phase = Phase::Measure;
    }

    /// The current phase; answers end [`Phase::Begin`] and [`Phase::End`].
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Whether the requested number of requests was sent.
    pub fn has_asked_all(&self) -> bool {
        !self.program.drives() || self.load.requests.is_some_and(|requests| self.figures.counts.requests >= requests)
    }

    /// Handles all complete frames at the start of `bytes`; returns their length.
    pub fn take(&mut self, client: u32, place: usize, bytes: &[u8]) -> Result<usize, WireError> {
        let now_ns = self.now_ns();
        if !self.is_dirty() {
            self.dirty_ns = now_ns;
        }
        let mut taken = 0;
        while let Some(message) = message::first(&bytes[taken..])? {
            taken += message.bytes;
            self.clients[client as usize].links[place].link.received(&message)?;
            self.transfers.count(message.bytes, now_ns);
            if message.channel == frame::TOO_LONG {
                self.too_long(client, &message.payload, now_ns)?;
            } else if message.channel < frame::CONTROL {
                self.reply(client, message.channel, &message.payload, now_ns);
            } else if message.channel == frame::FAILED {
                self.failed(client, crate::wire::decode(&message.payload)?);
            } else if message.channel == frame::NOT_RETAINED {
                self.clients[client as usize].requests.allow_other_answers(crate::wire::decode(&message.payload)?);
            } else if message.channel == frame::RETAINED && self.outputs.is_none() {
                // The numbers in the requests of a script are not those of its client.
                let Client { requests, releases, .. } = &mut self.clients[client as usize];
                releases.expected(&self.program, requests, crate::wire::decode(&message.payload)?);
            }
        }
        let batched = &mut self.clients[client as usize].links[place];
        if batched.link.acknowledge() && batched.touch() {
            self.dirty.push((client, place as u32));
        }
        self.refill(client, now_ns);
        Ok(taken)
    }

    /// Sends requests of a client until the allowed number is outstanding.
    pub fn refill(&mut self, client: u32, now_ns: u64) {
        if self.load.rate_per_s.is_some() {
            return;
        }
        let unawaited = self.proxied.as_ref().map_or(0, |proxied| proxied.unawaited(client));
        let asked_for = (self.load.outstanding as usize).saturating_sub(self.think_times.of(client) + unawaited);
        let outstanding = |client: &Client<P>| client.requests.waiting() + client.one_way;
        while outstanding(&self.clients[client as usize]) < asked_for && self.ask(client, now_ns, now_ns) {}
    }

    /// Sends requests whose think time is over, and retries overdue ones.
    pub fn tick(&mut self) {
        let has_thought = self.think_times.tick();
        let now_ns = self.now_ns();
        for client in 0..self.clients() {
            let has_sent = std::mem::take(&mut self.clients[client as usize].one_way) > 0;
            if has_thought || has_sent {
                self.refill(client, now_ns);
            }
        }
        self.ask_again();
    }

    /// Sends a request of the next client in turn, which was due at `due_ns`.
    pub fn ask_in_turn(&mut self, due_ns: u64, now_ns: u64) {
        if !self.is_asking() {
            return;
        }
        let client = self.turn as u32;
        self.turn = (self.turn + 1) % self.clients.len();
        if !self.ask(client, due_ns, now_ns) {
            self.figures.counts.skipped += 1;
        }
    }

    /// Counts outstanding requests as lost, and ends the check.
    pub fn finish(&mut self) -> Option<Tally> {
        self.figures.counts.lost = self.waiting() as u64;
        let mut checker = self.checker.take()?;
        for client in &mut self.clients {
            for (invoked, request) in client.requests.give_up(u64::MAX) {
                checker.over(Operation { invoked, request, answer: None });
            }
        }
        let tally = checker.finish()?;
        if !self.has_others || tally.operations == 0 {
            return Some(tally);
        }
        crate::log::plain("the history is not checked: other clients may have changed the state");
        Some(Tally { verdict: Verdict::Holds, operations: 0, keys: 0 })
    }

    fn is_asking(&self) -> bool {
        let is_over = self.phase == Phase::Settle && !self.keeps_asking;
        self.phase != Phase::Connect && !is_over && !self.has_asked_all() && self.program.drives()
    }

    /// Counts the outstanding requests after the first `skipped` ones: those that may stay so if `is_optional`, and else the others.
    pub fn outstanding_after(&self, skipped: usize, is_optional: bool) -> usize {
        let all = self.clients.iter().flat_map(|client| client.requests.all_waiting());
        all.filter(|waiting| waiting.i >= self.first + skipped as u64 && waiting.is_optional == is_optional).count()
    }

    /// Counts the deliveries that the workload still expects.
    pub fn undelivered(&self) -> usize {
        self.shared.undelivered()
    }

    fn ask(&mut self, client: u32, due_ns: u64, now_ns: u64) -> bool {
        if !self.is_asking() {
            return false;
        }
        self.events += 1;
        let Client { id, requests, one_way, links, .. } = &mut self.clients[client as usize];
        let waiting = requests.waiting();
        // All clients share one counter, so that whenever they stop, all smaller numbers have been requested.
        let (i, events) = (self.first + self.figures.counts.requests, self.events);
        let Some(request) = requests.issue(&self.program, i, events, due_ns, now_ns) else { return false };
        self.figures.counts.requests += 1;
        self.figures.note(self.shared.asked(request));
        if let Some(proxied) = &mut self.proxied {
            let call = Call { request: request.clone(), client, i, is_awaited: requests.waiting() > waiting };
            *one_way += usize::from(!call.is_awaited);
            proxied.push(call);
            return true;
        }
        let mut out =
            ClientOutbox::new(&self.routes, links, self.load.flush, &mut self.dirty, client, self.message_bytes);
        self.program.send(*id, request, &mut out);
        requests.set_first_destination(i, out.link, out.position);
        // A request that is too long gets no answer either.
        let bytes = out.longest;
        *one_way += usize::from(requests.waiting() == waiting || bytes > self.message_bytes);
        self.sent(client, Some(i), bytes, now_ns);
        true
    }

    fn reply(&mut self, client: u32, channel: u16, payload: &[u8], now_ns: u64) {
        match self.program.receive(channel, payload) {
            Ok(reply) => self.handle(client, reply, payload, now_ns),
            Err(error) => self.failed_with(&format_args!("cannot decode a reply: {error}")),
        }
    }

    #[inline]
    fn handle(&mut self, client: u32, reply: P::Reply, payload: &[u8], now_ns: u64) {
        if let Some(outputs) = &mut self.outputs {
            let (port, value) = self.program.write_json(&reply);
            outputs.push(Output { client, port, value });
        }
        self.figures.note(self.shared.told(&reply));
        let requests = &mut self.clients[client as usize].requests;
        match requests.reply(&self.program, &reply, payload, now_ns) {
            Outcome::Answered(waiting) => {
                self.timeouts.answered(waiting.last_attempt(), now_ns);
                self.figures.counts.replies += 1;
                self.clients[client as usize].one_way = 0;
                self.figures.note(self.shared.answered(&waiting.request, &reply));
                self.think_times.begin(client);
                self.measure(now_ns, waiting.due_ns);
                self.events += 1;
                if !waiting.is_given_up {
                    let answer = Some((self.events, reply));
                    self.over(Operation { invoked: waiting.invoked, request: waiting.request, answer });
                }
            }
            Outcome::Duplicated => self.figures.counts.duplicated += 1,
            Outcome::Repeated => self.figures.counts.repeated += 1,
            Outcome::Notice => self.figures.counts.notices += 1,
            Outcome::Stale => {}
            Outcome::Wrong => self.figures.wrong(|| format!("{reply:?} matches no request of client {client}")),
            Outcome::Redirected(slot) => {
                self.figures.counts.redirected += 1;
                self.send(client, slot);
            }
        }
    }

    /// Counts a request that has made the program panic as a wrong answer.
    fn failed(&mut self, client: u32, i: u64) {
        let requests = &mut self.clients[client as usize].requests;
        if let Some(request) = requests.awaited(i) {
            self.figures.wrong(|| format!("{request:?} caused a panic"));
            requests.forget(i);
        }
    }

    /// Measures an answer, and ends phases that wait for a complete wave.
    #[inline]
    fn measure(&mut self, now_ns: u64, due_ns: u64) {
        match self.phase {
            Phase::Connect | Phase::WarmUp => {}
            Phase::Settle => self.figures.answered_late(now_ns.saturating_sub(due_ns)),
            // The measurement starts with the last answer of a wave. If it started with the first, the work already
            // done for the others would be free.
            Phase::Begin if self.figures.counts.replies.is_multiple_of(self.wave) => self.begin(now_ns),
            Phase::Begin => {}
            Phase::Measure | Phase::End => {
                self.figures.answered(now_ns, now_ns.saturating_sub(due_ns));
                if self.phase == Phase::End && self.figures.measured().is_multiple_of(self.wave) {
                    self.phase = Phase::Settle;
                }
            }
        }
    }

    fn over(&mut self, operation: Operation<P::Request, P::Reply>) {
        let Some(checker) = &mut self.checker else { return };
        // Finding the watermark visits all outstanding requests, so their number sets the size of a batch.
        if !checker.over(operation) || (checker.collected() as u64) < self.wave / 16 {
            return;
        }
        // An operation without an answer for so long would delay the check of all later ones.
        let too_old = self.events.saturating_sub(UNDECIDED_MAX as u64);
        let mut watermark = u64::MAX;
        for client in &mut self.clients {
            for (invoked, request) in client.requests.give_up(too_old) {
                checker.over(Operation { invoked, request, answer: None });
            }
            let open = client.requests.all_waiting().filter(|waiting| !waiting.is_given_up);
            watermark = open.map(|waiting| waiting.invoked).min().unwrap_or(u64::MAX).min(watermark);
        }
        checker.pass_on(watermark.min(self.events));
    }
}
