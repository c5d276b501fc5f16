//! The costs of the operators that some rules add around a channel.

use super::{Charge, Charges, Prices};
use crate::volume::Volumes;
use suki_cost_model::{Rate, op_ns};
use suki_ir::{Fact, Kind, LocationKind, Op, TickId};
use suki_rewrites::analyses::space::{Choice, Site, Space};
use suki_rewrites::decode::Decoded;
use suki_rewrites::language::{GATHER_TOGETHER, PARTITION_TOGETHER, SEND_BY_KEY};

/// A negligible charge whose sums are exact. Sizing gives two partitions to a helper whose partitions each pay for every partition.
const SEVERAL_PARTS_NS: f64 = 1.0 / (1u64 << 30) as f64;

impl Charges {
    /// Returns the charges that the rule of `choice` adds to those of its message.
    pub(super) fn around_channel(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Vec<Charge> {
        let (source, ns) = (&space.sites[choice.needs[0]], |op: Op| op_ns(prices.target, prices.flush, &op));
        let charge = |end: &Site, rate: Rate, each_ns: f64| {
            Some(Charge { sends: std::ptr::eq(end, source), ..self.cpu(end.place.role, rate, each_ns, end)? })
        };
        let rate = || prices.volumes.get(site.stream).rate;
        let charges = match choice.rule {
            SEND_BY_KEY => {
                let several = |end: &Site| {
                    let charge = charge(end, Rate { total: 1.0, hottest: 1.0 }, SEVERAL_PARTS_NS)?;
                    Some(Charge { every_part: true, for_each_part_of: Some(charge.role), ..charge })
                };
                let sender = &prices.encoded.program().location(source.place.role.domain()).kind;
                let interleaving = charge(site, rate(), ns(Op::ArrivalOrder));
                [several(source), several(site), interleaving.filter(|_| *sender == LocationKind::Process)]
            }
            // The `fold` costs as much as a `count`, and a `flat_map` or `key_by` as much as any stateless operator.
            GATHER_TOGETHER | PARTITION_TOGETHER => {
                let packing = [Op::ArrivalOrder, Op::Batch(TickId(0)), Op::Count, Op::AllTicks];
                let keys = [Op::Unordered, Op::Entries].into_iter().filter(|_| choice.rule == PARTITION_TOGETHER);
                [
                    charge(source, rate(), packing.into_iter().chain(keys).map(ns).sum()),
                    charge(site, rate(), ns(Op::Unordered)),
                    None,
                ]
            }
            _ => return Vec::new(),
        };
        charges.into_iter().flatten().collect()
    }
}

/// States the size of packed messages. Like the search, the estimate assumes the worst case of one element for each message.
pub(crate) fn state_packed_sizes(decoded: &mut Decoded, volumes: &Volumes) {
    for id in decoded.program.operator_ids().collect::<Vec<_>>() {
        let is_packed = [GATHER_TOGETHER, PARTITION_TOGETHER].contains(&&*decoded.placements[id.index()].rule);
        let stream = decoded.streams[id.index()].filter(|_| is_packed);
        if let (Some(stream), [channel]) = (stream, &decoded.program.operator(id).inputs.clone()[..]) {
            let channel = &mut decoded.program.operators[channel.index()];
            debug_assert_eq!(channel.op.kind(), Kind::Move);
            channel.facts.push(Fact::Bytes(volumes.get(stream).bytes.ceil() as u64));
        }
    }
}
