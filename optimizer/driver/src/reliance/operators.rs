//! The flow of values through the operators and the workload of a program.

use super::Reliance;
use super::classes::{Class, ITEM, Mark};
use super::code::{Effect, Reader};
use std::collections::BTreeMap;
use suki_ir::{Clause, Closure, Kind, LocationKind, Op, OperatorId, Program, Shape, Stream};
use suki_subset::code::Code;

/// A closure that updates a state for each element.
pub struct Step {
    /// The state. That of a keyed operator is a table.
    pub state: Class,
    pub input: Class,
    pub output: Class,
    pub effects: Vec<Effect>,
}

struct Flow<'a> {
    program: &'a Program,
    streams: &'a [Stream],
    reader: Reader<'a>,
    elements: Vec<Class>,
    steps: BTreeMap<OperatorId, Vec<Step>>,
}

impl<'a> Reliance<'a> {
    /// Analyzes a program without errors, whose operators yield `streams`.
    pub fn of(program: &'a Program, streams: &'a [Stream]) -> Self {
        let code = Code::of(program);
        let mut reader = Reader::new(&code);
        let elements = streams.iter().map(|stream| reader.typed(&code.ty(&stream.element))).collect();
        let mut flow = Flow { program, streams, reader, elements, steps: BTreeMap::new() };
        for id in program.operator_ids() {
            flow.reader.operator = Some(id);
            let element = flow.element(id);
            flow.reader.classes.merge(flow.elements[id.index()], element);
        }
        flow.reader.operator = None;
        program.clauses().for_each(|clause| _ = flow.clause(clause));
        let Flow { reader, elements, steps, .. } = flow;
        let (is_complete, Reader { mut classes, increments, .. }) = (reader.is_complete(), reader);
        classes.finish(&code);
        Self { program, streams, classes, elements, steps, increments, is_complete }
    }
}

impl Flow<'_> {
    fn call(&mut self, closure: &Closure, arguments: &[Class]) -> Class {
        match self.reader.code.closure(closure) {
            Some(closure) => self.reader.closure(&closure, arguments),
            None => self.reader.unknown(arguments),
        }
    }

    fn halves(&mut self, pair: Class) -> [Class; 2] {
        ["0", "1"].map(|name| self.reader.classes.field(pair, name))
    }

    fn pair(&mut self, first: Class, second: Class) -> Class {
        self.reader.classes.tuple(&[first, second])
    }

    /// Returns the class of an operator's results.
    fn element(&mut self, id: OperatorId) -> Class {
        let (operator, fresh) = (self.program.operator(id), self.reader.classes.fresh());
        let inputs = Vec::from_iter(operator.inputs.iter().map(|input| self.elements[input.index()]));
        let Some(&input) = inputs.first() else { return fresh };
        let stream = &self.streams[operator.inputs[0].index()];
        match &operator.op {
            Op::Output { .. } => fresh,
            Op::Map(closure) => self.call(closure, &[input]),
            Op::Filter(closure) | Op::Inspect(closure) => {
                self.call(closure, &[input]);
                input
            }
            Op::FilterMap(closure) | Op::FlatMap(closure) => {
                let results = self.call(closure, &[input]);
                self.reader.classes.field(results, ITEM)
            }
            Op::KeyBy(key) => {
                let key = self.call(key, &[input]);
                self.pair(key, input)
            }
            Op::Keys => self.halves(input)[0],
            Op::Values => self.halves(input)[1],
            Op::Union | Op::UnwrapOr => self.reader.classes.merge(input, inputs[1]),
            Op::CrossProduct | Op::CrossSingleton => self.pair(input, inputs[1]),
            Op::Deal { .. } => self.pair(fresh, input),
            Op::Join { until } => {
                let ([key, left], [other_key, right]) = (self.halves(input), self.halves(inputs[1]));
                self.reader.classes.merge(key, other_key);
                self.watermark(until.as_ref(), key, &inputs);
                let both = self.pair(left, right);
                self.pair(key, both)
            }
            Op::Quorum { key, until, .. } => {
                let vote = self.halves(input)[1];
                let key = self.call(key, &[vote]);
                self.watermark(until.as_ref(), key, &inputs);
                key
            }
            op if op.kind() == Kind::Hop => {
                let sent = if matches!(op, Op::Demux { .. }) { self.halves(input)[1] } else { input };
                match self.program.location(stream.at).kind {
                    LocationKind::Process => sent,
                    _ if self.streams[id.index()].shape == Shape::Keyed => self.reader.unknown(&inputs),
                    _ => self.pair(fresh, sent),
                }
            }
            Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) | Op::Count if stream.shape == Shape::Keyed => {
                let [key, value] = self.halves(input);
                let result = self.aggregate(id, Some(key), value);
                self.pair(key, result)
            }
            Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) | Op::Count => self.aggregate(id, None, input),
            Op::Max | Op::Min | Op::Sort => self.reader.classes.mark(input, Mark::Ordered),
            Op::PersistTo { log } if super::orders::is_recovered(self.program, log) => {
                self.reader.classes.mark(input, Mark::Opaque)
            }
            Op::Entries | Op::Unordered | Op::Unique | Op::ArrivalOrder | Op::PersistTo { .. } => input,
            Op::Batch(_) | Op::Snapshot(_) | Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic => input,
            Op::Persist | Op::Delta | Op::DeferTick { .. } | Op::FilterIfSome | Op::FilterIfNone => input,
            _ => self.reader.unknown(&inputs),
        }
    }

    fn watermark(&mut self, until: Option<&Closure>, key: Class, inputs: &[Class]) {
        if let Some((position, watermark)) = until.zip(inputs.last()) {
            let position = self.call(position, &[key]);
            self.reader.compare(position, *watermark);
        }
    }

    /// Reads an operator that has a state, or one for each `key`, and returns the class of its results.
    fn aggregate(&mut self, id: OperatorId, key: Option<Class>, input: Class) -> Class {
        let op = &self.program.operator(id).op;
        let (state, step) = match op {
            Op::Scan { init, step } | Op::Fold { init, step } => (self.call(init, &[]), step),
            Op::Reduce(step) => (input, step),
            _ => return self.reader.classes.marked(Mark::Computed),
        };
        let output = if matches!(op, Op::Scan { .. }) { self.reader.classes.fresh() } else { state };
        let out = self.reader.classes.list(output);
        let effects = self.effects(step, &[state, input, out]);
        let state = key.map_or(state, |key| self.reader.classes.table(key, Some(state)));
        if !step.has_attribute("commutative") {
            self.steps.entry(id).or_default().push(Step { state, input, output, effects });
        }
        output
    }

    fn effects(&mut self, step: &Closure, arguments: &[Class]) -> Vec<Effect> {
        self.reader.effects.clear();
        self.call(step, arguments);
        std::mem::take(&mut self.reader.effects)
    }

    /// Returns the output called `name`, and the class of the values that a client gets from it.
    fn output(&mut self, name: &str) -> Option<(OperatorId, Class)> {
        let program = self.program;
        let id = program
            .operator_ids()
            .find(|id| matches!(&program.operator(*id).op, Op::Output { port, .. } if port == name))?;
        Some((id, self.halves(self.elements[program.operator(id).inputs[0].index()])[1]))
    }

    /// Reads the clauses that test replies.
    fn clause(&mut self, clause: &Clause) -> Option<()> {
        let request = self.reader.classes.fresh();
        match clause {
            Clause::Invariant { port, init, holds } => {
                let ((id, input), state) = (self.output(port)?, self.call(init, &[]));
                let effects = if self.reader.code.closure(holds)?.parameters.len() == 2 {
                    self.effects(holds, &[state, input])
                } else {
                    let reply = self.reader.classes.items(input);
                    self.effects(holds, &[state, request, reply])
                };
                self.steps.entry(id).or_default().push(Step { state, input, output: state, effects });
            }
            Clause::Linearizable { init, apply, value, place, .. } => {
                let state = self.call(init, &[]);
                let expected = self.call(apply, &[state, request]);
                for clause in &self.program.workload.as_ref()?.clauses {
                    let Clause::Answer { output, .. } = clause else { continue };
                    let (_, reply) = self.output(output)?;
                    let found = self.call(value, &[reply]);
                    self.reader.classes.merge(expected, found);
                    if let Some(place) = place.as_ref().map(|place| self.call(place, &[reply])) {
                        self.reader.classes.mark(place, Mark::Ordered);
                    }
                }
            }
            _ => {}
        }
        Some(())
    }
}
