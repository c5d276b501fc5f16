//! Searches for a shortest source run with the same trace as the plan.

use super::ViolationKind;
use super::source_states::SourceStates;
use crate::{EvalContext, Event, InterpretError, Step};
use rustc_hash::FxHashSet;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// A part of a source run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunStep {
    /// An internal step.
    Own(Step),
    /// An observable event; inputs and faults are steps too.
    Seen(Event),
}

/// A source run up to a violation of the plan.
pub(super) struct Witness {
    pub run_steps: Vec<RunStep>,
    /// The event that may be observed next and explains the violation best.
    pub next: Option<Event>,
}

/// How well the end of a source run explains the violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// It allows another output in place of the wrong one, or has an output where the plan has none.
    Contrast,
    /// It is quiet, and the plan is not.
    Rest,
    /// It has the same trace.
    Any,
}

/// A source state after a number of events, and its predecessor.
struct Node {
    state: u32,
    seen: usize,
    from: Option<usize>,
}

impl SourceStates<'_, '_> {
    /// Returns the run with the fewest steps, each as late as possible, among those that explain the violation best.
    /// The run is quiet where `trace` has no event.
    pub fn witness(
        &mut self,
        trace: &[Option<Event>],
        flaw: &ViolationKind,
        context: &mut EvalContext,
    ) -> Result<Witness, InterpretError> {
        let mut nodes = vec![Node { state: self.first(context)?, seen: 0, from: None }];
        let mut open = BinaryHeap::from([Reverse(((0, 0), 0))]);
        let mut done: FxHashSet<(u32, usize)> = FxHashSet::default();
        let mut best = (Fit::Any, 0, None);
        while let Some(Reverse(((steps, early), at))) = open.pop() {
            let Node { state, seen, .. } = nodes[at];
            if !done.insert((state, seen)) {
                continue;
            }
            let mut reached = Vec::new();
            if let Some(event) = trace.get(seen) {
                let next = match event {
                    Some(event) => self.after(state, event, context)?,
                    None => self.is_quiet(state, context).then_some(state),
                };
                reached.extend(next.map(|next| (next, seen + 1, (steps, early))));
            } else {
                let (fit, next) = self.fit(state, flaw, context)?;
                if nodes[best.1].seen < seen || fit < best.0 {
                    best = (fit, at, next);
                }
                if fit == Fit::Contrast {
                    break;
                }
            }
            let later = (steps + 1, early + trace.len() - seen);
            reached.extend(self.successors(state, context)?.iter().map(|next| (*next, seen, later)));
            for (state, seen, cost) in reached.into_iter().filter(|(state, seen, _)| !done.contains(&(*state, *seen))) {
                open.push(Reverse((cost, nodes.len())));
                nodes.push(Node { state, seen, from: Some(at) });
            }
        }
        Ok(Witness { run_steps: self.path(&nodes, best.1, trace, context)?, next: best.2 })
    }

    /// Rates the end of a run; returns the event that may be observed next.
    fn fit(
        &self,
        state: u32,
        flaw: &ViolationKind,
        context: &mut EvalContext,
    ) -> Result<(Fit, Option<Event>), InterpretError> {
        let (machine, state) = (self.machine(), self.state(state));
        let mut showable = machine.showable(state, context)?;
        let is_quiet = machine.is_quiet(state, context);
        Ok(match flaw {
            ViolationKind::Withheld if is_quiet && !showable.is_empty() => {
                (Fit::Contrast, Some(showable.swap_remove(0)))
            }
            ViolationKind::Withheld => (Fit::Any, None),
            ViolationKind::Impossible(shown) => {
                match showable.into_iter().find(|other| is_beside(other, shown, context)) {
                    Some(other) => (Fit::Contrast, Some(other)),
                    None if is_quiet => (Fit::Rest, None),
                    None => (Fit::Any, None),
                }
            }
        })
    }

    /// The path to a node.
    fn path(
        &self,
        nodes: &[Node],
        end: usize,
        trace: &[Option<Event>],
        context: &mut EvalContext,
    ) -> Result<Vec<RunStep>, InterpretError> {
        let (mut run_steps, mut at) = (Vec::new(), end);
        while let Some(before) = nodes[at].from {
            let (from, to) = (&nodes[before], &nodes[at]);
            if from.seen < to.seen {
                run_steps.extend(trace[from.seen].clone().map(RunStep::Seen));
            } else {
                let state = self.state(from.state);
                for step in self.own_steps(state, context) {
                    if self.machine().after(state, &step, context)?.0 == *self.state(to.state) {
                        run_steps.push(RunStep::Own(step));
                        break;
                    }
                }
            }
            at = before;
        }
        run_steps.reverse();
        Ok(run_steps)
    }
}

/// Whether both events are outputs of one port to one client.
pub(super) fn is_beside(event: &Event, other: &Event, context: &EvalContext) -> bool {
    match (event, other) {
        (Event::Out { port, element }, Event::Out { port: other_port, element: other }) => {
            let client = |element| context.store.component(element, 0);
            port == other_port && client(*element) == client(*other)
        }
        _ => false,
    }
}
