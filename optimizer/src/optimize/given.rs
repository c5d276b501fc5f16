//! The inputs of the optimizer: validation of the program, and the machine budget.

use super::Failure;
use super::report::SAME;
use crate::goal::Goal;
use crate::inference::Inference;
use crate::limits::MACHINES_DEFAULT;
use suki_cost_model::{Isolation, Target};
use suki_ir::{Diagnostic, LocationKind, Program, Stream};

/// Returns the inferred streams of a program, or fails if it has errors.
pub(super) fn well_formed(program: &Program, inference: &Inference) -> Result<Vec<Stream>, Failure> {
    inference.of(program, |streams, diagnostics, _| {
        if diagnostics.iter().any(Diagnostic::is_error) { Err(Failure::Program(diagnostics)) } else { Ok(streams) }
    })
}

/// Returns the machine budget. It reflects the price limit unless the target has regions.
pub(super) fn machines_max(program: &Program, goal: &Goal, target: &Target) -> u32 {
    // The default budget is at least the number of machines that the program declares.
    let named = program.locations.iter().map(|location| match location.kind {
        LocationKind::Process => 1,
        LocationKind::Cluster { members, .. } => members,
        LocationKind::Helper { .. } | LocationKind::External => 0,
    });
    let usual = MACHINES_DEFAULT.max(named.fold(0, u32::saturating_add));
    let allowed = goal.machines_max.or(target.machines_max).unwrap_or(usual);
    match (goal.price_per_hour_max, target.machine.price_per_hour, target.isolation) {
        (Some(most), Some(each), Isolation::Machine) if each > 0.0 && target.regions.is_none() => {
            allowed.min((most / each * (1.0 + SAME)) as u32)
        }
        _ => allowed,
    }
}
