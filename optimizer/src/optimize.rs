//! The planning pipeline: check, encode, saturate, search, decode and certify.
//!
//! A [`Planner`] holds the saturated e-graph of a program. Its methods extract a plan from it, or only predict what plans could reach.
//! If the caller's check rejects a candidate, the search is repeated without the rules or placements that it objected to.

mod as_written;
mod assignment;
mod candidate;
mod encoder;
mod fusions;
mod given;
mod numbering;
mod predictions;
mod price;
mod refused;
mod relays;
mod report;
mod search;
mod traffic;

pub use as_written::certificate_as_written;
pub use fusions::{are_separated, fusions};
pub use given::Inputs;
pub use refused::{Objection, RefusedCandidate};
pub(crate) use report::uses;

use crate::bound::{Effort, Resources};
use crate::charge::NetworkWeights;
use crate::goal::{ConstraintViolation, Goal};
use crate::inference::Inference;
use crate::limits::CANDIDATES_MAX;
use crate::outcome::Outcome;
use crate::relaxation::Relaxation;
use crate::saturate::Saturated;
use candidate::{AsWritten, Candidate};
use egg::Id;
use encoder::Encoder;
use refused::Forbidden;
use search::Accuracy;
use suki_cost_model::{Flush, Profile, Target, piggyback};
use suki_ir::{Affinity, AffinityKind, Diagnostic, Fact, LocationId, OperatorId, Span};
use suki_rewrites::language::condition::Conditions;
use suki_rewrites::rules::Rule;
use suki_rewrites::unsupported;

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

/// A function that accepts or rejects a candidate. It may replace the certificate with a smaller one that proves the same plan.
pub type Check<'a> = dyn FnMut(&mut Outcome) -> Result<(), Vec<Objection>> + 'a;

/// Returns the best plan found that `check` accepts, and the candidates that it has rejected.
///
/// The rules and placements that a rejection names are excluded from the next search. After [`CANDIDATES_MAX`] rejections, the
/// plan is the unchanged program, which `check` must accept.
///
/// ```
/// use suki_cost_model::{Profile, Target};
/// use suki_optimizer::{Goal, Inputs, optimize};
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
/// let profile = Profile::default();
/// let target = Target::shipped("emulated-cluster").unwrap();
/// let goal = Goal { machines_max: Some(4), ..Goal::default() };
/// let (outcome, _) = optimize(Inputs::new(&program, &profile, &target, &goal), &mut |_| Ok(())).unwrap();
/// assert!(outcome.after.throughput_per_s > 3.9 * outcome.before.throughput_per_s);
/// ```
///
/// # Errors
/// Fails if the program has errors, the goal names an unknown location, the budget is too small even for the unchanged program,
/// no plan meets the constraints, or `check` rejects the unchanged program.
pub fn optimize(inputs: Inputs<'_>, check: &mut Check<'_>) -> Result<(Outcome, Vec<RefusedCandidate>), Failure> {
    if let Some(mut planner) = Planner::new(inputs)? {
        planner.accuracy = Accuracy::Bounds;
        planner.limit_price()?;
        return planner.extract(check);
    }
    let mut outcome = AsWritten::of(inputs, &Inference::default())?.alone(inputs.goal, inputs.machines_max())?;
    check(&mut outcome).map_err(as_written_is_refused)?;
    Ok((outcome, Vec::new()))
}

fn as_written_is_refused(objections: Vec<Objection>) -> Failure {
    let reasons: Vec<_> = objections.into_iter().map(|objection| objection.reason).collect();
    Failure::Plan(format!("the checker rejected the program as written: {}", reasons.join("; ")))
}

/// The saturated e-graph of a program, with the goal, target and rates for which plans are chosen from it.
pub struct Planner<'a> {
    profile: &'a Profile,
    target: &'a Target,
    goal: &'a Goal,
    /// The rules that suit the target and the goal.
    rules: Vec<Rule>,
    source: AsWritten<'a>,
    encoder: Encoder<'a>,
    /// The target with the lowest rate of turns that a plan can have. Choices are priced with it, and whole plans with their own rate.
    prices: Target,
    machines_max: u32,
    /// The ways of fusing locations that are searched.
    fusions: Vec<Vec<Vec<LocationId>>>,
    saturated: Saturated,
    accuracy: Accuracy,
    inference: Inference,
}

impl<'a> Planner<'a> {
    /// Encodes and saturates a program. Returns `None` if no rule supports one of its operators.
    ///
    /// # Errors
    /// Fails if the program has errors, or if the goal names an unknown location.
    pub fn new(inputs: Inputs<'a>) -> Result<Option<Self>, Failure> {
        let Inputs { profile, target, goal, .. } = inputs;
        let inference = Inference::default();
        let source = AsWritten::of(inputs, &inference)?;
        if unsupported(source.program, &source.streams).is_some() {
            return Ok(None);
        }
        let encoder = Encoder::new(inputs, &source, &inference)?;
        let rules = inputs.suitable_rules();
        Ok(Some(Self {
            profile,
            target,
            goal,
            prices: encoder.prices(),
            machines_max: inputs.machines_max(),
            fusions: encoder.fusions.clone(),
            saturated: encoder.saturate(&source, &rules, Conditions::all()),
            accuracy: Accuracy::Plan,
            rules,
            source,
            encoder,
            inference,
        }))
    }

    /// Returns the e-graph.
    pub fn saturated(&self) -> &Saturated {
        &self.saturated
    }

    /// Searches within the machine budget until `check` accepts a candidate.
    fn extract(mut self, check: &mut Check<'_>) -> Result<(Outcome, Vec<RefusedCandidate>), Failure> {
        let mut forbidden = Forbidden::default();
        let mut refused = Vec::new();
        let mut bounds = None;
        while refused.len() < CANDIDATES_MAX {
            let Candidate { mut outcome, made_of, errors } = match self.candidate() {
                Ok(candidate) => candidate,
                Err(failure) if self.source.keeps(self.goal, self.machines_max).is_err() => return Err(failure),
                Err(_) => break,
            };
            let verdict = if errors.is_empty() { check(&mut outcome) } else { Err(errors) };
            let Err(objections) = verdict else { return Ok((outcome, refused)) };
            bounds.get_or_insert_with(|| outcome.extraction.clone());
            refused.push(RefusedCandidate::of(&outcome, &objections));
            // The check has just rejected the unchanged program, so falling back to it would fail again.
            let Some(made_of) = made_of else { return Err(as_written_is_refused(objections)) };
            if !forbidden.add(&objections, &self.rules, &self.saturated, &made_of, &outcome) {
                break;
            }
            forbidden.restrict(&mut self.fusions);
            self.saturated = self.encoder.saturate(&self.source, &forbidden.left(&self.rules), Conditions::all());
            forbidden.cut(&mut self.saturated);
        }
        self.source.keeps(self.goal, self.machines_max)?;
        let mut outcome = self.as_written(bounds);
        check(&mut outcome).map_err(as_written_is_refused)?;
        Ok((outcome, refused))
    }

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
            found.extend(piggyback(&program, encoded.streams(), &self.encoder.rates));
        }
        let class = |id: OperatorId| encoded.definition(id).or(encoded.classes[id.index()]);
        let mut found: Vec<Id> = found.into_iter().filter_map(class).map(|class| encoded.graph.find(class)).collect();
        found.sort_unstable();
        found
    }
}
