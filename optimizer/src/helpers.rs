//! The declarations for a plan's helpers.

use crate::problem::{HostId, Problem};
use crate::score::Score;
use suki_ir::blocks::block_field;
use suki_ir::{Affinity, AffinityKind, LocationId, Program, Span};

/// Marks the partitioned helpers of a decoded `plan` as `#[striped]` and `#[with_root]`, as `score` has priced them.
pub fn configure_helpers(plan: &mut Program, problem: &Problem, score: &Score) {
    let helpers = problem.hosts.entries().filter(|(id, _)| score.parts[*id] > 1).filter_map(|(id, host)| {
        // A fault domain has one partitioned helper, and the gateway has no location.
        Some((id, plan.location_ids().find(|at| plan.root_of(*at).0 == host.domain && plan.parts(*at) > 1)?))
    });
    let helpers: Vec<(HostId, LocationId)> = helpers.collect();
    configure_hosts(plan, problem, score, &helpers);
}

/// Marks the `helpers` of each host like [`configure_helpers`], and fuses them if there are several.
pub(crate) fn configure_hosts(plan: &mut Program, problem: &Problem, score: &Score, helpers: &[(HostId, LocationId)]) {
    for host in problem.hosts.ids() {
        let locations: Vec<LocationId> = helpers.iter().filter(|(of, _)| *of == host).map(|(_, at)| *at).collect();
        // Few blocks are in flight at a time, so hashing would spread them unevenly.
        let channels = plan.operators.iter().filter(|it| it.op.target().is_some_and(|to| locations.contains(&to)));
        let has_blocks = channels.flat_map(|it| it.op.closures()).any(|key| block_field(key).is_some());
        let is_striped = has_blocks || problem.keys.find(host).is_some_and(suki_cost_model::KeySpread::is_striped);
        let largest = locations.iter().copied().rev().max_by_key(|at| plan.members(*at));
        for at in locations.iter().filter(|_| score.parts[host] > 1) {
            let request = &mut plan.locations[at.index()].wishes;
            request.striped = is_striped;
            request.with_root = Some(*at) == largest && score.with_root.contains(&host);
        }
        if locations.len() > 1 {
            plan.affinities.push(Affinity { kind: AffinityKind::Fuse, locations, span: Span::NONE });
        }
    }
}
