//! `suki-opt simulate`: a program with all its processes in one, under seeds and faults.

mod flags;

use crate::args::Search;
use crate::build::cargo::Profile;
use crate::input::{connectors, constants, read};
use crate::output::destination;
use crate::planning::printed::as_text;
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::simulation::{self, Plan, Report, Settings, diagram};
use crate::text::Text;
use crate::ui::Ui;
use std::path::PathBuf;
use suki_ir::Program;
use suki_supervisor::StopSignal;

/// Simulate a program deterministically, with virtual time and injected faults, and check what its clients observe
#[derive(Debug, clap::Args)]
#[group(id = "simulate")]
pub struct Args {
    /// The programs or plans (.ir), which are compiled together and may ask one another; `-` reads standard input
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,

    /// Simulate the `source` as written, the `optimised` plan, or `both`
    #[arg(long, value_name = "WHICH", default_value = "both")]
    plan: Which,

    /// What to plan with.
    #[command(flatten)]
    search: Search,

    /// Number of seeds [default: as many as take about ten seconds, counted in steps]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: Option<u64>,

    /// The first seed
    #[arg(long, value_name = "S", default_value_t = 0)]
    first_seed: u64,

    /// Run only this seed
    #[arg(long, value_name = "S", conflicts_with_all = ["seeds", "first_seed"])]
    seed: Option<u64>,

    /// Print every event of the first seed
    #[arg(long)]
    trace: bool,

    /// Write the first counterexample, if one is found, to this file as an SVG diagram
    #[arg(long, value_name = "FILE.svg")]
    diagram: Option<PathBuf>,

    /// Faults to inject: none, or any of crash, restart, pause, partition, drift, delay, loss, reset, link, burst, churn,
    /// extreme, wipe, zombie, resize, blackout, power, full, stall, clock [default: all]
    #[arg(long, value_name = "KINDS")]
    faults: Option<String>,

    /// Run only the operators (`elements`), or whole durable `processes`; with `both`, a tenth of the seeds run at both levels
    /// [default: both for a durable program]
    #[arg(long, value_name = "LEVEL", value_parser = ["elements", "processes", "both"])]
    level: Option<String>,

    /// Declare that N members of a location may crash or be cut off without any request being lost; may be repeated
    #[arg(long, value_name = "NAME=N")]
    survives: Vec<String>,

    /// Check that the state of this location does not grow with the number of departed clients; may be repeated
    #[arg(long, value_name = "NAME")]
    bounded: Vec<String>,

    /// Override a constant of the program, for example to make rare events more frequent; may be repeated
    #[arg(long, value_name = "CONST=VALUE")]
    set: Vec<String>,

    /// Number of seeds to simulate in parallel [default: the number of cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    jobs: Option<u32>,

    /// Enable this seeded bug, in a program that has a function `mutant(number: u64) -> bool`
    #[arg(long, value_name = "K", default_value_t = 0, hide = true)]
    mutant: u64,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "release")]
    build: Profile,
}

impl Args {
    /// Converts the flags that are passed on to the simulation.
    fn settings(&self) -> Settings {
        let (first_seed, seeds) = self.seed.map_or((self.first_seed, self.seeds), |seed| (seed, Some(1)));
        Settings {
            first_seed,
            seeds,
            trace: self.trace,
            faults: self.faults.clone(),
            level: self.level.clone(),
            survives: self.survives.clone(),
            bounded: self.bounded.clone(),
            jobs: self.jobs,
            mutant: self.mutant,
            durable: self.search.durable,
        }
    }
}

/// What is simulated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Which {
    /// The file as written
    Source,
    /// The best plan found
    #[value(alias = "optimized")]
    Optimised,
    /// The source, then the plan
    Both,
}

/// Builds and runs the simulation of each plan asked for.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let (mut names, mut wrong): (Vec<String>, Vec<String>) = (Vec::new(), Vec::new());
    args.diagram.as_deref().map_or(Ok(()), |path| destination::check_file("--diagram", path))?;
    let asked = StopSignal::listen()?;
    simulation::each(&args.files, &plans(args, &asked, ui)?, &args.settings(), args.build, &asked, ui, |report| {
        ui.show(report)?;
        let Report { program, plan, shown, .. } = report;
        let which = if args.files.len() == 1 { plan.to_string() } else { format!("{program}, {plan}") };
        if let Some(first) = shown.violations.first().filter(|_| wrong.is_empty()) {
            diagram::write(args.diagram.as_deref(), || first.diagram())?;
        }
        wrong.extend(shown.violations.iter().map(|it| format!("{which}, seed {}: {}", it.seed, it.oracle)));
        if !shown.violations.is_empty() && !names.contains(program) {
            names.push(program.clone());
        }
        Ok(())
    })?;
    let what = match names.as_slice() {
        [] => return Ok(()),
        [name] => format!("{name} failed the simulation"),
        _ => format!("{} failed the simulation", names.join(", ")),
    };
    Err(Problem::failed(what).notes(wrong).help("`--seed S` repeats a seed, and `--trace` prints all of its events"))
}

/// Reads all programs and checks them and the flags. Only then plans them, which may run the compiler.
fn plans<'a>(args: &'a Args, asked: &StopSignal, ui: &Ui) -> Result<Vec<Plan<'a>>, Problem> {
    let sources = args.files.iter().map(|file| read::source(file)).collect::<Result<_, _>>()?;
    let sources = constants::set_all(sources, &args.set)?;
    let mut programs = Vec::new();
    for (file, source) in args.files.iter().zip(&sources) {
        let program = read::usable(source, "simulate", ui)?;
        let is_given = |callee: &String| args.files.iter().any(|file| read::stem(file) == *callee);
        if suki_ir::ask::first_callee(&program).is_some_and(|callee| !is_given(&callee)) {
            let help = "pass the files of both programs to `suki-opt simulate`";
            connectors::refuse_ask(&program, "simulate", help)?;
        }
        simulation::check_program(&program, source, &read::stem(file), ui)?;
        programs.push(program);
    }
    flags::check(args, &programs)?;
    let names: &[&'static str] = match args.plan {
        Which::Source => &["source"],
        Which::Optimised => &["optimised"],
        Which::Both => &["source", "optimised"],
    };
    let mut plans = Vec::new();
    for (number, ((file, source), program)) in args.files.iter().zip(&sources).zip(&programs).enumerate() {
        for name in names {
            let (program, text) = asked.interruptible(|| plan(args, name, source, program, ui))?;
            let key = if number == 0 { name.to_string() } else { format!("{name}_{number}") };
            plans.push(Plan { file, name, key, program, text });
        }
    }
    Ok(plans)
}

/// `program`, which was read from `source`, or the plan that is found for it.
fn plan(args: &Args, name: &str, source: &Text, program: &Program, ui: &Ui) -> Result<(Program, Text), Problem> {
    let text = Text::new(&source.name, &source.text);
    if name == "source" {
        return Ok((program.clone(), text));
    }
    let file = FileRequest::of(text, program, &args.search, ui)?;
    as_text(&file.plan()?, file.source(), "simulate", ui)
}
