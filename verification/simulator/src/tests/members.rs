//! Two programs with `#[rejoin]` clusters: a register whose requests pass a pool of workers, and a lazy register.

use super::{Clients, Reply, Request, register};
use crate::campaign::campaign;
use crate::flags::Flags;
use crate::{Report, SimulatedProgram, hexadecimal};
use std::collections::{BTreeMap, BTreeSet};
use suki_runtime::client::check::View;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::rejoin::{Cluster, Layout, Storage};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{Change, Channel, ClientId, Instance, Net, Node, Place, Plan, Process, Role, Sender};

const fn channel(name: &'static str, from: u16, to: u16) -> Channel {
    Channel::new(name, from, to)
}

const fn role(name: &'static str, process: Option<u16>, members: u32, domain: u16) -> Role {
    Role { name, process, members, parts: 1, domain, restartable: false }
}

static POOL: Plan = Plan {
    program: "pool",
    hash: 1,
    processes: &[Process { name: "front", members: 1, parts: 1 }, Process { name: "workers", members: 4, parts: 1 }],
    roles: &[role("clients", None, 0, 0), role("front", Some(0), 1, 1), role("workers", Some(1), 4, 2)],
    channels: &[channel("requests", 0, 1), channel("replies", 1, 0), channel("jobs", 1, 2), channel("results", 2, 1)],
    timers: &[],
    logs: &[],
};

static LAZY: Plan = Plan {
    program: "lazy",
    hash: 2,
    processes: &[Process { name: "store", members: 1, parts: 1 }],
    roles: &[role("clients", None, 0, 0), role("store", Some(0), 1, 1)],
    channels: &[channel("requests", 0, 1), channel("replies", 1, 0)],
    timers: &[],
    logs: &[],
};

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    None,
    /// Jobs of a lost worker wait until it joins again.
    IgnoresLost,
    /// Jobs are not sent again when a worker joins.
    IgnoresJoined,
    /// Only the first version is reported as complete.
    StaysUnready,
    /// Replies do not wait for the disk.
    Unsynced,
}

/// A register that applies each request once.
#[derive(Default)]
struct Register {
    value: u64,
    done: BTreeMap<(ClientId, u64), u64>,
}

impl Register {
    fn apply(&mut self, client: ClientId, (seq, put): Request) -> Reply {
        let value = &mut self.value;
        (seq, *self.done.entry((client, seq)).or_insert_with(|| std::mem::replace(value, put.unwrap_or(*value))))
    }
}

struct Member {
    plan: &'static Plan,
    place: Place,
    bug: Bug,
    register: Register,
    /// The open jobs, each with its worker.
    open: BTreeMap<(ClientId, Request), Option<u32>>,
    joined: BTreeSet<u32>,
    cursor: u32,
    /// The jobs to answer in the next turn.
    finished: Vec<(ClientId, Request)>,
    version: Option<u64>,
}

impl Node for Member {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match from {
            Sender::Client(client) if self.plan.hash == POOL.hash => {
                self.open.insert((client, decode(payload)?), None);
            }
            Sender::Client(client) => self.finished.push((client, decode(payload)?)),
            Sender::Peer(_) => {
                let job = decode(payload)?;
                self.finished.extend((channel == 2 || self.open.remove(&job).is_some()).then_some(job));
            }
        }
        Ok(())
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.part("value", &mut self.register.value)?;
        parts.part("done", &mut self.register.done)?;
        parts.part("open", &mut self.open)?;
        parts.part("joined", &mut self.joined)?;
        parts.part("cursor", &mut self.cursor)
    }

    fn layout(&self) -> Layout {
        if self.plan.hash == POOL.hash {
            let clusters = &[Cluster { role: 2, founders: 2, storage: Storage::None }];
            return Layout { clusters, observers: &[(1, 2)], reporters: &[1], ..Layout::NONE };
        }
        let clusters = &[Cluster { role: 1, founders: 1, storage: Storage::Lazy }];
        Layout { clusters, logged: &[0], synced: if self.bug == Bug::Unsynced { &[] } else { &[1] }, ..Layout::NONE }
    }

    fn observe(&mut self, _: u16, change: &Change<()>) {
        let (slot, ignored) = match change {
            Change::Wanted { version, .. } => return self.version = Some(*version),
            Change::Joined(slot, _) => (slot.index(), Bug::IgnoresJoined),
            Change::Lost(slot) => (slot.index(), Bug::IgnoresLost),
        };
        if ignored == Bug::IgnoresJoined {
            self.joined.insert(slot);
        } else {
            self.joined.remove(&slot);
        }
        let affected = self.open.values_mut().filter(|worker| **worker == Some(slot) && self.bug != ignored);
        affected.for_each(|worker| *worker = None);
    }

    fn turn(&mut self, net: &mut Net) {
        for (client, request) in self.finished.drain(..) {
            match self.place.process {
                0 => net.reply(1, client, &self.register.apply(client, request)),
                _ => net.send(3, Instance::new(1, 0, 0), &(client, request)),
            }
        }
        for (job, worker) in self.open.iter_mut().filter(|(_, worker)| worker.is_none()) {
            let mut slots = (0..4).map(|step| (self.cursor + step) % 4);
            let Some(slot) = slots.find(|slot| self.joined.contains(slot)) else { break };
            (*worker, self.cursor) = (Some(slot), slot + 1);
            net.send(2, Instance::new(2, slot, 0), job);
        }
        if let Some(version) = self.version.take().filter(|version| *version == 0 || self.bug != Bug::StaysUnready) {
            net.ready(version);
        }
    }
}

fn run(plan: &'static Plan, bug: Bug, flags: &str) -> Report {
    let node = move |place| -> Box<dyn Node> {
        let (register, open, joined, finished) = Default::default();
        Box::new(Member { plan, place, bug, register, open, joined, cursor: 0, finished, version: None })
    };
    let simulated = SimulatedProgram {
        plan,
        ordered: &[true; 4],
        claimed: &[false; 4],
        node: Box::new(node),
        show: Box::new(|_, payload| hexadecimal(payload)),
        claims: Box::new(|_, _| Vec::new()),
    };
    let flags = Flags::read(flags.split_whitespace().map(str::to_string), plan).expect("the flags are valid");
    // Clients retry only where they talk to a `#[rejoin]` member, so the pool must not lose a job.
    let retry_after_ms = (plan.hash == LAZY.hash).then_some(200);
    let clients = Clients { plan, view: View::Set, retry_after_ms, checks_values: false };
    campaign(&simulated, Default::default(), &clients, &register, flags).expect("it asks no program").report
}

/// Asserts that one of `oracles` finds a bug, and that the trace contains `traced`.
fn assert_found(report: &Report, oracles: &[&str], traced: &str) {
    let [failed] = report.violations.as_slice() else { panic!("{report:?}") };
    assert!(oracles.contains(&failed.oracle) && failed.trace.iter().any(|line| line.contains(traced)), "{failed:#?}");
}

#[test]
#[ignore = "slow: simulates many seeds"]
fn a_pool_loses_no_job_under_all_faults() {
    for flags in ["", "--durable yes --survives workers=1"] {
        let report = run(&POOL, Bug::None, &format!("--level elements --seeds 1500 --jobs 2 {flags}"));
        assert!(report.violations.is_empty(), "{:#?}", report.violations);
        for fault in ["wipe", "zombie", "resize", "blackout", "restart"] {
            assert!(report.faults[fault] > 50, "{fault}: {:?}", report.faults);
        }
    }
}

#[test]
fn a_pool_must_react_to_both_kinds_of_change() {
    assert_eq!(run(&POOL, Bug::IgnoresLost, "--seeds 300 --faults wipe,zombie").violations, []);
    assert_found(&run(&POOL, Bug::IgnoresLost, "--seeds 3000 --faults resize"), &["lost"], "is retired");
    assert_found(&run(&POOL, Bug::IgnoresJoined, "--faults wipe"), &["lost"], "is wiped");
    assert_found(&run(&POOL, Bug::IgnoresJoined, "--faults partition"), &["lost"], "no session");
}

#[test]
fn a_change_that_never_completes_is_reported() {
    assert_eq!(run(&POOL, Bug::StaysUnready, "--seeds 200 --faults restart,partition").violations, []);
    let report = run(&POOL, Bug::StaysUnready, "--faults resize");
    assert_found(&report, &["settled"], "front/0/0 has not reported `ready(1)`");
}

#[test]
fn a_zombie_runs_beside_its_replacement() {
    let overlaps = |seed: u64| {
        let trace = run(&POOL, Bug::None, &format!("--seeds 1 --first-seed {seed} --faults zombie --trace yes")).trace;
        let later = trace.iter().skip_while(|line| !line.contains("workers/0/0' "));
        later
            .take_while(|line| !line.contains("crashes"))
            .any(|line| line.contains("workers/0/0 ") && line.contains("sends"))
    };
    assert!((0..100).any(overlaps));
}

#[test]
#[ignore = "slow: simulates many seeds"]
fn a_lazy_store_loses_only_what_is_not_synced() {
    let report = run(&LAZY, Bug::None, "--seeds 1000 --faults crash,restart,blackout,pause,partition,delay,reset");
    assert!(report.violations.is_empty() && report.faults["blackout"] > 100, "{report:#?}");
    assert_eq!(run(&LAZY, Bug::Unsynced, "--seeds 200 --faults pause,delay").violations, []);
    let found = ["linearizable", "wrong"];
    assert_found(&run(&LAZY, Bug::Unsynced, "--faults blackout"), &found, "unsynced turns");
    assert_found(&run(&LAZY, Bug::None, "--faults wipe"), &found, "is wiped");
}

/// The faults of whole processes that leave the only copy of some data intact.
const WITHOUT_WIPE: &str = "restart,power,blackout,full,stall,pause,partition,link,reset,delay,clock";

#[track_caller]
fn check_processes(plan: &'static Plan, seeds: u64, faults: &str) {
    let report =
        run(plan, Bug::None, &format!("--level processes --shrink no --jobs 2 --seeds {seeds} --faults {faults}"));
    assert!(report.violations.is_empty() && faults.split(',').all(|kind| report.faults[kind] > 0), "{report:#?}");
}

#[test]
#[ignore = "slow: simulates many seeds"]
fn whole_processes_of_a_pool_lose_no_job() {
    check_processes(&POOL, 500, &format!("{WITHOUT_WIPE},wipe"));
}

#[test]
fn a_whole_lazy_process_loses_no_acknowledged_write() {
    check_processes(&LAZY, 150, WITHOUT_WIPE);
}

#[test]
fn a_process_whose_disk_hangs_is_not_ready() {
    check_processes(&LAZY, 60, "stall");
}

#[test]
fn a_diskless_member_rejoins_after_any_clock_step() {
    check_processes(&POOL, 40, "clock,restart,wipe");
}

#[test]
fn a_power_cut_shows_that_a_reply_has_not_waited_for_the_disk() {
    assert_found(&run(&LAZY, Bug::Unsynced, "--level processes --faults power"), &["linearizable", "wrong"], "is down");
}

#[test]
fn a_seed_of_whole_processes_gives_the_same_trace_again() {
    let trace = |seed: u64| {
        run(&POOL, Bug::None, &format!("--level processes --seeds 1 --first-seed {seed} --trace yes")).trace
    };
    let traces = Vec::from_iter((0..10).map(trace));
    assert_eq!(traces, Vec::from_iter((0..10).map(trace)));
    assert_ne!(traces[0], traces[1]);
    for event in
        ["bytes from", "syncs", "is down", "state_is_back", " snapshot,", "paused_for_snapshot", "session_ended"]
    {
        assert!(traces.iter().flatten().any(|line| line.contains(event)), "{event}");
    }
}

#[test]
#[ignore = "campaign: simulates 10,000 seeds of whole processes"]
fn long_campaign_of_members() {
    check_processes(&POOL, 10_000, &format!("{WITHOUT_WIPE},wipe"));
    check_processes(&LAZY, 10_000, WITHOUT_WIPE);
}
