//! How often an element may come: the greatest fixpoint, because a loop of strong operators is strong.
//!
//! Every operator starts strong and can only become weaker, once, so the work is linear.

use super::graph::Graph;
use super::hint::matters;
use super::place::Place;
use crate::op::ResultRetries;
use crate::reach::{marked, reached};
use crate::slots::is_in_order;
use crate::{Code, Diagnostic, Fact, Kind, Op, OperatorId, Program, Retries, Shape};
use std::collections::BTreeSet;

/// Operators that the search for the place where repetition begins looks at.
const BLAME_STEPS_MAX: usize = 100;

/// How often an element of every operator's result may come.
pub(super) fn retries(graph: &Graph) -> Vec<Retries> {
    let mut retries = vec![Retries::ExactlyOnce; graph.program.operators.len()];
    graph.propagate(|id| {
        let found = derived(graph, &retries, id).min(retries[id.index()]);
        std::mem::replace(&mut retries[id.index()], found) != found
    });
    retries
}

/// Returns the streams on which `#[unique(..)]` admits the retries of clients.
///
/// Retries also pass a log. An `#[idempotent]` scan may remove them, so a key that is declared behind one admits none.
pub fn retried_streams(program: &Program) -> BTreeSet<OperatorId> {
    retried_by_clients(&Graph::of(program))
}

/// By operator: whether its result has the retries of the workload, from an input without `#[at_least_once]`.
///
/// The search ends at each operator with state, which may remove them.
pub(super) fn undeclared_retries(graph: &Graph) -> Vec<bool> {
    let program = graph.program;
    let is_declared = |id: &OperatorId| program.operator(*id).facts.contains(&Fact::AtLeastOnce);
    let is_undeclared =
        |id: &OperatorId| program.is_retried(*id) && !is_declared(id) && !graph.consumers(*id).iter().any(is_declared);
    let passes = |id: &OperatorId| matches!(program.operator(*id).op.kind(), Kind::Stateless | Kind::Hop | Kind::Move);
    marked(program, program.operator_ids().filter(is_undeclared), |id| {
        graph.consumers(id).iter().copied().filter(passes)
    })
}

/// See [`retried_streams`].
pub(super) fn retried_by_clients(graph: &Graph) -> BTreeSet<OperatorId> {
    let may_remove = |id| matches!(&graph.op(id).op, Op::Scan { step, .. } if step.has_attribute("idempotent"));
    let retries = std::cell::LazyCell::new(|| retries(graph));
    let inputs = graph.program.operator_ids().filter(|id| graph.op(*id).facts.contains(&Fact::AtLeastOnce));
    reached(inputs, |id| {
        let mut next = graph.consumers(id).to_vec();
        if let Op::PersistTo { log } = &graph.op(id).op {
            let replays = |it: &OperatorId| graph.op(*it).op.recovers().is_some_and(|(name, _)| name == log);
            next.extend(graph.program.operator_ids().filter(replays));
        }
        next.retain(|it| retries[it.index()] == Retries::AtLeastOnce && !may_remove(*it));
        next
    })
}

/// How often an element of an operator's result may come, by its arguments.
fn derived(graph: &Graph, retries: &[Retries], id: OperatorId) -> Retries {
    let operator = graph.op(id);
    if operator.facts.contains(&Fact::AtLeastOnce) {
        return Retries::AtLeastOnce;
    }
    match operator.op.properties().retries {
        _ if is_in_order(&operator.op) => Retries::ExactlyOnce,
        ResultRetries::Once => Retries::ExactlyOnce,
        ResultRetries::Again => Retries::AtLeastOnce,
        ResultRetries::First => first(graph, retries, id),
        ResultRetries::Inputs => {
            graph.inputs(id).map(|input| retries[input.index()]).min().unwrap_or(Retries::ExactlyOnce)
        }
    }
}

fn first(graph: &Graph, retries: &[Retries], id: OperatorId) -> Retries {
    graph.input(id, 0).map_or(Retries::ExactlyOnce, |input| retries[input.index()])
}

/// Reports operators that count, on streams that may repeat elements.
pub(super) fn check(graph: &Graph, places: &[Place], retries: &[Retries], id: OperatorId) -> Option<Diagnostic> {
    let operator = graph.op(id);
    let input = graph.input(id, 0)?;
    // Points of a lattice may come again.
    if retries[input.index()] == Retries::ExactlyOnce
        || places[input.index()].shape == Some(Shape::Lattice)
        || !matters(operator.op.properties().counts, &operator.op, "idempotent")
    {
        return None;
    }
    let is_ask = crate::ask::is_ask(&operator.op);
    let (name, stream) = (if is_ask { "ask" } else { operator.op.name() }, graph.describe(input));
    let (culprit, reason) = blame(graph, retries, input);
    let suggestion = match &operator.op {
        Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) if !is_ask => {
            "add `.unique()` before it, or add `#[idempotent]` to the closure if duplicates have no effect"
        }
        _ => "add `.unique()` before it",
    };
    Some(
        Diagnostic::new(
            Code::CountsRepeats,
            operator.span,
            format!("`{name}` is sensitive to duplicates, but {stream} may contain them"),
        )
        .label("expected a stream without duplicates")
        .note(graph.span(culprit), reason)
        .help(suggestion),
    )
}

/// The operator from which elements come again, and why.
fn blame(graph: &Graph, retries: &[Retries], from: OperatorId) -> (OperatorId, &'static str) {
    let mut id = from;
    for _ in 0..BLAME_STEPS_MAX {
        if graph.op(id).facts.contains(&Fact::AtLeastOnce) {
            return (id, "clients may retry these elements");
        }
        match graph.inputs(id).find(|input| retries[input.index()] == Retries::AtLeastOnce) {
            Some(input) if !matches!(graph.op(id).op, Op::Merge) => id = input,
            _ => break,
        }
    }
    match graph.op(id).op {
        Op::Recover { .. } | Op::RecoverPart { .. } => (id, "recovered elements may be duplicates"),
        Op::Merge => (id, "a merge may emit a value again"),
        _ => (id, "duplicates may originate here"),
    }
}
