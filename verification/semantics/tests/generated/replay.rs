//! Checks the explanation that the refinement check gives for a violation.

use suki_ir::Program;
use suki_meaning::refine::{RunStep, Segment, Violation, ViolationKind};
use suki_meaning::{Bounds, EvalContext, Event, Machine, Outputs, State, Step};

/// Replays the source run of a violation: its steps must be possible, and show the same trace and the reported output.
pub fn check_source_run(
    violation: &Violation,
    source: &Program,
    bounds: &Bounds,
    context: &mut EvalContext,
) -> Result<(), String> {
    let machine = Machine::new(source, bounds.clone(), Outputs::Later, context).expect("it has been run");
    let machine = machine.with_all_interleavings();
    let (mut state, _) = machine.start(context).expect("it has been run");
    let mut trace = Vec::new();
    for act in &violation.run {
        let possible = machine.steps(&state, context);
        match act {
            RunStep::Seen(event @ Event::Out { port, element }) => {
                let seen = machine.observed(&state, port, *element, context).expect("no lattice fails");
                state = seen.ok_or(format!("nobody can see {} here", event.line(&context.store)))?;
                trace.push(event.line(&context.store));
            }
            _ => {
                let after =
                    possible.iter().map(|step| (step, machine.after(&state, step, context).expect("it can be done")));
                let fits = |(step, (_, events)): &(&Step, (State, Vec<Event>))| match act {
                    RunStep::Own(own) => own == *step && events.is_empty(),
                    RunStep::Seen(event) => events == std::slice::from_ref(event),
                };
                let found = after.into_iter().find(fits);
                let (_, (next, events)) = found.ok_or(format!("{act:?} is none of {possible:?}"))?;
                state = next;
                trace.extend(events.iter().map(|event| event.line(&context.store)));
            }
        }
    }
    let seen = |moments: &[Segment]| -> Vec<String> {
        moments.iter().filter_map(|moment| moment.seen.as_ref()).map(|line| line.what.clone()).collect()
    };
    let next = violation.source.last().and_then(|moment| moment.seen.as_ref());
    let shown: Vec<String> = violation.trace.iter().cloned().chain(violation.shown.clone()).collect();
    let showable = machine.showable(&state, context).expect("no lattice fails");
    let showable: Vec<String> = showable.iter().map(|event| event.line(&context.store)).collect();
    let ends = match next {
        Some(next) => showable.contains(&next.what) && Some(&next.what) != violation.shown.as_ref(),
        None => violation.flaw != ViolationKind::Withheld && machine.is_quiet(&state, context),
    };
    match () {
        () if trace != violation.trace => Err(format!("the source shows {trace:?}")),
        () if !seen(&violation.source).starts_with(&trace) => {
            Err(String::from("the source's moments show something else"))
        }
        () if seen(&violation.plan) != shown => Err(String::from("the plan's moments show something else")),
        () if !ends => Err(format!("the source does not end with {next:?}")),
        () => Ok(()),
    }
}
