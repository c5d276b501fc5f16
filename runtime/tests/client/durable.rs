//! Durable processes are killed under load, and clients notice a pause.
//!
//! A server keeps registers in a store, which is another process. Both run in processes of their own: this program once
//! more, with one test and a variable that says which of them it is.

use crate::cluster::Socket;
use crate::plans::{self, channel, role};
use crate::register::{Clients, Reply, Request, spec};
use harness::{Child, Folder, Signal, copy_folder, wait_within};
use std::collections::HashMap;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use suki_runtime::client::drive;
use suki_runtime::client::load::Load;
use suki_runtime::client::report::Report;
use suki_runtime::client::rng::Rng;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::wire::hello::{From, Hello};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{
    Address, Channel, ClientId, ExitReason, Instance, Log, Membership, Net, Node, Options, Place, Plan, Recovered,
    Sender, Timer, host, keep, run, settle,
};

const SERVER: u16 = 0;
const CLIENTS: u16 = 1;
const STORE: u16 = 2;

/// Returns a channel that has the same form in all versions.
const fn formed(name: &'static str, from: u16, to: u16) -> Channel {
    Channel { form: Some(1), ..channel(name, from, to) }
}

pub static PLAN: Plan = Plan {
    program: "durable",
    hash: 8,
    processes: &[plans::process("server"), plans::process("store")],
    roles: &[role("server", Some(0), SERVER), role("clients", None, CLIENTS), role("store", Some(1), STORE)],
    channels: &[
        formed("requests", CLIENTS, SERVER),
        formed("replies", SERVER, CLIENTS),
        formed("asked", SERVER, STORE),
        formed("told", STORE, SERVER),
        Channel { lossy: true, ..formed("noise", SERVER, STORE) },
        formed("itself", STORE, STORE),
    ],
    timers: &[Timer { name: "noise", role: SERVER, period_ms: 3 }],
    logs: &[Log::new("values", STORE)],
};
/// Another version of the program, which differs in nothing that matters to others.
static LATER: Plan = Plan { hash: 9, ..PLAN };

#[derive(Default)]
struct Server {
    requests: Vec<(ClientId, Request)>,
    replies: Vec<(ClientId, Reply)>,
    noise: Vec<u64>,
}

impl Node for Server {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match (channel, from) {
            (0, Sender::Client(client)) => self.requests.push((client, decode(payload)?)),
            (3, Sender::Peer(_)) => self.replies.push(decode(payload)?),
            _ => return Err(WireError::Channel(channel)),
        }
        Ok(())
    }

    fn fire(&mut self, _: u16) {
        self.noise.push(host::random());
    }

    fn turn(&mut self, net: &mut Net) {
        let store = Instance::new(STORE, 0, 0);
        assert!(self.requests.iter().all(|(_, (.., put))| *put != Some(POISONS_SERVER)), "the server is poisoned");
        self.requests.drain(..).for_each(|request| net.send(2, store, &request));
        self.noise.drain(..).for_each(|number| net.send(4, store, &number));
        self.replies.drain(..).for_each(|(client, reply)| net.reply(1, client, &reply));
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.clients(1)
    }
}

/// Logs each request before it handles it, and then sends it to itself.
#[derive(Default)]
struct Store {
    is_fixed: bool,
    values: HashMap<u64, u64>,
    asked: Vec<(ClientId, Request)>,
    waiting: Vec<(ClientId, Request)>,
    stored: Vec<(ClientId, Request)>,
    again: Vec<(ClientId, Request)>,
}

impl Node for Store {
    fn receive(&mut self, channel: u16, _: Sender, payload: &[u8]) -> Result<(), WireError> {
        match channel {
            2 => self.asked.push(decode(payload)?),
            4 => drop(decode::<u64>(payload)?),
            _ => self.again.push(decode(payload)?),
        }
        Ok(())
    }

    fn start(&mut self, disk: &Recovered) -> Result<(), WireError> {
        assert!(disk.is_empty(), "only what was there before the first turn");
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        for (client, (seq, key, put)) in self.again.drain(..) {
            let value = self.values.entry(key).or_insert(0);
            assert!(put != Some(POISONS_STORE) || self.is_fixed, "the store is poisoned");
            if put == Some(ABORTS_STORE) {
                std::process::abort();
            }
            net.send(3, Instance::new(SERVER, 0, 0), &(client, (seq, *value)));
            *value = put.unwrap_or(*value);
        }
        self.stored.drain(..).for_each(|request| net.send(5, Instance::new(STORE, 0, 0), &request));
        for request in self.asked.drain(..) {
            net.persist(0, &request);
            self.waiting.push(request);
        }
    }

    fn persisted(&mut self) {
        self.stored.append(&mut self.waiting);
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        keep!(parts, self, values, stored);
        Ok(())
    }
}

/// Values whose put crashes a process. The store crashes two turns after the request has arrived.
pub const POISONS_SERVER: u64 = u64::MAX;
pub const POISONS_STORE: u64 = u64::MAX - 1;
pub const ABORTS_STORE: u64 = u64::MAX - 2;
/// The file that makes the store start as a version that does not panic.
pub const FIXED: &str = "fixed";

const VARIABLE: &str = "SUKI_TEST_PROCESS";
const SETTLES: &str = "SUKI_TEST_SETTLES";
const IS_LATER: &str = "SUKI_TEST_LATER";
/// Some thousand requests.
const LOG_BYTES: u64 = 200_000;

/// This test once more, to make a snapshot. It goes on when its parent is killed.
fn settle_command() -> Command {
    let mut command = Command::new(std::env::current_exe().expect("it is this program"));
    command.args(std::env::args_os().skip(1)).env(SETTLES, "yes");
    command
}

/// One of the processes, where the variable says so.
#[test]
fn process() {
    let plan = if std::env::var_os(IS_LATER).is_some() { &LATER } else { &PLAN };
    serve_as(plan, |process, folder, _| match process {
        0 => Box::new(Server::default()),
        _ => Box::new(Store { is_fixed: folder.join(FIXED).exists(), ..Store::default() }),
    });
}

/// Runs the process of `plan` that the variable names, if any. `node` gets its number, its folder and its options.
pub fn serve_as(plan: &'static Plan, node: impl FnOnce(u16, &Path, &mut Options) -> Box<dyn Node>) {
    let Ok(text) = std::env::var(VARIABLE) else { return };
    let (process, folder) = text.split_once(' ').expect("a number and a folder");
    let process: u16 = process.parse().expect("it is a number");
    let folder = Path::new(folder);
    let mut options = Options::new(0, 0, Membership::read(&folder.join("at")).expect("it is a folder"));
    options.listen = Some(Address::Unix(folder.join(format!("s{process}"))));
    (options.data, options.durable) = (Some(folder.join("data")), true);
    options.log_bytes = LOG_BYTES;
    options.settle = Some(settle_command);
    let node = node(process, folder, &mut options);
    suki_runtime::install_panic_hook(plan.processes[process as usize].name.into());
    let is_settling = std::env::var_os(SETTLES).is_some();
    let ended = match is_settling {
        true => settle(plan, process, &options, node).map(|()| ExitReason::Stopped),
        false => run(plan, process, options, node),
    };
    match ended {
        Ok(reason) => std::process::exit(reason.code().into()),
        Err(error) => {
            eprintln!("{error}");
            std::process::exit(1);
        }
    }
}

/// Both processes, and their folder.
pub struct Pair {
    /// The test that runs the processes.
    test: &'static str,
    children: [Child; 2],
    /// This field is the last, because the processes use the folder until they are dropped.
    pub folder: Folder,
}

impl Pair {
    pub fn start() -> Pair {
        Pair::start_test("durable::process", &[])
    }

    /// Starts the processes of another program, with `files` in their folder.
    pub fn start_test(test: &'static str, files: &[(&str, &str)]) -> Pair {
        let folder = Folder::new();
        std::fs::create_dir_all(folder.join("at")).expect("it can be written");
        files.iter().for_each(|(name, text)| std::fs::write(folder.join(name), text).expect("it can be written"));
        Pair { test, children: [0, 1].map(|process| spawn(test, process, &folder, false)), folder }
    }

    pub fn id(&self, process: usize) -> u32 {
        self.children[process].id()
    }

    pub fn kill(&mut self, process: usize) {
        assert_eq!(self.children[process].stop(Signal::KILL).code(), None, "it has run until now");
    }

    pub fn signal(&mut self, process: usize, signal: Signal) {
        self.children[process].signal(signal);
    }

    pub fn ended(&mut self, process: usize) -> Option<std::process::ExitStatus> {
        self.children[process].status()
    }

    /// Asks a process to stop, and waits for its end.
    fn stop(&mut self, process: usize) {
        assert_eq!(self.children[process].stop(Signal::TERM).code(), Some(0));
    }

    pub fn restart(&mut self, process: usize) {
        self.children[process] = spawn(self.test, process, &self.folder, false);
    }

    /// Starts another version of the program.
    fn upgrade(&mut self, process: usize) {
        self.children[process] = spawn(self.test, process, &self.folder, true);
    }

    /// The length of all files of turns of a process, and the number of the last one.
    fn turns(&self, process: &str) -> (u64, u64) {
        let files = std::fs::read_dir(self.folder.join("data").join(process)).expect("it is there").flatten();
        let turns = files.filter_map(|file| {
            let number = file.file_name().to_str()?.strip_prefix("turns.")?.parse().ok()?;
            // It may have been removed.
            Some((file.metadata().map_or(0, |found| found.len()), number))
        });
        turns.fold((0, 0), |(bytes, last), (more, number)| (bytes + more, last.max(number)))
    }

    /// Waits until requests have filled the store's first log file. A process that is still starting does not handle signals yet.
    fn await_requests(&self) {
        let is_filled = || self.folder.join("data/store-0-0").is_dir() && self.turns("store-0-0").1 > 0;
        wait_within(Duration::from_secs(60), "requests at the store", is_filled);
    }

    /// The length of the store's own log.
    fn log_bytes(&self) -> u64 {
        std::fs::metadata(self.folder.join("data/store-0-0-values.log")).expect("it is there").len()
    }
}

fn spawn(test: &str, process: usize, folder: &Path, is_later: bool) -> Child {
    let mut command = Command::new(std::env::current_exe().expect("it is this program"));
    command.args(["--exact", test, "--nocapture"]).env(VARIABLE, format!("{process} {}", folder.display()));
    // Otherwise glibc keeps about 64 MiB of freed memory after long values, which would look like a leak.
    command.env("MALLOC_MMAP_THRESHOLD_", "1048576");
    if is_later {
        command.env(IS_LATER, "yes");
    }
    Child::start(command.stdin(Stdio::null()).stdout(Stdio::null()))
}

fn load(folder: &Path, requests: u64) -> Report {
    let mut load = Load::new(folder.join("at"));
    (load.requests, load.connections, load.outstanding) = (Some(requests), 5, 20);
    load.settle = Duration::from_secs(20);
    Report::of(&drive::drive(Clients(&PLAN), spec(), load, |_| {}).expect("it runs"))
}

#[track_caller]
fn check(report: &Report) {
    assert!(report.is_right(), "{report:?}");
    assert_eq!((report.counts.retried, report.counts.replies), (0, report.counts.requests), "{report:?}");
    assert_eq!(report.linearizable.as_ref().map(|it| it.verdict), Some("holds"), "{report:?}");
}

#[test]
fn a_closed_process_serves_clients_only_after_its_marker_is_removed() {
    let mut pair = Pair::start();
    check(&load(&pair.folder, 10));
    pair.stop(0);
    let marker = pair.folder.join("data/server-0-0").join(suki_runtime::control::CLOSED_FILE);
    std::fs::write(&marker, "").expect("it can be written");
    pair.restart(0);
    let folder = pair.folder.to_path_buf();
    let client = std::thread::spawn(move || load(&folder, 10));
    std::thread::sleep(Duration::from_secs(2));
    assert!(!client.is_finished(), "a client was served");
    std::fs::remove_file(&marker).expect("it exists");
    assert_eq!(client.join().expect("no panic").counts.replies, 10);
}

/// Replies to requests that enter elsewhere need the session, also after a crash. Without the server, the store has no other turns.
#[test]
fn a_session_is_in_the_log_before_its_welcome() {
    let mut pair = Pair::start();
    check(&load(&pair.folder, 10));
    pair.kill(0);
    std::thread::sleep(Duration::from_millis(200));
    let incarnation = 0x0123_4567_89ab_cdef_u64;
    let from = From::Session { role: CLIENTS, client: ClientId::new(77), incarnation, received: 0, acknowledged: 0 };
    let hello = Hello { plan: PLAN.hash, to: Place { process: 1, member: 0, part: 0 }, from };
    let mut socket = Socket::new(&Address::Unix(pair.folder.join("s1"))).expect("it listens");
    socket.hello(&hello).expect("it is welcome");
    pair.kill(1);
    let files = std::fs::read_dir(pair.folder.join("data/store-0-0")).expect("it is there").flatten();
    let bytes: Vec<u8> = files.flat_map(|file| std::fs::read(file.path()).unwrap_or_default()).collect();
    assert!(bytes.windows(8).any(|part| part == incarnation.to_le_bytes()));
}

#[test]
fn whoever_is_killed_nothing_is_lost_or_done_twice() {
    let mut pair = Pair::start();
    let folder = pair.folder.to_path_buf();
    let client = std::thread::spawn(move || load(&folder, 30_000));
    let mut rng = Rng::new(1, 0, 0);
    let mut rounds = 0;
    while !client.is_finished() && rounds < 12 {
        std::thread::sleep(Duration::from_millis(50 + rng.below(400)));
        let struck: &[usize] = [&[0][..], &[1], &[0, 1]][rounds % 3];
        struck.iter().for_each(|process| pair.kill(*process));
        std::thread::sleep(Duration::from_millis(rng.below(50)));
        struck.iter().for_each(|process| pair.restart(*process));
        rounds += 1;
    }
    let report = client.join().expect("no panic");
    assert!(rounds > 3 && report.counts.reconnects > 0, "{rounds} rounds: {report:?}");
    check(&report);
    for process in ["server-0-0", "store-0-0"] {
        let (_, last) = pair.turns(process);
        assert!(last > 2, "{process}: {last} snapshots");
    }
}

/// Processes of both versions speak with one another, and clients with all of them.
#[test]
#[ignore = "slow: sends 300,000 requests"]
fn processes_are_upgraded_one_by_one() {
    let mut pair = Pair::start();
    let folder = pair.folder.to_path_buf();
    let client = std::thread::spawn(move || load(&folder, 300_000));
    pair.await_requests();
    for process in [0, 1] {
        std::thread::sleep(Duration::from_millis(200));
        pair.stop(process);
        assert!(!client.is_finished(), "requests are under way");
        pair.upgrade(process);
    }
    // After a crash the next version knows its clients still.
    std::thread::sleep(Duration::from_millis(200));
    pair.kill(0);
    pair.upgrade(0);
    let report = client.join().expect("no panic");
    assert!(report.counts.reconnects > 0, "{report:?}");
    check(&report);
}

/// An older copy would send again, under the same numbers, something else than it has sent.
#[test]
fn an_older_copy_of_a_folder_is_found_out() {
    let mut pair = Pair::start();
    let (folder, copy) = (pair.folder.join("data/server-0-0"), pair.folder.join("copy"));
    check(&load(&pair.folder, 500));
    [0, 1].into_iter().for_each(|process| pair.stop(process));
    copy_folder(&folder, &copy);
    [0, 1].into_iter().for_each(|process| pair.restart(process));
    assert!(load(&pair.folder, 500).is_right());
    [0, 1].into_iter().for_each(|process| pair.stop(process));
    copy_folder(&copy, &folder);
    [0, 1].into_iter().for_each(|process| pair.restart(process));
    wait_within(Duration::from_secs(30), "its end", || pair.ended(0).is_some());
    assert_eq!(pair.ended(0).and_then(|status| status.code()), Some(1), "it ends by itself");
}

/// The maker of a snapshot has the lock and the sockets of its parent, from its fork until it has loaded its program.
#[test]
fn a_start_waits_for_what_a_killed_process_has_left() {
    let mut pair = Pair::start();
    check(&load(&pair.folder, 10));
    pair.kill(0);
    let lock = std::fs::File::open(pair.folder.join("data/server-0-0/lock")).expect("it is there");
    rustix::fs::flock(&lock, rustix::fs::FlockOperation::LockExclusive).expect("it is free");
    pair.restart(0);
    std::thread::sleep(Duration::from_millis(300));
    drop(lock);
    assert!(load(&pair.folder, 10).is_right());
}

#[test]
fn a_run_goes_on_where_the_last_one_has_ended() {
    let mut pair = Pair::start();
    check(&load(&pair.folder, 2_000));
    let log_bytes = pair.log_bytes();
    for (process, name) in [(0, "server-0-0"), (1, "store-0-0")] {
        pair.stop(process);
        // Everything is in the snapshot.
        let (bytes, last) = pair.turns(name);
        assert!(bytes < 200 && last > 0, "{name}: {bytes} bytes in file {last}");
        pair.restart(process);
        pair.kill(process);
        pair.restart(process);
    }
    // Other clients read what the first have written, and are told that there were some.
    let report = load(&pair.folder, 2_000);
    assert!(report.is_right() && report.linearizable.is_none(), "{report:?}");
    assert_eq!(pair.log_bytes(), log_bytes, "what it stores is in the log of its turns alone");
}
