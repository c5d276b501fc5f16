//! A violation of refinement, with a run of the plan and one of the source.

use super::source_states::{NextStates, SourceStates};
use super::trace_recorder::{Segment, TraceRecorder};
use super::witness::RunStep;
use crate::{EvalContext, Event, InterpretError, Machine, Step};
use std::collections::BTreeSet;

/// The kind of a violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ViolationKind {
    /// The plan shows an output that the source cannot show after this trace.
    Impossible(Event),
    /// The plan is quiet, and the source still has an output to show.
    Withheld,
}

/// A shortest run of the plan that violates refinement, beside a source run with the same trace.
#[derive(Clone, Debug)]
pub struct Violation {
    /// The kind of violation.
    pub flaw: ViolationKind,
    /// The trace that both runs have in common.
    pub trace: Vec<String>,
    /// The output that the source cannot show; none if the plan is quiet too early.
    pub shown: Option<String>,
    /// The outputs that the source allows after the same trace.
    pub source_may_show: Vec<String>,
    /// The run of the plan: a segment for each event of the trace, and one for the violation.
    pub plan: Vec<Segment>,
    /// The run of the source, with as many segments: the last one ends with an output that the source allows, or with
    /// none.
    pub source: Vec<Segment>,
    /// The steps of the source run, to replay it.
    pub run: Vec<RunStep>,
}

/// Describes the violation at the end of these steps.
pub(super) fn violation(
    plan: &Machine,
    source_states: &mut SourceStates,
    steps: &[Step],
    context: &mut EvalContext,
) -> Result<Violation, InterpretError> {
    let mut recorder = TraceRecorder::new(plan, context)?;
    // The lengths of the trace at which the source must be quiet.
    let mut pauses = BTreeSet::new();
    for step in steps {
        if plan.has_settled_losses(&recorder.state, context) {
            pauses.insert(recorder.trace.len());
        }
        recorder.step(step, context)?;
    }
    let mut events = std::mem::take(&mut recorder.trace);
    let NextStates::To(mut set) = source_states.start(context)? else { return Err(too_many_states()) };
    let mut followed = 0;
    // The events that the source can follow, with `None` for each pause.
    let mut observations = Vec::new();
    while let Some(event) = events.get(followed) {
        if pauses.contains(&followed) {
            let NextStates::To(quiet) = source_states.after_quiet(set, context)? else { return Err(too_many_states()) };
            set = quiet;
            observations.push(None);
        }
        match source_states.follow(set, event, context)? {
            NextStates::To(next) => set = next,
            NextStates::None => break,
            NextStates::TooMany => return Err(too_many_states()),
        }
        observations.push(Some(event.clone()));
        followed += 1;
    }
    let (flaw, plan) = match events.get(followed) {
        Some(event) => {
            // Later events of the same step are left out.
            recorder.segments.truncate(followed + 1);
            (ViolationKind::Impossible(event.clone()), recorder.finish_at_violation(Some(event), context))
        }
        None => (ViolationKind::Withheld, recorder.finish(None, context)),
    };
    events.truncate(followed);
    let source = source_states.machine();
    let mut may_show = BTreeSet::new();
    for state in source_states.states_of(set) {
        may_show.extend(source.showable(state, context)?.iter().map(|event| event.line(&context.store)));
    }
    let witness = source_states.witness(&observations, &flaw, context)?;
    let mut recorder = TraceRecorder::new(source, context)?;
    for act in &witness.run_steps {
        match act {
            RunStep::Own(step) => recorder.step(step, context)?,
            RunStep::Seen(event @ Event::Out { port, element }) => {
                if let Some(state) = source.observed(&recorder.state, port, *element, context)? {
                    recorder.state = state;
                }
                recorder.show(event.clone(), context);
            }
            RunStep::Seen(event) => {
                source_states.external_step(event).iter().try_for_each(|step| recorder.step(step, context))?
            }
        }
    }
    let line = |event: &Event| event.line(&context.store);
    Ok(Violation {
        trace: events.iter().map(line).collect(),
        shown: match &flaw {
            ViolationKind::Impossible(event) => Some(line(event)),
            ViolationKind::Withheld => None,
        },
        flaw,
        source_may_show: may_show.into_iter().collect(),
        plan,
        source: recorder.finish(witness.next.as_ref(), context),
        run: witness.run_steps,
    })
}

fn too_many_states() -> InterpretError {
    InterpretError::new("the source has too many states to find its closest run")
}
