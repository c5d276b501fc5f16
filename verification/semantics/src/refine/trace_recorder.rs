//! Records a run as text, divided into segments at observable events. So two runs with the same trace can be shown side
//! by side.

use crate::machine::StepEvent;
use crate::{EvalContext, Event, InterpretError, Machine, State, Step, ValueId};

/// One step of a run: who acts, on whom.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The acting instance, or `client 0`.
    pub from: String,
    /// The instance that it reaches; the same one for a local step.
    pub to: String,
    /// A description.
    pub what: String,
}

impl Line {
    /// Names the instance, or the sender and the receiver.
    pub(crate) fn path(&self) -> String {
        if self.from == self.to { self.from.clone() } else { format!("{} -> {}", self.from, self.to) }
    }
}

/// A part of a run up to an observable event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Segment {
    /// Internal steps before the event.
    pub before: Vec<Line>,
    /// The event; none at the end of a run.
    pub seen: Option<Line>,
}

/// An output that was sent and not observed yet.
struct PendingOutput {
    port: String,
    element: ValueId,
    /// The sender.
    from: String,
    /// Number of lines recorded before it.
    lines: usize,
}

/// Records a run of a machine while its steps are repeated.
pub(crate) struct TraceRecorder<'m, 'p> {
    machine: &'m Machine<'p>,
    pub state: State,
    pub segments: Vec<Segment>,
    /// Internal steps since the last event.
    before: Vec<Line>,
    /// Lines that earlier segments have taken from `before`.
    lines_taken: usize,
    /// Outputs that were sent and not observed yet.
    pending: Vec<PendingOutput>,
    /// The observable events.
    pub trace: Vec<Event>,
}

impl<'m, 'p> TraceRecorder<'m, 'p> {
    pub fn new(machine: &'m Machine<'p>, context: &mut EvalContext) -> Result<Self, InterpretError> {
        let mut events = Vec::new();
        let state = machine.log_step(None, &mut events, context)?;
        Ok(TraceRecorder { state, ..Self::of_events(machine, events, context) })
    }

    /// Records a run that has ended. It has no state from which to take further steps.
    pub(crate) fn of_events(machine: &'m Machine<'p>, events: Vec<StepEvent>, context: &EvalContext) -> Self {
        let (state, (segments, before, pending, trace)) = (State(Box::default()), Default::default());
        let mut recorder = TraceRecorder { machine, state, segments, before, lines_taken: 0, pending, trace };
        recorder.record(events, context);
        recorder
    }

    pub fn step(&mut self, step: &Step, context: &mut EvalContext) -> Result<(), InterpretError> {
        let (mut events, passed) = (Vec::new(), self.machine.passed_over(&self.state, step, &context.store));
        self.state = self.machine.log_step(Some((&self.state, step)), &mut events, context)?;
        if let Some(passed) = passed
            && matches!(events.first(), Some(StepEvent::Take { .. }))
        {
            let line = self.machine.line(&events.remove(0), context);
            self.before.extend(line.map(|line| Line { what: line.what + &passed, ..line }));
        }
        self.record(events, context);
        Ok(())
    }

    fn record(&mut self, events: Vec<StepEvent>, context: &EvalContext) {
        for event in events {
            self.before.extend(self.machine.line(&event, context));
            match event {
                StepEvent::Output { id, from, element } => {
                    let ((port, from), lines) =
                        (self.machine.output_name(id, from), self.lines_taken + self.before.len());
                    self.pending.push(PendingOutput { port: port.to_string(), element, from, lines });
                }
                StepEvent::Observed(event) => self.show(event, context),
                StepEvent::Take { .. }
                | StepEvent::Decided { .. }
                | StepEvent::Ignored
                | StepEvent::Lose { .. }
                | StepEvent::Tick { .. }
                | StepEvent::TimerFired { .. } => {}
            }
        }
    }

    /// Records an observable event.
    pub fn show(&mut self, event: Event, context: &EvalContext) {
        let segment = self.segment(Some(&event), context);
        self.segments.push(segment);
        self.trace.push(event);
    }

    /// Ends the run with the next possible event, or with none.
    pub fn finish(mut self, next: Option<&Event>, context: &EvalContext) -> Vec<Segment> {
        let last = self.segment(next, context);
        self.segments.push(last);
        self.finish_at_violation(next, context)
    }

    /// Ends the run at its last event, which is shown in full.
    pub(crate) fn finish_at_violation(mut self, last: Option<&Event>, context: &EvalContext) -> Vec<Segment> {
        let seen = self.segments.last_mut().and_then(|segment| segment.seen.as_mut());
        seen.zip(last).into_iter().for_each(|(line, event)| line.what = event.line(&context.store));
        self.segments
    }

    /// Takes the lines up to an event.
    fn segment(&mut self, event: Option<&Event>, context: &EvalContext) -> Segment {
        let Some(event) = event else { return Segment { before: std::mem::take(&mut self.before), seen: None } };
        let mut later = Vec::new();
        let (from, to) = match event {
            Event::In { client, .. } => (format!("client {client}"), None),
            Event::Crash { location, member } | Event::Restart { location, member } => {
                (self.machine.member_name(location, *member), None)
            }
            Event::Out { port, element } => {
                let client = |element| context.store.component(element, 0);
                let to = format!("client {}", context.store.as_number(client(*element)));
                let same = self.pending.iter().position(|pending| pending.port == *port && pending.element == *element);
                // The observed value of a lattice may be a join of several outputs.
                let is_part =
                    |pending: &PendingOutput| pending.port == *port && client(pending.element) == client(*element);
                match same.or_else(|| self.pending.iter().rposition(is_part)) {
                    Some(at) => {
                        let PendingOutput { from, lines, .. } = self.pending.remove(at);
                        // Steps after the output was sent belong to the next segment.
                        later = self.before.split_off(lines.saturating_sub(self.lines_taken).min(self.before.len()));
                        (from, Some(to))
                    }
                    None => (to, None),
                }
            }
        };
        let before = std::mem::replace(&mut self.before, later);
        self.lines_taken += before.len();
        let seen = Line { to: to.unwrap_or_else(|| from.clone()), from, what: event.short_line(&context.store) };
        Segment { before, seen: Some(seen) }
    }
}
