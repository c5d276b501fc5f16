//! The search for the plan of a program with epochs.
//!
//! It starts from a few choices that move as much as possible, and withdraws each decision that does not pay. The resulting choices
//! do not depend on the budget. Each then gets partitions at its bottleneck, one step at a time, so a larger budget only adds plans.

use super::candidate::AsWritten;
use super::combiners::{Found, best_of, rank};
use super::given::{machines_max, well_formed};
use super::report::{assumptions, declarations, uses};
use super::{Check, as_written_is_refused, certificate_as_written};
use crate::goal::{ConstraintViolation, Goal, Objective};
use crate::inference::Inference;
use crate::limits::{CANDIDATES_MAX, CLIMB_STEPS_MAX, GAIN_MIN, GAP_TOLERANCE, MACHINES_DEFAULT};
use crate::outcome::{EGraphReport, ExtractionReport, Outcome};
use crate::stop::Stop;
use std::collections::{BTreeMap, BTreeSet};
use suki_cost_model::limits::{RESTATED_MAX, RESTATED_STEPS};
use suki_cost_model::{Bound, Estimate, Profile, Rates, Target, estimate_by, estimate_within, rates_by, shares};
use suki_ir::check::Vocabulary;
use suki_ir::{Kind, LocationId, LocationKind, OperatorId, Program, Shape, Stream};
use suki_rewrites::epochs::{Choice, Draft, Space};

/// The relative difference up to which two rates or loads count as equal.
const TOLERANCE: f64 = 0.001;
/// The most partitions of one helper. Each sends a marker to every partition of the next stage in each epoch.
const PARTS_MAX: u32 = 256;

/// Returns the best plan found for a program with scopes that `check` accepts.
///
/// It changes either the inside of epochs, or the rest of the program, which `outside` plans.
pub(super) fn search(
    (program, profile, target): (&Program, &Profile, &Target),
    goal: &Goal,
    check: &mut Check<'_>,
    outside: &dyn Fn(&mut Check<'_>) -> Found,
) -> Found {
    let streams = &well_formed(program, &Inference::default())?;
    let vocabulary = &Vocabulary::of(program).open();
    let before = &estimate_by(program, streams, vocabulary, profile, target, goal.flush);
    let search = Search {
        written: AsWritten { program, streams, estimate: before },
        space: Space::of(program, streams, vocabulary, goal.keeps_closures || goal.checks_overflow),
        rates: rates_by(program, streams, vocabulary, profile),
        machines_max: machines_max(program, goal, target),
        vocabulary,
        profile,
        target,
        goal,
    };
    let unchanged = search.written.alone(goal, search.machines_max).and_then(|mut outcome| {
        outcome.extraction = search.extraction(before);
        check(&mut outcome).map_err(as_written_is_refused)?;
        Ok((outcome, Vec::new()))
    });
    let per_s_min = if unchanged.is_ok() { before.throughput_per_s * GAIN_MIN } else { 0.0 };
    best_of(unchanged, goal, check, || {
        let has_outside = program.operator_ids().any(|id| !suki_ir::scope::is_pinned(program, streams, id));
        let found = has_outside.then(|| outside(&mut |_| Ok(())).ok()).flatten().map(|(outcome, _)| outcome);
        let mut candidates = search.candidates(per_s_min);
        candidates.extend(found.filter(|outcome| outcome.after.throughput_per_s > per_s_min));
        candidates
    })
}

struct Search<'a> {
    written: AsWritten<'a>,
    space: Space<'a>,
    /// The rates of the source.
    rates: Rates,
    machines_max: u32,
    vocabulary: &'a Vocabulary,
    profile: &'a Profile,
    target: &'a Target,
    goal: &'a Goal,
}

impl Search<'_> {
    /// Returns the best few plans that meet the goal and exceed `per_s_min`, best first.
    fn candidates(&self, per_s_min: f64) -> Vec<Outcome> {
        let locations = self.space.candidates_for_helpers();
        let singles = locations.iter().map(|at| BTreeSet::from([*at]));
        let starts: BTreeSet<Choice> = singles
            .chain([BTreeSet::new(), locations.clone()])
            .flat_map(|helpers| [false, true].map(|sends_late| self.space.widest(helpers.clone(), sends_late)))
            .collect();
        let tries = CLIMB_STEPS_MAX / self.written.streams.len();
        let choices: BTreeSet<Choice> = starts.into_iter().map(|start| self.descend(start, tries)).collect();
        let mut plans: Vec<(Draft, Estimate)> = choices.iter().flat_map(|choice| self.staircase(choice)).collect();
        let is_wanted = |estimate: &Estimate| {
            estimate.throughput_per_s > per_s_min && ConstraintViolation::of(self.goal, estimate).is_none()
        };
        plans.retain(|(_, estimate)| is_wanted(estimate));
        plans.sort_by(|(_, one), (_, other)| {
            let [one, other] = [one, other].map(|estimate| rank(estimate, self.goal));
            one[0].total_cmp(&other[0]).then(one[1].total_cmp(&other[1]))
        });
        let outcomes = plans.into_iter().take(CANDIDATES_MAX).map(|(draft, _)| self.outcome(draft));
        outcomes.filter(|outcome| is_wanted(&outcome.after)).collect()
    }

    /// Withdraws decisions while that raises the throughput, or keeps it without more work. Prices at most `tries` plans.
    fn descend(&self, mut choice: Choice, mut tries: usize) -> Choice {
        let parts = (MACHINES_DEFAULT / self.space.helpers(&choice).len().max(1) as u32).max(2);
        let figures = |choice: &Choice| {
            let (_, estimate) = self.price(choice, &|_| parts, u32::MAX);
            let work = estimate.roles.iter().map(|role| role.load_ns * f64::from(role.members) * f64::from(role.parts));
            (estimate.throughput_per_s, work.sum::<f64>())
        };
        let (retreats, (mut per_s, mut work_ns)) = (self.space.retreats(), figures(&choice));
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            for retreat in &retreats {
                if tries == 0 || self.goal.interrupt.as_ref().is_some_and(|interrupt| interrupt.is_cancelled()) {
                    return choice;
                }
                let Some(next) = self.space.after(&choice, *retreat) else { continue };
                tries -= 1;
                let (next_per_s, next_work_ns) = figures(&next);
                let is_as_good = next_per_s >= per_s * (1.0 - TOLERANCE) && next_work_ns <= work_ns * (1.0 + TOLERANCE);
                if is_as_good || next_per_s > per_s * (1.0 + TOLERANCE) {
                    (choice, per_s, work_ns, has_changed) = (next, next_per_s, next_work_ns, true);
                }
            }
        }
        choice
    }

    /// Returns the plans of a choice with more and more partitions, until the budget ends or no helper is the bottleneck.
    fn staircase(&self, choice: &Choice) -> Vec<(Draft, Estimate)> {
        let mut parts: BTreeMap<LocationId, u32> = self.space.helpers(choice).into_iter().map(|at| (at, 2)).collect();
        let mut plans = Vec::new();
        loop {
            let (draft, estimate) = self.price(choice, &|at| parts[&at], self.machines_max);
            if estimate.machines > u64::from(self.machines_max) {
                return plans;
            }
            let bottleneck =
                draft.program.location_named(&estimate.bottleneck).filter(|_| estimate.bound != Bound::Cores);
            let kind = bottleneck.map(|at| draft.program.location(at).kind.clone());
            plans.push((draft, estimate));
            match kind {
                Some(LocationKind::Helper { of, parts: count }) if count < PARTS_MAX => {
                    parts.insert(of, (count + (count / MACHINES_DEFAULT).max(1)).min(PARTS_MAX));
                }
                _ => return plans,
            }
        }
    }

    fn price(&self, choice: &Choice, parts: &dyn Fn(LocationId) -> u32, machines_max: u32) -> (Draft, Estimate) {
        let mut draft = self.space.draft(choice, parts);
        self.restate_rates(&mut draft);
        let estimate = self.estimate(&draft.program, &draft.streams, machines_max);
        (draft, estimate)
    }

    fn estimate(&self, plan: &Program, streams: &[Stream], machines_max: u32) -> Estimate {
        estimate_within(plan, streams, self.vocabulary, self.profile, self.target, self.goal.flush, machines_max)
    }

    /// Declares the rates that the cost model would not derive from the text of a plan.
    ///
    /// A stream has the rate that it has in the source. At worst, each instance has a partial result for each key.
    fn restate_rates(&self, draft: &mut Draft) {
        let rate = |(origin, instances): (&OperatorId, &Option<u32>)| {
            let whole = self.rates.of(*origin).total;
            let elements = || self.rates.of(self.written.program.operator(*origin).inputs[0]).total;
            instances.map_or(whole, |instances| (whole * f64::from(instances)).min(elements()))
        };
        let expected: Vec<f64> = draft.origins.iter().zip(&draft.partials).map(rate).collect();
        for _ in 0..RESTATED_MAX {
            let rates = rates_by(&draft.program, &draft.streams, self.vocabulary, self.profile);
            let is_off = |id: &OperatorId| {
                let (stream, expected) = (&draft.streams[id.index()], expected[id.index()]);
                matches!(stream.shape, Shape::Collection | Shape::Keyed)
                    && (rates.of(*id).total - expected).abs() > (expected * TOLERANCE).max(1.0 / RESTATED_STEPS)
            };
            // On a cycle, all streams are off together.
            let is_combined = |id: &OperatorId| {
                let operator = draft.program.operator(*id);
                let is_partial = |id: &OperatorId| draft.partials[id.index()].is_some();
                operator.op.kind() == Kind::Aggregate && operator.inputs.iter().chain([id]).any(is_partial)
            };
            let is_cause = |id: &OperatorId| {
                is_off(id) && (is_combined(id) || !draft.program.operator(*id).inputs.iter().any(is_off))
            };
            let causes: Vec<OperatorId> = draft.program.operator_ids().filter(is_cause).collect();
            if causes.is_empty() {
                return;
            }
            for id in causes {
                draft.set_rate(id, (expected[id.index()] * RESTATED_STEPS).round() / RESTATED_STEPS);
            }
        }
    }

    fn outcome(&self, draft: Draft) -> Outcome {
        let AsWritten { program, streams, estimate: before } = self.written;
        let (plan, certificate) = draft.finish(&certificate_as_written(program, streams));
        let streams = suki_ir::infer(&plan).0;
        let after = self.estimate(&plan, &streams, self.machines_max);
        Outcome {
            rules: uses(&certificate, 0),
            egraph: EGraphReport { nodes: 0, classes: 0, stop: Stop::Saturated, coverage: Vec::new() },
            extraction: self.extraction(&after),
            assumptions: declarations(&plan, &streams).into_iter().chain(assumptions(before, &after)).collect(),
            objective: self.goal.objective,
            machines_max: self.machines_max,
            before: before.clone(),
            plan,
            streams,
            after,
            certificate,
        }
    }

    /// Compares a plan with the throughput that the budget allows, and the work that no plan can move.
    fn extraction(&self, plan: &Estimate) -> ExtractionReport {
        let AsWritten { program, streams, estimate } = self.written;
        let shares = shares(program, streams, &self.rates, self.target, self.goal.flush, estimate.throughput_per_s);
        let mut loads_ns = vec![0.0; program.locations.len()];
        for id in program.operator_ids().filter(|id| self.space.is_pinned(*id)) {
            let at = streams[program.operator(id).inputs.first().unwrap_or(&id).index()].at;
            loads_ns[at.index()] += shares[id.index()].work_ns / f64::from(program.members(at).max(1));
        }
        let even_ns = shares.iter().map(|share| share.work_ns).sum::<f64>() / f64::from(self.machines_max.max(1));
        let per_s = plan.throughput_per_s;
        let bound_per_s =
            (self.target.machine.process_share() * 1e9 / loads_ns.into_iter().fold(even_ns, f64::max)).max(per_s);
        let (bound, gap) = match self.goal.objective {
            Objective::Throughput if bound_per_s == per_s => (bound_per_s, 0.0),
            Objective::Throughput => (bound_per_s, 1.0 - per_s / bound_per_s),
            Objective::Latency | Objective::Machines | Objective::Price => (0.0, 1.0),
        };
        let stop = if gap <= GAP_TOLERANCE { Stop::Optimal } else { Stop::LocalOptimum };
        ExtractionReport { bound_throughput_per_s: bound_per_s, bound, gap, stop }
    }
}
