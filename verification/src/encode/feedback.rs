//! Which hops are variables: those that lie on a cycle, where feedback is cut, and those that may lose elements.

use crate::operators::{Clock, TermKind, properties};
use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;
use suki_ir::{Fact, Kind, LocationId, LocationKind, OperatorId, Program, Stream};

/// Whether each operator is a hop that may lose elements, so that what arrives is its choice; or on a cycle of operators; or, where all of these are cut, on one through a tick, of which
/// everything that leaves needs everything that enters.
pub fn variables(program: &Program, streams: &[Stream]) -> Vec<bool> {
    let inputs = |id: OperatorId| program.operator(id).inputs.iter().map(move |input| (input.index(), id.index()));
    let mut hops: Vec<bool> = program.operator_ids().map(|id| may_lose(program, streams, id)).collect();
    let whole = |id: &OperatorId| !hops[id.index()];
    cut(program, program.operator_ids().filter(whole).flat_map(inputs).collect(), &mut hops);
    let tick = |id: OperatorId| streams[id.index()].group().map(|tick| program.operators.len() + tick.index());
    let mut edges = Vec::new();
    for id in program.operator_ids() {
        let operator = program.operator(id);
        let Some(input) = operator.inputs.first() else { continue };
        let known = properties(&operator.op);
        // It yields what earlier ticks have kept.
        let own = || streams[input.index()].atomic.is_some_and(|tick| operator.op.tick() == Some(tick));
        let is_kept = known.term == TermKind::Deferred || known.clock == Clock::Read && own();
        if !is_kept && !hops[id.index()] {
            edges.extend(inputs(id));
        }
        if is_kept || known.term == TermKind::Entry {
            edges.extend(tick(id).map(|tick| (input.index(), tick)));
        }
        if known.term == TermKind::Exit {
            edges.extend(tick(*input).map(|tick| (tick, id.index())));
        }
    }
    cut(program, edges, &mut hops);
    hops
}

/// Returns whether an operator is a lossy hop, or one between a `#[rejoin]` cluster and anything but clients.
pub fn may_lose(program: &Program, streams: &[Stream], id: OperatorId) -> bool {
    let operator = program.operator(id);
    let root = |at: LocationId| program.location(program.root_of(at));
    let rejoins = |input: &OperatorId| {
        let (from, to) = (root(streams[input.index()].at), root(streams[id.index()].at));
        from.kind != LocationKind::External && (from.wishes.rejoin || to.wishes.rejoin)
    };
    is_lossy(program, id) || operator.op.kind() == Kind::Hop && operator.inputs.iter().any(rejoins)
}

/// Whether it is a hop that is declared `#[lossy]`.
pub fn is_lossy(program: &Program, id: OperatorId) -> bool {
    let operator = program.operator(id);
    operator.op.kind() == Kind::Hop && operator.facts.contains(&Fact::Lossy)
}

/// Adds the hops on cycles of these edges, of which ticks stand behind the operators.
fn cut(program: &Program, edges: Vec<(usize, usize)>, hops: &mut [bool]) {
    let mut graph = DiGraph::<(), ()>::new();
    let nodes: Vec<_> = (0..program.operators.len() + program.ticks.len()).map(|_| graph.add_node(())).collect();
    for (from, to) in edges {
        graph.add_edge(nodes[from], nodes[to], ());
    }
    let loops = kosaraju_scc(&graph).into_iter().filter(|all| all.len() > 1 || graph.contains_edge(all[0], all[0]));
    for index in loops.flatten().map(|node| node.index()).filter(|index| *index < program.operators.len()) {
        hops[index] |= program.operators[index].op.kind() == Kind::Hop;
    }
}
