//! Creates the instances, and determines which of them crash together.

use super::{Instance, InstanceIx};
use crate::limits::INSTANCES_MAX;
use crate::{Bounds, InterpretError};
use suki_ir::{AffinityKind, LocationId, LocationKind, Op, Program};

/// Locations that crash together: those that the plan fuses, and those named by the bounds.
fn fused(program: &Program, bounds: &Bounds) -> Vec<Vec<LocationId>> {
    let named = bounds.fused.iter().map(|names| names.iter().filter_map(|name| program.location_named(name)).collect());
    program.groups(AffinityKind::Fuse).into_iter().chain(named).collect()
}

/// The crashes that stop a member of a location: its own, and those of locations in the same process.
fn crashed_by(
    program: &Program,
    bounds: &Bounds,
    fused: &[Vec<LocationId>],
    domain: LocationId,
    member: u32,
) -> Vec<usize> {
    let shares = |other: LocationId| {
        other == domain || fused.iter().any(|group| group.contains(&other) && group.contains(&domain))
    };
    let is_affected =
        |(name, number): &(String, u32)| *number == member && program.location_named(name).is_some_and(shares);
    (0..bounds.crashes.len()).filter(|who| is_affected(&bounds.crashes[*who])).collect()
}

/// Whether all locations that a crash stops recover from disk.
pub(super) fn recover(program: &Program, instances: &[Instance], who: usize) -> bool {
    let recovers = |at: LocationId| {
        let here = |op: &Op| op.recovers().is_some_and(|(_, here)| program.root_of(here) == program.root_of(at));
        program.operators.iter().any(|operator| here(&operator.op))
    };
    instances.iter().filter(|instance| instance.crashed_by.contains(&who)).all(|instance| recovers(instance.location))
}

/// All instances, and those of each location.
pub(super) fn instances(
    program: &Program,
    bounds: &Bounds,
    clients: usize,
) -> Result<(Vec<Instance>, Vec<Vec<InstanceIx>>), InterpretError> {
    let fused = fused(program, bounds);
    let (mut instances, mut at) = (Vec::new(), Vec::new());
    for location in program.location_ids() {
        let domain = program.root_of(location);
        let members = match program.location(domain).kind {
            LocationKind::External => u32::try_from(clients).unwrap_or(u32::MAX),
            _ => program.members(location),
        };
        let mut here = Vec::new();
        for member in 0..members {
            for part in 0..program.parts(location) {
                if instances.len() >= INSTANCES_MAX {
                    return Err(InterpretError::needing_compiled_code(format!(
                        "more than {INSTANCES_MAX} instances: use smaller clusters"
                    )));
                }
                here.push(instances.len());
                instances.push(Instance {
                    location,
                    member,
                    part,
                    crashed_by: crashed_by(program, bounds, &fused, domain, member),
                });
            }
        }
        at.push(here);
    }
    Ok((instances, at))
}
