//! Programs for the simulator: all processes in one, and what the program says of its messages.

use super::Executable;
use super::pick::Picks;
use suki_simulator::{Claim, SimulatedProgram, hexadecimal};

/// A [`suki_physical::Claim`] whose fields can be read from an element.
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
        let plan = self.physical();
        let ordered = plan.fifo_channels();
        let resolve = |id, claim: suki_physical::Claim<'_>| {
            let fields = |names| {
                let written = Picks::fields(names);
                // A claim compares a field only with itself, so it can also use one that serde converts.
                self.carried(id).and_then(|ty| written.resolved(ty.name).ok()).unwrap_or(written)
            };
            let (determinant, dependent) = (fields(claim.determinant), claim.dependent.map(fields));
            Said { fact: claim.text.leak(), of_all: claim.of_all, determinant, dependent }
        };
        let claims = plan.topology.channels.iter().map(|channel| (channel.id, plan.claims(channel).into_iter()));
        let said: Vec<Vec<Said>> = claims.map(|(id, claims)| claims.map(|it| resolve(id, it)).collect()).collect();
        let claimed =
            (0..ordered.len()).map(|channel| said.get(channel).is_some_and(|said| !said.is_empty())).collect();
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
