//! The rules for a scope as a whole: it can end, it can repeat, and no participant loses its state.

use crate::check::graph::Graph;
use crate::check::place::Place;
use crate::scope::{end_obstacle, ends, entered, has_constant_time, is_finite_source, is_poll_timer};
use crate::{Code, Diagnostic, Kind, LocationId, Op, OperatorId, TickId, TickKind};
use std::collections::BTreeSet;

/// The uses of one scope.
#[derive(Clone, Default)]
struct Uses {
    /// The locations that have a stream in it or in one of its loops.
    locations: BTreeSet<LocationId>,
    is_entered: bool,
    repeats: bool,
}

/// Reports the violations of all scopes. Operators that are `broken` already have an error.
pub(in crate::check) fn check(graph: &Graph, places: &[Place], broken: &[bool]) -> Vec<Diagnostic> {
    let program = graph.program;
    if !program.has_scopes() {
        return Vec::new();
    }
    let mut uses = vec![Uses::default(); program.ticks.len()];
    for id in program.operator_ids() {
        let (op, place) = (&graph.op(id).op, places[id.index()]);
        let Some(scope) = graph.scope(place.clock) else { continue };
        program.enclosing(scope).for_each(|outer| uses[outer.index()].locations.extend(place.at));
        uses[scope.index()].is_entered |= entered(op).is_some();
        uses[scope.index()].repeats |= *op == Op::NextRound;
    }
    let ends = ends(program);
    let mut found = endless_entries(graph, broken, &ends);
    found
        .extend(program.operator_ids().filter(|id| !broken[id.index()]).filter_map(|id| unread_late(graph, id, &ends)));
    // An operator with an error may have been meant as the missing entry or `next_round`.
    let is_whole = !broken.contains(&true)
        && program.operator_ids().all(|id| graph.inputs(id).count() == graph.op(id).inputs.len());
    if is_whole && !found.iter().any(Diagnostic::is_error) {
        found.extend(end_obstacle(program).map(|id| blocked_end(graph, id)));
    }
    for scope in program.scopes().filter(|scope| !uses[scope.index()].locations.is_empty()) {
        let (uses, tick) = (&uses[scope.index()], program.tick(scope));
        let error = |code, message: String, help: &str| Diagnostic::new(code, tick.span, message).help(help);
        if tick.kind.is_epoch() {
            let message = format!("no stream enters `{}`", tick.name);
            let help = "enter it with `.batch(..)` or `.window(..)`";
            found.extend((is_whole && !uses.is_entered).then(|| error(Code::WrongEntry, message, help)));
            let participants = uses.locations.iter().chain([&tick.at]).filter_map(|at| Some(graph.root_of(*at)?.0));
            found.extend(forgetful(graph, scope, &participants.collect()));
        } else if is_whole && !uses.repeats {
            let message = format!("nothing starts a second round of `{}`", tick.name);
            found.push(error(Code::NoNextRound, message, "feed new elements back with `.next_round()`"));
        }
    }
    found
}

/// Returns for each operator a `start` from which it is reached.
fn reached(graph: &Graph, start: impl Fn(OperatorId) -> bool) -> Vec<Option<OperatorId>> {
    let mut origins: Vec<Option<OperatorId>> =
        graph.program.operator_ids().map(|id| Some(id).filter(|id| start(*id))).collect();
    let mut open: Vec<OperatorId> = origins.iter().flatten().copied().collect();
    while let Some(id) = open.pop() {
        for reader in graph.consumers(id) {
            if origins[reader.index()].is_none() {
                origins[reader.index()] = origins[id.index()];
                open.push(*reader);
            }
        }
    }
    origins
}

/// Reports the entries of `whole` whose end cannot be observed.
fn endless_entries(graph: &Graph, broken: &[bool], ends: &[bool]) -> Vec<Diagnostic> {
    let is_endless = |id: OperatorId| {
        let op = &graph.op(id).op;
        op.kind() == Kind::Source && !is_finite_source(op) && !is_poll_timer(graph.program, id, graph.consumers(id))
    };
    let endless = reached(graph, is_endless);
    let report = |id: OperatorId| {
        let scope = entered(&graph.op(id).op).filter(|tick| graph.program.tick_kind(*tick) == TickKind::Whole)?;
        let input = graph.input(id, 0).filter(|input| !ends[input.index()])?;
        let (stream, name) = (graph.describe(input), graph.tick_name(scope));
        let error = |message: String| {
            Diagnostic::new(Code::EndlessInput, graph.span(id), message).label("expected a file or `source_iter`")
        };
        Some(match endless[input.index()] {
            Some(source) => error(format!("{stream} never ends, so `{name}` would never close"))
                .note(graph.span(source), "this source has no end")
                .help(format!("declare `{name}` with `batches(..)` or `windows(..)` instead of `whole`")),
            None => error(format!("`{name}` cannot tell when {stream} has ended"))
                .note(
                    graph.span(input),
                    "this is behind a cycle, `persist_to`, an endless tick or a hop that may lose elements",
                )
                .help(format!("move `.batch({name})` directly behind the source")),
        })
    };
    graph.program.operator_ids().filter(|id| !broken[id.index()]).filter_map(report).collect()
}

fn blocked_end(graph: &Graph, id: OperatorId) -> Diagnostic {
    Diagnostic::new(
        Code::BlockedEnd,
        graph.span(id),
        "the end of the input stops here, so the work behind it never finishes",
    )
    .label("`persist_to`, a cycle outside scopes, or a hop that may lose elements")
    .help("use `#[durable]` instead of `persist_to`, `rounds` for a cycle, or a reliable hop")
}

fn unread_late(graph: &Graph, id: OperatorId, ends: &[bool]) -> Option<Diagnostic> {
    let Op::Window { tick, .. } = &graph.op(id).op else { return None };
    let is_table = has_constant_time(&graph.op(id).op) && graph.input(id, 0).is_some_and(|input| ends[input.index()]);
    (!is_table && !graph.consumers(id).iter().any(|reader| graph.op(*reader).op == Op::Late)).then(|| {
        let message = format!("late elements of `{}` are dropped", graph.tick_name(*tick));
        Diagnostic::new(Code::UnreadLate, graph.span(id), message)
            .label("nothing reads `late()` of this stream")
            .help("name this stream `w` and read `w.late()`")
    })
}

/// Reports a participant of an epoch that can come back without its state, or cannot come back while others can.
fn forgetful(graph: &Graph, epoch: TickId, participants: &BTreeSet<LocationId>) -> Option<Diagnostic> {
    let (program, name) = (graph.program, graph.tick_name(epoch));
    if let Some(cluster) = participants.iter().find(|at| program.rejoins(**at)).map(|at| program.location(*at)) {
        let message = format!("`{name}` needs every element, and members of `{}` may leave with some", cluster.name);
        return Some(
            Diagnostic::new(Code::NotInScope, cluster.span, message).help("use a cluster without `#[rejoin]`"),
        );
    }
    let restarts = |id: OperatorId| {
        let (at, _) = graph.root_of(graph.op(id).op.recovers()?.1)?;
        participants.contains(&at).then_some((id, graph.location_name(at)))
    };
    if let Some((id, at)) = program.operator_ids().find_map(restarts) {
        let message = format!("`{at}` takes part in `{name}`, so it cannot restart from a log");
        let help = format!("remove `recover`, and make `{at}` `#[durable]`");
        return Some(Diagnostic::new(Code::NotInScope, graph.span(id), message).help(help));
    }
    let volatile = participants.iter().find(|at| !program.is_durable(**at)).map(|at| program.location(*at))?;
    participants.iter().any(|at| program.is_durable(*at)).then(|| {
        Diagnostic::new(
            Code::PartlyDurable,
            volatile.span,
            format!("a crash of `{}` stops `{name}` for good", volatile.name),
        )
        .label("not durable, unlike other locations of the epoch")
        .help("write `#[durable]` before it")
    })
}
