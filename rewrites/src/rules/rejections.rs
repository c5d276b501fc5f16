//! The foremost reason for which the rules have restricted each operator.
//!
//! Demands start at the outputs, so one rejection can hide others further upstream. [`Encoded::rejections`] therefore also demands each
//! remaining stream at partitions.

use crate::analyses::Encoded;
use crate::analyses::Rejection;
use crate::analyses::reached;
use crate::analyses::space::{Site, Space};
use crate::language::condition::Condition;
use crate::language::{Implementation, Need};
use crate::rules::placement::{admissible, operators};
use crate::rules::{Apply, Rule, rules};
use crate::{Distribution, Logical, Sorts};
use egg::Id;
use rustc_hash::FxHashSet;
use suki_ir::{Kind, Op, OperatorId, Order, Shape};

impl Encoded {
    /// Lists the operators of the source that the rules have restricted, each with its foremost reason.
    ///
    /// `space` is the result of saturating this program. The operators of epochs and loops have their own rules, and are left out.
    pub fn rejections(&self, space: &Space) -> Vec<(OperatorId, Rejection)> {
        let (program, readers) = (self.program(), &self.source_facts.readers);
        let outside = || program.operator_ids().filter(|id| !self.is_inside[id.index()] && self.is_needed(*id));
        outside().flat_map(|id| self.view().classes_of(id)).for_each(|stream| self.probe(stream));
        let partitioned: FxHashSet<Id> = space.sites.iter().filter(is_partitioned).map(|site| site.stream).collect();
        let is_by_key = |site: &&Site| is_partitioned(site) && matches!(site.place.distribution, Distribution::Hash(_));
        let by_key: FxHashSet<Id> = space.sites.iter().filter(is_by_key).map(|site| site.stream).collect();
        let mut recorded: Vec<(Id, Rejection)> = self.progress.rejected.borrow().iter().copied().collect();
        // A rule may reject one key, and accept another.
        recorded.retain(|(stream, reason)| reason.is_about_channel() || !partitioned.contains(stream));
        // An `ordered_by` is no obstacle between its two operators, nor for a stream that can be partitioned by its key.
        let orders = &self.settled.key_orders;
        let is_harmless =
            |stream: Id| orders.is_key_by(stream) || partitioned.contains(&stream) && orders.restricts(stream);
        recorded
            .retain(|(stream, reason)| *reason != Rejection::Promise(Condition::SenderOrder) || !is_harmless(*stream));
        recorded.sort_unstable();
        let recorded_for = |stream: Id| {
            let first = recorded.partition_point(|(other, _)| *other < stream);
            recorded[first..].iter().take_while(move |(other, _)| *other == stream).map(|(_, reason)| *reason)
        };
        let is_keyed_state = |id: OperatorId| match program.operator(id).op.kind() {
            Kind::Keyed => true,
            Kind::Ordered | Kind::Aggregate => {
                matches!(self.streams()[id.index()].shape, Shape::Keyed | Shape::RunningKeyed)
            }
            _ => false,
        };
        let foremost = |id: OperatorId| {
            // A `scan` whose results have their key can stay at its partitions, and so can a reader with that key.
            let follows = |observer: &OperatorId| {
                let is_in = |classes: &FxHashSet<Id>, id| self.class(id).is_some_and(|it| classes.contains(&it));
                let is_scan = |id| matches!(program.operator(id).op, Op::Scan { .. });
                is_scan(id) && is_scan(*observer) && is_in(&by_key, id) && is_in(&partitioned, *observer)
            };
            let order = self
                .order_observer(readers, id)
                .filter(|it| !follows(it))
                .map(|observer| Rejection::Order { observer });
            let applies = |reason: &Rejection| match reason {
                // A barrier can share this state. Its rare events or its results have the real reason.
                Rejection::State
                    if self
                        .view()
                        .classes_of(id)
                        .any(|stream| self.barriers.shared_scan(self.view(), stream).is_some()) =>
                {
                    false
                }
                Rejection::State => order.is_none() || !self.barriers.needs_only_bag(id),
                // Outside ticks, membership events only pass on to some state, which has its own reason.
                Rejection::Membership => self.streams()[id.index()].group().is_some() || is_keyed_state(id),
                Rejection::FewKeys => is_keyed_state(id),
                _ => true,
            };
            Some((id, self.view().classes_of(id).flat_map(recorded_for).filter(applies).chain(order).min()?))
        };
        outside().filter_map(foremost).collect()
    }

    /// Demands a stream at partitions, and records a reason if no rule runs its stateful operator there.
    fn probe(&self, stream: Id) {
        let mut roles = self.roles(self.graph[stream].data.stream().domain).iter();
        let Some((_, place)) = roles.find(|(role, _)| role.is_split()) else { return };
        let demand = self.demand(Need { place: *place, stream });
        admissible(self, &demand);
        let reason = operators(self, &demand).find_map(|(_, logical, _)| match logical {
            Logical::Scan { keyed: false, .. } => Some(Rejection::State),
            Logical::Scan { .. } | Logical::Keyed(_) => Some(Rejection::Key),
            Logical::Whole(_) | Logical::Deal { .. } => Some(Rejection::Aggregate),
            _ => None,
        });
        let sorts: Sorts = operators(self, &demand).map(|(_, logical, _)| logical.sort()).collect();
        let offers = |rule: &Rule| matches!(rule.apply, Apply::Placement(apply) if !apply(self, &demand).is_empty());
        let mut for_operator = rules().iter().filter(|rule| !rule.armed_by.is_empty() && rule.is_armed_by(sorts));
        if let Some(reason) = reason.filter(|_| !for_operator.any(offers)) {
            self.reject(&demand, reason);
        }
    }

    /// Returns the first operator that needs the results of `id` from one instance, because it reads their order.
    fn order_observer(&self, readers: &[Vec<OperatorId>], id: OperatorId) -> Option<OperatorId> {
        let (stream, op) = (&self.streams()[id.index()], |id: OperatorId| &self.program().operator(id).op);
        if stream.order != Order::Total || stream.group().is_some() || stream.shape.is_running() {
            return None;
        }
        let passes_on = |at: OperatorId| {
            let is_free = || {
                op(at).kind() == Kind::Hop
                    && self
                        .class(self.program().operator(at).inputs[0])
                        .is_some_and(|sent| self.written_facts.free_sends.has_free_order(self.view(), sent))
            };
            at == id
                || self.streams()[at.index()].order == Order::Total && (op(at).kind() == Kind::Stateless || is_free())
        };
        let behind = reached([id], |at| if passes_on(at) { readers[at.index()].clone() } else { Vec::new() });
        let is_observer = |at: &OperatorId| {
            // These need only the order of each key, which every operator but a `scan` can give them at their partitions.
            let is_keyed = matches!(op(*at), Op::Scan { .. } | Op::KeyBy(_)) && !matches!(op(id), Op::Scan { .. });
            let is_in_place = self.class(*at).is_some_and(|it| self.settled.key_orders.is_ordered_in_place(it));
            !passes_on(*at)
                && !is_keyed
                && !is_in_place
                && self.settled.observed.is_observer(self.view(), &self.written_facts.free_sends, *at)
        };
        behind.into_iter().filter(is_observer).min()
    }
}

/// Returns whether some plan can compute or receive the stream of a site at partitions.
fn is_partitioned(site: &&Site) -> bool {
    site.place.role.is_split()
        && site.place.distribution != Distribution::Replicated
        && site
            .choices
            .iter()
            .any(|choice| matches!(choice.means, Implementation::Execute(_) | Implementation::Enter(_)))
}
