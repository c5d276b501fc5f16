//! Writes the ticks that pack the results of one element into one message. The checker expects exactly these operators.

use super::{Decoder, Wire};
use crate::Distribution;
use crate::analyses::combiner::closure;
use crate::language::{GATHER_TOGETHER, PARTITION_TOGETHER};
use suki_ir::combiner::LIFT;
use suki_ir::packing::{PUSH, ROUTE, TICK_PREFIX, UNPACK_PAIR};
use suki_ir::{Op, Tick, TickId};

impl Decoder<'_> {
    /// Packs and unpacks the elements of each channel that needs it. Its operator becomes the one that unpacks them.
    pub(super) fn add_packing(&mut self) {
        let (encoded, space, selection) = (self.encoded, self.space, self.selection);
        for site in selection.sites() {
            let choice =
                selection.at(space, site).filter(|it| [GATHER_TOGETHER, PARTITION_TOGETHER].contains(&it.rule));
            let (Some(choice), Some(Wire::Operator(channel))) = (choice, self.done.get(&site).copied()) else {
                continue;
            };
            let (tick, name) = (TickId::new(self.plan.ticks.len()), self.tick_name(TICK_PREFIX));
            self.plan.ticks.push(Tick::new(name, self.helpers.location(space.sites[choice.needs[0]].place.role)));
            let element = &encoded.graph[space.sites[site].stream].data.stream().element;
            let init =
                closure(&format!("|| Vec::<{}>::new()", encoded.graph.analysis.lineage.subset().qualified(element)));
            let (fold, to) =
                (Op::Fold { init, step: closure(PUSH) }, self.helpers.location(space.sites[site].place.role));
            // A helper with one partition needs all keys in one list.
            let (rule, packing, unpack) = match &self.plan.operators[channel.index()].op {
                Op::Exchange { key, .. } if self.plan.parts(to) > 1 => {
                    let exchange = Op::Exchange { to, key: closure(ROUTE) };
                    (
                        PARTITION_TOGETHER,
                        vec![Op::KeyBy(key.clone()), fold, Op::Entries, Op::AllTicks, exchange],
                        UNPACK_PAIR,
                    )
                }
                _ => (
                    GATHER_TOGETHER,
                    vec![fold, Op::FlatMap(closure(LIFT)), Op::AllTicks, Op::Gather { to }],
                    "|packed| packed",
                ),
            };
            let mut input = self.input(channel);
            for op in [Op::ArrivalOrder, Op::Batch(tick)].into_iter().chain(packing) {
                let id = self.push(rule, op, Vec::new(), Distribution::Any);
                self.plan.operators[id.index()].inputs = vec![std::mem::replace(&mut input, id)];
            }
            self.plan.operators[input.index()].name = Some("packed_results".into());
            let operator = &mut self.plan.operators[channel.index()];
            (operator.op, operator.inputs) = (Op::FlatMap(closure(unpack)), vec![input]);
            self.placements[channel.index()].rule = rule.into();
        }
    }
}

impl crate::Encoded {
    /// Returns whether a plan moves siblings to a helper that got only one partition. That partitions no state, so it is not valid.
    pub fn gathers_siblings(&self, decoded: &super::Decoded) -> bool {
        let plan = &decoded.program;
        plan.operators.iter().zip(&decoded.streams).any(|(operator, stream)| {
            matches!(operator.op, Op::Exchange { to, .. } if plan.parts(to) == 1)
                && stream.is_some_and(|stream| self.settled.restricted.has_siblings(stream))
        })
    }
}
