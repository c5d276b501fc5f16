//! Deterministic simulation for tests: all processes run in one process, under virtual time.

mod play;

use crate::clients::Clients;
use crate::native::Executable;
use crate::{Data, Flow, Location, Problems, Protocol, Services, command};
use play::Play;
use std::fmt::Write;
use suki_simulator::{Companions, Evidence, Report};

/// The default number of seeds.
const SEEDS: u64 = 100;

/// The advice for a program of services without a workload.
pub(crate) const SERVICE_WORKLOAD_HELP: &str =
    "add a generator of calls, for example: `.workload(|calls, rng| calls.to::<Queue>(\"mail\").list())`";

/// A builder for a simulation, created by [`simulate`].
///
/// Finish it with [`check`](Self::check) to run the workload under faults, or with [`replies`](Self::replies) to see the
/// outputs for given inputs.
///
/// ```
/// # use suki::prelude::*;
/// # #[suki::process] struct Leader;
/// # #[suki::external] struct Clients;
/// #[suki::flow]
/// fn doubled(leader: Leader, clients: Clients) {
///     let requests = clients.input::<u64>("requests").send(leader);
///     clients.output("replies", requests.map(|(client, n)| (client, 2 * n)));
///     clients.drive("requests", |i, _| i);
///     clients.answer("requests", "replies", |n: &u64, reply: &u64| 2 * n == *reply);
/// }
///
/// // What comes out when this goes in?
/// let replies = suki::simulate(doubled).send("requests", [3_u64, 4]).replies::<u64>("replies");
/// assert_eq!(replies, [6, 8]);
///
/// // Is every request answered rightly, whatever fails?
/// suki::simulate(doubled).seeds(20).check();
/// ```
#[must_use = "a simulation does nothing until `.check()` is called"]
#[derive(Debug)]
pub struct Simulation {
    built: Result<Flow, Problems>,
    seeds: u64,
    is_planned: bool,
    flags: Vec<String>,
    callees: Vec<Result<Flow, Problems>>,
    successor: Option<Result<Flow, Problems>>,
    inputs: Vec<(&'static str, crate::clients::Value)>,
}

/// Prepares a deterministic simulation of `program`. See [`Simulation`] for an example.
pub fn simulate<Places>(program: impl Protocol<Places>) -> Simulation {
    Simulation {
        built: crate::build(program),
        seeds: SEEDS,
        is_planned: false,
        flags: Vec::new(),
        callees: Vec::new(),
        successor: None,
        inputs: Vec::new(),
    }
}

impl Simulation {
    /// Sets the number of seeds, 100 by default. Each seed is one run with its own delays and faults.
    pub fn seeds(mut self, seeds: u64) -> Self {
        self.seeds = seeds;
        self
    }

    /// Runs only this seed, for example to repeat a failure.
    pub fn seed(mut self, seed: u64) -> Self {
        self.flags.extend(["--seed".into(), seed.to_string()]);
        self
    }

    /// Selects the faults to inject: `none`, or a comma-separated list of `crash`, `restart`, `pause`, `partition`, `drift`,
    /// `delay`, `loss`, `reset`, `link`, `burst`, `churn`, `extreme`, `wipe`, `zombie`, `resize`, `blackout`, `power`, `full`,
    /// `stall`, `clock` and `upgrade`. All are enabled by default.
    pub fn faults(mut self, kinds: &str) -> Self {
        self.flags.extend(["--faults".into(), kinds.into()]);
        self
    }

    /// Selects what runs: only the operators (`elements`), or whole durable `processes` with their connections, logs and snapshots.
    ///
    /// With `both`, the default for a durable program, a tenth of the seeds also run as whole processes.
    pub fn level(mut self, level: &str) -> Self {
        self.flags.extend(["--level".into(), level.into()]);
        self
    }

    /// Adds a program that this one asks. It runs as written, and has the same faults, but its own workload is not checked.
    /// All seeds then run whole processes.
    pub fn callee<Places>(mut self, program: impl Protocol<Places>) -> Self {
        self.callees.push(crate::build(program));
        self
    }

    /// Upgrades a program of services to the version `next` in most seeds, while the workload and the faults continue.
    ///
    /// A seed fails if the migration is refused, or if both versions apply the same call. All seeds then run whole processes.
    /// The workload of `next` does not run, so simulate that version by itself too.
    ///
    /// # Panics
    /// Panics if it is called twice.
    #[track_caller]
    pub fn upgrade(mut self, next: Services) -> Self {
        assert!(self.successor.is_none(), "a simulation has one upgrade: simulate each pair of versions separately");
        self.successor = Some(crate::build(self.built.as_ref().map_or(next, |flow| next.named(&flow.name))));
        self
    }

    /// Simulates the stored plan from the program's `.plan` file instead of the program as written.
    pub fn planned(mut self) -> Self {
        self.is_planned = true;
        self
    }

    /// Declares that `members` members of the location may crash without any request being lost. Requests must
    /// then also be answered while the links of these members are cut.
    pub fn survives<L: Location>(mut self, _: L, members: u32) -> Self {
        self.flags.extend(["--survives".into(), format!("{}={members}", L::declaration().name)]);
        self
    }

    /// Declares that the state of a location does not grow with the number of departed clients.
    pub fn bounded<L: Location>(mut self, _: L) -> Self {
        self.flags.extend(["--bounded".into(), L::declaration().name.to_string()]);
        self
    }

    /// Runs a program that ends by itself without faults, and returns the files that its epochs publish, by path.
    ///
    /// Input files are read from the working directory, and nothing is written there.
    ///
    /// # Panics
    /// Panics if the program is invalid, has no end, or fails.
    #[track_caller]
    pub fn files(self) -> std::collections::BTreeMap<String, String> {
        let flow = self.built.as_ref().unwrap_or_else(|problems| refuse(problems));
        let executable = executable(flow, self.is_planned);
        refuse_ask(flow);
        assert!(executable.physical().is_finite(), "{} does not end by itself; use `replies` or `check`", flow.name);
        suki_simulator::epochs::files(&executable.simulated()).unwrap_or_else(|why| panic!("{why}"))
    }

    /// Runs the workload once for each seed, and checks all of its clauses. A program that ends by itself must publish the same
    /// [`files`](Self::files) in each seed, each exactly once.
    ///
    /// # Panics
    /// Panics if the program is invalid or a seed fails. The message shows the shortest failing run that was found.
    #[track_caller]
    pub fn check(self) {
        let flow = self.built.as_ref().unwrap_or_else(|problems| refuse(problems));
        let executable = executable(flow, self.is_planned);
        let seeds = ["--seeds".to_string(), self.seeds.to_string()];
        assert!(self.successor.is_none() || flow.services.is_some(), "`upgrade` needs a program of services");
        let simulated = |built: &Result<Flow, Problems>, is_planned| {
            self::executable(built.as_ref().unwrap_or_else(|problems| refuse(problems)), is_planned).simulated()
        };
        let callees = Vec::from_iter(self.callees.iter().map(|callee| simulated(callee, false)));
        let successor = self.successor.as_ref().map(|next| simulated(next, self.is_planned));
        let companions = Companions { callees: &callees, successor: successor.as_ref() };
        match campaign(flow, &executable, companions, seeds.into_iter().chain(self.flags)).map(|(report, _)| report) {
            Ok(report) => {
                if let Some(violation) = violation(flow, &report) {
                    panic!("{violation}");
                }
                assert!(report.faults.get("upgrade") != Some(&0), "no seed has reached the upgrade: add seeds");
            }
            Err(error) => panic!("{error}"),
        }
    }

    /// Queues `elements`, in order, for the input `port`. [`replies`](Self::replies) delivers them.
    pub fn send<T: Data + Send>(mut self, port: &'static str, elements: impl IntoIterator<Item = T>) -> Self {
        self.inputs.extend(elements.into_iter().map(|element| (port, crate::clients::Value::new(element))));
        self
    }

    /// Delivers the queued inputs without faults, and returns the elements that the output `port` emits.
    ///
    /// # Panics
    /// Panics if the program is invalid, or if a port does not exist or has a different element type.
    #[track_caller]
    pub fn replies<T: Data + Send>(self, port: &str) -> Vec<T> {
        let flow = self.built.as_ref().unwrap_or_else(|problems| refuse(problems));
        let executable = executable(flow, self.is_planned);
        refuse_ask(flow);
        let told = Play::new(flow, &executable).all(&self.inputs).unwrap_or_else(|error| panic!("{error}"));
        let at = flow.workload.port(port, false);
        assert!(flow.workload.ports.get(at).is_some(), "unknown output `{port}`");
        let of_port = told.into_iter().filter(|(of, _)| *of == at);
        let element = |value: crate::clients::Value| value.get::<T>().cloned();
        let found: Option<Vec<T>> = of_port.map(|(_, value)| element(value)).collect();
        found.unwrap_or_else(|| panic!("`{port}` has type `{}`", flow.workload.ports[at].ty))
    }
}

#[track_caller]
fn refuse(problems: &Problems) -> ! {
    let all: Vec<String> = problems.0.iter().map(command::shown).collect();
    panic!("{}", all.join("\n"))
}

#[track_caller]
fn executable(flow: &Flow, is_planned: bool) -> Executable {
    command::executable(flow, is_planned).unwrap_or_else(|why| panic!("{why}"))
}

/// Panics if the program asks another, which only whole processes can do.
#[track_caller]
fn refuse_ask(flow: &Flow) {
    if let Some(callee) = suki_ir::ask::first_callee(&flow.program) {
        panic!("cannot run {} alone, because it asks `{callee}`: use `.callee(..).check()`", flow.name);
    }
}

/// Simulates seed after seed of any plan. `flags` are those of the command `simulate`.
///
/// Returns the report, and the elements that its checks have seen.
///
/// # Errors
/// Fails if a flag is wrong, or if the workload or a callee is missing.
pub fn campaign(
    flow: &Flow,
    executable: &Executable,
    companions: Companions<'_>,
    flags: impl Iterator<Item = String>,
) -> Result<(Report, Evidence), String> {
    if executable.physical().is_finite() {
        return Ok((suki_simulator::epochs::simulate(&executable.simulated(), flags)?, Evidence::default()));
    }
    if flow.services.is_some() && flow.workload.drives.is_empty() {
        return Err(format!("cannot simulate {}: it has no workload; {SERVICE_WORKLOAD_HELP}", flow.name));
    }
    let tolerance = flow.services.iter().flat_map(|_| ["--survives", "nodes=1"].map(String::from));
    let level = flow.program.declares_all_durable().then(|| "--level=both".to_string());
    let (clients, flags) = (Clients::new(flow, executable), tolerance.chain(level).chain(flags));
    let specification = clients.specification();
    suki_simulator::simulate_program(&executable.simulated(), companions, clients, || specification.clone(), flags)
}

/// The seed that failed, with what happened, and where the streams are that it speaks of.
pub(crate) fn violation(flow: &Flow, report: &Report) -> Option<String> {
    let failed = report.violations.first()?;
    let mut text = format!("{}: seed {} fails: {}\n", flow.name, failed.seed, failed.why);
    let [steps, least] = failed.steps;
    let _ = writeln!(text, "\nthe smallest failing run found, {least} of {steps} steps:");
    for line in &failed.trace {
        let _ = writeln!(text, "  {line}");
    }
    let is_named = |name: &str| {
        let is_part = |letter: char| letter.is_alphanumeric() || letter == '_';
        failed.trace.iter().any(|line| line.split(|letter| !is_part(letter)).any(|word| word == name))
    };
    let named = flow.program.operators.iter().filter_map(|operator| {
        let name = operator.name.as_deref().filter(|name| is_named(name))?;
        Some((name, flow.places.place(operator.span)?))
    });
    let places: Vec<String> = named.map(|(name, at)| format!("  {name:16} {at}")).collect();
    if !places.is_empty() {
        let _ = writeln!(text, "\nsource locations of these streams:\n{}", places.join("\n"));
    }
    let _ = writeln!(text, "\nto repeat it, add `--seed {0}` to the command, or `.seed({0})` to the test", failed.seed);
    Some(text)
}
