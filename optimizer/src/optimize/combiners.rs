//! Plans with partial aggregation.
//!
//! A combiner lowers the rates of all streams behind it, but the search prices each stream at one rate. So the program is planned
//! once as written and once with combiners, and the better plan wins.

use super::{Check, Failure, Purpose, RefusedCandidate};
use crate::goal::{Goal, Objective};
use crate::limits::{MACHINE_GAIN_MIN, MACHINES_DEFAULT};
use crate::outcome::Outcome;
use crate::stop::Stop;
use suki_cost_model::{Assumption, Estimate, Profile, Rates, Target, estimate, rates};
use suki_ir::{Kind, OperatorId, Program};
use suki_rewrites::combiner::{self, Combiner, PartialRates, RATE_MIN, Scope};

/// The assumed number of distinct keys in a full batch.
const KEYS_PER_BATCH: f64 = 1_000.0;
/// The steps per unit in which rates are stated.
const RATE_STEPS: f64 = 10_000.0;

/// A plan with the better candidates that were refused.
pub(crate) type Found = Result<(Outcome, Vec<RefusedCandidate>), Failure>;

/// Returns the best plan that `search` finds for `program`, with or without combiners.
pub(super) fn search_with_combiners(
    (program, profile, target): (&Program, &Profile, &Target),
    (goal, purpose): (&Goal, Purpose<'_>),
    check: &mut Check<'_>,
    search: &dyn Fn(&Program, &mut Check<'_>) -> Found,
) -> Found {
    best_of(search(program, check), goal, check, || candidates((program, profile, target), (goal, purpose), search))
}

/// Returns the best plan that `check` accepts, among `best` and the unchecked plans that `candidates` computes.
pub(super) fn best_of(
    mut best: Found,
    goal: &Goal,
    check: &mut Check<'_>,
    candidates: impl FnOnce() -> Vec<Outcome>,
) -> Found {
    if !matches!(best, Ok(_) | Err(Failure::Unmet(_))) {
        return best;
    }
    for mut candidate in candidates() {
        if best.as_ref().is_ok_and(|(best, _)| rank(&best.after, goal) <= rank(&candidate.after, goal)) {
            best.iter_mut().for_each(|(best, _)| cover(best, &candidate));
            continue;
        }
        match (check(&mut candidate), &mut best) {
            (Ok(()), Ok((best, _))) => {
                cover(&mut candidate, best);
                *best = candidate;
            }
            (Ok(()), Err(_)) => best = Ok((candidate, Vec::new())),
            (Err(objections), Ok((best, refused))) => {
                refused.push(RefusedCandidate::of(&candidate, &objections));
                // The plan that is returned must be the last one that `check` has seen.
                check(best).map_err(super::as_written_is_refused)?;
            }
            (Err(_), Err(_)) => {}
        }
    }
    best
}

/// Gives `winner` the bound of `loser`, a plan from another e-graph, if that plan exceeds the winner's own bound.
fn cover(winner: &mut Outcome, loser: &Outcome) {
    let extraction = &mut winner.extraction;
    if loser.after.throughput_per_s <= extraction.bound_throughput_per_s {
        return;
    }
    extraction.bound_throughput_per_s = loser.extraction.bound_throughput_per_s;
    if winner.objective == Objective::Throughput {
        extraction.bound = extraction.bound_throughput_per_s;
        extraction.gap = 1.0 - winner.after.throughput_per_s / extraction.bound;
        extraction.stop = Stop::MachinesSpared;
    }
}

/// Plans the program with all combiners, and with those of unkeyed aggregates only: keyed ones can often be partitioned instead.
/// Each choice is also tried with its combiners at the senders.
fn candidates(
    (program, profile, target): (&Program, &Profile, &Target),
    (goal, purpose): (&Goal, Purpose<'_>),
    search: &dyn Fn(&Program, &mut Check<'_>) -> Found,
) -> Vec<Outcome> {
    let mut reduced = program.operators.iter().filter_map(|operator| match operator.op.kind() {
        Kind::Aggregate => operator.inputs.first(),
        Kind::Keyed if operator.inputs.len() > 1 && !operator.op.closures().is_empty() => operator.inputs.last(),
        _ => None,
    });
    if reduced.clone().next().is_none() {
        return Vec::new();
    }
    let streams = suki_ir::infer(program).0;
    let rates = rates(program, &streams, profile);
    let is_busy = |id: OperatorId| rates.of(id).total >= RATE_MIN;
    if !reduced.any(|id| is_busy(*id)) {
        return Vec::new();
    }
    // The merges that compiled programs can use are also those that overflow only where the source does.
    let keeps_closures = goal.keeps_closures || goal.checks_overflow;
    let scope = |with_keys| Scope { keeps_closures, with_keys, is_busy: &is_busy };
    let find = |with_keys| combiner::find_with(program, &streams, scope(with_keys), purpose.conditions());
    let mut choices = vec![find(true)];
    if choices[0].is_empty() {
        return Vec::new();
    }
    choices.insert(0, find(false));
    choices.dedup();
    let early = choices.iter().map(|combiners| combiner::at_senders(program, &streams, scope(true), combiners));
    let early: Vec<_> = early.filter(|combiners| !choices.contains(combiners)).collect();
    choices.extend(early);
    let before = estimate(program, &streams, profile, target, goal.flush);
    let partial_rates = |combiner: &Combiner| partial_rates(combiner, &rates, &before, target);
    let plan = |combiners: &Vec<Combiner>| {
        let rewritten = combiner::insert(program, &streams, combiners, &partial_rates)?;
        let (mut outcome, _) = search(&rewritten.program, &mut |_| Ok(())).ok()?;
        let is_used = match purpose.is_hypothetical() {
            true => outcome.after.throughput_per_s > outcome.before.throughput_per_s,
            false => rewritten.exits.iter().any(|exit| is_sent(&outcome, *exit)),
        };
        if !is_used {
            return None;
        }
        let mut certificate = outcome.certificate.clone();
        combiner::certify(&mut certificate, program, combiners);
        outcome.slice_to(certificate);
        outcome.before = before.clone();
        outcome.assumptions.extend(rewritten.keyed.into_iter().map(|(operator, name)| Assumption {
            operator,
            sentence: format!("`{name}`: assumed to have {KEYS_PER_BATCH} distinct keys in the batch of a partition"),
        }));
        Some(outcome)
    };
    choices.iter().filter(|combiners| !combiners.is_empty()).filter_map(plan).collect()
}

/// Predicts the rates of a combiner, which ticks once in each turn of each partition.
///
/// A saturated partition handles at least as many elements in a turn as the location does in the program as written. The ratio of
/// ticks to elements therefore does not depend on the number of partitions.
fn partial_rates(combiner: &Combiner, rates: &Rates, before: &Estimate, target: &Target) -> PartialRates {
    let root = rates.of(combiner.root());
    let batch = root.hottest * before.throughput_per_s / target.link.turn.turns_per_s;
    let rate =
        |results: f64| ((root.total * results / batch * RATE_STEPS).ceil().max(1.0) / RATE_STEPS).min(root.total);
    PartialRates { elements: root.total, ticks: rate(1.0), entries: rate(KEYS_PER_BATCH) }
}

/// Returns whether the partial results of a combiner go to another process before they are merged.
fn is_sent(outcome: &Outcome, exit: OperatorId) -> bool {
    let readers = outcome.plan.consumers();
    let origins = outcome.certificate.origins.iter();
    let mut open: Vec<OperatorId> = origins.filter(|origin| origin.source == exit).map(|origin| origin.plan).collect();
    while let Some(id) = open.pop() {
        for reader in &readers[id.index()] {
            match outcome.plan.operator(*reader).op.kind() {
                Kind::Move | Kind::Hop => return true,
                Kind::Stateless | Kind::Ordered => open.push(*reader),
                _ => {}
            }
        }
    }
    false
}

/// Returns figures by which the lexicographically smaller plan is the better one.
pub(super) fn rank(plan: &Estimate, goal: &Goal) -> [f64; 2] {
    let (machines, usual) = (plan.machines as f64, f64::from(MACHINES_DEFAULT));
    let counted = if machines <= usual { machines } else { usual * (1.0 + (machines / usual).ln()) };
    let worth = plan.throughput_per_s / (1.0 + MACHINE_GAIN_MIN).powf(counted);
    match goal.objective {
        Objective::Throughput => [-worth, machines],
        Objective::Latency => [plan.latency_ns_p50, -worth],
        Objective::Machines | Objective::Price => [machines, -worth],
    }
}
