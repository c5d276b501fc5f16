//! What a restart finds again: `recover` reads a log that is written at the same location, with the type that is
//! written; all other state of a location that restarts is gone.

use super::graph::Graph;
use super::place::{Clock, Place};
use crate::op::State;
use crate::reach::reached;
use crate::suggest::closest;
use crate::{Code, Diagnostic, Kind, LocationId, Op, OperatorId, Shape, Span, Ty, unique_ids};
use std::collections::HashMap;

/// Reports what cannot be recovered, and state that is not.
pub(super) fn check(graph: &Graph, places: &[Place], types: &[Ty]) -> Vec<Diagnostic> {
    let recovers = graph.program.operator_ids().filter(|id| graph.op(*id).op.recovers().is_some());
    let recovers: Vec<OperatorId> = recovers.collect();
    if recovers.is_empty() {
        return Vec::new();
    }
    let logs = Logs::of(graph, places);
    let mut diagnostics: Vec<Diagnostic> = recovers.iter().filter_map(|id| logs.recovered(graph, types, *id)).collect();
    diagnostics.extend(forgotten(graph, places, &recovers));
    diagnostics.extend(replayed_ids(graph, places, &recovers));
    diagnostics
}

/// Who writes each log.
struct Logs<'a>(HashMap<(LocationId, &'a str), OperatorId>);

impl<'a> Logs<'a> {
    fn of(graph: &Graph<'a>, places: &[Place]) -> Self {
        let mut logs = HashMap::new();
        for id in graph.program.operator_ids() {
            if let (Op::PersistTo { log }, Some(at)) = (&graph.op(id).op, places[id.index()].at) {
                logs.entry((at, log.as_str())).or_insert(id);
            }
        }
        Self(logs)
    }

    fn recovered(&self, graph: &Graph, types: &[Ty], id: OperatorId) -> Option<Diagnostic> {
        let (Op::Recover { element, log, at } | Op::RecoverPart { element, log, at, .. }) = &graph.op(id).op else {
            return None;
        };
        let Some(written) = self.0.get(&(*at, log.as_str())) else { return Some(self.unknown(graph, id, log, *at)) };
        let (recovered, found) = (&types[id.index()], &types[written.index()]);
        if recovered.agrees(found) {
            return None;
        }
        let message = format!("\"{log}\" is recovered as `{recovered}`, but written as `{found}`");
        let span = if element.span() == Span::NONE { graph.span(id) } else { element.span() };
        Some(
            Diagnostic::new(Code::RecoverType, span, message)
                .label(format!("expected `{found}`"))
                .note(graph.span(*written), format!("this writes `{found}`"))
                .help(format!("write `recover::<{found}>(\"{log}\")`")),
        )
    }

    fn unknown(&self, graph: &Graph, id: OperatorId, log: &str, at: LocationId) -> Diagnostic {
        let location = graph.location_name(at);
        let message = format!("`{location}` does not write a log named \"{log}\"");
        let error = Diagnostic::new(Code::UnknownLog, graph.span(id), message).label("expected the name of a log");
        // What is meant is looked for where a reader would see it at once, too.
        const NAMES_MAX: usize = 1_000;
        if self.0.len() > NAMES_MAX {
            return error;
        }
        let elsewhere = self.0.iter().filter(|((_, name), _)| *name == log).min_by_key(|(_, writer)| **writer);
        if let Some(((place, _), writer)) = elsewhere.map(|(key, writer)| (*key, *writer)) {
            return error
                .note(graph.span(writer), format!("`{}` writes it", graph.location_name(place)))
                .help(format!("a log is recovered where it is written: use `{}.recover`", graph.location_name(place)));
        }
        let mut here: Vec<&str> = self.0.keys().filter(|(place, _)| *place == at).map(|(_, name)| *name).collect();
        here.sort_unstable();
        error.help(match closest(log, here.iter().copied()) {
            Some(near) => format!("did you mean \"{near}\"?"),
            None => format!("write it with `x.persist_to(\"{log}\")`"),
        })
    }
}

/// Reports state at locations that restart which nothing recovered flows into.
fn forgotten(graph: &Graph, places: &[Place], recovers: &[OperatorId]) -> Vec<Diagnostic> {
    let restarting: HashMap<LocationId, OperatorId> =
        recovers.iter().rev().filter_map(|id| Some((places[id.index()].at?, *id))).collect();
    let is_local = |id: &OperatorId| graph.op(*id).op.kind() != Kind::Hop;
    let rebuilt = reached(recovers.iter().copied(), |id| graph.consumers(id).iter().copied().filter(is_local));
    let mut diagnostics = Vec::new();
    for id in graph.program.operator_ids().filter(|id| !rebuilt.contains(id)) {
        let Some(recover) = places[id.index()].at.and_then(|at| restarting.get(&at)) else { continue };
        let op = &graph.op(id).op;
        if !keeps(op, places[id.index()].clock) {
            continue;
        }
        let location = places[id.index()].at.map_or("?", |at| graph.location_name(at));
        let message = format!("`{}` loses its state when `{location}` restarts", op.name());
        diagnostics.push(
            Diagnostic::new(Code::VolatileState, graph.span(id), message)
                .label("receives no recovered elements")
                .note(graph.span(*recover), format!("`{location}` can restart, because it recovers a log"))
                .help("feed it the recovered elements"),
        );
    }
    diagnostics
}

/// Whether the operator remembers anything from one moment to another.
fn keeps(op: &Op, clock: Clock) -> bool {
    match op.properties().state {
        State::Nothing => false,
        State::Outside => !matches!(clock, Clock::Inside(_)),
        State::Always => true,
    }
}

/// Reports IDs that a restart issues again. Their values depend on the plan, so no other plan can replay the log.
fn replayed_ids(graph: &Graph, places: &[Place], recovers: &[OperatorId]) -> Vec<Diagnostic> {
    let (replaying, scans) = (unique_ids::replaying(graph.program, recovers), unique_ids::scans(graph.program));
    let warning = |id: &OperatorId| {
        Diagnostic::new(Code::VolatileState, graph.span(*id), "the IDs of a `UniqueIds` are not restored under another plan")
            .label("issues its IDs again for recovered elements")
            .help("make the location `#[durable]` in place of its log; otherwise the log is refused if a plan partitions this state differently")
    };
    replaying.intersection(&scans).filter(|id| places[id.index()].shape != Some(Shape::Keyed)).map(warning).collect()
}
