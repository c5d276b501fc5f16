//! Combiners that stand before their root: before the batches of a `union` in a tick, or before a `send`.

use super::{Combiner, Finder, Obstacle, closure, path, require, selects};
use suki_ir::check::{Transparency, Vocabulary};
use suki_ir::dataflow::is_restartable;
use suki_ir::{LocationKind, Op, Operator, OperatorId, Order, Program, Stream, TickId};
use suki_subset::Passed;

/// The operators before its root that a combiner passes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Hoist {
    None,
    /// The root is a union of these batches, which enter the combiner instead of their tick.
    Batches(Vec<OperatorId>),
    /// The root is a `send`, which carries the partial results instead.
    Send,
}

impl Hoist {
    pub fn batches(&self) -> &[OperatorId] {
        if let Hoist::Batches(batches) = self { batches } else { &[] }
    }

    /// Moves the combiner `tick`, which has been written behind its root. `arrived` is the stream that the tree reads.
    pub fn apply(
        &self,
        program: &mut Program,
        streams: &[Stream],
        tick: TickId,
        [entry, exit, arrived]: [OperatorId; 3],
    ) {
        let root = program.operator(entry).inputs[0];
        match self {
            Hoist::None => {}
            Hoist::Batches(batches) => {
                let written = program.operator(batches[0]).op.clone();
                insert_after(program, arrived, written);
                batches.iter().for_each(|id| program.operators[id.index()].op = Op::Batch(tick));
                program.operators[entry.index()].op = Op::Unordered;
            }
            Hoist::Send => {
                let (send, sent) = (program.operator(root).op.clone(), program.operator(root).inputs[0]);
                let (sender, received) = (streams[sent.index()].at, insert_after(program, exit, send));
                program.ticks[tick.index()].at = sender;
                let mut tag = "|partial| partial";
                if program.location(sender).kind != LocationKind::Process {
                    tag = "|partial| (self_id(), partial)";
                    insert_after(program, received, Op::Map(closure("|partial| partial.1")));
                }
                program.operators[root.index()].op = Op::Map(closure(tag));
            }
        }
    }
}

/// Puts a new operator between a stream and its readers.
fn insert_after(program: &mut Program, stream: OperatorId, op: Op) -> OperatorId {
    let id = OperatorId::new(program.operators.len());
    program
        .operators
        .iter_mut()
        .flat_map(|it| &mut it.inputs)
        .filter(|input| **input == stream)
        .for_each(|input| *input = id);
    program.operators.push(Operator::new(op, vec![stream]));
    id
}

impl Combiner {
    /// Returns the streams of the source that the combiner reads.
    pub(crate) fn inputs(&self, source: &Program) -> Vec<OperatorId> {
        match &self.hoist {
            Hoist::None => vec![self.root],
            Hoist::Batches(batches) => batches.iter().map(|id| source.operator(*id).inputs[0]).collect(),
            Hoist::Send => source.operator(self.root).inputs.clone(),
        }
    }

    /// Returns the stream and the readers by which a certificate names the combiner.
    pub(super) fn named(&self, source: &Program) -> (OperatorId, Vec<OperatorId>) {
        match self.hoist {
            Hoist::Send => (source.operator(self.root).inputs[0], vec![self.root]),
            Hoist::None | Hoist::Batches(_) => (self.root, self.readers.clone()),
        }
    }
}

impl Finder<'_> {
    /// Checks the root of a tree with these `readers`. A root in a tick must be a union of batches that only the tree reads.
    pub(super) fn hoist(&self, root: OperatorId, readers: &[OperatorId]) -> Result<Hoist, Obstacle> {
        if self.streams[root.index()].clock.is_none() {
            return self.check_root(root).map(|()| Hoist::None);
        }
        require(self.readers[root.index()] == readers, Obstacle::Path)?;
        require((self.scope.is_busy)(root), Obstacle::Rare)?;
        let (mut open, mut batches) = (vec![root], Vec::new());
        while let Some(id) = open.pop() {
            require(self.is_closed(id) && (id == root || self.readers[id.index()].len() == 1), Obstacle::Path)?;
            match self.op(id) {
                Op::Union | Op::Map(_) => open.extend(&self.program.operator(id).inputs),
                Op::Batch(_) if self.streams[id.index()].order == Order::None => batches.push(id),
                _ => return Err(Obstacle::Path),
            }
        }
        require(batches.len() > 1, Obstacle::Path)?;
        let first = self.first_elements();
        require(batches.iter().all(|id| !first.contains(&self.input(*id))), Obstacle::FirstElements)?;
        Ok(Hoist::Batches(batches))
    }

    /// Moves a combiner before the `send` that it follows, if that is allowed.
    pub(super) fn at_sender(&self, mut combiner: Combiner) -> Option<Combiner> {
        let program = self.program;
        let is_private = |it: &Combiner| {
            self.readers[it.root.index()] == it.readers && self.is_free(it.root) && self.is_closed(it.root)
        };
        while is_private(&combiner) && (selects(self.op(combiner.root)) || matches!(self.op(combiner.root), Op::Map(_)))
        {
            combiner.tree.insert(combiner.root);
            combiner.is_packed |= selects(self.op(combiner.root));
            (combiner.readers, combiner.root) = (vec![combiner.root], self.input(combiner.root));
        }
        let (hop, transparency) = (combiner.root, Transparency::of(program, &Vocabulary::of(program)));
        let is_filtered = |id: OperatorId| path(program, hop, id).any(|id| selects(self.op(id)));
        let may_move = |id: &OperatorId| {
            let reader = self.subset.over(&self.streams[self.input(*id).index()].element);
            match self.op(*id) {
                Op::Map(f) | Op::FilterMap(f) | Op::FlatMap(f) => reader.total(f.text(), Passed::ByValue).is_ok(),
                Op::Filter(f) | Op::KeyBy(f) => reader.total(f.text(), Passed::ByReference).is_ok(),
                Op::Batch(_) => !is_filtered(*id),
                // The step of a `fold` may panic.
                op => matches!(op, Op::Persist | Op::Count | Op::Max | Op::Min | Op::Reduce(_)),
            }
        };
        let is_transparent = |id: &OperatorId| transparency.check_channel(&self.streams[id.index()].element).is_ok();
        let fits = !self.scope.keeps_closures
            && !combiner.aggregates.is_empty()
            && (!combiner.is_packed || self.subset.has_standard_vec())
            && is_private(&combiner)
            && self.is_plain_send(hop)
            && combiner.tree.iter().all(may_move)
            && combiner.aggregates.keys().chain([&hop]).all(is_transparent);
        fits.then_some(Combiner { hoist: Hoist::Send, ..combiner })
    }

    /// Returns whether an operator is a reliable `send` between two locations that never restart without their state.
    fn is_plain_send(&self, hop: OperatorId) -> bool {
        let program = self.program;
        let is_plain = |id: OperatorId| {
            let at = self.streams[id.index()].at;
            self.is_free(id)
                && program.location(at).kind != LocationKind::External
                && !(program.rejoins(at) || program.is_lazy(at) || is_restartable(program, program.operator_ids(), at))
        };
        matches!(self.op(hop), Op::Send { .. })
            && program.operator(hop).facts.iter().all(crate::epochs::is_estimate)
            && is_plain(hop)
            && is_plain(self.input(hop))
    }
}
