//! Plans that leave all scopes as they are written, and change the operators around them.
//!
//! Each operator of a scope is opaque. It yields what its origin does, because it is the same operator in the same process, and the
//! terms of its inputs are equal.

use crate::encode::View;
use crate::refusal::{Refusal, Site};
use suki_ir::scope::{feeders, is_pinned, keeps_ends, sensitive_entries, unfusable};
use suki_ir::{AffinityKind, OperatorId};

/// Checks the conditions that the terms of such a plan do not show.
pub fn check_pinned(source: &View<'_>, plan: &View<'_>) -> Result<(), Refusal> {
    if !source.program.has_scopes() && !plan.program.has_scopes() {
        return Ok(());
    }
    declarations(source, plan).map_err(|reason| Refusal::Declaration { reason })?;
    let refuse = |view: &View<'_>, id, reason: &str| {
        Err(Refusal::Operator { site: Site::of(view.side, view.program, id), reason: reason.into() })
    };
    let is_at_helper = |id: OperatorId| plan.streams[id.index()].at.index() >= source.program.locations.len();
    let (sensitive, mut copies) = (sensitive_entries(source.program, source.streams), vec![0; source.streams.len()]);
    for id in plan.program.operator_ids().filter(|id| is_pinned(plan.program, plan.streams, *id)) {
        if is_at_helper(id) {
            return refuse(plan, id, "a scope must stay at root processes if the operators around it change");
        }
        if plan.is_opaque(id) {
            let origin = plan.origin(id)?;
            copies[origin.index()] += 1;
            if sensitive.contains(&origin) && feeders(plan.program, plan.streams, id).into_iter().any(is_at_helper) {
                return refuse(plan, id, "its elements pass a helper, which may put them in another epoch");
            }
        }
    }
    match source.program.operator_ids().find(|id| copies[id.index()] != usize::from(source.is_opaque(*id))) {
        Some(id) => refuse(source, id, "the plan must have each operator of a scope exactly once, and no other"),
        None => Ok(()),
    }
}

fn declarations(source: &View<'_>, plan: &View<'_>) -> super::Checked {
    let (written, planned) = (source.program, plan.program);
    let has_same_ids = written.locations.iter().zip(&planned.locations).all(|(one, other)| one.name == other.name)
        && written.scopes().all(|scope| planned.ticks.get(scope.index()) == Some(written.tick(scope)));
    super::require(has_same_ids, "a plan may not move or reorder the locations and scopes of a program with epochs")?;
    let (apart, fused) = (unfusable(written, source.streams), planned.groups(AffinityKind::Fuse));
    let is_apart = fused.iter().flatten().all(|at| !apart.contains(&plan.domains[at.index()]));
    super::require(is_apart, "a location that exchanges markers is fused")?;
    let twins = planned.operator_ids().filter_map(|id| Some((plan.origins[id.index()]?, id)));
    super::require(keeps_ends(written, planned, twins), "the end of the input does not reach the same operators")
}
