//! `#[accept(..)]`, with which an author accepts a predicted loss for the operators of one statement.
//!
//! The attribute is no part of a plan or of a stored program. [`with_losses_accepted`] restores it for text that a user may read again.

use super::graph::Graph;
use super::infer;
use crate::{Code, Diagnostic, Fact, OperatorId, Program, Span};
use std::collections::HashSet;

/// Removes the diagnostics that the statement of their operator accepts.
pub(super) fn remove_accepted(graph: &Graph, diagnostics: &mut Vec<Diagnostic>) {
    if !diagnostics.iter().any(|found| found.code.is_loss()) {
        return;
    }
    let mut accepted: HashSet<(Span, Code)> = HashSet::new();
    for id in graph.program.operator_ids() {
        for fact in &graph.op(statement_end(graph, id)).facts {
            if let Fact::Accept(code) = fact {
                accepted.insert((graph.span(id), *code));
            }
        }
    }
    diagnostics.retain(|found| !accepted.contains(&(found.span, found.code)));
}

/// Returns the last operator of the statement that contains `id`. It has the attributes of that statement.
fn statement_end(graph: &Graph, id: OperatorId) -> OperatorId {
    let next = |id: &OperatorId| {
        let operator = graph.op(*id);
        let is_inner = operator.name.is_none() && !operator.facts.iter().any(Fact::is_acceptance);
        match graph.consumers(*id) {
            [reader] if is_inner => Some(*reader),
            _ => None,
        }
    };
    // A cycle without names has no end.
    std::iter::successors(Some(id), next).take(graph.program.operators.len()).last().unwrap_or(id)
}

/// Returns `program` with an `#[accept]` for each predicted loss, so that its text can be read.
///
/// Call it only for a canonical program that derives from an accepted one, such as a plan.
pub fn with_losses_accepted(program: &Program) -> Program {
    // The operators of a plan may share a span, so each gets its position as a span.
    let mut numbered = program.clone();
    for (position, operator) in (1..).zip(&mut numbered.operators) {
        operator.span = Span { start: position, end: position };
    }
    // The number of diagnostics is limited, so one pass may not find all losses.
    loop {
        let graph = Graph::of(&numbered);
        let losses = infer(&numbered).1.into_iter().filter(|found| found.code.is_loss());
        let located = losses.filter_map(|found| {
            let id = numbered.operator_ids().find(|id| graph.span(*id) == found.span)?;
            Some((statement_end(&graph, id), Fact::Accept(found.code)))
        });
        let additions: Vec<(OperatorId, Fact)> = located.collect();
        if additions.is_empty() {
            break;
        }
        for (id, fact) in additions {
            let facts = &mut numbered.operators[id.index()].facts;
            if !facts.contains(&fact) {
                facts.push(fact);
            }
        }
    }
    for (operator, original) in numbered.operators.iter_mut().zip(&program.operators) {
        operator.span = original.span;
    }
    numbered
}

/// Returns `program` without its `#[accept]` attributes.
pub(crate) fn without_acceptances(mut program: Program) -> Program {
    for operator in &mut program.operators {
        operator.facts.retain(|fact| !fact.is_acceptance());
    }
    program
}
