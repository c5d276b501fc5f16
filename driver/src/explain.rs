//! Why a plan is as it is: the rule behind each operator's place, what costs most, and what would allow more.

pub use crate::unreadable::{Unreadable, unreadable};
use crate::{CheckedPlan, CostedProgram, Options, parallel};
use serde::Serialize;
use suki_cost_model::role_includes;
use suki_ir::compare::twins;
use suki_ir::view::Picture;
use suki_ir::{LocationId, LocationKind, OperatorId, Program};
use suki_optimizer::alternatives::{Alternative, Change, alternative, changes, laws, statements};
use suki_optimizer::{Objective, Stop};
use suki_rewrites::condition::Condition;
use suki_rewrites::rule::rules;

/// A change that gains less than this is not worth telling.
const GAIN_MIN: f64 = 1.02;
/// Operators of a program beyond which [`next_step`] tries no changes of the program itself.
const OPERATORS_MAX: usize = 40;
/// A change that gains less may owe it to the search.
const GAIN_BY_LUCK_MAX: f64 = 1.6;
/// Facts and orders that are tried together at most: each is left out once.
const STATEMENTS_MAX: usize = 12;
/// Operators of a program beyond which [`next_step`] tries nothing.
const BUDGET_OPERATORS_MAX: usize = 200;

/// Where one operator of a plan is, and why.
#[derive(Clone, Debug, Serialize)]
pub struct Placed {
    /// The operator: `map(|x| ..)`.
    pub operator: String,
    /// The statement that it belongs to.
    pub statement: String,
    /// Its location in the program; none for what only the plan has.
    pub was_at: Option<String>,
    /// Its location in the plan.
    pub at: String,
    /// The rule that allows it.
    pub rule: String,
    /// CPU per unit of workload over all instances.
    pub cpu_ns: f64,
}

/// A word that is neither a location nor a stream of a plan.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no location or stream of the plan is called `{name}`")]
pub struct UnknownPlace {
    /// The word.
    pub name: String,
    /// Locations and streams that the plan has.
    pub known: Vec<String>,
}

/// Where the operators of a plan are: all of them, or those of `place`, a location or a stream.
///
/// # Errors
/// When the plan has no such place.
pub fn placed(plan: &CheckedPlan, place: Option<&str>) -> Result<Vec<Placed>, UnknownPlace> {
    let (costed, source) = (CostedProgram::plan(plan), CostedProgram::source(plan));
    let (picture, source_picture) = (costed.picture(), source.picture());
    let twins = twins(plan.source(), plan.program());
    let operators = operators_at(plan.program(), &picture, place)?;
    let placed = operators.into_iter().map(|id| Placed {
        operator: picture.calls[id.index()].clone(),
        statement: picture.cards[picture.card_of[id.index()]].title.clone(),
        was_at: twins.back[id.index()].map(|twin| location_of(&source_picture, twin)),
        at: location_of(&picture, id),
        rule: rule_of(plan, id),
        cpu_ns: costed.shares[id.index()].total_ns(),
    });
    Ok(placed.collect())
}

/// The name of the rule that puts an operator of the plan where it is.
fn rule_of(plan: &CheckedPlan, id: OperatorId) -> String {
    plan.certificate().placements.get(id.index()).map_or(String::new(), |placement| placement.rule.clone())
}

fn location_of(picture: &Picture, id: OperatorId) -> String {
    picture.lanes[picture.cards[picture.card_of[id.index()]].lane].name.clone()
}

/// The operators of the plan that a word means: all at a location, those of a family, or those of a statement.
fn operators_at(plan: &Program, picture: &Picture, place: Option<&str>) -> Result<Vec<OperatorId>, UnknownPlace> {
    let Some(word) = place else { return Ok(plan.operator_ids().collect()) };
    if let Some(location) = plan.location_named(word) {
        let is_source = !matches!(plan.location(location).kind, LocationKind::Helper { .. });
        let there = |id: &OperatorId| {
            let at = picture.lanes[picture.cards[picture.card_of[id.index()]].lane].location;
            at == location || (is_source && plan.family(at) == location)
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

/// The operator that needs most of the CPU where the plan is bound.
#[derive(Clone, Debug, Serialize)]
pub struct Costliest {
    /// The operator: `map(|x| ..)`.
    pub operator: String,
    /// The statement that it belongs to.
    pub statement: String,
    /// Its share of the location's CPU, 0 to 1.
    pub share: f64,
    /// The rule that put it there.
    pub rule: String,
}

/// The costliest work at the bottleneck of a plan, which `costed` is of; none where nothing costs anything.
pub fn costliest(plan: &CheckedPlan, costed: &CostedProgram<'_>) -> Option<Costliest> {
    let binds = |at: LocationId| role_includes(&plan.after().bottleneck, &costed.program.location(at).name);
    let cost_ns = |id: &OperatorId| {
        let (operator, share) = (costed.program.operator(*id), costed.shares[id.index()]);
        let home = operator.inputs.first().copied().unwrap_or(*id);
        let sent_ns = if binds(costed.streams[home.index()].at) { share.work_ns + share.send_ns } else { 0.0 };
        sent_ns + if operator.op.target().is_some_and(binds) { share.receive_ns } else { 0.0 }
    };
    let all_ns: f64 = costed.program.operator_ids().map(|id| cost_ns(&id)).sum();
    let id = costed.program.operator_ids().max_by(|a, b| cost_ns(a).total_cmp(&cost_ns(b)).then(b.cmp(a)))?;
    let picture = costed.picture();
    (all_ns > 0.0).then(|| Costliest {
        operator: picture.calls[id.index()].clone(),
        statement: picture.cards[picture.card_of[id.index()]].title.clone(),
        share: cost_ns(&id) / all_ns,
        rule: rule_of(plan, id),
    })
}

/// What the program, the goal or the budget could allow, best first: each change by itself, and those together that only
/// bring something together.
pub fn changes_that_gain(plan: &CheckedPlan) -> Vec<Alternative> {
    let mut found = gains(plan, changes(plan.source(), plan.goal(), plan.outcome().machines_max));
    add(&mut found, statements_that_gain(plan));
    found
}

/// What the conditions of the rules hold back, best first. Nobody can lift them: each names what is in the way.
pub fn conditions_that_bind(plan: &CheckedPlan) -> Vec<Alternative> {
    gains(plan, laws().into_iter().filter(names_something).collect())
}

/// Whether a condition names what an author could write in another way. Fault domains are hers to say, and another domain for
/// a state has another price.
fn names_something(change: &Change) -> bool {
    !matches!(change, Change::Without { condition: Condition::StateInFamily })
}

/// What a longer search finds without any change: it takes seconds, so it is asked for only where all that is `known` gains
/// little, which might be luck of the search. What it finds itself is no merit of a change, and is taken out of `known`.
pub fn longer_search(plan: &CheckedPlan, known: [&mut Vec<Alternative>; 2]) -> Option<Alternative> {
    let is_small = |found: &&Alternative| found.gain < GAIN_BY_LUCK_MAX;
    let is_proved = plan.outcome().extraction.stop == Stop::Optimal || plan.goal().prove;
    if is_proved || !known.iter().flat_map(|found| found.iter()).any(|found| is_small(&found)) {
        return None;
    }
    let longer = gains(plan, vec![Change::Prove]).pop()?;
    for found in known {
        found.retain(|known| known.gain >= longer.gain * GAIN_MIN);
    }
    Some(longer)
}

/// Alternatives by what they gain.
pub fn best_first(found: impl IntoIterator<Item = Alternative>) -> Vec<Alternative> {
    let mut found: Vec<Alternative> = found.into_iter().collect();
    found.sort_by(|a, b| b.gain.total_cmp(&a.gain));
    found
}

/// Adds what gains clearly more than all that is known.
fn add(found: &mut Vec<Alternative>, more: Option<Alternative>) {
    let best = found.iter().filter(|known| known.change != Change::FlushTurn).map(|known| known.gain);
    let known = best.fold(1.0, f64::max);
    if let Some(more) = more.filter(|more| more.gain >= known * GAIN_MIN && !found.contains(more)) {
        let position = found.iter().position(|known| known.gain < more.gain).unwrap_or(found.len());
        found.insert(position, more);
    }
}

/// The fewest of all that the author could state which bring as much as all of it; none where nothing she could state brings
/// anything.
pub fn statements_that_gain(plan: &CheckedPlan) -> Option<Alternative> {
    let mut changes = statements(plan.source());
    // Many streams have many orders, and each is planned without.
    if plan.goal().objective != Objective::Throughput || changes.is_empty() || changes.len() > STATEMENTS_MAX {
        return None;
    }
    let Options { target, profile, .. } = plan.options();
    let with = |changes: &[Change]| {
        let change = match changes {
            [one] => one.clone(),
            all => Change::Together { changes: all.to_vec() },
        };
        let asked = (change, plan.after().throughput_per_s);
        alternative(plan.source(), profile, target, plan.goal(), asked).ok()
    };
    let mut best = with(&changes).filter(|all| all.gain >= GAIN_MIN)?;
    // What promises most is given up first.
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

/// The change that would bring most. Tried are: the budget, when the plan has used it up; what the author could state of
/// streams, as few of it as bring most; the conditions of the rules that put the most work where the plan is bound; and last,
/// one write per turn.
pub fn next_step(plan: &CheckedPlan) -> Option<Alternative> {
    let operators = plan.source().operators.len();
    if operators > BUDGET_OPERATORS_MAX {
        return None;
    }
    let is_large = operators > OPERATORS_MAX;
    let machines_max = plan.outcome().machines_max;
    // A machine or two that are left over do not mean that more would be.
    let is_used_up = plan.after().machines * 10 >= u64::from(machines_max) * 9;
    let tried = changes(plan.source(), plan.goal(), machines_max).into_iter().filter(|change| match change {
        Change::Machines { .. } => is_used_up,
        Change::FlushTurn | Change::AnyLatency => true,
        // All that can be stated is tried together.
        Change::Routed { .. } | Change::Balanced { .. } | Change::Unordered { .. } | Change::Together { .. } => false,
        Change::Colocate { .. } | Change::Without { .. } | Change::Prove => false,
    });
    let (last, first): (Vec<_>, Vec<_>) = tried.partition(|change| *change == Change::FlushTurn);
    let mut found = gains(plan, first);
    if !is_large {
        add(&mut found, statements_that_gain(plan));
    }
    if found.is_empty() && !is_large {
        found = gains(plan, conditions_at_the_bottleneck(plan));
    }
    if found.is_empty() {
        found = gains(plan, last);
    }
    found.into_iter().next()
}

/// The conditions that the rule behind the costliest work at the bottleneck needs.
fn conditions_at_the_bottleneck(plan: &CheckedPlan) -> Vec<Change> {
    let costliest = costliest(plan, &CostedProgram::plan(plan));
    let rule = costliest.as_ref().map(|it| it.rule.as_str());
    let needed = rules().iter().find(|known| Some(known.name) == rule).map_or(&[][..], |rule| rule.conditions);
    let is_needed = |change: &Change| {
        names_something(change) && matches!(change, Change::Without { condition } if needed.contains(condition))
    };
    laws().into_iter().filter(is_needed).collect()
}

/// The changes that gain something, best first. One with which nothing can be planned is left out. Gains are those of
/// throughput, so there are none where the goal is another.
fn gains(plan: &CheckedPlan, changes: Vec<Change>) -> Vec<Alternative> {
    if plan.goal().objective != Objective::Throughput {
        return Vec::new();
    }
    let Options { target, profile, .. } = plan.options();
    let per_s = plan.after().throughput_per_s;
    let tried = parallel::each(&changes, |change| {
        alternative(plan.source(), profile, target, plan.goal(), (change.clone(), per_s))
    });
    best_first(tried.into_iter().flatten().filter(|found| found.gain >= GAIN_MIN))
}

/// The best plan with a machine less; none where the program needs all of them as it is written.
pub fn runner_up(plan: &CheckedPlan) -> Option<CheckedPlan> {
    let fewer = u32::try_from(plan.after().machines.saturating_sub(1)).ok()?;
    let is_possible = u64::from(fewer) >= plan.before().machines;
    if is_possible { plan.request().plan_within(Some(fewer)).ok() } else { None }
}
