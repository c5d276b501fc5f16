//! Combiners that are hoisted above their root: before the batches of a `union` in a tick, before a `send`, or before the `send` of each
//! operand of a `union`.

use super::{Combiner, Finder, Obstacle, closure, path, require, selects};
use crate::limits::UNION_INPUTS_MAX;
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
    /// The root is the outermost of these unions. Each operand has a `send` of its own, and a copy of the combiner before it.
    Operands {
        unions: Vec<OperatorId>,
        branches: Vec<Branch>,
    },
}

/// The operators from a `send` to the `union` that reads its elements. All but the first are stateless.
pub(super) type Branch = Vec<OperatorId>;

impl Hoist {
    pub fn batches(&self) -> &[OperatorId] {
        if let Hoist::Batches(batches) = self { batches } else { &[] }
    }

    /// Lists the unions and the operators of the branches that the combiner passes.
    pub fn passed(&self) -> impl Iterator<Item = &OperatorId> {
        let operands = if let Hoist::Operands { unions, branches } = self { Some((unions, branches)) } else { None };
        operands.into_iter().flat_map(|(unions, branches)| unions.iter().chain(branches.iter().flatten()))
    }

    /// Moves the combiner `tick`, which has been written behind its root. `arrived` is the stream that the tree reads.
    ///
    /// The copies for the operands of a union are written by the builder.
    pub fn apply(
        &self,
        program: &mut Program,
        streams: &[Stream],
        tick: TickId,
        [entry, exit, arrived]: [OperatorId; 3],
    ) {
        let root = program.operator(entry).inputs[0];
        match self {
            Hoist::None | Hoist::Operands { .. } => {}
            Hoist::Batches(batches) => {
                let written = program.operator(batches[0]).op.clone();
                insert_after(program, arrived, written);
                batches.iter().for_each(|id| program.operators[id.index()].op = Op::Batch(tick));
                program.operators[entry.index()].op = Op::Unordered;
            }
            Hoist::Send => {
                let [send, untag] = move_to_sender(program, streams, (root, tick));
                [send, untag].into_iter().flatten().fold(exit, |stream, op| insert_after(program, stream, op));
            }
        }
    }
}

/// Moves `tick` to the sender of `hop`, which becomes a `map` that adds the sender's ID as the `send` did.
///
/// Returns the operators that take the results of the tick to the receiver.
pub(super) fn move_to_sender(
    program: &mut Program,
    streams: &[Stream],
    (hop, tick): (OperatorId, TickId),
) -> [Option<Op>; 2] {
    let sender = streams[program.operator(hop).inputs[0].index()].at;
    let is_tagged = program.location(sender).kind != LocationKind::Process;
    let tag = Op::Map(closure(if is_tagged { "|partial| (self_id(), partial)" } else { "|partial| partial" }));
    program.ticks[tick.index()].at = sender;
    let send = std::mem::replace(&mut program.operators[hop.index()].op, tag);
    [Some(send), is_tagged.then(|| Op::Map(closure("|partial| partial.1")))]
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
    /// Returns the streams of the source that each tick of the combiner reads.
    pub(crate) fn inputs(&self, source: &Program) -> Vec<Vec<OperatorId>> {
        match &self.hoist {
            Hoist::None => vec![vec![self.root]],
            Hoist::Batches(batches) => vec![batches.iter().map(|id| source.operator(*id).inputs[0]).collect()],
            Hoist::Send => vec![source.operator(self.root).inputs.clone()],
            Hoist::Operands { branches, .. } => {
                branches.iter().map(|it| source.operator(it[0]).inputs.clone()).collect()
            }
        }
    }

    /// Returns the stream and the readers by which a certificate names the combiner.
    pub(super) fn named(&self, source: &Program) -> (OperatorId, Vec<OperatorId>) {
        let sent = |hop: OperatorId| (source.operator(hop).inputs[0], vec![hop]);
        match &self.hoist {
            Hoist::Send => sent(self.root),
            Hoist::Operands { branches, .. } => sent(branches[0][0]),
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

    /// Moves a combiner before the `send` or the `union` of sends that it follows, if that is allowed.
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
        let (root, transparency) = (combiner.root, Transparency::of(program, &Vocabulary::of(program)));
        let (unions, branches) = self.branches(root)?;
        let is_filtered = |id: OperatorId| path(program, root, id).any(|id| selects(self.op(id)));
        let may_move = |id: &OperatorId| {
            let reader = self.subset.over(&self.streams[self.input(*id).index()].element);
            match self.op(*id) {
                Op::Map(f) | Op::FilterMap(f) | Op::FlatMap(f) => reader.total(f.text(), Passed::ByValue).is_ok(),
                Op::Filter(f) | Op::KeyBy(f) => reader.total(f.text(), Passed::ByReference).is_ok(),
                Op::Batch(_) => !is_filtered(*id),
                Op::Fold { init, step } => {
                    self.streams[self.input(*id).index()].shape == suki_ir::Shape::Collection
                        && self.subset.is_total_fold(init.text(), step.text(), &self.streams[id.index()].element)
                }
                op => matches!(op, Op::Unordered | Op::Persist | Op::Count | Op::Max | Op::Min | Op::Reduce(_)),
            }
        };
        let is_transparent = |id: &OperatorId| transparency.check_channel(&self.streams[id.index()].element).is_ok();
        let fits = !self.scope.keeps_closures
            && !combiner.aggregates.is_empty()
            && (!combiner.is_packed || self.subset.has_standard_vec())
            && is_private(&combiner)
            && branches
                .iter()
                .all(|it| self.is_plain_send(it[0]) && is_transparent(&it[0]) && it[1..].iter().all(may_move))
            && combiner.tree.iter().all(may_move)
            && combiner.aggregates.keys().all(is_transparent);
        let hoist = if unions.is_empty() { Hoist::Send } else { Hoist::Operands { unions, branches } };
        fits.then_some(Combiner { hoist, ..combiner })
    }

    /// Returns the nested unions that yield `root`, and their operands from left to right. Any other root is the only operand.
    ///
    /// Returns `None` if another operator reads one of these streams.
    fn branches(&self, root: OperatorId) -> Option<(Vec<OperatorId>, Vec<Branch>)> {
        if *self.op(root) != Op::Union {
            return Some((Vec::new(), vec![vec![root]]));
        }
        let is_stage = |id: &OperatorId| selects(self.op(*id)) || matches!(self.op(*id), Op::Map(_) | Op::Unordered);
        let (mut unions, mut branches, mut open) = (Vec::new(), Vec::new(), vec![root]);
        while let Some(id) = open.pop() {
            if *self.op(id) == Op::Union {
                unions.push(id);
                open.extend(self.program.operator(id).inputs.iter().rev());
            } else {
                let upstream = std::iter::successors(Some(id), |id| is_stage(id).then(|| self.input(*id)));
                branches.push(Vec::from_iter(upstream).into_iter().rev().collect::<Branch>());
            }
            (id == root || self.readers[id.index()].len() == 1).then_some(())?;
        }
        let is_private = |id: &OperatorId| (*id == root || self.readers[id.index()].len() == 1) && self.is_closed(*id);
        let has_no_facts = |id: &OperatorId| self.program.operator(*id).facts.iter().all(super::is_estimate);
        let fits = branches.len() <= UNION_INPUTS_MAX
            && unions.iter().chain(branches.iter().flatten()).all(is_private)
            && unions.iter().all(has_no_facts);
        fits.then_some((unions, branches))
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
            && program.operator(hop).facts.iter().all(super::is_estimate)
            && is_plain(hop)
            && is_plain(self.input(hop))
    }
}
