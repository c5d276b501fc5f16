//! Planning requests.

use crate::regions::Placing;
use crate::{CheckedPlan, ChosenRegion, Options, Outage, PlanError, Tracer, UnknownMeasurement};
use std::sync::Arc;
use std::time::Duration;
use suki_cost_model::{Estimate, Guess, Profile, Target, operators_of_lets, rates};
use suki_ir::check::{Vocabulary, keeps_forks, overtaken_requests};
use suki_ir::{Fact, LocationId, LocationKind, Op, OperatorId, Program};
use suki_optimizer::{Failure, Goal, Inputs, Interrupt, Objection, Outcome, Planner, are_separated, optimize};
use suki_rewrites::{Distribution, Layouts};
use suki_verification::{Permissions, Refusal, Side, Site, check_states, slice};

/// The ratio of two latencies below which the first counts as lower.
const SOONER: f64 = 0.995;

/// A program with validated planning options. It can be planned repeatedly, for different goals.
#[derive(Clone, Debug)]
pub struct Request {
    program: Arc<Program>,
    options: Arc<Options>,
    permissions: Permissions,
    replanned: bool,
    placing: Placing,
}

impl Request {
    /// Prepares a program for planning. It must be free of errors. If it is already a plan, its placement is discarded.
    ///
    /// # Errors
    /// Fails if a location, region or price that the options need does not exist, if they colocate separated locations, or if
    /// the members cannot be spread as [`Goal::survive`] requires.
    pub fn new(program: &Program, options: &Options) -> Result<Self, PlanError> {
        let mut options = options.clone();
        let replanned = program.is_placed();
        // Some rules do not apply to a stream with a fact, and this one must not affect the plan.
        let program = program.without_inert_facts();
        let mut program = if replanned { program.without_placement() } else { program }.with_facts_at_hops();
        if options.goal.fixed_addresses {
            fix_addresses(&mut program);
        }
        options.profile.price(&mut program, &mut options.target);
        if program.names_durable() {
            options.target = options.target.durable();
        }
        options.target.load_per_s = options.goal.throughput_per_s_min.or(options.target.load_per_s);
        known_regions(&program, &options.target)?;
        known_price(options.goal.price_per_hour_max, &options.target)?;
        let permissions = permissions(&program, &options.goal.colocate)?;
        let placing = Placing::new(&mut program, &options)?;
        Ok(Self { program: program.into(), options: options.into(), permissions, replanned, placing })
    }

    /// Returns the regions chosen for locations that specify none. The result is empty if the target has no regions.
    pub fn regions(&self) -> &[ChosenRegion] {
        &self.placing.chosen
    }

    /// Returns the effect of losing the leader's zone or region, if requests were [traced](Self::trace) and other members are elsewhere.
    pub fn outage(&self) -> Option<&Outage> {
        self.placing.outage.as_ref()
    }

    /// Returns whether the predicted latencies come from a [trace](Self::trace).
    pub fn is_traced(&self) -> bool {
        self.options.profile.trace.as_ref().is_some_and(|trace| trace.applies_to(&self.program))
    }

    /// Returns why the predicted latencies are guesses, unless the formula is exact for this program or requests were traced.
    pub fn guess(&self) -> Option<Guess> {
        let Self { program, options, .. } = self;
        if self.is_traced() {
            return None;
        }
        let rates = rates(program, &suki_ir::infer(program).0, &Vocabulary::of(program), &options.profile);
        Guess::of(program, &rates, &options.target)
    }

    /// Chooses the regions again from simulated runs, whose paths and traffic then replace those of the formula.
    ///
    /// # Errors
    /// Fails if no run succeeds, or if the program does not survive what [`Goal::survive`] names. The request is then unchanged.
    pub fn trace(&mut self, tracer: &mut Tracer<'_>) -> Result<(), PlanError> {
        let trace = self.placing.trace(Arc::make_mut(&mut self.program), &self.options, tracer)?;
        self.change(|options| options.profile.trace = Some(trace));
        Ok(())
    }

    pub(crate) fn permissions(&self) -> &Permissions {
        &self.permissions
    }

    /// Returns the program without its earlier placement, and with the chosen [regions](Self::regions).
    pub fn program(&self) -> &Program {
        &self.program
    }

    /// Returns the planning options.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Returns whether the input was already a plan, whose placement was discarded.
    pub fn is_replanned(&self) -> bool {
        self.replanned
    }

    /// Modifies the options in place. They are not validated again.
    pub fn change(&mut self, change: impl FnOnce(&mut Options)) {
        change(Arc::make_mut(&mut self.options));
    }

    /// Returns the profile entries that match nothing in the program.
    pub fn unknown_measurements(&self) -> Vec<UnknownMeasurement> {
        unknown_measurements(&self.program, &self.options.profile)
    }

    /// Returns the best plan found.
    ///
    /// # Errors
    /// Fails if no plan meets the goal.
    pub fn plan(&self) -> Result<CheckedPlan, PlanError> {
        self.plan_for(&self.options.goal)
    }

    /// Returns the best plan found for a different machine budget.
    ///
    /// # Errors
    /// Fails if no plan meets the goal.
    pub fn plan_within(&self, machines_max: Option<u32>) -> Result<CheckedPlan, PlanError> {
        self.plan_for(&Goal { machines_max, ..self.options.goal.clone() })
    }

    /// Returns the best plan with a latency below `latency_ns`, or `None` if no plan meets the limits.
    ///
    /// # Errors
    /// Fails if planning fails for any other reason.
    pub fn plan_below(&self, machines_max: u32, latency_ns: f64) -> Result<Option<CheckedPlan>, PlanError> {
        let latency_ns_max = Some(latency_ns * SOONER);
        self.plan_if_any(&Goal { machines_max: Some(machines_max), latency_ns_max, ..self.options.goal.clone() })
    }

    /// Returns the best plan for `goal`, or `None` if no plan meets its limits.
    ///
    /// # Errors
    /// Fails if planning fails for any other reason.
    pub fn plan_if_any(&self, goal: &Goal) -> Result<Option<CheckedPlan>, PlanError> {
        match self.plan_for(goal) {
            Err(PlanError::NotFound(Failure::Unmet(_))) => Ok(None),
            planned => planned.map(Some),
        }
    }

    /// Predicts the performance of the best plans for two other machine budgets, without checking these plans.
    pub(crate) fn estimates_within(&self, known: &CheckedPlan, budgets: [u32; 2]) -> [Option<Estimate>; 2] {
        let Options { profile, target, goal, .. } = self.options();
        let goal = Goal {
            protects_requests: known.goal().protects_requests,
            machines_max: budgets.into_iter().max(),
            ..self.timed(goal)
        };
        let target = Target { machines_max: None, ..target.clone() };
        let planner = Planner::new(Inputs::new(&self.program, profile, &target, &goal)).ok().flatten();
        planner.and_then(|planner| planner.estimates_within(budgets, known.program()).ok()).unwrap_or_default()
    }

    /// Returns `goal` with the time limit of the options, which starts now.
    fn timed(&self, goal: &Goal) -> Goal {
        Goal { interrupt: self.options.time_limit.map(alarm).or(goal.interrupt.clone()), ..goal.clone() }
    }

    /// Returns the best plan in which no result can overtake its request. Its goal records whether that took a restriction.
    fn plan_for(&self, goal: &Goal) -> Result<CheckedPlan, PlanError> {
        let best = self.search(goal)?;
        if overtaken_requests(best.program()).is_empty() && keeps_forks(&self.program, best.program()) {
            return Ok(best);
        }
        self.search(&Goal { protects_requests: true, ..goal.clone() })
    }

    fn search(&self, goal: &Goal) -> Result<CheckedPlan, PlanError> {
        let Self { program, options, permissions, .. } = self;
        let timed = self.timed(goal);
        let (mut verdict, mut layouts) = (Err(Vec::new()), Layouts::new());
        let mut check = |outcome: &mut Outcome| {
            let overtaken = goal.protects_requests.then(|| overtaken_requests(&outcome.plan));
            if let Some(joins) = overtaken.filter(|joins| !joins.is_empty()) {
                return Err(joins.into_iter().map(overtaking).collect());
            }
            layouts = layouts_of(outcome);
            let (certificate, checked) =
                slice(program, &outcome.plan, outcome.certificate.clone(), &layouts, permissions);
            outcome.slice_to(certificate);
            verdict = checked;
            if verdict.is_ok()
                && options.target.has_exact_states()
                && let Err(refusals) = check_states(program, &outcome.plan, &outcome.certificate, permissions)
            {
                verdict = Err(refusals);
            }
            verdict.as_ref().map(|_| ()).map_err(|refusals| refusals.iter().map(objection).collect())
        };
        let planned = optimize(Inputs::new(program, &options.profile, &options.target, &timed), &mut check);
        match (planned, verdict) {
            (Ok((mut outcome, refused)), Ok(checked)) => {
                suki_physical::record_source_hashes(program, &mut outcome.plan);
                Ok(CheckedPlan::new(self.clone(), goal.clone(), (outcome, layouts), (checked, refused)))
            }
            // The last rejected candidate is the unchanged program.
            (Err(Failure::Plan(_)) | Ok(_), Err(refusals)) if !refusals.is_empty() => Err(PlanError::Refused(refusals)),
            (Err(failure), _) => Err(failure.into()),
            (Ok(_), Err(_)) => unreachable!("no plan comes back that was not checked"),
        }
    }
}

/// Derives the layouts of a candidate. Inference is slow, so it runs only if a `scan` is partitioned.
fn layouts_of(Outcome { plan, certificate, .. }: &Outcome) -> Layouts {
    let mut placed = plan.operators.iter().zip(&certificate.placements);
    match placed.any(|(it, placement)| matches!(it.op, Op::Scan { .. }) && placement.distribution != Distribution::One)
    {
        true => suki_rewrites::layouts(plan, &suki_ir::infer(plan).0),
        false => Layouts::new(),
    }
}

/// Adds `#[fixed_address]` to every client input that has neither this fact nor `#[routed]`.
fn fix_addresses(program: &mut Program) {
    for id in program.operator_ids() {
        let hop = program.hop_of(id, &Fact::Routed) == Some(id);
        let facts = &mut program.operators[id.index()].facts;
        if hop && !facts.iter().any(|fact| matches!(fact, Fact::Routed | Fact::FixedAddress)) {
            facts.push(Fact::FixedAddress);
        }
    }
}

fn overtaking(join: OperatorId) -> Objection {
    Objection { operator: Some(join), rule: None, reason: "a result may reach this join before its request".into() }
}

/// Extracts the operator and the rule of a refusal, so that the next search can avoid them.
fn objection(refusal: &Refusal) -> Objection {
    let of_plan = |site: &Site| (site.side == Side::Plan).then_some(site.id);
    let (operator, rule) = match refusal {
        Refusal::Instance { rule, .. } => (None, Some(rule.clone())),
        Refusal::Placement { site, rule, .. } => (of_plan(site), Some(rule.clone())),
        Refusal::Operator { site, .. } | Refusal::Unequal { site, .. } => (of_plan(site), None),
        Refusal::Version { .. }
        | Refusal::Limit { .. }
        | Refusal::Malformed { .. }
        | Refusal::Declaration { .. }
        | Refusal::Entry { .. } => (None, None),
    };
    Objection { operator, rule, reason: refusal.to_string() }
}

/// Returns an interrupt that stops a search after `time`.
fn alarm(time: Duration) -> Interrupt {
    let interrupt = Interrupt::default();
    let cancelled = interrupt.clone();
    // The thread is never joined. Cancelling a search that has ended has no effect.
    std::thread::spawn(move || {
        std::thread::sleep(time);
        cancelled.cancel();
    });
    interrupt
}

fn unknown_measurements(program: &Program, profile: &Profile) -> Vec<UnknownMeasurement> {
    let known: Vec<&str> = program.operators.iter().filter_map(|operator| operator.name.as_deref()).collect();
    let operators = if profile.streams.is_empty() { Vec::new() } else { operators_of_lets(program) };
    let mut unknown = Vec::new();
    for (stream, measured) in &profile.streams {
        if !known.contains(&stream.as_str()) {
            let known = known.iter().map(ToString::to_string).collect();
            unknown.push(UnknownMeasurement { stream: stream.clone(), operator: None, known });
            continue;
        }
        let here = operators.iter().flatten().filter(|(of, _)| of == stream);
        let known: Vec<String> = here.map(|(_, operator)| operator.clone()).collect();
        let missing = measured.cpu_ns.keys().filter(|name| !known.contains(name));
        unknown.extend(missing.map(|name| UnknownMeasurement {
            stream: stream.clone(),
            operator: Some(name.clone()),
            known: known.clone(),
        }));
    }
    // Streams first: an unknown operator often follows from an unknown stream.
    unknown.sort_by_key(|unknown| unknown.operator.is_some());
    unknown
}

/// Rejects regions that the target does not define, because no plan could place a location there.
fn known_regions(program: &Program, target: &Target) -> Result<(), PlanError> {
    let Some(regions) = &target.regions else { return Ok(()) };
    let mut bound =
        program.locations.iter().flat_map(|it| it.wishes.regions().map(move |region| (it, region.to_string())));
    let Some((location, region)) = bound.find(|(_, region)| !regions.names.contains(region)) else { return Ok(()) };
    Err(PlanError::UnknownRegion {
        location: location.name.clone(),
        span: location.span,
        region,
        target: target.name.clone(),
        known: regions.names.clone(),
    })
}

/// Checks that the target defines prices if there is a price limit.
fn known_price(price_per_hour_max: Option<f64>, target: &Target) -> Result<(), PlanError> {
    match (price_per_hour_max, target.machine.price_per_hour) {
        (Some(_), None) => Err(PlanError::NoPrice { target: target.name.clone() }),
        _ => Ok(()),
    }
}

/// Resolves groups of location names to the colocations that the checker may accept beyond those that the program declares.
///
/// # Errors
/// Fails if a location does not exist, or if the program separates two locations of a group.
pub fn permissions(program: &Program, colocate: &[Vec<String>]) -> Result<Permissions, PlanError> {
    let groups = colocate.iter().map(|names| mergeable(program, names));
    Ok(Permissions { colocate: groups.collect::<Result<_, PlanError>>()?, wrapping: false })
}

/// Resolves `names` to locations, and checks that they may share their processes.
fn mergeable(program: &Program, names: &[String]) -> Result<Vec<LocationId>, PlanError> {
    let has_process = |kind: &LocationKind| matches!(kind, LocationKind::Process | LocationKind::Cluster { .. });
    let places = program.locations.iter().filter(|location| has_process(&location.kind));
    let known: Vec<&String> = places.map(|location| &location.name).collect();
    if let Some(name) = names.iter().find(|name| !known.contains(name)) {
        let known = known.into_iter().cloned().collect();
        return Err(PlanError::UnknownLocation { name: name.clone(), known });
    }
    let group: Vec<LocationId> = names.iter().filter_map(|name| program.location_named(name)).collect();
    let name = |id: LocationId| program.location(id).name.clone();
    for one in &group {
        if let Some(other) = group.iter().find(|other| one < *other && are_separated(program, *one, **other)) {
            return Err(PlanError::Separated { one: name(*one), other: name(*other) });
        }
    }
    Ok(group)
}
