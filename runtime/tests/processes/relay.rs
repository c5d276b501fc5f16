//! A program with a `#[rejoin]` cluster: a front passes numbers to workers, which answer with their sums.
//!
//! Each element goes from one channel to the next, so the same node serves the plan with helpers and the one without.

use crate::cluster::{Cluster, Running, Socket, eventually};
use crate::plans::channel;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::rejoin::{self, Identity, Layout, MembersStatus, Storage, Wanted};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{
    Change, Channel, ClientId, Incarnation, Instance, Net, Node, Options, Place, Plan, Process, Reach, Role, Sender,
    run, self_incarnation,
};

const fn role(name: &'static str, process: Option<u16>, members: u32, domain: u16) -> Role {
    Role { name, process, members, parts: 1, domain, restartable: false }
}

const fn process(name: &'static str, members: u32) -> Process {
    Process { name, members, parts: 1 }
}

const WORKERS: u16 = 2;

pub static DIRECT: Plan = Plan {
    program: "relay",
    hash: 11,
    processes: &[process("front", 1), process("workers", 3)],
    roles: &[role("clients", None, 0, 0), role("front", Some(0), 1, 1), role("workers", Some(1), 3, WORKERS)],
    channels: &[
        channel("requests", 0, 1),
        channel("jobs", 1, WORKERS),
        channel("sums", WORKERS, 1),
        channel("replies", 1, 0),
    ],
    timers: &[],
    logs: &[],
};

/// Jobs pass a helper at both ends.
pub static HELPED: Plan = Plan {
    hash: 12,
    processes: &[process("front", 1), process("workers", 3), process("front_out", 1), process("workers_in", 3)],
    roles: &[
        role("clients", None, 0, 0),
        role("front", Some(0), 1, 1),
        role("workers", Some(1), 3, WORKERS),
        role("front_out", Some(2), 1, 1),
        role("workers_in", Some(3), 3, WORKERS),
    ],
    channels: &[
        channel("requests", 0, 1),
        Channel { reach: Reach::Domain, ..channel("out", 1, 3) },
        channel("jobs", 3, 4),
        Channel { reach: Reach::Domain, ..channel("in", 4, WORKERS) },
        channel("sums", WORKERS, 1),
        channel("replies", 1, 0),
    ],
    ..DIRECT
};

pub const FRONT: Place = Place { process: 0, member: 0, part: 0 };

pub const fn worker(member: u32) -> Place {
    Place { process: 1, member, part: 0 }
}

/// A slot, a number, and the bytes of padding that the front adds.
type Request = (u32, u64, usize);
type Job = (ClientId, u32, u64, String);

/// The state that a test shares with the nodes.
#[derive(Default)]
pub struct Shared {
    /// The changes that the current front has seen, including those of its replay.
    pub changes: Mutex<Vec<Change<()>>>,
    /// Worker 1 takes no turn while this is locked.
    pub gate: Mutex<()>,
}

struct Relay {
    plan: &'static Plan,
    layout: Layout,
    me: Place,
    shared: Arc<Shared>,
    arrived: Vec<(u16, Job)>,
    version: Option<u64>,
    /// The sum, and the generations under which its terms were added.
    state: (u64, u64),
    /// The storage ID that the initial state has read.
    created_as: u64,
}

impl Node for Relay {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        let job = match from {
            Sender::Client(client) => {
                decode(payload).map(|(slot, n, bytes): Request| (client, slot, n, "x".repeat(bytes)))?
            }
            Sender::Peer(_) => decode(payload)?,
        };
        self.arrived.push((channel + 1, job));
        Ok(())
    }

    fn layout(&self) -> Layout {
        self.layout
    }

    fn renew(&mut self) {
        self.created_as = self_incarnation().id;
    }

    fn observe(&mut self, _: u16, change: &Change<()>) {
        if let Change::Wanted { version, .. } = change {
            self.version = Some(*version);
        }
        if self.me == FRONT {
            self.shared.changes.lock().expect("no panic").push(change.clone());
        }
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.part("state", &mut self.state)
    }

    fn turn(&mut self, net: &mut Net) {
        if self.me == worker(1) {
            drop(self.shared.gate.lock());
        }
        self.version.take().into_iter().for_each(|version| net.ready(version));
        for (next, (client, slot, mut number, mut padding)) in self.arrived.drain(..) {
            let Channel { from, to, .. } = self.plan.channels[next as usize];
            if from == WORKERS {
                assert_eq!(self.created_as, self_incarnation().id);
                self.state = (self.state.0 + number, self.state.1 + self_incarnation().generation * number);
                (number, padding) = (self.state.0, self.state.1.to_string());
            }
            let member = if self.plan.roles[to as usize].domain == WORKERS { slot } else { 0 };
            match to {
                0 => net.reply(next, client, &(slot, number, padding)),
                _ => net.send(next, Instance::new(to, member, 0), &(client, slot, number, padding)),
            }
        }
    }
}

/// A service with two founders.
pub struct Service {
    pub cluster: Cluster,
    pub layout: Layout,
    pub shared: Arc<Shared>,
    has_disks: bool,
}

impl Service {
    /// Creates the founders. The front is durable if the workers have disks.
    pub fn new(plan: &'static Plan, storage: Storage) -> Service {
        let clusters = Box::leak(Box::new([rejoin::Cluster { role: WORKERS, founders: 2, storage }]));
        let sums = plan.channels.len() as u16 - 2;
        let (logged, synced) = (Box::leak(Box::new([sums - 1])), Box::leak(Box::new([sums])));
        let observers = &[(1, WORKERS), (WORKERS, WORKERS)];
        let layout = Layout { clusters, observers, reporters: &[WORKERS], logged, synced };
        let has_disks = storage != Storage::None;
        let service = Service { cluster: Cluster::new(plan, false), layout, shared: Arc::default(), has_disks };
        std::fs::create_dir(service.data()).expect("it is new");
        (0..2).filter(|_| has_disks).for_each(|slot| service.create(slot, Identity::founder()));
        service
    }

    pub fn data(&self) -> PathBuf {
        self.cluster.folder.join("data")
    }

    /// Returns the folder of a worker's root process.
    pub fn folder(&self, slot: u32) -> PathBuf {
        self.data().join(format!("workers-{slot}-0"))
    }

    pub fn create(&self, slot: u32, identity: Identity) {
        let plan = self.cluster.plan;
        for place in plan.places().filter(|place| place.process % 2 == 1 && place.member == slot) {
            identity.create(&self.data(), &plan.name(place)).expect("it has no folder");
        }
    }

    fn parts(&self, me: Place) -> (impl FnOnce(&mut Options) + Send + 'static, Relay) {
        let (plan, layout, shared) = (self.cluster.plan, self.layout, self.shared.clone());
        let (data, has_disks) = (self.has_disks.then(|| self.data()), self.has_disks);
        let node = Relay { plan, layout, me, shared, arrived: Vec::new(), version: None, state: (0, 0), created_as: 0 };
        (move |options: &mut Options| (options.data, options.durable) = (data, has_disks), node)
    }

    pub fn start(&self, me: Place) -> Running {
        self.start_with(me, |_| {})
    }

    pub fn start_with(&self, me: Place, change: impl FnOnce(&mut Options) + Send + 'static) -> Running {
        let (usual, node) = self.parts(me);
        if me == FRONT {
            self.take_changes();
        }
        let both = |options: &mut Options| {
            usual(options);
            change(options);
        };
        self.cluster.start_with(me, both, || node)
    }

    /// Returns the error with which a process refuses to start.
    pub fn refusal(&self, me: Place) -> String {
        let ((usual, node), mut options) = (self.parts(me), self.cluster.options(me));
        usual(&mut options);
        run(self.cluster.plan, me.process, options, Box::new(node)).expect_err("it must not start").to_string()
    }

    pub fn want(&self, version: u64, slots: &[u32]) {
        let wanted = Wanted { version, clusters: [("workers".into(), slots.iter().copied().collect())].into() };
        wanted.write(&Wanted::path(&self.cluster.folder)).expect("it can be written");
    }

    pub fn status(&self, place: Place) -> MembersStatus {
        let text = self.cluster.get(place, "/members");
        serde_json::from_str(text.split_once("\r\n\r\n").expect("it has a body").1).expect("it is JSON")
    }

    pub fn take_changes(&self) -> Vec<Change<()>> {
        std::mem::take(&mut *self.shared.changes.lock().expect("no panic"))
    }

    /// Waits until the last change of a slot is `Joined`, consumes its changes, and returns the incarnation.
    pub fn joined(&self, slot: u32) -> Incarnation {
        eventually("Joined", || self.consume(slot, true)).expect("it has joined")
    }

    /// Waits until the last change of a slot is `Lost`, and consumes its changes.
    pub fn lost(&self, slot: u32) {
        eventually("Lost", || self.consume(slot, false));
    }

    fn consume(&self, slot: u32, is_joined: bool) -> Option<Option<Incarnation>> {
        let about = |change: &Change<()>| match change {
            Change::Joined(it, incarnation) if it.index() == slot => Some(Some(*incarnation)),
            Change::Lost(it) if it.index() == slot => Some(None),
            _ => None,
        };
        let mut changes = self.shared.changes.lock().expect("no panic");
        let last = changes.iter().rev().find_map(about).filter(|last| last.is_some() == is_joined)?;
        changes.retain(|change| about(change).is_none());
        Some(last)
    }

    pub fn client(&self) -> Client {
        Client(self.cluster.client(FRONT, 0, 1))
    }
}

/// A connection to the front.
pub struct Client(Socket);

impl Client {
    pub fn send(&mut self, slot: u32, number: u64, padding_bytes: usize) {
        self.0.send(0, &(slot, number, padding_bytes));
    }

    /// Returns the slot that has answered, its sum, and that sum weighted by generations.
    pub fn ask(&mut self, slot: u32, number: u64) -> (u32, u64, u64) {
        self.send(slot, number, 0);
        let (slot, sum, weighted): (u32, u64, String) = self.0.receive().expect("there is a reply").1;
        (slot, sum, weighted.parse().expect("it is a number"))
    }
}
