//! Compares generated code with the interpreter under the same schedule.
//!
//! Generated processes take turns: each handles all that has arrived before it takes more. Both sides get the same
//! arrivals, and whatever a process sends, logs or answers must be equal, turn by turn.

mod schedule;

use crate::layout::{InstanceIx, Layout};
use crate::machine::{Machine, Sent};
use crate::shrink::{self, Recording};
use crate::{Bounds, Choices, EvalContext, InterpretError, Recorded, Seeded, Value};
use schedule::Schedule;
use std::fmt::Write;
use suki_ir::check::Vocabulary;
use suki_ir::check::transparency::{Cause, Transparency};
use suki_ir::reach::{marked, reached};
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Order, Program, Ty};

/// A process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProcessId {
    /// Its location; the first one if several are fused.
    pub location: LocationId,
    /// The member.
    pub member: u32,
    /// The part of this member.
    pub part: u32,
}

/// An element between two instances, or between an instance and a client or disk.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Message {
    /// The hop, move, output or `persist_to`.
    pub operator: OperatorId,
    /// The sender: member and part, or the number of a client.
    pub from: (u32, u32),
    /// The receiver.
    pub to: (u32, u32),
    /// The element, without its sender.
    pub element: Value,
}

/// What arrives at a process for one turn.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Arrivals {
    /// The messages, in order of arrival.
    pub letters: Vec<Message>,
    /// Timers that have fired, with the number of a random source.
    pub beats: Vec<(OperatorId, u64)>,
}

/// The generated processes.
pub trait Transducers {
    /// Whether code is generated for an operator. There is none if its results are not used.
    fn has(&self, operator: OperatorId) -> bool;

    /// Starts all processes anew, with so many clients.
    ///
    /// # Errors
    /// A process cannot start.
    fn start(&mut self, clients: u32) -> Result<(), InterpretError>;

    /// Runs one turn of a process; its first turn has no arrivals. Returns what it sends, in order for each receiver.
    ///
    /// # Errors
    /// The process has failed.
    fn turn(&mut self, place: ProcessId, arrivals: &Arrivals) -> Result<Vec<Message>, InterpretError>;
}

/// The result of a comparison.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Comparison {
    /// Number of turns.
    pub turns: usize,
    /// Number of messages sent.
    pub letters: usize,
    /// The turn in which both sides differ, if there is one.
    pub difference: Option<Difference>,
}

/// A turn in which both sides differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// Describes the turn: process and arrivals.
    pub turn: String,
    /// The messages of the interpreter, one on each line.
    pub reference: String,
    /// The messages of the generated code.
    pub generated: String,
}

/// Runs both sides under the schedule of a seed, for at most `turns_max` turns. If they differ, the schedule is shrunk.
///
/// # Errors
/// Those of closures and of generated processes.
pub fn compare(
    program: &Program,
    bounds: &Bounds,
    seed: u64,
    turns_max: usize,
    generated: &mut dyn Transducers,
    context: &mut EvalContext,
) -> Result<Comparison, InterpretError> {
    let machine = Machine::in_turns(program, bounds.clone(), context)?;
    let mut choices = Recording::new(Seeded::new(seed));
    let outcome = side_by_side(&machine, bounds, &mut choices, turns_max, generated, context)?;
    if outcome.difference.is_none() {
        return Ok(outcome);
    }
    let first = shrink::Schedule { choices: choices.into_taken(), steps: outcome.turns, outcome };
    let smallest = shrink::shrink(first, |choices| {
        let mut choices = Recording::new(Recorded::new(choices));
        let outcome = side_by_side(&machine, bounds, &mut choices, turns_max, generated, context)?;
        let differs = outcome.difference.is_some();
        Ok(differs.then(|| shrink::Schedule { choices: choices.into_taken(), steps: outcome.turns, outcome }))
    });
    Ok(smallest?.outcome)
}

fn side_by_side(
    machine: &Machine,
    bounds: &Bounds,
    choices: &mut dyn Choices,
    turns_max: usize,
    generated: &mut dyn Transducers,
    context: &mut EvalContext,
) -> Result<Comparison, InterpretError> {
    let program = machine.layout.program;
    let fixed = fixed_orders(&machine.layout);
    let mut schedule = Schedule::new(machine, bounds, &|id| generated.has(id));
    let mut state = machine.initial_state(context)?;
    generated.start(u32::try_from(bounds.inputs.len().max(1)).unwrap_or(u32::MAX))?;
    let mut comparison = Comparison::default();
    let mut turns = Vec::new();
    while comparison.turns < turns_max {
        let Some(next) = schedule.next(state, choices, context)? else { break };
        let arrivals = Arrivals {
            letters: next.messages.iter().map(|sent| message(machine, sent, context)).collect(),
            beats: next.beats,
        };
        turns.push((next.place, arrivals));
        let (place, arrivals) = (next.place, &turns[comparison.turns].1);
        let with_run = |error: InterpretError, ending: &str| {
            let busy = (1..).zip(&turns).filter(|(_, (_, arrivals))| *arrivals != Arrivals::default());
            let text: String =
                busy.map(|(number, (place, arrivals))| described(machine, number, *place, arrivals)).collect();
            error.with_run(text.lines().chain([ending]).map(String::from).collect())
        };
        let (after, sent) = machine
            .take_turn(next.state, &next.instances, &next.arrived, next.is_first, context)
            .map_err(|error| with_run(error, "the interpreter panics in this turn, so the fault is in the program"))?;
        state = after;
        let visible: Vec<&Sent> = sent.iter().filter(|sent| generated.has(sent.id) && !schedule.stays(sent)).collect();
        let reference = visible.into_iter().map(|sent| message(machine, sent, context)).collect();
        let mut generated_messages = generated
            .turn(place, arrivals)
            .map_err(|error| with_run(error, "the generated code panics in this turn, but the interpreter does not"))?;
        // The runtime drops the messages for vacant slots.
        generated_messages.retain(|message| {
            let to = program.operator(message.operator).op.target();
            to.is_none_or(|to| !(program.members(to)..program.slots(to)).contains(&message.to.0))
        });
        let (reference, generated_messages) = (ordered(&fixed, reference), ordered(&fixed, generated_messages));
        comparison.turns += 1;
        comparison.letters += reference.len();
        if reference != generated_messages {
            let process = machine.process_name(place.location, place.member, place.part);
            if let Some(op) = next.instances.iter().find_map(|instance| open_order(&machine.layout, *instance)) {
                return Err(InterpretError::needing_compiled_code(format!(
                    "they differ at {process}, which may take the results of a `{}` in any order",
                    op.name()
                )));
            }
            let locations = Vec::from_iter(next.instances.iter().map(|it| machine.layout.instances[*it].location));
            if let Some(table) = hash_table(program, &locations) {
                return Err(InterpretError::needing_compiled_code(format!(
                    "they differ at {process}, where a stream has a `{table}`, whose order the interpreter does not preserve"
                )));
            }
            let turn = described(machine, comparison.turns, place, arrivals);
            let (reference, generated) = (written(machine, &reference), written(machine, &generated_messages));
            comparison.difference = Some(Difference { turn, reference, generated });
            break;
        }
    }
    Ok(comparison)
}

/// Returns an operator whose results the same instance observes, in an order that each implementation may choose.
fn open_order<'p>(layout: &Layout<'p>, instance: InstanceIx) -> Option<&'p Op> {
    let is_observer = |id: &OperatorId| {
        observes_order(layout.op(*id), &layout.streams[id.index()].element)
            && layout.runs_at(*id) == layout.instances[instance].location
    };
    let inputs =
        |id| if layout.op(id).target().is_some() { Vec::new() } else { layout.program.operator(id).inputs.clone() };
    let before = reached(layout.program.operator_ids().filter(is_observer), inputs);
    before.into_iter().find(|id| has_open_order(layout, *id)).map(|id| layout.op(id))
}

/// Returns whether each implementation may choose the order of an operator's results.
fn has_open_order(layout: &Layout, id: OperatorId) -> bool {
    let operator = &layout.operators[id.index()];
    matches!(operator.op, Op::Join { .. } | Op::CrossProduct) || operator.keyed && operator.op.kind() == Kind::Aggregate
}

/// Returns whether the results of `op`, which have the type `element`, show the order of an unordered input.
///
/// A combiner packs its partial results into a tuple of lists. That `fold` is commutative only up to the order within each list.
/// A `merge` emits its intermediate values.
fn observes_order(op: &Op, element: &Ty) -> bool {
    let is_list = |ty: &Ty| matches!(ty, Ty::Path(name, _) if name == "Vec");
    match (op, element) {
        (Op::Fold { .. }, Ty::Tuple(items)) => items.iter().all(is_list),
        _ => matches!(op, Op::ArrivalOrder | Op::Merge),
    }
}

/// Returns the name of a hash table in a stream at one of `locations`.
///
/// The interpreter encodes each value between two closures, which may change the order of such a table.
fn hash_table(program: &Program, locations: &[LocationId]) -> Option<String> {
    let transparency = Transparency::of(program, &Vocabulary::of(program));
    let streams = suki_ir::infer(program).0.into_iter().filter(|stream| locations.contains(&stream.at));
    let mut flaws = streams.filter_map(|stream| transparency.check_channel(&stream.element).err());
    flaws.find(|flaw| flaw.cause == Cause::IterationOrder).map(|flaw| flaw.name)
}

/// Describes a turn by its process and its arrivals.
fn described(machine: &Machine, number: usize, place: ProcessId, arrivals: &Arrivals) -> String {
    let beats = arrivals.beats.iter().map(|(id, number)| format!("  {} {number}\n", machine.layout.op(*id).name()));
    let inputs = beats.collect::<String>() + &written(machine, &arrivals.letters);
    let process = machine.process_name(place.location, place.member, place.part);
    format!("turn {number} at {process}, with the inputs:\n{inputs}")
}

/// Converts an element to the form that both sides use.
fn message(machine: &Machine, sent: &Sent, context: &EvalContext) -> Message {
    let layout = &machine.layout;
    let program = layout.program;
    let who = |instance: usize| (layout.instances[instance].member, layout.instances[instance].part);
    let domain = program.root_of(layout.instances[sent.from].location);
    let tells = matches!(program.location(domain).kind, LocationKind::Cluster { .. } | LocationKind::External);
    let element = if layout.op(sent.id).kind() == Kind::Hop && tells {
        context.store.component(sent.element, 1)
    } else {
        sent.element
    };
    Message { operator: sent.id, from: who(sent.from), to: who(sent.to), element: context.store.value(element) }
}

/// Returns for each operator whether the order of its messages is observable, and the same in every implementation.
///
/// A message does not show its key, so an order by key is compared as a whole. That is right only if no operator upstream may
/// arrange the keys differently, as a tick, a join or an iteration over a hash table may.
fn fixed_orders(layout: &Layout) -> Vec<bool> {
    let (program, consumers, has_hash_table) =
        (layout.program, layout.program.consumers(), layout.may_have_hash_table());
    let is_open = |id: &OperatorId| has_open_order(layout, *id) || layout.streams[id.index()].clock.is_some();
    let after_open = marked(program, program.operator_ids().filter(is_open), |id| consumers[id.index()].clone());
    let is_fixed = |id: OperatorId| {
        let has_keys = program.operator(id).inputs.iter().any(|input| layout.keys_in_order[input.index()]);
        layout.streams[id.index()].order != Order::None || has_keys && !after_open[id.index()] && !has_hash_table
    };
    program.operator_ids().map(is_fixed).collect()
}

/// Sorts messages, but keeps those between two instances in their order if `fixed` is set for their operator.
fn ordered(fixed: &[bool], mut letters: Vec<Message>) -> Vec<Message> {
    letters.sort_by_key(|message| (message.operator, message.from, message.to));
    let lines = letters.chunk_by_mut(|a, b| (a.operator, a.from, a.to) == (b.operator, b.from, b.to));
    lines.filter(|line| !fixed[line[0].operator.index()]).for_each(<[Message]>::sort);
    letters
}

/// Formats messages, one on each line.
fn written(machine: &Machine, letters: &[Message]) -> String {
    let (layout, mut text) = (&machine.layout, String::new());
    for Message { operator, from, to, element } in letters {
        let (op, name) = (layout.op(*operator), |at, (member, part)| machine.process_name(at, member, part));
        let sender = name(layout.streams[layout.input(*operator, 0).index()].at, *from);
        let receiver = match op {
            Op::PersistTo { log } => format!("log \"{log}\""),
            Op::Output { .. } => format!("client {}", to.0),
            _ => name(layout.streams[operator.index()].at, *to),
        };
        let _ = writeln!(text, "  {sender} -> {receiver}  {}: {element}", machine.stream_name(*operator));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packing_and_merging_observe_order_but_a_sum_does_not() {
        let (program, _) = suki_ir::parse(
            "process server;
             let numbers: u64 = server.source_iter(|| [1, 2]);
             let packed = numbers.fold(|| (Vec::<u64>::new(),), #[commutative] |packed, n| packed.0.push(n));
             let sum = numbers.fold(|| (0u64,), #[commutative] |sum, n| sum.0 += n);
             let merged = numbers.map(|n| SetUnion::from_one(n)).merge();",
        );
        let operators = program.operators.iter().zip(suki_ir::infer(&program).0);
        let found = Vec::from_iter(operators.map(|(it, stream)| observes_order(&it.op, &stream.element)));
        assert_eq!(found, [false, true, false, false, true]);
    }

    #[test]
    fn a_hash_table_excuses_only_the_locations_whose_streams_have_it() {
        let (program, _) = suki_ir::parse(
            "struct Tags { all: std::collections::HashSet<u64> }
             process first; process second;
             let tags: Tags = first.source_iter(|| [Tags { all: [1, 2].into() }]);
             let sizes: usize = tags.map(|tags| tags.all.len());
             let _sent = sizes.send(second);",
        );
        let found = Vec::from_iter(program.location_ids().map(|at| hash_table(&program, &[at])));
        assert_eq!(found, [Some("HashSet".into()), None]);
    }
}
