//! A machine-level view of a program: the count and load of each kind of machine, and the messages between them.

use crate::CostedProgram;
use std::collections::BTreeSet;
use suki_cost_model::role_includes;
use suki_ir::view::Edge;
use suki_ir::{LocationKind, OperatorId, Program};

/// The kinds of machines in a program, and the messages between them.
#[derive(Clone, Debug, PartialEq)]
pub struct Machines {
    /// The kinds of machines: clients first, then in program order.
    pub kinds: Vec<MachineKind>,
    /// One entry for each direction in which two kinds communicate.
    pub messages: Vec<Messages>,
}

/// A group of machines that run the same operators.
#[derive(Clone, Debug, PartialEq)]
pub struct MachineKind {
    /// The name of the location. Locations that share processes are joined with `+`.
    pub name: String,
    /// The number of machines, or `None` for external clients. It is 0 for root processes on the machines of partitions.
    pub count: Option<u64>,
    /// The load of the busiest of these machines relative to the bottleneck, from 0 to 1.
    pub load: f64,
    /// For helpers, the location that they belong to. `None` for the locations of the source.
    pub helps: Option<String>,
}

/// The messages from one kind of machine to another, or within one kind.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Messages {
    /// The index of the sending kind.
    pub from: usize,
    /// The index of the receiving kind.
    pub to: usize,
    /// The number of messages per request.
    pub per_request: f64,
}

impl Machines {
    /// Removes the entries with fewer than `per_request_min` messages per request, unless that would disconnect a kind
    /// entirely.
    pub fn without_rare(mut self, per_request_min: f64) -> Self {
        let is_among = |known: &Messages| known.from == known.to;
        let often: Vec<Messages> =
            self.messages.iter().copied().filter(|known| known.per_request >= per_request_min).collect();
        let is_alone =
            |kind: usize| !often.iter().any(|known| !is_among(known) && (known.from == kind || known.to == kind));
        self.messages.retain(|known| {
            known.per_request >= per_request_min || !is_among(known) && (is_alone(known.from) || is_alone(known.to))
        });
        self
    }

    /// Builds the machine-level view of a program.
    pub fn of(costed: &CostedProgram<'_>) -> Self {
        let picture = costed.picture();
        let program = costed.program;
        let is_client = |name: &str| {
            program.location_named(name).is_some_and(|id| program.location(id).kind == LocationKind::External)
        };
        let mut kinds: Vec<MachineKind> = picture
            .lanes
            .iter()
            .filter(|lane| is_client(&lane.name))
            .map(|lane| MachineKind { name: lane.name.clone(), count: None, load: 0.0, helps: None })
            .collect();
        kinds.extend(costed.estimate.roles.iter().map(|role| MachineKind {
            name: role.name.clone(),
            count: Some(role.machines),
            load: role.load,
            helps: helped(program, &role.name),
        }));
        let kind_of = |name: &str| kinds.iter().position(|kind| role_includes(&kind.name, name));
        let lane_kinds: Vec<Option<usize>> = picture.lanes.iter().map(|lane| kind_of(&lane.name)).collect();
        let lane = |id: OperatorId| picture.cards[picture.card_of[id.index()]].lane;
        // A stream that several operators of one kind read is sent to it once.
        let sent: BTreeSet<(OperatorId, usize)> = picture
            .edges
            .iter()
            .filter(|edge| is_sent(program, edge, lane))
            .map(|edge| (edge.from, lane(edge.to)))
            .collect();
        let mut messages: Vec<Messages> = Vec::new();
        for (stream, to) in sent {
            let (Some(from), Some(to)) = (lane_kinds[lane(stream)], lane_kinds[to]) else { continue };
            let per_request = costed.rates.of(stream).total;
            match messages.iter_mut().find(|known| known.from == from && known.to == to) {
                Some(known) => known.per_request += per_request,
                None => messages.push(Messages { from, to, per_request }),
            }
        }
        Self { kinds, messages }
    }
}

/// Returns whether an edge carries messages, because a channel lies between its ends.
fn is_sent(program: &Program, edge: &Edge, lane: impl Fn(OperatorId) -> usize) -> bool {
    program.operator(edge.from).op.target().is_some() || lane(edge.from) != lane(edge.to)
}

/// Returns the location that the helper `name` belongs to.
fn helped(program: &Program, name: &str) -> Option<String> {
    match program.location(program.location_named(name)?).kind {
        LocationKind::Helper { of, .. } => Some(program.location(of).name.clone()),
        _ => None,
    }
}
