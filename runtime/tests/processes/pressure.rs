//! Only clients wait, and nobody's queue grows without end.

use crate::cluster::{Cluster, handler, stop};
use crate::echo::{ANSWERS, CLIENTS, LEADER, LEADER_PLACE, REQUESTS};
use crate::overflow::{FAN, Fan, LOSSY, echo, false_echo, measuring, pump};
use crate::plans::{channel, process, role};
use std::io::{Read, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use suki_runtime::limits::QUEUE_BYTES_HIGH;
use suki_runtime::wire::frame;
use suki_runtime::{ExitReason, Instance, Node, Place, Plan};

#[test]
fn clients_wait_for_a_peer_that_reads_slowly() {
    let cluster = Cluster::new(&FAN, false);
    // Very slow until there has been pressure, then slow.
    let pressure = Arc::new(AtomicBool::new(false));
    let seen = pressure.clone();
    false_echo(&cluster, move |mut socket| {
        let mut buffer = vec![0; 256 << 10];
        let mut read_bytes = 0_u64;
        loop {
            let (bytes, pause_ms) = if seen.load(Ordering::Relaxed) { (256 << 10, 2) } else { (32 << 10, 20) };
            let Ok(count @ 1..) = socket.read(&mut buffer[..bytes]) else { return };
            read_bytes += count as u64;
            // The margin is for control frames, which are not part of the stream.
            let mut acknowledgement = Vec::new();
            frame::append_bytes(
                &mut acknowledgement,
                frame::ACKNOWLEDGE,
                &read_bytes.saturating_sub(4096).to_le_bytes(),
            );
            if socket.write_all(&acknowledgement).is_err() {
                return;
            }
            std::thread::sleep(Duration::from_millis(pause_ms));
        }
    });
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let first = cluster.start(Place { process: 1, member: 0, part: 0 }, measuring);
    let client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    let pumping = std::thread::spawn(move || pump(client, 100));
    let mut longest = 0;
    while !pumping.is_finished() {
        let text = cluster.get(LEADER_PLACE, "/metrics");
        let line = text.lines().find(|line| line.starts_with("suki_peer_queued_bytes{peer=\"echo/1/0\"}"));
        let bytes = line.and_then(|line| line.split(' ').nth(1)?.parse().ok()).expect("it is there");
        longest = usize::max(longest, bytes);
        pressure.fetch_or(longest > QUEUE_BYTES_HIGH, Ordering::Relaxed);
    }
    assert_eq!(pumping.join().expect("no panic").len(), 100);
    assert!(longest < 2 * QUEUE_BYTES_HIGH, "{longest} bytes were queued");
    assert!(longest > QUEUE_BYTES_HIGH, "{longest} bytes only: there was no pressure");
    assert_eq!(cluster.counter(LEADER_PLACE, "crashed"), 0);
    stop([leader, first]);
}

/// The clients send far faster than the members read, so both queues of the leader become long.
#[test]
fn a_lossy_channel_loses_nothing_for_a_peer_that_reads_slowly() {
    let slow = || {
        handler(|net, client, text: String| {
            std::thread::sleep(Duration::from_millis(5));
            net.send(ANSWERS, Instance::new(LEADER, 0, 0), &(client, text.len() as u64));
        })
    };
    let cluster = Cluster::new(&LOSSY, false);
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let members = [0, 1].map(|member| cluster.start(echo(member), slow));
    cluster.wait_health(LEADER_PLACE, "\"missing\":[]");
    let mut clients = Vec::from_iter((1..=4).map(|number| cluster.client(LEADER_PLACE, CLIENTS, number)));
    std::thread::scope(|scope| {
        for client in &mut clients {
            scope.spawn(|| (0..25).for_each(|_| client.send(REQUESTS, &"x".repeat(256 << 10))));
        }
    });
    assert_eq!(cluster.counter(LEADER_PLACE, "dropped"), 0);
    for client in &mut clients {
        (0..2 * 25).for_each(|_| assert_eq!(client.receive::<(u32, u64)>().expect("an answer").1.1, 256 << 10));
    }
    stop([leader]);
    stop(members);
}

static GENEROUS: Plan = Plan {
    program: "generous",
    hash: 10,
    processes: &[process("leader")],
    roles: &[role("leader", Some(0), LEADER), role("clients", None, 1)],
    channels: &[channel("requests", 1, LEADER), channel("replies", LEADER, 1)],
    timers: &[],
    logs: &[],
};

/// Answers with so many replies of a megabyte, almost, as it is asked for.
fn generous() -> impl Node {
    handler(|net, client, count: u64| (0..count).for_each(|_| net.reply(1, client, &"x".repeat(1_000_000))))
}

#[test]
fn a_client_that_reads_late_gets_all_replies() {
    let cluster = Cluster::new(&GENEROUS, false);
    let leader = cluster.start(LEADER_PLACE, generous);
    let mut other = cluster.client(LEADER_PLACE, 1, 1);
    let mut client = cluster.client(LEADER_PLACE, 1, 2);
    client.send(REQUESTS, &20u64);
    assert_eq!(client.receive::<String>().expect("a reply").1.len(), 1_000_000);
    other.send(REQUESTS, &1u64);
    assert_eq!(other.receive::<String>().expect("a reply").1.len(), 1_000_000);
    (1..20).for_each(|_| assert_eq!(client.receive::<String>().expect("a reply").1.len(), 1_000_000));
    assert_eq!(cluster.counter(LEADER_PLACE, "clients_overflowed"), 0);
    assert_eq!(leader.stop(), ExitReason::Stopped);
}

#[test]
fn a_client_that_goes_without_its_replies_is_forgotten() {
    let cluster = Cluster::new(&GENEROUS, false);
    let leader = cluster.start(LEADER_PLACE, generous);
    let mut client = cluster.client(LEADER_PLACE, 1, 2);
    client.send(REQUESTS, &6u64);
    assert_eq!(client.receive::<String>().expect("a reply").1.len(), 1_000_000);
    assert_eq!(cluster.counter(LEADER_PLACE, "clients"), 1);
    drop(client);
    crate::cluster::eventually("it is gone", || (cluster.counter(LEADER_PLACE, "clients") == 0).then_some(()));
    assert_eq!(leader.stop(), ExitReason::Stopped);
}
