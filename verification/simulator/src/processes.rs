//! Simulates whole processes: the shipped event loop, with its handshakes, sessions, log, snapshots and recovery.
//!
//! Every process that can be durable is, and has a machine and a disk of its own. This module takes the place of the supervisor and of
//! the operator. The choices of a seed are its scenario, so these are shrunk; all delays follow from one of them.

mod checks;
mod faults;
mod host;
mod migration;
mod replacement;
mod requests;

pub use host::Host;
pub use requests::Requests;

use crate::choices::Choices;
use crate::faults::{FaultKind, FaultKinds};
use crate::flags::Flags;
use crate::limits::{PATIENCE_MS, POLL_MS, STEPS_MAX};
use crate::oracle::{Oracle, Violation};
use crate::probe;
use crate::program::SimulatedProgram;
use crate::simulation::RunRecord;
use crate::topology::Topology;
use crate::trace::Trace;
use faults::Schedule;
use std::rc::Rc;
use suki_runtime::Place;
use suki_runtime::faults::{Features, Level};
use suki_runtime::rejoin::{Layout, Storage};
use suki_runtime::simulation::{self, Conditions, Machine, Scheduler, World};

/// The times for which the faults of a seed may continue. The long ones exceed the timeouts of sessions and of readiness, and the time in
/// which replicas compare their digests.
pub const SPANS_MS: &[u64] =
    &[100, 100, 300, 300, 600, 600, 600, 600, 600, 1_500, 1_500, 1_500, 4_000, 4_000, 8_000, 15_000];

/// The programs that run together with the simulated one. Only the level of processes has them.
#[derive(Clone, Copy, Default)]
pub struct Companions<'a> {
    /// The programs among which it finds those that it asks, by name.
    pub callees: &'a [SimulatedProgram],
    /// The program that the fault `upgrade` migrates to. With a `#[rejoin]` cluster it is another version, and all processes stop for
    /// it. Otherwise it is another plan, to which one fault domain switches at a time.
    pub successor: Option<&'a SimulatedProgram>,
}

/// One executable.
pub struct Version<'a> {
    pub program: &'a SimulatedProgram,
    pub topology: Topology,
    /// Its fingerprint.
    number: u64,
    is_service: bool,
    callees: Vec<String>,
}

impl<'a> Version<'a> {
    fn new(program: &'a SimulatedProgram, number: u64) -> Self {
        let described = program.any_node().map(|node| (node.layout(), node.is_opaque(), simulation::callees(&*node)));
        let (layout, is_service, callees) = described.unwrap_or((Layout::NONE, false, Vec::new()));
        Version { program, topology: Topology::new(program.plan, layout), number, is_service, callees }
    }

    /// Returns `place`, or the same process of a founder if its slot is vacant.
    fn occupant(&self, place: Place) -> Place {
        let cluster = self.topology.layout.cluster_at(self.program.plan, place);
        Place { member: cluster.map_or(place.member, |cluster| place.member % cluster.founders.max(1)), ..place }
    }

    /// Returns the processes that run.
    fn places(&self) -> impl Iterator<Item = Place> {
        self.program.plan.places().filter(|place| self.occupant(*place) == *place)
    }

    /// Returns its membership file. Processes find one another only on the same `network`.
    fn membership(&self, network: &str) -> String {
        let plan = self.program.plan;
        let line = |name: String| format!("{name:?} = {:?}\n", format!("{name}.{}{network}:1", plan.program));
        plan.places().map(|place| line(plan.name(place))).fold("[addresses]\n".into(), |text, line| text + &line)
    }
}

/// The programs and settings that all seeds of a campaign share.
pub struct Deployment<'a> {
    pub main: Version<'a>,
    /// The levels that apply.
    pub level: Level,
    pub features: Features,
    callees: Vec<Version<'a>>,
    successor: Option<Version<'a>>,
    kinds: FaultKinds,
}

impl<'a> Deployment<'a> {
    /// Finds the programs that `simulated` asks, directly or through others, and checks the level and the faults.
    pub fn new(
        simulated: &'a SimulatedProgram,
        companions: Companions<'a>,
        flags: &Flags,
        is_finite: bool,
    ) -> Result<Self, String> {
        let (main, mut callees) = (Version::new(simulated, 0), Vec::<Version<'_>>::new());
        let (own, mut asked) = (simulated.plan.program, main.callees.clone());
        while let Some(name) = asked.pop() {
            if callees.iter().chain([&main]).all(|known| known.program.plan.program != name) {
                let help = "pass its file to `suki-opt simulate` too, or add it with `suki::simulate(..).callee(..)`";
                let found = companions.callees.iter().find(|callee| callee.plan.program == name);
                let callee = Version::new(
                    found.ok_or_else(|| format!("cannot simulate {own} without `{name}`, which is asked: {help}"))?,
                    0,
                );
                asked.extend(callee.callees.clone());
                callees.push(callee);
            }
        }
        let features = Features {
            has_rejoin: main.topology.has_rejoin(),
            has_disks: flags.durable || main.topology.layout.clusters.iter().any(|it| it.storage != Storage::None),
            is_finite,
            asks: !main.callees.is_empty(),
            has_successor: companions.successor.is_some(),
            is_bounded: !flags.bounded.is_empty(),
        };
        let level = features.level(flags.level, &flags.kinds)?;
        let successor = companions.successor.map(|program| Version::new(program, 1));
        Ok(Deployment { main, level, features, callees, successor, kinds: flags.kinds.clone() })
    }

    fn has(&self, kind: FaultKind) -> bool {
        (self.kinds.has(kind) || kind == FaultKind::Upgrade) && self.features.can_occur(kind, Level::Processes)
    }
}

/// The work of a program, with the checks of its results.
pub trait Load {
    /// Handles what has happened. Returns the time of its last progress, and the time at which it has to run again.
    fn step(&mut self, now_ms: u64) -> Result<[u64; 2], Violation>;

    /// Describes work that is not complete, if there is any.
    fn pending(&self, hosts: &[Host<'_>]) -> Option<String>;

    /// Does the remaining work without pauses, because no fault is left.
    fn hurry(&mut self) {}

    /// Adds some work that shows whether the state has survived.
    fn extend(&mut self) {}

    /// Runs the checks that need the whole history.
    fn finish(&mut self, hosts: &[Host<'_>]) -> Result<(), Violation>;

    /// Adds the operations that explain `violation` to the trace, and returns the violation.
    fn explain(&self, violation: Violation, _: &mut Trace) -> Violation {
        violation
    }
}

/// The arguments from which a [`Load`] is created.
pub struct Start<'a, 'b> {
    pub version: &'a Version<'a>,
    pub outside: &'b Rc<Machine>,
    pub choices: &'b mut Choices,
    /// The time at which the faults end.
    pub calm_ms: u64,
}

/// The run of one seed.
struct Run<'a, 'b> {
    deployment: &'a Deployment<'a>,
    scheduler: &'b Scheduler<'b>,
    world: &'b Rc<World>,
    record: &'b mut RunRecord,
    schedule: Schedule,
    hosts: Vec<Host<'a>>,
    load: Box<dyn Load + 'a>,
    /// The time of the last progress of the load, and the time at which it has to run again.
    progress_ms: u64,
    due_ms: u64,
    checked_ms: u64,
    /// The version of the wanted slots.
    wanted: u32,
}

/// Runs one seed, whose faults continue for one of `spans_ms`.
pub fn simulate<'a>(
    deployment: &'a Deployment<'a>,
    spans_ms: &[u64],
    record: &mut RunRecord,
    load: &mut dyn FnMut(Start<'a, '_>) -> Box<dyn Load + 'a>,
) -> Result<(), Violation> {
    let seed = record.choices.below(u32::MAX);
    crate::open_order::begin_simulation(seed);
    Scheduler::run(seed.into(), probe::START_MS, record.trace.tracing(), |scheduler| {
        let (outside, world) = (&scheduler.outside, &scheduler.outside.world);
        let schedule = Schedule::draw(record, deployment, spans_ms);
        world.conditions.set(schedule.conditions);
        let load =
            load(Start { version: &deployment.main, outside, choices: &mut record.choices, calm_ms: schedule.calm_ms });
        let (hosts, progress_ms, due_ms, checked_ms, wanted) = Default::default();
        let mut run = Run {
            deployment,
            scheduler,
            world,
            record,
            schedule,
            hosts,
            load,
            progress_ms,
            due_ms,
            checked_ms,
            wanted,
        };
        let result = run.complete();
        run.record.steps = world.steps.get();
        for (at_ms, who, event, details) in world.lines.take() {
            run.record.trace.push(at_ms * 1_000, || (who, event, details));
        }
        let result = result.and_then(|()| run.load.finish(&run.hosts));
        result.map_err(|violation| run.load.explain(violation, &mut run.record.trace))
    })
}

impl<'a> Run<'a, '_> {
    fn complete(&mut self) -> Result<(), Violation> {
        let deployment = self.deployment;
        for version in [&deployment.main].into_iter().chain(&deployment.callees) {
            for place in version.places() {
                let host = self.new_host(version, place);
                host.create_member(Default::default());
                self.hosts.push(host);
            }
        }
        for (at_ms, kind) in std::mem::take(&mut self.schedule.operations) {
            self.run_until(at_ms)?;
            self.record.fault_counts.count(kind);
            match deployment.successor.as_ref().filter(|_| kind == FaultKind::Upgrade) {
                Some(next) if next.topology.has_rejoin() => self.upgrade(next)?,
                Some(next) => self.switch(next)?,
                None => self.replace_member()?,
            }
        }
        self.run_until(self.schedule.calm_ms)?;
        self.load.hurry();
        self.wait(Oracle::Lost, |run| run.load.pending(&run.hosts))?;
        self.wait_until_ready()?;
        self.load.extend();
        self.wait(Oracle::Lost, |run| run.load.pending(&run.hosts))
    }

    /// Creates a host with an empty disk. It has the machine of any earlier process with its name.
    fn new_host(&self, version: &'a Version<'a>, place: Place) -> Host<'a> {
        let (plan, Deployment { main, callees, .. }) = (version.program.plan, self.deployment);
        let is_callee = callees.iter().any(|callee| std::ptr::eq(callee, version));
        let name = if is_callee { format!("{}:{}", plan.program, plan.name(place)) } else { plan.name(place) };
        let earlier = self.hosts.iter().map(|host| &host.machine).find(|machine| machine.name == name).cloned();
        let machine = earlier.unwrap_or_else(|| Machine::new(self.world, name));
        let mut host = Host::new(version, place, machine, self.schedule.log_bytes);
        for known in callees.iter().chain([main, version]) {
            host.provide(known.program.plan.program, known.membership(""));
        }
        host.want(self.wanted);
        host
    }

    /// Lets some time pass, at most up to `until_ms`, and handles what has happened.
    fn step(&mut self, until_ms: u64) -> Result<(), Violation> {
        let before_ms = self.world.now_ms();
        let due = self.hosts.iter().filter_map(Host::due_ms).chain(self.schedule.due_ms());
        self.scheduler.advance(due.fold(until_ms.min(self.due_ms), u64::min).clamp(before_ms + 1, before_ms + POLL_MS));
        let now_ms = self.world.now_ms();
        if let Some(message) = self.world.panic.take() {
            return Err(Violation::new(Oracle::Panic, message));
        }
        if let Some(why) = probe::take_violation() {
            return Err(Violation::new(Oracle::Invariant, why));
        }
        if self.world.steps.get() > STEPS_MAX {
            return Err(Violation::new(Oracle::Unknown, format!("no verdict after {STEPS_MAX} steps")));
        }
        if now_ms >= self.schedule.calm_ms {
            self.world.conditions.set(Conditions::default());
        }
        self.inject_faults(now_ms);
        self.hosts.iter_mut().try_for_each(|host| host.supervise(now_ms))?;
        if now_ms >= self.checked_ms + POLL_MS / 2 {
            self.checked_ms = now_ms;
            checks::check(&mut self.hosts, self.world)?;
        }
        [self.progress_ms, self.due_ms] = self.load.step(now_ms)?;
        Ok(())
    }

    fn run_until(&mut self, until_ms: u64) -> Result<(), Violation> {
        while self.world.now_ms() < until_ms {
            self.step(until_ms)?;
        }
        Ok(())
    }

    fn run_for(&mut self, duration_ms: u64) -> Result<(), Violation> {
        self.run_until(self.world.now_ms() + duration_ms)
    }

    /// Runs until nothing is `pending`. Reports a violation of `oracle` if that takes too long without faults.
    fn wait(&mut self, oracle: Oracle, mut pending: impl FnMut(&Self) -> Option<String>) -> Result<(), Violation> {
        let since_ms = self.world.now_ms().max(self.schedule.calm_ms);
        while let Some(why) = pending(self) {
            if self.world.now_ms() > since_ms.max(self.progress_ms) + PATIENCE_MS {
                return Err(Violation::new(oracle, why));
            }
            self.step(u64::MAX)?;
        }
        Ok(())
    }

    /// Runs until all hosts have reached a `goal` at the same time.
    fn wait_for(&mut self, goal: &str, has_reached: impl Fn(&Host<'_>) -> bool) -> Result<(), Violation> {
        self.wait(Oracle::Settled, |run| {
            run.hosts
                .iter()
                .find(|host| !has_reached(host))
                .map(|host| format!("{} does not {goal}", host.machine.name))
        })
    }

    fn wait_until_ready(&mut self) -> Result<(), Violation> {
        let wanted = self.wanted.into();
        self.wait_for("become ready", |host| {
            host.health().is_some_and(|health| health.is_ready)
                && (!host.version.topology.has_rejoin() || host.members().is_some_and(|it| it.has_completed(wanted)))
        })
    }
}
