//! Cycles: each must pass a hop or a `defer_tick`, else its operators wait for one another.
//!
//! In a scope a hop is no delay, because its receiver waits for all elements. A loop counts as one operator of its parent.

use super::graph::Graph;
use super::place::{Clock, Place};
use super::watermark;
use crate::op::{Ticks, Timing};
use crate::reach::post_order;
use crate::scope::entered;
use crate::{Code, Diagnostic, Kind, LocationKind, Op, OperatorId, TickId, Ty};
use std::collections::{HashMap, VecDeque};

/// Reports each cycle of operators that feed one another without delay, once.
///
/// `fed_back` lists the operators whose watermark is their own unordered output. A delay alone would make these drop elements.
pub(super) fn check(graph: &Graph, places: &[Place], types: &[Ty], fed_back: &[OperatorId]) -> Vec<Diagnostic> {
    let waits = &Waits::of(graph, places);
    let cycles = cycles(waits);
    let mut first_of: HashMap<u32, OperatorId> = HashMap::new();
    let mut diagnostics = Vec::new();
    for id in graph.program.operator_ids() {
        let Some(cycle) = cycles[id.index()] else { continue };
        if first_of.insert(cycle, id).is_none() {
            let mut error = report(graph, places, &shortest(waits, &cycles, id));
            let is_on_cycle = |id: OperatorId| cycles[id.index()] == Some(cycle);
            let mut ends = fed_back.iter().copied().filter(|_| error.code == Code::Cycle);
            if let Some(end) =
                ends.find(|end| is_on_cycle(*end) && watermark::watermark(graph, *end).is_some_and(is_on_cycle))
            {
                let feedback = watermark::feedback(graph, places, end, &types[end.index()]);
                error = error.help(format!(
                    "put the results in order, and feed the watermark back as a message: `{feedback}`\n{}",
                    watermark::SLOTS
                ));
            }
            diagnostics.push(error);
        }
    }
    diagnostics
}

/// Reports the first `defer_tick` whose input comes from no tick, because it is on a cycle that nothing enters. In a program with
/// other errors, a tick may be unknown for other reasons.
pub(super) fn without_tick(graph: &Graph, places: &[Place]) -> Option<Diagnostic> {
    let has_no_tick = |id: &OperatorId| {
        matches!(graph.op(*id).op, Op::DeferTick { .. }) && places[id.index()].clock == Clock::Unknown
    };
    // A statement with a syntax error leaves its readers without that input.
    let has_all_inputs = |id: OperatorId| graph.inputs(id).count() == graph.op(id).inputs.len();
    let id =
        graph.program.operator_ids().find(has_no_tick).filter(|_| graph.program.operator_ids().all(has_all_inputs))?;
    let error = Diagnostic::new(Code::WrongClock, graph.span(id), "`defer_tick` is on a cycle that belongs to no tick");
    Some(
        error
            .label("expected a stream inside a tick")
            .help("let the cycle read a `batch`, `snapshot` or `first_tick` of its tick"),
    )
}

/// The relation "waits for" between operators.
struct Waits<'a> {
    graph: &'a Graph<'a>,
    places: &'a [Place],
    /// The entries of each loop.
    entries: HashMap<TickId, Vec<OperatorId>>,
}

impl<'a> Waits<'a> {
    fn of(graph: &'a Graph, places: &'a [Place]) -> Self {
        let mut entries: HashMap<TickId, Vec<OperatorId>> = HashMap::new();
        for id in graph.program.operator_ids() {
            if let Some(tick) = entered(&graph.op(id).op).filter(|it| graph.program.tick_kind(*it).parent().is_some()) {
                entries.entry(tick).or_default().push(id);
            }
        }
        Self { graph, places, entries }
    }

    fn scope(&self, id: OperatorId) -> Option<TickId> {
        self.graph.scope(self.places[id.index()].clock)
    }

    /// Whether an operator's result is later than its arguments.
    fn delays(&self, id: OperatorId) -> bool {
        let row = self.graph.op(id).op.properties();
        row.timing == Timing::Later && (row.kind != Kind::Hop || self.scope(id).is_none())
    }

    /// The operators that an operator waits for: its arguments, and at the exit of a loop all entries of that loop.
    fn awaited(&self, id: OperatorId) -> impl Iterator<Item = OperatorId> + '_ {
        let waits = !self.delays(id);
        let left = self.graph.input(id, 0).filter(|_| self.graph.op(id).op.properties().ticks == Ticks::Leave);
        let entries = left.and_then(|input| self.entries.get(&self.scope(input)?)).into_iter().flatten();
        self.graph.inputs(id).filter(move |input| waits && !self.delays(*input)).chain(entries.copied())
    }
}

/// The strongly connected component of each operator that lies on an undelayed cycle, by Kosaraju's algorithm.
fn cycles(waits: &Waits) -> Vec<Option<u32>> {
    let count = waits.graph.program.operators.len();
    let awaited = |at: usize| waits.awaited(OperatorId::new(at)).map(|input| input.index());
    let mut waiting = vec![Vec::new(); count];
    for at in 0..count {
        awaited(at).for_each(|input| waiting[input].push(at));
    }
    let mut components = vec![None; count];
    for root in post_order(count, 0..count, awaited).into_iter().rev() {
        let mut open = vec![root];
        while let Some(at) = open.pop() {
            if components[at].is_none() {
                components[at] = Some(root as u32);
                open.extend(&waiting[at]);
            }
        }
    }
    let is_on_cycle = |at: usize| awaited(at).any(|input| components[input] == components[at]);
    (0..count).map(|at| components[at].filter(|_| is_on_cycle(at))).collect()
}

/// A shortest undelayed cycle through `start`, in the direction of the data.
fn shortest(waits: &Waits, cycles: &[Option<u32>], start: OperatorId) -> Vec<OperatorId> {
    let mut reader_of: HashMap<OperatorId, OperatorId> = HashMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(id) = queue.pop_front() {
        for input in waits.awaited(id).filter(|input| cycles[input.index()] == cycles[start.index()]) {
            if input == start {
                let mut cycle = vec![start];
                let mut here = id;
                while here != start {
                    cycle.push(here);
                    here = reader_of[&here];
                }
                return cycle;
            }
            if let std::collections::hash_map::Entry::Vacant(entry) = reader_of.entry(input) {
                entry.insert(id);
                queue.push_back(input);
            }
        }
    }
    vec![start]
}

fn report(graph: &Graph, places: &[Place], cycle: &[OperatorId]) -> Diagnostic {
    const NAMES_MAX: usize = 12;
    let named: Vec<OperatorId> = cycle.iter().copied().filter(|id| graph.op(*id).name.is_some()).collect();
    let shown = if named.is_empty() { cycle } else { &named };
    let mut names: Vec<String> = shown.iter().take(NAMES_MAX).map(|id| graph.describe(*id)).collect();
    if shown.len() > NAMES_MAX {
        names.push(String::from(".."));
    }
    names.extend(names.first().cloned());
    let first = shown.first().copied().unwrap_or(cycle[0]);
    let in_tick = cycle.iter().all(|id| matches!(places[id.index()].clock, Clock::Inside(_)));
    let at = places[first.index()].at;
    let suggestion = match (in_tick, at.map(|at| (graph.location_name(at), graph.root_of(at)))) {
        (true, _) => String::from("use the previous tick's value: `.defer_tick(..)`"),
        (false, Some((name, Some((_, LocationKind::Process))))) => {
            format!("feed it back as a message, even to the same location: `.send({name})`")
        }
        _ => String::from("feed it back as a message, even to the same location: `.send(..)` or `.demux(..)`"),
    };
    let scopes: Option<Vec<TickId>> = cycle.iter().map(|id| graph.scope(places[id.index()].clock)).collect();
    // A parent is declared before its loops, so the smallest id is the outermost scope.
    let mut diagnostic = if let Some(scope) = scopes.and_then(|scopes| scopes.into_iter().min()) {
        let name = graph.tick_name(scope);
        let (time, help) = match graph.program.tick_kind(scope).parent() {
            Some(_) => ("round", "feed it back with `.next_round()` or `.defer_tick()`".to_string()),
            None => {
                ("epoch", format!("declare `rounds level in {name};`, and feed it back there with `.next_round()`"))
            }
        };
        let message = format!("{} needs all of itself in one {time} of `{name}`", graph.describe(first));
        Diagnostic::new(Code::ScopeCycle, graph.span(first), message).label(names.join(" -> ")).help(help)
    } else {
        Diagnostic::new(Code::Cycle, graph.span(first), format!("cycle without a delay: {}", names.join(" -> ")))
            .label(if in_tick {
                "expected a `defer_tick` in this cycle"
            } else {
                "expected a network operator in this cycle"
            })
            .help(suggestion)
    };
    for id in shown.iter().skip(1).take(NAMES_MAX) {
        diagnostic = diagnostic.note(graph.span(*id), format!("through {}", graph.describe(*id)));
    }
    diagnostic
}
