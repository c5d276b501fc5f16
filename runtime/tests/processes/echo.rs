//! A leader asks an echo, and answers the client.

use crate::cluster::{Cluster, Running, Socket, handler, stop};
use crate::plans::{channel, process, role};
use std::time::Duration;
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{ClientId, Flush, Instance, Net, Node, Place, Plan, Recovered, Sender};

pub const LEADER: u16 = 0;
pub const ECHO: u16 = 1;
pub const CLIENTS: u16 = 2;
pub const REQUESTS: u16 = 0;
pub const QUESTIONS: u16 = 1;
pub const ANSWERS: u16 = 2;
pub const REPLIES: u16 = 3;

pub const LEADER_PLACE: Place = Place { process: 0, member: 0, part: 0 };
pub const ECHO_PLACE: Place = Place { process: 1, member: 0, part: 0 };

pub static PLAN: Plan = Plan {
    program: "echo",
    hash: 7,
    processes: &[process("leader"), process("echo")],
    roles: &[role("leader", Some(0), LEADER), role("echo", Some(1), ECHO), role("clients", None, CLIENTS)],
    channels: &[
        channel("requests", CLIENTS, LEADER),
        channel("questions", LEADER, ECHO),
        channel("answers", ECHO, LEADER),
        channel("replies", LEADER, CLIENTS),
    ],
    timers: &[],
    logs: &[],
};

#[derive(Default)]
pub struct Leader {
    requests: Vec<(ClientId, u64)>,
    answers: Vec<(ClientId, u64)>,
}

impl Node for Leader {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match (channel, from) {
            (REQUESTS, Sender::Client(client)) => self.requests.push((client, decode(payload)?)),
            (ANSWERS, Sender::Peer(Instance { role: ECHO, .. })) => self.answers.push(decode(payload)?),
            _ => return Err(WireError::Channel(channel)),
        }
        Ok(())
    }

    fn start(&mut self, disk: &Recovered) -> Result<(), WireError> {
        assert!(disk.is_empty());
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        for request in self.requests.drain(..) {
            net.send_all(QUESTIONS, &[Instance::new(ECHO, 0, 0)], &request);
        }
        for (client, value) in self.answers.drain(..) {
            net.reply(REPLIES, client, &value);
        }
    }
}

pub fn echoing() -> impl Node {
    handler(|net, client, value: u64| net.send(ANSWERS, Instance::new(LEADER, 0, 0), &(client, value + 1)))
}

/// A node that freezes for some time at its first message.
pub struct Frozen<N>(pub N, pub Duration);

impl<N: Node> Node for Frozen<N> {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        std::thread::sleep(std::mem::take(&mut self.1));
        self.0.receive(channel, from, payload)
    }

    fn turn(&mut self, net: &mut Net) {
        self.0.turn(net);
    }
}

/// Starts the leader and the echo of `plan`, on Unix sockets.
pub fn start(plan: &'static Plan) -> (Cluster, [Running; 2]) {
    let cluster = Cluster::new(plan, false);
    let running = [cluster.start(LEADER_PLACE, Leader::default), cluster.start(ECHO_PLACE, echoing)];
    (cluster, running)
}

/// Sends `value` to the leader, and checks the reply.
#[track_caller]
pub fn assert_served(client: &mut Socket, value: u64) {
    client.send(REQUESTS, &value);
    assert_eq!(client.receive::<u64>().expect("a reply"), (REPLIES, value + 1));
}

fn check(tcp: bool, flush: Flush) {
    let cluster = Cluster::new(&PLAN, tcp);
    let leader = cluster.start_with(LEADER_PLACE, move |options| options.flush = flush, Leader::default);
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 5);
    let mut other = cluster.client(LEADER_PLACE, CLIENTS, 6);
    for value in 0..1_000u64 {
        client.send(REQUESTS, &value);
    }
    other.send(REQUESTS, &7u64);
    let echo = cluster.start_with(ECHO_PLACE, move |options| options.flush = flush, echoing);
    for value in 0..1_000u64 {
        assert_eq!(client.receive::<u64>().expect("a reply"), (REPLIES, value + 1));
    }
    assert_eq!(other.receive::<u64>().expect("a reply"), (REPLIES, 8));
    stop([leader, echo]);
}

#[test]
fn answers_come_back_in_order() {
    check(false, Flush::Turn);
    check(false, Flush::Each);
    check(true, Flush::Turn);
    check(true, Flush::Each);
}
