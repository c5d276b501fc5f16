//! The rules for [`ask`](crate::ask): it stands outside ticks and scopes, the names of its types are free, and each port has one type.

use super::graph::Graph;
use super::place::{Clock, Place};
use super::vocabulary::Vocabulary;
use crate::ask::{Ask, STATE, UNDECIDED, is_ask};
use crate::{Code, Diagnostic, OperatorId, Program};
use std::collections::BTreeMap;

/// Returns whether the operator is the `union` that begins an `ask`.
fn is_entry(graph: &Graph, id: OperatorId) -> bool {
    let asks = |order: OperatorId| matches!(graph.consumers(order), [scan] if is_ask(&graph.op(*scan).op));
    graph.op(id).op.name() == "union" && matches!(graph.consumers(id), [order] if asks(*order))
}

/// Reports an `ask` of a stream in a tick or scope, at its `union`.
pub(super) fn clock(graph: &Graph, places: &[Place], id: OperatorId) -> Option<Diagnostic> {
    let wrapped = graph.input(id, 0).filter(|_| is_entry(graph, id))?;
    let (input, clock) = (graph.input(wrapped, 0)?, places[wrapped.index()].clock);
    let (code, tick, leave) = match clock {
        Clock::Inside(tick) if graph.scope(clock).is_some() => (Code::NotInScope, tick, "all_ticks"),
        Clock::Inside(tick) => (Code::WrongClock, tick, "all_ticks"),
        Clock::Atomic(tick) => (Code::AtomicRegion, tick, "end_atomic"),
        Clock::Outside | Clock::Unknown => return None,
    };
    let (stream, name) = (graph.describe(input), graph.tick_name(tick));
    let message = format!("`ask` only works outside ticks and epochs, but {stream} is in `{name}`");
    Some(
        Diagnostic::new(code, graph.span(id), message).label(format!("`{name}` cannot wait for another program")).help(
            format!(
                "write `.{leave}().ask::<..>(..)`; the results can enter `{name}` again later, with `.batch({name})`"
            ),
        ),
    )
}

/// Reports a type of the program that has the name of one that `ask` needs.
pub(super) fn names(program: &Program, vocabulary: &Vocabulary) -> Option<Diagnostic> {
    let is_declared = |name: &&str| vocabulary.declares(name);
    let name = [STATE, UNDECIDED].into_iter().find(is_declared)?;
    let ask = program.operators.iter().find(|operator| is_ask(&operator.op))?;
    let message = format!("the program declares `{name}`, which is the name of a type of `ask`");
    Some(Diagnostic::new(Code::DuplicateName, ask.span, message).help("rename the program's type"))
}

/// Reports each `ask` that gives a port of its callee another type than an earlier one. At run time, both would wait.
pub(super) fn conflicts(program: &Program) -> Vec<Diagnostic> {
    let (mut known, mut diagnostics) = (BTreeMap::new(), Vec::new());
    for operator in &program.operators {
        let Some(Ask { target: [callee, input, output], types }) = Ask::of(&operator.op) else { continue };
        for ((kind, port), ty) in [("input", input), ("output", output)].into_iter().zip(types) {
            let first = known.entry((callee.clone(), kind, port.clone())).or_insert_with(|| ty.clone());
            if *first != ty {
                let message =
                    format!("the {kind} `{port}` of `{callee}` is `{ty}` here, but `{first}` in another `ask`");
                let diagnostic = Diagnostic::new(Code::TypeMismatch, operator.span, message);
                diagnostics.push(diagnostic.help("name the same type in each `ask` of this port"));
            }
        }
    }
    diagnostics
}
