//! Lossy hops: which streams may lack elements, and who would need them.

use super::graph::Graph;
use super::hint::step_has_attribute;
use super::place::Place;
use crate::op::OnLoss;
use crate::reach::marked;
use crate::{Code, Diagnostic, Fact, Kind, LocationId, Op, OperatorId, Program, Span};
use std::collections::{HashMap, VecDeque};

/// Whether each operator's result may lack elements that a lossy hop has lost.
pub(super) fn losses(graph: &Graph, places: &[Place]) -> Vec<bool> {
    let may_lose = |id: &OperatorId| is_lossy(graph, *id) || rejoining_ends(graph, places, *id).next().is_some();
    let affected = |id| graph.consumers(id).iter().copied().filter(|next| !tolerates(&graph.op(*next).op));
    marked(graph.program, graph.program.operator_ids().filter(may_lose), affected)
}

fn is_lossy(graph: &Graph, id: OperatorId) -> bool {
    graph.op(id).facts.contains(&Fact::Lossy) && graph.op(id).op.kind() == Kind::Hop
}

/// Returns the `#[rejoin]` clusters whose members take the elements of a hop with them when they leave.
fn rejoining_ends<'a>(
    graph: &'a Graph,
    places: &[Place],
    id: OperatorId,
) -> impl Iterator<Item = LocationId> + use<'a> {
    let (program, op) = (graph.program, &graph.op(id).op);
    let from = graph.input(id, 0).filter(|_| op.kind() == Kind::Hop).and_then(|input| places[input.index()].at);
    let ends = from.zip(op.target()).filter(|(from, to)| program.ends_with_member(*from, *to));
    let ends = ends.into_iter().flat_map(<[LocationId; 2]>::from).filter(|at| program.rejoins(*at));
    ends.map(|at| program.root_of(at))
}

/// Returns the position of the hop if `found` predicts a loss that only `#[rejoin]` causes.
pub fn implicitly_lossy_hop(program: &Program, found: &Diagnostic) -> Option<Span> {
    let (span, _) = found.notes.first().filter(|_| found.code == Code::RestsOnLoss)?;
    let mut there = program.operators.iter().filter(|operator| operator.span == *span);
    there.all(|operator| !operator.facts.contains(&Fact::Lossy)).then_some(*span)
}

/// Whether an operator's result is right whatever was lost, as long as something comes again.
fn tolerates(op: &Op) -> bool {
    match op.properties().on_loss {
        OnLoss::Mends => true,
        OnLoss::ByStep => step_has_attribute(op, "idempotent"),
        OnLoss::Lacks | OnLoss::Needs => false,
    }
}

/// Reports the operators nearest to lossy hops that need every element, each once.
///
/// A program that reads `members` of a `#[rejoin]` cluster learns of each loss there, and is trusted to handle it.
pub(super) fn check(graph: &Graph, places: &[Place]) -> Vec<Diagnostic> {
    let sources = graph.program.operators.iter().filter(|operator| operator.op.kind() == Kind::Source);
    let observed: Vec<LocationId> = sources.filter_map(|source| graph.program.observed(&source.op)).collect();
    let is_unhandled = |id: OperatorId| {
        let ends: Vec<LocationId> = rejoining_ends(graph, places, id).collect();
        !ends.is_empty() && !ends.iter().any(|end| observed.contains(end))
    };
    let hops: Vec<OperatorId> =
        graph.program.operator_ids().filter(|id| is_lossy(graph, *id) || is_unhandled(*id)).collect();
    let mut from: HashMap<OperatorId, OperatorId> = hops.iter().map(|hop| (*hop, *hop)).collect();
    let mut queue = VecDeque::from(hops);
    let mut diagnostics = Vec::new();
    while let Some(id) = queue.pop_front() {
        let hop = from[&id];
        for next in graph.consumers(id) {
            let op = &graph.op(*next).op;
            if tolerates(op) || from.contains_key(next) {
                continue;
            }
            from.insert(*next, hop);
            if needs_all(op) {
                diagnostics.push(report(graph, hop, *next));
            } else {
                queue.push_back(*next);
            }
        }
    }
    diagnostics
}

fn needs_all(op: &Op) -> bool {
    match op.properties().on_loss {
        OnLoss::Needs => true,
        OnLoss::ByStep => !step_has_attribute(op, "idempotent"),
        OnLoss::Lacks | OnLoss::Mends => false,
    }
}

fn report(graph: &Graph, hop: OperatorId, needs: OperatorId) -> Diagnostic {
    let (stream, name) = (graph.describe(hop), graph.op(needs).op.name());
    Diagnostic::new(
        Code::RestsOnLoss,
        graph.span(needs),
        format!("`{name}` needs every element, but {stream} may lose some"),
    )
    .label("a lost element never arrives here")
    .note(graph.span(hop), "this channel may lose elements")
    .help(match is_lossy(graph, hop) {
        true => "retry until acknowledged and read with `.unique()`, `.quorum(..)` or `.merge()`, or remove `#[lossy]`",
        false => {
            "members of a `#[rejoin]` cluster may leave: resend when `.members(..)` reports it, as `std::pool` does"
        }
    })
}
