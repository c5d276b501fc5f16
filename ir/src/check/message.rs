//! What crosses a network edge: values that can be encoded in full and read back, the same bytes for the same value.

use super::data::{Data, MessageFlaw};
use super::graph::Graph;
use crate::{Code, Diagnostic, Kind, LocationKind, OperatorId, Ty};
use std::collections::BTreeSet;

/// Reports message types that cannot be sent, each once.
pub(super) fn check(graph: &Graph, data: &Data, types: &[Ty], broken: &[bool]) -> Vec<Diagnostic> {
    let (mut flaws, mut hashed) = (BTreeSet::new(), BTreeSet::new());
    let mut diagnostics = Vec::new();
    for id in graph.program.operator_ids().filter(|id| !broken[id.index()]) {
        let Some(ty) = message(graph, types, id) else { continue };
        let traits = data.traits(ty);
        if let Some(flaw) = traits.message
            && flaws.insert(flaw.clone())
        {
            diagnostics.push(report(graph, id, ty, &flaw));
        }
        if let Some(part) = traits.hashed
            && hashed.insert(part.clone())
        {
            diagnostics.push(disordered(graph, id, ty, &part));
        }
    }
    diagnostics
}

/// What an operator sends over the network, or gets from clients.
pub(super) fn message<'t>(graph: &Graph, types: &'t [Ty], id: OperatorId) -> Option<&'t Ty> {
    match graph.op(id).op.kind() {
        Kind::Hop | Kind::Sink => graph.input(id, 0).map(|input| &types[input.index()]),
        Kind::Source => {
            let (_, at) = graph.root_of(graph.op(id).op.stands_at()?)?;
            (*at == LocationKind::External).then(|| &types[id.index()])
        }
        Kind::Stateless | Kind::Effect | Kind::Keyed | Kind::Ordered | Kind::Aggregate => None,
        Kind::Boundary | Kind::InTick | Kind::Move => None,
    }
}

fn error(graph: &Graph, id: OperatorId, code: Code, message: String, ty: &Ty) -> Diagnostic {
    Diagnostic::new(code, graph.span(id), message).label(format!("has type `{ty}`"))
}

fn report(graph: &Graph, id: OperatorId, ty: &Ty, flaw: &MessageFlaw) -> Diagnostic {
    match flaw {
        MessageFlaw::Recursive(name) => {
            let message = format!("the message type `{name}` is recursive: decoding it may overflow the stack");
            error(graph, id, Code::RecursiveMessage, message, ty)
                .help("send its nodes in a flat `Vec`, with indices instead of boxes")
        }
        MessageFlaw::ZeroSize(collection) => {
            let message = format!("`{collection}` has zero-sized elements: a short message could claim any length");
            error(graph, id, Code::ZeroSizeElement, message, ty).help("send the number of elements as a `u64`")
        }
        MessageFlaw::Unsendable(part) if part.starts_with('&') => {
            let message = format!("`{part}` is a reference, which cannot be sent to another process");
            let suggestion =
                if part == "&str" { "convert it to a `String`: `.to_string()`" } else { "send a copy: `.clone()`" };
            error(graph, id, Code::Unsendable, message, ty).help(suggestion)
        }
        MessageFlaw::Unsendable(part) => {
            let message = format!("`{part}` cannot be sent to another process");
            error(graph, id, Code::Unsendable, message, ty).help("send the value that it refers to")
        }
    }
}

fn disordered(graph: &Graph, id: OperatorId, ty: &Ty, part: &str) -> Diagnostic {
    let message = format!("`{part}` is encoded in a different order in every run");
    let sorted = if part.starts_with("HashMap") { "BTreeMap" } else { "BTreeSet" };
    error(graph, id, Code::HashOrder, message, ty).help(format!("use `{sorted}`, whose encoding is deterministic"))
}
