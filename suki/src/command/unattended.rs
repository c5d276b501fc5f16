//! `run` for a program with epochs and without clients.

use super::{Failure, processes};
use crate::Flow;
use crate::native::Executable;
use std::path::PathBuf;
use suki_runtime::flag_values;
use suki_supervisor::{Ending, GroupOptions, Migration, ProcessGroup, RunDirectory, StopSignal, StreamChanges};

const HELP: &str = "a program without clients takes only `--data DIR` and `--as-written`";

/// Runs the processes until the program's `ending`.
pub(super) fn run(flow: &Flow, one: &Executable, ending: Ending, arguments: Vec<String>) -> Result<(), Failure> {
    let mut data = None;
    for (flag, value) in flag_values(arguments.into_iter()).map_err(|error| Failure::new(error, HELP))? {
        match flag.as_str() {
            "--data" => data = Some(PathBuf::from(value)),
            _ => return Err(Failure::new(format!("cannot use {flag}: the program has no clients"), HELP)),
        }
    }
    let (stop, dir) = (StopSignal::listen()?, RunDirectory::with(data.as_deref(), None)?);
    let (manifest, context) = processes::install(flow, one, dir, stop)?;
    if let Some(data) = &data {
        context.dir.lock_data()?;
        Migration { manifest: &manifest, context: &context }
            .migrate_in_place(data, &StreamChanges::default())?
            .check()?;
    }
    Ok(ProcessGroup::run_unattended(&manifest, GroupOptions::default(), &context, ending)?)
}
