//! The planning pipeline: check, encode, saturate, search, decode and certify.
//!
//! If the caller's check rejects a candidate, the search is repeated without the rules or placements that it objected to.

mod advice;
mod as_written;
mod assignment;
mod candidate;
mod fusions;
mod given;
mod numbering;
mod price;
mod refused;
mod relays;
mod report;
mod search;
mod splits;
mod traffic;

pub use as_written::certificate_as_written;
pub use fusions::{are_separated, fusions};
pub use refused::{Objection, RefusedCandidate};
pub(crate) use report::uses;

use crate::bound::{Effort, Resources};
use crate::charge::NetworkWeights;

use crate::goal::{ConstraintViolation, Goal};
use crate::handlers::split_programs;
use crate::inference::Inference;
use crate::limits::CANDIDATES_MAX;
use crate::outcome::Outcome;
use crate::relaxation::Relaxation;
use crate::saturate::{Saturated, saturate};
use candidate::{AsWritten, Candidate};
use egg::Id;
use given::{machines_max, well_formed};
use refused::Forbidden;
use std::cell::OnceCell;
use suki_cost_model::{Estimate, Flush, Profile, Rates, Target, estimate, piggyback, rates};
use suki_ir::{Affinity, AffinityKind, Diagnostic, Fact, LocationId, OperatorId, Program, Span, Stream};
use suki_rewrites::analyses::combiner::{Combiners, RATE_MIN, Scope};
use suki_rewrites::analyses::encode::{Encoding, encode};
use suki_rewrites::analyses::hoist_stages;
use suki_rewrites::language::condition::{Condition, Conditions};
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules::Rule;
use suki_rewrites::{rules, unsupported};

/// The reason why planning failed.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The program has errors.
    #[error("the program has errors")]
    Program(Vec<Diagnostic>),
    /// The budget is below what the program itself needs.
    #[error("{budget} machines are not enough: the program as written needs {needed}")]
    Budget {
        /// The number of machines allowed.
        budget: u32,
        /// The number of machines that the source program needs.
        needed: u64,
    },
    /// No plan was found that meets the constraints of the goal.
    #[error("{0}")]
    Unmet(ConstraintViolation),
    /// The goal names a location that the program does not have.
    #[error("unknown location `{0}`")]
    UnknownLocation(String),
    /// No rule supports this operator, at least not in its context.
    #[error("no rule can place `{0}`")]
    Operator(&'static str),
    /// The plan does not pass the checks that every program passes: a defect of the optimizer.
    #[error("every plan failed validation, which is a bug in suki-opt: {0}")]
    Plan(String),
}

/// Returns the best plan found for `program`.
///
/// ```
/// use suki_cost_model::{Profile, Target};
/// use suki_optimizer::{Goal, optimize};
///
/// let (program, _) = suki_ir::parse(
///     r#"
///     struct Request { id: u64 }
///     process server;
///     external clients;
///     #[routed]
///     let requests = clients.input::<Request>("requests").send(server);
///     clients.output("replies", requests.map(|(client, request)| (client, request.id)));
///     "#,
/// );
/// let target = Target::shipped("emulated-cluster").unwrap();
/// let goal = Goal { machines_max: Some(4), ..Goal::default() };
/// let outcome = optimize(&program, &Profile::default(), &target, &goal).unwrap();
/// assert!(outcome.after.throughput_per_s > 3.9 * outcome.before.throughput_per_s);
/// ```
///
/// # Errors
/// Fails if the program has errors, the goal names an unknown location, the budget is too small even for the unchanged program,
/// or no plan meets the constraints.
pub fn optimize(program: &Program, profile: &Profile, target: &Target, goal: &Goal) -> Result<Outcome, Failure> {
    let (outcome, refused) = optimize_checked(program, profile, target, goal, &mut |_| Ok(()))?;
    match refused.into_iter().next() {
        Some(refused) => Err(Failure::Plan(format!("{}\n{}", refused.reasons.join("; "), refused.plan))),
        None => Ok(outcome),
    }
}

/// A function that accepts or rejects a candidate. It may replace the certificate with a smaller one that proves the same plan.
pub type Check<'a> = dyn FnMut(&mut Outcome) -> Result<(), Vec<Objection>> + 'a;

/// Returns the best plan found for `program` that `check` accepts, and the candidates that were rejected.
///
/// The rules and placements that a rejection names are excluded from the next search. After [`CANDIDATES_MAX`] rejections, the
/// plan is the unchanged program, which `check` must accept.
///
/// # Errors
/// As [`optimize()`]. Also fails if `check` rejects the unchanged program.
pub fn optimize_checked(
    program: &Program,
    profile: &Profile,
    target: &Target,
    goal: &Goal,
    check: &mut Check<'_>,
) -> Result<(Outcome, Vec<RefusedCandidate>), Failure> {
    plan((program, profile, target), goal, Purpose::Plan, check)
}

/// The purpose of a search. All purposes share the same rules and mechanisms.
#[derive(Clone, Copy)]
pub(crate) enum Purpose<'a> {
    /// A plan with tight bounds.
    Plan,
    /// The throughput of the best plan under `conditions`. An e-graph that cannot reach `per_s_min` is not searched.
    /// If `fused` names locations, only plans that fuse them are.
    Advice { conditions: Conditions, per_s_min: f64, fused: &'a [LocationId] },
    /// The throughput under each of `lifted` is passed to `report` with its index, if it reaches `per_s_min`.
    Obstacles { lifted: &'a [Conditions], per_s_min: f64, report: &'a dyn Fn(usize, f64) },
    /// The estimate of the best plan within each of `budgets` is passed to `report` with its index, if there is such a plan.
    /// If there are many ways of fusing locations, only `fused` and the way without fusion are searched.
    Budgets { budgets: &'a [u32], fused: Option<&'a [Vec<LocationId>]>, report: &'a dyn Fn(usize, Estimate) },
    /// The saturated e-graph is passed to the function, and not searched.
    Inspect(&'a dyn Fn(&Saturated)),
}

impl Purpose<'_> {
    fn conditions(self) -> Conditions {
        if let Purpose::Advice { conditions, .. } = self { conditions } else { Conditions::all() }
    }

    /// Returns whether a condition is lifted. The outcome then has the figures of a plan, but the text of the source.
    fn is_hypothetical(self) -> bool {
        self.conditions() != Conditions::all()
    }
}

/// Returns the part of `conditions` that a search for `target` and `goal` enforces.
fn enforced(conditions: Conditions, target: &Target, goal: &Goal) -> Conditions {
    let conditions = if goal.protects_requests { conditions } else { conditions.without(Condition::RequestsFirst) };
    if target.is_for_stored_plans() { conditions.for_stored_plans() } else { conditions }
}

/// Searches with all mechanisms.
pub(crate) fn plan(
    (program, profile, target): (&Program, &Profile, &Target),
    goal: &Goal,
    purpose: Purpose<'_>,
    check: &mut Check<'_>,
) -> Result<(Outcome, Vec<RefusedCandidate>), Failure> {
    let is_excluded = |rule: &Rule| {
        goal.keeps_closures && rule.invents_closures()
            || target.has_exact_states() && !rule.keeps_states()
            || target.is_durable() && !rule.suits_durable_plans()
    };
    let rules: Vec<Rule> = rules().iter().filter(|rule| !is_excluded(rule)).copied().collect();
    optimize_with(&rules, (program, profile, target), (goal, purpose), check)
}

/// Runs [`optimize_checked`] with custom `rules`. Tests use it to show the effect of an unsound rule.
///
/// # Errors
/// As [`optimize_checked`].
pub fn optimize_by(
    rules: &[Rule],
    (program, profile, target): (&Program, &Profile, &Target),
    goal: &Goal,
    check: &mut Check<'_>,
) -> Result<(Outcome, Vec<RefusedCandidate>), Failure> {
    optimize_with(rules, (program, profile, target), (goal, Purpose::Plan), check)
}

fn optimize_with(
    rules: &[Rule],
    (program, profile, target): (&Program, &Profile, &Target),
    (goal, purpose): (&Goal, Purpose<'_>),
    check: &mut Check<'_>,
) -> Result<(Outcome, Vec<RefusedCandidate>), Failure> {
    let inference = Inference::default();
    let streams = well_formed(program, &inference)?;
    let before = inference.read(program, |items, _| estimate(program, &streams, items, profile, target, goal.flush));
    let written = AsWritten { program, streams: &streams, estimate: &before };
    if unsupported(program, &streams).is_some() {
        let mut outcome = written.alone(goal, machines_max(program, goal, target))?;
        check(&mut outcome).map_err(as_written_is_refused)?;
        return Ok((outcome, Vec::new()));
    }
    // These two purposes report on the operators of the source.
    let split = match purpose {
        Purpose::Inspect(_) | Purpose::Obstacles { .. } => Vec::new(),
        _ => split_programs(
            (program, &streams, profile),
            (rules, enforced(purpose.conditions(), target, goal)),
            goal.keeps_closures,
        ),
    };
    if split.is_empty() {
        return search(rules, (program, &streams, inference), (written, profile, target), (goal, purpose), check);
    }
    let search = |program: &Program, purpose: Purpose<'_>, check: &mut Check<'_>| {
        let inference = Inference::default();
        let streams = well_formed(program, &inference)?;
        search(rules, (program, &streams, inference), (written, profile, target), (goal, purpose), check)
    };
    splits::best(program, &split, (goal, purpose), &search, check)
}

/// Searches the e-graph of `program`, which is the source or has some of its handlers split.
fn search(
    rules: &[Rule],
    (program, streams, inference): (&Program, &[Stream], Inference),
    (written, profile, target): (AsWritten<'_>, &Profile, &Target),
    (goal, purpose): (&Goal, Purpose<'_>),
    check: &mut Check<'_>,
) -> splits::Planned {
    let hoisted = hoist_stages(program, streams).and_then(|it| Some((well_formed(&it, &inference).ok()?, it)));
    let (streams, program) = hoisted.as_ref().map_or((streams, program), |(streams, program)| (streams, program));
    let conditions = purpose.conditions();
    let mut fusions = fusions(program, goal, conditions)?;
    let rates = inference.read(program, |items, _| rates(program, streams, items, profile));
    let colocated = fusions.concat();
    let fusable = fusions::without_declared_keys(program, &fusions);
    // Advice encodes the program again for each lifted condition, and the analysis of a large `scan` is slow.
    let barriers = OnceCell::new();
    let encoded = |conditions| {
        let conditions = enforced(conditions, target, goal);
        let keeps_closures = goal.keeps_closures;
        let scope = Scope { keeps_closures, with_keys: true, is_busy: &|id| rates.of(id).total >= RATE_MIN };
        let combiners = Combiners::of((program, streams), (scope, conditions), &|it| {
            traffic::partial_rates(it, &rates, written.estimate, target)
        });
        let state_names = Some(suki_ir::state::named_states(written.program, written.streams));
        let separates_states = target.has_exact_states();
        let mut encoded = encode(program, streams, Encoding { conditions, combiners, state_names, separates_states });
        (encoded.keeps_closures, encoded.has_gateway) = (goal.keeps_closures, target.has_gateway());
        if target.is_legacy() {
            encoded.ignore_positions();
        }
        (encoded.colocated, encoded.fusable) = (colocated.clone(), fusable.clone());
        let rate = |id| rates.of(id).total;
        encoded.use_barriers(barriers.get_or_init(|| encoded.find_barriers(&rate)));
        encoded.share_partial_results(&rate);
        encoded
    };
    let saturated = saturate(rules, encoded(conditions), NODES_MAX);
    let machines_max = machines_max(program, goal, target);
    // Only fusion removes hops, so without it no plan makes fewer turns than the source.
    let prices = &match colocated.is_empty() {
        true => target.with_turns_of(program, streams, &rates, goal.flush),
        false => target.with_fewest_turns(program, streams, goal.flush),
    };
    let mut planner =
        Planner { profile, rates: &rates, target, prices, goal, machines_max, saturated, inference, purpose };
    planner.limit_price(&fusions, &written)?;
    let saturate_under = |conditions| saturate(rules, encoded(conditions), NODES_MAX);
    if let Some(outcome) = planner.without_plan(&written, &mut fusions, &saturate_under)? {
        return Ok((outcome, Vec::new()));
    }
    let (mut forbidden, mut refused, mut bounds) = (Forbidden::default(), Vec::new(), None);
    while refused.len() < CANDIDATES_MAX {
        let candidate = match planner.candidate(&fusions, &written) {
            Ok(candidate) => candidate,
            Err(failure) if written.keeps(goal, planner.machines_max).is_err() => return Err(failure),
            Err(_) => break,
        };
        let Candidate { mut outcome, made_of, errors } = candidate;
        let verdict = if errors.is_empty() { check(&mut outcome) } else { Err(errors) };
        let Err(objections) = verdict else { return Ok((outcome, refused)) };
        bounds.get_or_insert_with(|| outcome.extraction.clone());
        refused.push(RefusedCandidate::of(&outcome, &objections));
        // The check has just rejected the unchanged program, so falling back to it would fail again.
        let Some(made_of) = made_of else { return Err(as_written_is_refused(objections)) };
        if !forbidden.add(&objections, rules, &planner.saturated, (&made_of, &outcome)) {
            break;
        }
        forbidden.restrict(&mut fusions);
        let mut saturated = saturate(&forbidden.left(rules), encoded(conditions), NODES_MAX);
        forbidden.cut(&mut saturated);
        planner.saturated = saturated;
    }
    written.keeps(goal, planner.machines_max)?;
    let mut outcome = planner.as_written(&written, &fusions, bounds);
    check(&mut outcome).map_err(as_written_is_refused)?;
    Ok((outcome, refused))
}

fn as_written_is_refused(objections: Vec<Objection>) -> Failure {
    let reasons: Vec<_> = objections.into_iter().map(|objection| objection.reason).collect();
    Failure::Plan(format!("the checker rejected the program as written: {}", reasons.join("; ")))
}

/// A saturated program with the goal, target and rates for which a plan is chosen.
struct Planner<'a> {
    profile: &'a Profile,
    rates: &'a Rates,
    target: &'a Target,
    /// The target with the lowest rate of turns that a plan can have. Choices are priced with it, and whole plans with their own rate.
    prices: &'a Target,
    goal: &'a Goal,
    machines_max: u32,
    saturated: Saturated,
    inference: Inference,
    purpose: Purpose<'a>,
}

impl Planner<'_> {
    /// Returns a throughput that no plan exceeds, without a search.
    fn rough_bound_per_s(&self, fusions: &[Vec<Vec<LocationId>>]) -> f64 {
        let bounds_ns = self.groupings(fusions).into_iter().map(|grouping| {
            let problem = self.fusion(&grouping, NetworkWeights::default(), None).problem;
            Resources::of(&Relaxation::of(&problem)).bound_with(None, Effort::BRIEF).period_ns
        });
        1e9 / bounds_ns.fold(f64::INFINITY, f64::min)
    }

    /// Returns whether some cycle limits its elements in flight, so that delays can limit throughput.
    fn has_in_flight_limit(&self) -> bool {
        let mut facts = self.saturated.encoded.program().operators.iter().flat_map(|operator| &operator.facts);
        facts.any(|fact| matches!(fact, Fact::InFlight(_)))
    }

    /// Returns the streams between root processes whose messages share a write with others.
    ///
    /// These are the streams that the program marks, and those that qualify if the locations of each group in `fused` share a process.
    fn piggyback(&self, fused: &[Vec<LocationId>]) -> Vec<Id> {
        let encoded = &self.saturated.encoded;
        if self.goal.flush == Flush::Turn {
            return Vec::new();
        }
        let is_stated = |id: &OperatorId| encoded.program().operator(*id).facts.contains(&Fact::Piggyback);
        let mut found: Vec<OperatorId> = encoded.program().operator_ids().filter(is_stated).collect();
        if !fused.is_empty() {
            let mut program = encoded.program().clone();
            program.affinities.extend(fused.iter().map(|group| Affinity {
                kind: AffinityKind::Fuse,
                locations: group.clone(),
                span: Span::NONE,
            }));
            found.extend(piggyback(&program, encoded.streams(), self.rates));
        }
        let class = |id: OperatorId| encoded.definition(id).or(encoded.classes[id.index()]);
        let mut found: Vec<Id> = found.into_iter().filter_map(class).map(|class| encoded.graph.find(class)).collect();
        found.sort_unstable();
        found
    }
}
