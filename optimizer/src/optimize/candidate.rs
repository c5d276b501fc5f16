//! Candidate plans: decodes the results of a search into programs with certificates and estimates, and selects the best.

use super::given::well_formed;
use super::relays::Relays;
use super::report::{assumptions, declarations, raises, unrounded, uses};
use super::search::{Found, Fusion};
use super::traffic::KEYS_PER_BATCH;
use super::{Failure, Inputs, Objection, Planner, certificate_as_written};
use crate::duplicate_sends::sends_copies;
use crate::extract::staircase::{Step, choose, gap, stop};
use crate::goal::{ConstraintViolation, Constraints, Goal, Objective};
use crate::inference::Inference;
use crate::limits::GAIN_MIN;
use crate::outcome::{EGraphReport, ExtractionReport, Outcome};
use crate::saturate::Saturated;
use crate::score::Score;
use crate::stop::Stop;
use egg::Id;
use std::rc::Rc;
use suki_cost_model::{Assumption, Estimate, Flush, annotate, estimate};
use suki_ir::scope::keeps_ends;
use suki_ir::{Diagnostic, OperatorId, Program, Span, Stream};
use suki_rewrites::analyses::space::{Selection, Space};
use suki_rewrites::decode::certify;
use suki_rewrites::{Certificate, Origin};

/// The number of operators, over all decoded plans, after which no further plan with helpers is estimated.
const PRICED_OPERATORS_MAX: usize = 25_000;

/// The unchanged source program, which is itself a plan.
pub(super) struct AsWritten<'a> {
    pub program: &'a Program,
    pub streams: Vec<Stream>,
    pub estimate: Estimate,
}

/// A plan that has not been checked.
pub(super) struct Candidate {
    pub outcome: Outcome,
    /// The choices that the plan was decoded from, or `None` if it is the unchanged program.
    pub made_of: Option<Provenance>,
    /// The errors that the static checks found in the plan. If there are any, its estimate is that of the source.
    pub errors: Vec<Objection>,
}

/// The choices that a candidate was decoded from.
pub(super) struct Provenance {
    pub selection: Selection,
    /// The sites that `selection` refers to, unless they are those of the e-graph.
    pub numbered: Option<Rc<Space>>,
    /// The logical class of each operator of the plan, if it has one.
    pub streams: Vec<Option<Id>>,
}

/// A decoded plan with its certificate and estimate.
struct DecodedPlan {
    plan: Program,
    streams: Vec<Stream>,
    certificate: Certificate,
    estimate: Estimate,
    fused: usize,
    made_of: Option<Provenance>,
    errors: Vec<Objection>,
}

impl<'a> AsWritten<'a> {
    /// Infers the streams of the program, and estimates it. Fails if it has errors.
    pub fn of(inputs: Inputs<'a>, inference: &Inference) -> Result<Self, Failure> {
        let Inputs { program, profile, target, goal, .. } = inputs;
        let streams = well_formed(program, inference)?;
        let estimate =
            inference.read(program, |items, _| estimate(program, &streams, items, profile, target, goal.flush));
        Ok(Self { program, streams, estimate })
    }

    /// Checks that the unchanged program meets the budget and the constraints of the goal.
    pub fn keeps(&self, goal: &Goal, machines_max: u32) -> Result<(), Failure> {
        let needed = self.estimate.machines;
        if needed > machines_max.into() {
            return Err(Failure::Budget { budget: machines_max, needed });
        }
        ConstraintViolation::of(goal, &self.estimate).map_or(Ok(()), |missed| Err(Failure::Unmet(missed)))
    }

    /// Returns the unchanged program as the only possible plan, as when no rule supports one of its operators.
    pub fn alone(&self, goal: &Goal, machines_max: u32) -> Result<Outcome, Failure> {
        self.keeps(goal, machines_max)?;
        let per_s = self.estimate.throughput_per_s;
        let bound = match goal.objective {
            Objective::Throughput => per_s,
            Objective::Latency => self.estimate.latency_ns_p50,
            Objective::Machines | Objective::Price => self.estimate.machines as f64,
        };
        let extraction = ExtractionReport { bound_throughput_per_s: per_s, bound, gap: 0.0, stop: Stop::Optimal };
        let egraph = EGraphReport { nodes: 0, classes: 0, stop: Stop::Saturated, coverage: Vec::new() };
        Ok(self.write().report(egraph, extraction, goal.objective, machines_max, &self.estimate).outcome)
    }

    fn write(&self) -> DecodedPlan {
        DecodedPlan {
            plan: self.program.clone(),
            streams: self.streams.clone(),
            certificate: certificate_as_written(self.program, &self.streams),
            estimate: self.estimate.clone(),
            fused: 0,
            made_of: None,
            errors: Vec::new(),
        }
    }
}

impl DecodedPlan {
    /// Adds the reports and assumptions that make this plan a candidate.
    fn report(
        self,
        egraph: EGraphReport,
        extraction: ExtractionReport,
        objective: Objective,
        machines_max: u32,
        before: &Estimate,
    ) -> Candidate {
        let DecodedPlan { plan, streams, certificate, estimate: after, fused, made_of, errors } = self;
        let outcome = Outcome {
            rules: uses(&certificate, fused),
            egraph,
            extraction,
            assumptions: declarations(&plan, &streams)
                .into_iter()
                .chain(assumptions(before, &after))
                .chain(raises(&plan))
                .collect(),
            objective,
            plan,
            streams,
            before: before.clone(),
            after,
            certificate,
            machines_max,
        };
        Candidate { outcome, made_of, errors }
    }
}

impl Planner<'_> {
    /// Searches for the best plan for the goal.
    ///
    /// The work of a search grows with its budget. If the objective saves machines, the budget therefore doubles until it has a plan.
    pub(super) fn candidate(&mut self) -> Result<Candidate, Failure> {
        let machines_max = self.machines_max;
        let program = self.source.program;
        let mut budget = program.root_locations().map(|at| program.members(at)).max().unwrap_or(1).max(1);
        while matches!(self.goal.objective, Objective::Machines | Objective::Price) && budget < machines_max {
            self.machines_max = budget;
            let found = self.search_budget();
            self.machines_max = machines_max;
            if let Ok(mut found) = found {
                found.outcome.machines_max = machines_max;
                found.outcome.extraction.bound_throughput_per_s = f64::INFINITY;
                return Ok(found);
            }
            budget = budget.saturating_mul(2);
        }
        self.search_budget()
    }

    fn search_budget(&self) -> Result<Candidate, Failure> {
        let too_few = Failure::Budget { budget: self.machines_max, needed: self.source.estimate.machines };
        let found = self.search(&self.fusions).ok_or(too_few)?;
        let best = self.best_within(&found, self.machines_max)?;
        if self.goal.objective == Objective::Throughput {
            return Ok(self.without_relays(&best, found).unwrap_or(best));
        }
        Ok(self.without_helpers(&best, found).unwrap_or(best))
    }

    /// Returns a plan without helpers that serves the objective as well as `best`, unless their throughput is clearly higher.
    fn without_helpers(&self, best: &Candidate, mut found: Found) -> Option<Candidate> {
        let Outcome { plan, after: with, .. } = &best.outcome;
        if !best.errors.is_empty() || plan.location_ids().all(|at| plan.root_of(at) == at) {
            return None;
        }
        found.steps.retain(|(step, _)| step.found.shape.is_plain);
        let plain = self.best_within(&found, self.machines_max).ok().filter(|it| it.errors.is_empty())?;
        let without = &plain.outcome.after;
        let is_as_good = match self.goal.objective {
            Objective::Latency => without.latency_ns_p50 <= with.latency_ns_p50,
            _ => without.machines <= with.machines,
        };
        (is_as_good && without.throughput_per_s * GAIN_MIN > with.throughput_per_s).then_some(plain)
    }

    /// Returns a plan without the [relays](super::relays) of `best`, unless they gain clearly or save machines.
    fn without_relays(&self, best: &Candidate, found: Found) -> Option<Candidate> {
        let applies = self.goal.flush == Flush::Turn;
        let rank = |(step, _): &&(Step, _)| step.found.score.rank(&Constraints::from(self.goal));
        let (_, base) = found.steps.iter().min_by_key(rank).filter(|_| applies)?;
        let relays = Relays::of(&self.saturated, &base.traffic.volumes);
        if !self.has_relay(best, &relays) {
            return None;
        }
        let steps = self.steps_without(&relays, base, &self.fusions);
        let restricted = Found { steps, bounds: found.bounds.clone(), ..found };
        self.replacement(best, self.machines_max, &found, &restricted, &relays)
    }

    fn has_relay(&self, plan: &Candidate, relays: &Relays) -> bool {
        let made_of = plan.made_of.as_ref().filter(|_| plan.errors.is_empty());
        made_of.is_some_and(|it| relays.occur_in(self.saturated.space_or(&it.numbered), &it.selection))
    }

    /// Returns the plan of `restricted` that replaces `best`, which is the plan of `found` for `budget`.
    fn replacement(
        &self,
        best: &Candidate,
        budget: u32,
        found: &Found,
        restricted: &Found,
        relays: &Relays,
    ) -> Option<Candidate> {
        let direct = self.best_within(restricted, budget).ok().filter(|it| it.errors.is_empty())?;
        let (with, without) = (&best.outcome.after, &direct.outcome.after);
        let faster_below = |machines: u64| {
            let budget = u32::try_from(machines.checked_sub(1)?).ok()?;
            let plan = self.best_within(found, budget).ok()?;
            (plan.outcome.after.throughput_per_s > without.throughput_per_s).then_some((plan, budget))
        };
        let is_as_good = without.throughput_per_s * GAIN_MIN > with.throughput_per_s
            && without.machines <= with.machines
            && faster_below(without.machines).is_none();
        // A larger budget must not lower the throughput, so a faster plan of the next smaller one must be replaced too.
        let levels = found.steps.iter().chain(&restricted.steps).map(|(step, _)| step.budget);
        let last_level = levels.filter(|level| *level <= budget.into()).max()?;
        let is_replaced = |(plan, budget)| {
            self.has_relay(&plan, relays) && self.replacement(&plan, budget, found, restricted, relays).is_some()
        };
        (is_as_good && faster_below(last_level).is_none_or(is_replaced)).then_some(direct)
    }

    /// Returns the best plan with at most `machines_max` machines. The search may have had a larger budget.
    pub(super) fn best_within(&self, found: &Found, machines_max: u32) -> Result<Candidate, Failure> {
        let Self { goal, source, .. } = self;
        let before = &source.estimate;
        let constraints = Constraints::from(*goal);
        let budget = u64::from(machines_max);
        let too_few = || Failure::Budget { budget: machines_max, needed: before.machines };
        let Found { steps, bounds, has_withheld, ended } = found;
        let steps: Vec<_> = steps.iter().filter(|(step, _)| step.budget <= budget).collect();
        let is_source_an_option = goal.objective == Objective::Throughput && source.keeps(goal, machines_max).is_ok();
        // Moving the operators of an epoch changes its stages, which is not worth a small gain.
        let per_s_min = before.throughput_per_s * if source.program.has_scopes() { GAIN_MIN } else { 1.0 };
        let mut priced_operators = 0;
        let price = |position: usize| {
            let (step, fusion) = steps[position];
            if priced_operators > PRICED_OPERATORS_MAX && !step.found.shape.is_plain {
                return None;
            }
            let mut written = self.write(step, fusion, machines_max)?;
            priced_operators += written.plan.operators.len();
            if !written.errors.is_empty() {
                // The caller reports the errors, and searches again without their cause.
                return Some((step.promise(), written));
            }
            if is_source_an_option && written.estimate.throughput_per_s < per_s_min {
                if !step.found.shape.is_plain || !fusion.fused.is_empty() {
                    return None;
                }
                written = source.write();
            }
            let Estimate { throughput_per_s: per_s, machines, latency_ns_p50, .. } = written.estimate;
            let latency_ns = if constraints.needs_latency() { latency_ns_p50 } else { 0.0 };
            (machines <= budget).then(|| (Score { per_s, machines, latency_ns, ..step.found.score.clone() }, written))
        };
        let chosen = choose(steps.iter().map(|(step, _)| step), &constraints, price).ok_or_else(too_few)?;
        let (score, written) = (&chosen.score, &chosen.priced);
        if let Some(missed) = ConstraintViolation::of(goal, &written.estimate).filter(|_| written.errors.is_empty()) {
            return Err(Failure::Unmet(missed));
        }
        let bound_throughput_per_s = unrounded(bounds.per_s(budget), score.per_s);
        let bound = match goal.objective {
            Objective::Throughput => bound_throughput_per_s,
            Objective::Latency | Objective::Machines | Objective::Price => bounds.figure(&constraints, budget),
        };
        let is_plain = steps[chosen.position].0.found.shape.is_plain;
        let stop = stop((&chosen, is_plain), (bound, &constraints), (*ended, *has_withheld));
        let extraction =
            ExtractionReport { bound_throughput_per_s, bound, gap: gap(score, bound, goal.objective), stop };
        Ok(self.report(chosen.priced, extraction))
    }

    /// Returns the unchanged program as the fallback plan. `bounds` are those of a rejected candidate, if there is one.
    pub(super) fn as_written(&self, bounds: Option<ExtractionReport>) -> Outcome {
        let per_s = self.source.estimate.throughput_per_s;
        let bound_per_s =
            bounds.map_or_else(|| self.rough_bound_per_s(&self.fusions), |bounds| bounds.bound_throughput_per_s);
        let bound_per_s = unrounded(bound_per_s, per_s);
        // For latency and machines, only the trivial bound of zero is known.
        let (bound, gap) = match self.goal.objective {
            Objective::Throughput => (bound_per_s, (1.0 - per_s / bound_per_s).max(0.0)),
            Objective::Latency | Objective::Machines | Objective::Price => (0.0, 1.0),
        };
        let extraction = ExtractionReport { bound_throughput_per_s: bound_per_s, bound, gap, stop: Stop::Refused };
        self.report(self.source.write(), extraction).outcome
    }

    fn report(&self, written: DecodedPlan, extraction: ExtractionReport) -> Candidate {
        let Saturated { nodes, classes, stop, coverage, encoded, .. } = &self.saturated;
        let egraph = EGraphReport { nodes: *nodes, classes: *classes, stop: *stop, coverage: coverage.clone() };
        let rewriting = written
            .made_of
            .as_ref()
            .and_then(|it| encoded.rewriting_of(self.saturated.space_or(&it.numbered), &it.selection));
        let mut candidate =
            written.report(egraph, extraction, self.goal.objective, self.machines_max, &self.source.estimate);
        for (operator, name) in rewriting.iter().flat_map(|it| &it.rewritten.keyed) {
            let sentence =
                format!("`{name}`: assumed to have {KEYS_PER_BATCH} distinct keys in the batch of a partition");
            candidate.outcome.assumptions.push(Assumption { operator: *operator, sentence });
        }
        candidate
    }

    /// Decodes and prices a step. Returns `None` if it sends a message twice, blocks the end of the input,
    /// merges partial results where they are made, or gives one partition to a helper that needs several.
    fn write(&self, step: &Step, fusion: &Fusion, budget: u32) -> Option<DecodedPlan> {
        let source = &self.source;
        let Saturated { encoded, derivations, .. } = &self.saturated;
        let space = self.saturated.space_or(&fusion.numbered);
        let selection = &step.found.shape.plan.selection(&fusion.problem);
        let combiners = encoded.rewriting_of(space, selection).map_or(Vec::new(), |it| it.numbers.clone());
        if sends_copies(encoded, space, selection)
            || combiners.iter().any(|number| !encoded.combiners()[*number].is_sent(space, selection))
        {
            return None;
        }
        let (mut decoded, scopes) = self.decode(fusion, selection, &step.found.score);
        if suki_rewrites::decode::is_degenerate(&decoded) || encoded.gathers_siblings(&decoded) {
            return None;
        }
        let is_copy = |it: &&Origin| {
            !encoded.is_added(it.source)
                && source
                    .program
                    .operators
                    .get(it.source.index())
                    .is_some_and(|own| own.op == decoded.program.operator(it.plan).op)
        };
        let twins = decoded.origins.iter().filter(is_copy).map(|it| (it.source, it.plan));
        if !keeps_ends(encoded.program(), &decoded.program, twins) {
            return None;
        }
        let mut certificate = certify(encoded, derivations, space, selection, &decoded);
        let is_rest_unchanged =
            decoded.helpers.is_empty() && fusion.fused.is_empty() && certificate.instances.is_empty();
        if let Some(draft) = scopes.filter(|_| is_rest_unchanged) {
            (decoded.program, certificate) = draft.finish(&certificate_as_written(source.program, &source.streams));
            decoded.streams = vec![None; decoded.program.operators.len()];
        }
        let profile = self.profile;
        let carried = fusion.traffic.volumes.carried(&decoded.streams);
        let made_of = Some(Provenance {
            selection: selection.clone(),
            numbered: fusion.numbered.clone(),
            streams: decoded.streams,
        });
        let mut plan = decoded.program;
        let fused = fusion.fused.len();
        self.inference.of(&plan.clone(), |streams, diagnostics, items| {
            if diagnostics.iter().any(Diagnostic::is_error) {
                let estimate = source.estimate.clone();
                let errors = self.errors(&plan);
                return Some(DecodedPlan { plan, streams, certificate, estimate, fused, made_of, errors });
            }
            annotate(&mut plan, &streams, items, profile, &carried);
            crate::charge::state_signal_rates(&mut plan, &streams, profile, step.found.score.per_s);
            let estimate = self.assign_machines(&mut plan, &streams, items, step.machines, budget);
            Some(DecodedPlan { plan, streams, certificate, estimate, fused, made_of, errors: Vec::new() })
        })
    }

    /// Returns the errors of a plan, each with the operator that it refers to.
    fn errors(&self, plan: &Program) -> Vec<Objection> {
        // The operators of a plan have no source spans, so their numbers serve as spans.
        let mut numbered = plan.clone();
        for (operator, number) in numbered.operators.iter_mut().zip(1..) {
            operator.span = Span { start: number, end: number };
        }
        let (_, diagnostics) = suki_ir::infer(&numbered);
        let errors = diagnostics.iter().filter(|diagnostic| diagnostic.is_error()).map(|error| Objection {
            operator: (error.span.start as usize).checked_sub(1).map(OperatorId::new),
            rule: None,
            reason: format!("{} {}", error.code.as_str(), error.message),
        });
        errors.collect()
    }
}
