//! `suki-opt run`: a program as processes on this machine, driven, measured and checked.

pub(super) mod build;
pub(super) mod choice;
pub(super) mod drive;
pub(super) mod fault;
pub(super) mod local;
mod page;
pub mod report;
pub(super) mod serve;
mod stored;

use super::compile::Building;
use super::compiled::Compiled;
use super::plan::as_text;
use super::read::{self, Text};
use super::request::FileRequest;
use super::{caveats, connectors, epochs, generate, supervisor, workspace};
use crate::args::{Search, When};
use crate::problem::Problem;
use crate::ui::Ui;
use build::Profile;
use choice::{Choice, Chosen, Mode};
use report::Report;
use std::path::{Path, PathBuf};
use std::time::Instant;
use suki_codegen::{Manifest, rust, served};
use suki_ir::Program;
use suki_supervisor::migration::commit;
use suki_supervisor::{Ending, Flush, GroupOptions, Migration, ProcessGroup, RunDirectory, StopSignal, StreamChanges};

/// Build a program and run all of its processes on this machine, under its workload, as a service, or until its files end
#[derive(Debug, clap::Args)]
#[group(id = "run")]
pub struct Args {
    /// The program or plan (.ir); `-` reads standard input. With --serve or --http, also the executable of a Rust program
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// Run a new `optimised` plan, or the `source` as written [default: the plan that --data keeps for this program, or else
    /// optimised]
    #[arg(long, value_name = "WHICH")]
    plan: Option<Which>,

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

    /// Store the state and the plan in this directory, and restart processes after a crash
    ///
    /// If the program marks locations as `#[durable]`, only those store their state. Otherwise all do, except `#[rejoin]` clusters.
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
    /// Returns its name on the command line.
    pub fn as_str(self) -> &'static str {
        match self {
            Which::Optimised => "optimised",
            Which::Source => "source",
        }
    }
}

/// Plans, builds and starts the program, then drives or serves it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let asked = StopSignal::listen()?;
    if let Some(out) = &args.out {
        workspace::check(out)?;
    }
    let (name, flush) = (read::stem(&args.file), args.search.flush());
    args.data.as_deref().map_or(Ok(()), suki_supervisor::check_unused)?;
    args.serve.check()?;
    let run_folder = || Ok(RunDirectory::with(args.data.as_deref(), args.serve.addresses())?);
    // An interrupted upgrade may have moved the stored plan.
    args.data.as_deref().map_or(Ok(()), commit::recover)?;
    let (is_service, has_gateway) = (args.serve.is_wanted(), args.serve.has_gateway());
    caveats::warn_of_run_flags(&args.search, args.data.is_some(), has_gateway, ui);
    let mode = Mode { is_service, is_durable: args.data.is_some(), has_gateway };
    let choice = Choice { which: args.plan, search: &args.search, mode, data: args.data.as_deref() };
    let Built { manifest, which, stored, gateway_threads, ending, folder, began } =
        match asked.interruptible(|| choice.of_executable(&args.file, ui))? {
            Some((compiled, stored)) => provided(args, compiled, stored, run_folder()?)?,
            None => generated(args, &choice, run_folder, &asked, ui)?,
        };
    let (build, context) = (began.elapsed(), &supervisor::context(folder, &asked, ui));
    context.dir.lock_data()?;
    if let Some(data) = &args.data {
        let report = Migration { manifest: &manifest, context }.migrate_in_place(data, &StreamChanges::default())?;
        if !report.is_own {
            ui.say(&ui.render(&report));
        }
        report.check()?;
        suki_supervisor::store_plan(data, &stored)?;
    }
    let options = GroupOptions { tcp: args.tcp, log_bytes: args.log_bytes, ..group_options(flush) };
    if let Some(ending) = ending {
        return Ok(ProcessGroup::run_unattended(&manifest, options, context, ending)?);
    }
    let mut group = ProcessGroup::start(&manifest, options, context)?;
    let start_time = began.elapsed() - build;
    if is_service {
        return serve::serve(&args.serve, gateway_threads, group, &context.dir, ui);
    }
    if let Some(script) = &args.script {
        let outputs = drive::play(script, &mut group, &context.dir)?;
        let (warnings, stopped) = (group.warnings(), group.stop());
        ui.write(&outputs)?;
        return report::check_warnings(&name, &warnings).and(stopped.map_err(Into::into));
    }
    let driven = drive::drive(&args.load, &args.fault, flush, &mut group, &context.dir, ui)?;
    let stopped = group.stop();
    let report = Report::new(&name, which.as_str(), flush, driven, [build, start_time]);
    ui.show(&report)?;
    report.check().and(stopped.map_err(Into::into))
}

impl Args {
    /// Returns the end of a program without clients, and refuses the flags that need some.
    fn ending(&self, program: &Program) -> Result<Option<Ending>, Problem> {
        let flags = [
            ("--serve or --http", self.serve.is_wanted()),
            ("--script", self.script.is_some()),
            ("--kill or --freeze", self.fault.requested().is_some()),
        ];
        let ending = Ending::of(program);
        epochs::refuse_flag(ending, flags.iter().find_map(|(flag, is_given)| is_given.then_some(*flag)))?;
        Ok(ending)
    }
}

/// Returns the default options of processes with this flush policy.
pub(super) fn group_options(flush: When) -> GroupOptions {
    let flush = match flush {
        When::Each => Flush::Each,
        When::Turn => Flush::Turn,
    };
    GroupOptions { flush, ..GroupOptions::default() }
}

/// The executables of a plan, ready to start.
struct Built {
    manifest: Manifest,
    which: Which,
    /// Their plan, as a data directory keeps it.
    stored: String,
    gateway_threads: Option<u32>,
    ending: Option<Ending>,
    /// The directory that contains them.
    folder: RunDirectory,
    /// When their build began.
    began: Instant,
}

/// Plans and builds a program from its text.
fn generated(
    args: &Args,
    choice: &Choice<'_>,
    run_folder: impl FnOnce() -> Result<RunDirectory, Problem>,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<Built, Problem> {
    let Chosen { program, text, which, workspace, stored } = asked.interruptible(|| choice.of_file(&args.file, ui))?;
    connectors::check(&program, &text)?;
    let ending = args.ending(&program)?;
    if args.script.is_none() && !args.serve.is_wanted() && ending.is_none() {
        read::warn_undriven(&program, &read::stem(&args.file), ui);
    }
    let folder = match &args.out {
        Some(out) => std::path::absolute(out).map_err(|error| Problem::could_not_run(read::reason(&error)))?,
        None => workspace,
    };
    let (run_folder, began) = (run_folder()?, Instant::now());
    let manifest = compile(args, &program, &text, &folder, &run_folder, asked, ui)?;
    let gateway_threads =
        args.serve.has_gateway().then(|| local::gateway_threads(&program, args.data.is_some())).flatten();
    Ok(Built { manifest, which, stored, gateway_threads, ending, folder: run_folder, began })
}

/// Installs a Rust program. Its workload cannot run here, because it has its own load driver.
fn provided(args: &Args, compiled: Compiled, stored: String, folder: RunDirectory) -> Result<Built, Problem> {
    let ending = args.ending(&compiled.program)?;
    if !args.serve.is_wanted() && ending.is_none() {
        return Err(Problem::could_not_run(format!(
            "cannot run the workload of the Rust program {}",
            args.file.display()
        ))
        .help("`cargo run -- run` runs its workload; to serve it here, add `--serve DIR` or `--http PORT`"));
    }
    folder.check_addresses(&compiled.manifest)?;
    compiled.provide(&folder)?;
    let which = if compiled.described.planned { Which::Optimised } else { Which::Source };
    let gateway_threads = compiled.gateway_threads(args.data.is_some());
    Ok(Built { manifest: compiled.manifest, which, stored, gateway_threads, ending, folder, began: Instant::now() })
}

/// Returns the program to run, and the text to which generated code refers.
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

/// Generates and builds the workspace under its lock, and installs the executables in the run directory.
fn compile(
    args: &Args,
    program: &Program,
    source: &Text,
    folder: &Path,
    run_folder: &RunDirectory,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<Manifest, Problem> {
    let mut building = Building::start(folder.to_path_buf(), args.out.is_none(), asked, ui, |cache| {
        generate::with(program, source, cache, ui, if args.serve.has_gateway() { served } else { rust })
    })?;
    building.is_durable = args.data.is_some();
    let manifest = workspace::manifest(folder)?;
    args.fault.check(&manifest, args.data.is_some())?;
    run_folder.check_addresses(&manifest)?;
    let built = building.build(&[source], args.build, "", asked, ui)?;
    let mut programs = serve::programs(&manifest, args.serve.has_gateway());
    programs.retain(|name| name != suki_supervisor::CLIENT || Ending::of(program).is_none());
    run_folder.install(&built, &programs)?;
    Ok(manifest)
}
