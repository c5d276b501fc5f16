//! Registers with a key each, on one process, and their clients: what generated code would be, by hand.

use crate::cluster::{Cluster, handler};
use crate::plans::{channel, process, role};
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use suki_runtime::client::check::{Sequential, Spec, View};
use suki_runtime::client::load::Load;
use suki_runtime::client::program::{Outbox, Program};
use suki_runtime::client::report::Report;
use suki_runtime::client::rng::Rng;
use suki_runtime::client::workload::{Call, Meaning, Workload, key_of};
use suki_runtime::client::{drive, json};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{ClientId, Instance, Node, Place, Plan, Role};

/// Number, key, and what to put there.
pub type Request = (u64, u64, Option<u64>);
/// Number, and what was there.
pub type Reply = (u64, u64);

/// The server ignores the requests for these keys. The workload knows that of the first, allows it for the second, and misses the third.
pub const IGNORED_KEYS: [u64; 3] = [ONE_WAY_KEY, OPTIONAL_KEY, u64::MAX - 2];
const ONE_WAY_KEY: u64 = u64::MAX;
const OPTIONAL_KEY: u64 = u64::MAX - 1;

pub static PLAN: Plan = Plan {
    program: "registers",
    hash: 7,
    processes: &[process("server")],
    roles: &[
        role("server", Some(0), 0),
        Role { name: "clients", process: None, members: 0, parts: 1, domain: 1, restartable: false },
    ],
    channels: &[channel("requests", 1, 0), channel("replies", 0, 1)],
    timers: &[],
    logs: &[],
};

/// A plan for the same server, whose clients retry.
pub static RETRYING: Plan = Plan { program: "retrying registers", ..PLAN };

/// What the server does wrong, now and then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    None,
    Forget,
    Repeat,
    Invent,
    Stale,
    Garble,
    Fail,
    /// Pauses for two seconds at request 100.
    Stall,
}

fn server(fault: Fault) -> impl Node {
    let (mut values, mut count) = (HashMap::new(), 0_u64);
    handler(move |net, client, (seq, key, put): Request| {
        if IGNORED_KEYS.contains(&key) {
            return;
        }
        count += 1;
        if fault == Fault::Fail && put == Some(0) {
            suki_runtime::poison::fail(client, seq);
            return;
        }
        let value = values.entry(key).or_insert(0);
        let before = *value;
        let is_odd = count.is_multiple_of(100);
        match (put, is_odd && fault == Fault::Stale) {
            // A write that is answered and has no effect.
            (_, true) | (None, _) => {}
            (Some(put), false) => *value = put,
        }
        let reply: Reply = (seq, before);
        match fault {
            Fault::Forget if is_odd => return,
            Fault::Repeat if is_odd => net.reply(1, client, &reply),
            Fault::Invent if is_odd => net.reply(1, client, &(seq + 1_000_000_000, before)),
            Fault::Garble if is_odd => net.reply(1, client, &7_u8),
            Fault::Stall if count == 100 => std::thread::sleep(std::time::Duration::from_secs(2)),
            Fault::None
            | Fault::Stall
            | Fault::Forget
            | Fault::Repeat
            | Fault::Invent
            | Fault::Stale
            | Fault::Garble
            | Fault::Fail => {}
        }
        net.reply(1, client, &reply);
    })
}

/// Those of a plan whose channels begin like these.
pub struct Clients(pub &'static Plan);

impl Workload for Clients {
    type Request = Request;
    type Reply = Reply;

    fn request(&self, call: &Call, rng: &mut Rng) -> Request {
        (call.i, rng.below(100), (rng.below(2) == 0).then_some(call.i + 1))
    }
    fn meaning(&self, reply: &Reply) -> Meaning {
        Meaning::Answer(Some(key_of(&reply.0)))
    }
    fn key(&self, request: &Request) -> Option<u64> {
        Some(key_of(&request.0))
    }
    fn answers(&self, request: &Request, reply: &Reply) -> bool {
        request.0 == reply.0
    }
    fn expects_answer(&self, request: &Request) -> bool {
        request.1 != ONE_WAY_KEY
    }
    fn may_stay_open(&self, request: &Request) -> bool {
        request.1 == OPTIONAL_KEY
    }
    fn view(&self, _: &Reply) -> View {
        View::Bag
    }
    fn targets(&self) -> u32 {
        1
    }
    fn retry_after_ms(&self) -> Option<u64> {
        (self.0.program == RETRYING.program).then_some(20)
    }
}

impl Program for Clients {
    fn plan(&self) -> &'static Plan {
        self.0
    }
    fn role(&self) -> u16 {
        1
    }
    fn send(&self, _: ClientId, request: &Request, out: &mut impl Outbox) {
        out.send(0, Instance::new(0, 0, 0), request);
    }
    fn receive(&self, channel: u16, payload: &[u8]) -> Result<Reply, WireError> {
        if channel == 1 { decode(payload) } else { Err(WireError::Channel(channel)) }
    }
    fn read_json(&self, _: &str, value: &str) -> Result<Request, String> {
        json::read(value)
    }
    fn write_json(&self, reply: &Reply) -> (&'static str, String) {
        ("replies", json::write(reply))
    }
}

pub fn spec() -> impl Spec<Request = Request, Reply = Reply> {
    Sequential::new(
        |request: &Request| Some(request.1),
        || 0,
        |value: &mut u64, request: &Request| {
            let before = *value;
            *value = request.2.unwrap_or(before);
            before
        },
        |reply: &Reply| Some(reply.1),
    )
}

/// What to serve.
pub struct Registers {
    pub fault: Fault,
    pub tcp: bool,
    /// The folder of its certificates.
    pub tls: Option<PathBuf>,
}

/// Serves, drives, stops.
pub fn drive(registers: &Registers, change: impl FnOnce(&mut Load)) -> Report {
    drive_all(registers, vec![Box::new(change)]).remove(0)
}

/// How one driver differs from the others.
type Change<'a> = Box<dyn FnOnce(&mut Load) + 'a>;

/// Serves several drivers at once.
pub fn drive_all(registers: &Registers, changes: Vec<Change<'_>>) -> Vec<Report> {
    serve(registers, |folder| {
        let drivers = changes.into_iter().map(|change| {
            let mut load = Load::new(folder.to_path_buf());
            change(&mut load);
            let run = move || Report::of(&drive::drive(Clients(&PLAN), spec(), load, |_| {}).expect("it runs"));
            std::thread::spawn(run)
        });
        let drivers: Vec<_> = drivers.collect();
        drivers.into_iter().map(|driver| driver.join().expect("no panic")).collect()
    })
}

/// Serves as long as `used` runs, which gets the membership.
pub fn serve<T>(registers: &Registers, used: impl FnOnce(&Path) -> T) -> T {
    let (cluster, fault, tls) = (Cluster::new(&PLAN, registers.tcp), registers.fault, registers.tls.clone());
    let place = Place { process: 0, member: 0, part: 0 };
    let running =
        cluster.start_with(place, |options| (options.tls, options.admin) = (tls, None), move || server(fault));
    let result = used(&cluster.folder);
    running.stop();
    result
}
