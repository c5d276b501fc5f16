//! `run`: chooses the plan of a Rust program, and passes it to [`suki_supervisor::run`].

use super::kept::Kept;
use super::{Build, executables, old_data};
use super::{Failure, as_written, chosen, delegated, measure, processes};
use crate::Flow;
use crate::native::Executable;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use suki_runtime::log;
use suki_supervisor::run::{LoadArgs, Outcome, Run, RunArgs, Which};
use suki_supervisor::{Ending, Error, Flush, StopSignal};

const ABOUT: &str =
    "Runs all processes on this machine: as a service, under the program's workload, or until its files end.";
const PLAN: &str = "`source` ignores the stored plan; `optimised` ignores only the plan that --data keeps";

/// The defaults that differ from those of `suki-opt run`.
const DEFAULTS: [(&str, &str); 3] = [("seconds", "3"), ("connections", "1"), ("outstanding", "32")];

/// Further flags of the load driver, with the names of their values and their help.
const DRIVER_FLAGS: [(&str, &str, &str); 4] = [
    ("warm-up", "S", "Seconds of warm-up before the measurement [default: 1]"),
    ("think", "S", "Maximum random delay between a reply and the client's next request [default: 0]"),
    ("flush", "turn|each", "Clients write once per peer and turn, or once per message [default: turn]"),
    ("identity", "N", "Base of client and request IDs; 0 numbers them from zero [default: random]"),
];

/// Returns the IDs of the flags that apply only to a workload.
fn workload_ids() -> Vec<String> {
    let shared = LoadArgs::augment_args(Command::new("load"));
    shared
        .get_arguments()
        .map(|arg| arg.get_id().to_string())
        .chain(DRIVER_FLAGS.map(|(name, ..)| name.into()))
        .collect()
}

fn command() -> Command {
    let own = DRIVER_FLAGS.map(|(name, value, help)| Arg::new(name).long(name).value_name(value).help(help));
    let mut command = RunArgs::augment_args(Command::new("cargo run -- run")).args(own);
    command = command.mut_arg("plan", |arg| arg.help(PLAN).hide_possible_values(true));
    for (id, value) in DEFAULTS {
        command = command.mut_arg(id, |arg| arg.default_value(value));
    }
    for id in workload_ids() {
        command = command.mut_arg(id, |arg| arg.help_heading("Workload").conflicts_with_all(["serve", "http"]));
    }
    command.about(ABOUT).long_about(None).no_binary_name(true).args_override_self(true).max_term_width(100)
}

/// Returns the help of `run`.
pub(super) fn help() -> String {
    command().render_help().to_string().trim_end().into()
}

fn parse(arguments: Vec<String>) -> Result<(RunArgs, ArgMatches), Failure> {
    let parsed = command().try_get_matches_from(arguments).and_then(|all| Ok((RunArgs::from_arg_matches(&all)?, all)));
    parsed.map_err(|error| Failure::new(error.to_string().trim_start_matches("error: ").trim_end(), ""))
}

/// Runs all processes on this machine.
pub(super) fn run(flow: &Flow, build: Build<'_>, arguments: Vec<String>) -> Result<(), Failure> {
    let (args, matches) = parse(arguments)?;
    let ending = args.check_ending(Ending::of(&flow.program))?;
    args.check_storage(flow.program.declared_storage())
        .and_then(|()| args.check_restartable(&suki_physical::unmarked_peers(&flow.program)))
        .map_err(|(why, fix)| Failure::new(why, fix))?;
    if let Some(why) = ending.and_then(|_| suki_ir::scope::unclosed_windows(&flow.program)) {
        return Err(Failure::new(why, "`suki-opt explain S0115` shows the fix"));
    }
    let is_given = |id: &String| matches.value_source(id) == Some(ValueSource::CommandLine);
    if let Some(id) = workload_ids().into_iter().find(is_given).filter(|_| ending.is_some()) {
        return Err(Error::NoClients(format!("--{}", id.replace('_', "-"))).into());
    }
    let is_rebuilt = ending.is_some() && args.data.as_deref().is_some_and(executables::has_other_executable);
    args.check_executable(is_rebuilt).map_err(|(why, fix)| Failure::new(why, fix))?;
    let resume = |data| old_data::resume(flow, build, data, args.which() == Some(Which::Source));
    let resumed = args.data.as_deref().map_or(Ok(None), resume)?;
    let (flow, (one, is_planned)) = match &resumed {
        Some((begun, true)) => (begun, (as_written(begun)?, false)),
        Some((begun, false)) => (begun, choose(begun, &args, ending)?),
        None => (flow, choose(flow, &args, ending)?),
    };
    let flag = |name: &str| Some(format!("--{name}={}", matches.get_one::<String>(name)?));
    let driver_flags: Vec<String> = DRIVER_FLAGS.iter().filter_map(|(name, ..)| flag(name)).collect();
    if args.runs_workload() && ending.is_none() {
        measure::check_load(flow, &[args.load.flags(), driver_flags.clone()].concat(), help)?;
    }
    let stop = StopSignal::listen()?;
    args.prepare()?;
    let (manifest, context) = &processes::install(flow, &one, args.directory()?, stop)?;
    args.check_fault(manifest)?;
    let run = Run {
        args: &args,
        manifest,
        context,
        ending,
        stored_plan: None,
        flush: Flush::Turn,
        driver_flags,
        shows_progress: false,
        gateway: |_| processes::GATEWAY.into(),
        gateway_threads: None,
        switch_advice: None,
    };
    let announce = |url: Option<String>| {
        args.serve.iter().map(|dir| dir.display().to_string()).chain(url).for_each(|address| log::product(&address));
        Ok(())
    };
    run.execute(announce, |outcome| match outcome {
        Outcome::Played { outputs, warnings } => {
            outputs.lines().for_each(log::product);
            measure::check(&serde_json::Value::Null, &warnings)
        }
        Outcome::Driven { driven, .. } => measure::conclude(flow, is_planned, &driven),
    })
}

/// Returns the program to run, and whether it is planned. This process becomes `suki-opt` instead if a service can use that.
fn choose(flow: &Flow, args: &RunArgs, ending: Option<Ending>) -> Result<(Executable, bool), Failure> {
    let source = || as_written(flow).map(|one| (one, false));
    let (one, is_planned) = chosen(flow, args.which().filter(|which| *which == Which::Source))?;
    // A plan without flags is for machines that this run does not have.
    let is_for_a_cluster = is_planned && Kept::is_default(flow)?;
    if is_for_a_cluster && ending.is_some() {
        log::plain("running as written; `cargo run -- plan --max-machines N` makes a plan that `run` uses");
        return source();
    }
    if args.is_service() && (args.data.is_some() || is_planned) {
        // `suki-opt` can also plan for this machine and switch plans, so it supervises if it is installed.
        let missing = delegated::call(flow, "run", &args.service_flags()).message;
        if args.data.is_some() {
            log::plain(&format!("warning: {missing}; without it, `upgrade` and `migrate` are unavailable"));
        }
        if is_for_a_cluster {
            log::plain(&format!("warning: {missing}; without a plan for this machine, the program runs as written"));
            return source();
        }
    }
    Ok((one, is_planned))
}
