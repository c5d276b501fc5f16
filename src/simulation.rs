//! Builds and runs deterministic simulations, for `simulate`, for `verify`, and to count rates before planning.

mod checks;
mod count;
pub mod diagram;
mod locations;
mod page;
mod report;

use crate::build::cargo::Profile;
use crate::build::compile::{Building, Place};
use crate::build::{cache, generate, panic_place};
use crate::input::{connectors, read};
use crate::problem::Problem;
use crate::text::Text;
use crate::ui::Ui;
use checks::Checks;
pub use checks::expects_answers;
pub use count::Counter;
pub use locations::{check_location, check_survives};
use report::Shown;
pub use report::{Report, Violated};
use serde::de::DeserializeOwned;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;
use suki_ir::{Op, Program};
use suki_supervisor::reason;
use suki_supervisor::{ChildProcess, Ending, RunDirectory, StopSignal, describe_exit};

/// How often it is looked whether somebody wants the run to end.
const BEAT: Duration = Duration::from_millis(20);

/// The program that is built.
const SIMULATION: &str = "simulation";

/// The seeds, faults and claims of a simulation. The flags of `suki-opt simulate` describe the fields.
#[derive(Default)]
pub struct Settings {
    pub first_seed: u64,
    pub seeds: Option<u64>,
    pub trace: bool,
    pub faults: Option<String>,
    pub level: Option<String>,
    pub survives: Vec<String>,
    pub bounded: Vec<String>,
    pub jobs: Option<u32>,
    pub mutant: u64,
    pub durable: bool,
}

impl Settings {
    /// Returns the value of `--level` that the simulation of `program` gets.
    pub fn level(&self, program: &Program) -> Option<&str> {
        self.level.as_deref().or(program.declares_all_durable().then_some("both"))
    }
}

/// Simulates the program in `file`, which has passed [`check_program`], and then its plan.
pub fn of_both(
    file: &Path,
    [source, plan]: [(Program, Text); 2],
    settings: &Settings,
    build: Profile,
    ui: &Ui,
) -> Result<Vec<Report>, Problem> {
    let asked = StopSignal::listen()?;
    let both = [("source", source), ("optimised", plan)];
    let plans = both.map(|(name, (program, text))| Plan { file, name, key: name.into(), program, text });
    let mut reports = Vec::new();
    each(&[file.into()], &plans, settings, build, &asked, ui, |report| {
        reports.push(report.clone());
        Ok(())
    })?;
    Ok(reports)
}

/// A plan of one of the programs.
pub struct Plan<'a> {
    /// The program's file.
    pub file: &'a Path,
    /// `source` or `optimised`.
    pub name: &'static str,
    /// The name of the plan among those that are compiled together.
    pub key: String,
    pub program: Program,
    /// The text whose lines generated code speaks of.
    pub text: Text,
}

impl Plan<'_> {
    /// Returns the directory of the generated code.
    fn workspace(&self) -> PathBuf {
        cache::folder(self.file, &format!("{}-simulation", self.name), None)
    }
}

/// Checks that a program can be simulated, and warns if no client would send anything.
pub fn check_program(program: &Program, source: &Text, name: &str, ui: &Ui) -> Result<(), Problem> {
    if Ending::of(program) == Some(Ending::ByItself) {
        return connectors::check(program, source);
    }
    if !program.operators.iter().any(|operator| matches!(operator.op, Op::Input { .. } | Op::Output { .. })) {
        return Err(generate::no_clients(source));
    }
    read::warn_undriven(program, name, ui);
    Ok(())
}

/// Compiles the `plans` of the programs in `files`, and simulates one after the other.
pub fn each(
    files: &[PathBuf],
    plans: &[Plan<'_>],
    settings: &Settings,
    build: Profile,
    asked: &StopSignal,
    ui: &Ui,
    mut then: impl FnMut(&Report) -> Result<(), Problem>,
) -> Result<(), Problem> {
    let folder = RunDirectory::new()?;
    let there = cache::folder(&files[0], if files.len() == 1 { "simulation" } else { "simulations" }, None);
    // The code for snapshots takes long to compile. Without it, the log of a whole process only grows.
    let is_durable = settings.durable
        || settings.level.as_ref().is_some_and(|level| level != "elements")
        || !settings.bounded.is_empty()
        || plans.iter().any(|plan| Ending::of(&plan.program).is_some());
    compile(plans, there, (build, is_durable), &folder, asked, ui)?;
    // The check that the previous plan has failed. A plan follows its source.
    let mut previous = None;
    for plan in plans {
        let program = read::stem(plan.file);
        let what = format!("simulating {program}, {}", plan.name);
        let mut shown = ui.during(&what, || simulate(settings, plan, &claims(settings, plan), &folder, asked))?;
        for violated in shown.violations.iter_mut().filter(|it| it.oracle == "panic") {
            violated.why = panic_place::relocate(&violated.why, &plan.workspace(), &plan.text);
        }
        let failed = shown.violations.first().map(|violated| (plan.file, violated.oracle.clone()));
        let fails_like_source = failed.is_some() && failed == previous;
        previous = failed;
        let (checks, expects_answers) = (Checks::of(&plan.program, &shown.evidence), expects_answers(&plan.program));
        then(&Report { program, plan: plan.name, checks, shown, fails_like_source, expects_answers })?;
    }
    Ok(())
}

/// Returns the flags `--survives` and `--bounded` for the locations of `plan`.
fn claims<'a>(settings: &'a Settings, plan: &Plan<'_>) -> Vec<&'a str> {
    let has = |said: &str| {
        let name = said.split('=').next();
        plan.program.locations.iter().any(|location| Some(location.name.as_str()) == name)
    };
    let survives = settings.survives.iter().map(|value| ["--survives", value.as_str()]);
    let all = survives.chain(settings.bounded.iter().map(|value| ["--bounded", value.as_str()]));
    all.filter(|[_, value]| has(value)).flatten().collect()
}

/// Builds one executable of all plans in the workspace `there`, and installs it in `folder`.
fn compile(
    plans: &[Plan<'_>],
    there: PathBuf,
    (build, is_durable): (Profile, bool),
    folder: &RunDirectory,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<(), Problem> {
    let mut building = Building::start(there, Place::DependentCache, asked, ui, |cache| {
        let mut folders = Vec::new();
        for plan @ Plan { key, program, text, .. } in plans {
            let folder = plan.workspace();
            let mut files = generate::simulated(program, text, cache, ui)?;
            let mut crates = cache::share(cache, &mut files);
            cache::mark(&folder, &mut files);
            crates.push((folder.clone(), files));
            cache::write_shared(&crates, ui)?;
            folders.push((key.as_str(), folder));
        }
        let folders: Vec<(&str, &Path)> = folders.iter().map(|(name, folder)| (*name, folder.as_path())).collect();
        Ok(suki_codegen::simulations(&folders))
    })?;
    building.is_durable = is_durable;
    let texts: Vec<&Text> = plans.iter().map(|plan| &plan.text).collect();
    Ok(folder.install(&building.build(&texts, build, "the simulation: ", asked, ui)?, &[SIMULATION.to_string()])?)
}

fn simulate(
    settings: &Settings,
    plan: &Plan<'_>,
    claims: &[&str],
    folder: &RunDirectory,
    asked: &StopSignal,
) -> Result<Shown, Problem> {
    let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32);
    let mut command = Command::new(folder.executable(SIMULATION));
    command.args(["--plan", &plan.key, "--first-seed", &settings.first_seed.to_string()]);
    command.args(settings.seeds.map(|seeds| format!("--seeds={seeds}")));
    command.args(["--jobs", &settings.jobs.unwrap_or(cores).to_string()]);
    command.args(["--trace", if settings.trace { "yes" } else { "no" }]);
    if let Some(level) = settings.level(&plan.program) {
        command.args(["--level", level]);
    }
    command.args(["--mutant", &settings.mutant.to_string()]);
    if settings.durable {
        command.args(["--durable", "yes"]);
    }
    if let Some(kinds) = &settings.faults {
        command.args(["--faults", kinds]);
    }
    command.args(claims);
    report_of(command, folder, asked)
}

/// Runs a simulation, and reads the JSON that it prints.
fn report_of<T: DeserializeOwned>(
    mut command: Command,
    folder: &RunDirectory,
    asked: &StopSignal,
) -> Result<T, Problem> {
    command.stdout(Stdio::piped());
    let could_not = |error: std::io::Error| Problem::could_not_run(format!("simulation: {}", reason(&error)));
    let mut simulation = ChildProcess::spawn(SIMULATION.into(), command, folder.log(SIMULATION)).map_err(could_not)?;
    let stdout = simulation.child.stdout.take();
    let reader = std::thread::spawn(move || {
        let mut said = String::new();
        stdout.map_or(Ok(0), |mut stdout| stdout.read_to_string(&mut said)).map(|_| said)
    });
    let status = loop {
        if let Some(word) = asked.received() {
            simulation.kill();
            return Err(Problem::could_not_run(word));
        }
        match simulation.exit_status() {
            Some(status) => break status,
            None => std::thread::sleep(BEAT),
        }
    };
    let said = reader.join().unwrap_or_else(|_| Ok(String::new())).map_err(could_not)?;
    // The closures of a program may have printed something before.
    match (status.code(), serde_json::from_str(said.lines().last().unwrap_or_default())) {
        (Some(0 | 1), Ok(shown)) => Ok(shown),
        (Some(2), _) => Err(Problem::could_not_run(said.lines().next().unwrap_or_default())),
        _ => {
            Err(Problem::could_not_run(format!("the simulation {}", describe_exit(status)))
                .notes(simulation.log_tail()))
        }
    }
}
