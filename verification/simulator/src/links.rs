//! Partial partitions: some links of one fault domain are cut, and all others work.
//!
//! Unlike a split of the network, this leaves processes with different views of who is alive. A leader may reach the other
//! proposers but no acceptor, or send heartbeats and receive nothing.

use crate::choices::Choices;
use crate::topology::Topology;

/// The cut links of one fault domain.
#[derive(Clone, Debug)]
pub struct Cut {
    /// The fault domain at one end of all these links.
    pub domain: u32,
    /// The fault domains that its messages do not reach.
    outbound: Vec<u32>,
    /// The fault domains whose messages do not reach it.
    inbound: Vec<u32>,
}

impl Cut {
    /// Draws a cut of `domain` from one location, from all locations but one, from one fault domain, from a random subset, or from all.
    /// Its links are cut in both directions, in one, or each in a direction of its own.
    pub fn draw(choices: &mut Choices, topology: &Topology, domain: u32) -> Cut {
        let others: Vec<u32> = (0..topology.domains.len() as u32).filter(|other| *other != domain).collect();
        let mut cut = Cut { domain, outbound: Vec::new(), inbound: Vec::new() };
        if others.is_empty() {
            return cut;
        }
        let (shape, directions, chosen) = (choices.below(10), choices.below(5), choices.pick(&others));
        let locations = |domain: u32| &topology.domains[domain as usize].locations;
        for other in others {
            let is_cut = match shape {
                0..4 => locations(other) == locations(chosen),
                4..6 => locations(other) != locations(chosen),
                6 => other == chosen,
                7 => true,
                _ => choices.chance(500),
            };
            if !is_cut {
                continue;
            }
            let direction = if directions == 4 { 1 + choices.below(3) } else { directions };
            cut.outbound.extend((direction != 2).then_some(other));
            cut.inbound.extend((direction != 3).then_some(other));
        }
        cut
    }

    /// Cuts the same links of another fault domain instead.
    pub fn move_to(&mut self, domain: u32) {
        self.domain = domain;
        self.outbound.retain(|other| *other != domain);
        self.inbound.retain(|other| *other != domain);
    }

    /// Checks whether no link is cut.
    pub fn is_empty(&self) -> bool {
        self.outbound.is_empty() && self.inbound.is_empty()
    }

    /// Checks whether messages between two endpoints are blocked. Those of clients never are.
    pub fn blocks(&self, topology: &Topology, from: u32, to: u32) -> bool {
        let domain_of = |endpoint: u32| topology.domain_of.get(endpoint as usize);
        domain_of(from).zip(domain_of(to)).is_some_and(|(from, to)| {
            (*from == self.domain && self.outbound.contains(to)) || (*to == self.domain && self.inbound.contains(from))
        })
    }

    /// Lists the links, as in `to a/0/0, a/1/0 and from a/1/0`.
    pub fn describe(&self, topology: &Topology) -> String {
        let list = |word: &str, domains: &[u32]| {
            let names: Vec<String> = domains.iter().map(|domain| topology.domain_name(*domain)).collect();
            (!names.is_empty()).then(|| format!("{word} {}", names.join(", ")))
        };
        let lists = if self.outbound == self.inbound {
            [list("to and from", &self.outbound), None]
        } else {
            [list("to", &self.outbound), list("from", &self.inbound)]
        };
        lists.into_iter().flatten().collect::<Vec<_>>().join(" and ")
    }
}
