//! A member that was away for long comes back: nothing is lost, or it starts anew.

use crate::cluster::Cluster;
use crate::echo::{CLIENTS, ECHO, LEADER, LEADER_PLACE, REPLIES, REQUESTS};
use crate::overflow::{FAN, Fan, Measure, pump};
use crate::plans::role;
use std::io::{Read, Write};
use std::os::unix::net::UnixListener;
use std::time::Duration;
use suki_runtime::wire::hello::{From, HELLO_BYTES, Hello, Welcome, encode_answer};
use suki_runtime::wire::{WireError, frame};
use suki_runtime::{ExitReason, Net, Node, Place, Plan, Recovered, Role, Sender};

const fn echo(member: u32) -> Place {
    Place { process: 1, member, part: 0 }
}

/// Longer than it once took to be given up for ever.
const AWAY: Duration = Duration::from_millis(11_000);

#[test]
#[ignore = "slow: waits for timeouts"]
fn what_was_sent_meanwhile_arrives() {
    let cluster = Cluster::new(&FAN, false);
    let path = cluster.folder.path().join("away.sock");
    std::fs::write(cluster.folder.path().join("echo-1-0"), format!("unix:{}", path.display())).expect("it is ours");
    let meet = || {
        let _ = std::fs::remove_file(&path);
        let listener = UnixListener::bind(&path).expect("the folder can be written");
        let (mut socket, _) = listener.accept().expect("the leader dials");
        let mut hello = [0; HELLO_BYTES];
        socket.read_exact(&mut hello).expect("it says hello");
        socket.write_all(&encode_answer(Ok(Welcome { incarnation: 1, received: 0 }))).expect("it is connected");
        (socket, Hello::decode(&hello).expect("it is one"))
    };
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let first = cluster.start(echo(0), Measure::default);
    drop(meet());
    std::fs::remove_file(&path).expect("it is ours");
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    client.send(REQUESTS, &"x".repeat(7));
    assert_eq!(client.receive::<(u32, u64)>().expect("an answer"), (REPLIES, (0, 7)));
    std::thread::sleep(AWAY);
    let (mut socket, hello) = meet();
    assert!(matches!(hello.from, From::Peer { met: 1, .. }), "it goes on with the same one: {hello:?}");
    let mut bytes = vec![0; frame::HEADER_BYTES + 8 + 8 + 7];
    socket.read_exact(&mut bytes).expect("what was sent meanwhile");
    assert!(bytes.ends_with(b"xxxxxxx"), "{bytes:?}");
    assert_eq!(leader.stop(), ExitReason::Stopped);
    assert_eq!(first.stop(), ExitReason::Stopped);
}

static RESTARTABLE: Plan = Plan {
    roles: &[
        role("leader", Some(0), LEADER),
        Role { name: "echo", process: Some(1), members: 2, parts: 1, family: ECHO, restartable: true },
        role("clients", None, CLIENTS),
    ],
    ..FAN
};

/// Stands still when the first request arrives.
#[derive(Default)]
struct Still {
    measure: Measure,
    has_stood: bool,
}

impl Node for Still {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        if !std::mem::replace(&mut self.has_stood, true) {
            std::thread::sleep(Duration::from_secs(8));
        }
        self.measure.receive(channel, from, payload)
    }

    fn start(&mut self, disk: &Recovered) -> Result<(), WireError> {
        self.measure.start(disk)
    }

    fn turn(&mut self, net: &mut Net) {
        self.measure.turn(net);
    }
}

/// Messages to it are lost, so it must not go on; its location recovers, so it may start again.
#[test]
#[ignore = "slow: waits for timeouts"]
fn who_was_given_up_takes_part_again_after_a_restart() {
    let cluster = Cluster::new(&RESTARTABLE, false);
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let first = cluster.start(echo(0), Measure::default);
    let second = cluster.start(echo(1), Still::default);
    let count = 400;
    assert_eq!(pump(cluster.client(LEADER_PLACE, CLIENTS, 1), count).len(), count);
    assert_eq!(cluster.counter(LEADER_PLACE, "crashed"), 1);
    assert_eq!(second.ended(), ExitReason::Fenced("leader/0/0".into()));
    let second = cluster.start(echo(1), Measure::default);
    cluster.wait_health(LEADER_PLACE, "\"missing\":[]");
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 2);
    client.send(REQUESTS, &"x".repeat(7));
    let mut both: Vec<(u32, u64)> = (0..2).map(|_| client.receive().expect("an answer").1).collect();
    both.sort_unstable();
    assert_eq!(both, [(0, 7), (1, 7)]);
    for running in [leader, first, second] {
        assert_eq!(running.stop(), ExitReason::Stopped);
    }
}
