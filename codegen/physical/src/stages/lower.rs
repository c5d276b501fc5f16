//! Rewrites the operators of scopes to operators in and outside local ticks.
//!
//! The result is not a valid program of the language. Its channels and ticks lie in scopes, and a `batch` may yield a singleton.

use super::assign::{Assignment, Class, Placement};
use super::ends::Ends;
use super::identity::Identities;
use super::{Lowered, Stages};
use std::collections::BTreeMap;
use suki_ir::dataflow::Dataflow;
use suki_ir::scope::{Gaps, split};
use suki_ir::{Op, Operator, OperatorId, Program, Shape, Stream, Tick, TickId, TickKind};

/// Lowers a checked program with scopes.
pub(crate) fn lower(written: &Program, streams: &[Stream], dataflow: &Dataflow) -> Lowered {
    let (program, mut live) = (with_writes_aside(written), vec![false; streams.len()]);
    dataflow.order.iter().for_each(|id| live[id.index()] = true);
    let assignment = Assignment::of(&program, streams, &live);
    let origins = program.operator_ids().collect();
    let windows = written.scopes().filter(|scope| matches!(written.tick_kind(*scope), TickKind::Windows { .. }));
    let gaps = windows.map(|scope| (scope, Gaps::of(written, streams, scope))).collect();
    let (ends, identities) = (Ends::of(written, streams), Identities::of(written, streams));
    let stages = Stages {
        written: written.clone(),
        assignment,
        origins,
        ticks: BTreeMap::new(),
        ends,
        identities,
        gaps,
        splits: BTreeMap::new(),
    };
    let mut lowering = Lowering {
        before: &program,
        shapes: streams,
        program: program.clone(),
        streams: streams.to_vec(),
        stages,
        made: BTreeMap::new(),
    };
    for id in dataflow.order.iter().copied() {
        lowering.operator(id);
    }
    for id in dataflow.order.iter().copied().filter(|id| split::is_marked(&written.operator(*id).op)) {
        lowering.split_file(id);
    }
    let Lowering { mut program, streams, stages, .. } = lowering;
    let mut lowered = Dataflow::of(&program, &streams);
    // No operator reads the blocks that a root process cuts.
    lowered.order.extend(stages.splits.values().filter(|id| program.operator(**id).inputs.is_empty()));
    lowered.frees.clone_from(&dataflow.frees);
    lowered.frees.resize(streams.len(), false);
    // Only now, because `next_round` is live even if nothing reads it.
    let repeats = program.operators.iter_mut().filter(|operator| operator.op == Op::NextRound);
    repeats.for_each(|operator| operator.op = Op::DeferTick { init: None });
    Lowered { program, streams, dataflow: lowered, stages }
}

/// Returns the program in which the readers of a `write_to` read its input instead.
fn with_writes_aside(written: &Program) -> Program {
    let mut program = written.clone();
    for input in program.operators.iter_mut().flat_map(|operator| &mut operator.inputs) {
        while let Operator { op: Op::Write(_), inputs, .. } = written.operator(*input) {
            *input = inputs[0];
        }
    }
    program
}

struct Lowering<'a> {
    /// The operators before their inputs are replaced.
    before: &'a Program,
    /// The written streams.
    shapes: &'a [Stream],
    program: Program,
    streams: Vec<Stream>,
    stages: Stages,
    /// The added operators that provide a written stream in a tick, or outside ticks.
    made: BTreeMap<(OperatorId, Option<TickId>), OperatorId>,
}

impl Lowering<'_> {
    fn placement(&self, id: OperatorId) -> Placement {
        self.stages.assignment.placements[id.index()]
    }

    /// Places a written operator, and connects it to its inputs.
    fn operator(&mut self, id: OperatorId) {
        let Operator { op, inputs, .. } = self.before.operator(id);
        if self.shapes[id.index()].scope.is_none() {
            // Results leave an epoch when their stage closes, so that nothing outside depends on an incomplete epoch.
            if *op == Op::AllTicks && self.shapes[inputs[0].index()].scope.is_some() {
                let tick = self.tick(inputs[0]);
                self.program.operators[id.index()].inputs[0] = self.in_tick(inputs[0], tick);
            }
            return;
        }
        let class = Class::of(self.before, self.shapes, id);
        let tick = (self.placement(id) == Placement::Tick).then(|| self.tick(id));
        let inputs = inputs.iter().map(|input| match tick {
            _ if class == Class::EpochEntry => *input,
            Some(tick) if class != Class::Carried => self.in_tick(*input, tick),
            _ => self.outside(*input),
        });
        self.program.operators[id.index()].inputs = inputs.collect();
        if matches!(class, Class::LoopEntry(_) | Class::LoopExit(_)) {
            self.program.operators[id.index()].op = Op::Unordered;
        }
        let shape = match (self.placement(id), self.shapes[id.index()].shape) {
            (Placement::Running, Shape::Keyed) => Shape::RunningKeyed,
            (Placement::Running, Shape::Optional) => Shape::RunningOptional,
            (Placement::Running, _) => Shape::RunningSingleton,
            (Placement::Streaming, shape) => unpacked(shape),
            (Placement::Tick, shape) => shape,
        };
        (self.streams[id.index()].shape, self.streams[id.index()].clock) = (shape, tick);
    }

    /// Adds the counterpart of an operator with `#[split]`: the `read_from` that cuts blocks at the root process, or the `write_to`
    /// that formats rows at the partitions. Neither emits elements, so the `gather` behind the latter carries only its rows.
    fn split_file(&mut self, id: OperatorId) {
        let (written, added) = (self.before.operator(id), OperatorId::new(self.streams.len()));
        let gather = written.inputs.first().map(|gather| &mut self.program.operators[gather.index()]);
        let input = gather.map(|gather| std::mem::replace(&mut gather.inputs[0], added));
        let at = input.map_or(self.before.root_of(self.streams[id.index()].at), |input| self.streams[input.index()].at);
        let operator = Operator::new(split::relocated(written.op.clone(), at), input.into_iter().collect());
        let name = written.name.as_ref().map(|name| format!("{name}_split"));
        self.program.operators.push(Operator { name, span: written.span, ..operator });
        self.streams.push(Stream { at, ..self.streams[id.index()].clone() });
        self.stages.origins.push(id);
        self.stages.splits.insert(id, added);
    }

    /// Returns the tick for the scope, stage and location of a written stream.
    fn tick(&mut self, id: OperatorId) -> TickId {
        let (Stream { scope, at, .. }, stage) = (&self.shapes[id.index()], self.stages.assignment.stage(id));
        let (scope, ticks) = (scope.expect("the stream is in a scope"), &mut self.program.ticks);
        *self.stages.ticks.entry((scope, stage, *at)).or_insert_with(|| {
            let mut name = format!("{}_stage_{stage}", ticks[scope.index()].name);
            while ticks.iter().any(|tick| tick.name == name && tick.at == *at) {
                name.push('_');
            }
            ticks.push(Tick { span: ticks[scope.index()].span, ..Tick::new(name, *at) });
            TickId::new(ticks.len() - 1)
        })
    }

    /// Returns an operator outside ticks that emits the elements of a written stream.
    fn outside(&mut self, id: OperatorId) -> OperatorId {
        if self.placement(id) == Placement::Streaming {
            return id;
        }
        let tick = self.tick(id);
        let inside = self.in_tick(id, tick);
        self.add(id, None, Op::AllTicks, inside)
    }

    /// Returns an operator in `tick` that has the elements of a written stream.
    fn in_tick(&mut self, id: OperatorId, tick: TickId) -> OperatorId {
        let (op, input) = match self.placement(id) {
            Placement::Running => (Op::Snapshot(tick), id),
            Placement::Tick if self.tick(id) == tick => return id,
            // A copy gives this tick only the new elements.
            Placement::Tick if self.before.operator(id).op == Op::Persist => {
                (Op::Persist, self.in_tick(self.before.operator(id).inputs[0], tick))
            }
            Placement::Tick | Placement::Streaming => (Op::Batch(tick), self.outside(id)),
        };
        self.add(id, Some(tick), op, input)
    }

    /// Adds the operator that provides the written stream `id` in `clock`, unless it exists.
    fn add(&mut self, id: OperatorId, clock: Option<TickId>, op: Op, input: OperatorId) -> OperatorId {
        *self.made.entry((id, clock)).or_insert_with(|| {
            let (written, stream) = (self.before.operator(id), &self.shapes[id.index()]);
            let name = written.name.as_ref().map(|name| format!("{name}_{}", op.name()));
            self.program.operators.push(Operator { name, span: written.span, ..Operator::new(op, vec![input]) });
            let shape = if clock.is_some() { stream.shape } else { unpacked(stream.shape) };
            self.streams.push(Stream { clock, shape, ..stream.clone() });
            self.stages.origins.push(id);
            OperatorId::new(self.streams.len() - 1)
        })
    }
}

/// Returns the shape of a stream outside ticks, where a value is a collection of at most one element.
fn unpacked(shape: Shape) -> Shape {
    if shape == Shape::Keyed { shape } else { Shape::Collection }
}
