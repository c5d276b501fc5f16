//! The scans that can be partitioned with locks, and the messages that this takes.

use super::Encoded;
use super::keys::{entries, spreads};
use super::lineage::first_lock;
use crate::language::Demand;
use crate::language::condition::Condition;
use crate::{Distribution, Key, Logical};
use egg::Id;
use rustc_hash::FxHashMap;
use suki_ir::guarantees::Disturbance;
use suki_ir::{LocationKind, Op, OperatorId, Shape};
use suki_subset::{LockCases, Locking, Value};

/// The number of items that a list of keys is assumed to have.
const ITEMS_ASSUMED: f64 = 2.0;

/// A `scan` to which `lock-keys` applies.
pub(crate) struct Locks {
    pub locking: Locking,
    /// The key by which events are routed. It is their first lock wherever a routing key can express that.
    pub route: Key,
    /// The class of its `arrival_order`.
    order: Id,
    /// The streams of its events, each with the messages between partitions for one element.
    operands: Vec<(OperatorId, f64)>,
}

impl Locks {
    /// Finds these scans, by their classes.
    pub(super) fn all(encoded: &Encoded) -> FxHashMap<Id, Locks> {
        let program = encoded.program();
        let is_scan = |id: &OperatorId| matches!(program.operator(*id).op, Op::Scan { .. }) && !encoded.keeps_closures;
        program
            .operator_ids()
            .filter(is_scan)
            .filter_map(|id| Some((encoded.class(id)?, Self::of(encoded, id)?)))
            .collect()
    }

    fn of(encoded: &Encoded, scan: OperatorId) -> Option<Self> {
        let (program, streams, lineage) = (encoded.program(), encoded.streams(), &encoded.graph.analysis.lineage);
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
        let keys = entries(encoded, &Logical::Scan { op: op.clone(), keyed: false }, &[encoded.class(*order)?]);
        if keys.is_some_and(|it| it.keys.iter().any(|entry| lineage.separates(&entry.key, init, step, element))) {
            return None;
        }
        let locking = lineage.subset().over(element).locking(init.text(), step.text()).ok()?;
        let sent = locking.sent_types(lineage.subset(), &lineage.vocabulary, [init, step], element);
        let survives = sent.iter().all(|ty| encoded.source_facts.transparency.check_channel(ty).is_ok());
        let is_allowed = (survives || !encoded.conditions.hold(Condition::TransparentTypes))
            && encoded.needed_readers()[order.index()].len() == 1
            && may_wait(encoded, *order);
        let route =
            first_lock(lineage, &locking.cases, element).filter(|key| is_allowed && spreads(encoded, element, key))?;
        let messages = |(id, forms): (OperatorId, Vec<Value>)| {
            let cases = Vec::from_iter(forms.iter().flat_map(|form| messages(&locking.cases, form)));
            (id, cases.iter().sum::<f64>() / cases.len().max(1) as f64)
        };
        let operands = lineage.subset().operands(program, streams, program.operator(*order).inputs[0]);
        Some(Self {
            operands: operands.into_iter().map(messages).collect(),
            order: encoded.class(*order)?,
            locking,
            route,
        })
    }
}

/// Returns whether each event of the `arrival_order` `order` may wait for its locks, while later ones overtake it.
fn may_wait(encoded: &Encoded, order: OperatorId) -> bool {
    let (program, at) = (encoded.program(), encoded.streams()[order.index()].at);
    // A member has no channel to itself, and a partition that restarts could leave a lock held forever.
    let can_lock = program.location(at).kind == LocationKind::Process && !encoded.restarts(at) && !program.has_scopes();
    can_lock
        && encoded.source_facts.guarantees.tolerates(program.operator(order).inputs[0], Disturbance::Overtaking)
        && !encoded.observes_siblings(order)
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

impl Encoded {
    /// Returns the locks of the `scan` that yields `stream`, if it can be partitioned with them.
    pub(crate) fn locks(&self, stream: Id) -> Option<&Locks> {
        self.settled.locks.get(&stream)
    }

    /// Returns whether `lock-keys` makes this demand. Its `arrival_order` must run at the partitions, where it also orders their messages.
    pub(crate) fn is_input_of_locks(&self, demand: &Demand) -> bool {
        let is_route = |key: &Key| matches!(&demand.place.distribution, Distribution::Hash(route) if route == key);
        self.settled.locks.values().any(|locks| locks.order == demand.stream && is_route(&locks.route))
    }

    /// Lists the inputs of the `scan` that yields `stream`, each with the messages that its locks take for one element.
    ///
    /// The variants of one input are assumed to be equally frequent.
    #[doc(hidden)]
    pub fn lock_messages(&self, stream: Id) -> impl Iterator<Item = (Id, f64)> {
        let operands = self.locks(stream).into_iter().flat_map(|locks| &locks.operands);
        operands.filter_map(|(id, messages)| Some((self.class(*id)?, *messages)))
    }
}
