//! The scans that can be partitioned with locks, and the messages that this takes.

use super::keys::{entries, spreads};
use super::lineage::first_lock;
use super::siblings::Siblings;
use super::view::View;
use crate::language::Demand;
use crate::language::condition::Condition;
use crate::{Distribution, Key, Logical};
use egg::Id;
use rustc_hash::FxHashMap;
use suki_ir::check::Transparency;
use suki_ir::guarantees::{Disturbance, Guarantees};
use suki_ir::{LocationKind, Op, OperatorId, Shape};
use suki_subset::{LockCases, Locking, Value};

/// The number of items that a list of keys is assumed to have.
const ITEMS_ASSUMED: f64 = 2.0;

/// The facts about the source that the analysis reads.
#[derive(Clone, Copy)]
pub(super) struct Inputs<'a> {
    pub guarantees: &'a Guarantees,
    pub siblings: &'a Siblings,
    pub transparency: &'a Transparency,
    pub readers: &'a [Vec<OperatorId>],
}

/// A `scan` to which `lock-keys` applies.
pub(crate) struct Locks {
    pub locking: Locking,
    /// The key by which events are routed. It is their first lock wherever a routing key can express that.
    pub route: Key,
    /// The class of its `arrival_order`.
    order: Id,
    /// The streams of its events, each with the messages between partitions for one element.
    pub operands: Vec<(OperatorId, f64)>,
}

impl Locks {
    fn of(view: View<'_>, inputs: Inputs<'_>, scan: OperatorId) -> Option<Self> {
        let (program, streams, lineage) = (view.program(), view.streams(), &view.graph.analysis.lineage);
        let (op @ Op::Scan { init, step }, [order]) = (&program.operator(scan).op, &program.operator(scan).inputs[..])
        else {
            return None;
        };
        let (element, results) = (&streams[order.index()].element, &streams[scan.index()]);
        let is_plain = results.shape == Shape::Collection && results.group().is_none();
        if !is_plain
            || program.operator(*order).op != Op::ArrivalOrder
            || element.has_unknown()
            || results.element.has_unknown()
        {
            return None;
        }
        let keys = entries(view, &Logical::Scan { op: op.clone(), keyed: false }, &[view.class(*order)?]);
        if keys.is_some_and(|it| it.keys.iter().any(|entry| lineage.separates(&entry.key, init, step, element))) {
            return None;
        }
        let locking = lineage.subset().over(element).locking(init.text(), step.text()).ok()?;
        let sent = locking.sent_types(lineage.subset(), &lineage.vocabulary, [init, step], element);
        let survives = sent.iter().all(|ty| inputs.transparency.check_channel(ty).is_ok());
        let is_allowed = (survives || !view.conditions.hold(Condition::TransparentTypes))
            && inputs.readers[order.index()].len() == 1
            && may_wait(view, inputs, *order);
        let route =
            first_lock(lineage, &locking.cases, element).filter(|key| is_allowed && spreads(view, element, key))?;
        let messages = |(id, forms): (OperatorId, Vec<Value>)| {
            let cases = Vec::from_iter(forms.iter().flat_map(|form| messages(&locking.cases, form)));
            (id, cases.iter().sum::<f64>() / cases.len().max(1) as f64)
        };
        let operands = lineage.subset().operands(program, streams, program.operator(*order).inputs[0]);
        Some(Self {
            operands: operands.into_iter().map(messages).collect(),
            order: view.class(*order)?,
            locking,
            route,
        })
    }
}

/// Returns whether each event of the `arrival_order` `order` may wait for its locks, while later ones overtake it.
fn may_wait(view: View<'_>, inputs: Inputs<'_>, order: OperatorId) -> bool {
    let (program, at) = (view.program(), view.streams()[order.index()].at);
    // A member has no channel to itself, and a partition that restarts could leave a lock held forever.
    let can_lock = program.location(at).kind == LocationKind::Process && !view.restarts(at) && !program.has_scopes();
    can_lock
        && inputs.guarantees.tolerates(program.operator(order).inputs[0], Disturbance::Overtaking)
        && !inputs.siblings.is_observer(order)
}

/// Lists the messages between partitions for each case that an event of the given `form` may have.
fn messages(cases: &LockCases, form: &Value) -> Vec<f64> {
    match cases {
        LockCases::Keys(fixed, listed) => {
            let keys = fixed.len() as f64 + *listed as f64 * ITEMS_ASSUMED;
            // No routing key is the first of a list, so such an event begins with one more message.
            vec![2.0 * (keys - 1.0).max(0.0) + f64::from(*listed > 0)]
        }
        LockCases::Match(subject, arms) => {
            let known = if let Value::Made(variant, _) = subject.over(form) { Some(variant) } else { None };
            let possible = arms.iter().filter(|(variant, _)| known.as_ref().is_none_or(|known| known == variant));
            possible.flat_map(|(_, cases)| messages(cases, form)).collect()
        }
    }
}

/// The scans that can be partitioned with locks, by their classes.
#[derive(Default)]
pub(crate) struct LockedScans(FxHashMap<Id, Locks>);

impl LockedScans {
    pub(super) fn of(view: View<'_>, inputs: Inputs<'_>) -> Self {
        let program = view.program();
        let is_scan = |id: &OperatorId| matches!(program.operator(*id).op, Op::Scan { .. }) && !view.keeps_closures;
        let scans = program.operator_ids().filter(is_scan);
        Self(scans.filter_map(|id| Some((view.class(id)?, Locks::of(view, inputs, id)?))).collect())
    }

    /// Lists their classes.
    pub(super) fn classes(&self) -> impl Iterator<Item = Id> {
        self.0.keys().copied()
    }

    /// Returns the locks of the `scan` that yields `stream`, if it can be partitioned with them.
    pub(crate) fn get(&self, stream: Id) -> Option<&Locks> {
        self.0.get(&stream)
    }

    /// Returns whether `lock-keys` makes this demand. Its `arrival_order` must run at the partitions, where it also orders their messages.
    pub(crate) fn is_input_of_locks(&self, demand: &Demand) -> bool {
        let is_route = |key: &Key| matches!(&demand.place.distribution, Distribution::Hash(route) if route == key);
        self.0.values().any(|locks| locks.order == demand.stream && is_route(&locks.route))
    }
}
