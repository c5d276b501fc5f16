//! A service with values of any size, and its clients. A server has notes of its own, and forwards requests for odd keys to a
//! store. Both run as real processes.

use crate::durable::{Pair, serve_as};
use crate::plans::{self, channel, role};
use harness::{Process, wait_within};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::pin::pin;
use std::task::{Context, Waker};
use std::time::Duration;
use suki_runtime::client::application::{Client, Error, Options};
use suki_runtime::client::check::View;
use suki_runtime::client::json;
use suki_runtime::client::program::{Outbox, Program};
use suki_runtime::client::rng::Rng;
use suki_runtime::client::workload::{Call, Meaning, Workload};
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{Address, ClientId, Instance, Net, Node, Plan, Sender, keep};

const SERVER: u16 = 0;
pub const CLIENTS: u16 = 1;
const STORE: u16 = 2;
/// Nothing takes so long unless it is broken, also on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(120);

pub static PLAN: Plan = Plan {
    program: "notebook",
    hash: 11,
    processes: &[plans::process("server"), plans::process("store")],
    roles: &[role("server", Some(0), SERVER), role("clients", None, CLIENTS), role("store", Some(1), STORE)],
    channels: &[
        channel("requests", CLIENTS, SERVER),
        channel("replies", SERVER, CLIENTS),
        channel("forwarded", SERVER, STORE),
        channel("returned", STORE, SERVER),
    ],
    timers: &[],
    logs: &[],
};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Op {
    /// Replaces the text, and returns the one before.
    Swap(String),
    /// Returns the text so many times.
    Read(usize),
    /// Counts a write.
    Add,
    /// Counts a write, and does not answer.
    AddSilently,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    seq: u64,
    /// Odd keys are in the store.
    key: u64,
    op: Op,
}

/// The number comes last, so that it cannot be found in a prefix of a long reply.
#[derive(Debug, Serialize, Deserialize)]
pub struct Reply {
    pub text: String,
    /// The writes of the key so far.
    pub writes: u64,
    seq: u64,
}

#[derive(Default)]
struct Notes {
    is_store: bool,
    notes: BTreeMap<u64, (String, u64)>,
    requests: Vec<(ClientId, Request)>,
    returned: Vec<(ClientId, Reply)>,
}

impl Node for Notes {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match (channel, from) {
            (0, Sender::Client(client)) => self.requests.push((client, decode(payload)?)),
            (2, _) => self.requests.push(decode(payload)?),
            _ => self.returned.push(decode(payload)?),
        }
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        for (client, request) in self.requests.drain(..) {
            if request.key % 2 == 1 && !self.is_store {
                net.send(2, Instance::new(STORE, 0, 0), &(client, request));
                continue;
            }
            let (note, writes) = self.notes.entry(request.key).or_default();
            *writes += u64::from(!matches!(request.op, Op::Read(_)));
            let text = match request.op {
                Op::Swap(text) => std::mem::replace(note, text),
                Op::Read(times) => note.repeat(times),
                Op::Add => String::new(),
                Op::AddSilently => continue,
            };
            let reply = Reply { text, writes: *writes, seq: request.seq };
            match self.is_store {
                true => net.send(3, Instance::new(SERVER, 0, 0), &(client, reply)),
                false => net.reply(1, client, &reply),
            }
        }
        self.returned.drain(..).for_each(|(client, reply)| net.reply(1, client, &reply));
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        keep!(parts, self, notes);
        Ok(())
    }
}

/// The clients. As a workload, they swap texts of so many bytes.
#[derive(Clone, Copy)]
pub struct Clients(pub usize);

impl Workload for Clients {
    type Request = Request;
    type Reply = Reply;

    fn request(&self, call: &Call, rng: &mut Rng) -> Request {
        Request { seq: call.i, key: rng.below(2), op: Op::Swap("x".repeat(self.0)) }
    }
    fn meaning(&self, reply: &Reply) -> Meaning {
        Meaning::Answer(Some(reply.seq))
    }
    fn key(&self, request: &Request) -> Option<u64> {
        Some(request.seq)
    }
    fn answers(&self, request: &Request, reply: &Reply) -> bool {
        request.seq == reply.seq
    }
    fn view(&self, _: &Reply) -> View {
        View::Bag
    }
    fn targets(&self) -> u32 {
        1
    }
    fn retry_after_ms(&self) -> Option<u64> {
        None
    }
}

impl Program for Clients {
    fn plan(&self) -> &'static Plan {
        &PLAN
    }
    fn role(&self) -> u16 {
        CLIENTS
    }
    fn send(&self, _: ClientId, request: &Request, out: &mut impl Outbox) {
        out.send(0, Instance::new(SERVER, 0, 0), request);
    }
    fn receive(&self, _: u16, payload: &[u8]) -> Result<Reply, WireError> {
        decode(payload)
    }
    fn read_json(&self, _: &str, value: &str) -> Result<Request, String> {
        json::read(value)
    }
    fn write_json(&self, reply: &Reply) -> (&'static str, String) {
        ("replies", json::write(reply))
    }
}

/// Runs one of the processes, where [`Pair`] has started this test. Files in its folder choose the options.
#[test]
fn process() {
    serve_as(&PLAN, |process, folder, options| {
        options.admin = Some(Address::Unix(folder.join(format!("admin{process}"))));
        options.durable = !folder.join("volatile").exists();
        options.log_bytes = 64 << 20;
        if let Ok(mib) = std::fs::read_to_string(folder.join("mib")) {
            options.message_mib = mib.parse().expect("it is a number");
        }
        Box::new(Notes { is_store: process == 1, ..Notes::default() })
    });
}

/// Starts both processes, with these files in their folder.
pub fn start(files: &[(&str, &str)]) -> Pair {
    Pair::start_test("notebook::process", files)
}

/// A connected client.
#[derive(Clone)]
pub struct Notebook(Client<Clients>);

impl Notebook {
    pub async fn connect(pair: &Pair) -> Notebook {
        Self::connect_with(Options::new(pair.folder.join("at"))).await
    }

    pub async fn connect_with(options: Options) -> Notebook {
        let number = |request: &Request, call: &Call| Request { seq: call.i, ..request.clone() };
        let client = Client::connect(Clients(0), number, Options { timeout: PATIENCE, ..options }).await;
        Notebook(client.expect("the server is there"))
    }

    pub async fn try_call(&self, key: u64, op: Op) -> Result<Reply, Error> {
        self.0.call(Request { seq: 0, key, op }).await
    }

    pub async fn call(&self, key: u64, op: Op) -> Reply {
        self.try_call(key, op).await.expect("it is answered")
    }

    pub async fn send(&self, op: Op, patience: Duration) -> Result<(), Error> {
        self.0.within(patience).send(Request { seq: 0, key: 0, op }).await
    }

    /// Queues a call, and cancels it at once. Unlike a `send`, it requests no acknowledgement.
    pub fn abandon(&self, key: u64, op: Op) {
        assert!(pin!(self.try_call(key, op)).poll(&mut Context::from_waker(Waker::noop())).is_pending());
    }

    /// Starts `count` reads at once. Each task returns the length of its text.
    pub fn burst(&self, key: u64, count: usize) -> Vec<tokio::task::JoinHandle<usize>> {
        let read = |client: Notebook| tokio::spawn(async move { client.call(key, Op::Read(1)).await.text.len() });
        std::iter::repeat_n(self.clone(), count).map(read).collect()
    }
}

/// Makes a text in which a misplaced piece shows.
pub fn text(bytes: usize, seed: u64) -> String {
    let mut rng = Rng::new(seed, 0, 0);
    let mut text: String = (0..1_009).map(|_| char::from(b'a' + rng.below(26) as u8)).collect();
    text = text.repeat(bytes / text.len() + 1);
    text.truncate(bytes);
    text
}

/// Returns the number of clients of the server, with or without a connection.
pub fn clients(pair: &Pair) -> Option<u64> {
    let mut socket = UnixStream::connect(pair.folder.join("admin0")).ok()?;
    socket.write_all(b"GET /counters HTTP/1.1\r\nHost: x\r\n\r\n").ok()?;
    let mut text = String::new();
    socket.read_to_string(&mut text).ok()?;
    text.split_once("\"clients\":")?.1.split([',', '}']).next()?.parse().ok()
}

/// Returns a figure of a process's memory, such as `VmRSS`, in MiB. Systems other than Linux report 0.
pub fn memory_mib(pair: &Pair, process: usize, field: &str) -> u64 {
    Process { id: pair.id(process), line: String::new() }.memory_kib(field).unwrap_or(0) >> 10
}

#[track_caller]
pub fn eventually(what: &str, holds: impl FnMut() -> bool) {
    wait_within(PATIENCE / 4, what, holds);
}
