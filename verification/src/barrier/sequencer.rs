//! The wiring of a sequencer: a tick that packs several streams of rare events into one sequence of tuples.
//!
//! Each partition unpacks the lists of a tuple in one step, so all pass through the same shared states. The checker replaces a
//! sequencer by one `replicate` for each stream, which yields the same elements in the same order.

use super::Wiring;
use crate::combiner::closure;
use std::collections::BTreeSet;
use suki_ir::{Op, Operator, OperatorId, Program, Shape, TickId};
use suki_subset::Subset;

/// A correctly wired sequencer.
pub(super) struct Sequencer {
    tick: TickId,
    /// Each operator that unpacks a stream, with the `replicate` that stands for it.
    pub channels: Vec<(OperatorId, Operator)>,
}

impl Wiring<'_> {
    /// Recognizes the sequencer before `events`, the ordered `replicate` of a barrier, and the operators that unpack its tuples.
    pub(super) fn sequencer(&mut self, events: OperatorId) -> Option<Sequencer> {
        let (plan, subset) = (self.plan, Subset::of(self.plan));
        let can_bind = ["packed", "partial"].iter().all(|name| subset.can_bind(name));
        (can_bind && subset.has_standard_vec() && subset.clones_exactly()).then_some(())?;
        let unpacks = |index: usize| {
            let op = Op::FlatMap(closure(&format!("|packed| packed.{index}")));
            self.readers[events.index()].iter().copied().find(|reader| plan.operator(*reader).op == op)
        };
        let unpacked: Vec<OperatorId> = (0..).map_while(unpacks).collect();
        let count = Some(unpacked.len()).filter(|count| *count > 1)?;
        let merge: String = (0..count).map(|index| format!("packed.{index}.extend(partial.{index});")).collect();
        let merge = Op::Reduce(closure(&format!("#[commutative] |packed, partial| {{ {merge} }}")));
        let to_all = Op::Replicate { to: self.streams[events.index()].at };
        let [ordered] = self.take(events, &to_all)?;
        let mut tuples = vec![self.chain(ordered, [Op::ArrivalOrder, Op::AllTicks, merge])?];
        let tick = self.streams[tuples[0].index()].clock.filter(|tick| !plan.tick_kind(*tick).is_scope())?;
        for _ in 1..count {
            let [left, right] = self.take(self.private(tuples[0])?, &Op::Union)?;
            tuples[0] = right;
            tuples.insert(0, left);
        }
        let streams = self.streams;
        let list = |id: &OperatorId| format!("Vec::<{}>::new(),", subset.qualified(&streams[id.index()].element));
        let init = closure(&format!("|| ({})", unpacked.iter().map(list).collect::<String>()));
        let channel = |(index, id): (usize, OperatorId)| {
            let step = closure(&format!("|packed, partial| packed.{index}.push(partial)"));
            let (lift, fold) = (Op::FlatMap(closure("|partial| [partial]")), Op::Fold { init: init.clone(), step });
            let input = self.chain(tuples[index], [lift, fold, Op::Batch(tick), Op::ArrivalOrder])?;
            let [sent, received] = [input, id].map(|id| &streams[id.index()]);
            (sent.shape == Shape::Collection && sent.element == received.element)
                .then(|| (id, Operator { op: to_all.clone(), inputs: vec![input], ..plan.operator(id).clone() }))
        };
        Some(Sequencer { tick, channels: unpacked.into_iter().enumerate().map(channel).collect::<Option<_>>()? })
    }

    /// Recognizes `ops` from `id` backwards, each with one reader, and returns the input of the last one.
    fn chain(&mut self, id: OperatorId, ops: impl IntoIterator<Item = Op>) -> Option<OperatorId> {
        ops.into_iter().try_fold(id, |id, op| self.take(self.private(id)?, &op).map(|[input]| input))
    }
}

/// Removes the barriers and `sequencers`, which consist of the operators `used`. Also returns the old ID of each remaining operator.
///
/// Returns `None` if a remaining operator depends on a removed one, or if the sequencers do not have the last ticks to themselves.
pub(super) fn remove(
    plan: &Program,
    sequencers: &[Sequencer],
    used: &BTreeSet<OperatorId>,
) -> Option<(Program, Vec<OperatorId>)> {
    if sequencers.is_empty() {
        return suki_ir::barrier::remove(plan);
    }
    let mut direct = plan.clone();
    for (id, channel) in sequencers.iter().flat_map(|sequencer| &sequencer.channels) {
        direct.operators[id.index()] = channel.clone();
    }
    let (mut plain, ids) = suki_ir::barrier::remove(&direct)?;
    let kept: Vec<OperatorId> = plain.operator_ids().filter(|id| !used.contains(&ids[id.index()])).collect();
    let ticks = plain.ticks.len().checked_sub(sequencers.len())?;
    let removed: BTreeSet<usize> = sequencers.iter().map(|sequencer| sequencer.tick.index()).collect();
    removed.into_iter().eq(ticks..plain.ticks.len()).then_some(())?;
    let operator = |id: &OperatorId| {
        let operator = Some(plain.operator(*id)).filter(|it| it.op.tick().is_none_or(|tick| tick.index() < ticks))?;
        let inputs = operator.inputs.iter().map(|input| kept.binary_search(input).ok().map(OperatorId::new));
        Some(Operator { inputs: inputs.collect::<Option<_>>()?, ..operator.clone() })
    };
    plain.operators = kept.iter().map(operator).collect::<Option<_>>()?;
    plain.ticks.truncate(ticks);
    Some((plain, kept.iter().map(|id| ids[id.index()]).collect()))
}
