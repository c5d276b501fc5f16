//! Writes the tick that puts several streams of rare events on one channel. The checker expects exactly these operators.

use super::Decoder;
use crate::analyses::barrier::SEQUENCER_PREFIX;
use crate::analyses::combiner::closure;
use suki_ir::combiner::LIFT;
use suki_ir::{Op, OperatorId, Tick, TickId};

impl Decoder<'_> {
    /// Replaces `channels`, which replicate the source's streams `rare`, by one channel, and returns it.
    pub(super) fn sequence(&mut self, channels: &[OperatorId], rare: &[OperatorId]) -> OperatorId {
        let (streams, subset) = (self.encoded.streams(), self.encoded.graph.analysis.lineage.subset());
        let (tick, name) = (TickId::new(self.plan.ticks.len()), self.tick_name(SEQUENCER_PREFIX));
        self.plan.ticks.push(Tick::new(name, streams[rare[0].index()].at));
        let list =
            |class| format!("Vec::<{}>::new(),", subset.qualified(&self.encoded.graph[class].data.stream().element));
        let init = closure(&format!(
            "|| ({})",
            rare.iter().filter_map(|id| self.shared_events(*id)).map(list).collect::<String>()
        ));
        let (mut tuples, mut merge) = (Vec::new(), String::new());
        for (index, channel) in channels.iter().enumerate() {
            let step = closure(&format!("|packed, partial| packed.{index}.push(partial)"));
            let ops =
                [Op::ArrivalOrder, Op::Batch(tick), Op::Fold { init: init.clone(), step }, Op::FlatMap(closure(LIFT))];
            tuples.push(self.chain(self.input(*channel), ops));
            merge += &format!("packed.{index}.extend(partial.{index});");
        }
        let union = tuples[1..].iter().fold(tuples[0], |left, right| self.add(Op::Union, &[left, *right]));
        let merge = Op::Reduce(closure(&format!("#[commutative] |packed, partial| {{ {merge} }}")));
        let exit = self.chain(union, [merge, Op::AllTicks]);
        self.plan.operators[exit.index()].name = Some("barrier_batches".into());
        self.label_events(exit, rare);
        let events = self.add(self.plan.operator(channels[0]).op.clone(), &[exit]);
        for (index, channel) in channels.iter().enumerate() {
            let operator = &mut self.plan.operators[channel.index()];
            (operator.op, operator.inputs) = (Op::FlatMap(closure(&format!("|packed| packed.{index}"))), vec![events]);
            operator.name = Some(format!("barrier_events_{}", index + 1));
            self.label_events(*channel, &rare[index..=index]);
        }
        events
    }

    fn chain(&mut self, input: OperatorId, ops: impl IntoIterator<Item = Op>) -> OperatorId {
        ops.into_iter().fold(input, |input, op| self.add(op, &[input]))
    }

    /// Returns an unused name that consists of `prefix` and a number.
    pub(super) fn tick_name(&self, prefix: &str) -> String {
        let plan = &self.plan;
        let declared = plan.locations.iter().map(|at| &at.name).chain(plan.ticks.iter().map(|tick| &tick.name));
        let taken: Vec<&String> = declared.chain(plan.operators.iter().flat_map(|operator| &operator.name)).collect();
        let mut names = (1..=taken.len() + 1).map(|number| format!("{prefix}{number}"));
        names.find(|name| !taken.contains(&name)).expect("there are more names than are taken")
    }
}
