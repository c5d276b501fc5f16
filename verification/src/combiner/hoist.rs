//! Combiners that stand before their root: before the batches of a `union` in a tick, or before a `send`.

use super::build::closure;
use super::{Checked, Conditions, Tree, require};
use crate::scopes::binding_facts;
use suki_ir::check::{Transparency, Vocabulary};
use suki_ir::{LocationKind, Op, Operator, OperatorId, Order, Program, Shape, Stream, TickId};
use suki_subset::Passed;

impl<'a> Conditions<'a> {
    /// Validates the tree behind `root`. If its one reader is a `send`, that is the root, and the combiner runs at the sender.
    pub(super) fn hoisted_tree(&self, root: OperatorId, readers: Vec<OperatorId>) -> Checked<Tree<'a>> {
        let (source, hop) = (self.source, readers[0]);
        if readers.len() > 1 || source.operator(hop).op.name() != "send" {
            return self.tree(root, readers);
        }
        require(
            source.operator(hop).inputs == [root] && !self.readers[hop.index()].is_empty(),
            "it does not read the stream",
        )?;
        let tree = self.tree(hop, self.readers[hop.index()].clone())?;
        require(!tree.aggregates.is_empty(), "the stream reaches no aggregate")?;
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
        let transparency = Transparency::of(source, &Vocabulary::of(source));
        let is_transparent = |id: OperatorId| transparency.check_channel(&self.streams[id.index()].element).is_ok();
        require(
            is_transparent(hop) && tree.aggregates.iter().all(|it| is_transparent(it.id)),
            "the channel may change its elements",
        )?;
        tree.parts.keys().try_for_each(|id| self.is_total(*id))?;
        Ok(Tree { is_at_sender: true, ..tree })
    }

    fn is_total(&self, id: OperatorId) -> Checked<()> {
        const MAY_PANIC: &str = "an operator may panic, so it cannot run at the sender";
        let operator = self.source.operator(id);
        let (closure, passed) = match &operator.op {
            Op::Map(f) | Op::FilterMap(f) | Op::FlatMap(f) => (f, Passed::ByValue),
            Op::Filter(f) | Op::KeyBy(f) => (f, Passed::ByReference),
            // A `reduce` that can be merged only compares and combines fields.
            Op::Batch(_) | Op::Persist | Op::Count | Op::Max | Op::Min | Op::Reduce(_) => return Ok(()),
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
            let sender = streams[program.operator(self.root).inputs[0].index()].at;
            let is_tagged = program.location(sender).kind != LocationKind::Process;
            let tag = Op::Map(closure(if is_tagged { "|partial| (self_id(), partial)" } else { "|partial| partial" }));
            let send = std::mem::replace(&mut program.operators[self.root.index()].op, tag);
            let received = interpose(program, exit, send);
            if is_tagged {
                interpose(program, received, Op::Map(closure("|partial| partial.1")));
            }
            program.ticks[tick.index()].at = sender;
        }
    }
}

/// Appends an operator that reads `stream` in place of its readers, which then read the operator.
fn interpose(program: &mut Program, stream: OperatorId, op: Op) -> OperatorId {
    let id = OperatorId::new(program.operators.len());
    for input in program.operators.iter_mut().flat_map(|it| &mut it.inputs).filter(|input| **input == stream) {
        *input = id;
    }
    program.operators.push(Operator::new(op, vec![stream]));
    id
}
