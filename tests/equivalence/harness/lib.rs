//! Runs a compiled source and its plan in the simulator, and compares them. Each batch of programs links this crate.
//!
//! The arguments of a batch are the number of a program, its seed, and its properties. It prints the number of results of the
//! plan, or a difference, in which case it exits with 1.

mod clients;
mod laws;
mod migrations;

use clients::{Clients, Crash, Log, VICTIM};
use std::any::Any;
use std::sync::{Arc, Mutex};
use suki::native::Executable;
use suki_runtime::ClientId;
use suki_runtime::client::check::NoSpec;
use suki_runtime::client::program::{Collected, Outbox};
use suki_simulator::{Report, SimulatedProgram, epochs};

/// The number of schedules of a program with epochs, of one with deterministic results, and of a store.
const EPOCH_SCHEDULES: u64 = 3;
const FUNCTION_SCHEDULES: u64 = 16;
const STORE_SCHEDULES: u64 = 64;
/// The number of schedules in which a client of a function crashes.
const CRASH_SCHEDULES: u64 = 4;
/// The number for a lazy store. Few schedules crash it between an acknowledgement and the next periodic sync.
const LAZY_SCHEDULES: u64 = 300;
/// The number of runs with migrations.
const MIGRATION_SCHEDULES: u64 = 5;
/// The laws that hold only if no message is lost.
const NEED_DELIVERY: [&str; 4] = ["answered", "balanced", "own-writes", "prefix"];

/// Routes an encoded row from an input to its receivers.
type Route = dyn Fn(&str, ClientId, &[u8], &mut Collected) + Sync;

/// A source or a plan, as one back end has built it.
pub struct Subject {
    pub program: SimulatedProgram,
    pub send: Box<Route>,
}

/// The properties that the fragments of a program have established.
#[derive(Clone, Copy)]
struct Properties(&'static [String]);

impl Properties {
    fn has(self, name: &str) -> bool {
        self.0.iter().any(|it| it == name)
    }
}

/// Returns the number of the program to run.
pub fn selected() -> usize {
    std::env::args().nth(1).and_then(|number| number.parse().ok()).expect("the first argument is a number")
}

/// Compares a Rust program with the plans in `N.VERSION.plan`. Prints the program instead if these files do not exist yet.
pub fn compare_native(flow: Result<suki::Flow, suki::Problems>, row: fn(&[u8]) -> Box<dyn Any>) {
    let flow = flow.unwrap_or_else(|problems| fail(&format!("invalid: {problems}")));
    let texts = (0..).map_while(|version| std::fs::read_to_string(format!("{}.{version}.plan", selected())).ok());
    let executables = Vec::from_iter(texts.map(|text| {
        let (text, annex) = suki_ir::state::Annex::split(&text);
        let executable = Executable::planned("case", &suki_ir::parse(text).0, &flow.program, &flow.makes)
            .unwrap_or_else(|unbound| fail(&format!("unbound: {unbound:?}")));
        executable.with_annex(annex.expect("the plan has metadata"))
    }));
    if executables.is_empty() {
        return print!("{}", flow.program);
    }
    compare(Vec::from_iter(executables.into_iter().map(|executable| Subject {
        program: executable.simulated(),
        send: Box::new(move |port, client, bytes, out| {
            assert!(
                executable.send(port, client, &*row(bytes), |channel, to, sent| out.send_encoded(channel, to, sent))
            );
        }),
    })));
}

/// Compares a source with its plan, which are the first two `subjects`, and migrates through all of them.
pub fn compare(subjects: Vec<Subject>) {
    let arguments = Vec::leak(std::env::args().collect());
    let first = 1_000 * arguments[2].parse::<u64>().expect("the second argument is a seed");
    let (properties, subjects) = (Properties(&arguments[3..]), &*subjects.leak());
    let (source, plan) = (&subjects[0], &subjects[1]);
    let results: usize = if properties.has("epoch") {
        compare_files(source, plan, first)
    } else if properties.has("function") {
        (first..first + CRASH_SCHEDULES).for_each(|seed| compare_crash(source, plan, properties, seed));
        (first..first + FUNCTION_SCHEDULES).map(|seed| compare_replies(source, plan, properties, seed)).sum()
    } else {
        // The source only confirms that the fragments claim no law wrongly, so fewer schedules suffice.
        (first..first + STORE_SCHEDULES / 4)
            .for_each(|seed| drop(run("source", source, properties, seed, is_durable(seed))));
        let count = if properties.has("lazy") { LAZY_SCHEDULES } else { STORE_SCHEDULES };
        let logs = (first..first + count).map(|seed| run("plan", plan, properties, seed, is_durable(seed)));
        logs.map(|log| laws::replies(&log.history).count()).sum()
    };
    if !laws::NOT_MIGRATED.iter().any(|property| properties.has(property)) {
        (first..first + MIGRATION_SCHEDULES).for_each(|seed| migrations::compare(subjects, properties, seed));
    }
    print!("{results}");
}

fn fail(difference: &str) -> ! {
    println!("{difference}");
    std::process::exit(1)
}

/// Returns whether crashed processes recover under this seed. Otherwise only those with `recover` or `#[rejoin]` return.
fn is_durable(seed: u64) -> bool {
    seed % 4 != 3
}

fn expect_no_violation(name: &str, report: Result<Report, String>) {
    if let Some(failed) = report.expect("the flags are valid").violations.first() {
        fail(&format!("{name} {}: {}, in schedule {}", failed.oracle, failed.why, failed.seed));
    }
}

/// Simulates one schedule, and checks the laws.
fn run(name: &str, subject: &'static Subject, properties: Properties, seed: u64, is_durable: bool) -> Log {
    run_with_crash(name, subject, properties, (seed, None), is_durable)
}

fn run_with_crash(
    name: &str,
    subject: &'static Subject,
    properties: Properties,
    (seed, crash): (u64, Option<Crash>),
    is_durable: bool,
) -> Log {
    let is_durable = is_durable && !properties.has("recovers");
    let faults = match seed % 2 {
        0 => "restart",
        _ if properties.has("replaceable") => "crash,restart,pause,partition,delay,blackout,wipe,zombie,resize",
        _ => "crash,restart,pause,partition,delay,blackout,link,drift,loss",
    };
    let durable = if is_durable { "yes" } else { "no" };
    let flags = format!("--seeds 1 --first-seed {seed} --shrink no --durable {durable} --faults {faults}");
    let simulate = |level: &str| {
        let log = Arc::<Mutex<Log>>::default();
        let clients = Clients { subject, properties, seed, crash, log: log.clone() };
        let flags = flags.split(' ').chain(["--level", level]).map(String::from);
        let found = suki_simulator::simulate_program(&subject.program, Default::default(), clients, NoSpec::new, flags);
        expect_no_violation(name, found.map(|(report, _)| report));
        std::mem::take(&mut *log.lock().unwrap())
    };
    // Whole processes check that a replay reproduces the output. They take much longer, and do not run until the program is quiescent.
    if is_durable && crash.is_none() && seed.is_multiple_of(8) {
        simulate("processes");
    }
    let log = simulate("elements");
    let delivers = is_durable && !properties.has("lossy");
    if let Err(why) =
        laws::check(&log.history, &|law| properties.has(law) && (delivers || !NEED_DELIVERY.contains(&law)))
    {
        let history: String = log.history.iter().map(|event| format!("\n{event:?}")).collect();
        fail(&format!("{name} breaks {why}, in schedule {seed}{history}"));
    }
    log
}

/// Checks that the plan has the replies of the source, or some of them if it has lost a process for good.
fn compare_replies(source: &'static Subject, plan: &'static Subject, properties: Properties, seed: u64) -> usize {
    let logs = [run("source", source, properties, seed, true), run("plan", plan, properties, seed, is_durable(seed))];
    assert_eq!(logs[0].counts, logs[1].counts, "the seed alone decides the number of requests");
    let [expected, actual] = logs.map(|log| sorted_replies(&log, properties));
    expect_same(expected, &actual, is_durable(seed), &format!("in schedule {seed}"))
}

/// Crashes a client after the first message of a request. The other clients must see all effects of that request, or none.
fn compare_crash(source: &'static Subject, plan: &'static Subject, properties: Properties, seed: u64) {
    let outcome = |name, subject, arriving| {
        let log = run_with_crash(name, subject, properties, (seed, Some(Crash { request: seed % 2, arriving })), true);
        let rows = sorted_replies(&log, properties).into_iter().filter(|row| row.client != VICTIM);
        (Vec::from_iter(rows), log.torn_messages)
    };
    let ((whole, messages), (actual, _)) = (outcome("source", source, u64::MAX), outcome("plan", plan, 1));
    // A request that the source sends in several messages, such as a broadcast, may arrive in part there too.
    if messages == 1 && actual != whole && actual != outcome("source", source, 0).0 {
        fail(&format!("torn request: a client that crashes leaves only some of its effects, in schedule {seed}"));
    }
}

fn sorted_replies(log: &Log, properties: Properties) -> Vec<laws::Row> {
    let mut rows = Vec::from_iter(laws::replies(&log.history).map(|(_, row)| row));
    rows.sort();
    rows.dedup_by(|one, other| one == other && properties.has("lattice"));
    rows
}

/// Checks that both publish the same files, and do so under crashes too.
fn compare_files(source: &Subject, plan: &Subject, seed: u64) -> usize {
    let [expected, actual] = [("source", source, 1), ("plan", plan, EPOCH_SCHEDULES)].map(|(name, subject, seeds)| {
        let flags = format!("--seeds {seeds} --first-seed {seed} --shrink no");
        expect_no_violation(name, epochs::simulate(&subject.program, flags.split(' ').map(String::from)));
        let files = epochs::files(&subject.program).expect("it has finished before");
        Vec::from_iter(files.iter().flat_map(|(path, rows)| rows.lines().map(move |row| format!("{path} {row}"))))
    });
    expect_same(expected, &actual, true, "without faults")
}

/// Compares two multisets, and returns the size of the second.
fn expect_same<T: PartialEq + std::fmt::Debug>(
    mut expected: Vec<T>,
    actual: &[T],
    needs_all: bool,
    when: &str,
) -> usize {
    for row in actual {
        let found = expected.iter().position(|it| it == row);
        expected.remove(found.unwrap_or_else(|| fail(&format!("results differ: only the plan has {row:?}, {when}"))));
    }
    match expected.first() {
        Some(row) if needs_all => fail(&format!("results differ: only the source has {row:?}, {when}")),
        _ => actual.len(),
    }
}
