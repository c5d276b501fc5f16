//! `suki-opt run`: a program as processes on this machine, driven, measured and checked.

use crate::args::Search;
use crate::build::cargo::Profile;
use crate::build::compile::{Building, Place};
use crate::build::{generate, workspace};
use crate::input::{connectors, read};
use crate::output::destination;
use crate::planning::{caveats, local};
use crate::problem::Problem;
use crate::service::advice;
use crate::service::choice::{Choice, Chosen, Mode, Record};
use crate::service::compiled::Compiled;
use crate::service::old_data::previous;
use crate::service::report::{self, Report};
use crate::service::supervisor;
use crate::text::Text;
use crate::ui::Ui;
use std::path::{Path, PathBuf};
use std::time::Instant;
use suki_codegen::{Manifest, rust, served};
use suki_ir::Program;
use suki_supervisor::reason;
use suki_supervisor::run::{Outcome, Run, RunArgs, Which};
use suki_supervisor::{Ending, Migration, RunDirectory, StopSignal};

/// Build a program and run all of its processes on this machine, under its workload, as a service, or until its files end
#[derive(Debug, clap::Args)]
#[group(id = "run")]
pub struct Args {
    /// The program or plan (.ir); `-` reads standard input. With --serve, --http or --script, also the executable of a Rust program
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// The flags that Rust programs have too.
    #[command(flatten)]
    run: RunArgs,

    /// What to plan with.
    #[command(flatten)]
    search: Search,

    /// Directory for the generated code [default: a cache in $SUKI_CACHE or ~/.cache/suki]
    #[arg(short, long, value_name = "DIR")]
    out: Option<PathBuf>,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "release")]
    build: Profile,
}

/// Plans, builds and starts the program, then drives or serves it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    advice::record_paths(args.run.data.as_deref(), Some(&args.file));
    let asked = StopSignal::listen()?;
    if let Some(out) = &args.out {
        workspace::check(out)?;
    }
    let (name, flush) = (read::stem(&args.file), args.search.flush());
    // A missing program is the more useful error.
    if args.file == Path::new("-") || args.file.exists() {
        check_paths(&args.run)?;
    }
    args.run.prepare()?;
    let (is_service, has_gateway) = (args.run.is_service(), args.run.has_gateway());
    caveats::warn_of_run_flags(&args.search, args.run.data.is_some(), has_gateway, ui);
    let mode = Mode { is_service, is_durable: args.run.data.is_some(), has_gateway };
    let data = args.run.data.as_deref();
    let continued = data.map(|data| (data, args.run.changes()));
    let choice = Choice { which: args.run.which(), search: &args.search, mode, data, continued };
    let Built { manifest, which, stored, gateway_threads, ending, folder, began } =
        match asked.interruptible(|| choice.of_executable(&args.file, ui))? {
            Some((compiled, stored)) => provided(args, compiled, stored)?,
            None => generated(args, &choice, &asked, ui)?,
        };
    let stored = stored.publish(&folder)?;
    let (build, context) = (began.elapsed(), &supervisor::context(folder, &asked, ui));
    if let Some(data) = data.filter(|data| data.is_dir()) {
        previous::rebuild_if_needed(
            Migration { manifest: &manifest, context },
            data,
            &args.file,
            &stored,
            args.build,
            ui,
        )?;
    }
    let run = Run {
        args: &args.run,
        manifest: &manifest,
        context,
        ending,
        stored_plan: Some(&stored),
        flush: supervisor::flush_policy(flush),
        driver_flags: supervisor::driver_flags(flush, &context.dir),
        shows_progress: ui.live().is_seen(),
        gateway: workspace::gateway_name,
        gateway_threads,
        switch_advice: Some(|error| supervisor::advice(error).1),
    };
    let announce = |url: Option<String>| {
        let mut addresses = url.into_iter().chain(args.run.serve.iter().map(|dir| dir.display().to_string()));
        addresses.try_for_each(|address| ui.write(&format!("{address}\n")))
    };
    run.execute(announce, |outcome| match outcome {
        Outcome::Played { outputs, warnings } => ui.write(&outputs).and(report::check_warnings(&name, &warnings)),
        Outcome::Driven { driven, start_time } => {
            let report = Report::new(&name, which.as_str(), flush, driven, [build, start_time]);
            ui.show(&report).and(report.check())
        }
    })
}

/// Checks the files and directories that the flags name, before anything is compiled.
fn check_paths(args: &RunArgs) -> Result<(), Problem> {
    for (flag, directory) in [("--data", &args.data), ("--serve", &args.serve)] {
        directory.as_deref().map_or(Ok(()), |directory| destination::check_directory(flag, directory))?;
    }
    // The script may be a pipe, so it is not opened here.
    match args.script.as_deref().filter(|script| *script != Path::new("-") && !script.exists()) {
        Some(missing) => Err(Problem::could_not_run(format!("--script: {} does not exist", missing.display()))),
        None => Ok(()),
    }
}

/// Checks that the flags suit `program`. Returns how it ends, if it has no clients.
fn check_flags(args: &RunArgs, program: &Program) -> Result<Option<Ending>, Problem> {
    let ending = args.check_ending(Ending::of(program))?;
    args.check_storage(program.declared_storage())
        .and_then(|()| args.check_restartable(&suki_physical::unmarked_peers(program)))
        .map_err(|(why, fix)| Problem::could_not_run(why).help(fix))?;
    Ok(ending)
}

/// The executables of a plan, ready to start.
struct Built {
    manifest: Manifest,
    which: Which,
    /// Their relation to the data directory.
    stored: Record,
    gateway_threads: Option<u32>,
    ending: Option<Ending>,
    /// The directory that contains them.
    folder: RunDirectory,
    /// When their build began.
    began: Instant,
}

/// Plans and builds a program from its text.
fn generated(args: &Args, choice: &Choice<'_>, asked: &StopSignal, ui: &Ui) -> Result<Built, Problem> {
    let Chosen { program, text, which, workspace, stored } = asked.interruptible(|| choice.of_file(&args.file, ui))?;
    connectors::check(&program, &text)?;
    let ending = check_flags(&args.run, &program)?;
    if let Some(why) = ending.and_then(|_| suki_ir::scope::unclosed_windows(&program)) {
        return Err(Problem::could_not_run(why).help("`suki-opt explain S0115` shows the fix"));
    }
    if args.run.runs_workload() && ending.is_none() {
        read::warn_undriven(&program, &read::stem(&args.file), ui);
    }
    let folder = match &args.out {
        Some(out) => std::path::absolute(out).map_err(|error| Problem::could_not_run(reason(&error)))?,
        None => workspace,
    };
    let (run_folder, began) = (args.run.directory()?, Instant::now());
    let manifest = compile(args, &program, &text, &folder, &run_folder, asked, ui)?;
    let gateway_threads =
        args.run.has_gateway().then(|| local::gateway_threads(&program, args.run.data.is_some())).flatten();
    Ok(Built { manifest, which, stored, gateway_threads, ending, folder: run_folder, began })
}

/// Installs a Rust program.
fn provided(args: &Args, compiled: Compiled, stored: Record) -> Result<Built, Problem> {
    let ending = check_flags(&args.run, &compiled.program)?;
    let is_rebuilt = ending.is_some() && compiled.described.has_other_executable;
    args.run.check_executable(is_rebuilt).map_err(|(why, fix)| Problem::could_not_run(why).help(fix))?;
    let folder = args.run.directory()?;
    if args.run.runs_workload() && ending.is_none() {
        return Err(Problem::could_not_run(format!(
            "cannot run the workload of the Rust program {}",
            args.file.display()
        ))
        .help("`cargo run -- run` runs its workload; to serve it here, add `--serve DIR` or `--http PORT`"));
    }
    folder.check_addresses(&compiled.manifest)?;
    compiled.provide(&folder)?;
    let which = if compiled.described.planned { Which::Optimised } else { Which::Source };
    let gateway_threads = compiled.gateway_threads(args.run.data.is_some());
    Ok(Built { manifest: compiled.manifest, which, stored, gateway_threads, ending, folder, began: Instant::now() })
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
    let place = if args.out.is_some() { Place::User(&args.file) } else { Place::Cache };
    let mut building = Building::start(folder.to_path_buf(), place, asked, ui, |cache| {
        generate::with(program, source, cache, ui, if args.run.has_gateway() { served } else { rust })
    })?;
    building.is_durable = args.run.data.is_some();
    let manifest = workspace::manifest(folder)?;
    args.run.check_fault(&manifest)?;
    run_folder.check_addresses(&manifest)?;
    let built = building.build(&[source], args.build, "", asked, ui)?;
    run_folder.install(&built, &workspace::executables_to_run(program, &manifest, args.run.has_gateway()))?;
    Ok(manifest)
}
