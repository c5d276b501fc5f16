//! Writes the ticks that pack the results of one element into one message. The checker expects exactly these operators.

use super::{Decoder, Wire};
use crate::Distribution;
use crate::combiner::closure;
use crate::rule::GATHER_TOGETHER;
use suki_ir::combiner::LIFT;
use suki_ir::{Op, Tick, TickId};

impl Decoder<'_> {
    /// Packs and unpacks the elements of each `gather` that needs it. Its operator becomes the one that unpacks them.
    pub(super) fn add_packing(&mut self) {
        let (encoded, space, selection) = (self.encoded, self.space, self.selection);
        for site in selection.sites() {
            let choice = selection.at(space, site).filter(|choice| choice.rule == GATHER_TOGETHER);
            let (Some(choice), Some(Wire::Operator(gather))) = (choice, self.done.get(&site).copied()) else {
                continue;
            };
            let (tick, name) = (TickId::new(self.plan.ticks.len()), self.tick_name("packing_"));
            self.plan.ticks.push(Tick::new(name, self.helpers.location(space.sites[choice.needs[0]].place.role)));
            let element = &encoded.graph[space.sites[site].stream].data.stream().element;
            let init =
                closure(&format!("|| Vec::<{}>::new()", encoded.graph.analysis.lineage.subset().qualified(element)));
            let fold = Op::Fold { init, step: closure("|packed, partial| packed.push(partial)") };
            let unpack = Op::FlatMap(closure("|packed| packed"));
            let channel = std::mem::replace(&mut self.plan.operators[gather.index()].op, unpack);
            let mut input = self.input(gather);
            for op in [Op::ArrivalOrder, Op::Batch(tick), fold, Op::FlatMap(closure(LIFT)), Op::AllTicks, channel] {
                let id = self.push(GATHER_TOGETHER, op, Vec::new(), Distribution::Any);
                self.plan.operators[id.index()].inputs = vec![std::mem::replace(&mut input, id)];
            }
            self.plan.operators[input.index()].name = Some("packed_results".into());
            self.plan.operators[gather.index()].inputs = vec![input];
        }
    }
}
