//! A root process with two parts: they fail as one, and the root process's timer is silent unless all are there.

use crate::cluster::{Cluster, PATIENCE, accept_as_peer, eventually, handler, stop};
use crate::plans::{process, role};
use std::io::Write;
use std::time::Duration;
use suki_runtime::wire::{WireError, decode, frame};
use suki_runtime::{
    Channel, ClientId, ExitReason, Instance, Net, Node, Place, Plan, Process, Reach, Role, Sender, Timer,
};

const ROOT: u16 = 0;
const PARTS: u16 = 1;
pub const CLIENTS: u16 = 2;
pub const ASKED: u16 = 0;
const WORK: u16 = 1;
const DONE: u16 = 2;
const TOLD: u16 = 3;

pub const ROOT_PLACE: Place = Place { process: 0, member: 0, part: 0 };

pub const fn part(part: u32) -> Place {
    Place { process: 1, member: 0, part }
}

const fn channel(name: &'static str, from: u16, to: u16) -> Channel {
    Channel { reach: Reach::Domain, ..Channel::new(name, from, to) }
}

pub static PLAN: Plan = Plan {
    program: "family",
    hash: 8,
    processes: &[process("home"), Process { name: "parts", members: 1, parts: 2 }],
    roles: &[
        role("home", Some(0), ROOT),
        Role { name: "parts", process: Some(1), members: 1, parts: 2, domain: ROOT, restartable: false },
        role("clients", None, CLIENTS),
    ],
    channels: &[
        channel("asked", CLIENTS, ROOT),
        channel("work", ROOT, PARTS),
        channel("done", PARTS, ROOT),
        channel("told", ROOT, CLIENTS),
    ],
    timers: &[Timer { name: "beats", role: ROOT, period_ms: 1 }],
    logs: &[],
};

/// Tells clients how often its timer has fired.
#[derive(Default)]
pub struct Root {
    fired: u64,
    asked: Vec<ClientId>,
    done: Vec<(ClientId, u64)>,
}

impl Node for Root {
    fn receive(&mut self, _: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match from {
            Sender::Client(client) => {
                decode::<bool>(payload)?;
                self.asked.push(client);
            }
            Sender::Peer(_) => self.done.push(decode(payload)?),
        }
        Ok(())
    }

    fn fire(&mut self, timer: u16) {
        assert_eq!(timer, 0);
        self.fired += 1;
    }

    fn turn(&mut self, net: &mut Net) {
        for client in self.asked.drain(..) {
            net.reply(TOLD, client, &self.fired);
            net.send_all(WORK, &[Instance::new(PARTS, 0, 0), Instance::new(PARTS, 0, 1)], &client);
        }
        for (client, part) in self.done.drain(..) {
            net.reply(TOLD, client, &(u64::MAX - part));
        }
    }
}

/// Returns the node of a partition, which reports each piece of work as done.
pub fn helper(place: Place) -> impl Node {
    handler(move |net, client, ()| net.send(DONE, Instance::new(ROOT, 0, 0), &(client, u64::from(place.part))))
}

#[test]
fn the_timer_is_silent_until_all_are_there() {
    let cluster = Cluster::new(&PLAN, false);
    let root = cluster.start(ROOT_PLACE, Root::default);
    let first = cluster.start(part(0), || helper(part(0)));
    let mut client = cluster.client(ROOT_PLACE, CLIENTS, 1);
    for _ in 0..300 {
        client.send(ASKED, &true);
        while let (_, fired @ 1..) = client.receive::<u64>().expect("a reply") {
            assert_eq!(fired, u64::MAX, "one part answers, and the timer is silent");
        }
    }
    let second = cluster.start(part(1), || helper(part(1)));
    let end = std::time::Instant::now() + PATIENCE;
    loop {
        client.send(ASKED, &true);
        if (1..u64::MAX / 2).contains(&client.receive::<u64>().expect("a reply").1) {
            break;
        }
        assert!(std::time::Instant::now() < end, "the timer stays silent");
    }
    stop([root, first, second]);
}

#[test]
fn when_a_part_goes_all_go() {
    let cluster = Cluster::new(&PLAN, false);
    let root = cluster.start(ROOT_PLACE, Root::default);
    let first = cluster.start(part(0), || helper(part(0)));
    let second = cluster.start(part(1), || helper(part(1)));
    let mut client = cluster.client(ROOT_PLACE, CLIENTS, 1);
    client.send(ASKED, &true);
    crate::outage::expect_replies(&mut client);
    assert_eq!(second.stop(), ExitReason::Stopped);
    assert_eq!(root.ended(), ExitReason::DomainLost("parts/0/1".into()));
    assert_eq!(first.ended(), ExitReason::DomainLost("home/0/0".into()));
}

/// A part that says hello and then nothing for a while, as one that stands still does: the others wait, and say nothing.
#[test]
#[ignore = "slow: waits for timeouts"]
fn a_silent_part_is_waited_for() {
    let cluster = Cluster::new(&PLAN, false);
    let listener = cluster.listen_as(part(1));
    let first = cluster.start(part(0), || helper(part(0)));
    let root = cluster.start(ROOT_PLACE, Root::default);
    let (socket, _) = accept_as_peer(&listener);
    let stand = |stands| {
        let line = format!("suki_family_stands {stands}\n");
        [ROOT_PLACE, part(0)].into_iter().all(|place| cluster.get(place, "/metrics").contains(&line))
    };
    let mut ping = Vec::new();
    frame::append_bytes(&mut ping, frame::PING, &[0]);
    let wake = || (&socket).write_all(&ping).expect("it is connected");
    // Before all are connected they wait, too: that is another silence.
    eventually("all are there", || {
        wake();
        stand(1).then_some(())
    });
    for _ in 0..2 {
        eventually("both wait", || stand(0).then_some(()));
        let mut client = cluster.client(ROOT_PLACE, CLIENTS, 1);
        client.send(ASKED, &true);
        let turns = || [ROOT_PLACE, part(0)].map(|place| cluster.counter(place, "turns"));
        let before = turns();
        std::thread::sleep(Duration::from_millis(600));
        assert_eq!(turns(), before, "nobody does anything");
        wake();
        client.receive::<u64>().expect("a reply");
        eventually("both go on", || stand(1).then_some(()));
    }
    stop([root, first]);
}
