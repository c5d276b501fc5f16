//! Moves the stages between an `arrival_order` and its `scan` before the `arrival_order`.
//!
//! Locks and barriers choose the order at each partition, so the `scan` must read that choice directly. A `map`, `filter` or `filter_map`
//! has at most one result for each element, so ordering its results gives the same sequences as applying it to ordered elements.
//!
//! This is a normal form of the source, and not an equality of the e-graph: a plan that used both sides would choose the order twice.
//! Operators keep their IDs, and the checker recognizes the form in the plan.

use super::lineage::Memo;
use std::cell::LazyCell;
use suki_ir::guarantees::Guarantees;
use suki_ir::{Fact, Op, OperatorId, Order, Program, Shape, Stream};

/// Returns `program` with the stages moved for each `scan` that may need locks or a barrier, or `None` if there are none.
pub fn hoist_stages(program: &Program, streams: &[Stream]) -> Option<Program> {
    let (op, input) = (|id| &program.operator(id).op, |id| program.operator(id).inputs[0]);
    let (readers, mut hoisted) = (program.consumers(), None);
    let (lineage, guarantees) =
        (LazyCell::new(|| Memo::of(program)), LazyCell::new(|| Guarantees::of(program, streams, &|_| false)));
    for scan in program.operator_ids().filter(|id| streams[id.index()].shape == Shape::Collection) {
        let Op::Scan { init, step } = op(scan) else { continue };
        let is_stage = |id: OperatorId| matches!(op(id), Op::Map(_) | Op::Filter(_) | Op::FilterMap(_));
        let path = Vec::from_iter(std::iter::successors(Some(input(scan)), |id| is_stage(*id).then(|| input(*id))));
        let ([last, ..], [.., first, order]) = (&path[..], &path[..]) else { continue };
        let element = &streams[last.index()].element;
        let has_key = || {
            let keys = lineage.table_keys(init, step, element);
            keys.keys.iter().any(|entry| lineage.separates(&entry.key, init, step, element))
        };
        let may_gain = || {
            lineage.shared_keys(init, step, element).is_some()
                || super::barrier::may_copy_tables(program, streams, scan, &lineage)
                || !has_key() && lineage.subset().over(element).locking(init.text(), step.text()).is_ok()
        };
        if *op(*order) == Op::ArrivalOrder
            && path.iter().all(|id| readers[id.index()].len() == 1)
            && streams[input(*order).index()].order == Order::None
            && !guarantees[input(*order)].by_sender
            && !(program.has_scopes() || program.is_lazy(streams[scan.index()].at))
            && may_gain()
        {
            hoist(hoisted.get_or_insert_with(|| program.clone()), [*order, *first, *last, scan]);
        }
    }
    hoisted
}

/// Moves the stages from `first` to `last`. The type and the facts of `order` move to its input, which has the same elements.
fn hoist(program: &mut Program, [order, first, last, scan]: [OperatorId; 4]) {
    let choice = &mut program.operators[order.index()];
    let events = std::mem::replace(&mut choice.inputs[0], last);
    let (annotation, mut facts) = (choice.annotation.take(), std::mem::take(&mut choice.facts));
    let earlier = &mut program.operators[events.index()];
    let is_stated =
        |fact: &Fact| earlier.facts.iter().any(|it| std::mem::discriminant(it) == std::mem::discriminant(fact));
    facts.retain(|fact| matches!(fact, Fact::Unique(_) | Fact::Fd { .. }) || !is_stated(fact));
    earlier.facts.extend(facts);
    earlier.annotation = earlier.annotation.take().or(annotation);
    program.operators[first.index()].inputs[0] = events;
    program.operators[scan.index()].inputs[0] = order;
}
