//! Explores the histories that the clients of one program can observe, and has a specification judge each of them.
//!
//! A few concurrent requests already have more interleavings than a budget allows, so the order of the search matters. A deterministic
//! scheduler handles each request to its end before the next one is sent. To take another step, it must *delay* all that it prefers,
//! and these then wait until nothing else can happen. An early request, timer event or crash counts as one delay, however many steps it
//! overtakes. Runs with fewer delays are explored first, after delay-bounded scheduling (Emmi, Qadeer and Rakamarić, POPL 2011).
//! The number of delays is not limited, so a search that ends by itself has seen every state.

use crate::collapse::States;
use crate::refine::{LEGEND, Segment, TraceRecorder, panic};
use crate::{Bounds, EvalContext, Event, InterpretError, Machine, Outputs, State, Step, Store, ValueId};
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::VecDeque;
use std::fmt;
use std::rc::Rc;
use suki_ir::Program;

/// The number of steps that count as one delay, so that a run without an end does not use up the budget.
const STEPS_PER_DELAY: u32 = 256;

/// Judges the inputs and outputs of a run under the bounds at some position, once for each history. Returns what is wrong, if anything is.
pub type Specification<'a> = dyn FnMut(usize, &[Event], &Store) -> Result<Option<String>, InterpretError> + 'a;

/// The result of [`check_histories`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct HistoryCheck {
    /// The explored pairs of a state and the history that has led to it.
    pub states: usize,
    /// Whether every state within the bounds was explored.
    pub is_complete: bool,
    /// The first run that the specification has rejected.
    pub counterexample: Option<Counterexample>,
}

/// A run whose history violates a specification.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Counterexample {
    /// The reason that the specification has given.
    pub why: String,
    /// The run, which ends with the event that was rejected.
    pub run: Vec<Segment>,
}

impl fmt::Display for Counterexample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}\n{LEGEND}\n\nthe requests and replies:", self.why)?;
        self.run.iter().flat_map(|segment| &segment.seen).try_for_each(|line| writeln!(f, "  {}", line.what))?;
        writeln!(f, "the run:")?;
        for Segment { before, seen } in &self.run {
            before.iter().try_for_each(|line| writeln!(f, "    {}  {}", line.path(), line.what))?;
            seen.iter().try_for_each(|line| writeln!(f, "  {}", line.what))?;
        }
        Ok(())
    }
}

/// A step of the program, or the arrival of an output at its client.
#[derive(Clone, Debug, PartialEq)]
enum Move {
    Step(Step),
    Observe(Event),
}

/// Identifies a move in later states, where its element may have another position in its queue.
#[derive(Clone, Debug, PartialEq)]
enum MoveId {
    Take(usize, ValueId),
    Other(Move),
}

/// A state with its history.
struct Node {
    /// The position of its bounds and its machine.
    case: usize,
    state: u32,
    history: usize,
    depth: u32,
    /// The moves that the run has delayed, the oldest first.
    delayed: Rc<[MoveId]>,
    /// The node before it, and the move from there.
    from: Option<(usize, Move)>,
}

struct Search<'a, 'p> {
    machines: Vec<Machine<'p>>,
    outputs: Outputs,
    specification: &'a mut Specification<'a>,
    states: States,
    nodes: Vec<Node>,
    seen: FxHashSet<(usize, u32, usize)>,
    /// All histories but the empty one, each as a shorter history and an event. History `n` is at position `n - 1`.
    histories: Vec<(usize, Event)>,
    history_ids: FxHashMap<(usize, Event), usize>,
    /// The reason why the history of the last node is wrong, and the number of its events.
    rejected: Option<(String, usize)>,
}

/// Explores up to `states_max` states of `program` under each of several bounds together, until `specification` rejects a history.
///
/// Clients send in the order of their numbers. With [`Outputs::AtOnce`], they see each output as early as possible, which is enough for
/// linearizability. [`Outputs::Later`] also explores every order in which outputs can arrive.
///
/// # Errors
/// Fails if the program cannot be interpreted, or if `specification` fails.
pub fn check_histories<'a>(
    program: &Program,
    cases: &[Bounds],
    outputs: Outputs,
    states_max: usize,
    specification: &'a mut Specification<'a>,
    context: &mut EvalContext,
) -> Result<HistoryCheck, InterpretError> {
    // Delayed moves refer to members, so there is no symmetry reduction.
    let machine = |bounds: &Bounds| Machine::new(program, bounds.clone(), outputs, context).map(Machine::with_names);
    let machines = cases.iter().map(machine).collect::<Result<_, _>>()?;
    let (states, nodes, seen, histories, history_ids, rejected) = Default::default();
    let mut search = Search { machines, outputs, specification, states, nodes, seen, histories, history_ids, rejected };
    let is_complete = search.explore(states_max, context)?;
    let counterexample = search.rejected.take().map(|(why, events)| search.counterexample(why, events, context));
    Ok(HistoryCheck { states: search.nodes.len(), is_complete, counterexample: counterexample.transpose()? })
}

impl Search<'_, '_> {
    /// Adds nodes until a history is rejected or the budget is spent. Returns whether there are no more.
    fn explore(&mut self, states_max: usize, context: &mut EvalContext) -> Result<bool, InterpretError> {
        // Each entry is a node and the position of one of its moves. Those in `later` have one more delay.
        let (mut open, mut later) = (VecDeque::new(), VecDeque::new());
        for case in 0..self.machines.len() {
            let (state, events) = self.machines[case].start(context)?;
            let node =
                Node { case, state: self.states.add(&state).0, history: 0, depth: 0, delayed: [].into(), from: None };
            open.extend(self.add(node, events, &context.store)?.map(|node| (node, 0)));
            if self.rejected.is_some() {
                return Ok(false);
            }
        }
        while let Some((at, position)) = open.pop_front() {
            if self.rejected.is_some() || self.nodes.len() >= states_max {
                return Ok(false);
            }
            let Node { case, state, history, depth, ref delayed, .. } = self.nodes[at];
            let state = self.states.get(state);
            let moves = self.moves(case, &state, delayed, context)?;
            if let Some((chosen, id)) = moves.get(position) {
                let is_external = |other: &usize| matches!(&moves[*other].0, Move::Step(step) if !step.is_internal());
                let mut others = position + 1..moves.len();
                if position == 0 {
                    later.extend(others.clone().filter(is_external).map(|other| (at, other)));
                }
                if position == 0 || !is_external(&position) {
                    later.extend(others.find(|other| !is_external(other)).map(|other| (at, other)));
                }
                let skipped = || moves[..position].iter().map(|(_, id)| id);
                let older = delayed.iter().filter(|old| *old != id && skipped().all(|new| new != *old));
                let delayed = older.chain(skipped()).cloned().collect();
                let (next, events) = self
                    .after(case, &state, chosen, context)
                    .map_err(|error| self.with_run(error, at, chosen, context))?;
                let (state, depth, from) = (self.states.add(&next).0, depth + 1, Some((at, chosen.clone())));
                match self.add(Node { case, state, history, depth, delayed, from }, events, &context.store)? {
                    Some(node) if depth % STEPS_PER_DELAY == 0 => later.push_back((node, 0)),
                    Some(node) => open.push_front((node, 0)),
                    None => {}
                }
            }
            if open.is_empty() {
                std::mem::swap(&mut open, &mut later);
            }
        }
        Ok(self.rejected.is_none())
    }

    /// Attaches the run to a panic in the `last` move after node `at`.
    fn with_run(&self, error: InterpretError, at: usize, last: &Move, context: &mut EvalContext) -> InterpretError {
        let path = std::iter::successors(Some((at, last.clone())), |(at, _)| self.nodes[*at].from.clone());
        let mut steps: Vec<Step> =
            path.filter_map(|(_, it)| if let Move::Step(step) = it { Some(step) } else { None }).collect();
        steps.reverse();
        panic::with_steps(error, &self.machines[self.nodes[at].case], &steps, context)
    }

    /// Lists the possible moves in the order in which the scheduler prefers them.
    fn moves(
        &self,
        case: usize,
        state: &State,
        delayed: &[MoveId],
        context: &mut EvalContext,
    ) -> Result<Vec<(Move, MoveId)>, InterpretError> {
        let machine = &self.machines[case];
        let arrivals = if self.outputs == Outputs::Later { machine.showable(state, context)? } else { Vec::new() };
        let (mut steps, mut clients) = (machine.steps(state, context), 0..);
        steps.retain(|step| !matches!(step, Step::Send { .. }) || clients.next() == Some(0));
        let identified = |it: Move| match it {
            Move::Step(Step::Take { channel, position }) => {
                let queue = context.store.items(state.0[machine.layout.channels[channel].slot]);
                (it, MoveId::Take(channel, context.store.unmarked(queue[position]).1))
            }
            _ => (it.clone(), MoveId::Other(it)),
        };
        let all = arrivals.into_iter().map(Move::Observe).chain(steps.into_iter().map(Move::Step));
        let mut moves: Vec<_> = all.map(identified).collect();
        // What has reached a process goes before the next message.
        moves.sort_by_key(|(it, id)| match (it, delayed.iter().position(|old| old == id)) {
            (Move::Step(Step::Crash { .. } | Step::Lose { .. }), _) => (4, 0),
            (_, Some(age)) => (3, age),
            (Move::Step(Step::Send { .. }), None) => (2, 0),
            (Move::Step(Step::Beat { .. }), None) => (1, 0),
            (Move::Step(Step::Take { channel, .. }), None) => {
                (0, usize::from(machine.layout.channels[*channel].position.is_none()))
            }
            (_, None) => (0, 1),
        });
        Ok(moves)
    }

    fn after(
        &self,
        case: usize,
        state: &State,
        chosen: &Move,
        context: &mut EvalContext,
    ) -> Result<(State, Vec<Event>), InterpretError> {
        match chosen {
            Move::Step(step) => self.machines[case].after(state, step, context),
            Move::Observe(event) => Ok((observed(&self.machines[case], state, event, context)?, vec![event.clone()])),
        }
    }

    /// Appends `events` to the history of `node`, and has each new history judged. Adds the node and returns its number if it is new.
    fn add(&mut self, mut node: Node, events: Vec<Event>, store: &Store) -> Result<Option<usize>, InterpretError> {
        for event in events.into_iter().filter(|event| matches!(event, Event::In { .. } | Event::Out { .. })) {
            let key = (node.history, event);
            if let Some(known) = self.history_ids.get(&key) {
                node.history = *known;
                continue;
            }
            self.histories.push(key.clone());
            node.history = self.histories.len();
            self.history_ids.insert(key, node.history);
            let entry = |history: usize| history.checked_sub(1).map(|at| &self.histories[at]);
            let backwards = std::iter::successors(entry(node.history), |(shorter, _)| entry(*shorter));
            let mut history: Vec<Event> = backwards.map(|(_, event)| event.clone()).collect();
            history.reverse();
            if let Some(why) = (self.specification)(node.case, &history, store)? {
                self.rejected = Some((why, history.len()));
                break;
            }
        }
        let is_new = self.seen.insert((node.case, node.state, node.history));
        self.nodes.extend(is_new.then_some(node));
        Ok(is_new.then(|| self.nodes.len() - 1))
    }

    /// Describes the run to the last node, up to the last of its first `events` inputs and outputs.
    fn counterexample(
        &self,
        why: String,
        events: usize,
        context: &mut EvalContext,
    ) -> Result<Counterexample, InterpretError> {
        let last = &self.nodes[self.nodes.len() - 1];
        let path: Vec<_> = std::iter::successors(last.from.as_ref(), |(at, _)| self.nodes[*at].from.as_ref()).collect();
        let machine = &self.machines[last.case];
        let mut recorder = TraceRecorder::new(machine, context)?;
        for (_, taken) in path.into_iter().rev() {
            match taken {
                Move::Step(step) => recorder.step(step, context)?,
                Move::Observe(event) => {
                    recorder.state = observed(machine, &recorder.state, event, context)?;
                    recorder.show(event.clone(), context);
                }
            }
        }
        let is_judged = |at: &usize| matches!(recorder.trace[*at], Event::In { .. } | Event::Out { .. });
        let end = (0..recorder.trace.len()).filter(is_judged).nth(events - 1).map_or(0, |at| at + 1);
        recorder.segments.truncate(end);
        Ok(Counterexample { why, run: recorder.segments })
    }
}

/// Returns the state after an output has arrived.
fn observed(
    machine: &Machine,
    state: &State,
    event: &Event,
    context: &mut EvalContext,
) -> Result<State, InterpretError> {
    let next = match event {
        Event::Out { port, element } => machine.observed(state, port, *element, context)?,
        Event::In { .. } | Event::Crash { .. } | Event::Restart { .. } => None,
    };
    next.ok_or_else(|| InterpretError::new("the output cannot be observed here"))
}
