//! Checks the flags of a simulation that name locations, before anything is compiled.

use crate::problem::Problem;
use crate::text::did_you_mean;
use suki_ir::{LocationKind, Program};

/// Checks the `values` of `--survives`.
pub fn check_survives(values: &[String], programs: &[Program]) -> Result<(), Problem> {
    values.iter().try_for_each(|value| {
        let (name, count) = value.split_once('=').unwrap_or((value, "1"));
        if count.parse::<u32>().is_err() {
            return Err(Problem::could_not_run(format!("invalid value `{value}` for --survives: expected NAME=N")));
        }
        check_location("--survives", name, programs)
    })
}

/// Checks that the value `name` of a `flag` is a process or a cluster of one of the `programs`.
pub fn check_location(flag: &str, name: &str, programs: &[Program]) -> Result<(), Problem> {
    let known: Vec<&str> = programs
        .iter()
        .flat_map(|program| &program.locations)
        .filter(|location| matches!(location.kind, LocationKind::Process | LocationKind::Cluster { .. }))
        .map(|location| location.name.as_str())
        .collect();
    if known.contains(&name) {
        return Ok(());
    }
    let help = did_you_mean(name, "processes and clusters", &known);
    Err(Problem::could_not_run(format!("{flag}: unknown location `{name}`")).help(help))
}
