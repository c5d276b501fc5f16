//! The refinement check under several sets of requests.
//!
//! A wrong plan often needs requests to different inputs that concern the same key, and the first requests of a workload are seldom such.

use super::closures::Compiled;
use super::server::Server;
use std::collections::{BTreeMap, BTreeSet};
use suki_meaning::{Bounds, Budget, Choices, EvalContext, InterpretError, Seeded, Value, Verdict, refines};

/// The seeds from which the candidates for a request are drawn. The first ones draw only small numbers, so that keys are shared.
const SEEDS: u64 = 128;
/// The most candidates of one request for each input.
const CANDIDATES_MAX: usize = 4;
/// The most sets of requests.
const SETS_MAX: usize = 32;

/// For each client, its one request with the input that it goes to.
type Requests = Vec<Vec<(String, Value)>>;

/// Checks that the plan refines the source under `bounds`, and then with other requests until `states_max` states are spent.
///
/// Returns the verdict, and the bounds of each request set that it covers. A further set counts only if it is explored completely.
pub fn check(
    mut compiled: Compiled,
    bounds: &Bounds,
    states_max: usize,
) -> Result<(Verdict, Vec<Bounds>), InterpretError> {
    let (source, plan, closures) = (&compiled.source.program, &compiled.plan.program, &mut compiled);
    let budget = Budget { pairs_max: states_max, schedules: 0, ..Budget::default() };
    let first = refines(source, plan, bounds, &budget, &mut EvalContext::new(closures))?;
    let Verdict::Proven { pairs: mut spent } = first else { return Ok((first, vec![bounds.clone()])) };
    let sets = other_sets(&bounds.inputs, closures.source)?;
    let (context, mut covered) = (&mut EvalContext::new(closures), vec![bounds.clone()]);
    for inputs in sets {
        let left = budget.pairs_max.saturating_sub(spent);
        let budget = Budget { pairs_max: left, source_states_max: left, ..budget };
        let bounds = Bounds { inputs, ..bounds.clone() };
        match refines(source, plan, &bounds, &budget, context)? {
            Verdict::Proven { pairs } => spent += pairs,
            Verdict::Sampled { .. } => break,
            violated @ Verdict::Violated(_) => return Ok((violated, [covered, vec![bounds]].concat())),
        }
        covered.push(bounds);
    }
    Ok((Verdict::Proven { pairs: spent }, covered))
}

/// Draws distinct sets of as many requests as `first` has. Each set uses as many inputs as possible.
fn other_sets(first: &Requests, source: &Server) -> Result<Vec<Requests>, InterpretError> {
    let mut candidates = vec![BTreeMap::<String, Vec<Value>>::new(); first.len()];
    for (i, by_input) in (0..).zip(&mut candidates) {
        for seed in 1..=SEEDS {
            let (input, element) = source.request(i, seed)?;
            let known = by_input.entry(input).or_default();
            if known.len() < CANDIDATES_MAX && !known.contains(&element) {
                known.push(element);
            }
        }
    }
    let inputs = candidates.iter().map(BTreeMap::len).max().unwrap_or(0).min(first.len());
    let (mut sets, mut random) = (vec![first.clone()], Seeded::new(1));
    for _ in 0..SETS_MAX * SETS_MAX {
        let request = |by_input: &BTreeMap<String, Vec<Value>>| {
            let (input, elements) = by_input.iter().nth(random.choose(by_input.len()))?;
            Some(vec![(input.clone(), elements[random.choose(elements.len())].clone())])
        };
        let set: Requests = candidates.iter().filter_map(request).collect();
        let used: BTreeSet<&String> = set.iter().flatten().map(|(input, _)| input).collect();
        if used.len() >= inputs && sets.len() < SETS_MAX && !sets.contains(&set) {
            sets.push(set);
        }
    }
    Ok(sets.split_off(1))
}
