//! The neighborhood of the local search: the smallest changes to a plan.

use super::incremental_plan::IncrementalPlan;
use crate::problem::{Implementation, SiteId, WayId};
use crate::relaxation::Relaxation;

/// A change of one site.
#[derive(Clone, Copy)]
pub(super) enum Step {
    /// Fills the site in another way.
    Switch(SiteId, WayId),
    /// Moves the site's operator to another site of the same stream, where it runs in the given way.
    Relocate(SiteId, (SiteId, WayId)),
    /// Makes a site read its feedback variable in place, and redirects the network operator that defines the variable to that place.
    /// Neither change helps alone.
    Redirect { read: (SiteId, WayId), from: SiteId, to: (SiteId, WayId) },
}

impl IncrementalPlan<'_> {
    /// Applies a step, and updates the sites that it affects. Returns whether the result is a valid plan.
    pub(super) fn take_step(&mut self, step: Step) -> bool {
        match step {
            Step::Switch(site, way) => self.switch(site, way),
            Step::Relocate(from, to) => self.relocate(from, to),
            Step::Redirect { read: (site, way), from, to } => {
                // The plan may be invalid between the two changes.
                self.switch(site, way);
                self.relocate(from, to)
            }
        }
    }
}

/// Replaces the contents of `found` by the steps for `site`: every other way to fill it, and every other place for its operator.
pub(super) fn steps(relaxation: &Relaxation, draft: &IncrementalPlan, site: SiteId, found: &mut Vec<Step>) {
    found.clear();
    let problem = relaxation.problem;
    let (now, stream) = (draft.ways[site], problem.sites[site].stream);
    let others = problem.ways(site).filter(|way| *way != now && relaxation.possible.allows(*way));
    if !(problem.is_single[stream] && problem.means(now).runs()) {
        let moves = others.filter(|way| !(problem.is_single[stream] && problem.means(*way).runs()));
        for way in moves {
            found.push(Step::Switch(site, way));
            if problem.means(way) == Implementation::Refer {
                found.extend(redirections(relaxation, draft, (site, way)));
            }
        }
        return;
    }
    let runs = || relaxation.runs[stream].iter().filter(|(_, way)| relaxation.possible.allows(*way));
    let same = runs().filter(|(other, way)| *other == site && *way != now);
    found.extend(same.map(|(_, way)| Step::Switch(site, *way)));
    let elsewhere = runs().filter(|(other, _)| *other != site);
    found.extend(elsewhere.map(|to| Step::Relocate(site, *to)));
}

/// Returns the steps that move the definition of a feedback variable to the site that `read` needs.
fn redirections(relaxation: &Relaxation, draft: &IncrementalPlan, read: (SiteId, WayId)) -> Vec<Step> {
    let [needed] = *relaxation.problem.needs(read.1) else { return Vec::new() };
    let runs = &relaxation.runs[relaxation.problem.sites[needed].stream];
    let Some(&(from, _)) = runs.iter().find(|(site, way)| *site != needed && draft.ways[*site] == *way) else {
        return Vec::new();
    };
    let there = runs.iter().filter(|(site, way)| *site == needed && relaxation.possible.allows(*way));
    there.map(|to| Step::Redirect { read, from, to: *to }).collect()
}
