//! Timers produce more than a process can read: they wait for it, nothing is lost, and queues stay short.

use crate::cluster::{Cluster, PATIENCE, stop};
use crate::plans::{channel, process, role};
use std::time::{Duration, Instant};
use suki_runtime::limits::QUEUE_BYTES_HIGH;
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{ClientId, Instance, Net, Node, Place, Plan, Sender, Timer};

const SENSOR: u16 = 0;
const RELAY: u16 = 1;
const SINK: u16 = 2;
const CLIENTS: u16 = 3;

const READINGS: u16 = 0;
const RELAYED: u16 = 1;
const ASKED: u16 = 2;
const TOLD: u16 = 3;
const BACK: u16 = 4;

const fn place(process: u16) -> Place {
    Place { process, member: 0, part: 0 }
}

/// A sensor, a relay, a sink; the sink also sends to the sensor, so they form a circle.
static PLAN: Plan = Plan {
    program: "sources",
    hash: 12,
    processes: &[process("sensor"), process("relay"), process("sink")],
    roles: &[
        role("sensor", Some(0), SENSOR),
        role("relay", Some(1), RELAY),
        role("sink", Some(2), SINK),
        role("clients", None, CLIENTS),
    ],
    channels: &[
        channel("readings", SENSOR, RELAY),
        channel("relayed", RELAY, SINK),
        channel("asked", CLIENTS, SINK),
        channel("told", SINK, CLIENTS),
        channel("back", SINK, SENSOR),
    ],
    timers: &[Timer { name: "beats", role: SENSOR, period_ms: 1 }],
    logs: &[],
};

/// Ten readings of 50 kB each time the timer fires.
#[derive(Default)]
struct Sensor {
    fired: u64,
    next: u64,
}

impl Node for Sensor {
    fn receive(&mut self, _: u16, _: Sender, payload: &[u8]) -> Result<(), WireError> {
        decode::<(u64, String)>(payload).map(|_| ())
    }

    fn fire(&mut self, _: u16) {
        self.fired += 1;
    }

    fn turn(&mut self, net: &mut Net) {
        for _ in 0..10 * std::mem::take(&mut self.fired) {
            net.send(READINGS, Instance::new(RELAY, 0, 0), &(self.next, "x".repeat(50_000)));
            self.next += 1;
        }
    }
}

/// Passes everything on at once.
#[derive(Default)]
struct Relay(Vec<(u64, String)>);

impl Node for Relay {
    fn receive(&mut self, _: u16, _: Sender, payload: &[u8]) -> Result<(), WireError> {
        self.0.push(decode(payload)?);
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        for reading in self.0.drain(..) {
            net.send(RELAYED, Instance::new(SINK, 0, 0), &reading);
        }
    }
}

/// Takes a millisecond for each reading, sends it back, and tells clients how many there were.
#[derive(Default)]
struct Sink {
    count: u64,
    arrived: Vec<(u64, String)>,
    asked: Vec<ClientId>,
}

impl Node for Sink {
    fn receive(&mut self, _: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match from {
            Sender::Client(client) => self.asked.push(client),
            Sender::Peer(_) => self.arrived.push(decode(payload)?),
        }
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        for reading in self.arrived.drain(..) {
            assert_eq!(reading.0, self.count, "each reading arrives once, in order");
            self.count += 1;
            std::thread::sleep(Duration::from_millis(1));
            net.send(BACK, Instance::new(SENSOR, 0, 0), &reading);
        }
        for client in self.asked.drain(..) {
            net.reply(TOLD, client, &self.count);
        }
    }
}

/// The length of the longest queue of a process.
fn queued(cluster: &Cluster, place: Place) -> usize {
    let text = cluster.get(place, "/counters");
    let lengths = text.split("\"queued_bytes\":").skip(1).map(|rest| rest.split(',').next()?.parse().ok());
    lengths.map(|length| length.expect("it is a number")).max().unwrap_or(0)
}

#[test]
fn timers_wait_for_a_slow_process_further_down() {
    let cluster = Cluster::new(&PLAN, false);
    let sensor = cluster.start(place(0), Sensor::default);
    let relay = cluster.start(place(1), Relay::default);
    let sink = cluster.start(place(2), Sink::default);
    let mut client = cluster.client(place(2), CLIENTS, 1);
    let end = Instant::now() + PATIENCE;
    let (mut longest, mut count) = (0, 0);
    // More than is ever kept for a peer that does not read.
    while count < 1_500 {
        assert!(Instant::now() < end, "{count} readings only");
        client.send(ASKED, &true);
        count = client.receive::<u64>().expect("a reply").1;
        longest = longest.max(queued(&cluster, place(0))).max(queued(&cluster, place(1)));
    }
    assert!(longest < 3 * QUEUE_BYTES_HIGH, "{longest} bytes were queued");
    for process in 0..3 {
        assert_eq!((cluster.counter(place(process), "crashed"), cluster.counter(place(process), "dropped")), (0, 0));
    }
    stop([sensor, relay, sink]);
}
