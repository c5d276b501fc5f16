//! The operators at which a simulation reorders elements within a process.
//!
//! Both back ends push each input through all local operators before the next one, which is only one of the orders that the language
//! allows. In a simulation, an operator that could observe an open order therefore collects its input of a turn, and gets it in an order
//! that the seed chooses. This analysis finds those operators, and restricts the choice so that every guarantee of a plan still holds.

use crate::PhysicalPlan;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::barrier::{Role, roles};
use suki_ir::delivery::Delivery;
use suki_ir::reach::reached;
use suki_ir::{Kind, Op, OperatorId, Order};

/// The treatment of *siblings*: the elements that result from one input of the process, or from one tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Siblings {
    /// Other elements may come between them.
    Separable,
    /// They stay together, in any order.
    Together,
    /// They stay together, and so must the results of each intermediate element. Only a reversal preserves all of these groups.
    Nested,
}

/// The freedom that a simulation has with the first input of an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenOrder {
    /// The treatment of siblings.
    pub siblings: Siblings,
    /// Whether some elements may wait until the ticks have handled the others.
    pub may_wait: bool,
}

type Operators = BTreeSet<OperatorId>;

impl PhysicalPlan {
    /// Returns the operators whose input a simulation reorders. A program with epochs has none.
    pub fn open_orders(&self) -> BTreeMap<OperatorId, OpenOrder> {
        if self.program.has_scopes() || self.stages.is_some() {
            return BTreeMap::new();
        }
        let (delivery, roles) = (Delivery::of(&self.program, &self.streams), roles(&self.program));
        let mut analysis = Analysis { plan: self, delivery, found: BTreeMap::new() };
        for id in self.order().filter(|id| roles[id.index()] == Role::Ordinary && !self.is_external(self.at(*id))) {
            if let Some(open) = analysis.open_order(id) {
                analysis.found.insert(id, open);
            }
        }
        analysis.found
    }

    /// Returns whether an operator gets its first input while a tick runs.
    pub fn is_fed_in_tick(&self, id: OperatorId) -> bool {
        self.inputs(id).first().is_some_and(|input| self.clock(*input).is_some())
    }
}

struct Analysis<'a> {
    plan: &'a PhysicalPlan,
    delivery: Delivery,
    /// The results for the operators so far, which include all that are upstream.
    found: BTreeMap<OperatorId, OpenOrder>,
}

impl Analysis<'_> {
    fn open_order(&self, id: OperatorId) -> Option<OpenOrder> {
        let (plan, op) = (self.plan, self.plan.op(id));
        if is_commutative(op) {
            // A plan packs the results of several elements into one message with a fold, which must not mix them.
            let is_nested = plan.is_fed_in_tick(id) && self.is_nested(id);
            let siblings = if is_nested { Siblings::Nested } else { Siblings::Separable };
            return Some(OpenOrder { siblings, may_wait: false });
        }
        let is_by_key = suki_ir::key_order::start(&plan.program, id).is_some();
        if !is_by_key && !matches!(op, Op::Unordered | Op::ArrivalOrder | Op::Batch(_)) {
            return None;
        }
        let input = &plan.streams[plan.input(id, 0).index()];
        let may_wait = *op != Op::ArrivalOrder;
        // The operators that get the elements late. A tick runs after all reordering, unless elements wait for it.
        let delayed = self.downstream([id], |reader| may_wait || plan.clock(reader).is_none());
        // A barrier relies on getting its signals between the right elements.
        if input.group().is_some() || delayed.iter().any(|id| matches!(plan.op(*id), Op::Barrier(_))) {
            return None;
        }
        if is_by_key {
            // The back ends tell the shuffle the key of each element.
            let open = OpenOrder { siblings: Siblings::Separable, may_wait: false };
            return (!self.is_bypassed(id, &delayed)).then_some(open);
        }
        if *op == Op::Unordered {
            let is_observed = delayed.iter().any(|id| observes_order(plan.op(*id)));
            return is_observed.then_some(OpenOrder { siblings: Siblings::Separable, may_wait });
        }
        let is_open = input.order == Order::None && !self.delivery.by_sender[plan.input(id, 0).index()];
        // A log is replayed in order, even through a union.
        let is_replayed = || self.upstream(id).iter().any(|source| plan.op(*source).recovers().is_some());
        (is_open && !is_replayed() && !self.is_bypassed(id, &delayed)).then(|| {
            let siblings = if self.is_nested(id) { Siblings::Nested } else { Siblings::Together };
            OpenOrder { siblings, may_wait }
        })
    }

    /// Returns whether siblings or a watermark can pass by `id`, and meet its `delayed` results before some state.
    fn is_bypassed(&self, id: OperatorId, delayed: &Operators) -> bool {
        let before = self.upstream(id);
        let around = self.downstream(before, |other| other != id);
        let meetings = around.intersection(delayed).copied().filter(|other| *other != id);
        let has_no_state = |id: &OperatorId| matches!(self.plan.op(*id).kind(), Kind::Stateless | Kind::Sink);
        !self.downstream(meetings, |_| true).iter().all(has_no_state)
    }

    /// Returns whether siblings that reach `id` can have several results each.
    fn is_nested(&self, id: OperatorId) -> bool {
        let (plan, before) = (self.plan, self.upstream(id));
        let forks = |stream: OperatorId| {
            plan.edges(stream).iter().filter(|edge| edge.reader == id || before.contains(&edge.reader)).count() > 1
        };
        // By stream: the largest number of times that an element has been multiplied on its way there.
        let mut depths: BTreeMap<OperatorId, usize> = BTreeMap::new();
        for stream in plan.order().filter(|stream| before.contains(stream)) {
            let inputs = self.local_inputs(stream).iter();
            let depth = inputs.map(|input| depths.get(input).unwrap_or(&1) + usize::from(forks(*input))).max();
            let is_reset = *plan.op(stream) == Op::Unordered && self.found.contains_key(&stream);
            depths.insert(stream, if is_reset { 0 } else { depth.unwrap_or(0) + usize::from(self.multiplies(stream)) });
        }
        depths.get(&plan.input(id, 0)).is_some_and(|depth| *depth > 1)
    }

    /// Returns whether one element or tick can have several results at an operator.
    fn multiplies(&self, id: OperatorId) -> bool {
        let plan = self.plan;
        let is_helper = |at| plan.program.root_of(at) != at;
        match plan.op(id) {
            Op::FlatMap(_) | Op::Scan { .. } | Op::Join { .. } | Op::CrossProduct | Op::Barrier(_) => true,
            Op::Batch(_) | Op::Snapshot(_) => true,
            // A message from or to a helper may pack the results of several elements.
            _ => plan.is_channel(id) && (is_helper(plan.from(id)) || is_helper(plan.at(id))),
        }
    }

    /// Returns the inputs that pass their elements to an operator in the same turn.
    fn local_inputs(&self, id: OperatorId) -> &[OperatorId] {
        let is_later = self.plan.is_channel(id) || matches!(self.plan.op(id), Op::PersistTo { .. });
        if is_later { &[] } else { self.plan.inputs(id) }
    }

    /// Returns the operators from which elements reach `id` in the same turn.
    fn upstream(&self, id: OperatorId) -> Operators {
        reached(self.local_inputs(id).iter().copied(), |id| self.local_inputs(id).to_vec())
    }

    /// Returns `from` and the operators that their elements reach in the same turn. Only operators that `passes` lead further.
    fn downstream(&self, from: impl IntoIterator<Item = OperatorId>, passes: impl Fn(OperatorId) -> bool) -> Operators {
        reached(from, |id| {
            let readers = self.plan.edges(id).iter().map(|edge| edge.reader);
            Vec::from_iter(readers.filter(|reader| passes(id) && !self.local_inputs(*reader).is_empty()))
        })
    }
}

fn is_commutative(op: &Op) -> bool {
    matches!(op, Op::Fold { step, .. } | Op::Reduce(step) if step.has_attribute("commutative"))
}

/// Returns whether the results of an operator can show the order of an unordered input. Commutative folds reorder it themselves.
fn observes_order(op: &Op) -> bool {
    matches!(op, Op::ArrivalOrder | Op::Batch(_) | Op::Snapshot(_) | Op::Merge)
        || matches!(op, Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. })
}

#[cfg(test)]
mod tests {
    use super::Siblings::{self, Nested, Separable, Together};
    use crate::PhysicalPlan;
    use crate::tests::{named, parse};

    /// Returns the treatment of siblings at the operator `x` of `body`, which reads `requests` and defines `replies`.
    #[track_caller]
    fn at_x(body: &str) -> Option<Siblings> {
        let plan = PhysicalPlan::of(&parse(&format!(
            r#"process p; external clients; tick t at p;
            let requests = clients.input::<u64>("requests").send(p);
            {body}
            clients.output("replies", replies);"#
        )));
        plan.open_orders().get(&named(&plan, "x")).map(|open| open.siblings)
    }

    const SCAN: &str =
        "let replies = x.scan(|| 0u64, |sum, (client, n), out| { *sum += n; out.push((client, *sum)) });";

    #[test]
    fn siblings_stay_together_unless_they_pass_unordered() {
        assert_eq!(at_x(&format!("let x = requests.union(requests).arrival_order(); {SCAN}")), Some(Together));
        let twice = "requests.flat_map(|it| [it, it])";
        assert_eq!(at_x(&format!("let y = {twice}; let x = y.union(y).arrival_order(); {SCAN}")), Some(Nested));
        assert_eq!(
            at_x(&format!("let x = {twice}.unordered(); let replies = x.batch(t).all_ticks();")),
            Some(Separable)
        );
    }

    #[test]
    fn the_order_of_each_sender_is_not_open() {
        assert_eq!(at_x(&format!("let x = requests.flat_map(|it| [it, it]).arrival_order(); {SCAN}")), None);
        assert_eq!(at_x("let x = requests.batch(t); let replies = x.all_ticks();"), None);
    }

    #[test]
    fn the_order_of_a_log_is_not_open() {
        let entries = r#"requests.persist_to("log").union(p.recover::<(ClientId, u64)>("log"))"#;
        assert_eq!(at_x(&format!("let x = {entries}.arrival_order(); {SCAN}")), None);
    }

    #[test]
    fn a_watermark_does_not_overtake_its_data() {
        let join = |watermark: &str| {
            format!(
                "let events = requests.map(|(client, n)| (n, client));
                let x = events.union(events).arrival_order();
                let replies = x.join(x).until({watermark}.map(|(n, _)| n), |n| *n).map(|(n, (client, _))| (client, n));"
            )
        };
        assert_eq!(at_x(&join("events")), None);
        assert_eq!(at_x(&join("x")), Some(Together));
    }

    #[test]
    fn siblings_on_two_paths_enter_a_tick_together() {
        let both = "let x = requests.union(requests).batch(t); let replies = x.union(requests.batch(t)).all_ticks();";
        assert_eq!(at_x(both), None);
        assert_eq!(at_x("let x = requests.union(requests).batch(t); let replies = x.all_ticks();"), Some(Together));
    }
}
