//! Runs one simulation, event by event, until all requests are answered and the system is quiet, or a check fails.

mod convergence;
mod counting;
mod fault_injection;
mod lazy;
mod logs;
mod members;
mod messages;
mod progress;
mod replay;
mod requests;
mod retention;
mod sessions;
mod tracing;
mod turn;

use crate::choices::Choices;
use crate::clients::{Clients, allows_churn};
use crate::convergence::LatestValues;
use crate::event_queue::{Event, EventQueue};
use crate::faults::{FaultCounts, FaultKind, FaultKinds};
use crate::limits::{
    DRAIN_LOGS_STEPS_MAX, DRAIN_STEPS_MAX, SETTLE_CRASHED_US_MAX, SETTLE_US_MAX, STEPS_MAX, STORM_STEPS_MAX,
};
use crate::links::Cut;
use crate::network::{Message, Network};
use crate::oracle::{Oracle, Violation};
use crate::program::SimulatedProgram;
use crate::scenario::{BASE_JITTER_US, Repertoire, Scenario};
use crate::script::{Action, Recording, Replay};
use crate::topology::{Topology, client_id};
use crate::trace::Trace;

pub use counting::count;
use fault_injection::Partition;
use lazy::LazyLog;
use members::{Life, Members};
use std::collections::BTreeMap;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::{Collected, Program};
use suki_runtime::host::Host;
use suki_runtime::rejoin::{Storage, set_self_incarnation};
use suki_runtime::{ClientId, Incarnation};
use tracing::Tracing;
pub use tracing::{Scene, TracedRun, trace};

/// The end of a partition that lasts until its requests are answered.
const FOREVER: u64 = u64::MAX;

/// What all seeds of a campaign have in common.
pub struct Setting<'a, P> {
    /// The simulated program.
    pub simulated: &'a SimulatedProgram,
    /// Its processes.
    pub topology: &'a Topology,
    /// The clients' requests and their checks.
    pub program: &'a P,
    /// The kinds of faults that are enabled.
    pub kinds: FaultKinds,
    /// By location: how many of its members may crash without loss.
    pub survives: BTreeMap<u16, u32>,
    /// The locations whose state must not grow with the number of departed clients.
    pub bounded: Vec<u16>,
    /// Whether processes come back from each crash with their whole state.
    pub durable: bool,
}

impl<P: Program> Setting<'_, P> {
    /// Checks whether the program claims to survive the loss of `domain`, in addition to that of the fault domains `lost`.
    fn tolerates(&self, domain: u32, lost: &[u32]) -> bool {
        let locations = |domain: u32| &self.topology.domains[domain as usize].locations;
        locations(domain).iter().all(|location| {
            let count = lost.iter().filter(|other| locations(**other).contains(location)).count() as u32;
            self.survives.get(location).is_some_and(|survived| count < *survived)
        })
    }

    fn storage(&self, domain: u32) -> Storage {
        let fixed = if self.durable { Storage::Durable } else { Storage::None };
        self.topology.domains[domain as usize].cluster.map_or(fixed, |cluster| cluster.storage)
    }

    /// Returns the time after which clients send an unanswered request again, if they do.
    fn retry_us(&self) -> Option<u64> {
        self.program.retry_after_ms().map(|after_ms| after_ms.max(1) * 1_000)
    }

    fn repertoire(&self) -> Repertoire<'_> {
        Repertoire {
            kinds: &self.kinds,
            retry_us: self.retry_us(),
            durable: self.durable,
            drives: self.program.drives(),
            allows_churn: allows_churn(self.program),
            checks_retention: !self.bounded.is_empty(),
            expendable: (0..self.topology.domains.len() as u32).filter(|domain| self.tolerates(*domain, &[])).collect(),
        }
    }
}

/// What is kept of a simulation, also if generated code panics in it.
pub struct RunRecord {
    /// The choices made.
    pub choices: Choices,
    /// The trace, if one was asked for.
    pub trace: Trace,
    /// Number of events.
    pub steps: u64,
    /// How often each kind of fault occurred.
    pub fault_counts: FaultCounts,
    /// Whether a burst has left the linearizability of the history undecided.
    pub is_undecided: bool,
    /// The script that the run follows. Only the level of elements has scripts.
    pub replay: Option<Replay>,
    /// The actions so far, while they are recorded.
    recording: Option<Recording>,
    /// The actions of a recording that has ended.
    recorded: Recording,
}

impl RunRecord {
    /// Creates the record of a run that has not begun.
    pub fn new(choices: Choices, trace: Trace) -> Self {
        let (steps, fault_counts, is_undecided, replay, recording, recorded) = Default::default();
        RunRecord { choices, trace, steps, fault_counts, is_undecided, replay, recording, recorded }
    }

    /// Creates the record of a run that follows a script.
    pub fn replaying(replay: Replay, trace: Trace) -> Self {
        let choices = Choices::replay(replay.script.setup.clone());
        RunRecord { replay: Some(replay), ..RunRecord::new(choices, trace) }
    }

    /// Makes the run record its actions.
    pub fn with_recording(self) -> Self {
        RunRecord { recording: Some(Vec::new()), ..self }
    }

    /// Returns the recorded actions, and all choices.
    pub fn into_recording(self) -> (Recording, Vec<u32>) {
        (self.recording.unwrap_or(self.recorded), self.choices.into_taken())
    }

    /// Records an action, before any of its choices are made.
    #[inline]
    fn note(&mut self, now_us: u64, action: impl FnOnce() -> Action) {
        if let Some(recording) = &mut self.recording {
            recording.push((now_us, self.choices.count(), action()));
        }
    }

    fn end_recording(&mut self) {
        self.recorded = self.recording.take().unwrap_or_default();
    }
}

/// One process.
#[derive(Default)]
struct Process {
    /// None after a crash.
    host: Option<Host>,
    /// The incarnation: it grows with each crash and each restart.
    epoch: u32,
    /// A turn is in the event queue.
    is_due: bool,
    /// Its log records are being written; it takes no turn meanwhile.
    is_syncing: bool,
    paused_until_us: u64,
    /// By log: the records on disk.
    disk: Vec<Vec<Vec<u8>>>,
    /// By log: the records that are being written.
    pending: Vec<(u16, Vec<Vec<u8>>)>,
    storage: Storage,
    lazy: LazyLog,
}

struct Simulation<'a, P: Program, S: Spec> {
    setting: &'a Setting<'a, P>,
    record: &'a mut RunRecord,
    scenario: Scenario,
    event_queue: EventQueue,
    network: Network,
    processes: Vec<Process>,
    clients: Clients<'a, P, S>,
    /// By client: whether a check for overdue requests is in the event queue.
    checks_retries: Vec<bool>,
    /// The positions of present clients that leave once they have their answers.
    leaving: Vec<usize>,
    partitions: Vec<Partition>,
    /// Partial partitions, each with the time at which it ends, or [`FOREVER`].
    cuts: Vec<(Cut, u64)>,
    /// The arrivals that wait for the end of the lasting partition.
    parked: Vec<Event>,
    members: Members,
    latest_values: LatestValues,
    now_us: u64,
    /// The time of the last answer.
    answered_us: u64,
    /// Timers no longer fire.
    is_silent: bool,
    /// There was a crash that may have lost answers.
    may_lose: bool,
    outbox: Collected,
    outgoing: Vec<Message>,
    /// The regions and the records of a traced run.
    tracing: Option<Tracing>,
}

/// Runs one simulation to its end.
///
/// # Errors
/// The first violation.
pub fn simulate<P, S>(setting: &Setting<P>, spec: S, record: &mut RunRecord) -> Result<(), Violation>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let draw = |choices: &mut Choices| Scenario::draw(choices, setting.topology, &setting.repertoire());
    let mut simulation = Simulation::new(setting, spec, record, &draw);
    let result = simulation.begin().and_then(|()| match simulation.record.replay.clone() {
        Some(replay) => simulation.replay(&replay),
        None => simulation.complete(),
    });
    result.map_err(|violation| simulation.clients.explain(violation, &mut simulation.record.trace))
}

impl<'a, P, S> Simulation<'a, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    fn new(
        setting: &'a Setting<'a, P>,
        spec: S,
        record: &'a mut RunRecord,
        draw: &dyn Fn(&mut Choices) -> Scenario,
    ) -> Self {
        let topology = setting.topology;
        crate::probe::set_clock(0, 1_000);
        let number = record.choices.below(u32::MAX);
        crate::random::begin(number);
        crate::open_order::begin_simulation(number);
        let scenario = draw(&mut record.choices);
        let endpoints = topology.places.len() + scenario.all_clients as usize;
        Simulation {
            clients: Clients::new(setting.program, spec, &scenario),
            network: Network::new(topology.plan.channels.len(), endpoints),
            processes: topology
                .domain_of
                .iter()
                .map(|it| Process { storage: setting.storage(*it), ..Process::default() })
                .collect(),
            checks_retries: vec![false; scenario.all_clients as usize],
            leaving: Vec::new(),
            setting,
            record,
            scenario,
            event_queue: EventQueue::default(),
            partitions: Vec::new(),
            cuts: Vec::new(),
            parked: Vec::new(),
            members: Members::default(),
            latest_values: LatestValues::default(),
            now_us: 0,
            answered_us: 0,
            is_silent: false,
            may_lose: false,
            outbox: Collected::default(),
            outgoing: Vec::new(),
            tracing: None,
        }
    }

    fn begin(&mut self) -> Result<(), Violation> {
        self.found();
        for (place, domain) in (0..).zip(&self.setting.topology.domain_of) {
            if self.members.domains[*domain as usize].life == Life::Member {
                self.start(place)?;
            }
        }
        self.connect_founders();
        (0..self.scenario.clients).for_each(|client| self.schedule_request(client));
        if self.scenario.has_extremes {
            self.record.fault_counts.count(FaultKind::Extreme);
        }
        if self.scenario.clocks_drift {
            self.record.fault_counts.count(FaultKind::Drift);
        }
        for (number, fault) in self.scenario.faults.iter().enumerate() {
            self.event_queue.push(fault.at_us, Event::Fault(number as u32));
        }
        Ok(())
    }

    /// Starts a process with the records on its disk.
    fn start(&mut self, place: u32) -> Result<(), Violation> {
        let topology = self.setting.topology;
        let process = &mut self.processes[place as usize];
        process.epoch += 1;
        process.disk.resize(topology.plan.logs.len(), Vec::new());
        let disk = suki_runtime::Recovered::new(process.disk.clone());
        let mut host = self.host(place, &disk)?;
        if self.processes[place as usize].storage == Storage::Lazy {
            self.replay_lazily(place, &mut host)?;
        }
        let process = &mut self.processes[place as usize];
        process.host = Some(host);
        (process.is_due, process.is_syncing, process.paused_until_us) = (false, false, 0);
        let epoch = process.epoch;
        self.schedule_turn(place);
        for timer in &topology.timers[place as usize] {
            let period_us = self.period_us(place, *timer);
            let first_us = period_us / 2 + u64::from(self.record.choices.below(period_us as u32));
            self.event_queue.push(self.now_us + first_us, Event::Fire { place, epoch, timer: *timer });
        }
        Ok(())
    }

    /// A process that starts with these records.
    fn host(&self, place: u32, disk: &suki_runtime::Recovered) -> Result<Host, Violation> {
        let topology = self.setting.topology;
        let role = self.setting.program.role();
        let clients: Vec<(u16, ClientId)> =
            (0..self.scenario.all_clients).map(|number| (role, client_id(number))).collect();
        let at = topology.places[place as usize];
        // As in a real process, the node exists before its incarnation is known.
        set_self_incarnation(Incarnation::FOUNDER);
        let mut node = (self.setting.simulated.node)(at);
        if topology.twin_of[place as usize] != place {
            set_self_incarnation(self.incarnation(place).at_start(self.processes[place as usize].storage));
            node.renew();
        }
        let epoch = u64::from(self.processes[place as usize].epoch);
        Host::start(topology.plan, at, epoch, node, disk, &clients)
            .map_err(|error| Violation::new(Oracle::Failed, format!("{}: {error}", topology.name(place))))
    }

    fn incarnation(&self, place: u32) -> Incarnation {
        self.members.domains[self.setting.topology.domain_of[place as usize] as usize].incarnation
    }

    fn period_us(&self, place: u32, timer: u16) -> u64 {
        let period_us = self.setting.topology.plan.timers[timer as usize].period_ms.max(1) * 1_000;
        let clock_permille =
            if self.faults_have_ended() { 1_000 } else { self.scenario.clock_permille[place as usize] };
        period_us * u64::from(clock_permille) / 1_000
    }

    /// Runs to the end, and makes the final checks.
    fn complete(&mut self) -> Result<(), Violation> {
        self.run()?;
        self.logs_agree()?;
        match self.clients.finish() {
            // The check is exponential in the number of concurrent operations on a key. The campaign reports the number of such seeds.
            Err(Violation { oracle: Oracle::Unknown, .. }) if self.record.fault_counts.of(FaultKind::Burst) > 0 => {
                self.record.is_undecided = true;
                Ok(())
            }
            verdict => verdict,
        }
    }

    /// Runs until all requests are answered and the system is quiet.
    fn run(&mut self) -> Result<(), Violation> {
        self.await_answers(Oracle::Lost)?;
        self.scenario.faults_end_us = self.scenario.faults_end_us.min(self.now_us);
        self.check_settled()?;
        self.check_progress()?;
        self.check_retention()?;
        // Some violations show only after the last answer: duplicate replies, different logs, values that timers have
        // not repaired.
        let has_logs = !self.setting.program.atomic().is_empty();
        if has_logs {
            self.outlast_faults()?;
        }
        let linger_us = self.now_us + 2 * self.setting.topology.period_us_max + u64::from(BASE_JITTER_US);
        while self.now_us < linger_us && self.step()? {}
        self.converge()?;
        self.is_silent = true;
        let steps_max = self.record.steps + if has_logs { DRAIN_LOGS_STEPS_MAX } else { DRAIN_STEPS_MAX };
        while self.record.steps < steps_max && self.step()? {}
        Ok(())
    }

    /// Runs until all outages are over, all delayed messages have arrived, and all slow timers have fired.
    ///
    /// Logs must agree in the end, and a program may need its timers to handle these messages.
    fn outlast_faults(&mut self) -> Result<(), Violation> {
        let (until_us, steps_max) = (self.outages_end_us(), self.record.steps + DRAIN_LOGS_STEPS_MAX);
        self.event_queue.begin_round();
        while (self.now_us < until_us || !self.event_queue.is_round_over())
            && self.record.steps < steps_max
            && self.step()?
        {}
        Ok(())
    }

    /// Runs until all requests are answered.
    ///
    /// # Errors
    /// Reports a violation of `oracle` if answers cease, unless a crash may have lost them.
    fn await_answers(&mut self, oracle: Oracle) -> Result<(), Violation> {
        let since_us = self.now_us.max(self.scenario.faults_end_us);
        while !self.clients.are_done() {
            let patience_us = if self.may_lose { SETTLE_CRASHED_US_MAX } else { SETTLE_US_MAX };
            if self.now_us > since_us.max(self.answered_us) + patience_us || !self.step()? {
                break;
            }
        }
        if self.clients.are_done() || self.may_lose {
            return Ok(());
        }
        Err(Violation::new(oracle, self.clients.example_waiting().unwrap_or_else(|| "a request was never sent".into())))
    }

    /// Runs for a period of virtual time.
    fn run_for(&mut self, duration_us: u64) -> Result<(), Violation> {
        let until_us = self.now_us + duration_us;
        self.event_queue.push(until_us, Event::Wake);
        while self.now_us < until_us && self.step()? {}
        Ok(())
    }

    fn faults_have_ended(&self) -> bool {
        self.now_us >= self.scenario.faults_end_us
    }

    /// Handles the next event. Returns false if there is none.
    fn step(&mut self) -> Result<bool, Violation> {
        let Some((at_us, event)) = self.event_queue.pop() else { return Ok(false) };
        self.handle(at_us, event)?;
        if self.record.steps == STORM_STEPS_MAX && self.scenario.storm.is_some() && !self.faults_have_ended() {
            self.end_storm();
        }
        Ok(true)
    }

    #[inline]
    fn handle(&mut self, at_us: u64, event: Event) -> Result<(), Violation> {
        self.now_us = self.now_us.max(at_us);
        if event.is_consequence() {
            self.record.note(self.now_us, || Action::Consequence(event));
        }
        self.record.steps += 1;
        if self.record.steps > STEPS_MAX {
            return Err(Violation::new(Oracle::Unknown, format!("no verdict after {STEPS_MAX} steps")));
        }
        match event {
            Event::Arrival(number) => self.deliver_unordered(number)?,
            Event::OrderedArrival(number) => self.deliver_ordered(number)?,
            Event::Turn { place, epoch } => self.turn(place, epoch)?,
            Event::Synced { place, epoch } => self.synced(place, epoch),
            Event::Fire { place, epoch, timer } => self.fire(place, epoch, timer),
            Event::Request(client) => self.request(client)?,
            Event::RetryCheck(client) => self.check_retries(client)?,
            Event::Fault(number) => self.fault(number as usize)?,
            Event::Restart(domain) => self.restart(domain)?,
            Event::Connect(one, other) => self.connect(one, other),
            Event::Expire { observer, other } => self.expire(observer, other),
            Event::Timeout => self.time_out_sessions(),
            Event::Change { domain, epoch } => self.deliver_change(domain, epoch),
            Event::LazySync { place, epoch, turns } => self.lazy_synced(place, epoch, turns)?,
            Event::Fence(domain) => self.fence(domain),
            Event::Poll => self.poll(),
            Event::Wake => {}
        }
        Ok(())
    }
}
