//! One of two members stops for ever: its queue ends, and the rest goes on.

use crate::cluster::{Cluster, Socket, accept_as_peer, handler, stop};
use crate::echo::{ANSWERS, CLIENTS, ECHO, LEADER, LEADER_PLACE, PLAN, QUESTIONS, REPLIES, REQUESTS};
use crate::plans::{channel, process, role};
use std::os::unix::net::UnixStream;
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{Channel, ClientId, ExitReason, Instance, Net, Node, Place, Plan, Process, Role, Sender};

/// As `echo`, with two members that echo.
pub static FAN: Plan = Plan {
    hash: 9,
    processes: &[process("leader"), Process { name: "echo", members: 2, parts: 1 }],
    roles: &[
        role("leader", Some(0), LEADER),
        Role { name: "echo", process: Some(1), members: 2, parts: 1, domain: ECHO, restartable: false },
        role("clients", None, CLIENTS),
    ],
    ..PLAN
};

pub const fn echo(member: u32) -> Place {
    Place { process: 1, member, part: 0 }
}

/// Sends what clients say to both, and tells them who has it, and how long it was.
#[derive(Default)]
pub struct Fan {
    requests: Vec<(ClientId, String)>,
    answers: Vec<(ClientId, u32, u64)>,
}

impl Node for Fan {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match (channel, from) {
            (REQUESTS, Sender::Client(client)) => self.requests.push((client, decode(payload)?)),
            (ANSWERS, Sender::Peer(Instance { member, .. })) => {
                let (client, length) = decode(payload)?;
                self.answers.push((client, member, length));
            }
            _ => return Err(WireError::Channel(channel)),
        }
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        for request in self.requests.drain(..) {
            net.send_all(QUESTIONS, &[Instance::new(ECHO, 0, 0), Instance::new(ECHO, 1, 0)], &request);
        }
        for (client, member, length) in self.answers.drain(..) {
            net.reply(REPLIES, client, &(member, length));
        }
    }
}

/// Answers with lengths.
pub fn measuring() -> impl Node {
    handler(|net, client, text: String| net.send(ANSWERS, Instance::new(LEADER, 0, 0), &(client, text.len() as u64)))
}

/// Stands for `echo/1/0`: is welcome, and leaves the rest to `then`.
pub fn false_echo(cluster: &Cluster, then: impl FnOnce(UnixStream) + Send + 'static) {
    let listener = cluster.listen_as(echo(1));
    std::thread::spawn(move || then(accept_as_peer(&listener).0));
}

/// Stands for an `echo/1/0` that neither reads nor closes its connection until the result is dropped.
fn stopped_echo(cluster: &Cluster) -> std::sync::mpsc::Sender<()> {
    let (done, wait) = std::sync::mpsc::channel();
    false_echo(cluster, move |_socket| _ = wait.recv());
    done
}

/// Sends so many requests of 256 KiB, and reads the answers of `echo/0/0`.
pub fn pump(client: Socket, count: usize) -> Vec<(u32, u64)> {
    let mut reader = client.try_clone();
    let mut writer = client;
    let answers = std::thread::spawn(move || {
        let answers = (0..count).map(|_| reader.receive().expect("an answer").1);
        answers.collect()
    });
    let request = "x".repeat(256 << 10);
    for _ in 0..count {
        writer.send(REQUESTS, &request);
    }
    answers.join().expect("no panic")
}

#[test]
fn a_member_that_has_stopped_is_given_up_and_the_rest_goes_on() {
    let cluster = Cluster::new(&FAN, false);
    let done = stopped_echo(&cluster);
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let first = cluster.start(echo(0), measuring);
    // More than is ever kept for one peer.
    let count = 300;
    let answers = pump(cluster.client(LEADER_PLACE, CLIENTS, 1), count);
    assert_eq!(answers, vec![(0, 256 << 10); count]);
    assert_eq!(cluster.counter(LEADER_PLACE, "crashed"), 1);
    assert!(cluster.counter(LEADER_PLACE, "dropped") > 0, "what was meant for it afterwards");
    drop(done);
    stop([leader, first]);
}

#[test]
fn a_member_that_is_gone_takes_nobody_along() {
    let cluster = Cluster::new(&FAN, false);
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let (first, second) = (cluster.start(echo(0), measuring), cluster.start(echo(1), measuring));
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    client.send(REQUESTS, &"x".repeat(10));
    let mut both: Vec<(u32, u64)> = (0..2).map(|_| client.receive().expect("an answer").1).collect();
    both.sort_unstable();
    assert_eq!(both, [(0, 10), (1, 10)]);
    assert_eq!(second.stop(), ExitReason::Stopped);
    cluster.wait_health(LEADER_PLACE, "\"missing\":[\"echo/1/0\"]");
    for length in 0..100 {
        client.send(REQUESTS, &"x".repeat(length));
        assert_eq!(client.receive::<(u32, u64)>().expect("an answer").1, (0, length as u64));
    }
    stop([leader, first]);
}

pub static LOSSY: Plan = Plan {
    channels: &[
        channel("requests", CLIENTS, LEADER),
        Channel { lossy: true, ..Channel::new("questions", LEADER, ECHO) },
        channel("answers", ECHO, LEADER),
        channel("replies", LEADER, CLIENTS),
    ],
    ..FAN
};

#[test]
fn what_may_be_lost_is_dropped_and_nobody_is_given_up() {
    let cluster = Cluster::new(&LOSSY, false);
    let done = stopped_echo(&cluster);
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let first = cluster.start(echo(0), measuring);
    cluster.wait_health(LEADER_PLACE, "\"missing\":[]");
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    let request = "x".repeat(256 << 10);
    for _ in 0..300 {
        // One at a time: so none is lost on the way to the one that reads.
        client.send(REQUESTS, &request);
        assert_eq!(client.receive::<(u32, u64)>().expect("an answer").1, (0, 256 << 10));
    }
    assert_eq!(cluster.counter(LEADER_PLACE, "crashed"), 0);
    assert!(cluster.counter(LEADER_PLACE, "dropped") > 250);
    drop(done);
    stop([leader, first]);
}
