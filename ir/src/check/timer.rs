//! Timers: they run at the root process, and a clock is no proof.

use super::graph::Graph;
use super::place::{Clock, Place};
use crate::op::ResultRetries;
use crate::reach::reached;
use crate::{Clause, Code, Diagnostic, Kind, Op, OperatorId};
use std::collections::{BTreeSet, HashSet};

/// Reports timers in helpers, and warns of timers that decide what clients are told.
pub(super) fn check(graph: &Graph, places: &[Place]) -> Vec<Diagnostic> {
    let mut diagnostics: Vec<Diagnostic> =
        graph.program.operator_ids().filter_map(|id| away_from_root(graph, id)).collect();
    let timers: Vec<OperatorId> =
        graph.program.operator_ids().filter(|id| matches!(graph.op(*id).op, Op::Interval { .. })).collect();
    if !timers.is_empty() {
        diagnostics.extend(guards(graph, places, &timers));
    }
    diagnostics
}

/// Sources are at a location of the program, never at a part that a plan adds. Only logs and split files have parts.
fn away_from_root(graph: &Graph, id: OperatorId) -> Option<Diagnostic> {
    let op = &graph.op(id).op;
    if op.kind() != Kind::Source || matches!(op, Op::RecoverPart { .. }) || crate::scope::split::is_marked(op) {
        return None;
    }
    let at = op.stands_at().filter(|at| graph.is_helper(*at))?;
    let (domain, _) = graph.root_of(at)?;
    let name = op.name();
    let root = graph.location_name(domain);
    let at = graph.location_name(at);
    Some(
        Diagnostic::new(
            Code::PartitionedTimer,
            graph.span(id),
            format!("`{name}` cannot run at the helper `{at}`, which may have several partitions"),
        )
        .label("expected a process or cluster")
        .help(format!("write `{root}.{name}(..)`: sources run at the root process")),
    )
}

/// Returns `from` and the operators behind them, as far as those `pass`.
fn downstream(graph: &Graph, from: &[OperatorId], pass: impl Fn(&Op) -> bool) -> BTreeSet<OperatorId> {
    reached(from.iter().copied(), |id| graph.consumers(id).iter().copied().filter(|next| pass(&graph.op(*next).op)))
}

/// Warns of in-tick guards that depend on beats and decide, without asking anybody, what an output says.
fn guards(graph: &Graph, places: &[Place], timers: &[OperatorId]) -> Vec<Diagnostic> {
    let timed = downstream(graph, timers, |op| op.kind() != Kind::Hop && op.kind() != Kind::Sink);
    // A redirect is advice: the client asks again elsewhere.
    let advice: HashSet<&str> = redirects(graph);
    let tells =
        |id: &OperatorId| matches!(&graph.op(*id).op, Op::Output { port, .. } if !advice.contains(port.as_str()));
    let outputs: Vec<OperatorId> = graph.program.operator_ids().filter(tells).collect();
    let told = leading_to(graph, &outputs);
    let guard = |id: &OperatorId| {
        is_guard(&graph.op(*id).op)
            && matches!(places[id.index()].clock, Clock::Inside(_))
            && told.contains(id)
            && graph.input(*id, 1).is_some_and(|control| timed.contains(&control))
            && graph.input(*id, 0).is_some_and(|guarded| !timed.contains(&guarded))
    };
    graph.program.operator_ids().filter(guard).map(|id| guarding(graph, id)).collect()
}

/// Whether the second input decides what passes of the first.
fn is_guard(op: &Op) -> bool {
    op.properties().retries == ResultRetries::First
}

fn redirects<'a>(graph: &Graph<'a>) -> HashSet<&'a str> {
    let clauses = graph.program.clauses();
    clauses
        .filter_map(|clause| match clause {
            Clause::Redirect { port, .. } => Some(port.as_str()),
            _ => None,
        })
        .collect()
}

/// What reaches one of `outputs` without passing another fault domain.
fn leading_to(graph: &Graph, outputs: &[OperatorId]) -> BTreeSet<OperatorId> {
    reached(outputs.iter().copied(), |id| graph.inputs(id).filter(|input| graph.op(*input).op.kind() != Kind::Hop))
}

fn guarding(graph: &Graph, id: OperatorId) -> Diagnostic {
    let control = graph.input(id, 1);
    let stream = control.map_or(String::from("a timer"), |control| graph.describe(control));
    let message = format!("a timer decides, through {stream}, whether clients get a reply");
    let warning = Diagnostic::new(Code::GuardingTimer, graph.span(id), message)
        .label("plans do not preserve the timing bounds that this may rely on");
    match control {
        Some(control) => warning.note(graph.span(control), format!("{stream} depends on timer events")),
        None => warning,
    }
    .help("ask a quorum before replying; if a stale reply after a late timer is acceptable, ignore this warning")
}
