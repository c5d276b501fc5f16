//! Logs that the parts of a helper recover.

use super::Placing;
use crate::operators::{TermKind, properties};
use std::collections::BTreeSet;
use suki_ir::reach::reached;
use suki_ir::{Op, OperatorId, Order};

impl Placing<'_> {
    /// The only source at a helper is a log, of which each part finds the elements that its key names.
    pub(super) fn source_at_helper(&self, id: OperatorId) -> Result<(), String> {
        let Op::RecoverPart { log, at, key, .. } = self.op(id) else {
            return Err("sources stay at the root".into());
        };
        let writes = Op::PersistTo { log: log.clone() };
        let mut operators = self.view.program.operator_ids();
        let writer = operators.find(|other| *self.op(*other) == writes && self.place(*other) == *at);
        let writer = writer.ok_or("the log is not written where it is recovered")?;
        if self.is_split(*at) {
            self.spread_by(id, key)?;
            self.keys.same(self.hash(writer)?, self.hash(id)?)?;
            if !self.view.origins[writer.index()].is_some_and(|writer| self.may_have_gaps(writer)) {
                return Err("a sequence whose order is observable is written to a partitioned log".into());
            }
            if self.is_exported(id) {
                return Err("a sink gets the rows of a partitioned log, which has lost their order".into());
            }
        }
        self.comes_first(id)
    }

    /// Returns whether a sink gets the elements of `recover` without a state in between.
    fn is_exported(&self, recover: OperatorId) -> bool {
        let readers = self.view.program.consumers();
        let passes = |id: &OperatorId| {
            let term = properties(self.op(*id)).term;
            matches!(
                term,
                TermKind::Stateless | TermKind::Union | TermKind::Effect | TermKind::ArrivalOrder | TermKind::Move
            )
        };
        let behind = reached([recover], |id| readers[id.index()].iter().copied().filter(passes));
        behind.into_iter().any(|id| suki_ir::connectors::is_write(self.op(id)))
    }

    /// Whether a log of the source could have got any of its elements first: they have no total order, or one of arrival that
    /// nothing else reads.
    fn may_have_gaps(&self, writer: OperatorId) -> bool {
        let order = |id: OperatorId| self.written[id.index()].order;
        if order(writer) != Order::Total {
            return true;
        }
        let Some(choice) = self.guarantee(writer).and_then(|it| it.free_order) else { return false };
        let readers = self.source.consumers();
        let mut open = readers[choice.index()].clone();
        while let Some(reader) = open.pop() {
            let op = &self.source.operator(reader).op;
            match properties(op).term {
                _ if suki_ir::key_order::key(op).is_some() => return false,
                TermKind::Stateless | TermKind::ArrivalOrder if order(reader) != Order::None => {
                    open.extend(&readers[reader.index()]);
                }
                TermKind::Stateless | TermKind::Union => {}
                _ if reader == writer => {}
                _ => return false,
            }
        }
        true
    }

    /// Recovered elements reach each choice of an order and each tick of their location without a channel.
    fn comes_first(&self, recover: OperatorId) -> Result<(), String> {
        let readers = self.view.program.consumers();
        let (mut seen, mut open) = (BTreeSet::new(), vec![(recover, false)]);
        while let Some((id, is_moved)) = open.pop() {
            let term = properties(self.op(id)).term;
            if is_moved && matches!(term, TermKind::ArrivalOrder | TermKind::Entry) {
                return Err("recovered elements are exchanged, so new ones may overtake them".into());
            }
            if term != TermKind::Hop && seen.insert((id, is_moved)) {
                open.extend(readers[id.index()].iter().map(|reader| (*reader, is_moved || term == TermKind::Move)));
            }
        }
        Ok(())
    }
}
