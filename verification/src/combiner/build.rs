//! The right side of `combine-before-send`: the source with a combiner for each validated tree.
//!
//! Operators of the source keep their IDs. Certificates name the appended ones too, so their order is part of the format.

use super::{Aggregate, Part, Tree};
use std::collections::BTreeSet;
use suki_ir::{Closure, Op, Operator, OperatorId, Program, Span, Stream, Tick, TickId, Ty};
use suki_subset::Subset;

/// The names that the closures below bind.
pub(super) const PARAMETERS: [&str; 4] = ["key", "merged", "packed", "partial"];
const LIFT: &str = "|partial| [partial]";

pub(super) struct Builder<'a> {
    source: &'a Program,
    streams: &'a [Stream],
    program: Program,
    changed: BTreeSet<OperatorId>,
    exits: BTreeSet<OperatorId>,
}

impl<'a> Builder<'a> {
    pub fn new(source: &'a Program, streams: &'a [Stream]) -> Self {
        Self { source, streams, program: source.clone(), changed: BTreeSet::new(), exits: BTreeSet::new() }
    }

    /// Returns the program, the operators of the source that carry partial results, and the exits of the combiners.
    pub fn finish(self) -> (Program, BTreeSet<OperatorId>, BTreeSet<OperatorId>) {
        (self.program, self.changed, self.exits)
    }

    fn push(&mut self, op: Op, inputs: &[OperatorId]) -> OperatorId {
        self.program.operators.push(Operator::new(op, inputs.to_vec()));
        OperatorId::new(self.program.operators.len() - 1)
    }

    fn chain(&mut self, input: OperatorId, ops: impl IntoIterator<Item = Op>) -> OperatorId {
        ops.into_iter().fold(input, |input, op| self.push(op, &[input]))
    }

    /// Writes the combiner of a tree. `names` has the name of its tick, or one name for each operand of a union.
    pub fn add(&mut self, tree: &Tree<'_>, names: &[&str], subset: &Subset) {
        let (source, tick) = (self.source, TickId::new(self.program.ticks.len()));
        self.program.ticks.push(Tick::new(names[0], self.streams[tree.root.index()].at));
        let entry = self.push(Op::Batch(tick), &[tree.root]);
        if tree.aggregates.is_empty() {
            let copied = tree.copied.map_or(Op::Max, |id| source.operator(id).op.clone());
            let exit = self.chain(entry, [copied, Op::FlatMap(closure(LIFT)), Op::Unordered, Op::AllTicks]);
            self.exits.insert(exit);
            let inputs = &mut self.program.operators[tree.reader.index()].inputs;
            inputs.pop();
            return inputs.push(exit);
        }
        // Stateless stages run in the combiner. `batch` and `persist` stay, and carry its results.
        let stays = |part: Part<'_>| part == Part::Batch || part == Part::Persist;
        let nearest =
            |id, wanted: bool| tree.before(source, id).find(|(_, part)| stays(*part) == wanted).map(|(id, _)| id);
        // One message for each batch: no tick is lost, and no reader sees only some results of a batch.
        let is_packed = tree.is_packed(source);
        let types: Vec<Ty> = tree.aggregates.iter().map(|it| subset.qualified(self.partial_type(it))).collect();
        let lists = |filled: Option<usize>| -> String {
            let list = |(index, ty)| match filled == Some(index) {
                true => "vec![partial],".to_string(),
                false => format!("Vec::<{ty}>::new(),"),
            };
            types.iter().enumerate().map(list).collect()
        };
        let mut results = entry;
        for (index, aggregate) in tree.aggregates.iter().enumerate() {
            let input = nearest(aggregate.id, false).unwrap_or(entry);
            let partials = self.partial(aggregate, input, tree.is_filtered(source, aggregate.id));
            let pack = is_packed.then(|| Op::Map(closure(&format!("|partial| ({})", lists(Some(index))))));
            let partials = self.chain(partials, pack);
            results = if index == 0 { partials } else { self.push(Op::Union, &[results, partials]) };
        }
        if is_packed {
            let body: String =
                (0..types.len()).map(|index| format!("packed.{index}.extend(partial.{index});")).collect();
            let init = closure(&format!("|| ({})", lists(None)));
            let step = closure(&format!("#[commutative] |packed, partial| {{ {body} }}"));
            results = self.chain(results, [Op::Fold { init, step }, Op::FlatMap(closure(LIFT))]);
        }
        let exit = self.chain(results, [Op::Unordered, Op::AllTicks]);
        self.exits.insert(exit);
        // The order makes the paths to the aggregates a bundle, which the plan must keep in step.
        let arrived = self.chain(exit, is_packed.then_some(Op::ArrivalOrder));
        for (id, part) in tree.parts.iter().filter(|(_, part)| **part != Part::Aggregate) {
            let operator = &mut self.program.operators[id.index()];
            if stays(*part) {
                *operator = Operator::new(operator.op.clone(), vec![nearest(*id, true).unwrap_or(arrived)]);
                self.changed.insert(*id);
            } else {
                operator.inputs = vec![nearest(*id, false).unwrap_or(entry)];
            }
        }
        for (index, aggregate) in tree.aggregates.iter().enumerate() {
            let unpack = is_packed.then(|| Op::FlatMap(closure(&format!("|packed| packed.{index}"))));
            let received = nearest(aggregate.id, true).unwrap_or(arrived);
            let input = self.chain(received, unpack.into_iter().chain(rekey(aggregate)));
            let operator = &mut self.program.operators[aggregate.id.index()];
            operator.inputs = vec![input];
            if let Some(merge) = merge(aggregate) {
                operator.op = merge;
            }
        }
        tree.hoist(&mut self.program, self.streams, tick, [entry, exit, arrived]);
        if !tree.unions.is_empty() {
            self.exits.extend(tree.distribute(&mut self.program, self.streams, (tick, names), [entry, exit]));
            self.changed.extend(&tree.unions);
        }
    }

    fn partial_type(&self, aggregate: &Aggregate<'_>) -> &'a Ty {
        match (&self.streams[aggregate.id.index()].element, aggregate.key, &aggregate.fields) {
            (Ty::Tuple(pair), Some(_), None) => &pair[1],
            (result, ..) => result,
        }
    }

    /// Adds the copy of an aggregate, and returns the collection of its results. That is empty if the input is.
    fn partial(&mut self, aggregate: &Aggregate<'_>, input: OperatorId, may_be_empty: bool) -> OperatorId {
        let written = self.source.operator(aggregate.id);
        let mut partial = self.push(written.op.clone(), &[input]);
        self.program.operators[partial.index()].annotation.clone_from(&written.annotation);
        if aggregate.key.is_none() && may_be_empty && aggregate.fields.is_some() {
            let any = self.chain(input, [Op::Map(closure("|_| ()")), Op::Max]);
            partial = self.push(Op::FilterIfSome, &[partial, any]);
        }
        self.push(results(aggregate), &[partial])
    }
}

/// Returns the operators from the copy of the aggregate `op` to the merge of its results.
pub(super) fn chain(op: &Op, aggregate: &Aggregate<'_>) -> Vec<Op> {
    let merge = merge(aggregate).unwrap_or_else(|| op.clone());
    [op.clone(), results(aggregate)].into_iter().chain(rekey(aggregate)).chain([merge]).collect()
}

/// Returns the operator that turns the result of the copy into a collection.
fn results(aggregate: &Aggregate<'_>) -> Op {
    match (aggregate.key, &aggregate.fields) {
        (Some(_), Some(_)) => Op::Entries,
        (Some(_), None) => Op::Values,
        (None, _) => Op::FlatMap(closure(LIFT)),
    }
}

/// Returns the `key_by` for the partial results of a keyed aggregate.
fn rekey(aggregate: &Aggregate<'_>) -> Option<Op> {
    let key = aggregate.key?;
    Some(Op::KeyBy(if aggregate.fields.is_some() { closure("|(key, _)| key.clone()") } else { key.clone() }))
}

/// Returns the `fold` that merges the partial results of a `count` or `fold`.
fn merge(aggregate: &Aggregate<'_>) -> Option<Op> {
    let (init, fields) = aggregate.fields.as_ref()?;
    let parameters = if aggregate.key.is_some() { "|merged, (_, partial)|" } else { "|merged, partial|" };
    let Some(init) = init else {
        let step = closure(&format!("#[commutative] {parameters} *merged += partial"));
        return Some(Op::Fold { init: closure("|| 0u64"), step });
    };
    let step = closure(&suki_ir::combiner::merging_step(fields, aggregate.key.is_some()));
    Some(Op::Fold { init: (*init).clone(), step })
}

pub(crate) fn closure(text: &str) -> Closure {
    Closure::from_canonical(text.parse().map_or_else(|_| text.to_string(), suki_ir::text::tokens), Span::NONE)
}
