//! Which locations may share their processes.

use super::Failure;
use crate::goal::Goal;
use crate::limits::FUSIONS_MAX;
use suki_ir::{AffinityKind, LocationId, LocationKind, Program};
use suki_rewrites::condition::{Condition, Conditions};
use suki_rewrites::encode::opaque_hops;

/// The ways of fusing locations that the author or the goal allows: each allowed group merged or not.
///
/// # Errors
/// When the goal names a location that the program does not have.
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
    let authors_word = conditions.hold(Condition::AuthorAllowsFusion);
    if !authors_word {
        let sources = program
            .location_ids()
            .filter(|id| matches!(program.location(*id).kind, LocationKind::Process | LocationKind::Cluster { .. }));
        allowed.push(sources.collect());
    }
    let separated = if authors_word { program.groups(AffinityKind::Separate) } else { Vec::new() };
    allowed.retain(|group| {
        let forbidden = |separate: &Vec<LocationId>| separate.iter().filter(|id| group.contains(id)).count() > 1;
        let mut regions = group.iter().filter_map(|id| program.location(*id).wishes.region.as_ref());
        let far = regions.next().is_some_and(|first| regions.any(|other| other != first));
        let is_alike = group.iter().all(|id| program.rejoin_alike(group[0], *id));
        group.len() > 1 && !far && is_alike && !separated.iter().any(forbidden)
    });
    if !allowed.is_empty() {
        let opaque = opaque_hops(program, conditions);
        let joins = |group: &[LocationId], [from, to]: &[LocationId; 2]| {
            from != to && group.contains(from) && group.contains(to)
        };
        allowed.retain(|group| !opaque.iter().any(|ends| joins(group, ends)));
    }
    allowed.dedup();
    let disjoint = |chosen: &[Vec<LocationId>]| {
        let all: Vec<LocationId> = chosen.iter().flatten().copied().collect();
        all.iter().enumerate().all(|(position, id)| !all[..position].contains(id))
    };
    let subsets = (0..1usize << allowed.len().min(FUSIONS_MAX.ilog2() as usize)).map(|bits| {
        let chosen = allowed.iter().enumerate().filter(|(position, _)| bits >> position & 1 == 1);
        chosen.map(|(_, group)| group.clone()).collect::<Vec<_>>()
    });
    Ok(subsets.filter(|chosen| disjoint(chosen)).collect())
}
