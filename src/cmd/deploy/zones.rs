//! Keeps the members of a deployment in their zones, and refuses a placement that contradicts the flags.

use super::{Args, Domain};
use crate::input::read;
use crate::planning::recheck;
use crate::problem::Problem;
use crate::ui::Ui;
use std::collections::BTreeSet;
use suki_ir::{LocationId, Program, region_of_zone};

impl Args {
    /// Returns `program` with the regions that its open locations have in the deployed plan, because their volumes cannot move.
    pub(super) fn with_deployed_regions(&self, program: &Program, ui: &Ui) -> Result<Program, Problem> {
        let mut placed = program.clone();
        let deployed = self.running_plan.as_deref().and_then(recheck::valid);
        let Some((deployed, known)) = deployed.zip(read::target(self.search.target())?.regions) else {
            return Ok(placed);
        };
        for at in program.root_locations().filter(|at| program.location(*at).wishes.region.is_none()) {
            let name = &program.location(at).name;
            let Some(old) = deployed.location_named(name).map(|old| &deployed.location(old).wishes) else { continue };
            if old.regions().count() <= program.slots(at) as usize
                && old.regions().all(|it| known.names.iter().any(|name| name == it))
            {
                placed.locations[at.index()].wishes.region.clone_from(&old.region);
            }
            if let Some(zone) = shared_zone(&placed, at).filter(|_| known.names.len() >= program.members(at) as usize) {
                ui.warning(
                    &format!(
                        "several members of `{name}` stay in {zone}, where their volumes are, and fail together with it"
                    ),
                    "to spread them, make a backup, and deploy it under another name with --restore",
                );
            }
        }
        Ok(placed)
    }

    /// Refuses a `plan` that puts members into one zone although the flags ask for separate ones.
    pub(super) fn check_zones(&self, plan: &Program) -> Result<(), Problem> {
        let listed = read::target(self.search.target())?.regions.map_or(usize::MAX, |regions| regions.names.len());
        let must_differ = |at: &LocationId| self.apart || listed >= plan.members(*at) as usize;
        let mut clusters = plan.root_locations().filter(|at| self.fault_domain == Domain::Zone && must_differ(at));
        let Some((at, zone)) = clusters.find_map(|at| Some((at, shared_zone(plan, at)?))) else { return Ok(()) };
        let flags = if self.apart { "--fault-domain zone --apart" } else { "--fault-domain zone" };
        let name = &plan.location(at).name;
        Err(Problem::failed(format!("cannot deploy with {flags}: the plan puts several members of `{name}` in {zone}"))
            .help("give each member its own zone in `#[region(..)]` and in the target, or deploy without these flags"))
    }
}

/// Finds a zone that the pods of several members of `at` select.
fn shared_zone(program: &Program, at: LocationId) -> Option<&str> {
    let mut seen = BTreeSet::new();
    let mut places = (0..program.members(at)).filter_map(|member| program.region_of(at, member));
    places.find(|place| region_of_zone(place).is_some() && !seen.insert(*place))
}
