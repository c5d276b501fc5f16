//! A program as the runtime knows it: processes, roles, channels, timers and logs by number, as generated code has them.

use super::graph::{Graph, number};
use suki_ir::{Fact, HASH_START, Kind, LocationId, Op, OperatorId, dataflow, hash_text};
use suki_runtime::{Channel, Log, Plan, Process, Reach, Role, Timer};

/// The plan for the runtime. It lives as long as the process: each program has one.
pub(super) fn plan(graph: &Graph, name: &str, processes: &[Vec<LocationId>]) -> &'static Plan {
    let program = &graph.program;
    let label = |id: OperatorId| {
        let operator = program.operator(id);
        match (&operator.op, &operator.name) {
            (Op::Output { port, .. }, _) => port.clone(),
            (_, Some(name)) => name.clone(),
            (op, None) => format!("{}_{}", op.name(), id.index()),
        }
    };
    let named = |at: LocationId| program.location(at).name.as_str();
    let process = |locations: &Vec<LocationId>| Process {
        name: text(&locations.iter().map(|at| named(*at)).collect::<Vec<_>>().join("_")),
        members: locations.iter().map(|at| program.members(*at)).max().unwrap_or(1),
        parts: program.parts(locations[0]),
    };
    let role = |at: LocationId| Role {
        name: text(named(at)),
        process: processes.iter().position(|process| process.contains(&at)).map(|process| number(Some(process))),
        members: program.members(at),
        parts: program.parts(at),
        family: role(program.family(at)),
        restartable: dataflow::is_restartable(program, graph.order.iter().copied(), at),
    };
    // A client has one connection to a process, in the role of the first external location, whichever ports it uses.
    let clients = program.location_ids().find(|at| graph.is_external(*at));
    let end = |at: LocationId| self::role(clients.filter(|_| graph.is_external(at)).unwrap_or(at));
    let channel = |id: &OperatorId| {
        let facts = &program.operator(*id).facts;
        let is_move = graph.op(*id).kind() == Kind::Move;
        Channel {
            name: text(&label(*id)),
            from: end(graph.from(*id)),
            to: end(target(graph, *id)),
            reach: if is_move { Reach::Family } else { Reach::Everyone },
            lossy: facts.contains(&Fact::Lossy),
            piggyback: facts.contains(&Fact::Piggyback),
        }
    };
    let timer = |id: &OperatorId| Timer {
        name: text(&label(*id)),
        role: self::role(graph.at(*id)),
        period_ms: match graph.op(*id) {
            Op::Interval { period_ms, .. } | Op::Random { period_ms, .. } => *period_ms,
            _ => 0,
        },
    };
    let log = |id: &OperatorId| Log {
        name: if let Op::PersistTo { log } = graph.op(*id) { text(log) } else { "" },
        role: self::role(graph.from(*id)),
    };
    Box::leak(Box::new(Plan {
        program: text(name),
        hash: hash_text(HASH_START, &program.to_string()),
        processes: kept(processes.iter().map(process)),
        roles: kept(program.location_ids().map(role)),
        channels: kept(graph.channels.iter().map(channel)),
        timers: kept(graph.timers.iter().map(timer)),
        logs: kept(graph.logs.iter().map(log)),
    }))
}

/// The role of a location.
pub(super) fn role(at: LocationId) -> u16 {
    number(Some(at.index()))
}

/// The receiving location of a channel.
pub(super) fn target(graph: &Graph, id: OperatorId) -> LocationId {
    match graph.op(id) {
        Op::Output { to, .. } => *to,
        op => op.target().unwrap_or_else(|| graph.at(id)),
    }
}

fn text(text: &str) -> &'static str {
    Box::leak(text.into())
}

fn kept<T>(all: impl Iterator<Item = T>) -> &'static [T] {
    Box::leak(all.collect())
}
