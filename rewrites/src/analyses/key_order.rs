//! The restrictions of `ordered_by`: elements with equal keys take one route, from the operator to those that observe their order.
//!
//! The algebraic rules leave these streams as they are written, so each of their classes is that of an operator of the source.

use super::barrier::Barriers;
use super::keys::entries;
use super::lineage::{apply, common_fields, components};
use super::view::View;
use crate::language::Demand;
use crate::language::condition::Condition;
use crate::{Distribution, Key, Logical};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::{OperatorId, Program, Stream, key_order};
use suki_subset::{Passed, Subset, Value};

/// The classes that `ordered_by` restricts.
#[derive(Default)]
pub(crate) struct KeyOrders {
    /// For each operator, whether its stream carries the order of an `ordered_by` to an observer.
    keys_in_order: Vec<bool>,
    /// The streams that carry such an order, with their operators.
    kept: FxHashMap<Id, Vec<OperatorId>>,
    /// The `values` of each `ordered_by`, by the class of its `key_by`.
    values: FxHashMap<Id, OperatorId>,
    /// The `key_by` operators to which `order-by-key` applies.
    in_place: FxHashSet<Id>,
    /// The streams from their scans up to them, and the result of every such `key_by`.
    pub(super) unmoved: FxHashSet<Id>,
}

impl KeyOrders {
    pub(super) fn of(view: View<'_>, keys_in_order: &[bool], barriers: &Barriers) -> Self {
        let (program, mut found) = (view.program(), Self { keys_in_order: keys_in_order.to_vec(), ..Self::default() });
        for id in program.operator_ids() {
            for class in view.classes_of(id).filter(|_| keys_in_order[id.index()]) {
                found.kept.entry(class).or_default().push(id);
            }
            found.values.extend(key_order::start(program, id).and_then(|key_by| Some((view.class(key_by)?, id))));
            if key_order::key(&program.operator(id).op).is_none() {
                continue;
            }
            found.unmoved.extend(view.class(id));
            if let Some((scan, stages)) =
                Subset::scan_before(program, id).filter(|it| fixes_partition(view, barriers, id, it))
            {
                found.in_place.extend(view.class(id));
                found.unmoved.extend(stages.into_iter().chain([scan]).filter_map(|id| view.class(id)));
            }
        }
        found
    }

    /// Returns whether `order-by-key` applies to the `key_by` that yields `stream`.
    pub(crate) fn is_ordered_in_place(&self, stream: Id) -> bool {
        self.in_place.contains(&stream)
    }

    /// Returns whether the `key_by` of an `ordered_by` yields `stream`.
    pub(crate) fn is_key_by(&self, stream: Id) -> bool {
        self.values.contains_key(&stream)
    }

    /// Returns whether an `ordered_by` restricts the places or the keys of a stream.
    pub(crate) fn restricts(&self, stream: Id) -> bool {
        self.unmoved.contains(&stream) || self.kept.contains_key(&stream)
    }

    /// Returns whether a demand partitions the `key_by` of an `ordered_by` by a field of the elements that its key determines.
    pub(crate) fn is_routed_by_its_key(&self, view: View<'_>, demand: &Demand) -> bool {
        let (Distribution::Hash(Key::Path(path)), Some(values)) =
            (&demand.place.distribution, self.values.get(&demand.stream))
        else {
            return false;
        };
        let Some(field) = path.strip_prefix(&[String::from("1")]) else { return false };
        let route = field.iter().fold(Value::Element, |value, name| value.field(name));
        let subset = view.graph.analysis.lineage.subset();
        subset.is_fixed_by_order_key((view.program(), view.streams()), &|_| false, *values, &route)
    }

    /// Returns whether a demand leaves at one partition all elements that an `ordered_by` keeps in order.
    pub(crate) fn keeps_keys_together(&self, view: View<'_>, demand: &Demand) -> bool {
        let (Distribution::Hash(key), Some(operators)) = (&demand.place.distribution, self.kept.get(&demand.stream))
        else {
            return true;
        };
        let (program, streams, subset) = (view.program(), view.streams(), view.graph.analysis.lineage.subset());
        let is_kept = |id: OperatorId| self.keys_in_order[id.index()];
        !view.conditions.hold(Condition::SenderOrder)
            || operators.iter().all(|id| {
                let route = apply(&subset.over(&streams[id.index()].element), key, &Value::Element);
                subset.is_fixed_by_order_key((program, streams), &is_kept, *id, &route)
            })
    }
}

/// Returns whether the key of an `ordered_by` determines each key by which the `scan` before it may be partitioned.
fn fixes_partition(
    view: View<'_>,
    barriers: &Barriers,
    key_by: OperatorId,
    (scan, stages): &(OperatorId, Vec<OperatorId>),
) -> bool {
    let (program, streams, subset) = (view.program(), view.streams(), view.graph.analysis.lineage.subset());
    let input = |id: OperatorId| program.operator(id).inputs[0];
    let reader = |id: OperatorId| subset.over(&streams[input(id).index()].element);
    let head = Logical::Scan { op: program.operator(*scan).op.clone(), keyed: false };
    let keys = view.class(input(*scan)).and_then(|input| entries(view, &head, &[input]));
    let (Some(keys), Some(key)) = (keys, key_order::key(&program.operator(key_by).op)) else { return false };
    let key = reader(key_by).result(key.text(), Passed::ByReference, &Value::Element);
    let is_fixed = |route: Value| subset.fixes_route_of_scan((program, streams), (*scan, stages), &key, &route);
    let is_plain = view.class(*scan).is_some_and(|it| barriers.shared_scan(view, it).is_none());
    is_plain
        && streams[scan.index()].group().is_none()
        && (!view.conditions.hold(Condition::KeyDetermined)
            || keys.keys.iter().all(|entry| is_fixed(apply(&reader(*scan), &entry.key, &Value::Element))))
}

/// Returns the fields of the elements of `stream` that copy the partitioning key of the `scan` before `reader`, for advice.
///
/// `reader` reads `stream`. The result has one path for each field, and is empty if the elements do not have the whole key.
pub fn order_key(program: &Program, streams: &[Stream], reader: OperatorId) -> Vec<Vec<String>> {
    let lineage = super::lineage::Memo::of(program);
    let (subset, input) = (lineage.subset(), |id: OperatorId| &streams[program.operator(id).inputs[0].index()].element);
    let Some((scan, stages, route)) = partitioned_scan(program, streams, reader) else { return Vec::new() };
    let fields = components(subset, &subset.over(input(reader)), &Value::Element);
    let field = |route: &Value| {
        let copies = |field: &Value| subset.fixes_route_of_scan((program, streams), (scan, &stages), field, route);
        fields.iter().rev().find(|(_, field)| copies(field)).map(|(path, _)| path.clone())
    };
    let parts = if let Value::Tuple(parts) = &route { parts.as_slice() } else { std::slice::from_ref(&route) };
    parts.iter().map(field).collect::<Option<_>>().unwrap_or_default()
}

/// A key that advice may offer for an `ordered_by`.
pub struct OrderKey {
    /// The text of the closure that computes the key.
    pub closure: String,
    /// The path of the field that it selects from each variant. The field of a variant is called `Variant.field`.
    pub fields: Vec<Vec<String>>,
    /// True if it lets the `scan` before it be partitioned.
    pub fixes_partition: bool,
}

/// Lists the keys for the input of `reader` that select a field with the same `meaning` from each variant.
pub fn order_keys<M: PartialEq>(
    (program, streams): (&Program, &[Stream]),
    reader: OperatorId,
    meaning: &dyn Fn(&[String]) -> Option<M>,
) -> Vec<OrderKey> {
    let lineage = super::lineage::Memo::of(program);
    let element = &streams[program.operator(reader).inputs[0].index()].element;
    let (subset, scan) = (lineage.subset(), partitioned_scan(program, streams, reader));
    let keys = common_fields(&lineage, element, meaning).into_iter().map(|(key, fields)| {
        let value = apply(&subset.over(element), &key, &Value::Element);
        let fixes_partition = scan.as_ref().is_some_and(|(scan, stages, route)| {
            subset.fixes_route_of_scan((program, streams), (*scan, stages), &value, route)
        });
        OrderKey { closure: key.to_closure_text(), fields, fixes_partition }
    });
    keys.collect()
}

/// Returns the `scan` before `reader`, the stages between them, and the first key by which it can be partitioned.
fn partitioned_scan(
    program: &Program,
    streams: &[Stream],
    reader: OperatorId,
) -> Option<(OperatorId, Vec<OperatorId>, Value)> {
    let (lineage, (scan, stages)) = (super::lineage::Memo::of(program), Subset::scan_before(program, reader)?);
    let suki_ir::Op::Scan { init, step } = &program.operator(scan).op else { return None };
    let events = &streams[program.operator(scan).inputs[0].index()].element;
    let entries = lineage.table_keys(init, step, events);
    Some((scan, stages, apply(&lineage.subset().over(events), &entries.keys.first()?.key, &Value::Element)))
}

/// Lists the streams whose readers must stay as they are written: those around each `ordered_by`, and those that carry its order.
pub(super) fn ordered_by_key(program: &Program, keys_in_order: &[bool]) -> Vec<OperatorId> {
    let key_bys = program.operator_ids().filter(|id| key_order::key(&program.operator(*id).op).is_some());
    let kept = program.operator_ids().filter(|id| keys_in_order[id.index()]);
    key_bys.flat_map(|id| [program.operator(id).inputs[0], id]).chain(kept).collect()
}
