//! The ways of fusing locations into shared processes.

use super::Failure;
use crate::goal::Goal;
use crate::groupings::groupings;
use crate::limits::FUSIONS_MAX;
use suki_cost_model::KeySpread;
use suki_ir::{AffinityKind, LocationId, LocationKind, Op, Program, Stream};
use suki_rewrites::analyses::opaque_hops;
use suki_rewrites::language::condition::{Condition, Conditions};

/// Lists up to [`FUSIONS_MAX`] ways of fusing locations that the author or the goal allows, beginning with none.
///
/// `colocate` is transitive, so whole groups come first. The single declarations follow, so that a further one only adds ways. A
/// group with locations that must stay apart is replaced by its largest subsets that have none.
///
/// # Errors
/// Fails if the goal names a location that the program does not have.
pub fn fusions(program: &Program, goal: &Goal, conditions: Conditions) -> Result<Vec<Vec<Vec<LocationId>>>, Failure> {
    let mut allowed = program.groups(AffinityKind::Colocate);
    for names in &goal.colocate {
        let group = names.iter().map(|name| {
            let known = program.location_named(name).filter(|id| {
                matches!(program.location(*id).kind, LocationKind::Process | LocationKind::Cluster { .. })
            });
            known.ok_or_else(|| Failure::UnknownLocation(name.clone()))
        });
        allowed.push(group.collect::<Result<Vec<_>, _>>()?);
    }
    let needs_permission = conditions.hold(Condition::AuthorAllowsFusion);
    if !needs_permission {
        let sources = program
            .location_ids()
            .filter(|id| matches!(program.location(*id).kind, LocationKind::Process | LocationKind::Cluster { .. }));
        allowed.push(sources.collect());
    }
    if allowed.is_empty() {
        return Ok(vec![Vec::new()]);
    }
    let opaque = opaque_hops(program, conditions);
    let streams = suki_ir::infer(program).0;
    let unfusable = suki_ir::scope::unfusable(program, &streams);
    // A process has one file for each name of a log.
    let logs = |at: LocationId| {
        let own = program.operators.iter().zip(&streams).filter(move |(_, stream)| stream.at == at);
        own.map(|(operator, _)| &operator.op).filter(|op| matches!(op, Op::PersistTo { .. }))
    };
    // A process has one list of regions, which would also apply to the further members of a larger cluster.
    let region = |at: LocationId| &program.location(at).wishes.region;
    let would_pin = |small, large| {
        region(small).is_some() && region(large).is_none() && program.slots(small) < program.slots(large)
    };
    let may_share = |one: LocationId, other: LocationId| {
        one == other
            || program.rejoin_alike(one, other)
                && [one, other].iter().all(|at| !unfusable.contains(at))
                && program.regions_agree(one, other)
                && !would_pin(one, other)
                && !would_pin(other, one)
                && !(needs_permission && are_separated(program, one, other))
                && !logs(one).any(|log| logs(other).any(|it| it == log))
                && !opaque.iter().any(|ends| *ends == [one, other] || *ends == [other, one])
    };
    let fits = |group: &[LocationId], at: LocationId| group.iter().all(|other| may_share(*other, at));
    let largest_from = |group: &[LocationId], first: LocationId| {
        let mut subset = vec![first];
        for at in group {
            if *at != first && fits(&subset, *at) {
                subset.push(*at);
            }
        }
        subset.sort_unstable();
        subset.dedup();
        subset
    };
    let declared = program.affinities.iter().filter(|affinity| affinity.kind == AffinityKind::Colocate);
    let groups = allowed.iter().chain(declared.map(|affinity| &affinity.locations));
    let subsets = groups.flat_map(|group| group.iter().take(FUSIONS_MAX).map(|first| largest_from(group, *first)));
    let mut candidates: Vec<Vec<LocationId>> = subsets.filter(|subset| subset.len() > 1).collect();
    candidates.dedup();
    Ok(groupings(&candidates, FUSIONS_MAX, |group| {
        allowed.iter().any(|allowed| group.iter().all(|at| allowed.contains(at)))
            && group.iter().all(|at| fits(group, *at))
    }))
}

/// Returns whether one `separate` declaration names both locations. Unlike `colocate`, it is not transitive.
pub fn are_separated(program: &Program, one: LocationId, other: LocationId) -> bool {
    let mut declared = program.affinities.iter().filter(|affinity| affinity.kind == AffinityKind::Separate);
    one != other && declared.any(|affinity| affinity.locations.contains(&one) && affinity.locations.contains(&other))
}

/// Lists the ways in which the `fused` locations may also share the processes of their helpers, beginning with none.
///
/// Fused helpers have equally many partitions, so only locations with the same key distribution qualify. One way fuses as many of
/// them as possible. The other fuses only clusters of one size, so that a smaller one can have more partitions for each member.
pub(super) fn helper_fusions(
    program: &Program,
    streams: &[Stream],
    fused: &[Vec<LocationId>],
) -> Vec<Vec<Vec<LocationId>>> {
    let mut ways = vec![Vec::new()];
    if fused.is_empty() {
        return ways;
    }
    let keys = KeySpread::with_types(program, streams);
    for by_size in [false, true] {
        let kind = |at: LocationId| (keys[at.index()], by_size.then(|| program.members(at)));
        let mut way: Vec<Vec<LocationId>> = Vec::new();
        for group in fused {
            for at in group {
                let alike: Vec<LocationId> = group.iter().copied().filter(|other| kind(*other) == kind(*at)).collect();
                if alike.len() > 1 && alike[0] == *at {
                    way.push(alike);
                }
            }
        }
        if !ways.contains(&way) {
            ways.push(way);
        }
    }
    ways
}

/// Lists the groups of all `fusions`, without the locations that declare `#[keys]`. These count as aligned with any routing key.
pub(super) fn without_declared_keys(program: &Program, fusions: &[Vec<Vec<LocationId>>]) -> Vec<Vec<LocationId>> {
    let keys = KeySpread::by_location(program);
    let undeclared =
        |group: &Vec<LocationId>| group.iter().copied().filter(|at| !keys[at.index()].is_striped()).collect();
    fusions.iter().flatten().map(undeclared).collect()
}
