//! Writes combiners into a program.
//!
//! Existing operators keep their IDs, and new ones are appended. Certificates refer to these IDs, so the checker builds the same
//! operators in the same order.

use super::hoist::{Branch, Hoist, move_to_sender};
use super::{Combiner, Merge, path, selects};
use crate::analyses::lineage::Memo;
use crate::analyses::reached;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use suki_ir::combiner::{KEYED_SUM, LIFT, PARTIAL_SUFFIX, REKEY, SUM, TICK_PREFIX, ZERO};
use suki_ir::locks::closure;
use suki_ir::{Closure, Diagnostic, Fact, Op, Operator, OperatorId, Program, Stream, Tick, TickId, Ty};
use suki_subset::Subset;

/// The predicted rates of a combiner, in elements per unit of workload.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PartialRates {
    /// The elements that enter it.
    pub elements: f64,
    /// Its ticks, over all instances. An aggregate without keys has one partial result for each.
    pub ticks: f64,
    /// The partial results of a keyed aggregate.
    pub entries: f64,
}

/// A program with combiners.
pub struct Rewritten {
    /// The program.
    pub program: Program,
    /// The `all_ticks` operator of each new tick. A combiner before a `union` has one for each operand, and any other has one.
    pub exits: Vec<OperatorId>,
    /// The keyed aggregates that are combined, with their names.
    pub keyed: Vec<(OperatorId, String)>,
}

/// Adds `combiners`, as [`find`](super::find) returns them, to a program.
///
/// Returns `None` if the result has errors, or if the type of an aggregate depended on the closure that was replaced.
pub fn insert(
    source: &Program,
    streams: &[Stream],
    combiners: &[Combiner],
    rates: &dyn Fn(&Combiner) -> PartialRates,
) -> Option<Rewritten> {
    let declared = source.locations.iter().map(|at| &at.name).chain(source.ticks.iter().map(|tick| &tick.name));
    let taken = declared.chain(source.operators.iter().flat_map(|operator| &operator.name)).cloned().collect();
    let rewritten = Rewritten { program: source.clone(), exits: Vec::new(), keyed: Vec::new() };
    let mut builder = Builder { source, streams, subset: Memo::of(source).subset, taken, rewritten };
    combiners.iter().for_each(|combiner| builder.add(combiner, rates(combiner)));
    builder.subset.restore_fold_types((source, streams), &mut builder.rewritten.program);
    let (inferred, diagnostics) = suki_ir::infer(&builder.rewritten.program);
    let mut aggregates = combiners.iter().flat_map(|combiner| combiner.aggregates.keys());
    let is_valid = !diagnostics.iter().any(Diagnostic::is_error)
        && aggregates.all(|id| inferred[id.index()].element == streams[id.index()].element);
    is_valid.then_some(builder.rewritten)
}

struct Builder<'a> {
    source: &'a Program,
    streams: &'a [Stream],
    subset: Rc<Subset>,
    taken: BTreeSet<String>,
    rewritten: Rewritten,
}

impl<'a> Builder<'a> {
    fn operator(&mut self, id: OperatorId) -> &mut Operator {
        &mut self.rewritten.program.operators[id.index()]
    }

    fn push(&mut self, op: Op, inputs: &[OperatorId]) -> OperatorId {
        let operators = &mut self.rewritten.program.operators;
        operators.push(Operator::new(op, inputs.to_vec()));
        OperatorId::new(operators.len() - 1)
    }

    fn fresh(&mut self, mut name: String) -> String {
        while !self.taken.insert(name.clone()) {
            name.push('_');
        }
        name
    }

    fn label(&mut self, id: OperatorId, name: String, rate: Option<f64>) {
        self.operator(id).name = Some(self.fresh(name));
        self.operator(id).facts.extend(rate.map(Fact::Rate));
    }

    /// Declares the next tick at the location of `root`, and returns it with its name.
    fn tick(&mut self, root: OperatorId) -> (TickId, String) {
        let name = self.fresh(format!("{TICK_PREFIX}{}", self.rewritten.exits.len() + 1));
        let ticks = &mut self.rewritten.program.ticks;
        ticks.push(Tick::new(name.clone(), self.streams[root.index()].at));
        (TickId::new(ticks.len() - 1), name)
    }

    /// Moves the combiner `tick` from behind `unions` to the sender of the first branch, and copies it to the other senders.
    fn distribute(&mut self, unions: &[OperatorId], branches: &[Branch], tick: TickId, [entry, exit]: [OperatorId; 2]) {
        let (root, program) = (unions[0], &mut self.rewritten.program);
        let before = |id: OperatorId| if id == entry { Vec::new() } else { program.operator(id).inputs.clone() };
        let inside = BTreeSet::from_iter(reached([exit], before));
        let readers = program.operators.iter_mut().flat_map(|it| &mut it.inputs);
        readers.filter(|input| **input == exit).for_each(|input| *input = root);
        let mut received = BTreeMap::new();
        for (number, branch) in branches.iter().enumerate() {
            let (hop, last) = (branch[0], branch[branch.len() - 1]);
            let (tick, [entry, exit]) =
                if number == 0 { (tick, [entry, exit]) } else { self.copy(&inside, root, [entry, exit]) };
            self.operator(entry).inputs = vec![last];
            let channel = move_to_sender(&mut self.rewritten.program, self.streams, (hop, tick));
            received.insert(last, channel.into_iter().flatten().fold(exit, |input, op| self.push(op, &[input])));
        }
        for union in unions {
            let inputs = self.operator(*union).inputs.iter().map(|id| *received.get(id).unwrap_or(id)).collect();
            *self.operator(*union) = Operator::new(Op::Union, inputs);
        }
    }

    /// Copies the operators `inside` a combiner to a new tick. Returns that tick, and the copies of its entry and its exit.
    fn copy(
        &mut self,
        inside: &BTreeSet<OperatorId>,
        root: OperatorId,
        ends: [OperatorId; 2],
    ) -> (TickId, [OperatorId; 2]) {
        let ((tick, _), first) = (self.tick(root), self.rewritten.program.operators.len());
        let copies: BTreeMap<_, _> = inside.iter().copied().zip((first..).map(OperatorId::new)).collect();
        for id in inside {
            let mut copy = self.operator(*id).clone();
            copy.inputs.iter_mut().for_each(|input| *input = *copies.get(input).unwrap_or(input));
            copy.name = copy.name.map(|name| self.fresh(format!("{name}_{}", self.rewritten.exits.len() + 1)));
            copy.facts.retain(super::is_estimate);
            self.rewritten.program.operators.push(copy);
        }
        let [entry, exit] = ends.map(|id| copies[&id]);
        self.operator(entry).op = Op::Batch(tick);
        self.rewritten.exits.push(exit);
        (tick, [entry, exit])
    }

    fn add(&mut self, combiner: &Combiner, rates: PartialRates) {
        let (source, root) = (self.source, combiner.root);
        let (tick, name) = self.tick(root);
        let entry = self.push(Op::Batch(tick), &[root]);
        let stays = |id: &OperatorId| matches!(source.operator(*id).op, Op::Batch(_) | Op::Persist);
        // The facts of a `batch` describe the original elements, which it no longer carries.
        if combiner.tree.iter().any(|id| stays(id) && !source.operator(*id).facts.is_empty()) {
            self.label(entry, format!("{name}_elements"), Some(rates.elements));
        }
        let before = |id: OperatorId| path(source, root, id).skip(1);
        let sent = |id: OperatorId| before(id).find(|id| !stays(id)).unwrap_or(entry);
        let types: Vec<&Ty> = combiner.aggregates.iter().map(|(id, merge)| self.partial_type(*id, merge)).collect();
        let empty: Vec<String> =
            types.iter().map(|ty| format!("Vec::<{}>::new(),", self.subset.qualified(ty))).collect();
        let mut results = None;
        for (index, (id, merge)) in combiner.aggregates.iter().enumerate() {
            let is_filtered = before(*id).any(|id| selects(&source.operator(id).op));
            let mut partials = self.partial(*id, merge, sent(*id), is_filtered, rates);
            if combiner.is_packed {
                let mut fields = empty.clone();
                fields[index] = "vec![partial],".into();
                partials = self.push(Op::Map(closure(&format!("|partial| ({})", fields.concat()))), &[partials]);
            }
            results = Some(results.map_or(partials, |earlier| self.push(Op::Union, &[earlier, partials])));
        }
        let copied = combiner.copied.map_or(Op::Max, |id| source.operator(id).op.clone());
        let mut results = results.unwrap_or_else(|| self.push(copied, &[entry]));
        if combiner.is_packed {
            let extend = |index| format!("packed.{index}.extend(partial.{index});");
            let init = closure(&format!("|| ({})", empty.concat()));
            let extends: String = (0..empty.len()).map(extend).collect();
            let step = closure(&format!("#[commutative] |packed, partial| {{ {extends} }}"));
            results = self.push(Op::Fold { init, step }, &[results]);
        }
        if combiner.is_packed || combiner.aggregates.is_empty() {
            results = self.push(Op::FlatMap(closure(LIFT)), &[results]);
            self.label(results, format!("{name}_result"), Some(rates.ticks));
        }
        let unordered = self.push(Op::Unordered, &[results]);
        let exit = self.push(Op::AllTicks, &[unordered]);
        self.rewritten.exits.push(exit);
        // An ordered stream reaches all of its readers in step.
        let arrived = if combiner.is_packed { self.push(Op::ArrivalOrder, &[exit]) } else { exit };
        let received = |id: OperatorId| before(id).find(stays).unwrap_or(arrived);
        for id in combiner.tree.iter().filter(|id| !combiner.aggregates.contains_key(id)) {
            if stays(id) {
                *self.operator(*id) = Operator::new(source.operator(*id).op.clone(), vec![received(*id)]);
            } else {
                self.operator(*id).inputs = vec![sent(*id)];
            }
        }
        for (index, (id, merge)) in combiner.aggregates.iter().enumerate() {
            let mut input = received(*id);
            if combiner.is_packed {
                input = self.push(Op::FlatMap(closure(&format!("|packed| packed.{index}"))), &[input]);
                let rate = if self.key(*id).is_some() { rates.entries } else { rates.ticks };
                let name = format!("{}_received", self.name(*id));
                self.label(input, name, Some(rate));
            }
            self.merge(*id, merge, input);
        }
        combiner.hoist.apply(&mut self.rewritten.program, self.streams, tick, [entry, exit, arrived]);
        if let Hoist::Operands { unions, branches } = &combiner.hoist {
            self.distribute(unions, branches, tick, [entry, exit]);
        }
        if combiner.aggregates.is_empty() {
            let inputs = &mut self.operator(combiner.readers[0]).inputs;
            inputs.pop();
            inputs.push(exit);
        }
    }

    fn key(&self, aggregate: OperatorId) -> Option<Closure> {
        match &self.source.operator(self.source.operator(aggregate).inputs[0]).op {
            Op::KeyBy(key) => Some(key.clone()),
            _ => None,
        }
    }

    /// Returns the name of an aggregate. One without a name gets the name under which snapshots store its state.
    fn name(&mut self, id: OperatorId) -> String {
        if let Some(name) = &self.operator(id).name {
            return name.clone();
        }
        let of_port = |port: &str| {
            let name = port.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
            if name.starts_with(|letter: char| letter.is_ascii_digit()) { format!("_{name}") } else { name }
        };
        let name = self.fresh(suki_ir::state::names(self.source, &[], of_port).swap_remove(id.index()));
        self.operator(id).name = Some(name.clone());
        name
    }

    /// Adds the copy of an aggregate to the combiner, and returns the collection of its results.
    fn partial(
        &mut self,
        id: OperatorId,
        merge: &Merge,
        input: OperatorId,
        is_filtered: bool,
        rates: PartialRates,
    ) -> OperatorId {
        let (name, is_keyed, written) = (self.name(id), self.key(id).is_some(), self.source.operator(id));
        let mut partial = self.push(written.op.clone(), &[input]);
        self.operator(partial).annotation.clone_from(&written.annotation);
        self.label(partial, format!("{name}{PARTIAL_SUFFIX}"), is_keyed.then_some(rates.entries));
        if is_keyed {
            self.rewritten.keyed.push((id, name));
            return self.push(if *merge == Merge::Same { Op::Values } else { Op::Entries }, &[partial]);
        }
        // A result for no elements would wake a tick that reads the aggregate.
        if is_filtered && *merge != Merge::Same {
            let units = self.push(Op::Map(closure("|_| ()")), &[input]);
            let any = self.push(Op::Max, &[units]);
            partial = self.push(Op::FilterIfSome, &[partial, any]);
        }
        let lifted = self.push(Op::FlatMap(closure(LIFT)), &[partial]);
        self.label(lifted, format!("{name}_result"), Some(rates.ticks));
        lifted
    }

    /// Makes an aggregate merge the partial results of `input`.
    fn merge(&mut self, id: OperatorId, merge: &Merge, mut input: OperatorId) {
        let key = self.key(id);
        if let Some(key) = &key {
            input = self.push(Op::KeyBy(if *merge == Merge::Same { key.clone() } else { closure(REKEY) }), &[input]);
        }
        let op = merging_operator(&self.source.operator(id).op, merge, key.is_some());
        (self.operator(id).op, self.operator(id).inputs) = (op, vec![input]);
    }

    fn partial_type(&self, id: OperatorId, merge: &Merge) -> &'a Ty {
        match &self.streams[id.index()].element {
            Ty::Tuple(pair) if *merge == Merge::Same && self.key(id).is_some() => &pair[1],
            result => result,
        }
    }
}

/// Returns the aggregate that merges the partial results of `aggregate`.
pub(crate) fn merging_operator(aggregate: &Op, merge: &Merge, is_keyed: bool) -> Op {
    match (merge, aggregate) {
        (Merge::Sum, _) => Op::Fold { init: closure(ZERO), step: closure(if is_keyed { KEYED_SUM } else { SUM }) },
        (Merge::Fields(fields), Op::Fold { init, .. }) => {
            Op::Fold { init: init.clone(), step: closure(&suki_ir::combiner::merging_step(fields, is_keyed)) }
        }
        (_, same) => same.clone(),
    }
}
