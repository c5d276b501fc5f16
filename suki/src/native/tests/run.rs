//! All processes of a program until nothing moves, with messages in an order that a seed chooses.

use crate::native::Executable;
use std::any::Any;
use std::collections::{BTreeMap, VecDeque};
use suki_meaning::{Choices, Seeded};
use suki_runtime::host::{Host, Receiver, random};
use suki_runtime::{ClientId, Instance, Place, Recovered, Sender};

/// From a process, or from the clients, to a process.
type Way = (Option<Place>, Place);
/// A message with its channel and sender.
type Message = (u16, Sender, Vec<u8>);

/// The replies to these elements, each from a client of its own: the client with the output and the encoded reply, sorted.
pub fn replies<T: Any>(executable: &Executable, port: &str, inputs: &[T], seed: u64) -> Vec<(u64, String, Vec<u8>)> {
    let plan = executable.plan();
    // Real clients connect in the role of the first external location only.
    let role = plan.roles.iter().position(|role| role.process.is_none()).expect("there are clients") as u16;
    let clients: Vec<(u16, ClientId)> = (0..inputs.len()).map(|client| (role, ClientId::new(client as u64))).collect();
    let start = |place| {
        let disk = Recovered::new(vec![Vec::new(); plan.logs.len()]);
        Host::start(plan, place, 1, executable.node(place, random), &disk, &clients).expect("it starts")
    };
    let mut hosts: BTreeMap<Place, Host> = plan.places().map(|place| (place, start(place))).collect();
    // Messages keep their order between two processes.
    let mut ways: BTreeMap<Way, VecDeque<Message>> = BTreeMap::new();
    for (number, element) in inputs.iter().enumerate() {
        let client = ClientId::new(number as u64);
        let is_sent = executable.send(port, client, element, |channel, to, payload| {
            let to = plan.place(to).expect("it runs somewhere");
            ways.entry((None, to)).or_default().push_back((channel, Sender::Client(client), payload.to_vec()));
        });
        assert!(is_sent, "there is no input {port} with such elements");
    }
    let (mut replies, mut choices) = (Vec::new(), Seeded::new(seed));
    let mut due: Vec<Place> = hosts.keys().copied().collect();
    loop {
        let waiting: Vec<_> = ways.iter().filter(|(_, way)| !way.is_empty()).map(|(way, _)| *way).collect();
        if waiting.is_empty() && due.is_empty() {
            break;
        }
        let place = if due.is_empty() || (!waiting.is_empty() && choices.choose(2) == 0) {
            let way = waiting[choices.choose(waiting.len())];
            let queue = ways.get_mut(&way).expect("it waits");
            let count = 1 + choices.choose(queue.len());
            let host = hosts.get_mut(&way.1).expect("it runs");
            for (channel, from, payload) in queue.drain(..count) {
                host.receive(channel, from, &payload).expect("it is of its channel");
            }
            way.1
        } else {
            due.swap_remove(choices.choose(due.len()))
        };
        let host = hosts.get_mut(&place).expect("it runs");
        let again = host.turn(|receiver, frame| match receiver {
            Receiver::Client(client) => {
                let output = executable.output(frame.channel).unwrap_or("?").to_string();
                replies.push((client.number(), output, frame.payload.to_vec()));
            }
            Receiver::Place(to) => {
                let role = plan.channels[frame.channel as usize].from;
                let from = Sender::Peer(Instance::new(role, place.member, place.part));
                ways.entry((Some(place), to)).or_default().push_back((frame.channel, from, frame.payload.to_vec()));
            }
        });
        assert_eq!(host.ended(), None);
        let has_logged = !host.take_records().is_empty();
        if has_logged {
            host.persisted();
        }
        if (again || has_logged) && !due.contains(&place) {
            due.push(place);
        }
    }
    replies.sort();
    replies
}
