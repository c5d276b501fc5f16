//! Stages that a plan has moved from behind an `arrival_order` to before it, so that a `scan` reads that operator directly.
//!
//! The checker moves them in the source too. That changes no behavior if each stage has at most one result for an element, and no other
//! operator reads the streams between the `arrival_order` and the `scan`: every order of the results comes from an order of the elements.

use crate::operators::{TermKind, properties};
use suki_certificate::{Certificate, Origin};
use suki_ir::{Fact, OperatorId, Program};

/// Returns the source with the stages moved as in the plan, and the `arrival_order` operators that now yield other elements.
pub fn apply(source: &Program, plan: &Program, certificate: &Certificate) -> Option<(Program, Vec<OperatorId>)> {
    let is_well_numbered =
        |it: &Program| it.operators.iter().flat_map(|it| &it.inputs).all(|id| id.index() < it.operators.len());
    let readers =
        (is_well_numbered(source) && is_well_numbered(plan)).then(|| [source, plan].map(Program::consumers))?;
    let mut found: Option<(Program, Vec<OperatorId>)> = None;
    for Origin { plan: planned, source: order } in certificate.origins.iter().copied() {
        let Some(path) = path_to_scan(source, &readers[0], order, &["map", "filter", "filter_map"]) else { continue };
        let ([first, ..], [.., last, scan]) = (&path[..], &path[..]) else { continue };
        let is_repeated = found.as_ref().is_some_and(|(_, orders)| orders.contains(&order));
        // The place of `#[volatile]` decides what is logged.
        let is_volatile = path.iter().chain([&order]).any(|id| source.operator(*id).facts.contains(&Fact::Volatile));
        if is_repeated || is_volatile || path_to_scan(plan, &readers[1], planned, &["exchange", "gather"]).is_none() {
            continue;
        }
        let (Program { operators, .. }, orders) = found.get_or_insert_with(|| (source.clone(), Vec::new()));
        let written = operators[order.index()].clone();
        for (id, input) in [(*first, written.inputs[0]), (order, *last), (*scan, order)] {
            operators[id.index()].inputs = vec![input];
        }
        // Its input has the elements that its type and its facts describe. Estimates are no premise of a proof.
        (operators[order.index()].annotation, operators[order.index()].facts) = (None, Vec::new());
        let events = &mut operators[written.inputs[0].index()];
        events.facts.extend(written.facts.into_iter().filter(|fact| matches!(fact, Fact::Unique(_) | Fact::Fd { .. })));
        events.annotation = events.annotation.take().or(written.annotation);
        orders.push(order);
    }
    found
}

/// Returns the operators behind the `arrival_order` `order` up to a `scan`, if each is the only reader and has a name in `between`.
fn path_to_scan(
    program: &Program,
    readers: &[Vec<OperatorId>],
    order: OperatorId,
    between: &[&str],
) -> Option<Vec<OperatorId>> {
    let unary = |id: OperatorId| program.operators.get(id.index()).filter(|it| it.inputs.len() == 1).map(|it| &it.op);
    let (mut last, mut path) =
        ((properties(unary(order)?).term == TermKind::ArrivalOrder).then_some(order)?, Vec::new());
    // Each operator has one input, so a cycle would lead back to `order`.
    while path.is_empty() || between.contains(&unary(last)?.name()) {
        [last] = readers[last.index()][..].try_into().ok()?;
        path.push(last);
    }
    (properties(unary(last)?).term == TermKind::Scan).then_some(path)
}
