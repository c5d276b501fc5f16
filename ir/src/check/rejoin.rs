//! Checks of `#[rejoin]` clusters and lazy durability.

use super::graph::Graph;
use super::place::Place;
use crate::durability::{Durability, has_state};
use crate::limits::MEMBERS_MAX;
use crate::reach::reached;
use crate::{
    AffinityKind, Clause, Code, Diagnostic, Kind, Location, LocationKind, Op, OperatorId, Program, Stream, Ty,
    connectors,
};

/// Reports misplaced attributes, and the operators and clauses that assume fixed members.
pub(super) fn check(graph: &Graph, places: &[Place], types: &[Ty]) -> Vec<Diagnostic> {
    let program = graph.program;
    let mut diagnostics: Vec<Diagnostic> = program.locations.iter().filter_map(attributes).collect();
    diagnostics.extend(program.operator_ids().filter_map(|id| at_root(graph, places, id)));
    diagnostics.extend(program.operator_ids().filter_map(|id| versions(graph, places, types, id)));
    if program.has_rejoin() && diagnostics.is_empty() {
        diagnostics.extend(colocated(program));
        diagnostics.extend(program.operator_ids().filter_map(|id| quorum(graph, types, id)));
        diagnostics.extend(retries(graph, places));
    }
    diagnostics
}

fn attributes(Location { name, kind, wishes, span }: &Location) -> Option<Diagnostic> {
    let wrong = |code, message: String, help: &str| Some(Diagnostic::new(code, *span, message).help(help));
    if !wishes.rejoin {
        let attribute = wishes.slots.map(|_| "#[slots]").or(wishes.lazy.then_some("#[durable(lazy)]"))?;
        let message = format!("`{name}` has `{attribute}`, which needs `#[rejoin]`");
        return wrong(Code::WrongAttribute, message, "use it only on a cluster with `#[rejoin]`");
    }
    let LocationKind::Cluster { members, .. } = kind else {
        let message = format!("`#[rejoin]` applies to clusters, but `{name}` is not one");
        return wrong(Code::WrongLocation, message, "use a cluster of one member; helpers inherit the attribute");
    };
    let slots = wishes.slots.filter(|slots| slots < members || u64::from(*slots) > MEMBERS_MAX)?;
    let message = format!("`{name}` has {members} members, so it cannot have {slots} slots");
    wrong(Code::OutOfRange, message, &format!("use a number between {members} and {MEMBERS_MAX}"))
}

/// Reports an operator at a helper that only a root process can run. Sources are checked with the timers.
fn at_root(graph: &Graph, places: &[Place], id: OperatorId) -> Option<Diagnostic> {
    let op = &graph.op(id).op;
    let at = places[id.index()].at.filter(|at| graph.is_helper(*at))?;
    (op.kind() != Kind::Source && graph.program.needs_root(op)).then(|| {
        let message =
            format!("`{}` cannot run at the helper `{}`", connectors::written_name(op), graph.location_name(at));
        Diagnostic::new(Code::WrongLocation, graph.span(id), message)
            .label("only the root process tracks the membership, and polls files and programs")
            .help("add `.gather(..)` before it")
    })
}

/// Reports a `ready` of anything but version numbers, and one at the clients.
fn versions(graph: &Graph, places: &[Place], types: &[Ty], id: OperatorId) -> Option<Diagnostic> {
    let input = graph.input(id, 0).filter(|_| graph.op(id).op == Op::Ready)?;
    let (stream, found) = (graph.describe(input), &types[input.index()]);
    if let Some((_, LocationKind::External)) = places[id.index()].at.and_then(|at| graph.root_of(at)) {
        let message = format!("`ready` is for processes and clusters, but {stream} is at the clients");
        return Some(Diagnostic::new(Code::WrongLocation, graph.span(id), message).help("send it to a location first"));
    }
    (!found.agrees(&Ty::path("u64"))).then(|| {
        Diagnostic::new(
            Code::TypeMismatch,
            graph.span(id),
            format!("`ready` takes versions, but {stream} has type `{found}`"),
        )
        .label("expected `u64`")
        .help("pass the `version` of a `Change::Wanted`")
    })
}

fn colocated(program: &Program) -> Vec<Diagnostic> {
    let together = program.affinities.iter().filter(|affinity| affinity.kind != AffinityKind::Separate);
    let found = together.filter_map(|affinity| {
        let (first, others) = affinity.locations.split_first()?;
        let other = others.iter().find(|other| !program.rejoin_alike(*first, **other))?;
        let [one, other] = [first, other].map(|id| program.locations.get(id.index()).map_or("?", |it| &it.name));
        let message =
            format!("`{one}` and `{other}` cannot share processes, because their members come and go differently");
        let help = "give both the same size, `#[rejoin]`, `#[slots]` and `#[durable]`, or use one cluster for both";
        Some(Diagnostic::new(Code::AffinityConflict, affinity.span, message).help(help))
    });
    found.collect()
}

fn quorum(graph: &Graph, types: &[Ty], id: OperatorId) -> Option<Diagnostic> {
    let votes = graph.input(id, 0).filter(|_| matches!(graph.op(id).op, Op::Quorum { .. }))?;
    let (name, _) = graph.sender(&types[votes.index()])?;
    graph.program.location_named(name).filter(|voters| graph.program.rejoins(*voters))?;
    let message = format!("`quorum` counts the votes of `{name}`, whose members come and go");
    Some(
        Diagnostic::new(Code::RejoinQuorum, graph.span(id), message)
            .label("a slot could vote twice")
            .help("send `self_incarnation()` with each vote, and count in a `scan`"),
    )
}

/// Reports the first hop from clients to a `#[rejoin]` cluster, if the workload expects answers and never retries.
fn retries(graph: &Graph, places: &[Place]) -> Option<Diagnostic> {
    let clauses = &graph.program.workload.as_ref()?.clauses;
    let has = |is: fn(&Clause) -> bool| clauses.iter().any(is);
    if has(|clause| matches!(clause, Clause::RetryAfter { .. }))
        || !has(|clause| matches!(clause, Clause::Answer { .. }))
    {
        return None;
    }
    graph.program.operator_ids().find_map(|id| {
        let to = graph.op(id).op.target().filter(|to| graph.program.rejoins(*to))?;
        let (_, from) = graph.root_of(places[graph.input(id, 0)?.index()].at?)?;
        let message = format!("clients of `{}` never retry, but its members come and go", graph.location_name(to));
        (*from == LocationKind::External).then(|| {
            Diagnostic::new(Code::NoRetries, graph.span(id), message)
                .label("a member that leaves drops the requests that it has")
                .help("add `retry_after(..)` to the workload")
        })
    })
}

/// Reports the operators at lazy locations that replaying a prefix of the log would not restore.
pub(super) fn lazy_state(graph: &Graph, streams: &[Stream]) -> Vec<Diagnostic> {
    let program = graph.program;
    let durability = Durability::of(program, streams);
    let lazy = program.operator_ids().filter(|id| program.is_lazy(streams[id.index()].at));
    let found = lazy.filter_map(|id| {
        let (op, stream) = (&graph.op(id).op, &streams[id.index()]);
        let (label, help) = match op {
            Op::PersistTo { .. } => ("a replay would write its elements again", "keep the state in a `scan`"),
            _ if !connectors::uses_of(op).is_empty() || crate::ask::is_ask(op) => {
                ("a replay would repeat its external effects", "move it to a location that is not lazy")
            }
            Op::Scan { .. } | Op::Merge | Op::Enumerate => return None,
            _ if !durability.is_volatile(id) && has_state(op, stream) => (
                "only `scan` and `merge` can be restored from a prefix of the log",
                "keep the state in a `scan`, or write `#[volatile]` on a `let` that ends with this operator",
            ),
            _ => return None,
        };
        let at = graph.location_name(program.root_of(stream.at));
        let message = format!("`{}` cannot be restored at `{at}`, which is `#[durable(lazy)]`", op.name());
        Some(Diagnostic::new(Code::LazyState, graph.span(id), message).label(label).help(help))
    });
    found.chain(lost_items(graph, streams, &durability)).collect()
}

/// Reports the volatile states that read a `source_iter`. A member that restarts from its log does not get the items again.
fn lost_items(graph: &Graph, streams: &[Stream], durability: &Durability) -> Vec<Diagnostic> {
    let (program, op) = (graph.program, |id: OperatorId| &graph.op(id).op);
    let is_source = |id: &OperatorId| op(*id).name() == "source_iter" && program.is_lazy(streams[id.index()].at);
    let is_state = |id: &OperatorId| has_state(op(*id), &streams[id.index()]);
    let reached = reached(program.operator_ids().filter(is_source), |id| {
        graph.consumers(id).iter().copied().filter(move |reader| !is_state(&id) && op(*reader).kind() != Kind::Hop)
    });
    let warning = |id: OperatorId| {
        let message = format!("this volatile `{}` loses the items of `source_iter` in a restart", op(id).name());
        Diagnostic::new(Code::LostItems, graph.span(id), message)
            .label("it starts empty, and the items are not produced again")
            .help("build the table in the initial state of a `scan`, or look the items up in a function")
    };
    reached.into_iter().filter(|id| is_state(id) && durability.is_volatile(*id)).map(warning).collect()
}
