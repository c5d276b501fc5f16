//! Finds the run in which a closure panics.

use super::TraceRecorder;
use crate::machine::StepEvent;
use crate::{EvalContext, InterpretError, Machine, Step};
use rustc_hash::FxHashSet;

/// Attaches the run that consists of `events` to a panic.
pub(crate) fn with_events(
    error: InterpretError,
    machine: &Machine,
    events: Vec<StepEvent>,
    context: &EvalContext,
) -> InterpretError {
    let mut lines = Vec::new();
    for segment in TraceRecorder::of_events(machine, events, context).finish(None, context) {
        lines.extend(segment.before.iter().map(|line| format!("  {}  {}", line.path(), line.what)));
        lines.extend(segment.seen.map(|line| line.what));
    }
    error.with_run(lines)
}

/// Attaches a run to the panic in the last of its `steps`.
pub(crate) fn with_steps(
    error: InterpretError,
    machine: &Machine,
    steps: &[Step],
    context: &mut EvalContext,
) -> InterpretError {
    let mut events = Vec::new();
    let mut reached = machine.log_step(None, &mut events, context);
    for step in steps {
        reached = reached.and_then(|state| machine.log_step(Some((&state, step)), &mut events, context));
    }
    with_events(error, machine, events, context)
}

/// Searches up to `states_max` states breadth first, and returns the first panic with its run.
pub(super) fn shortest(machine: &Machine, states_max: usize, context: &mut EvalContext) -> Option<InterpretError> {
    let first = match machine.start(context) {
        Ok((state, _)) => state,
        Err(error) => return Some(with_steps(error, machine, &[], context)),
    };
    let (mut seen, mut nodes) = (FxHashSet::default(), vec![(first, None)]);
    for at in 0..states_max {
        let state = nodes.get(at)?.0.clone();
        for step in machine.steps(&state, context) {
            match machine.after(&state, &step, context) {
                Ok((next, _)) => nodes.extend(seen.insert(next.clone()).then_some((next, Some((at, step))))),
                Err(error) => {
                    let path = std::iter::successors(Some((at, step)), |(at, _)| nodes[*at].1.clone());
                    let mut steps: Vec<Step> = path.map(|(_, step)| step).collect();
                    steps.reverse();
                    return Some(with_steps(error, machine, &steps, context));
                }
            }
        }
    }
    None
}
