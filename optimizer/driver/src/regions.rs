//! Chooses the regions and zones of the members that name none.
//!
//! Placements are compared on the program as written, because a plan adds only local messages. The formula gives a first choice. If the caller
//! can simulate the program, [traces](traced) replace it.

mod failures;
mod space;
mod traced;

pub use traced::{Outage, Tracer};

use crate::{Options, PlanError};
use serde::Serialize;
use space::{Placement, Space};
use std::collections::BTreeSet;
use std::convert::Infallible;
use suki_cost_model::{Estimate, Profile, Trace, estimate};
use suki_ir::check::Vocabulary;
use suki_ir::machines::busy_locations;
use suki_ir::{Affinity, AffinityKind, LocationId, Program, Span, Stream, infer, region_of_zone};
use suki_optimizer::{Goal, Objective, fusions};
use suki_rewrites::language::condition::Conditions;

/// The relative difference below which prices count as equal, because the traced bytes vary with the drawn requests.
const SAME_PRICE: f64 = 0.003;

/// The region that the optimizer chose for a location that specifies none.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ChosenRegion {
    /// The name of the location.
    pub location: String,
    /// The chosen region.
    #[serde(flatten)]
    pub choice: RegionChoice,
    /// The best other region, if there is one.
    pub instead: Option<RegionChoice>,
}

/// A candidate region for a location, with the predictions for the program before optimization.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct RegionChoice {
    /// The name of the region, or the list that the members take in turn.
    pub region: String,
    /// The median request latency, on average over the regions of clients.
    pub latency_ns_p50: f64,
    /// The price of all machines in US dollars per hour, or `None` if the target defines no prices.
    pub price_per_hour: Option<f64>,
    /// The price of the traffic between regions in US dollars per hour, at the required throughput. It is 0 if none is required.
    pub traffic_price_per_hour: f64,
}

/// The state of a request's placement.
#[derive(Clone, Debug, Default)]
pub(crate) struct Placing {
    /// The locations that name no region.
    open: Vec<LocationId>,
    pub chosen: Vec<ChosenRegion>,
    /// The latency without the leader's region, if that was traced.
    pub outage: Option<Outage>,
}

impl Placing {
    /// Gives each location of `program` without a region that of the profile's trace, or else the best one by the formula.
    ///
    /// # Errors
    /// Fails if the members cannot be spread as the goal requires.
    pub fn new(program: &mut Program, options: &Options) -> Result<Placing, PlanError> {
        let Options { target, profile, goal, .. } = options;
        if target.regions.as_ref().is_none_or(|regions| regions.names.is_empty()) {
            let no_regions =
                |survive| PlanError::NoSurvival { survive, why: format!("target `{}` has no regions", target.name) };
            return goal.survive.map(no_regions).map_or(Ok(Placing::default()), Err);
        }
        for (name, region) in profile.trace.iter().flat_map(|trace| &trace.placement) {
            let location = program.locations.iter_mut().find(|it| it.name == *name && it.wishes.region.is_none());
            location.into_iter().for_each(|it| it.wishes.region.clone_from(region));
        }
        // A location without operators has no machine, so no node could be selected for it.
        let is_busy = busy_locations(program, &infer(program).0);
        let open =
            program.root_locations().filter(|at| is_busy[at.index()] && program.location(*at).wishes.region.is_none());
        let mut placing = Placing { open: open.collect(), ..Placing::default() };
        if !placing.open.is_empty() {
            let judge = Judge::new(program, &placing.open, options);
            let guessed =
                |all: Vec<Placement>| Ok::<_, Infallible>(all.into_iter().map(|it| judge.evaluate(it, None)).collect());
            let Ok(found) = judge.space.search(|found| judge.rank(found), guessed);
            placing.chosen = judge.chosen(&found);
            *program = judge.placed(&found[0].placement);
        }
        goal.survive.map_or(Ok(()), |survive| failures::check(program, target, survive))?;
        Ok(placing)
    }
}

/// A placement with its predictions.
struct Evaluated {
    placement: Placement,
    estimate: Estimate,
    trace: Option<Trace>,
    /// The criteria in the order of their importance. Less is better.
    score: [i64; 7],
}

impl AsRef<Placement> for Evaluated {
    fn as_ref(&self) -> &Placement {
        &self.placement
    }
}

/// Predicts and ranks the placements of one program.
struct Judge<'a> {
    program: Program,
    open: Vec<LocationId>,
    options: &'a Options,
    space: Space<'a>,
    streams: Vec<Stream>,
    vocabulary: Vocabulary,
    /// The groups of locations that a plan would fuse to save machines, as far as their regions agree.
    fusable: Vec<Vec<LocationId>>,
}

impl<'a> Judge<'a> {
    fn new(program: &Program, open: &[LocationId], options: &'a Options) -> Self {
        let Options { target, goal, .. } = options;
        let mut program = program.clone();
        open.iter().for_each(|at| program.locations[at.index()].wishes.region = None);
        let needed: u32 = program.root_locations().map(|at| program.members(at)).fold(0, u32::saturating_add);
        let saves_machines = matches!(goal.objective, Objective::Machines | Objective::Price)
            || goal.price_per_hour_max.is_some()
            || goal.machines_max.is_some_and(|most| most < needed);
        let mut unplaced = program.clone();
        unplaced.locations.iter_mut().for_each(|it| it.wishes.region = None);
        let ways =
            saves_machines.then(|| fusions(&unplaced, goal, Conditions::all()).ok()).flatten().unwrap_or_default();
        let saved = |groups: &Vec<Vec<LocationId>>| groups.iter().map(|group| group.len() - 1).sum::<usize>();
        Judge {
            open: open.to_vec(),
            options,
            space: Space::new(&program, open, target, goal.survive),
            streams: infer(&program).0,
            vocabulary: Vocabulary::of(&program),
            fusable: ways.into_iter().max_by_key(saved).unwrap_or_default(),
            program,
        }
    }

    fn placed(&self, placement: &Placement) -> Program {
        let mut program = self.program.clone();
        self.space.apply(placement, &mut program);
        program
    }

    fn evaluate(&self, placement: Placement, trace: Option<Trace>) -> Evaluated {
        let Options { target, goal, .. } = self.options;
        let mut program = self.placed(&placement);
        for group in &self.fusable {
            let mut fused: Vec<LocationId> = Vec::new();
            for at in group {
                if fused.iter().all(|other| program.regions_agree(*at, *other)) {
                    fused.push(*at);
                }
            }
            let affinity = Affinity { kind: AffinityKind::Fuse, locations: fused, span: Span::NONE };
            program.affinities.extend(Some(affinity).filter(|it| it.locations.len() > 1));
        }
        let profile = Profile { trace, ..self.options.profile.clone() };
        let estimate = estimate(&program, &self.streams, &self.vocabulary, &profile, target, goal.flush);
        Evaluated { score: score(&program, &estimate, goal), placement, estimate, trace: profile.trace }
    }

    /// Sorts placements, best first. Prices that exceed the lowest by less than [`SAME_PRICE`] count as equal to it.
    fn rank(&self, found: &mut [Evaluated]) {
        let lowest = found.iter().map(|it| it.score).min().filter(|_| self.options.goal.objective == Objective::Price);
        let floor = lowest.map_or(0, |[_, price, ..]| (price as f64 * (1.0 + SAME_PRICE)) as i64);
        found.sort_by_cached_key(|it| {
            let [excess, objective, others @ ..] = it.score;
            (excess, objective.max(floor), others, it.placement.clone())
        });
    }

    /// Describes the first of the placements that were `found`, each location beside the best placement that differs in it.
    fn chosen(&self, found: &[Evaluated]) -> Vec<ChosenRegion> {
        let choice = |at: LocationId, Evaluated { placement, estimate, .. }: &Evaluated| RegionChoice {
            region: self.placed(placement).location(at).wishes.region.clone().unwrap_or_default(),
            latency_ns_p50: estimate.mean_latency_ns(),
            price_per_hour: estimate.price_per_hour.map(|price| price - estimate.traffic.price_per_hour),
            traffic_price_per_hour: estimate.traffic.price_per_hour,
        };
        let chosen = self.open.iter().map(|at| {
            let best = choice(*at, &found[0]);
            let instead = found.iter().map(|it| choice(*at, it)).find(|other| other.region != best.region);
            ChosenRegion { location: self.program.location(*at).name.clone(), choice: best, instead }
        });
        chosen.collect()
    }
}

/// Ranks a placement: first by how far it exceeds the limits, and then by the objective and the latency.
///
/// Among equals, it prefers fewer regions, because a managed cluster spans only one. After the price, it prefers members with one number
/// in one place, which leaves more to fuse.
fn score(program: &Program, found: &Estimate, goal: &Goal) -> [i64; 7] {
    let places =
        BTreeSet::from_iter(program.root_locations().flat_map(|at| program.member_regions(at).into_iter().enumerate()));
    let regions = BTreeSet::from_iter(places.iter().map(|(_, place)| region_of_zone(place).unwrap_or(place)));
    let price = found.price_per_hour.unwrap_or(0.0);
    let limits = [
        (found.latency_ns_p50, goal.latency_ns_max),
        (price, goal.price_per_hour_max),
        (found.machines as f64, goal.machines_max.map(f64::from)),
    ];
    let excess: f64 = limits.into_iter().filter_map(|(value, most)| Some((value / most? - 1.0).max(0.0))).sum();
    let objective = match goal.objective {
        Objective::Price => price,
        Objective::Machines => found.machines as f64,
        Objective::Throughput | Objective::Latency => 0.0,
    };
    // The sum over all outputs lets the faster ones count too. Latencies are compared in microseconds.
    let all_ns: f64 = found.latencies.iter().map(|output| output.latency_ns_p50).sum();
    let criteria = [
        excess * 1e9,
        objective * 1e6,
        found.mean_latency_ns() / 1e3,
        all_ns / 1e3,
        regions.len() as f64,
        price * 1e6,
        places.len() as f64,
    ];
    criteria.map(|value| value.round() as i64)
}

#[cfg(test)]
mod tests;
