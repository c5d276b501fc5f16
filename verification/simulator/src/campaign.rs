//! Runs many seeds and reports the first one that fails.

use crate::choices::Choices;
use crate::clients::allows_churn;
use crate::evidence::{self, Evidence};
use crate::faults::{FaultCounts, FaultKind};
use crate::flags::{Flags, USAGE};
use crate::limits::{PROCESS_STEP_COST, SEEDS_PER_PROCESS_SEED, SEEDS_PER_TURN};
use crate::oracle::{Oracle, Violation};
use crate::planning;
use crate::processes::{self, Companions, Deployment, Requests};
use crate::program::SimulatedProgram;
use crate::report::{FailedSeed, Findings, Replies, Report};
use crate::script::{self, Ending, Replay, Script};
use crate::shrink::{FailingRun, shrink};
use crate::simulation::{RunRecord, Setting, simulate};

use crate::trace::Trace;
use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::{Mutex, Once};
use suki_runtime::client::check::Spec;
use suki_runtime::client::erased::{self, ErasedProgram, ErasedSpec, ProgramObject};
use suki_runtime::client::program::Program;
use suki_runtime::faults::Level;
use suki_runtime::host;

thread_local! {
    /// The message of the last panic on this thread.
    static PANIC_MESSAGE: RefCell<String> = const { RefCell::new(String::new()) };
}

/// The `main` of a simulation: reads the flags, simulates, and prints the report. Exit codes: 0 no violation, 1 a
/// violation, 2 wrong flags. With `--count` or `--trace-requests FILE`, it makes the [runs for planning](crate::planning) instead.
///
/// The program may ask any of the `callees`.
pub fn main<P, S>(
    simulated: &SimulatedProgram,
    callees: &[SimulatedProgram],
    program: P,
    spec: impl Fn() -> S + Sync,
) -> ExitCode
where
    P: Program + Sync,
    S: Spec<Request = P::Request, Reply = P::Reply>,
    P::Request: 'static,
    P::Reply: 'static,
{
    let (companions, program) = (Companions { callees, successor: None }, erased::shared_program::<P, S>(program));
    let spec = || erased::spec(spec());
    match &Vec::from_iter(host::arguments())[..] {
        [flag] if flag == "--count" => planning::print_counts(simulated, &program, &spec),
        [flag, file] if flag == "--trace-requests" => planning::print_traces(simulated, &program, &spec, file),
        arguments => finish(start(simulated, companions, &program, &spec, arguments.to_vec())),
    }
}

/// Runs a campaign. It is not generic, so that it is compiled with this crate.
fn start(
    simulated: &SimulatedProgram,
    companions: Companions<'_>,
    program: &ErasedProgram<dyn ProgramObject + Sync>,
    spec: &(dyn Fn() -> ErasedSpec + Sync),
    arguments: Vec<String>,
) -> Result<Findings, String> {
    campaign(simulated, companions, program, &spec, read_flags(arguments.into_iter(), simulated, program)?)
}

/// Prints a report or an error in the flags, and returns the exit code.
pub(crate) fn finish(findings: Result<Findings, String>) -> ExitCode {
    let findings = match findings {
        Ok(findings) => findings,
        Err(error) => {
            host::say(&error);
            return ExitCode::from(2);
        }
    };
    host::say(&serde_json::to_string(&findings).unwrap_or_default());
    ExitCode::from(u8::from(!findings.report.violations.is_empty()))
}

/// Simulates a program within another program, such as a test. `arguments` are the flags of [`main`].
///
/// Returns the report, and the elements that its checks have seen.
///
/// # Errors
/// Fails if a flag is wrong, or if a program that is asked is missing.
pub fn simulate_program<P, S>(
    simulated: &SimulatedProgram,
    companions: Companions<'_>,
    program: P,
    spec: impl Fn() -> S + Sync,
    arguments: impl Iterator<Item = String>,
) -> Result<(Report, Evidence), String>
where
    P: Program + Sync,
    S: Spec<Request = P::Request, Reply = P::Reply>,
    P::Request: 'static,
    P::Reply: 'static,
{
    let program = erased::shared_program::<P, S>(program);
    let mut findings = start(simulated, companions, &program, &|| erased::spec(spec()), arguments.collect())?;
    let evidence = std::mem::take(&mut findings.evidence);
    Ok((findings.into_report(), evidence))
}

/// Parses the flags, and refuses a check that could never run.
fn read_flags(
    arguments: impl Iterator<Item = String>,
    simulated: &SimulatedProgram,
    program: &impl Program,
) -> Result<Flags, String> {
    let flags = Flags::read(arguments, simulated.plan).map_err(|error| format!("{error}\n\n{USAGE}"))?;
    if flags.bounded.is_empty() || allows_churn(program) {
        return Ok(flags);
    }
    Err("--bounded needs clients that can leave: a workload with `drive` and without `deliver`, and a program without \
         fixed client IDs"
        .into())
}

/// Simulates seed after seed, up to the first that fails; that one is shrunk.
pub(crate) fn campaign<P, S>(
    simulated: &SimulatedProgram,
    companions: Companions<'_>,
    program: &P,
    spec: &(impl Fn() -> S + Sync),
    flags: Flags,
) -> Result<Findings, String>
where
    P: Program + Sync,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    host::choose_mutant(flags.mutant);
    let deployment = Deployment::new(simulated, companions, &flags, false)?;
    let topology = &deployment.main.topology;
    let Flags { kinds, survives, bounded, durable, .. } = flags.clone();
    let setting = Setting { simulated, topology, program, kinds, survives, bounded, durable };
    let whole = |record: &mut RunRecord| {
        processes::simulate(&deployment, processes::SPANS_MS, record, &mut |start| {
            Box::new(Requests::new(program, spec(), start))
        })
    };
    Ok(run_levels(&flags, &deployment, [&|record| simulate(&setting, spec(), record), &whole]))
}

/// Runs the campaign of each level that applies, until one fails.
pub(crate) fn run_levels(flags: &Flags, deployment: &Deployment<'_>, [elements, processes]: [Run<'_>; 2]) -> Findings {
    let can_occur = |kind, level| deployment.features.can_occur(kind, level);
    let whole =
        |flags: &Flags| run_campaign(flags, PROCESS_STEP_COST, |kind| can_occur(kind, Level::Processes), processes);
    if deployment.level == Level::Processes {
        return whole(flags);
    }
    let Findings { mut report, undecided, mut evidence, .. } =
        run_campaign(flags, 1, |kind| can_occur(kind, Level::Elements), elements);
    let replies = Some(Replies::of(&evidence));
    if deployment.level == Level::Both && report.violations.is_empty() {
        let Findings { report: more, evidence: seen, .. } =
            whole(&Flags { seeds: report.seeds.div_ceil(SEEDS_PER_PROCESS_SEED), trace: false, ..flags.clone() });
        evidence.add(seen);
        more.faults.into_iter().for_each(|(kind, count)| *report.faults.entry(kind).or_default() += count);
        (report.steps, report.violations) = (report.steps + more.steps, more.violations);
        report.violations.iter_mut().for_each(|failed| failed.why.push_str(" (at the level of processes)"));
    }
    Findings { report, undecided, replies, evidence }
}

/// Simulates one seed.
type Run<'a> = &'a (dyn Fn(&mut RunRecord) -> Result<(), Violation> + Sync);

/// Implements a campaign, given the faults that `can_occur` and the simulation of one seed.
fn run_campaign(flags: &Flags, step_cost: u64, can_occur: impl Fn(FaultKind) -> bool, run: Run<'_>) -> Findings {
    keep_messages();
    let shared = Mutex::new(Progress { next: 0, end: 0, failed: None, findings: Findings::default() });
    let fault_counts = Mutex::new(FaultCounts::default());
    while lock(&shared).begin_round(flags, step_cost) {
        std::thread::scope(|scope| {
            for _ in 0..flags.jobs.max(1) {
                scope.spawn(|| run_seeds(run, flags.first_seed, &shared, &fault_counts));
            }
        });
    }
    let Progress { failed, findings: Findings { mut report, undecided, evidence, .. }, .. } =
        shared.into_inner().unwrap_or_else(|poisoned| poisoned.into_inner());
    let fault_counts = fault_counts.into_inner().unwrap_or_else(|poisoned| poisoned.into_inner());
    let kinds = FaultKind::ALL.into_iter().filter(|kind| can_occur(*kind));
    report.faults = kinds.map(|kind| (kind.as_str(), fault_counts.of(kind))).collect();
    let explain = || {
        report.violations.extend(failed.map(|failed| minimized(run, failed, flags.shrinks, step_cost)));
        if flags.trace {
            report.trace = attempt(run, RunRecord::new(Choices::of_seed(flags.first_seed), Trace::full()))
                .lines(Trace::into_lines);
        }
    };
    // The caller's thread may have an async runtime, within which no other can run.
    std::thread::scope(|scope| drop(scope.spawn(explain)));
    Findings { report, undecided, replies: None, evidence }
}

/// Returns the message of the last panic in a simulated program on this thread.
pub(crate) fn last_panic() -> String {
    PANIC_MESSAGE.with_borrow(Clone::clone)
}

/// Keeps the messages of panics in simulated programs. Other threads of this process may panic on their own account.
pub(crate) fn keep_messages() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let others = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| match crate::probe::is_active() {
            true => {
                PANIC_MESSAGE.set(info.to_string());
                suki_runtime::simulation::note_panic(&last_panic());
            }
            false => others(info),
        }));
    });
}

/// State that the threads share.
struct Progress {
    /// The next seed to hand out, counted from 0.
    next: u64,
    end: u64,
    /// The lowest seed that has failed so far.
    failed: Option<FirstFailure>,
    findings: Findings,
}

impl Progress {
    /// Adds the seeds of the next round. Returns false if a seed has failed, or if the seeds or the budget are spent.
    ///
    /// The budget is tested only between rounds, so the number of threads does not affect which seeds run.
    fn begin_round(&mut self, flags: &Flags, step_cost: u64) -> bool {
        let is_spent = flags.budget.is_some_and(|budget| self.findings.report.steps * step_cost >= budget);
        let more = flags.budget.map_or(flags.seeds, |_| (self.end / 8).max(SEEDS_PER_TURN));
        self.end = flags.seeds.min(self.end.saturating_add(more));
        self.failed.is_none() && !is_spent && self.next < self.end
    }
}

struct FirstFailure {
    seed: u64,
    violation: Violation,
    failing: FailingRun,
}

fn run_seeds(run: Run<'_>, first_seed: u64, shared: &Mutex<Progress>, fault_counts: &Mutex<FaultCounts>) {
    let (mut seeds, mut steps, mut undecided, mut all) = (0, 0, 0, FaultCounts::default());
    let mut evidence = Evidence::default();
    loop {
        let (from, to) = {
            let mut shared = lock(shared);
            let from = shared.next;
            shared.next = shared.end.min(from + SEEDS_PER_TURN);
            (from, shared.next)
        };
        if from == to {
            break;
        }
        for seed in (from..to).map(|seed| first_seed.wrapping_add(seed)) {
            let done = attempt(run, RunRecord::new(Choices::of_seed(seed), Trace::default()));
            (seeds, steps) = (seeds + 1, steps + done.record.steps);
            undecided += u64::from(done.record.is_undecided);
            evidence.add(done.evidence);
            all.add(&done.record.fault_counts);
            if let Err(violation) = done.ended {
                let failing = FailingRun { choices: done.record.choices.into_taken(), steps: done.record.steps };
                let mut shared = lock(shared);
                // Lower seeds have been handed out already, so the lowest failing seed is always found.
                shared.end = shared.end.min(shared.next);
                if shared.failed.as_ref().is_none_or(|failed| seed < failed.seed) {
                    shared.failed = Some(FirstFailure { seed, violation, failing });
                }
                break;
            }
        }
    }
    let mut shared = lock(shared);
    shared.findings.report.seeds += seeds;
    shared.findings.report.steps += steps;
    shared.findings.undecided += undecided;
    shared.findings.evidence.add(evidence);
    lock(fault_counts).add(&all);
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
}

/// The result of one simulation.
struct Attempt {
    ended: Result<(), Violation>,
    record: RunRecord,
    evidence: Evidence,
}

impl Attempt {
    /// Formats the trace, and appends the violation.
    fn lines(self, format: fn(Trace) -> Vec<String>) -> Vec<String> {
        let mut lines = format(self.record.trace);
        lines.extend(self.ended.err().map(|violation| violation.to_string()));
        lines
    }

    fn violates(&self, oracle: Oracle) -> bool {
        self.ended.as_ref().is_err_and(|found| found.oracle == oracle)
    }
}

fn attempt(run: Run<'_>, mut record: RunRecord) -> Attempt {
    let ended = crate::probe::scope(|| catch_unwind(AssertUnwindSafe(|| run(&mut record))));
    let ended = ended.unwrap_or_else(|_| Err(Violation::new(Oracle::Panic, PANIC_MESSAGE.take())));
    Attempt { ended, record, evidence: evidence::take() }
}

/// Returns the smallest simulation found that fails with the same oracle. Without `shrinks`, that is the failed one itself.
fn minimized(run: Run<'_>, failed: FirstFailure, shrinks: bool, step_cost: u64) -> FailedSeed {
    let FirstFailure { seed, violation: Violation { oracle, why }, failing } = failed;
    let steps = failing.steps;
    let retry = |candidate| {
        let done = attempt(run, RunRecord::new(Choices::replay(candidate), Trace::default()));
        let (steps, is_alike) = (done.record.steps, done.violates(oracle));
        (steps * step_cost, is_alike.then(|| FailingRun { choices: done.record.choices.into_taken(), steps }))
    };
    let choices = if shrinks { shrink(failing, retry) } else { failing }.choices;
    let record = match shrinks.then(|| shortest_replay(run, &choices, oracle)).flatten() {
        Some(replay) => RunRecord::replaying(replay, Trace::kept()),
        None => RunRecord::new(Choices::replay(choices), Trace::kept()),
    };
    let done = attempt(run, record);
    FailedSeed {
        seed,
        oracle: oracle.as_str(),
        why: done.ended.as_ref().err().map_or(why, |found| found.why.clone()),
        steps: [steps, done.record.steps],
        trace: done.lines(Trace::into_counterexample),
    }
}

/// Records the failing run of `choices` as a script, and shrinks that. Returns `None` if no script shows the violation.
fn shortest_replay(run: Run<'_>, choices: &[u32], oracle: Oracle) -> Option<Replay> {
    let ending = Ending::of(oracle)?;
    let record = |record: RunRecord| {
        let done = attempt(run, record.with_recording());
        (done.record.steps, done.violates(oracle).then(|| done.record.into_recording()))
    };
    let (_, first) = record(RunRecord::new(Choices::replay(choices.to_vec()), Trace::default()));
    // Whole processes and programs without clients record no actions.
    let (recording, choices) = first.filter(|(recording, _)| !recording.is_empty())?;
    script::shrink(Script::new(&recording, &choices, ending), |replay| {
        let (steps, failing) = record(RunRecord::replaying(replay, Trace::default()));
        (steps, failing.map(|(recording, choices)| Script::new(&recording, &choices, ending)))
    })
}
