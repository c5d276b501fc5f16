//! The simulated clients of every generated program.
//!
//! The requests of a client depend only on the seed, not on the schedule, so source and plan get the same ones.

use crate::laws::{CLIENTS, Event, Row};
use crate::{Properties, Subject, fail};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};
use suki_runtime::client::check::View;
use suki_runtime::client::program::{Collected, Outbox, Program};
use suki_runtime::client::rng::Rng;
use suki_runtime::client::workload::{Call, Meaning, Workload};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{ClientId, Plan};

/// The encoded form of a row.
type Fields = (u64, u64, u64, u64);

#[derive(Default)]
pub struct Log {
    pub history: Vec<Event>,
    /// By client: the number of requests so far.
    pub counts: [u64; CLIENTS as usize],
    /// The number of messages of the request during which a client has crashed.
    pub torn_messages: usize,
}

/// The client that may crash.
pub const VICTIM: u64 = 1;

/// A crash of the [`VICTIM`] while it sends a request.
#[derive(Clone, Copy)]
pub struct Crash {
    /// The number of the request, which is its last.
    pub request: u64,
    /// One bit for each message of the request that arrives.
    pub arriving: u64,
}

pub struct Clients {
    pub subject: &'static Subject,
    pub properties: Properties,
    pub seed: u64,
    pub crash: Option<Crash>,
    pub log: Arc<Mutex<Log>>,
}

impl Workload for Clients {
    type Request = ();
    type Reply = Vec<Row>;

    fn request(&self, _: &Call, _: &mut Rng) {}

    fn meaning(&self, rows: &Vec<Row>) -> Meaning {
        self.log.lock().unwrap().history.extend(rows.iter().copied().map(Event::Reply));
        Meaning::Notice
    }

    fn key(&self, _: &()) -> Option<u64> {
        None
    }

    fn answers(&self, _: &(), _: &Vec<Row>) -> bool {
        false
    }

    fn view(&self, _: &Vec<Row>) -> View {
        View::Bag
    }

    fn targets(&self) -> u32 {
        1
    }

    fn retry_after_ms(&self) -> Option<u64> {
        None
    }

    fn expects_answer(&self, _: &()) -> bool {
        false
    }
}

impl Program for Clients {
    fn plan(&self) -> &'static Plan {
        self.subject.program.plan
    }

    fn role(&self) -> u16 {
        self.plan().roles.iter().position(|role| role.process.is_none()).expect("the program has clients") as u16
    }

    fn send(&self, client: ClientId, _: &(), out: &mut impl Outbox) {
        let mut log = self.log.lock().unwrap();
        let count = &mut log.counts[client.number() as usize];
        let crash = self.crash.filter(|crash| client.number() == VICTIM && crash.request <= *count);
        if crash.is_some_and(|crash| crash.request < *count) {
            return;
        }
        let mut rng = Rng::new(self.seed, client.number(), *count);
        let key = rng.below(2 + self.seed % 5);
        let Some(row) = Row::request(client.number(), *count, key, rng.below(2) == 0) else { return };
        *count += 1;
        log.history.push(Event::Request(row));
        drop(log);
        let port = if row.is_write() && self.properties.has("two-inputs") { "writes" } else { "requests" };
        let (bytes, mut sent) = (suki_simulator::encoded(&(client, row.id, row.key, row.value)), Collected::default());
        for _ in 0..=rng.below(if self.properties.has("retries") { 2 } else { 1 }) {
            catch_unwind(AssertUnwindSafe(|| (self.subject.send)(port, client, &bytes, &mut sent)))
                .unwrap_or_else(|_| fail(&format!("a client panics: it cannot route {row:?}")));
        }
        if crash.is_some() {
            self.log.lock().unwrap().torn_messages = sent.messages.len();
        }
        let arriving = crash.map_or(u64::MAX, |crash| crash.arriving);
        for (_, (to, channel, payload)) in sent.messages.iter().enumerate().filter(|(bit, _)| arriving >> bit & 1 == 1)
        {
            out.send_encoded(*channel, *to, payload);
        }
    }

    fn receive(&self, _: u16, payload: &[u8]) -> Result<Vec<Row>, WireError> {
        let rows: Vec<Fields> = if self.properties.has("lattice") { decode(payload)? } else { vec![decode(payload)?] };
        Ok(rows.into_iter().map(|(client, id, key, value)| Row { client, id, key, value }).collect())
    }

    /// Any group of logs, even an empty one, makes the simulator run until the program is quiescent.
    fn atomic(&self) -> &'static [&'static [&'static str]] {
        &[&[]]
    }

    fn read_json(&self, _: &str, _: &str) -> Result<(), String> {
        Err("these clients run no scripts".into())
    }

    fn write_json(&self, rows: &Vec<Row>) -> (&'static str, String) {
        ("replies", format!("\"{rows:?}\""))
    }
}
