//! A `scan` or tick behind a barrier: its partitions keep equal copies of the shared state, and emit each result once.

mod tick;

use super::Placing;
use super::delivery::read_in_order;
use crate::barrier::{Barrier, Emitters, RULE};
use crate::encode::View;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use suki_certificate::Distribution;
use suki_ir::{Closure, Kind, LocationKind, Op, Operator, OperatorId, Shape};
use suki_subset::{Passed, Sharing, Value};

fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(otherwise.into()) }
}

impl Placing<'_> {
    /// Checks a barrier, and returns the operators whose placement it justifies.
    pub(super) fn barrier(&self, logic: &View<'_>, barrier: &Barrier) -> Result<BTreeSet<OperatorId>, String> {
        let (at, readers) = (self.stream(barrier.sources[0]).at, self.view.program.consumers());
        require(self.is_split(at), "a barrier needs several partitions")?;
        let domain = self.view.domains[at.index()];
        let recovers =
            self.source.operators.iter().any(|operator| operator.op.recovers().is_some_and(|(_, at)| at == domain));
        require(!recovers, "the partitions of a location that recovers could restart with different shared states")?;
        let may_forget = self.source.rejoins(domain) || self.source.is_lazy(domain);
        require(
            !may_forget,
            "the partitions of a location that may lose state could restart with different shared states",
        )?;
        for events in barrier.sources.iter().copied().filter(|source| *self.op(*source) != Op::Max) {
            require(readers[events.index()].len() == 1, "the rare events of a barrier have several readers")?;
            require(*self.distribution(events) == Distribution::Replicated, "the rare events are not replicated")?;
            self.edge(events)?;
        }
        let mut covered = match barrier.held.first_key_value() {
            Some((scan, emitters)) if self.op(*scan).kind() != Kind::Boundary && barrier.held.len() == 1 => {
                require(barrier.sources.len() == 1, "a scan has one stream of rare events")?;
                self.shared_scan((logic, &readers), (*scan, *emitters), barrier)?
            }
            _ if !barrier.gathering.is_empty() => return Err("a barrier gathers the results of only one scan".into()),
            _ if barrier.unmuted.is_some() => return Err("a tick cannot mute only some events".into()),
            _ => self.shared_tick(logic, &readers, barrier)?,
        };
        covered.extend(&barrier.sources);
        Ok(covered)
    }

    /// Returns whether a certificate may name `rule` for an operator that a barrier justifies.
    pub(super) fn is_rule_behind_barrier(&self, id: OperatorId, rule: &str) -> bool {
        match self.op(id).kind() {
            Kind::Move => rule == "replicate",
            _ => rule == RULE || (rule == "split-by-key" && self.op(id).kind() != Kind::Hop),
        }
    }

    fn shared_scan(
        &self,
        (logic, readers): (&View<'_>, &[Vec<OperatorId>]),
        (scan, emitters): (OperatorId, Emitters),
        barrier: &Barrier,
    ) -> Result<BTreeSet<OperatorId>, String> {
        let events = barrier.sources[0];
        let Op::Scan { init, step } = self.op(scan) else {
            return Err("a barrier holds neither a scan nor a tick".into());
        };
        let (order, is_private) = (self.inputs(scan)[0], |id: OperatorId| readers[id.index()].len() == 1);
        let is_chosen =
            *self.op(order) == Op::ArrivalOrder && is_private(order) && self.stream(order).shape == Shape::Collection;
        require(is_chosen, "the scan does not choose its own order")?;
        let written = self.view.origins[order.index()].ok_or("the order has no origin")?;
        self.is_read_as_bag(logic, written)?;
        let (mut covered, mut frequent, mut open) =
            (BTreeSet::from([scan, order]), Vec::new(), vec![self.inputs(order)[0]]);
        while let Some(id) = open.pop() {
            if *self.op(id) == Op::Union && is_private(id) && covered.insert(id) {
                open.extend(self.inputs(id));
            } else {
                frequent.push(id);
            }
        }
        let rare =
            frequent.iter().position(|id| *id == events).ok_or("the scan does not read the events of its barrier")?;
        frequent.remove(rare);
        require(!frequent.is_empty(), "the scan has no frequent events")?;
        require(covered.iter().all(|id| *self.distribution(*id) == Distribution::Any), "its distribution is unknown")?;

        self.keys.over(&self.stream(order).element);
        let (mut refusal, forms) = (None, Vec::from_iter(frequent.iter().flat_map(|id| self.forms(*id))));
        for sharing in self.keys.reader().sharings_for(init.text(), step.text(), &forms) {
            let fits =
                self.emits_once(&sharing, (scan, emitters), barrier).and_then(|()| self.divides(&sharing, &frequent));
            match fits.and_then(|()| self.shared_layout(scan, [init, step], &sharing, frequent[0])) {
                Ok(()) => return Ok(covered),
                Err(reason) => refusal = refusal.or(Some(reason)),
            }
        }
        Err(refusal.unwrap_or_else(|| "its state cannot be shared".into()))
    }

    fn forms(&self, stream: OperatorId) -> Vec<Value> {
        self.keys.subset.forms(self.view.program, self.view.streams, stream)
    }

    /// Checks that the rare events of a scan fit one division of its state, and that each of their results is emitted once, and whole.
    fn emits_once(
        &self,
        sharing: &Sharing<'_>,
        (scan, emitters): (OperatorId, Emitters),
        barrier: &Barrier,
    ) -> Result<(), String> {
        let (events, unmuted) = (self.forms(barrier.sources[0]), barrier.unmuted.as_ref());
        sharing.emits(&events).ok_or("a rare event may depend on the entries of one partition")?;
        if let Some(gathering) = sharing.gathering(&events) {
            let (subset, at) = (self.keys.subset, self.stream(scan).at);
            let result = subset.qualified(&self.stream(scan).element);
            let expected = gathering.operators(&result, at, self.view.program.parts(at));
            let meaning = |it: &Operator| (it.op.clone(), it.inputs.clone(), it.annotation.clone());
            let is_merged =
                subset.can_gather() && expected.iter().map(meaning).eq(barrier.gathering.iter().map(meaning));
            return require(is_merged, "the partial results of a rare event are not merged for each version");
        }
        let is_total = |filter: &Closure| self.keys.reader().total(filter.text(), Passed::ByReference).is_ok();
        let all_emit = |event: &Value| match unmuted {
            Some(filter) => self.keys.borrowed(filter.text(), event),
            None => Value::boolean(emitters == Emitters::All),
        };
        let fits = matches!(emitters, Emitters::All | Emitters::FirstForEvents)
            && unmuted.is_none_or(is_total)
            && sharing.emits_once(&events, all_emit);
        require(fits, "a result of a rare event would be lost, or emitted by every partition")
    }

    /// Checks that the `frequent` operands of a scan fit one division of its state.
    fn divides(&self, sharing: &Sharing<'_>, frequent: &[OperatorId]) -> Result<(), String> {
        require(!sharing.misorders_ids(), "steps that read one entry of a copied table could issue descending IDs")?;
        let may_overflow = sharing.may_overflow() && !self.keys.subset.wraps();
        require(!may_overflow, "a partial total may overflow where the program does not")?;
        require(!sharing.may_copy_ids(), "a copied field has an unknown type, which may contain a `UniqueIds`")?;
        for operand in frequent {
            self.scattered(*operand)?;
            let is_keyed = self.forms(*operand).iter().all(|event| sharing.is_keyed(event));
            require(is_keyed, "a frequent event may change the shared state, or read the entries of other keys")?;
            if !sharing.copies_all_tables() {
                self.keys.same(self.hash(*operand)?, self.hash(frequent[0])?)?;
                let separated =
                    sharing.accesses.are_separated_by(&self.keys.of(self.hash(*operand)?, &Value::Element)?);
                separated.map_err(|unknown| {
                    format!("the key does not determine which entry an event accesses: {unknown}")
                })?;
            }
        }
        Ok(())
    }

    /// Checks that the source orders a union only for one scan, and discards the order of its results before anything observes it.
    /// A channel from a cluster member discards it unless the order of each sender is read. One from a process never does, because a
    /// crash must leave its receiver with a prefix.
    fn is_read_as_bag(&self, logic: &View<'_>, order: OperatorId) -> Result<(), String> {
        const OBSERVED: &str = "the order of its events or results is observable";
        let (source, readers) = (self.source, self.source.consumers());
        let [scan] = readers[order.index()][..] else { return Err(OBSERVED.into()) };
        // A union discards the order of each sender, and stateless operators do not restore it.
        let input = |id: &OperatorId| source.operator(*id).inputs.first().copied();
        let is_stage = |id: &OperatorId| source.operator(*id).op.kind() == Kind::Stateless;
        let mut stages = std::iter::successors(input(&order), input).take_while(is_stage);
        require(stages.any(|id| source.operator(id).op == Op::Union), OBSERVED)?;
        require(matches!(source.operator(scan).op, Op::Scan { .. }), OBSERVED)?;
        let is_member = matches!(source.location(self.written[scan.index()].at).kind, LocationKind::Cluster { .. });
        let in_order = LazyCell::new(|| read_in_order(logic));
        let mut open = readers[scan.index()].clone();
        while let Some(id) = open.pop() {
            match &source.operator(id).op {
                Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::KeyBy(_) => {
                    open.extend(&readers[id.index()])
                }
                Op::Values | Op::Keys | Op::Entries | Op::Quorum { until: None, .. } => {}
                Op::Unordered | Op::Union | Op::Unique | Op::Join { until: None } | Op::CrossProduct | Op::Merge => {}
                op if op.kind() == Kind::Hop && is_member && !in_order.contains(&id) => {}
                op @ Op::Output { .. } if !source.shows_order(op) => {}
                _ => return Err(OBSERVED.into()),
            }
        }
        Ok(())
    }
}
