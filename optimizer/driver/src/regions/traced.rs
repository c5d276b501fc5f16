//! Chooses a placement from simulated runs, and simulates the loss of its regions.

use super::failures::Failures;
use super::space::Placement;
use super::{Evaluated, Judge, Placing};
use crate::{Options, PlanError};
use serde::Serialize;
use suki_cost_model::{Rates, Scene, Trace, TracedRun, clients_differ, rates};
use suki_ir::Program;
use suki_optimizer::Survive;

/// The number of the best placements that are traced again with more requests.
const FINALISTS: usize = 3;

/// A function that simulates the program in each scene. Its errors say why it cannot run at all, or why one run has failed.
pub type Tracer<'a> = dyn FnMut(&[Scene]) -> Result<Vec<Result<TracedRun, String>>, String> + 'a;

/// The effect of losing the zone or region that receives the most requests.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Outage {
    /// The name of the lost place.
    pub place: String,
    /// The median latency of the program as written after its failover, on average over the regions of clients. It is `None` if
    /// requests stay unanswered.
    pub latency_ns_p50: Option<f64>,
}

impl Placing {
    /// Places the open locations of `program` again, and returns the trace of the best placement.
    ///
    /// # Errors
    /// Fails if no run succeeds, or if requests stay unanswered after a loss that the goal requires the program to survive.
    pub fn trace(
        &mut self,
        program: &mut Program,
        options: &Options,
        tracer: &mut Tracer<'_>,
    ) -> Result<Trace, PlanError> {
        if options.target.regions.is_some() && clients_differ(program) {
            return Err(PlanError::Untraced(
                "it has several locations of clients, which are in different regions".into(),
            ));
        }
        let judge = Judge::new(program, &self.open, options);
        let rates = rates(&judge.program, &judge.streams, &judge.vocabulary, &options.profile);
        let mut runs = Runs { judge: &judge, rates, tracer };
        let mut found = judge.space.search(|found| judge.rank(found), |all| runs.evaluate(all, false))?;
        let finalists = found.drain(..FINALISTS.min(found.len())).map(|it| it.placement).collect();
        let mut finalists = runs.evaluate(finalists, true)?;
        judge.rank(&mut finalists);
        found.splice(..0, finalists);
        let trace = found[0].trace.clone().expect("it was evaluated with a trace");
        self.outage = runs.outages(&found[0].placement, trace.run.leader)?;
        self.chosen = judge.chosen(&found);
        *program = judge.placed(&found[0].placement);
        Ok(trace)
    }
}

/// The simulated runs of one program.
struct Runs<'a, 't> {
    judge: &'a Judge<'a>,
    rates: Rates,
    tracer: &'a mut Tracer<'t>,
}

impl Runs<'_, '_> {
    fn scene(&self, placement: &Placement) -> Scene {
        Scene::of(&self.judge.placed(placement), &self.judge.options.target)
    }

    fn with_run(&self, placement: Placement, run: TracedRun) -> Evaluated {
        let Judge { streams, options, .. } = self.judge;
        let trace = Trace::new(&self.judge.placed(&placement), streams, &self.rates, &options.target, run);
        self.judge.evaluate(placement, Some(trace))
    }

    /// Evaluates the placements in which the program works. A protocol may fail in some, because its timeouts are too short for them.
    fn evaluate(&mut self, placements: Vec<Placement>, is_long: bool) -> Result<Vec<Evaluated>, PlanError> {
        let scenes = Vec::from_iter(placements.iter().map(|it| Scene { is_long, ..self.scene(it) }));
        let runs = (self.tracer)(&scenes).map_err(PlanError::Untraced)?;
        if let [Err(why), ..] = &runs[..]
            && runs.iter().all(Result::is_err)
        {
            return Err(PlanError::Untraced(why.clone()));
        }
        Ok(placements.into_iter().zip(runs).filter_map(|(it, run)| Some(self.with_run(it, run.ok()?))).collect())
    }

    /// Simulates the loss of the `leader`'s region, and of every other place that the goal requires the program to survive.
    fn outages(&mut self, placement: &Placement, leader: usize) -> Result<Option<Outage>, PlanError> {
        let Options { target, goal, .. } = self.judge.options;
        let scene = self.scene(placement);
        let is_used = |regions: &[usize]| scene.members.values().flatten().any(|region| regions.contains(region));
        let is_all = |regions: &[usize]| scene.members.values().flatten().all(|region| regions.contains(region));
        let places = |survive| {
            let failures = Failures::of(target, Some(survive));
            let all = (0..failures.names.len()).map(|group| (failures.names[group].clone(), failures.regions(group)));
            Vec::from_iter(all.filter(|(_, regions)| is_used(regions)))
        };
        let required = goal.survive.map_or_default(places);
        // The summary reports the largest loss that leaves some members.
        let mut candidates = places(Survive::Region).into_iter().chain(places(Survive::Zone));
        let reported = candidates.find(|(_, regions)| regions.contains(&leader) && !is_all(regions));
        let lost =
            required.iter().chain(&reported).map(|(_, regions)| Scene { lost: regions.clone(), ..scene.clone() });
        let mut runs = (self.tracer)(&Vec::from_iter(lost)).map_err(PlanError::Untraced)?;
        let failed = required.iter().zip(&runs).find_map(|((place, _), run)| Some((place, run.as_ref().err()?)));
        if let Some(((place, why), survive)) = failed.zip(goal.survive) {
            return Err(PlanError::NoSurvival { survive, why: format!("in a simulated run without {place}, {why}") });
        }
        Ok(reported.zip(runs.pop()).map(|((place, _), run)| Outage {
            place,
            latency_ns_p50: run.ok().map(|run| self.with_run(placement.clone(), run).estimate.mean_latency_ns()),
        }))
    }
}
