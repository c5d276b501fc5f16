//! The `main` of the load driver.

use super::check::Spec;
use super::drive::{drive, play_lines};
use super::erased::{self, ErasedProgram, ErasedSpec, ProgramObject};
use super::json;
use super::load::{Load, USAGE};
use super::program::Program;
use super::report::{Event, Report};
use super::{script, team};
use crate::log;
use std::process::ExitCode;

/// Parses the flags, drives `program` and prints the report. Exit codes: 0 all checks passed, 1 a check failed, 2 it
/// could not run.
pub fn main<P, S>(program: P, spec: S) -> ExitCode
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
    P::Request: 'static,
    P::Reply: 'static,
{
    if cfg!(feature = "typed-driver") {
        start(program, spec)
    } else {
        start_erased(erased::program::<P, S>(program), erased::spec(spec))
    }
}

/// Starts the driver for any program. It is not generic, so that it is compiled with this crate.
#[inline(never)]
fn start_erased(program: ErasedProgram<dyn ProgramObject>, spec: ErasedSpec) -> ExitCode {
    start(program, spec)
}

fn start<P: Program, S: Spec<Request = P::Request, Reply = P::Reply>>(program: P, spec: S) -> ExitCode {
    let outcome = match Load::read(std::env::args().skip(1)) {
        Ok(load) => run(program, spec, load),
        Err(error) => Err(format!("{error}\n\n{USAGE}")),
    };
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            log::plain(&format!("error: {error}"));
            ExitCode::from(2)
        }
    }
}

/// Returns whether all checks passed.
fn run<P, S>(program: P, spec: S, mut load: Load) -> Result<bool, String>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    crate::transport::raise_descriptors();
    if let Some(folder) = &load.scratch {
        crate::parent_watch::watch(folder).map_err(|error| format!("cannot start a thread: {error}"))?;
    }
    if let Some(path) = load.script.clone() {
        let script = script::read(&program, &path, &mut load)?;
        let (outputs, failure) = play_lines(program, spec, load, script)?;
        outputs.iter().for_each(|line| log::product(line));
        return Ok(failure.is_none());
    }
    let (is_json, is_divisible) = (load.json, team::is_divisible(&program));
    let outcome = drive(program, spec, load, |event| {
        if is_json {
            log::product(&json::write(&event));
        }
    })?;
    if team::size().is_some() {
        log::product(&json::write(&team::Distribution::new(&outcome.figures, is_divisible)));
    }
    let report = Report::of(&outcome);
    let is_right = report.is_right();
    log::product(&json::write(&Event::Result(Box::new(report))));
    Ok(is_right)
}
