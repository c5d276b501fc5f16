//! The stage of each operator in a scope, and whether it runs as elements arrive or when its stage closes.

use crate::{Evaluation, operators};
use std::collections::BTreeMap;
use suki_ir::dataflow::inputs_first;
use suki_ir::op::builtin_aggregate;
use suki_ir::scope::entered;
use suki_ir::{Kind, Op, OperatorId, Program, Shape, Stream, TickId};

/// The way in which an operator runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Placement {
    /// It passes elements on as they arrive.
    #[default]
    Streaming,
    /// It aggregates elements as they arrive. Ticks read the result in place.
    Running,
    /// It runs in the tick of its stage.
    Tick,
}

/// The decisions for the live operators in scopes.
#[derive(Clone, Debug)]
pub(super) struct Assignment {
    /// These operators, each after those that it reads within one time.
    pub order: Vec<OperatorId>,
    /// By operator.
    pub stages: Vec<usize>,
    /// By operator.
    pub placements: Vec<Placement>,
    /// By loop: the stage of its parent after which it runs.
    pub levels: BTreeMap<TickId, usize>,
}

/// The role of an operator with respect to stages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    /// `batch` or `window` into an epoch.
    EpochEntry,
    /// `batch` into this loop.
    LoopEntry(TickId),
    /// `all_ticks` out of this loop.
    LoopExit(TickId),
    /// `defer_tick` or `next_round`.
    Carried,
    Channel,
    Write,
    /// Any operator that reads the streams of its own stage or of earlier ones.
    Inner,
}

impl Class {
    /// Classifies an operator whose result is in a scope.
    pub fn of(program: &Program, streams: &[Stream], id: OperatorId) -> Self {
        let operator = program.operator(id);
        match (&operator.op, entered(&operator.op)) {
            (_, Some(scope)) if program.tick_kind(scope).is_epoch() => Class::EpochEntry,
            (_, Some(scope)) => Class::LoopEntry(scope),
            (Op::AllTicks, _) => streams[operator.inputs[0].index()].scope.map_or(Class::Inner, Class::LoopExit),
            (Op::DeferTick { .. } | Op::NextRound, _) => Class::Carried,
            (Op::Write(_), _) => Class::Write,
            (op, _) if matches!(op.kind(), Kind::Hop | Kind::Move) => Class::Channel,
            _ => Class::Inner,
        }
    }
}

impl Assignment {
    /// Decides the operators of `program` that are `live`.
    pub fn of(program: &Program, streams: &[Stream], live: &[bool]) -> Self {
        let is_cut = |op: &Op| {
            matches!(op, Op::DeferTick { .. } | Op::NextRound)
                || entered(op).is_some_and(|it| program.tick_kind(it).is_epoch())
        };
        let mut order = inputs_first(program, |op| !is_cut(op));
        order.retain(|id| live[id.index()] && streams[id.index()].scope.is_some());
        let (stages, placements) = (vec![0; streams.len()], vec![Placement::Streaming; streams.len()]);
        let mut assignment = Assignment { order, stages, placements, levels: BTreeMap::new() };
        while assignment.raise(program, streams) {}
        let is_bound = assignment.bound_to_readers(program);
        assignment.sink(program, streams, live, &is_bound);
        // The snapshots of other programs depend on the stages that they have without this.
        if program.is_placed() {
            assignment.keep_with_borrowed_inputs(program);
        }
        for id in assignment.order.clone() {
            assignment.placements[id.index()] = assignment.placement(program, streams, id, is_bound[id.index()]);
        }
        assignment
    }

    pub fn stage(&self, id: OperatorId) -> usize {
        self.stages[id.index()]
    }

    pub fn level(&self, scope: TickId) -> usize {
        self.levels.get(&scope).copied().unwrap_or(0)
    }

    /// Moves each operator to the first stage that its inputs allow. Returns whether anything has changed.
    ///
    /// A loop is left after all of its entries are complete, so one pass may not be enough.
    fn raise(&mut self, program: &Program, streams: &[Stream]) -> bool {
        let mut has_changed = false;
        for index in 0..self.order.len() {
            let id = self.order[index];
            let latest = program.operator(id).inputs.iter().map(|input| self.stage(*input)).max().unwrap_or(0);
            let stage = match Class::of(program, streams, id) {
                Class::EpochEntry | Class::Carried => 0,
                Class::LoopEntry(scope) => {
                    let level = self.levels.entry(scope).or_default();
                    has_changed |= latest > *level;
                    *level = latest.max(*level);
                    0
                }
                Class::LoopExit(scope) => self.level(scope) + 1,
                Class::Channel => latest + 1,
                Class::Write | Class::Inner => latest,
            };
            has_changed |= std::mem::replace(&mut self.stages[id.index()], stage) != stage;
        }
        has_changed
    }

    /// Returns by operator whether its result is costly or impossible to pass from one tick to another.
    ///
    /// That holds for append-only streams, whose readers in the same tick handle only the new elements, and for streams that may
    /// borrow a singleton.
    fn bound_to_readers(&self, program: &Program) -> Vec<bool> {
        let (mut grows, mut borrows) = (vec![false; self.stages.len()], vec![false; self.stages.len()]);
        for id in &self.order {
            let (op, inputs) = (&program.operator(*id).op, &program.operator(*id).inputs);
            grows[id.index()] = match operators::row(op).0 {
                Evaluation::Persist => true,
                Evaluation::Monotone | Evaluation::Join => inputs.iter().all(|input| grows[input.index()]),
                _ => false,
            };
            let passes =
                op.kind() == Kind::Stateless || matches!(op, Op::FilterIfSome | Op::FilterIfNone | Op::Inspect(_));
            borrows[id.index()] =
                *op == Op::CrossSingleton || passes && inputs.iter().any(|input| borrows[input.index()]);
        }
        grows.into_iter().zip(borrows).map(|(grows, borrows)| grows || borrows).collect()
    }

    /// Moves the operators that are bound to their readers, and those that wait for nothing, to the stage of their first reader.
    fn sink(&mut self, program: &Program, streams: &[Stream], live: &[bool], is_bound: &[bool]) {
        let mut readers = vec![Vec::new(); streams.len()];
        for id in program.operator_ids().filter(|id| live[id.index()]) {
            program.operator(id).inputs.iter().for_each(|input| readers[input.index()].push(id));
        }
        for id in self.order.clone().into_iter().rev() {
            let is_free = matches!(program.operator(id).op, Op::DeferTick { .. } | Op::NextRound | Op::Number { .. });
            let needed = |reader: &OperatorId| {
                let is_inner =
                    streams[reader.index()].scope.is_some() && Class::of(program, streams, *reader) == Class::Inner;
                self.stage(if is_inner { *reader } else { id })
            };
            if let Some(stage) =
                readers[id.index()].iter().map(needed).min().filter(|_| is_free || is_bound[id.index()])
            {
                self.stages[id.index()] = stage;
            }
        }
    }

    /// Moves the maps of a `cross_singleton` back to its stage, because its elements cannot pass to another tick.
    fn keep_with_borrowed_inputs(&mut self, program: &Program) {
        for id in &self.order {
            let operator = program.operator(*id);
            if matches!(operator.op, Op::Map(_) | Op::FilterMap(_) | Op::FlatMap(_))
                && program.operator(operator.inputs[0]).op == Op::CrossSingleton
            {
                self.stages[id.index()] = self.stages[operator.inputs[0].index()];
            }
        }
    }

    /// Decides an operator whose inputs are decided.
    fn placement(&self, program: &Program, streams: &[Stream], id: OperatorId, is_bound: bool) -> Placement {
        match Class::of(program, streams, id) {
            Class::Inner => {}
            Class::Carried => return Placement::Tick,
            _ => return Placement::Streaming,
        }
        let arrives = |input: &OperatorId| match self.placements[input.index()] {
            Placement::Streaming => true,
            Placement::Running => false,
            Placement::Tick => {
                let is_value = matches!(streams[input.index()].shape, Shape::Singleton | Shape::Optional);
                !is_value && self.stage(*input) < self.stage(id) && program.operator(*input).op != Op::Persist
            }
        };
        match &program.operator(id).op {
            _ if is_bound || !program.operator(id).inputs.iter().all(arrives) => Placement::Tick,
            Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!() => Placement::Running,
            Op::Unique | Op::Scan { .. } | Op::Inspect(_) => Placement::Streaming,
            op if op.kind() == Kind::Stateless => Placement::Streaming,
            _ => Placement::Tick,
        }
    }
}
