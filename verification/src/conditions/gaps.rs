//! Sequences that a plan sends without their order.
//!
//! After a crash of the sender, the receiver of a sequence has a prefix. If several partitions send it, the receiver has a prefix
//! from each. If several partitions receive it, each has a prefix of its share. The source must be able to produce exactly these
//! elements first.

use super::Placing;
use super::delivery::claims::has_one_result;
use crate::algebra::Equality;
use crate::encode::may_lose;
use crate::operators::{TermKind, properties};
use crate::refusal::Refusal;
use std::collections::BTreeSet;
use suki_certificate::{Certificate, Instance, Logical, Term};
use suki_ir::{LocationKind, Op, OperatorId, Order};

/// Each `arrival_order` whose order is discarded before a hop, with the number of hops that it passes until then.
type Discarded = BTreeSet<(OperatorId, usize)>;

impl Placing<'_> {
    /// Returns the hops of the plan whose gaps could be observed, with the reason.
    ///
    /// These hops are examined: each that several partitions of a process send a sequence by, each by which a process
    /// spreads a sequence over partitions, and each before which an order is `discarded`.
    pub(super) fn observable_gaps(&self, discarded: &Discarded) -> Vec<(OperatorId, String)> {
        let plan = self.view.program;
        let is_hop = |id: &OperatorId| properties(self.op(*id)).term == TermKind::Hop;
        let is_sent_by_parts = |hop: &OperatorId| {
            let sent = self.stream(self.inputs(*hop)[0]);
            self.is_split(sent.at) && sent.order == Order::Total && self.is_process(self.inputs(*hop)[0])
        };
        let is_examined = |hop: &OperatorId| is_sent_by_parts(hop) || self.spreads_sequence(*hop);
        let mut hops: BTreeSet<OperatorId> = plan.operator_ids().filter(is_hop).filter(is_examined).collect();
        if hops.is_empty() && discarded.is_empty() {
            return Vec::new();
        }
        let readers = plan.consumers();
        let planned = |(origin, passed): &(OperatorId, usize)| {
            Some((plan.operator_ids().find(|id| self.view.origins[id.index()] == Some(*origin))?, *passed))
        };
        let (mut seen, mut open) = (BTreeSet::new(), Vec::from_iter(discarded.iter().filter_map(planned)));
        while let Some((id, left)) = open.pop() {
            let Some(left) = left.checked_sub(usize::from(is_hop(&id))) else {
                hops.insert(id);
                continue;
            };
            if seen.insert((id, left)) {
                open.extend(readers[id.index()].iter().map(|reader| (*reader, left)));
            }
        }
        let refused = |hop: OperatorId| {
            let reason = self.has_free_order(hop, &readers).err()?;
            Some((hop, format!("a sequence is sent without its order, and a crash could leave gaps: {reason}")))
        };
        hops.into_iter().filter_map(refused).collect()
    }

    /// Returns whether a process sends a sequence, or that of one key, to several partitions of another fault domain.
    fn spreads_sequence(&self, hop: OperatorId) -> bool {
        let sent = self.inputs(hop)[0];
        self.is_process(sent)
            && self.reaches_other_partitions(hop)
            && !may_lose(self.view.program, self.view.streams, hop)
            && match self.stream(sent).order {
                Order::None => false,
                Order::PerKey => {
                    self.keys.over(&self.stream(hop).element);
                    !self.hash(hop).is_ok_and(|key| self.keys.determined_by_first(key).is_ok())
                }
                Order::Total => true,
            }
    }

    /// Returns whether the receivers of a hop are several partitions that survive a crash of its sender.
    fn reaches_other_partitions(&self, hop: OperatorId) -> bool {
        let domain = |id: OperatorId| self.view.program.root_of(self.stream(id).at);
        self.is_split(self.place(hop)) && domain(hop) != domain(self.inputs(hop)[0])
    }

    pub(super) fn is_process(&self, stream: OperatorId) -> bool {
        let plan = self.view.program;
        plan.location(plan.root_of(self.stream(stream).at)).kind == LocationKind::Process
    }

    /// Checks that any prefixes of the channels of `hop` are a prefix for some order of arrival.
    fn has_free_order(&self, hop: OperatorId, readers: &[Vec<OperatorId>]) -> Result<(), &'static str> {
        // Whether the elements of each key stay in order from `id` to the receiver, so that a prefix of them arrives.
        let (mut id, mut is_in_order) = (hop, true);
        for _ in &self.view.program.operators {
            let Some(input) = self.inputs(id).first().copied() else { break };
            let is_whole = !self.is_split(self.place(id)) && !self.is_split(self.place(input));
            match self.op(id) {
                Op::Send { .. } => {
                    let ends = [input, id].map(|end| self.view.domains[self.stream(end).at.index()]);
                    let mut recovering = self.source.operators.iter().filter_map(|operator| operator.op.recovers());
                    if recovering.any(|(_, at)| ends.contains(&at)) {
                        return Err("one end recovers");
                    }
                    if id != hop && (!self.is_process(input) || self.view.variable(id).is_some()) {
                        break;
                    }
                    let is_one_channel = if id == hop { !self.reaches_other_partitions(hop) } else { is_whole };
                    is_in_order &= is_one_channel || self.keeps_key(id);
                }
                Op::Broadcast { .. } | Op::Demux { .. } => return Err("each receiver could have other gaps"),
                Op::ArrivalOrder => {
                    let is_free = |of: OperatorId| self.guarantee(of).is_some_and(|it| it.free_order == Some(of));
                    if self.view.origins[id.index()].is_some_and(is_free) {
                        return Ok(());
                    }
                }
                Op::Union | Op::Values => break,
                Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::PersistTo { .. } | Op::Unordered => {}
                Op::Exchange { .. } | Op::Gather { .. } => is_in_order &= is_whole,
                Op::Unique | Op::Merge => is_in_order = false,
                Op::Scan { .. } if !is_in_order || self.rule(id) == crate::locks::RULE => {
                    return Err("the results of a scan may be reordered");
                }
                op @ (Op::FlatMap(_) | Op::Scan { .. }) if has_one_result(op, self.keys.subset) => {}
                _ => return Err("an operator may emit several elements for one input"),
            }
            if readers[input.index()].len() != 1 {
                break;
            }
            id = input;
        }
        Err("its order is read elsewhere, or is no order of arrival")
    }

    /// Returns each `arrival_order` whose order an instance discards before a hop. The kernel has accepted all instances.
    ///
    /// # Errors
    /// Refuses an instance that discards any other order.
    pub(super) fn discarded_orders(&self, certificate: &Certificate) -> Result<Discarded, Refusal> {
        let mut found = BTreeSet::new();
        for (index, instance) in certificate.instances.iter().enumerate() {
            let refusal = || {
                let reason = "it discards an order before the sequence is sent, and a crash could leave gaps".into();
                Refusal::Instance { index, rule: instance.rule.clone(), reason }
            };
            if moves_discard(certificate, instance) {
                // The first two heads of either side are the hop and the operator that crosses it.
                match self.order_of(spine(certificate, instance.left).skip(2)) {
                    Ordered::Not => {}
                    Ordered::OnArrival(origin, passed) => drop(found.insert((origin, passed))),
                    Ordered::Otherwise => return Err(refusal()),
                }
            }
        }
        Ok(found)
    }

    /// Finds the origin of the order of a stream, given the heads of its [`spine`].
    fn order_of<'t>(&self, heads: impl Iterator<Item = &'t Logical>) -> Ordered {
        let (mut passed, mut has_scan) = (0, false);
        for head in heads {
            let is_bag = match head {
                Logical::ArrivalOrder { origin, keyed: false } => return Ordered::OnArrival(*origin, passed),
                Logical::Stateless(stages) if stages.iter().any(discards_order) => true,
                Logical::Stateless(_) | Logical::Effect { .. } => continue,
                Logical::Scan { .. } => {
                    has_scan = true;
                    continue;
                }
                Logical::Hop { from, .. } => match self.source.locations.get(from.index()) {
                    Some(sender) if sender.kind == LocationKind::Process => {
                        passed += 1;
                        continue;
                    }
                    sender => sender.is_some(),
                },
                Logical::Forget | Logical::Union | Logical::Keyed(_) | Logical::Whole(Op::CrossProduct | Op::Merge) => {
                    true
                }
                Logical::Source { origin, .. }
                | Logical::Variable { origin }
                | Logical::Deal { origin, .. }
                | Logical::Project { output: origin } => {
                    self.written.get(origin.index()).is_some_and(|stream| stream.order == Order::None)
                }
                _ => false,
            };
            return if is_bag && !has_scan { Ordered::Not } else { Ordered::Otherwise };
        }
        Ordered::Otherwise
    }
}

/// The origin of the order of a stream.
enum Ordered {
    Not,
    /// This `arrival_order`, so many hops earlier.
    OnArrival(OperatorId, usize),
    Otherwise,
}

fn discards_order(stage: &Op) -> bool {
    matches!(stage, Op::Unordered | Op::Values | Op::Keys | Op::Entries)
}

/// Returns whether an instance moves an operator whose result has no order across a hop from a process.
fn moves_discard(certificate: &Certificate, instance: &Instance) -> bool {
    let discards = |head: &Logical| matches!(head, Logical::Stateless(stages) if stages.iter().any(discards_order));
    match Equality::named(&instance.rule) {
        Ok(Equality::PushDown) => spine(certificate, instance.left).take(2).any(discards),
        // The first crosses no hop from a process, and the others move no stateless operator.
        Ok(Equality::PushDownTagged | Equality::UniqueEarly | Equality::CombineEarly) => false,
        rule => rule.is_ok_and(Equality::crosses_hop),
    }
}

/// Returns the head of a term, that of its first child, and so on.
fn spine(certificate: &Certificate, term: u32) -> impl Iterator<Item = &Logical> {
    let at = |index: u32| certificate.terms.get(index as usize);
    let terms = std::iter::successors(at(term), move |above: &&Term| at(*above.children.first()?));
    terms.take(certificate.terms.len()).map(|term| &term.head)
}
