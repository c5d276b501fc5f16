//! `suki-opt run`: a program as processes on this machine, driven, measured and checked.

pub(super) mod build;
pub(super) mod child;
pub(super) mod drive;
pub(super) mod fault;
pub(super) mod fleet;
pub(super) mod folder;
mod page;
pub mod report;
pub(super) mod restart;
pub(super) mod scrape;
pub(super) mod serve;
pub(super) mod signals;
mod warnings;

use super::compile::Building;
use super::compiled::Compiled;
use super::plan::as_text;
use super::read::{self, Text};
use super::request::FileRequest;
use super::{cache, connectors, generate, upgrade, workspace};
use crate::args::Search;
use crate::problem::Problem;
use crate::ui::Ui;
use build::Profile;
use fleet::Fleet;
use folder::Folder;
use report::Report;
use signals::Asked;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use suki_codegen::{Manifest, rust, served};
use suki_ir::Program;

/// How often it is looked whether all is well.
const BEAT: Duration = Duration::from_millis(50);

/// Build a program and run all of its processes on this machine, either under its workload or as a service
#[derive(Debug, clap::Args)]
#[group(id = "run")]
pub struct Args {
    /// The program or plan (.ir); `-` reads standard input. With --serve or --http, also the executable of a Rust program
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// Run the `optimised` plan, or the `source` as written
    #[arg(long, value_name = "WHICH", default_value = "optimised")]
    plan: Which,

    /// What to plan with.
    #[command(flatten)]
    search: Search,

    /// How to drive it.
    #[command(flatten)]
    load: drive::Args,

    /// What goes wrong.
    #[command(flatten)]
    fault: fault::Args,

    /// Send the inputs in this file instead of the workload, and print the outputs; each line is JSON with port, client and
    /// value
    #[arg(long, value_name = "FILE")]
    script: Option<PathBuf>,

    /// Who else than the load driver uses the processes.
    #[command(flatten)]
    serve: serve::Args,

    /// Make all processes durable: store their state in this directory, and restart them after a crash
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,

    /// Log size that each durable process retains beside its snapshots; a larger state raises the limit
    #[arg(long, value_name = "BYTES", requires = "data")]
    log_bytes: Option<u64>,

    /// Directory for the generated code [default: a cache in $SUKI_CACHE or ~/.cache/suki]
    #[arg(short, long, value_name = "DIR")]
    out: Option<PathBuf>,

    /// Connect processes over TCP instead of Unix sockets
    #[arg(long)]
    tcp: bool,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "release")]
    build: Profile,
}

/// What is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Which {
    /// The best plan found
    #[value(alias = "optimized")]
    Optimised,
    /// The file as written
    Source,
}

impl Which {
    /// Its name on the command line.
    pub fn as_str(self) -> &'static str {
        match self {
            Which::Optimised => "optimised",
            Which::Source => "source",
        }
    }
}

/// Plans, builds, starts, drives, stops, says what came of it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let asked = Asked::listen()?;
    if let Some(out) = &args.out {
        workspace::check(out)?;
    }
    let name = read::stem(&args.file);
    args.serve.check()?;
    let run_folder = || Folder::with_state(args.data.as_deref(), args.log_bytes)?.serving(args.serve.folder());
    let Built { manifest, text, folder: run_folder, began } =
        match Compiled::ask(&args.file, args.plan == Which::Source)? {
            Some(compiled) => provided(args, compiled, run_folder()?)?,
            None => generated(args, run_folder, &asked, ui)?,
        };
    let build = began.elapsed();
    if let Some(data) = &args.data {
        upgrade::go_on(data, &manifest, &run_folder, &asked, ui)?;
        run_folder.keep_plan(&text)?;
    }
    let mut fleet = Fleet::start(manifest, &run_folder, args.tcp, args.search.flush(), &asked, ui)?;
    let start_time = began.elapsed() - build;
    if args.serve.is_wanted() {
        let served = serve::serve(&args.serve, &mut fleet, &run_folder, &asked, ui);
        fleet.withdraw(&run_folder);
        run_folder.withdraw_plan(fleet.manifest());
        let stopped = fleet.stop(&run_folder, &asked, ui);
        return served.and(stopped);
    }
    if let Some(script) = &args.script {
        let outputs = drive::play(script, &mut fleet, &run_folder, &asked)?;
        let warnings = fleet.warnings();
        let stopped = fleet.stop(&run_folder, &asked, ui);
        ui.write(&outputs)?;
        return report::check_warnings(&name, &warnings).and(stopped);
    }
    let driven = drive::drive(&args.load, &args.fault, args.search.flush(), &mut fleet, &run_folder, &asked, ui)?;
    let stopped = fleet.stop(&run_folder, &asked, ui);
    let report = Report::new(&name, args.plan.as_str(), args.search.flush(), driven, [build, start_time]);
    ui.show(&report)?;
    report.check().and(stopped)
}

/// Programs that can start.
struct Built {
    manifest: Manifest,
    /// The text of their plan.
    text: String,
    /// The folder of the run, which has them.
    folder: Folder,
    /// When their build began.
    began: Instant,
}

/// Plans and builds a program from its text.
fn generated(
    args: &Args,
    run_folder: impl FnOnce() -> Result<Folder, Problem>,
    asked: &Asked,
    ui: &Ui,
) -> Result<Built, Problem> {
    let (program, source) = asked.interruptible(|| program(&args.file, args.plan, &args.search, ui))?;
    connectors::check(&program, &source)?;
    if args.script.is_none() && !args.serve.is_wanted() {
        read::warn_undriven(&program, &read::stem(&args.file), ui);
    }
    let folder = match &args.out {
        Some(out) => std::path::absolute(out).map_err(|error| Problem::could_not_run(read::reason(&error)))?,
        None => {
            let search = (args.plan == Which::Optimised).then_some(&args.search);
            cache::folder(&args.file, args.plan.as_str(), search)
        }
    };
    let (run_folder, began) = (run_folder()?, Instant::now());
    compile(args, &program, &source, &folder, &run_folder, asked, ui)?;
    Ok(Built { manifest: workspace::manifest(&folder)?, text: source.text, folder: run_folder, began })
}

/// Takes a program in Rust, which has a load driver of its own.
fn provided(args: &Args, compiled: Compiled, folder: Folder) -> Result<Built, Problem> {
    if !args.serve.is_wanted() {
        return Err(Problem::could_not_run(format!(
            "{} is a program in Rust, which is only served",
            args.file.display()
        ))
        .help("add `--serve DIR` or `--http PORT`; `cargo run -- run` drives it with its workload"));
    }
    folder.check_served(compiled.manifest.instances().map(|it| it.name()))?;
    compiled.provide(&folder)?;
    Ok(Built { manifest: compiled.manifest, text: String::new(), folder, began: Instant::now() })
}

/// What is to be run, and the text whose lines generated code speaks of.
pub(super) fn program(path: &Path, which: Which, search: &Search, ui: &Ui) -> Result<(Program, Text), Problem> {
    match which {
        Which::Source => {
            let source = read::source(path)?;
            Ok((read::usable(&source, "run", ui)?, source))
        }
        Which::Optimised => {
            let file = FileRequest::read(path, search, ui)?;
            as_text(&file.plan()?, file.source(), "run", ui)
        }
    }
}

/// Generates and builds, while nobody else does so in the same place; the programs end up in the run's own folder.
fn compile(
    args: &Args,
    program: &Program,
    source: &Text,
    folder: &Path,
    run_folder: &Folder,
    asked: &Asked,
    ui: &Ui,
) -> Result<(), Problem> {
    let mut building = Building::start(folder.to_path_buf(), args.out.is_none(), asked, |cache| {
        generate::with(program, source, cache, ui, if args.serve.has_gateway() { served } else { rust })
    })?;
    building.is_durable = args.data.is_some();
    let manifest = workspace::manifest(folder)?;
    args.fault.check(&manifest, args.data.is_some())?;
    run_folder.check_served(manifest.instances().map(|it| it.name()))?;
    let built = building.build(&[source], args.build, "", asked, ui)?;
    run_folder.take(&built, &serve::programs(&manifest, args.serve.has_gateway()))
}
