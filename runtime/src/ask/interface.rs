//! The ports of a program by name, and the way to reach two of them under its current plan.

use crate::{Instance, Place, Plan};
use serde::{Deserialize, Serialize};

/// The parsed result of [`Node::interface`](crate::Node::interface).
#[derive(Debug, Default, Deserialize)]
pub(crate) struct Interface {
    inputs: Vec<Port>,
    outputs: Vec<Port>,
    pub asks: Vec<Ask>,
}

#[derive(Debug, Deserialize)]
struct Port {
    name: String,
    shape: String,
    /// Empty if the port cannot be asked.
    channels: Vec<u16>,
}

/// An `ask` of the program: the callee with its input and output, and the expected shapes of these.
#[derive(Debug, Deserialize)]
pub(crate) struct Ask {
    pub target: [String; 3],
    pub shapes: [String; 2],
}

/// Everything that a client needs to use an input and an output of one plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Contract {
    /// The program, its input and its output.
    pub target: [String; 3],
    /// The shapes of requests and replies.
    pub shapes: [String; 2],
    pub is_postcard: bool,
    pub plan: u64,
    pub role: u16,
    /// The processes that receive the requests or send the replies.
    pub endpoints: Vec<Endpoint>,
    /// The channels that each get every request.
    pub inlets: Vec<Inlet>,
    /// The channel of replies.
    pub outlet: u16,
}

/// A process of the callee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Endpoint {
    pub name: String,
    /// The name of the root process of its fault domain.
    pub root: String,
    process: u16,
    part: u32,
}

/// A channel of requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Inlet {
    pub channel: u16,
    /// The index of the endpoint of each partition.
    pub parts: Vec<usize>,
}

impl Endpoint {
    pub fn place(&self) -> Place {
        Place { process: self.process, member: 0, part: self.part }
    }
}

impl Contract {
    /// Checks the indices in a contract that has come over the network.
    pub fn is_well_formed(&self) -> bool {
        let is_valid =
            |inlet: &Inlet| !inlet.parts.is_empty() && inlet.parts.iter().all(|at| *at < self.endpoints.len());
        !self.inlets.is_empty() && self.inlets.iter().all(is_valid)
    }
}

impl Interface {
    /// Parses an interface. A node without one has no ports.
    pub fn parse(json: &str) -> Self {
        serde_json::from_str(json).unwrap_or_default()
    }

    /// Returns the contract for two ports, or the reason why they cannot be asked.
    pub fn contract(&self, plan: &Plan, input: &str, output: &str) -> Result<Contract, String> {
        let (requests, replies) = (find(&self.inputs, "input", input)?, find(&self.outputs, "output", output)?);
        let mut endpoints: Vec<Endpoint> = Vec::new();
        let mut partitions = |role: u16| -> Vec<usize> {
            let places =
                (0..plan.roles[usize::from(role)].parts).filter_map(|at| plan.place(Instance::new(role, 0, at)));
            let index = |place: Place| {
                endpoints.iter().position(|known| known.place() == place).unwrap_or_else(|| {
                    let (name, root) = (plan.name(place), plan.name(plan.root_of(place)));
                    endpoints.push(Endpoint { name, root, process: place.process, part: place.part });
                    endpoints.len() - 1
                })
            };
            places.map(index).collect()
        };
        let channel = |number: u16| &plan.channels[usize::from(number)];
        let inlet = |number: &u16| Inlet { channel: *number, parts: partitions(channel(*number).to) };
        let (inlets, outlet) = (requests.channels.iter().map(inlet).collect(), replies.channels[0]);
        partitions(channel(outlet).from);
        Ok(Contract {
            target: [plan.program, input, output].map(String::from),
            shapes: [requests.shape.clone(), replies.shape.clone()],
            is_postcard: cfg!(feature = "postcard"),
            plan: plan.hash,
            role: channel(outlet).to,
            endpoints,
            inlets,
            outlet,
        })
    }
}

fn find<'a>(ports: &'a [Port], kind: &str, name: &str) -> Result<&'a Port, String> {
    match ports.iter().find(|port| port.name == name) {
        Some(port) if port.channels.is_empty() => Err(format!(
            "its {kind} `{name}` is unused or belongs to a cluster; only the ports of processes can be asked"
        )),
        Some(port) => Ok(port),
        None => {
            let names: Vec<&str> = ports.iter().map(|port| port.name.as_str()).collect();
            Err(format!("it has no {kind} `{name}`; its {kind}s are: {}", names.join(", ")))
        }
    }
}
