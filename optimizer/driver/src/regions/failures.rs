//! The places of a target that fail together, and whether a cluster survives their loss.

use crate::PlanError;
use suki_cost_model::Target;
use suki_ir::{LocationKind, Program, region_of_zone};
use suki_optimizer::Survive;

/// The groups of a target's regions that are lost at once.
pub(super) struct Failures {
    /// The name of each group.
    pub names: Vec<String>,
    /// By region of the target: its group. By default, a region that has several zones is in none.
    pub groups: Vec<Option<usize>>,
}

impl Failures {
    pub fn of(target: &Target, survive: Option<Survive>) -> Failures {
        let mut failures = Failures { names: Vec::new(), groups: Vec::new() };
        for place in target.regions.iter().flat_map(|regions| &regions.names) {
            let name = match survive {
                None => Some(place.as_str()).filter(|place| !target.has_zones_in(place)),
                // Members that share a region may get one zone, so a promise must count the whole region as that zone.
                Some(Survive::Zone) => Some(place.as_str()),
                Some(Survive::Region) => Some(region_of_zone(place).unwrap_or(place)),
            };
            let group = name.map(|name| {
                failures.names.iter().position(|known| known == name).unwrap_or_else(|| {
                    failures.names.push(name.into());
                    failures.names.len() - 1
                })
            });
            failures.groups.push(group);
        }
        failures
    }

    /// Returns whether members in the regions `members` are spread evenly: no group gets a further member before each has as many.
    pub fn are_spread(&self, members: &[usize]) -> bool {
        let round = if self.groups.contains(&None) { usize::MAX } else { self.names.len() };
        members.chunks(round).all(|round| {
            let mut groups = Vec::from_iter(round.iter().filter_map(|region| self.groups[*region]));
            groups.sort_unstable();
            groups.array_windows().all(|[one, other]| one != other)
        })
    }

    /// Lists the regions of a group.
    pub fn regions(&self, group: usize) -> Vec<usize> {
        (0..self.groups.len()).filter(|region| self.groups[*region] == Some(group)).collect()
    }
}

/// Checks that the loss of one zone or region takes only one member of each cluster, or else leaves a majority.
pub(super) fn check(program: &Program, target: &Target, survive: Survive) -> Result<(), PlanError> {
    let failures = Failures::of(target, Some(survive));
    let scene = suki_cost_model::Scene::of(program, target);
    for location in program.locations.iter().filter(|it| it.wishes.region.is_some()) {
        let LocationKind::Cluster { members, .. } = location.kind else { continue };
        let regions = &scene.members[&location.name][..members as usize];
        for (group, place) in failures.names.iter().enumerate() {
            let lost = regions.iter().filter(|region| failures.groups[**region] == Some(group)).count();
            if lost > 1 && 2 * lost >= regions.len() {
                let mut why = format!("{lost} of the {members} members of `{}` are in {place}", location.name);
                if failures.names.len() < regions.len() {
                    why += &format!(", and the target has only {}", failures.names.join(" and "));
                }
                return Err(PlanError::NoSurvival { survive, why });
            }
        }
    }
    Ok(())
}
