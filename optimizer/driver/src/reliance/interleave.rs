//! The orders that an `interleave` keeps, and that a `union` in its place would discard.

use super::Reliance;
use std::collections::BTreeSet;
use suki_ir::{Kind, Op, OperatorId, Order, key_order};

/// A chain such as `a.interleave(b).interleave(c)`, which may become a `union` if its `channels` get an order by key.
#[derive(Debug, Default)]
pub struct Interleave {
    /// The `union` within each `interleave`, the last one first.
    pub unions: Vec<OperatorId>,
    /// The network operators that send it a sequence.
    pub channels: Vec<OperatorId>,
    /// True if it also keeps the order of each client's requests.
    pub has_requests: bool,
}

impl Reliance<'_> {
    /// Lists the chains that keep no other orders than those of channels, and of requests whose numbers no step tracks.
    pub fn interleaves(&self) -> Vec<Interleave> {
        let all = Vec::from_iter(self.program.operator_ids().filter(|id| self.interleaved(*id).is_some()));
        let inner = BTreeSet::from_iter(all.iter().filter_map(|union| self.continued(*union)));
        all.into_iter().filter(|union| !inner.contains(union)).filter_map(|union| self.chain(union)).collect()
    }

    /// Returns the `key_by` of each input, if `union` belongs to an `interleave`.
    pub(super) fn interleaved(&self, union: OperatorId) -> Option<[OperatorId; 2]> {
        let operator = Some(self.program.operator(union)).filter(|it| it.op == Op::Union)?;
        let key_by = |position: usize| {
            let id = key_order::start(self.program, operator.inputs[position])?;
            let keeps_all = key_order::keeps_all(&self.program.operator(id).op);
            (keeps_all && self.program.operator(self.input(id)).op == Op::ArrivalOrder).then_some(id)
        };
        Some([key_by(0)?, key_by(1)?])
    }

    fn input(&self, id: OperatorId) -> OperatorId {
        self.program.operator(id).inputs[0]
    }

    /// Returns the `union` of the `interleave` that directly precedes that of `union`.
    fn continued(&self, union: OperatorId) -> Option<OperatorId> {
        let first = self.program.operator(self.input(self.input(self.interleaved(union)?[0])));
        let before = (first.op == Op::ArrivalOrder && first.name.is_none()).then(|| first.inputs[0])?;
        self.interleaved(before).map(|_| before)
    }

    fn chain(&self, last: OperatorId) -> Option<Interleave> {
        let mut chain = Interleave::default();
        let op = |id: OperatorId| &self.program.operator(id).op;
        let is_ordered = |id: OperatorId| self.streams[id.index()].order != Order::None;
        for union in std::iter::successors(Some(last), |union| self.continued(*union)) {
            chain.unions.push(union);
            for key_by in self.interleaved(union)?.into_iter().skip(usize::from(self.continued(union).is_some())) {
                let mut origins = self.origins(self.input(self.input(key_by)));
                let discards = |id: &OperatorId| matches!(op(*id), Op::Unordered | Op::Values | Op::Keys | Op::Entries);
                origins.truncate(origins.iter().position(discards).unwrap_or(origins.len()));
                let sends_sequence = |id: &&OperatorId| op(**id).kind() == Kind::Hop && is_ordered(self.input(**id));
                if origins.iter().any(|id| self.is_at_clients(*id)) {
                    self.order_into(self.input(key_by), &[]).is_none().then_some(())?;
                    chain.has_requests = true;
                } else if let Some(channel) = origins.iter().find(sends_sequence) {
                    chain.channels.push(*channel);
                } else if origins.iter().any(|id| is_ordered(*id) || op(*id).kind() == Kind::Effect) {
                    return None;
                }
            }
        }
        Some(chain)
    }
}
