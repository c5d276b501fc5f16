//! The model check of the workload's `linearizable` and `invariant` clauses.
//!
//! The interpreter explores the source, and the closure server judges each history with the checks that the simulator uses.

use super::closures::Compiled;
use super::server::Server;
use serde::Serialize;
use suki_ir::{Clause, Program};
use suki_meaning::{
    Bounds, Counterexample, EvalContext, Event, InterpretError, Outputs, Store, Value, check_histories,
};

/// The most sets of requests. Beyond it, further requests have only one variant.
const SETS_MAX: usize = 16;

/// The result of the check; tools rely on its fields.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Clauses {
    /// The kinds of clauses that the workload has: `linearizable`, `invariant` or both.
    pub checked: Vec<&'static str>,
    /// `proven`: every state within the bounds was explored; `sampled`: some were; `violated`; `skipped`.
    pub verdict: &'static str,
    /// The number of request sets that were explored.
    pub sets: usize,
    /// The number of requests in each set.
    pub requests: u32,
    /// The explored pairs of a state and a history.
    pub states: usize,
    /// The distinct histories that end with an output other than a redirect.
    pub histories: usize,
    /// The reason why the check was skipped.
    pub skipped: Option<String>,
    /// The violation and the run that leads to it, as text.
    pub violation: Option<String>,
    /// The violation, for a diagram.
    #[serde(skip)]
    pub counterexample: Option<Counterexample>,
}

impl Clauses {
    /// Marks the check as skipped.
    pub fn skip(self, why: impl Into<String>) -> Self {
        Clauses { verdict: "skipped", skipped: Some(why.into()), ..self }
    }
}

/// Explores up to `states_max` states of the source. It replaces the inputs of `bounds` by as many requests that conflict.
pub fn check(source: &Server, bounds: &Bounds, states_max: usize) -> Result<Clauses, InterpretError> {
    let (program, closures) = (&source.program, &mut Compiled::of(source));
    let has = |is: fn(&Clause) -> bool| program.clauses().any(is);
    let has_invariant = has(|clause| matches!(clause, Clause::Invariant { .. }));
    let kinds = [("linearizable", has(|it| matches!(it, Clause::Linearizable { .. }))), ("invariant", has_invariant)];
    let checked: Vec<_> = kinds.into_iter().filter_map(|(name, is_there)| is_there.then_some(name)).collect();
    let found = Clauses { checked, requests: bounds.inputs.len() as u32, ..Clauses::default() };
    if found.checked.is_empty() {
        return Ok(found.skip("the workload has no `linearizable` or `invariant` clause"));
    }
    if found.requests == 0 {
        return Ok(found.skip("there are no requests"));
    }
    let sets = request_sets(&source.call("workload variants", &[Value::number(found.requests.into())])?);
    let mut cases = Vec::new();
    for seeds in &sets {
        let inputs = (0..).zip(seeds).map(|(i, seed)| Ok(vec![source.request(i, *seed)?]));
        cases.push(Bounds { inputs: inputs.collect::<Result<_, InterpretError>>()?, ..bounds.clone() });
    }
    let mut histories = 0;
    let mut specification = |set: usize, history: &[Event], store: &Store| -> Result<_, InterpretError> {
        histories += usize::from(ends_with_reply(program, history));
        let events = history.iter().filter_map(|event| encoded(event, &sets[set], source, store));
        Ok(match source.call("workload history", &events.collect::<Vec<_>>())? {
            Value::Text(why) => Some(why),
            _ => None,
        })
    };
    let outputs = if has_invariant { Outputs::Later } else { Outputs::AtOnce };
    let context = &mut EvalContext::new(closures);
    let check = match check_histories(program, &cases, outputs, states_max, &mut specification, context) {
        Err(error) if error.needs_compiled_code() => return Ok(found.skip(error.to_string())),
        other => other?,
    };
    let found = Clauses { sets: sets.len(), states: check.states, histories, ..found };
    Ok(match check.counterexample {
        Some(it) => Clauses { verdict: "violated", violation: Some(it.to_string()), counterexample: Some(it), ..found },
        None if histories == 0 => found.skip("no explored run has a reply; raise --beats or --states"),
        None => Clauses { verdict: if check.is_complete { "proven" } else { "sampled" }, ..found },
    })
}

/// Returns whether the source sends a reply under one of the `cases`, within `states_max` states.
pub fn has_reply(source: &Server, cases: &[Bounds], states_max: usize) -> Result<bool, InterpretError> {
    let (program, closures) = (&source.program, &mut Compiled::of(source));
    let mut stops = |_: usize, history: &[Event], _: &Store| Ok(ends_with_reply(program, history).then(String::new));
    let check =
        check_histories(program, cases, Outputs::AtOnce, states_max, &mut stops, &mut EvalContext::new(closures))?;
    Ok(check.counterexample.is_some())
}

/// Returns whether the last event of a history is an output other than a redirect.
fn ends_with_reply(program: &Program, history: &[Event]) -> bool {
    let Some(Event::Out { port, .. }) = history.last() else { return false };
    !program.clauses().any(|it| matches!(it, Clause::Redirect { port: of, .. } if of == port))
}

/// Combines the variants of each request. A set has a seed for each request.
fn request_sets(variants: &Value) -> Vec<Vec<u64>> {
    variants.items().iter().fold(vec![Vec::new()], |sets, seeds| {
        let seeds = seeds.items().iter().filter_map(Value::as_number).take(SETS_MAX / sets.len());
        sets.iter().flat_map(|set| seeds.clone().map(|seed| [set.as_slice(), &[seed]].concat())).collect()
    })
}

/// Encodes an input or an output for the closure server.
fn encoded(event: &Event, seeds: &[u64], source: &Server, store: &Store) -> Option<Value> {
    let items = match event {
        Event::In { client, .. } => vec![Value::number((*client).into()), Value::number(seeds[*client as usize])],
        Event::Out { port, element } => {
            let channel = source.output(port)?;
            let client = store.as_number(store.component(*element, 0));
            vec![Value::number(client), Value::number(channel), store.value(store.component(*element, 1))]
        }
        Event::Crash { .. } | Event::Restart { .. } => return None,
    };
    Some(Value::Sequence(items))
}
