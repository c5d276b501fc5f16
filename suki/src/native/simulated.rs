//! Programs for the simulator: all processes in one.

use super::Executable;
use suki_simulator::{SimulatedProgram, hexadecimal};

impl Executable {
    /// The program as the simulator takes it.
    pub fn simulated(&self) -> SimulatedProgram {
        let (ordered, nodes, shown) = (self.physical().fifo_channels(), self.clone(), self.clone());
        SimulatedProgram {
            plan: self.plan(),
            claimed: Vec::leak(vec![false; ordered.len()]),
            ordered: Vec::leak(ordered),
            node: Box::new(move |place| nodes.node(place, suki_simulator::random)),
            show: Box::new(move |channel, payload| match shown.show(channel, payload) {
                Some(text) => text,
                None => hexadecimal(payload),
            }),
            claims: Box::new(|_, _| Vec::new()),
        }
    }
}
