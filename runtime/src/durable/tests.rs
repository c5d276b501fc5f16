//! A process that crashes at any moment, and whose turns are in snapshots or not, is the same as one that never crashes.

mod memory;
mod omissions;
mod power;
mod timers;
mod versions;

use super::*;
use crate::block_file::{BlockFile, FILE_HEADER_BYTES};
use crate::client::rng::Rng;
use crate::disk::File;
use crate::journal::Journal;
use crate::keep::{KeepError, Parts};
use crate::log::Logger;
use crate::net::Target;
use crate::tests::{channel, process, role};
use crate::turn_log::{MAGIC, TurnLog};
use crate::wire::{WireError, decode, frame};
use crate::{ClientId, Flush, Instance, Log, Membership, Options, Place, Plan, Recovered, Sender, ServeError};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU8, Ordering};
use tempfile::TempDir;
use twox_hash::XxHash3_64;

const CLIENTS: u16 = 1;
const LISTENER: u16 = 2;

static PLAN: Plan = Plan {
    program: "adder",
    hash: 5,
    processes: &[process("adder"), process("listener")],
    roles: &[role("adder", Some(0), 0), role("clients", None, CLIENTS), role("listener", Some(1), LISTENER)],
    channels: &[
        channel("numbers", CLIENTS, 0),
        channel("sums", 0, CLIENTS),
        channel("told", 0, LISTENER),
        channel("itself", 0, 0),
    ],
    timers: &[],
    logs: &[Log::new("numbers", 0)],
};

const ME: Place = Place { process: 0, member: 0, part: 0 };

/// From this number on each needs an answer from outside, which comes once.
const ASKED: u64 = 1_000_000;
static NEXT: AtomicU8 = AtomicU8::new(1);

/// Adds numbers up by their last digit. Each is stored, then sent to itself, then counts.
#[derive(Clone, Debug, Default, PartialEq)]
struct Adder {
    sums: BTreeMap<u64, u64>,
    numbers: Vec<(ClientId, u64)>,
    waiting: Vec<(ClientId, u64)>,
    stored: Vec<(ClientId, u64)>,
    own: Vec<(ClientId, u64)>,
}

impl Node for Adder {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match from {
            Sender::Client(client) => self.numbers.push((client, decode(payload)?)),
            Sender::Peer(_) if channel == 3 => self.own.push(decode(payload)?),
            Sender::Peer(_) => return Err(WireError::Channel(channel)),
        }
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        for (client, number) in self.own.drain(..) {
            let sum = self.sums.entry(number % 10).or_default();
            *sum += number;
            if number >= ASKED {
                *sum += u64::from(crate::answers::answer(|| vec![NEXT.fetch_add(1, Ordering::Relaxed)])[0]);
            }
            net.reply(1, client, sum);
            net.send(2, Instance::new(LISTENER, 0, 0), sum);
        }
        self.stored.drain(..).for_each(|one| net.send(3, Instance::new(0, 0, 0), &one));
        for one in self.numbers.drain(..) {
            net.persist(0, &one);
            self.waiting.push(one);
        }
    }

    fn persisted(&mut self) {
        self.stored.append(&mut self.waiting);
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.form(7)?;
        crate::keep!(parts, self, sums, stored);
        Ok(())
    }
}

/// No system has it, so nothing is started: the tests make snapshots themselves. A new process has the files of all tests for
/// a moment, and their locks.
const NO_PROGRAM: &str = "\0";

/// A folder, and how much log a process keeps in it.
struct Folder(TempDir, u64);

impl Folder {
    fn new(name: &str) -> Folder {
        Folder(TempDir::with_prefix(name).expect("a temporary directory"), 0)
    }

    /// Returns a folder whose log is too large to ever need a snapshot.
    fn roomy(name: &str) -> Folder {
        Folder(Folder::new(name).0, u64::MAX)
    }

    fn options(&self) -> Options {
        let membership = Membership::read(self.0.path()).expect("it is a folder");
        let data = Some(self.0.path().join("data"));
        Options {
            data,
            durable: true,
            log_bytes: self.1,
            settle: Some(|| Command::new(NO_PROGRAM)),
            ..Options::new(0, 0, membership)
        }
    }

    fn file(&self, name: &str) -> PathBuf {
        self.0.path().join("data/adder-0-0").join(name)
    }

    fn settle(&self) {
        settle(&PLAN, 0, &self.options(), Box::<Adder>::default()).expect("all parts can be saved");
    }
}

struct Running<N = Adder> {
    node: N,
    net: Net,
}

impl Running {
    fn start(folder: &Folder) -> Result<Running, ServeError> {
        Running::of(&PLAN, folder)
    }

    fn of(plan: &'static Plan, folder: &Folder) -> Result<Running, ServeError> {
        Running::with(plan, &folder.options())
    }

    /// Everything that it remembers and has said.
    fn state(&self) -> (Adder, Vec<Vec<u8>>) {
        let clients = self.net.clients.all().map(|client| (client.id, client.queue.outbox.kept()));
        let clients: BTreeMap<_, _> = clients.collect();
        let peers = self.net.peers.iter().map(|peer| peer.queue.outbox.kept());
        (self.node.clone(), peers.chain(clients.into_values()).collect())
    }
}

impl<N: Node + Default> Running<N> {
    fn with(plan: &'static Plan, options: &Options) -> Result<Self, ServeError> {
        let data: &Path = options.data.as_deref().expect("it is set");
        let (journal, recovered) = Journal::open(plan, ME, Some(data), true, &[])?;
        let mut running = Running { node: N::default(), net: Net::new(plan, ME, 1, Flush::Turn, journal) };
        running.net.cx.log = Logger::silent();
        open(&mut running.node, &mut running.net, &recovered, data, options)?;
        Ok(running)
    }

    /// A number arrives, and the process has its turns.
    fn add(&mut self, client: u64, number: u64) {
        self.arrive(client, number);
        self.rest();
    }

    /// A number arrives. Returns where its client is.
    fn arrive(&mut self, client: u64, number: u64) -> usize {
        let client = ClientId::new(client);
        let known = self.net.clients.find(CLIENTS, client);
        let at = known
            .unwrap_or_else(|| self.net.client_resumed((CLIENTS, client), 3, [0, 0], None).expect("it is welcome"));
        let mut bytes = Vec::new();
        frame::append(&mut bytes, 0, &number).expect("it has an encoding");
        assert_eq!(self.net.arrived(&mut self.node, Target::Client(at), &bytes), (bytes.len(), Ok(())));
        at
    }

    /// All turns that are due, until they are on disk.
    fn rest(&mut self) {
        while settle_turns(&mut self.node, &mut self.net) {}
        assert_eq!(self.net.cx.ended, None);
    }
}

#[test]
fn whoever_crashes_goes_on_as_if_nothing_had_happened() {
    let mut snapshots = 0;
    for seed in 0..5_u64 {
        let (calm, struck) = (Folder::new(&format!("calm-{seed}")), Folder::new(&format!("struck-{seed}")));
        let mut random = Rng::new(seed, 0, 0);
        let mut expect = Running::start(&calm).expect("it is new");
        let mut running = Running::start(&struck).expect("it is new");
        for _ in 0..30 {
            match random.below(5) {
                0 => {
                    running.rest();
                    struck.settle();
                    snapshots += 1;
                }
                1 => {
                    running.rest();
                    drop(running);
                    // A snapshot was being written.
                    std::fs::write(struck.file("state.99.part"), b"some").expect("it can be written");
                    running = Running::start(&struck).expect("all is there");
                    running.rest();
                    expect.rest();
                    assert_eq!(running.state(), expect.state(), "seed {seed}");
                }
                _ => {
                    let (client, number) = (random.below(3), random.below(1_000));
                    running.add(client, number);
                    expect.add(client, number);
                }
            }
        }
        assert_eq!(running.state(), expect.state(), "seed {seed}");
        let log = std::fs::metadata(struck.0.path().join("data/adder-0-0-numbers.log")).expect("it is there");
        assert_eq!(log.len(), FILE_HEADER_BYTES as u64, "what the program stores is in the log of its turns alone");
    }
    assert!(snapshots > 15, "{snapshots} snapshots");
}

#[test]
fn what_programs_have_answered_is_not_asked_again() {
    let folder = Folder::new("answers");
    let mut running = Running::start(&folder).expect("it is new");
    (0..3).for_each(|number| running.add(1, ASKED + number));
    let (expect, asked) = (running.state(), NEXT.load(Ordering::Relaxed));
    running.rest();
    drop(running);
    assert_eq!(Running::start(&folder).expect("all is there").state(), expect);
    folder.settle();
    assert_eq!(NEXT.load(Ordering::Relaxed), asked);
}

#[test]
fn turns_go_on_while_others_are_written() {
    let folder = Folder::new("ahead");
    let mut running = Running::start(&folder).expect("it is new");
    running.rest();
    let before = (running.net.cx.counters.syncs, running.net.cx.counters.turns);
    for number in [5, 10, 15] {
        running.arrive(1, number);
        assert!(!turn(&mut running.node, &mut running.net), "all three turns for a number follow at once");
        write_turns(&mut running.net, true);
    }
    running.rest();
    let (syncs, turns) = (running.net.cx.counters.syncs - before.0, running.net.cx.counters.turns - before.1);
    assert!((1..=3).contains(&syncs) && turns == 9, "{syncs} syncs, {turns} turns");
    let outbox = &running.net.clients.queue(0).expect("it has a session").outbox;
    assert_eq!(outbox.unwritten(), outbox.kept(), "all three replies may leave");
    let state = running.state();
    drop(running);
    assert_eq!(Running::start(&folder).expect("all is there").state(), state);
}

#[test]
fn nothing_leaves_that_is_not_on_disk() {
    let folder = Folder::new("unwritten");
    let mut running = Running::start(&folder).expect("it is new");
    running.add(1, 5);
    let sent = running.net.clients.queue(0).expect("it has a session").outbox.unwritten().to_vec();
    let path = folder.file("turns.0");
    let read_only = File::open(&path).expect("it is there");
    let (file, _) = BlockFile::open(read_only, &path, MAGIC, false, &mut |_| Ok(())).expect("it is whole");
    let shared = running.net.cx.storage.durable().and_then(TurnLog::shared).expect("it is durable");
    shared.lock().file = Some(file);
    running.arrive(1, 10);
    turn(&mut running.node, &mut running.net);
    write_turns(&mut running.net, false);
    assert!(
        matches!(&running.net.cx.ended, Some(crate::ExitReason::Failed(why)) if why.starts_with("the write-ahead log: "))
    );
    let outbox = &running.net.clients.queue(0).expect("as above").outbox;
    assert_eq!((outbox.unwritten(), outbox.kept().len()), (&sent[..], 2 * sent.len()));
}

#[test]
fn programs_are_kept_once_and_nothing_else() {
    let folder = Folder::new("programs");
    let programs = folder.0.path().join("data/programs");
    std::fs::create_dir_all(&programs).expect("it can be written");
    // No process has such a number.
    std::fs::write(programs.join("part-1999999999"), "some").expect("it can be written");
    keep_program(&PLAN, ME, &folder.0.path().join("data"), None).expect("there is room");
    let files = std::fs::read_dir(&programs).expect("it is there").flatten().map(|entry| entry.file_name());
    let executable = crate::turn_log::writer::Writer::current().executable.expect("the test can read itself");
    assert_eq!(files.collect::<Vec<_>>(), [format!("adder-0000000000000005-{executable:016x}").as_str()]);
}

/// A folder with the files 0 and 1, the latter without turns.
fn two_files(name: &str) -> (Folder, (Adder, Vec<Vec<u8>>)) {
    let mut folder = Folder::roomy(name);
    let mut running = Running::start(&folder).expect("it is new");
    running.add(1, 5);
    let state = running.state();
    drop(running);
    folder.1 = 0;
    let mut running = Running::start(&folder).expect("all is there");
    assert!(!running.net.turns_written(true) && running.net.cx.ended.is_none(), "it resumes in the next file");
    (folder, state)
}

#[test]
fn each_file_is_one_programs() {
    let (folder, expect) = two_files("versions");
    let later: &'static Plan = Box::leak(Box::new(Plan { hash: 6, ..PLAN }));
    let written_by = || fleet::members(&folder.0.path().join("data"), &[]).expect("they can be read")[0].plan;
    assert_eq!((written_by(), folder.file("turns.2").exists()), (5, false));
    assert_eq!(Running::of(later, &folder).expect("all is there").state(), expect);
    assert_eq!((written_by(), folder.file("turns.2").exists()), (6, true));
    assert_eq!(Running::of(later, &folder).expect("all is there").state(), expect);
    assert!(!folder.file("turns.3").exists(), "it is the same program");
}

#[test]
fn the_next_file_may_be_incomplete() {
    let (folder, expect) = two_files("begun");
    let whole = std::fs::read(folder.file("turns.1")).expect("it was begun");
    for length in (0..=whole.len()).step_by(9).chain([whole.len()]) {
        std::fs::write(folder.file("turns.1"), &whole[..length]).expect("it can be written");
        let running = Running::start(&folder).unwrap_or_else(|error| panic!("{length} bytes: {error}"));
        assert_eq!(running.state(), expect, "{length} bytes");
    }
    std::fs::write(folder.file("turns.1"), [0; 90]).expect("it can be written");
    assert_eq!(Running::start(&folder).expect("nothing was in it").state(), expect);
}

#[test]
fn what_is_damaged_or_missing_is_refused() {
    let (folder, _) = two_files("damaged");
    let refused = |expect: &str| {
        let error = Running::start(&folder).err().expect("it cannot go on").to_string();
        assert!(error.contains(expect), "{error}");
    };
    let whole = std::fs::read(folder.file("turns.0")).expect("it is there");
    std::fs::write(folder.file("turns.0"), &whole[..whole.len() - 1]).expect("it can be written");
    refused("turns.0: a record in the middle of the file is damaged");
    std::fs::remove_file(folder.file("turns.0")).expect("it is there");
    refused("turns.0: it is missing");
    std::fs::write(folder.file("turns.0"), whole).expect("it can be written");
    folder.settle();
    let state = std::fs::read(folder.file("state.1")).expect("it was made");
    for at in [0, FILE_HEADER_BYTES, state.len() / 2, state.len() - 1] {
        let mut bytes = state.clone();
        bytes[at] ^= 1;
        std::fs::write(folder.file("state.1"), bytes).expect("it can be written");
        refused("state.1: a record in the middle of the file is damaged");
    }
    std::fs::write(folder.file("state.1"), state).expect("it can be written");
    for length in [10, 0] {
        let log = std::fs::OpenOptions::new().write(true).open(folder.file("turns.1"));
        log.and_then(|file| file.set_len(length)).expect("as above");
        refused("turns.1: its header and contents are missing");
    }
    std::fs::remove_file(folder.file("turns.1")).expect("it is there");
    refused("turns.1: it is missing");
}
