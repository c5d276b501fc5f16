//! `suki-opt profile`: writes what the streams of a program carry, for planning: under its workload, or in a service that runs.

mod logged;

use crate::args::When;
use crate::build::cargo;
use crate::build::compile::Compile;
use crate::input::read;
use crate::output::{Output, destination};
use crate::problem::Problem;
use crate::service::cluster::ClusterArgs;
use crate::service::counters::{Counted, Observed, observe};
use crate::text::Text;
use crate::ui::Ui;
use std::path::{Path, PathBuf};
use suki_ir::{OperatorId, Program};
use suki_supervisor::CommandLine;
use suki_supervisor::run::LoadArgs;
use suki_supervisor::{RunDirectory, StopSignal};

/// Measure stream rates and operator costs for `--profile`, under the program's workload or from a service
#[derive(Debug, clap::Args)]
#[group(id = "profiling")]
pub struct Args {
    /// The program (.ir); `-` reads standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// How to drive it.
    #[command(flatten)]
    load: LoadArgs,

    /// Instead of running the workload, profile the service with this data directory (`run --data`); it may be running
    #[arg(long, value_name = "DIR", conflicts_with = "deployed")]
    data: Option<PathBuf>,

    /// Instead of running the workload, profile the Kubernetes deployment with this name
    #[arg(long, value_name = "NAME")]
    deployed: Option<String>,

    /// Where that is.
    #[command(flatten)]
    cluster: ClusterArgs,

    /// When processes write to the network
    #[arg(long, value_name = "WHEN", default_value = "turn")]
    flush: When,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "measure")]
    build: cargo::Profile,

    /// Output file; `-` is standard output [default: PROGRAM.profile.toml beside the program]
    #[arg(long, value_name = "FILE.toml")]
    out: Option<PathBuf>,
}

/// Builds with counters, runs, drives, asks, writes.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    destination::check_file("--out", &destination(args))?;
    if args.data.is_some() || args.deployed.is_some() {
        return logged::run(args, ui);
    }
    args.load.check()?;
    let asked = StopSignal::listen()?;
    let source = read::source(&args.file)?;
    let program = read::usable(&source, "profile", ui)?;
    let name = read::stem(&args.file);
    if !read::is_driven(&program) {
        return Err(Problem::failed(format!("cannot profile {name}: it has no workload")).help(read::WORKLOAD_HELP));
    }
    let folder = RunDirectory::new()?;
    let bin = folder.bin();
    let emit = suki_codegen::counting;
    Compile { file: &args.file, profile: args.build, emit, asked: &asked, ui }
        .build(&program, &source, "profile", &bin)?;
    let count = |run: &Observed<'_>| (Counted::new(&program, &run.counters), run.requests);
    let (counted, requests) = observe(folder, &name, (args.load.flags(), args.flush), count, &asked, ui)?;
    let how = "from the workload. CPU time is the total of all processes";
    write(args, &counted.profile(&name, requests, how, place(&program, &source))?, ui)
}

/// Says where an operator stands.
fn place<'a>(program: &'a Program, text: &'a Text) -> impl Fn(OperatorId) -> String + 'a {
    let source = suki_codegen::Source { name: &text.name, text: &text.text };
    move |id| {
        let operator = program.operator(id);
        format!("{} {}", source.place(operator.span), operator.op.name())
    }
}

/// Returns the file to which the profile is written.
fn destination(args: &Args) -> PathBuf {
    let is_stdin = args.file == Path::new("-");
    args.out.clone().unwrap_or_else(|| if is_stdin { "-".into() } else { args.file.with_extension("profile.toml") })
}

fn write(args: &Args, text: &str, ui: &Ui) -> Result<(), Problem> {
    let path = destination(args);
    if args.out.is_none() && path != Path::new("-") {
        Output::RESULTS.write_file(&path, text, ui)?;
    } else {
        destination::put(&path, text, ui)?;
    }
    if path != Path::new("-") {
        let plan = CommandLine::new("suki-opt plan").arg(&args.file).flag("--profile", &path);
        ui.say(&format!("wrote {}; plan with it: {plan}", path.display()));
    }
    Ok(())
}
