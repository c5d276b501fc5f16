//! Explanations of a plan: the rule behind each placement, the main cost, and changes that would serve the objective.

pub use crate::advice::findings::{Unreadable, barrier_obstacles, combiner_obstacles, unreadable};
pub use crate::advice::new_closure::{NewClosure, new_closure};
use crate::advice::obstacle::is_at_bottleneck;
pub use crate::advice::obstacle::{Cause, Obstacle, obstacles, scales};
use crate::alternatives::{
    Alternative, Change, alternative, colocation_of_all, colocations, facts, laws, planned, settings, throughputs_under,
};
use crate::reliance::Reliance;
use crate::{CheckedPlan, CostedProgram, parallel};
use serde::Serialize;
use std::collections::BTreeMap;
use suki_cost_model::{Estimate, role_includes};
use suki_ir::compare::twins;
use suki_ir::shards::is_sharded;
use suki_ir::view::{self, Picture};
use suki_ir::written::Authored;
use suki_ir::{Kind, LocationId, LocationKind, OperatorId, Program};
use suki_optimizer::{Objective, Stop};
use suki_rewrites::language::condition::{Condition, Conditions};

/// The smallest gain that is worth reporting.
const GAIN_MIN: f64 = 1.02;
/// The work of one search for edits: the e-nodes of all programs that it plans.
const TRIAL_NODES_MAX: usize = 40_000;
/// The number of e-nodes that a trial counts for at least, because reading and checking a program is work too.
const TRIAL_NODES_MIN: usize = 1_000;
/// The number of operators beyond which [`changes_that_gain`] and [`conditions_that_bind`] skip unpromising changes.
const EXHAUSTIVE_OPERATORS_MAX: usize = 100;
/// The rate per unit of workload from which a channel of a large program is worth changing.
const BUSY_RATE_MIN: f64 = 0.5;
/// The gain below which an improvement may be noise of the heuristic search.
const GAIN_BY_LUCK_MAX: f64 = 1.6;
/// The maximum number of declarations that are tried together. Each takes one more plan, in which it is left out.
const STATEMENTS_MAX: usize = 12;
/// The number of operators beyond which [`next_step`] and [`new_closure`] try nothing.
pub(crate) const BUDGET_OPERATORS_MAX: usize = 200;

/// The placement of one operator in a plan, and the rule behind it.
#[derive(Clone, Debug, Serialize)]
pub struct Placed {
    /// The operator: `map(|x| ..)`.
    pub operator: String,
    /// The statement that contains the operator.
    pub statement: String,
    /// Its location in the source, or `None` if the plan added the operator.
    pub was_at: Option<String>,
    /// Its location in the plan.
    pub at: String,
    /// The rule that justifies the placement.
    pub rule: String,
    /// Its CPU time per unit of workload, summed over all instances.
    pub cpu_ns: f64,
}

/// The error for a name that is neither a location nor a stream of the plan.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the plan has no location or stream named `{name}`")]
pub struct UnknownPlace {
    /// The unknown name.
    pub name: String,
    /// The locations and streams of the plan.
    pub known: Vec<String>,
}

/// Returns the placement of the operators in `place`, which names a location or a stream, or of all operators if it is
/// `None`.
///
/// # Errors
/// Fails if the plan has no such location or stream.
pub fn placed(plan: &CheckedPlan, place: Option<&str>) -> Result<Vec<Placed>, UnknownPlace> {
    let (costed, source) = (CostedProgram::plan(plan), CostedProgram::source(plan));
    let (picture, source_picture) = (costed.picture(), source.picture());
    let twins = twins(plan.source(), plan.program());
    let operators = operators_at(plan.program(), &picture, place)?;
    let mut placed: Vec<Placed> = Vec::new();
    // With shards, several operators stand for one of the author. They share a row at each location.
    let mut rows = BTreeMap::new();
    for id in operators {
        let twin = twins.back[id.index()];
        let authored = twin.and_then(|twin| plan.source().authored(twin));
        let (at, cpu_ns) = (location_of(&picture, id), costed.shares[id.index()].total_ns());
        let row = authored.map_or(placed.len(), |it| *rows.entry((it.id, at.clone())).or_insert(placed.len()));
        let (operator, statement) = described(&picture, id, authored);
        let was_at = twin.map(|twin| location_of(&source_picture, twin));
        let new = Placed { operator, statement, was_at, at, rule: rule_of(plan, id), cpu_ns };
        match placed.get_mut(row) {
            Some(known) if known.cpu_ns >= cpu_ns => known.cpu_ns += cpu_ns,
            Some(known) => *known = Placed { cpu_ns: known.cpu_ns + cpu_ns, ..new },
            None => placed.push(new),
        }
    }
    Ok(placed)
}

/// Returns an operator of the plan and its statement in words. Those of an expansion are the words of the author.
fn described(picture: &Picture, id: OperatorId, authored: Option<Authored<'_>>) -> (String, String) {
    let own = || (picture.calls[id.index()].clone(), picture.cards[picture.card_of[id.index()]].title.clone());
    authored.map_or_else(own, |it| (view::call(&it.record.program, it.id), it.statement()))
}

/// Returns the name of the rule that places an operator of the plan.
fn rule_of(plan: &CheckedPlan, id: OperatorId) -> String {
    plan.certificate().placements.get(id.index()).map_or(String::new(), |placement| placement.rule.clone())
}

fn location_of(picture: &Picture, id: OperatorId) -> String {
    picture.lanes[picture.cards[picture.card_of[id.index()]].lane].name.clone()
}

/// Lists the operators of the plan that `place` names: those of a helper, a fault domain or a statement.
fn operators_at(plan: &Program, picture: &Picture, place: Option<&str>) -> Result<Vec<OperatorId>, UnknownPlace> {
    let Some(word) = place else { return Ok(plan.operator_ids().collect()) };
    if let Some(location) = plan.location_named(word) {
        let is_source = !matches!(plan.location(location).kind, LocationKind::Helper { .. });
        let there = |id: &OperatorId| {
            let at = picture.lanes[picture.cards[picture.card_of[id.index()]].lane].location;
            at == location || (is_source && plan.root_of(at) == location)
        };
        return Ok(plan.operator_ids().filter(there).collect());
    }
    let belongs = |id: &OperatorId| {
        let title = &picture.cards[picture.card_of[id.index()]].title;
        title == word || title == &format!("output {word:?}") || picture.calls[id.index()] == word
    };
    let found: Vec<OperatorId> = plan.operator_ids().filter(belongs).collect();
    if !found.is_empty() {
        return Ok(found);
    }
    let locations = plan.locations.iter().map(|location| location.name.clone());
    let streams = plan.operators.iter().filter_map(|operator| operator.name.clone());
    Err(UnknownPlace { name: word.to_string(), known: locations.chain(streams).collect() })
}

/// The operator that uses the most CPU time at the bottleneck.
#[derive(Clone, Debug, Serialize)]
pub struct Costliest {
    /// The operator: `map(|x| ..)`.
    pub operator: String,
    /// The statement that contains the operator.
    pub statement: String,
    /// Its share of the location's CPU time, from 0 to 1.
    pub share: f64,
    /// The rule that justifies its placement.
    pub rule: String,
}

/// Returns the most expensive operator at the bottleneck, or `None` if no operator has a cost.
///
/// `costed` must be [`CostedProgram::plan`] of the same plan.
pub fn costliest(plan: &CheckedPlan, costed: &CostedProgram<'_>) -> Option<Costliest> {
    let ((id, share), picture) = (costliest_operator(plan, costed)?, costed.picture());
    let twin = is_sharded(plan.source()).then(|| twins(plan.source(), plan.program()).back[id.index()]).flatten();
    let (operator, statement) = described(&picture, id, twin.and_then(|twin| plan.source().authored(twin)));
    Some(Costliest { operator, statement, share, rule: rule_of(plan, id) })
}

/// Returns the operator of the plan that [`costliest`] describes, and its share of the bottleneck's CPU time.
pub fn costliest_operator(plan: &CheckedPlan, costed: &CostedProgram<'_>) -> Option<(OperatorId, f64)> {
    let binds = |at: LocationId| role_includes(&plan.after().bottleneck, &costed.program.location(at).name);
    let cost_ns = |id: &OperatorId| {
        let (operator, share) = (costed.program.operator(*id), costed.shares[id.index()]);
        let root = operator.inputs.first().copied().unwrap_or(*id);
        let sent_ns = if binds(costed.streams[root.index()].at) { share.work_ns + share.send_ns } else { 0.0 };
        sent_ns + if operator.op.target().is_some_and(binds) { share.receive_ns } else { 0.0 }
    };
    let all_ns: f64 = costed.program.operator_ids().map(|id| cost_ns(&id)).sum();
    let id = costed.program.operator_ids().max_by(|a, b| cost_ns(a).total_cmp(&cost_ns(b)).then(b.cmp(a)))?;
    (all_ns > 0.0).then(|| (id, cost_ns(&id) / all_ns))
}

/// Returns changes to the program, goal or machine budget that would serve the objective, best first.
///
/// Each change is tried alone. Declarations that help only in combination are returned as one change.
/// In a large program, where each attempt is slow, only changes that could relieve the bottleneck are tried, and declarations are
/// tried alone only if they gain together.
pub fn changes_that_gain(plan: &CheckedPlan) -> Vec<Alternative> {
    let source = plan.source();
    let is_large = source.operators.len() > EXHAUSTIVE_OPERATORS_MAX;
    let (mut stated, colocated) = if is_large { promising(plan) } else { (statements(plan), colocations(source)) };
    let together = fewest_that_gain(plan, stated.clone());
    if is_large && stated.len() <= STATEMENTS_MAX && together.is_none() {
        stated.clear();
    }
    let mut found = gains(plan, [settings(plan.goal(), plan.outcome().machines_max), stated, colocated].concat());
    add(&mut found, together);
    add(&mut found, fusion(plan));
    found
}

/// Returns the number of edited programs that one search for edits may plan.
#[doc(hidden)]
pub fn trials_max(plan: &CheckedPlan) -> usize {
    TRIAL_NODES_MAX / plan.outcome().egraph.nodes.max(TRIAL_NODES_MIN)
}

/// Lists the declarations that the author could add, except those that discard an order on which the program relies.
fn statements(plan: &CheckedPlan) -> Vec<Change> {
    let source = CostedProgram::source(plan);
    let reliance = std::cell::LazyCell::new(|| Reliance::of(plan.source(), &source.streams));
    let mut changes = crate::alternatives::statements(plan.source());
    changes
        .retain(|change| !matches!(change, Change::Unordered { operator } if reliance.order_of(*operator).is_some()));
    changes
}

/// Lists the declarations and the colocations that could relieve the bottleneck.
fn promising(plan: &CheckedPlan) -> (Vec<Change>, Vec<Change>) {
    let (program, source) = (plan.source(), CostedProgram::source(plan));
    let name = |id: OperatorId| &program.location(source.streams[id.index()].at).name;
    let is_busy_hop =
        |id: &OperatorId| program.operator(*id).op.kind() == Kind::Hop && source.rates.of(*id).total >= BUSY_RATE_MIN;
    // Without an obstacle, no order and no address keeps work at the bottleneck.
    let mut stated = if obstacles(plan).is_empty() { facts(program) } else { statements(plan) };
    stated.retain(|change| match change {
        Change::Balanced { operator } => is_busy_hop(operator) && is_at_bottleneck(plan, name(*operator)),
        _ => true,
    });
    let hops = program.operator_ids().filter(is_busy_hop);
    let ends: Vec<[&String; 2]> = hops.map(|hop| [name(hop), name(program.operator(hop).inputs[0])]).collect();
    let members = |name: &String| program.location_named(name).map(|at| program.members(at));
    let mut colocated = colocations(program);
    colocated.retain(|change| {
        let Change::Colocate { locations } = change else { return true };
        let is_linked = ends.iter().any(|ends| locations.iter().all(|name| ends.contains(&name)));
        is_linked && locations.iter().all(|name| members(name) == members(&locations[0]))
    });
    (stated, colocated)
}

/// Returns the side conditions of rules that limit throughput, best first.
///
/// A condition cannot be disabled, but it shows which part of the program prevents a better plan. In a large program,
/// only the conditions behind its [`obstacles`] are tried.
pub fn conditions_that_bind(plan: &CheckedPlan) -> Vec<Alternative> {
    let behind = |obstacle: Obstacle| match obstacle.cause {
        Cause::Rejected(rejection) => rejection.conditions(),
        Cause::Unsupported | Cause::Cycle | Cause::Skew | Cause::PrivateInput => Vec::new(),
    };
    let is_large = plan.source().operators.len() > EXHAUSTIVE_OPERATORS_MAX;
    let recorded: Option<Vec<Condition>> = is_large.then(|| obstacles(plan).into_iter().flat_map(behind).collect());
    let is_tried = |condition| recorded.as_ref().is_none_or(|recorded| recorded.contains(&condition));
    let lift = |change: Change| match change {
        // The author chooses the fault domains, and state in another one has different costs.
        Change::Without { condition } if condition != Condition::StateInFamily && is_tried(condition) => {
            Some((change, Conditions::all().without(condition)))
        }
        _ => None,
    };
    let (changes, lifted): (Vec<_>, Vec<_>) = laws().into_iter().filter_map(lift).unzip();
    if plan.goal().objective != Objective::Throughput || lifted.is_empty() {
        return Vec::new();
    }
    let per_s = plan.after().throughput_per_s;
    let found = throughputs_under(plan.inputs(), &lifted, per_s).unwrap_or_default();
    let alternative = |(change, throughput_per_s)| Alternative {
        change,
        throughput_per_s,
        gain: throughput_per_s / per_s,
        effect: None,
    };
    best_first(changes.into_iter().zip(found).map(alternative).filter(|found| found.gain >= GAIN_MIN))
}

/// Runs a longer search without any change, and returns its gain if it finds a better plan.
///
/// A small gain in `known` may be noise of the heuristic search. The longer search takes seconds, so it runs only if there
/// is such a gain. Entries that do not beat its result are removed from `known`.
pub fn longer_search(plan: &CheckedPlan, known: [&mut Vec<Alternative>; 2]) -> Option<Alternative> {
    // No search exceeds the bound, so a clear gain over the bound is no noise.
    let noise_per_s = plan.outcome().extraction.bound_throughput_per_s * GAIN_MIN;
    let is_small = |found: &&Alternative| found.gain < GAIN_BY_LUCK_MAX && found.throughput_per_s < noise_per_s;
    let is_proved = plan.goal().objective != Objective::Throughput
        || plan.outcome().extraction.stop == Stop::Optimal
        || plan.goal().prove;
    if is_proved || !known.iter().flat_map(|found| found.iter()).any(|found| is_small(&found)) {
        return None;
    }
    let longer = gains(plan, vec![Change::Prove]).pop()?;
    for found in known {
        found.retain(|known| known.gain >= longer.gain * GAIN_MIN);
    }
    Some(longer)
}

/// Sorts alternatives by decreasing gain.
pub fn best_first(found: impl IntoIterator<Item = Alternative>) -> Vec<Alternative> {
    let mut found: Vec<Alternative> = found.into_iter().collect();
    found.sort_by(|a, b| b.gain.total_cmp(&a.gain));
    found
}

/// Inserts `more` if it gains clearly more than the changes in `found`, apart from one write per turn.
fn add(found: &mut Vec<Alternative>, more: Option<Alternative>) {
    let best = found.iter().filter(|known| known.change != Change::FlushTurn).map(|known| known.gain);
    let known = best.fold(1.0, f64::max);
    if let Some(more) = more.filter(|more| more.gain >= known * GAIN_MIN && !found.contains(more)) {
        let position = found.iter().position(|known| known.gain < more.gain).unwrap_or(found.len());
        found.insert(position, more);
    }
}

/// Returns a minimal set of declarations, such as facts, that gains as much as all possible ones together.
///
/// Returns `None` if they gain nothing or are too many to try.
pub fn statements_that_gain(plan: &CheckedPlan) -> Option<Alternative> {
    fewest_that_gain(plan, statements(plan))
}

fn fewest_that_gain(plan: &CheckedPlan, mut changes: Vec<Change>) -> Option<Alternative> {
    // A large program may have many declarations, and each needs a plan without it.
    if changes.is_empty() || changes.len() > STATEMENTS_MAX {
        return None;
    }
    let with = |changes: &[Change]| {
        let change = match changes {
            [one] => one.clone(),
            all => Change::Together { changes: all.to_vec() },
        };
        predicted(plan, change)
    };
    let mut best = with(&changes).filter(|all| all.gain >= GAIN_MIN)?;
    // The strongest declarations come last, and are dropped first.
    for position in (0..changes.len()).rev() {
        let mut fewer = changes.clone();
        fewer.remove(position);
        if fewer.is_empty() {
            break;
        }
        if let Some(found) = with(&fewer).filter(|found| found.gain * GAIN_MIN >= best.gain) {
            (best, changes) = (found, fewer);
        }
    }
    Some(best)
}

/// Returns the most promising single change, or `None` if none helps or the program is too large.
///
/// It tries a larger machine budget, if the current one is used up, declarations about streams, and fusion. If neither helps, it
/// tries one write per turn. Each gain is that of a plan with the change. [`obstacles`] names causes without such a change.
pub fn next_step(plan: &CheckedPlan) -> Option<Alternative> {
    next_steps(plan).into_iter().next()
}

/// Returns all changes that [`next_step`] has found, best first.
pub fn next_steps(plan: &CheckedPlan) -> Vec<Alternative> {
    let operators = plan.source().operators.len();
    if operators > BUDGET_OPERATORS_MAX {
        return Vec::new();
    }
    let tried = settings(plan.goal(), plan.outcome().machines_max).into_iter();
    let tried = tried.filter(|change| plan.uses_budget() || !matches!(change, Change::Machines { .. }));
    let (last, first): (Vec<_>, Vec<_>) = tried.partition(|change| *change == Change::FlushTurn);
    let mut found = gains(plan, first);
    let stated = statements(plan);
    if stated.len() < trials_max(plan) {
        add(&mut found, fewest_that_gain(plan, stated));
    }
    // Fusion raises the throughput only by freeing machines, and its search is too slow for a budget that nobody has asked for.
    if plan.goal().objective != Objective::Throughput || plan.goal().machines_max.is_some() && plan.uses_budget() {
        add(&mut found, fusion(plan));
    }
    if found.is_empty() {
        found = gains(plan, last);
    }
    found
}

/// Returns the fusion that serves the objective best, among those that neither the program nor the goal allows yet.
fn fusion(plan: &CheckedPlan) -> Option<Alternative> {
    let all = colocation_of_all(plan.source(), plan.goal())?;
    planned(plan.inputs(), all, plan.after()).filter(|found| found.gain >= GAIN_MIN)
}

/// Returns the changes that serve the objective, best first, and skips those for which planning fails.
fn gains(plan: &CheckedPlan, changes: Vec<Change>) -> Vec<Alternative> {
    let tried = parallel::each(&changes, |change| predicted(plan, change.clone()));
    best_first(tried.into_iter().flatten().filter(|found| found.gain >= GAIN_MIN))
}

/// Predicts the gain of a change. For the throughput, bounds and earlier searches save most of the work.
fn predicted(plan: &CheckedPlan, change: Change) -> Option<Alternative> {
    let per_s = plan.after().throughput_per_s;
    match (plan.goal().objective, &change) {
        (Objective::Throughput, Change::Machines { .. }) => {
            let throughput_per_s = plan.other_budgets()[1].as_ref()?.throughput_per_s;
            Some(Alternative { change, throughput_per_s, gain: throughput_per_s / per_s, effect: None })
        }
        (Objective::Throughput, _) => alternative(plan.inputs(), change, per_s).ok(),
        (Objective::Machines | Objective::Price, Change::Machines { .. }) => None,
        _ => planned(plan.inputs(), change, plan.after()),
    }
}

/// Returns the best plan with one machine fewer, or `None` if the program as written already needs all of them.
pub fn runner_up(plan: &CheckedPlan) -> Option<CheckedPlan> {
    plan.request().plan_within(Some(one_machine_fewer(plan)?)).ok()
}

/// Predicts the performance of the [`runner_up`]. This is faster, because it shares the search for a larger budget, and checks no plan.
pub fn runner_up_estimate(plan: &CheckedPlan) -> Option<Estimate> {
    one_machine_fewer(plan).and_then(|_| plan.other_budgets()[0].clone())
}

fn one_machine_fewer(plan: &CheckedPlan) -> Option<u32> {
    u32::try_from(plan.after().machines.saturating_sub(1))
        .ok()
        .filter(|fewer| u64::from(*fewer) >= plan.before().machines)
}
