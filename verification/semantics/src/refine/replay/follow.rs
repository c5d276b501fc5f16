//! Searches for a run of the source with the observations of a run of the plan.
//!
//! The search always takes the best move, until it is stuck. It then resumes at the latest state among those with the fewest deviations
//! from the hints, counted since the last progress (limited discrepancy search: Harvey and Ginsberg, IJCAI 1995).

use super::moves::{Guide, UsedHints};
use super::pair::Pair;
use super::phase::{Observation, Phase};
use super::plan_run::ENDLESS_STEPS;
use crate::machine::StepEvent;
use crate::refine::{RunStep, panic};
use crate::unique_ids::{IdSupply, Issue};
use crate::{EvalContext, Event, InterpretError, State, Step};
use rustc_hash::FxHashSet;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::rc::Rc;
use suki_ir::View;

/// A phase, and the number of its observations that the source has repeated.
pub(super) type Position = (usize, usize);

/// A search that has found no matching run.
pub(super) struct Mismatch {
    /// Whether all runs were tried.
    pub is_exhaustive: bool,
    /// The end of the run that matches for longest.
    pub position: Position,
    pub state: State,
    pub events: Vec<StepEvent>,
    pub steps: Vec<RunStep>,
}

/// A step, and the number of offered IDs that it passes over.
type Move = (Step, usize);

struct Node {
    state: Rc<State>,
    position: Position,
    /// The steps since the last observation, if the plan is endless. They distinguish the rounds of a cycle.
    idle: usize,
    used: UsedHints,
    offered: Vec<Issue>,
    /// The previous node, and the step from there.
    from: Option<(usize, Step)>,
    /// The parts of that step, and of the observations after it.
    events: Vec<StepEvent>,
    /// The moves that have not been tried, the best one last.
    moves: Vec<Move>,
}

/// A search for one run.
pub(super) struct Follower<'a, 'p> {
    pair: &'a mut Pair<'p>,
    phases: &'a [Phase],
    guides: Vec<Guide<'a>>,
    nodes: Vec<Node>,
    seen: FxHashSet<(Rc<State>, Position, usize)>,
    /// Whether a run is abandoned as soon as it has an output that the plan lacks. Without that, a [`Mismatch`] shows this output.
    prunes: bool,
    /// The number of moves that were tried.
    pub work: usize,
}

impl<'a, 'p> Follower<'a, 'p> {
    pub fn new(pair: &'a mut Pair<'p>, phases: &'a [Phase], prunes: bool) -> Self {
        let guides = phases.iter().map(|phase| Guide::new(phase, pair)).collect();
        Follower { pair, phases, guides, nodes: Vec::new(), seen: FxHashSet::default(), prunes, work: 0 }
    }

    /// Tries up to `work_max` moves. Returns `None` if a run matches.
    pub fn search(&mut self, work_max: usize, context: &mut EvalContext) -> Result<Option<Mismatch>, InterpretError> {
        let (position, used, from, events, moves) = Default::default();
        let (state, offered) = (Rc::new(State(Box::default())), self.phases[0].issued.clone());
        let mut first = Node { state, position, idle: 0, used, offered, from, events, moves };
        self.execute(&mut first, None, 0, context)?;
        self.observe(&mut first, context)?;
        self.nodes.push(first);
        let (mut open, mut best) = (BinaryHeap::from([(Reverse(0), 0)]), 0);
        while self.work < work_max
            && let Some((Reverse(deviations), start)) = open.pop()
        {
            let (first_new, mut at) = (self.nodes.len(), start);
            while self.work < work_max
                && let Some(next) = self.advance(at, context)?
            {
                at = next;
            }
            if self.nodes[at].position.0 == self.phases.len() {
                return Ok(None);
            }
            let is_progress = first_new == 1 || self.nodes[at].position > self.nodes[best].position;
            best = if is_progress { at } else { best };
            let new = (first_new..self.nodes.len()).map(|node| (if is_progress { 0 } else { deviations + 1 }, node));
            let unfinished = new.chain([(deviations, start)]).filter(|(_, node)| !self.nodes[*node].moves.is_empty());
            open.extend(unfinished.map(|(deviations, node)| (Reverse(deviations), node)));
        }
        let (node, (events, steps)) = (&self.nodes[best], self.run_to(&self.nodes[best]));
        Ok(Some(Mismatch {
            is_exhaustive: open.is_empty(),
            position: node.position,
            state: State::clone(&node.state),
            events,
            steps,
        }))
    }

    /// Takes the best remaining move of a node. Returns the new node, unless no move is left or the state is known.
    fn advance(&mut self, at: usize, context: &mut EvalContext) -> Result<Option<usize>, InterpretError> {
        while let Some((step, skipped)) = self.nodes[at].moves.pop() {
            self.work += 1;
            let Node { state, position, used, offered, .. } = &self.nodes[at];
            let (state, used, offered, from) = (state.clone(), used.clone(), offered.clone(), Some((at, step.clone())));
            let position = (position.0, position.1 + usize::from(matches!(step, Step::Crash { .. })));
            let idle = self.nodes[at].idle + usize::from(self.pair.is_endless);
            let mut node = Node { state, position, idle, used, offered, from, events: Vec::new(), moves: Vec::new() };
            self.execute(&mut node, Some(&step), skipped, context)?;
            let parent = &mut self.nodes[at];
            if node.offered.len() < parent.offered.len() && skipped + 1 < parent.offered.len() {
                parent.moves.push((step, skipped + 1));
            }
            // A step that would separate siblings changes nothing.
            if node.events.is_empty() || self.prunes && self.has_extra_output(&node, context) {
                continue;
            }
            if !self.seen.insert((node.state.clone(), node.position, node.idle)) {
                break;
            }
            self.observe(&mut node, context)?;
            self.nodes.push(node);
            return Ok(Some(self.nodes.len() - 1));
        }
        Ok(None)
    }

    fn execute(
        &mut self,
        node: &mut Node,
        step: Option<&Step>,
        skipped: usize,
        context: &mut EvalContext,
    ) -> Result<(), InterpretError> {
        let (machine, first) = (&self.pair.source.machine, node.events.len());
        context.ids = IdSupply { issued: None, offered: std::mem::take(&mut node.offered), skipped };
        let result = machine.log_step(step.map(|step| (&*node.state, step)), &mut node.events, context);
        node.offered = std::mem::take(&mut context.ids).offered;
        node.state = Rc::new(result.map_err(|error| panic::with_events(error, machine, self.run_to(node).0, context))?);
        self.guides[node.position.0].use_hints(&node.events[first..], &mut node.used, self.pair, &mut context.store);
        Ok(())
    }

    /// Repeats all observations that are possible now, and lists the moves after them.
    ///
    /// Requests and outputs can wait in queues, so to repeat them early excludes no run. A crash is a move.
    fn observe(&mut self, node: &mut Node, context: &mut EvalContext) -> Result<(), InterpretError> {
        while let Some(phase) = self.phases.get(node.position.0) {
            while let Some((observation, _)) = phase.observations.get(node.position.1) {
                let source = &self.pair.source;
                match observation {
                    Observation::External(Step::Crash { .. }) => break,
                    Observation::External(step) => self.execute(node, Some(step), 0, context)?,
                    Observation::Clock(clock) => {
                        source.machine.wind(Rc::make_mut(&mut node.state), &source.clocks[*clock], context)
                    }
                    Observation::Output(event) => {
                        let Event::Out { port, element } = event else { break };
                        let Some(state) = source.machine.observed(&node.state, port, *element, context)? else { break };
                        node.state = Rc::new(state);
                        node.events.push(StepEvent::Observed(event.clone()));
                    }
                }
                (node.position.1, node.idle) = (node.position.1 + 1, 0);
            }
            let moves =
                self.guides[node.position.0].moves(&node.state, node.position.1, &node.used, self.pair, context);
            let has_ended = if phase.is_settled { moves.is_empty() } else { node.idle >= ENDLESS_STEPS };
            let is_done = has_ended && self.pair.source.machine.has_shown_all(&node.state, context);
            if node.position.1 < phase.observations.len() || !is_done {
                node.moves = moves.into_iter().rev().map(|step| (step, 0)).collect();
                break;
            }
            // A crash may lose the outputs of its own phase, but the other members must still send theirs later.
            let cleared = self.pair.source.machine.without_unobserved(&node.state, &mut context.store);
            if cleared != *node.state && phase.crashes().next().is_none() {
                break;
            }
            node.state = Rc::new(cleared);
            (node.position, node.used) = ((node.position.0 + 1, 0), UsedHints::default());
            node.offered = self.phases.get(node.position.0).map(|next| next.issued.clone()).unwrap_or_default();
        }
        Ok(())
    }

    /// Returns whether the last step has sent an output that must be observed in this phase, and that the plan has not sent.
    fn has_extra_output(&self, node: &Node, context: &EvalContext) -> bool {
        let (machine, phase) = (&self.pair.source.machine, &self.phases[node.position.0]);
        let is_extra = |event: &StepEvent| {
            let &StepEvent::Output { id, from, element } = event else { return false };
            let layout = &machine.layout;
            let is_counted =
                layout.outputs.iter().any(|port| port.id == id && !matches!(port.view, View::Set | View::Lattice));
            let is_sent = |(it, _): &(Observation, usize)| matches!(it, Observation::Output(Event::Out { element: sent, .. }) if *sent == element);
            let mut ends = [from].into_iter().chain(machine.receiver(id, element, &context.store));
            is_counted
                && !phase.observations[node.position.1..].iter().any(is_sent)
                && !ends.any(|end| phase.crashes().any(|who| layout.instances[end].crashed_by.contains(&who)))
        };
        phase.is_settled && node.events.iter().any(is_extra)
    }

    /// Returns the run that leads to a node.
    fn run_to(&self, last: &Node) -> (Vec<StepEvent>, Vec<RunStep>) {
        let path: Vec<&Node> =
            std::iter::successors(Some(last), |node| node.from.as_ref().map(|(at, _)| &self.nodes[*at])).collect();
        let (mut events, mut steps) = (Vec::new(), Vec::new());
        for node in path.into_iter().rev() {
            let own = node.from.iter().map(|(_, step)| step).filter(|step| !matches!(step, Step::Crash { .. }));
            steps.extend(own.cloned().map(RunStep::Own));
            for event in &node.events {
                if let StepEvent::Observed(seen) = event {
                    steps.push(RunStep::Seen(seen.clone()));
                }
                events.push(event.clone());
            }
        }
        (events, steps)
    }
}
