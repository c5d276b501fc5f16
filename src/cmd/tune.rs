//! `suki-opt tune`: plans, measures, fits the prices and plans again.

mod trials;

use super::bench::{self, Bench, Purpose};
use crate::input::read;
use crate::output::{Output, destination};
use crate::problem::Problem;
use crate::service::compiled::Compiled;
use crate::ui::Ui;
use std::path::{Path, PathBuf};
use suki_cost_model::TunedProfile;
use trials::Trials;

/// The largest number of plans that are measured for each budget.
const ROUNDS_MAX: usize = 3;

/// Fit the cost model to measurements of a program, and keep the fastest measured plan
#[derive(Debug, clap::Args)]
#[group(id = "tune")]
#[command(
    mut_arg("file", |arg| arg.help("The program (.ir), with a workload")),
    mut_arg("flush", |arg| arg.help("When processes write to the network").value_name("WHEN")),
    mut_arg("clients", |arg| arg.help("Clients, and requests in flight for each [default: enough to saturate]").value_name("C[xN]")),
    mut_arg("out", |arg| arg.help("Directory for NAME.tuned.ir and NAME.tuned.toml [default: that of the program]")),
    mut_arg("rate", |arg| arg.hide(true)),
    mut_arg("plan", |arg| arg.hide(true)),
    mut_arg("baseline", |arg| arg.hide(true)),
    mut_arg("plot", |arg| arg.hide(true)),
    mut_arg("keep", |arg| arg.hide(true)),
    mut_arg("hosts", |arg| arg.hide(true)),
    mut_arg("without_tls", |arg| arg.hide(true)),
)]
pub struct Args {
    #[command(flatten)]
    bench: bench::Args,
}

/// Measures until the fitted prices lead to no new plan. Writes the results after each round, so that a later failure loses none.
pub fn run(Args { bench: args }: &Args, ui: &Ui) -> Result<(), Problem> {
    check(args)?;
    let mut bench = Bench::new(args, Purpose::Tuning, ui)?;
    if args.out.is_none() {
        let beside = args.file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        destination::check_directory("--out", beside)?;
        Output::RESULTS.check(beside)?;
    }
    let mut trials = Trials::new(output(args, "ir"), output(args, "toml"));
    for _ in 0..ROUNDS_MAX {
        let mut cells = bench.plan()?;
        cells.retain(|cell| !trials.has_measured(cell));
        if cells.is_empty() {
            break;
        }
        let report = bench.measure(&cells)?;
        report.check()?;
        let request = &mut bench.file.request;
        for (cell, measured) in cells.iter().zip(&report.cells) {
            trials.add(request.program(), cell, measured)?;
        }
        let factors = trials.fit(request.options());
        request.change(|options| options.target = options.target.clone().with_factors(factors));
        let profile = TunedProfile { profile: request.options().profile.clone(), factors: Some(factors) };
        let profile = toml::to_string(&profile).map_err(|error| Problem::could_not_run(error.to_string()))?;
        let origin =
            format!("Written by `suki-opt tune`. {}\n{}", bench::headline(&report), trials.caveats().join("\n"));
        write(&trials.profile, "#", &origin, &profile, ui)?;
        write(&trials.plan, "//", &origin, &trials.best_plan().to_string(), ui)?;
    }
    ui.show(&trials)
}

/// Refuses the inputs of `bench` that give no single result.
fn check(args: &bench::Args) -> Result<(), Problem> {
    let refusals = [
        (args.file == Path::new("-"), "its results are named after the program's file", "save the program in a file"),
        (Compiled::is_at(&args.file), "it needs an .ir program", "measure a Rust program with `cargo run -- bench`"),
        (!args.rate.is_empty(), "prices are fitted at saturation", "remove --rate"),
        (args.flush.len() > 1, "each flush policy has its own prices", "give --flush one value"),
        (args.clients.len() > 1, "each load has its own prices", "give --clients one value"),
        (args.plan.is_some(), "it searches for its own plans", "remove --plan"),
        (args.baseline.is_some(), "prices are fitted to the program as written", "remove --baseline"),
        (args.plot.is_some(), "it measures no latencies", "remove --plot"),
        (args.keep.is_some(), "it keeps no executables", "remove --keep"),
        (args.hosts.is_some(), "only `bench` measures on other hosts", "remove --hosts"),
    ];
    match refusals.into_iter().find(|(applies, ..)| *applies) {
        Some((_, cause, fix)) => Err(Problem::could_not_run(format!("cannot run `tune`: {cause}")).help(fix)),
        None => Ok(()),
    }
}

fn output(args: &bench::Args, extension: &str) -> PathBuf {
    let name = format!("{}.tuned.{extension}", read::stem(&args.file));
    args.out.as_ref().map_or_else(|| args.file.with_file_name(&name), |out| out.join(&name))
}

fn write(path: &Path, comment_mark: &str, comment: &str, text: &str, ui: &Ui) -> Result<(), Problem> {
    let comment: String = comment.lines().map(|line| format!("{comment_mark} {line}\n")).collect();
    Output::RESULTS.write_file(path, &format!("{comment}\n{text}"), ui)
}
