//! Tests that notices reach clients from a process that has none.

use super::*;
use crate::host::Receiver;
use crate::net::tests::{EMPTY, Idle};
use crate::net::{Storage, Target};
use crate::tests::{channel, process, role};
use crate::wire::frame;
use crate::{ClientId, Place, Plan, Role, poison, release};

/// One fault domain, in which elements pass from `worker` through `root` to `outlet`.
static PLAN: Plan = Plan {
    processes: &[process("root"), process("worker"), process("outlet")],
    roles: &[
        role("root", Some(0), 0),
        role("worker", Some(1), 0),
        role("outlet", Some(2), 0),
        Role { name: "clients", process: None, members: 0, parts: 1, domain: 3, restartable: false },
    ],
    channels: &[channel("gathered", 1, 0), channel("decoupled", 0, 2), channel("replies", 2, 3)],
    ..EMPTY
};

#[test]
fn notices_follow_the_elements_and_precede_the_reply() {
    let [mut root, mut worker, mut outlet] = [0, 1, 2].map(|process| {
        let mut net = Net::hosted(&PLAN, Place { process, member: 0, part: 0 }, 1);
        net.cx.storage = Storage::None;
        net
    });
    let pass = |from: &mut Net, to: &mut Net| {
        from.send_notices();
        let bytes = from.peers[to.peers.own()].queue.outbox.unwritten().to_vec();
        assert_eq!(to.arrived(&mut Idle, Target::Peer(from.peers.own()), &bytes), (bytes.len(), Ok(())));
    };
    let client = ClientId::new(7);
    outlet.clients.meet(3, client);
    release::expect(client, 1);
    poison::fail(client, 2);
    pass(&mut worker, &mut root);
    pass(&mut root, &mut outlet);
    outlet.reply(2, client, &3_u64);
    let mut received = Vec::new();
    outlet.take_sent(|to, frame| {
        assert_eq!(to, Receiver::Client(client));
        received.push((frame.channel, crate::wire::decode::<u64>(frame.payload).unwrap()));
    });
    assert_eq!(received, [(frame::RETAINED, 1), (frame::FAILED, 2), (2, 3)]);
}
