//! The semantics of epochs and loops.
//!
//! A stream in a scope denotes one finite collection for each time and instance. An operator applies its function from `op` once
//! its inputs are complete, and a channel redistributes a complete collection. There are no stages, markers or votes here, so a
//! comparison with a back end tests those independently.
//!
//! [`Epochs`] evaluates one epoch from the elements that enter it. [`evaluate`] also cuts the input of a finite program into epochs.

mod cuts;

use crate::layout::{InstanceIx, Layout, Role, SchedulingMode};
use crate::limits::ROUNDS_MAX;
use crate::op::{self, Evaluator, addresses};
use crate::{Bounds, EvalContext, InterpretError, Value, ValueId};
pub use cuts::{Evaluation, evaluate};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use suki_ir::scope::{entered, entries, split};
use suki_ir::{Kind, Op, OperatorId, Program, TickId, TickKind};

/// The elements of one stream at each instance of its location, ordered by member and then by partition.
type Collections = Vec<Vec<ValueId>>;
/// The streams of one time.
type Streams = FxHashMap<OperatorId, Collections>;

/// The observable result of one epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Epoch {
    /// The scope.
    pub scope: TickId,
    /// The value of `number()`.
    pub number: u64,
    /// The elements of each `write_to` in the epoch and of each `all_ticks` that leaves it, from all instances.
    ///
    /// Their order is meaningful only as far as the stream is ordered.
    pub results: BTreeMap<OperatorId, Vec<Value>>,
}

/// One unit of work in a scope.
#[derive(Clone, Copy)]
enum Task {
    Operator(OperatorId),
    /// All rounds of an inner loop, which yields the streams that leave it.
    Loop(TickId),
}

/// An interpreter for the epochs of a program or plan. It holds the state that is carried from one epoch to the next.
pub struct Epochs<'p> {
    layout: Layout<'p>,
    /// By scope: its tasks, each after those that it reads.
    tasks: Vec<Vec<Task>>,
    /// The state of each operator that has run.
    slots: FxHashMap<(OperatorId, InstanceIx), ValueId>,
}

impl<'p> Epochs<'p> {
    /// Creates an interpreter in the state before the first epoch.
    ///
    /// # Errors
    /// Fails if the program has errors, or exceeds the interpreter's limits.
    pub fn new(program: &'p Program, context: &mut EvalContext) -> Result<Self, InterpretError> {
        let layout = Layout::of(program, &Bounds::default(), (SchedulingMode::Turns, Role::Program), context)?;
        let tasks = (0..program.ticks.len()).map(|scope| tasks(&layout, TickId::new(scope))).collect();
        Ok(Self { layout, tasks, slots: FxHashMap::default() })
    }

    /// Evaluates the next epoch of `scope`.
    ///
    /// `entered` has the elements of each `batch` or `window`, for each instance of its location. Missing collections are empty.
    ///
    /// # Errors
    /// Fails if a closure does, or if a loop exceeds [`ROUNDS_MAX`].
    pub fn run(
        &mut self,
        scope: TickId,
        number: u64,
        entered: &BTreeMap<OperatorId, Vec<Vec<Value>>>,
        context: &mut EvalContext,
    ) -> Result<Epoch, InterpretError> {
        let mut keep = |values: &Vec<Value>| values.iter().map(|value| context.store.keep(value)).collect();
        let entered = entered.iter().map(|(id, instances)| (*id, instances.iter().map(&mut keep).collect())).collect();
        self.epoch(scope, number, entered, context)
    }

    fn epoch(
        &mut self,
        scope: TickId,
        number: u64,
        entered: Streams,
        context: &mut EvalContext,
    ) -> Result<Epoch, InterpretError> {
        let streams = self.time(scope, number, entered, context)?;
        let result = |id: OperatorId| {
            let is_observed = matches!(self.layout.op(id), Op::Write(_) | Op::AllTicks);
            let input = *self.layout.program.operator(id).inputs.first().filter(|_| is_observed)?;
            let dealt = split::ordering_exchange(self.layout.program, &self.layout.streams, id);
            let input = dealt.map_or(input, |exchange| self.layout.input(exchange, 0));
            let elements = streams.get(&input).filter(|_| self.layout.streams[input.index()].scope == Some(scope))?;
            Some((id, elements.iter().flatten().map(|x| context.store.value(*x)).collect()))
        };
        Ok(Epoch { scope, number, results: self.layout.program.operator_ids().filter_map(result).collect() })
    }

    /// Evaluates one epoch or round. `streams` has the elements that enter it.
    fn time(
        &mut self,
        scope: TickId,
        number: u64,
        mut streams: Streams,
        context: &mut EvalContext,
    ) -> Result<Streams, InterpretError> {
        let tasks = self.tasks[scope.index()].clone();
        for task in &tasks {
            match *task {
                Task::Loop(inner) => self.rounds(inner, &mut streams, context)?,
                Task::Operator(id) => {
                    let (op, instances) = (self.layout.op(id), self.instances(id).len());
                    let mut made = match op {
                        // Any partition may have parsed a row.
                        _ if split::source(self.layout.program, id).is_some() => {
                            let rows = streams.remove(&id).unwrap_or_default().concat();
                            let share = |part| rows.iter().copied().skip(part).step_by(instances).collect();
                            (0..instances).map(share).collect()
                        }
                        _ if entered(op).is_some() => streams.remove(&id).unwrap_or_default(),
                        Op::Number { .. } => vec![vec![context.store.number(number)]; instances],
                        _ if matches!(op.kind(), Kind::Hop | Kind::Move) => self.channel(id, &streams, context)?,
                        _ => self.apply(id, &streams, context)?,
                    };
                    made.resize(instances, Vec::new());
                    streams.insert(id, made);
                }
            }
        }
        for task in tasks {
            if let Task::Operator(id) = task
                && is_carried(self.layout.op(id))
            {
                for (instance, next) in self.instances(id).to_vec().into_iter().zip(&streams[&self.layout.input(id, 0)])
                {
                    self.slots.insert((id, instance), context.store.list(next));
                }
            }
        }
        Ok(streams)
    }

    /// Runs a loop from an empty state, and adds the streams that leave it to those of its parent.
    fn rounds(&mut self, scope: TickId, outer: &mut Streams, context: &mut EvalContext) -> Result<(), InterpretError> {
        let program = self.layout.program;
        let is_inside = |id: OperatorId| self.layout.streams[id.index()].scope == Some(scope);
        let readers = |wanted: Op| -> Vec<(OperatorId, OperatorId)> {
            let all = program.operator_ids().filter(|id| program.operator(*id).op == wanted);
            all.map(|id| (id, program.operator(id).inputs[0])).filter(|(_, input)| is_inside(*input)).collect()
        };
        let (exits, repeats) = (readers(Op::AllTicks), readers(Op::NextRound));
        self.slots.retain(|(id, _), _| self.layout.streams[id.index()].scope != Some(scope));
        outer.extend(exits.iter().map(|(exit, _)| (*exit, vec![Vec::new(); self.instances(*exit).len()])));
        let mut entered: Streams =
            entries(program, scope).map(|entry| (entry, outer[&self.layout.input(entry, 0)].clone())).collect();
        for round in 0..ROUNDS_MAX {
            let streams = self.time(scope, round.into(), std::mem::take(&mut entered), context)?;
            for (exit, input) in &exits {
                let left = outer.entry(*exit).or_default();
                left.iter_mut().zip(&streams[input]).for_each(|(all, new)| all.extend(new));
            }
            let is_done = repeats.iter().flat_map(|(_, input)| &streams[input]).all(Vec::is_empty);
            if is_done
                || matches!(program.tick_kind(scope), TickKind::Rounds { at_most: Some(n), .. } if n == round + 1)
            {
                return Ok(());
            }
        }
        Err(InterpretError::new(format!("`{}` has more than {ROUNDS_MAX} rounds", program.tick(scope).name)))
    }

    /// Returns the instances at which the result of an operator is.
    fn instances(&self, id: OperatorId) -> &[InstanceIx] {
        &self.layout.at[self.layout.streams[id.index()].at.index()]
    }

    fn evaluator<'a, 'c>(
        &'a self,
        id: OperatorId,
        at: InstanceIx,
        context: &'a mut EvalContext<'c>,
    ) -> Evaluator<'a, 'c> {
        let me = context.store.number(self.layout.instances[at].member.into());
        Evaluator { context, operator: &self.layout.operators[id.index()], me }
    }

    /// Applies an operator to its complete inputs at each instance.
    fn apply(
        &mut self,
        id: OperatorId,
        streams: &Streams,
        context: &mut EvalContext,
    ) -> Result<Collections, InterpretError> {
        let mut made = Vec::new();
        for (position, instance) in self.instances(id).to_vec().into_iter().enumerate() {
            // The input of a carried stream may not be there yet, and is not read.
            let input = |input: &OperatorId| streams.get(input).map_or(Vec::new(), |all| all[position].clone());
            let inputs: Vec<Vec<ValueId>> = self.layout.program.operator(id).inputs.iter().map(input).collect();
            let mut evaluator = self.evaluator(id, instance, context);
            let mut slot =
                self.slots.get(&(id, instance)).map_or_else(|| op::start(&mut evaluator), |slot| Ok(*slot))?;
            made.push(op::inside(&mut evaluator, &mut slot, &inputs)?);
            self.slots.insert((id, instance), slot);
        }
        Ok(made)
    }

    /// Delivers the complete input of a hop or move.
    fn channel(
        &self,
        id: OperatorId,
        streams: &Streams,
        context: &mut EvalContext,
    ) -> Result<Collections, InterpretError> {
        let (layout, input) = (&self.layout, self.layout.input(id, 0));
        let (program, to) = (layout.program, layout.streams[id.index()].at);
        let from = &program.location(program.root_of(layout.streams[input.index()].at)).kind;
        let mut arrived: BTreeMap<InstanceIx, Vec<ValueId>> =
            self.instances(id).iter().map(|at| (*at, Vec::new())).collect();
        for (sender, elements) in self.instances(input).iter().zip(&streams[&input]) {
            for x in elements {
                let (mut evaluator, member) = (self.evaluator(id, *sender, context), layout.instances[*sender].member);
                let (member, part, x) = addresses(&mut evaluator, from, member, program.parts(to), *x)?;
                layout.instances_of(to, member, part).into_iter().for_each(|at| arrived.entry(at).or_default().push(x));
            }
        }
        Ok(arrived.into_values().collect())
    }
}

/// Returns whether the result of `op` is its input of the previous time.
fn is_carried(op: &Op) -> bool {
    matches!(op, Op::DeferTick { .. } | Op::NextRound)
}

/// Orders the operators and inner loops of a scope so that each comes after its inputs.
fn tasks(layout: &Layout, scope: TickId) -> Vec<Task> {
    let program = layout.program;
    let scope_of = |id: OperatorId| layout.streams[id.index()].scope;
    let own = program.operator_ids().filter(|id| scope_of(*id) == Some(scope));
    let (exits, operators): (Vec<OperatorId>, Vec<OperatorId>) = own.partition(|id| *layout.op(*id) == Op::AllTicks);
    let loops = program.scopes().filter(|inner| program.tick_kind(*inner).parent() == Some(scope));
    let mut left: Vec<Task> = operators.into_iter().map(Task::Operator).chain(loops.map(Task::Loop)).collect();
    let (mut order, mut is_done) = (Vec::new(), vec![false; program.operators.len()]);
    while !left.is_empty() {
        let before = left.len();
        left.retain(|task| {
            let is_ready = match *task {
                Task::Operator(id) if is_carried(layout.op(id)) || entered(layout.op(id)).is_some() => true,
                Task::Operator(id) => program.operator(id).inputs.iter().all(|input| is_done[input.index()]),
                Task::Loop(inner) => entries(program, inner).all(|entry| is_done[layout.input(entry, 0).index()]),
            };
            match *task {
                _ if !is_ready => return true,
                Task::Operator(id) => is_done[id.index()] = true,
                Task::Loop(inner) => {
                    let own = exits.iter().filter(|exit| scope_of(layout.input(**exit, 0)) == Some(inner));
                    own.for_each(|exit| is_done[exit.index()] = true);
                }
            }
            order.push(*task);
            false
        });
        assert!(left.len() < before, "a checked program has no cycle within one time of a scope");
    }
    order
}
