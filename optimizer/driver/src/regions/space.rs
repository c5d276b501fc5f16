//! The placements among which the optimizer chooses, and the search through them.

use super::failures::Failures;
use std::collections::BTreeSet;
use suki_cost_model::{Scene, Target};
use suki_ir::{LocationId, LocationKind, Program};
use suki_optimizer::Survive;

/// The number of placements up to which all are tried. It also bounds the local search in a larger space.
const PLACEMENTS_MAX: usize = 700;

/// A region for each member number of the open clusters, followed by one for each open process.
///
/// The members with one number share a region. That keeps a leader beside its own acceptor, and allows their fusion.
pub(super) type Placement = Vec<usize>;

/// The placements of the locations that name no region.
pub(super) struct Space<'a> {
    target: &'a Target,
    names: &'a [String],
    failures: Failures,
    /// The open clusters, each with the number of members that it can grow to.
    clusters: Vec<(LocationId, usize)>,
    processes: Vec<LocationId>,
    /// The largest number of members.
    members: usize,
    /// The regions of the members of each location that names them.
    pinned: Vec<Vec<usize>>,
}

impl<'a> Space<'a> {
    pub fn new(program: &Program, open: &[LocationId], target: &'a Target, survive: Option<Survive>) -> Self {
        let members_of = |at: &LocationId| match program.location(*at).kind {
            LocationKind::Cluster { .. } => Some((*at, program.slots(*at) as usize)),
            _ => None,
        };
        let clusters = Vec::from_iter(open.iter().filter_map(members_of));
        let scene = Scene::of(program, target);
        let pinned = program.root_locations().filter(|at| program.location(*at).wishes.region.is_some());
        Space {
            target,
            names: target.regions.as_ref().map_or(&[], |regions| &regions.names),
            failures: Failures::of(target, survive),
            members: clusters.iter().map(|(_, members)| *members).max().unwrap_or(0),
            clusters,
            processes: open.iter().copied().filter(|at| members_of(at).is_none()).collect(),
            pinned: pinned.map(|at| scene.members[&program.location(at).name].clone()).collect(),
        }
    }

    /// Writes `placement` into the `#[region]` attributes of `program`.
    pub fn apply(&self, placement: &Placement, program: &mut Program) {
        let (members, processes) = placement.split_at(self.members);
        let of_clusters = self.clusters.iter().map(|(at, count)| (*at, &members[..*count]));
        for (at, regions) in of_clusters.chain(self.processes.iter().copied().zip(processes.chunks(1))) {
            // Members take the listed regions in turn, so the list ends where it begins to repeat.
            let period = (1..regions.len()).find(|period| regions.starts_with(&regions[*period..]));
            let listed = regions[..period.unwrap_or(regions.len())].iter().map(|region| self.names[*region].as_str());
            program.locations[at.index()].wishes.region = Some(Vec::from_iter(listed).join(", "));
        }
    }

    /// Evaluates all placements, or those on the way to a local optimum if there are too many. Returns the results, best first.
    ///
    /// `rank` sorts results. `evaluate` gets many placements at a time, and may leave some out.
    pub fn search<T: AsRef<Placement>, E>(
        &self,
        rank: impl Fn(&mut [T]),
        mut evaluate: impl FnMut(Vec<Placement>) -> Result<Vec<T>, E>,
    ) -> Result<Vec<T>, E> {
        let mut next = self.all().unwrap_or_else(|| self.starts());
        let mut tried = BTreeSet::new();
        let mut found = Vec::new();
        while !next.is_empty() {
            next.retain(|placement| tried.insert(placement.clone()));
            found.extend(evaluate(next)?);
            rank(&mut found);
            let neighbors = found.iter().take(1).flat_map(|best| self.neighbors(best.as_ref()));
            next =
                neighbors.filter(|it| !tried.contains(it)).take(PLACEMENTS_MAX.saturating_sub(tried.len())).collect();
        }
        Ok(found)
    }

    fn is_allowed(&self, placement: &[usize]) -> bool {
        self.failures.are_spread(&placement[..self.members.min(placement.len())])
    }

    /// Lists all placements, unless there are more than [`PLACEMENTS_MAX`].
    fn all(&self) -> Option<Vec<Placement>> {
        let mut all = vec![Vec::new()];
        for _ in 0..self.members + self.processes.len() {
            let longer =
                all.iter().flat_map(|start| (0..self.names.len()).map(move |region| [&start[..], &[region]].concat()));
            all = longer.filter(|it| self.is_allowed(it)).collect();
            if all.len() > PLACEMENTS_MAX {
                return None;
            }
        }
        Some(all)
    }

    /// Lists a placement that begins in each region, and one that follows each pinned location. Further members are as near as allowed.
    fn starts(&self) -> Vec<Placement> {
        let beginnings = (0..self.names.len()).map(|region| vec![region]).chain(self.pinned.iter().cloned());
        let completed = beginnings.filter(|it| !it.is_empty() && self.is_allowed(it)).map(|mut placement| {
            let first = placement[0];
            let mut nearest = Vec::from_iter(0..self.names.len());
            nearest
                .sort_by_key(|to| (*to != first, self.target.distance_ns(&self.names[first], &self.names[*to]) as u64));
            placement.truncate(self.members);
            while placement.len() < self.members {
                let is_free = |region: &&usize| self.is_allowed(&[&placement[..], &[**region]].concat());
                placement.push(*nearest.iter().find(is_free).expect("each round of members has a free group"));
            }
            placement.resize(self.members + self.processes.len(), first);
            placement
        });
        completed.collect()
    }

    /// Lists the placements that move one member or process, and those in which it changes places with a member.
    fn neighbors(&self, placement: &Placement) -> impl Iterator<Item = Placement> {
        let moves = (0..placement.len()).flat_map(move |at| (0..self.names.len()).map(move |region| (at, region)));
        let changed = moves.flat_map(move |(at, region)| {
            let mut moved = placement.clone();
            moved[at] = region;
            let mut swapped = placement.clone();
            swapped.swap(at, placement.iter().position(|known| *known == region).unwrap_or(at));
            [moved, swapped]
        });
        changed.filter(|it| self.is_allowed(it))
    }
}
