//! Combiners that stand before their root: before the batches of a `union` in a tick, before a `send`, or before the `send` of each
//! operand of a `union`.

use super::build::closure;
use super::{Checked, Conditions, Tree, require};
use crate::scopes::binding_facts;
use std::collections::BTreeMap;
use suki_ir::check::{Transparency, Vocabulary};
use suki_ir::reach::reached;
use suki_ir::{LocationKind, Op, Operator, OperatorId, Order, Program, Shape, Stream, Tick, TickId};
use suki_subset::Passed;

impl<'a> Conditions<'a> {
    /// Validates the tree behind `root`. If its one reader is a `send`, the combiner runs at the sender.
    ///
    /// The root is then that `send`, or the outermost `union` that its elements reach through stateless operators alone.
    pub(super) fn hoisted_tree(&self, root: OperatorId, readers: Vec<OperatorId>) -> Checked<Tree<'a>> {
        let (source, hop) = (self.source, readers[0]);
        if readers.len() > 1 || source.operator(hop).op.name() != "send" {
            return self.tree(root, readers);
        }
        require(
            source.operator(hop).inputs == [root] && !self.readers[hop.index()].is_empty(),
            "it does not read the stream",
        )?;
        let united = self.union_behind(hop);
        let mut tree = self.tree(united.unwrap_or(hop), self.readers[united.unwrap_or(hop).index()].clone())?;
        require(!tree.aggregates.is_empty(), "the stream reaches no aggregate")?;
        let transparency = Transparency::of(source, &Vocabulary::of(source));
        match united {
            Some(union) => self.add_operands(&mut tree, union)?,
            None => tree.is_at_sender = true,
        }
        let hops = Vec::from_iter(tree.operands.iter().map(|[hop, _]| *hop).chain([hop]));
        hops.iter().try_for_each(|hop| self.is_plain_send(*hop))?;
        let mut sent = hops.into_iter().chain(tree.aggregates.iter().map(|it| it.id));
        let is_transparent = |id: OperatorId| transparency.check_channel(&self.streams[id.index()].element).is_ok();
        require(sent.all(is_transparent), "the channel may change its elements")?;
        tree.parts.keys().try_for_each(|id| self.is_total(*id))?;
        Ok(tree)
    }

    /// Returns the only reader of a stream.
    fn only_reader(&self, id: OperatorId) -> Option<OperatorId> {
        if let [reader] = self.readers[id.index()][..] { Some(reader) } else { None }
    }

    fn is_stage(&self, id: OperatorId) -> bool {
        matches!(
            self.source.operator(id).op,
            Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::Unordered
        )
    }

    /// Returns the outermost of the nested unions that the elements of `hop` reach, if only stateless operators read them before.
    fn union_behind(&self, hop: OperatorId) -> Option<OperatorId> {
        // Every cycle has a hop, so this ends.
        let path = std::iter::successors(self.only_reader(hop), |id| self.only_reader(*id));
        path.skip_while(|id| self.is_stage(*id)).take_while(|id| self.source.operator(*id).op == Op::Union).last()
    }

    /// Validates the operands of the nested unions that yield `root`. Each must end with a `send` and total stateless operators.
    fn add_operands(&self, tree: &mut Tree<'a>, root: OperatorId) -> Checked<()> {
        let is_private = |id: OperatorId| {
            require(
                id == root || self.only_reader(id).is_some(),
                "the elements also reach an operator that is no aggregate",
            )?;
            self.is_closed(id)
        };
        let mut open = vec![root];
        while let Some(last) = open.pop() {
            let mut id = last;
            while is_private(id).map(|()| self.is_stage(id))? {
                self.is_total(id)?;
                id = self.source.operator(id).inputs[0];
            }
            let operator = self.source.operator(id);
            match operator.op {
                Op::Union if id == last && binding_facts(operator).next().is_none() => {
                    tree.unions.push(id);
                    open.extend(operator.inputs.iter().rev());
                }
                Op::Send { .. } => tree.operands.push([id, last]),
                _ => return Err("an operand of the union does not come from a `send`"),
            }
        }
        Ok(())
    }

    /// Requires a reliable `send` of a collection, between two locations that never restart without their state.
    fn is_plain_send(&self, hop: OperatorId) -> Checked<()> {
        let (source, root) = (self.source, self.source.operator(hop).inputs[0]);
        require(
            binding_facts(source.operator(hop)).next().is_none(),
            "the `send` does more than pass its elements on",
        )?;
        for Stream { at, shape, .. } in [root, hop].map(|id| &self.streams[id.index()]) {
            let recovers = source.operators.iter().any(|it| it.op.recovers().is_some_and(|(_, own)| own == *at));
            require(
                !recovers && !source.rejoins(*at) && !source.is_lazy(*at),
                "an end of the `send` may lose its state",
            )?;
            let is_inner = source.location(*at).kind != LocationKind::External;
            require(is_inner && *shape == Shape::Collection, "the sender is a client, or sends no collection")?;
        }
        Ok(())
    }

    fn is_total(&self, id: OperatorId) -> Checked<()> {
        const MAY_PANIC: &str = "an operator may panic, so it cannot run at the sender";
        let operator = self.source.operator(id);
        let (closure, passed) = match &operator.op {
            Op::Map(f) | Op::FilterMap(f) | Op::FlatMap(f) => (f, Passed::ByValue),
            Op::Filter(f) | Op::KeyBy(f) => (f, Passed::ByReference),
            // A `reduce` that can be merged only compares and combines fields. Its sums overflow only if those of the source do.
            Op::Unordered | Op::Batch(_) | Op::Persist | Op::Count | Op::Max | Op::Min | Op::Reduce(_) => return Ok(()),
            Op::Fold { init, step } if self.streams[operator.inputs[0].index()].shape == Shape::Collection => {
                let accumulator = &self.streams[id.index()].element;
                return require(self.subset.is_total_fold(init.text(), step.text(), accumulator), MAY_PANIC);
            }
            _ => return Err(MAY_PANIC),
        };
        self.subset
            .over(&self.streams[operator.inputs[0].index()].element)
            .total(closure.text(), passed)
            .map_err(|_| MAY_PANIC)
    }

    /// Returns the batches of which `root`, a stream in a tick, has one element for each. Only `readers` may see their elements.
    pub(super) fn united_batches(&self, root: OperatorId, readers: &[OperatorId]) -> Checked<Vec<OperatorId>> {
        let (mut open, mut batches) = (vec![root], Vec::new());
        while let Some(id) = open.pop() {
            let (operator, own) = (self.source.operator(id), &self.readers[id.index()]);
            let is_private = if id == root { own == readers } else { own.len() == 1 };
            require(is_private, "the elements also reach an operator that is no aggregate")?;
            require(self.streams[id.index()].order == Order::None, "the stream is ordered")?;
            self.is_closed(id)?;
            match operator.op {
                Op::Union | Op::Map(_) => open.extend(&operator.inputs),
                Op::Batch(_) if !self.first_elements.contains(&operator.inputs[0]) => batches.push(id),
                _ => return Err("the stream is no union of batches that may be delayed"),
            }
        }
        Ok(batches)
    }
}

impl Tree<'_> {
    /// Moves the combiner `tick`, which has been written behind the root. `arrived` is the stream that the tree reads.
    pub(super) fn hoist(
        &self,
        program: &mut Program,
        streams: &[Stream],
        tick: TickId,
        [entry, exit, arrived]: [OperatorId; 3],
    ) {
        if let Some(written) = streams[self.root.index()].clock {
            interpose(program, arrived, Op::Batch(written));
            program.operators[entry.index()].op = Op::Unordered;
            self.batches.iter().for_each(|id| program.operators[id.index()].op = Op::Batch(tick));
        } else if self.is_at_sender {
            let channel = move_to_sender(program, streams, self.root, tick);
            channel.into_iter().fold(exit, |stream, op| interpose(program, stream, op));
        }
    }

    /// Moves the combiner `tick` from behind the unions to the sender of the first operand, and appends a copy with the next of
    /// the `names` for each other one. Returns the exits of all.
    pub(super) fn distribute(
        &self,
        program: &mut Program,
        streams: &[Stream],
        (tick, names): (TickId, &[&str]),
        [entry, exit]: [OperatorId; 2],
    ) -> Vec<OperatorId> {
        let inside = reached([exit], |id| if id == entry { Vec::new() } else { program.operator(id).inputs.clone() });
        for input in program.operators.iter_mut().flat_map(|it| &mut it.inputs).filter(|input| **input == exit) {
            *input = self.root;
        }
        let (mut exits, mut received) = (Vec::new(), BTreeMap::new());
        for (number, [hop, last]) in self.operands.iter().copied().enumerate() {
            let (mut tick, mut entry, mut exit) = (tick, entry, exit);
            if number > 0 {
                let ids = (program.operators.len()..).map(OperatorId::new);
                let copies: BTreeMap<_, _> = inside.iter().copied().zip(ids).collect();
                for id in &inside {
                    let Operator { op, inputs, annotation, .. } = program.operator(*id).clone();
                    let inputs = inputs.iter().map(|input| *copies.get(input).unwrap_or(input)).collect();
                    program.operators.push(Operator { annotation, ..Operator::new(op, inputs) });
                }
                (tick, entry, exit) = (TickId::new(program.ticks.len()), copies[&entry], copies[&exit]);
                program.ticks.push(Tick::new(names[number], streams[self.root.index()].at));
            }
            program.operators[entry.index()] = Operator::new(Op::Batch(tick), vec![last]);
            let channel = move_to_sender(program, streams, hop, tick);
            received.insert(last, channel.into_iter().fold(exit, |input, op| append(program, input, op)));
            exits.push(exit);
        }
        for union in &self.unions {
            let inputs = program.operator(*union).inputs.iter().map(|id| *received.get(id).unwrap_or(id)).collect();
            program.operators[union.index()] = Operator::new(Op::Union, inputs);
        }
        exits
    }
}

/// Moves `tick` to the sender of `hop`, which becomes a `map` that adds the same tag. Returns the channel for the tick's results.
fn move_to_sender(program: &mut Program, streams: &[Stream], hop: OperatorId, tick: TickId) -> Vec<Op> {
    let sender = streams[program.operator(hop).inputs[0].index()].at;
    let is_tagged = program.location(sender).kind != LocationKind::Process;
    let tag = Op::Map(closure(if is_tagged { "|partial| (self_id(), partial)" } else { "|partial| partial" }));
    let send = std::mem::replace(&mut program.operators[hop.index()].op, tag);
    program.ticks[tick.index()].at = sender;
    std::iter::once(send).chain(is_tagged.then(|| Op::Map(closure("|partial| partial.1")))).collect()
}

fn append(program: &mut Program, input: OperatorId, op: Op) -> OperatorId {
    program.operators.push(Operator::new(op, vec![input]));
    OperatorId::new(program.operators.len() - 1)
}

/// Appends an operator that reads `stream` in place of its readers, which then read the operator.
fn interpose(program: &mut Program, stream: OperatorId, op: Op) -> OperatorId {
    let id = OperatorId::new(program.operators.len());
    for input in program.operators.iter_mut().flat_map(|it| &mut it.inputs).filter(|input| **input == stream) {
        *input = id;
    }
    append(program, stream, op)
}
