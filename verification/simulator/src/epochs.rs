//! Simulates a program that reads files and ends by itself.
//!
//! At the level of elements, a seed chooses the order of turns and the frames that each turn gets. At the level of processes, all are
//! durable, and crash. The oracle is the run without faults: each of its files must be published exactly once, with the same rows. An
//! epoch that closes early, or is lost or repeated, changes the files.

mod output;
#[cfg(test)]
mod tests;

use crate::campaign::{finish, run_levels};
use crate::choices::Choices;
use crate::faults::{FaultKind, FaultKinds};
use crate::flags::{Flags, USAGE};
use crate::limits::{BUDGET_JOB_SEEDS_MAX, FAULTS_MAX, STEPS_MAX};
use crate::oracle::{Oracle, Violation};
use crate::processes::{self, Companions, Deployment};
use crate::program::SimulatedProgram;
use crate::report::{Findings, Report};
use crate::simulation::RunRecord;
use crate::topology::Topology;
use crate::trace::Trace;
use output::{Consumer, Output, is_clock};
use std::collections::{BTreeMap, VecDeque};
use std::process::ExitCode;
use std::sync::OnceLock;
use suki_runtime::Recovered;
use suki_runtime::host::{self, Host, Receiver};
use suki_runtime::rejoin::Layout;
use suki_runtime::simulation::Conditions;

/// The contents of published files, by path. Standard output appears as files whose names begin with `stdout-`.
pub type Files = BTreeMap<String, String>;

/// The longest pause of a process or delay of a link, in steps.
const HOLD_STEPS_MAX: u32 = 200;
/// The times for which the faults of whole processes may continue. Turns usually take no time, so a program soon ends.
const SPANS_MS: &[u64] = &[20, 60, 200, 600, SLOW_SPAN_MS, SLOW_SPAN_MS];
/// The span of seeds with slow turns. Only a maintenance round takes a snapshot, and in other seeds a short job ends before the first.
const SLOW_SPAN_MS: u64 = 2_000;
/// The longest time that a slow turn takes.
const SLOW_TURN_MS: u64 = 400;

/// Implements the `main` of a generated simulation, like [`main`](crate::main).
pub fn main(simulated: &SimulatedProgram) -> ExitCode {
    finish(campaign(simulated, host::arguments()))
}

/// Simulates seed after seed. `arguments` are the flags of [`main`].
///
/// # Errors
/// Fails if a flag is wrong.
pub fn simulate(simulated: &SimulatedProgram, arguments: impl Iterator<Item = String>) -> Result<Report, String> {
    campaign(simulated, arguments).map(Findings::into_report)
}

fn campaign(simulated: &SimulatedProgram, arguments: impl Iterator<Item = String>) -> Result<Findings, String> {
    let flags = Flags::read(arguments, simulated.plan).map_err(|error| format!("{error}\n\n{USAGE}"))?;
    if !flags.survives.is_empty() || !flags.bounded.is_empty() {
        return Err("--survives and --bounded need clients, and the program has none".into());
    }
    if simulated.any_node().is_some_and(|node| !suki_runtime::simulation::callees(&*node).is_empty()) {
        return Err("cannot simulate a program that ends by itself and asks another: test both with `run`".into());
    }
    let seeds = if flags.budget.is_some() { flags.seeds.min(BUDGET_JOB_SEEDS_MAX) } else { flags.seeds };
    let flags = Flags { durable: true, seeds, ..flags };
    let (deployment, files) = (Deployment::new(simulated, Companions::default(), &flags, true)?, OnceLock::new());
    let expected = || files.get_or_init(|| without_faults(simulated)).as_ref().map_err(Clone::clone);
    let elements =
        |record: &mut RunRecord| Run::start(simulated, &flags.kinds, Some(expected()?), record)?.complete().map(drop);
    let whole = |record: &mut RunRecord| {
        let expected = Some(expected()?);
        processes::simulate(&deployment, SPANS_MS, record, &mut |start| {
            if start.calm_ms >= SLOW_SPAN_MS {
                start.outside.world.conditions.update(|usual| Conditions { busy_ms: SLOW_TURN_MS, ..usual });
            }
            Box::new(Consumer { output: Output::new(expected), machine: start.outside.clone(), published_ms: 0 })
        })
    };
    Ok(run_levels(&flags, &deployment, [&elements, &whole]))
}

/// Runs the program without faults, and returns the files that it publishes.
///
/// # Errors
/// Describes why the program does not finish.
pub fn files(simulated: &SimulatedProgram) -> Result<Files, String> {
    without_faults(simulated).map_err(|violation| violation.why)
}

fn without_faults(simulated: &SimulatedProgram) -> Result<Files, Violation> {
    let mut record = RunRecord::new(Choices::replay(Vec::new()), Trace::default());
    Run::start(simulated, &FaultKinds::NONE, None, &mut record)?.complete()
}

/// One channel between two processes, which are identified by their positions in the plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Link {
    from: usize,
    to: usize,
    channel: u16,
}

/// The run of one seed at the level of elements.
struct Run<'a> {
    simulated: &'a SimulatedProgram,
    topology: Topology,
    kinds: &'a FaultKinds,
    record: &'a mut RunRecord,
    /// The processes, each with whether it needs a turn even if nothing arrives.
    processes: Vec<(Host, bool)>,
    /// The frames in flight. Only those of one channel keep their order.
    links: BTreeMap<Link, VecDeque<Vec<u8>>>,
    /// A paused process, and a delayed link, each with the step at which that ends.
    paused: Option<(usize, u64)>,
    delayed: Option<(Link, u64)>,
    output: Output<'a>,
}

impl<'a> Run<'a> {
    fn start(
        simulated: &'a SimulatedProgram,
        kinds: &'a FaultKinds,
        expected: Option<&'a Files>,
        record: &'a mut RunRecord,
    ) -> Result<Self, Violation> {
        let (plan, output) = (simulated.plan, Output::new(expected));
        let start = |place| match Host::start(plan, place, 1, (simulated.node)(place), &Recovered::default(), &[]) {
            Ok(host) => Ok((host, true)),
            Err(error) => Err(Violation::new(Oracle::Failed, format!("{}: {error}", plan.name(place)))),
        };
        let (processes, topology) =
            (plan.places().map(start).collect::<Result<_, _>>()?, Topology::new(plan, Layout::NONE));
        Ok(Run {
            simulated,
            topology,
            kinds,
            record,
            processes,
            links: BTreeMap::new(),
            paused: None,
            delayed: None,
            output,
        })
    }

    fn complete(mut self) -> Result<Files, Violation> {
        let choices = &mut self.record.choices;
        let (fault_permille, timer_permille) = (choices.pick(&[0, 10, 50, 200]), choices.pick(&[0, 0, 0, 100]));
        let mut has_just_waited = false;
        while self.record.steps < STEPS_MAX {
            self.record.steps += 1;
            if self.record.choices.chance(fault_permille) {
                self.fault();
            }
            let runnable = self.runnable();
            if !runnable.is_empty() {
                let (at, fires) = (self.record.choices.pick(&runnable), self.record.choices.chance(timer_permille));
                if fires
                    && self
                        .armed_timers(at)
                        .iter()
                        .any(|timer| is_clock(self.topology.plan.timers[usize::from(*timer)].name))
                {
                    self.output.expected = None;
                }
                has_just_waited &= !self.turn(at, fires)?;
            } else if self.paused.take().is_none() & self.delayed.take().is_none() {
                let waiting = (0..)
                    .zip(&self.processes)
                    .filter(|(_, (host, _))| host.progress().is_none_or(|it| !it.is_finished));
                let waiting = Vec::from_iter(waiting.map(|(at, _)| self.topology.name(at)));
                if waiting.is_empty() {
                    return self.output.complete();
                }
                // Only a timer can help now.
                let has_progressed =
                    (0..self.processes.len()).try_fold(false, |any, at| self.turn(at, true).map(|it| any | it))?;
                if std::mem::replace(&mut has_just_waited, !has_progressed) && !has_progressed {
                    return Err(Violation::new(Oracle::Stalled, format!("{} cannot finish", waiting.join(", "))));
                }
            }
        }
        Err(Violation::new(Oracle::Unknown, format!("the program has not finished after {STEPS_MAX} steps")))
    }

    fn armed_timers(&self, at: usize) -> Vec<u16> {
        self.topology.timers[at].iter().copied().filter(|timer| self.processes[at].0.is_armed(*timer)).collect()
    }

    /// Returns the links on which a process can receive.
    fn inbound(&self, at: usize) -> Vec<Link> {
        let is_open = |link: &Link| link.to == at && self.delayed.is_none_or(|(delayed, _)| delayed != *link);
        self.links.iter().filter(|(link, frames)| is_open(link) && !frames.is_empty()).map(|(link, _)| *link).collect()
    }

    /// Returns the processes that can take a turn.
    fn runnable(&mut self) -> Vec<usize> {
        let now = self.record.steps;
        self.paused.take_if(|(_, until)| *until <= now);
        self.delayed.take_if(|(_, until)| *until <= now);
        let running = (0..self.processes.len()).filter(|at| self.paused.is_none_or(|(paused, _)| paused != *at));
        running.filter(|at| self.processes[*at].1 || !self.inbound(*at).is_empty()).collect()
    }

    /// Runs a turn with some of the frames for a process. Returns whether it has sent or published anything.
    fn turn(&mut self, at: usize, fires: bool) -> Result<bool, Violation> {
        let (timers, inbound) = (if fires { self.armed_timers(at) } else { Vec::new() }, self.inbound(at));
        let Run { simulated, topology, record, links, output, .. } = self;
        let ((host, wants_turn), name, now_us) =
            (&mut self.processes[at], || topology.name(at as u32), record.steps * 1_000);
        let failed = |why: &dyn std::fmt::Display| Violation::new(Oracle::Failed, format!("{}: {why}", name()));
        for link @ Link { from, channel, .. } in inbound {
            let frames = links.entry(link).or_default();
            let left = record.choices.below(frames.len() as u32 + 1) as usize;
            for frame in frames.drain(..frames.len() - left) {
                record.trace.push(now_us, || {
                    let (stream, from) =
                        (topology.plan.channels[usize::from(channel)].name, topology.name(from as u32));
                    (name(), "receives", format!("{stream} from {from}: {}", simulated.shown(channel, &frame)))
                });
                host.receive(channel, topology.sender(channel, from as u32), &frame).map_err(|error| failed(&error))?;
            }
        }
        timers.into_iter().for_each(|timer| host.fire(timer));
        let (mut has_sent, published) = (false, output.published.len());
        *wants_turn = host.turn(|receiver, frame| {
            if let Receiver::Place(to) = receiver {
                let link = Link { from: at, to: topology.number(to) as usize, channel: frame.channel };
                links.entry(link).or_default().push_back(frame.payload.to_vec());
                has_sent = true;
            }
        });
        host.ended().map_or(Ok(()), |why| Err(failed(why)))?;
        output.collect(|file| record.trace.push(now_us, || (name(), "publishes", file)))?;
        Ok(has_sent || output.published.len() > published)
    }

    fn fault(&mut self) {
        let RunRecord { choices, trace, steps, fault_counts, .. } = &mut *self.record;
        let (kind, at) =
            (choices.pick(&[FaultKind::Pause, FaultKind::Delay]), choices.below(self.processes.len() as u32));
        let links = Vec::from_iter(self.links.keys().copied().filter(|link| link.to == at as usize));
        let until = *steps + u64::from(choices.below(HOLD_STEPS_MAX));
        match kind {
            _ if !self.kinds.has(kind) || fault_counts.of(kind) >= FAULTS_MAX.into() => return,
            FaultKind::Pause => self.paused = Some((at as usize, until)),
            _ if links.is_empty() => return,
            _ => self.delayed = Some((choices.pick(&links), until)),
        }
        fault_counts.count(kind);
        trace.push(*steps * 1_000, || (self.topology.name(at), kind.as_str(), String::new()));
    }
}
