//! The random schedules of the refinement check, whose clients follow the source's workload.

use super::closures::Compiled;
use super::server::Server;
use super::{Args, STATES};
use crate::input::read;
use suki_ir::Clause;
use suki_meaning::refine::{self, Attempt, Coverage, Replayed, Reply, Workload};
use suki_meaning::{Bounds, Budget, EvalContext, InterpretError, Value};

/// The most steps of the plan in one schedule.
const STEPS_MAX: usize = 50_000;

/// Returns the channels and outputs that no schedule has used.
pub fn unused(coverage: &Coverage) -> Vec<&str> {
    coverage.channels.iter().filter(|(_, uses)| **uses == 0).map(|(name, _)| name.as_str()).collect()
}

/// Runs the schedules with the clients and crashes of `bounds`.
pub fn check(mut compiled: Compiled, bounds: &Bounds, args: &Args) -> Result<Replayed, InterpretError> {
    let Compiled { source, plan } = compiled;
    let Args { schedules, seed, states, .. } = *args;
    let budget = Budget {
        source_states_max: states.unwrap_or(0).max(STATES),
        schedules,
        steps_max: STEPS_MAX,
        seed,
        ..Budget::default()
    };
    let mut clients = Clients(source);
    let workload = read::is_driven(&source.program).then_some(&mut clients as &mut dyn Workload);
    refine::replay(&source.program, &plan.program, bounds, workload, &budget, &mut EvalContext::new(&mut compiled))
}

struct Clients<'a>(&'a Server);

fn encoded(it: &Attempt) -> Value {
    Value::Sequence([it.seed, it.i, it.acked, it.attempt, it.target.into()].map(Value::number).into())
}

impl Workload for Clients<'_> {
    fn request(&mut self, attempt: &Attempt) -> Result<((String, Value), bool), InterpretError> {
        match self.0.call("workload attempt", &[encoded(attempt)])?.items() {
            [Value::Text(port), element, Value::Bool(is_awaited)] => Ok(((port.clone(), element.clone()), *is_awaited)),
            _ => Err(InterpretError::new("closures: expected a request")),
        }
    }

    fn reply(&mut self, port: &str, element: Value, waiting: &[Attempt]) -> Option<Reply> {
        let arguments =
            [Value::number(self.0.output(port)?), element, Value::Sequence(waiting.iter().map(encoded).collect())];
        // An element that the source's clients cannot read answers nothing, and the comparison reports it.
        match self.0.call("workload reply", &arguments).ok()?.items() {
            [i] => Some(Reply::Answer(i.as_number()?)),
            [i, member] => Some(Reply::Redirect(i.as_number()?, member.as_number()? as u32)),
            _ => None,
        }
    }

    fn retries(&self) -> bool {
        self.0.program.clauses().any(|clause| matches!(clause, Clause::RetryAfter { .. }))
    }
}
