//! Programs for the simulator: all processes in one, and what the program says of its messages.

use super::Executable;
use super::graph::Graph;
use super::pick::Picks;
use suki_ir::delivery::Delivery;
use suki_ir::{Fact, OperatorId};
use suki_simulator::{Claim, SimulatedProgram, hexadecimal};

/// What a fact says of the elements of a channel.
struct Said {
    fact: &'static str,
    /// Whether it speaks of all senders together.
    of_all: bool,
    determinant: Picks,
    /// None: the determinant comes once.
    dependent: Option<Picks>,
}

impl Executable {
    /// The program as the simulator takes it.
    pub fn simulated(&self) -> SimulatedProgram {
        let graph = self.graph();
        let delivery = Delivery::of(&graph.program, &graph.streams);
        let ordered = self.channels().iter().map(|id| delivery.is_fifo(&graph.streams, *id)).collect();
        let said: Vec<Vec<Said>> = self.channels().iter().map(|id| said(graph, *id)).collect();
        let claimed = said.iter().map(|said| !said.is_empty()).collect();
        let (nodes, shown, claims) = (self.clone(), self.clone(), self.clone());
        SimulatedProgram {
            plan: self.plan(),
            ordered: Vec::leak(ordered),
            claimed: Vec::leak(claimed),
            node: Box::new(move |place| nodes.node(place, suki_simulator::random)),
            show: Box::new(move |channel, payload| match shown.show(channel, payload) {
                Some(text) => text,
                None => hexadecimal(payload),
            }),
            claims: Box::new(move |channel, payload| {
                let said = said.get(channel as usize).map_or(&[][..], Vec::as_slice);
                said.iter().filter_map(|said| claims.claim(channel, payload, said)).collect()
            }),
        }
    }

    fn claim(&self, channel: u16, payload: &[u8], said: &Said) -> Option<Claim> {
        let carried = self.carried(*self.channels().get(channel as usize)?)?;
        let determinant = (carried.key)(payload, &said.determinant)?;
        let dependent = match &said.dependent {
            Some(dependent) => Some((carried.key)(payload, dependent)?),
            None => None,
        };
        Some(Claim { fact: said.fact, of_all: said.of_all, determinant, dependent })
    }
}

/// A fact of a hop is about all elements that arrive, one of the stream that is sent about those of one member.
fn said(graph: &Graph, id: OperatorId) -> Vec<Said> {
    let of = |id: OperatorId, of_all: bool| {
        graph.program.operator(id).facts.iter().filter_map(move |fact| {
            let (text, determinant, dependent) = match fact {
                Fact::Unique(names) => (format!("unique({})", names.join(", ")), names, None),
                Fact::Fd { determinant, dependent } => {
                    let text = format!("fd({} -> {})", determinant.join(", "), dependent.join(", "));
                    (text, determinant, Some(Picks::fields(dependent)))
                }
                _ => return None,
            };
            Some(Said { fact: String::leak(text), of_all, determinant: Picks::fields(determinant), dependent })
        })
    };
    of(id, true).chain(of(graph.inputs(id)[0], false)).collect()
}
