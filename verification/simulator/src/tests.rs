//! A register written by hand, without and with bugs: each bug is found and shrunk, with the same result every time.

mod members;

use crate::campaign::campaign;
use crate::faults::FaultKind;
use crate::flags::Flags;
use crate::{Claim, FailedSeed, Report, SimulatedProgram, encoded, text};
use std::sync::atomic::{AtomicU64, Ordering};
use suki_runtime::client::check::{Invariant, Seen, Sequential, Spec, View};
use suki_runtime::client::program::{Outbox, Program};
use suki_runtime::client::rng::Rng;
use suki_runtime::client::workload::{Call, Meaning, Workload};
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{Channel, ClientId, Instance, Net, Node, Plan, Process, Role, Sender};

static PLAN: Plan = Plan {
    program: "register",
    hash: 1,
    processes: &[Process { name: "store", members: 1, parts: 1 }],
    roles: &[
        Role { name: "clients", process: None, members: 0, parts: 0, domain: 0, restartable: false },
        Role { name: "store", process: Some(0), members: 1, parts: 1, domain: 1, restartable: false },
    ],
    channels: &[Channel::new("requests", 0, 1), Channel::new("replies", 1, 0)],
    timers: &[],
    logs: &[],
};

/// A sequence number, and the value to write, if any. The reply has the previous value.
type Request = (u64, Option<u64>);
type Reply = (u64, u64);

/// The range of values. Its end is too rare to be drawn by chance.
const VALUES: u64 = 1 << 40;

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    None,
    /// All requests of a turn see the value from before the turn.
    Stale,
    /// Only the first request of a turn is answered.
    Forgetful,
    /// The same answer is sent twice.
    Talkative,
    /// Nobody has written what is read.
    Inventive,
    Panics,
    /// The order of answers depends on how many stores there were before this one.
    Moody,
    /// A turn drops the requests beyond the first 64.
    Overflowing,
    /// Clients beyond the first six are never answered.
    Crowded,
    /// The largest value ends the process.
    Fragile,
    /// No client is ever forgotten.
    Hoarding,
}

struct Store {
    value: u64,
    asked: Vec<(ClientId, Request)>,
    /// The clients so far, or the last few of them.
    known: Vec<ClientId>,
    bug: Bug,
    /// How many there were before.
    number: u64,
}

impl Node for Store {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        let Sender::Client(client) = from else { return Err(WireError::Channel(channel)) };
        if !self.known.contains(&client) {
            if self.known.len() == 6 && self.bug == Bug::Crowded {
                return Ok(());
            }
            if self.known.len() == 6 && self.bug != Bug::Hoarding {
                self.known.remove(0);
            }
            self.known.push(client);
        }
        if self.bug != Bug::Overflowing || self.asked.len() < 64 {
            self.asked.push((client, decode(payload)?));
        }
        Ok(())
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.part("value", &mut self.value)?;
        parts.part("known", &mut self.known)
    }

    fn turn(&mut self, net: &mut Net) {
        let (before, count) = (self.value, self.asked.len());
        assert!(self.bug != Bug::Panics || count < 2, "two at a time");
        if self.bug == Bug::Moody && !self.number.is_multiple_of(2) {
            self.asked.reverse();
        }
        for (at, (client, (seq, put))) in self.asked.drain(..).enumerate() {
            assert!(self.bug != Bug::Fragile || put != Some(VALUES - 1), "too large");
            let seen = if self.bug == Bug::Stale { before } else { self.value };
            let seen = if self.bug == Bug::Inventive && at > 0 { u64::MAX } else { seen };
            self.value = put.unwrap_or(self.value);
            if self.bug != Bug::Forgetful || at < 1 {
                net.reply(1, client, &(seq, seen));
            }
            if self.bug == Bug::Talkative && count > 1 {
                net.reply(1, client, &(seq, seen));
            }
        }
    }
}

/// The clients of a register.
struct Clients {
    plan: &'static Plan,
    view: View,
    retry_after_ms: Option<u64>,
    /// Whether they may write the largest value, and check that each reply has a written one.
    checks_values: bool,
}

static CLIENTS: Clients = Clients { plan: &PLAN, view: View::Bag, retry_after_ms: None, checks_values: true };

impl Workload for Clients {
    type Request = Request;
    type Reply = Reply;

    fn request(&self, call: &Call, rng: &mut Rng) -> Request {
        let value = if self.checks_values && rng.below(VALUES) == VALUES - 1 { VALUES - 1 } else { call.i + 1 };
        (call.i, (rng.below(2) == 0).then_some(value))
    }
    fn meaning(&self, reply: &Reply) -> Meaning {
        Meaning::Answer(Some(reply.0))
    }
    fn key(&self, request: &Request) -> Option<u64> {
        Some(request.0)
    }
    fn answers(&self, request: &Request, reply: &Reply) -> bool {
        request.0 == reply.0
    }
    fn view(&self, _: &Reply) -> View {
        self.view
    }
    fn targets(&self) -> u32 {
        1
    }
    fn retry_after_ms(&self) -> Option<u64> {
        self.retry_after_ms
    }
    fn invariants(&self) -> Vec<Invariant<Request, Reply>> {
        let mut written = std::collections::BTreeSet::from([0]);
        let invariant = Invariant::new("`written`", move |seen| match seen {
            Seen::Asked((_, put)) => {
                written.extend(*put);
                true
            }
            Seen::Answered(..) => true,
            Seen::Told((_, value)) => written.contains(value),
        });
        Vec::from_iter(self.checks_values.then_some(invariant))
    }
}

impl Program for Clients {
    fn plan(&self) -> &'static Plan {
        self.plan
    }
    fn role(&self) -> u16 {
        0
    }
    fn send(&self, _: ClientId, request: &Request, out: &mut impl Outbox) {
        out.send(0, Instance::new(1, 0, 0), request);
    }
    fn receive(&self, _: u16, payload: &[u8]) -> Result<Reply, WireError> {
        decode(payload)
    }
    fn read_json(&self, _: &str, _: &str) -> Result<Request, String> {
        Err("there are no scripts here".into())
    }
    fn write_json(&self, reply: &Reply) -> (&'static str, String) {
        ("replies", format!("{reply:?}"))
    }
}

fn register() -> impl Spec<Request = Request, Reply = Reply> {
    Sequential::new(
        |_: &Request| Some(()),
        || 0,
        |value: &mut u64, request: &Request| std::mem::replace(value, request.1.unwrap_or(*value)),
        |reply: &Reply| Some(reply.1),
    )
}

fn simulated(bug: Bug) -> SimulatedProgram {
    let stores = AtomicU64::new(0);
    let node = move |_| -> Box<dyn Node> {
        Box::new(Store {
            value: 0,
            asked: Vec::new(),
            known: Vec::new(),
            bug,
            number: stores.fetch_add(1, Ordering::Relaxed),
        })
    };
    fn claims(_: u16, payload: &[u8]) -> Vec<Claim> {
        let determinant = decode::<Reply>(payload).map(|(seq, _)| encoded(&seq)).unwrap_or_default();
        vec![Claim { fact: "unique(seq)", of_all: false, determinant, dependent: None }]
    }
    let show = |channel: u16, payload: &[u8]| match channel {
        0 => text::<Request>(payload),
        _ => text::<Reply>(payload),
    };
    SimulatedProgram {
        plan: &PLAN,
        ordered: &[true, true],
        claimed: &[false, true],
        node: Box::new(node),
        show: Box::new(show),
        claims: Box::new(claims),
    }
}

fn run(bug: Bug, flags: &str) -> Report {
    findings(bug, flags, register).report
}

fn findings<S>(bug: Bug, flags: &str, spec: fn() -> S) -> crate::report::Findings
where
    S: Spec<Request = Request, Reply = Reply> + 'static,
{
    let flags = Flags::read(flags.split_whitespace().map(str::to_string), &PLAN).expect("they are right");
    campaign(&simulated(bug), Default::default(), &CLIENTS, &spec, flags).expect("it asks no program")
}

#[test]
fn what_is_right_stays_right() {
    let report = run(Bug::None, "--seeds 400 --jobs 2");
    assert_eq!((report.seeds, report.violations.as_slice()), (400, &[][..]));
    for fault in ["crash", "pause", "partition", "drift", "delay", "burst", "churn", "extreme"] {
        assert!(report.faults[fault] > 0, "no {fault}: {:?}", report.faults);
    }
    // The program has nothing to restart, no lossy channel, and clients that do not retry.
    assert_eq!([report.faults["restart"], report.faults["loss"], report.faults["reset"]], [0; 3]);
}

#[test]
fn without_faults_nothing_strikes() {
    let report = run(Bug::None, "--seeds 50 --faults none");
    assert_eq!(report.faults.values().sum::<u64>(), 0, "{:?}", report.faults);
    assert!(report.steps > 50 * 4, "requests are made all the same: {}", report.steps);
}

#[test]
fn a_seed_gives_the_same_trace_again() {
    let trace = |seed: u64| run(Bug::None, &format!("--seeds 1 --first-seed {seed} --trace yes")).trace;
    let (first, other) = (trace(5), trace(6));
    assert!(!first.is_empty());
    assert_eq!(first, trace(5));
    assert_ne!(first, other);
}

#[test]
fn turns_over_many_messages_find_a_stale_read() {
    let report = run(Bug::Stale, "--seeds 1000 --jobs 2");
    let [violated] = report.violations.as_slice() else { panic!("{report:?}") };
    assert_eq!(violated.oracle, "linearizable", "{violated:?}");
    assert!(violated.steps[1] <= violated.steps[0]);
    // Two requests in one turn: each is sent, received and answered.
    let count = |words: &str| violated.trace.iter().filter(|line| line.contains(words)).count();
    assert_eq!([" asks ", " receives ", " -> store", "(same turn)"].map(count), [2, 2, 2, 1], "{:#?}", violated.trace);
    assert_eq!((violated.trace[0].as_str(), violated.trace.len()), ("the operations that conflict:", 11));
    assert_eq!(
        report.violations,
        run(Bug::Stale, "--seeds 1000 --jobs 1").violations,
        "whatever the number of threads"
    );
}

/// Shrinking must not depend on a seed that happens to be small.
#[test]
fn every_failing_seed_shrinks_to_the_requests_that_its_bug_needs() {
    for (bug, requests) in [(Bug::Stale, 2), (Bug::Inventive, 2), (Bug::Talkative, 2), (Bug::Fragile, 1)] {
        let failed = (0..100).flat_map(|seed| run(bug, &format!("--seed {seed}")).violations).take(5);
        let traces: Vec<Vec<String>> = failed.map(|failed| failed.trace).collect();
        assert!(!traces.is_empty());
        for trace in traces {
            let delivered = trace.iter().filter(|line| line.contains(" -> store")).count();
            assert!(delivered == requests && trace.len() <= 12, "{trace:#?}");
        }
    }
}

#[test]
fn a_run_that_is_not_shrunk_ends_at_the_reply_that_conflicts() {
    let failed = (0..50).flat_map(|seed| run(Bug::Stale, &format!("--seed {seed} --shrink no")).violations);
    let mut count = 0;
    for FailedSeed { trace, .. } in failed {
        let start = trace.iter().position(|line| line == "the run:").expect("it has a run");
        let time = |line: &str| line.split_whitespace().next().map(str::to_string);
        assert!(trace[start - 1].contains(" receives "), "{trace:#?}");
        assert_eq!(time(&trace[start - 1]), time(&trace[trace.len() - 2]), "{trace:#?}");
        count += 1;
    }
    assert!(count >= 5, "{count}");
}

#[test]
fn histories_that_a_burst_leaves_undecided_are_counted() {
    // Only every eighth reply shows a value, so concurrent requests have many possible orders.
    fn shown(seq: u64, value: u64) -> u64 {
        if seq.is_multiple_of(8) { value } else { 0 }
    }
    fn spec() -> impl Spec<Request = Request, Reply = Reply> {
        let step = |value: &mut u64, (seq, put): &Request| shown(*seq, std::mem::replace(value, put.unwrap_or(*value)));
        Sequential::new(|_: &Request| Some(()), || 0, step, |(seq, value): &Reply| Some(shown(*seq, *value)))
    }
    let undecided = |faults| findings(Bug::None, &format!("--seeds 100 --faults {faults}"), spec).undecided;
    assert!(undecided("burst") > 0);
    assert_eq!(undecided("delay"), 0);
}

/// The store drops what exceeds 64 requests in a turn, so the burst shrinks to 65.
#[test]
fn a_lost_request_is_shown_without_the_rest_of_its_burst() {
    let report = run(Bug::Overflowing, "--seeds 400");
    let [FailedSeed { trace, .. }] = report.violations.as_slice() else { panic!("{report:?}") };
    let count = |words: &str| trace.iter().filter(|line| line.contains(words)).count();
    assert_eq!((trace[0].as_str(), count(" asks "), count(" -> store")), ("the requests without a reply:", 1, 65));
}

#[test]
fn what_is_never_answered_is_lost() {
    let report = run(Bug::Forgetful, "--seeds 1000");
    assert_eq!(report.violations.first().map(|violated| violated.oracle), Some("lost"), "{report:?}");
}

#[test]
fn what_the_program_claims_is_checked() {
    let report = run(Bug::Talkative, "--seeds 1000");
    assert_eq!(report.violations.first().map(|violated| violated.oracle), Some("fact"), "{report:?}");
}

#[test]
fn invariants_are_checked_at_once() {
    let report = run(Bug::Inventive, "--seeds 1000");
    let [violated] = report.violations.as_slice() else { panic!("{report:?}") };
    assert!(
        violated.oracle == "invariant" && violated.why.starts_with("`written` does not hold after ("),
        "{violated:?}"
    );
}

#[test]
fn durable_processes_do_again_what_they_have_done() {
    let report = run(Bug::None, "--seeds 400 --durable yes --faults restart,pause,delay");
    assert_eq!((report.violations.as_slice(), report.faults["restart"] > 100), (&[][..], true), "{report:?}");
    // Only a crash shows what is not in the log.
    assert_eq!(run(Bug::Moody, "--seeds 400").violations, []);
    let report = run(Bug::Moody, "--seeds 400 --durable yes --shrink no");
    let [violated] = report.violations.as_slice() else { panic!("{report:?}") };
    assert!(violated.oracle == "failed" && violated.why.contains("produced different output"), "{violated:?}");
}

#[test]
fn a_selected_fault_occurs_or_is_refused() {
    assert!(run(Bug::None, "--seeds 40 --faults power").faults["power"] > 0);
    for flags in [
        "--level elements --faults pause,power",
        "--level processes --faults crash",
        "--faults upgrade",
        "--faults wipe",
    ] {
        let read = Flags::read(flags.split(' ').map(String::from), &PLAN).expect("they are right");
        let error = campaign(&simulated(Bug::None), Default::default(), &CLIENTS, &register, read).expect_err(flags);
        assert!(error.contains("cannot occur"), "{error}");
    }
}

#[test]
fn a_panic_is_a_violation() {
    let report = run(Bug::Panics, "--seeds 1000");
    assert_eq!(report.violations.first().map(|violated| violated.oracle), Some("panic"), "{report:?}");
}

/// Each of these bugs is found with its kind of fault, and with no other.
#[test]
fn load_faults_find_their_bugs() {
    let check = |bug: Bug, kind: FaultKind, oracle: &str, traced: &str| {
        let others: Vec<&str> = FaultKind::ALL
            .into_iter()
            .filter(|other| *other != kind && !other.needs_processes())
            .map(FaultKind::as_str)
            .collect();
        assert_eq!(run(bug, &format!("--seeds 400 --faults {}", others.join(","))).violations, [], "{kind:?}");
        let report = run(bug, "--seeds 400 --shrink no");
        let [failed] = report.violations.as_slice() else { panic!("{kind:?}: {report:?}") };
        assert!(failed.oracle == oracle && failed.trace.iter().any(|line| line.contains(traced)), "{failed:#?}");
    };
    check(Bug::Overflowing, FaultKind::Burst, "lost", " bursts ");
    check(Bug::Crowded, FaultKind::Churn, "lost", " arrives");
    check(Bug::Fragile, FaultKind::Extreme, "panic", &(VALUES - 1).to_string());
}

#[test]
fn departed_clients_must_be_forgotten_where_declared() {
    assert_eq!(run(Bug::None, "--seeds 200 --bounded store").violations, []);
    assert_eq!(run(Bug::Hoarding, "--seeds 200").violations, []);
    let report = run(Bug::Hoarding, "--seeds 200 --bounded store");
    let [failed] = report.violations.as_slice() else { panic!("{report:?}") };
    assert!(failed.oracle == "retained" && failed.why.contains("store/0/0"), "{failed:?}");
}

#[test]
fn flags_are_checked() {
    let check = |flags: &str, expect: &str| {
        let error = Flags::read(flags.split_whitespace().map(str::to_string), &PLAN).expect_err(flags);
        assert!(error.contains(expect), "{flags}: {error}");
    };
    check("--seeds", "needs a value");
    check("--seeds 0", "checks nothing");
    check("--seeds many", "invalid value `many`");
    check("--survives stor=1", "unknown location `stor`");
    check("--survives clients=1", "unknown location `clients`");
    check("--bounded stor", "unknown location `stor`");
    check("--bounded store --faults crash", "add `churn`");
    check("--verbose yes", "unknown flag");
}

#[test]
fn a_trace_has_the_delays_and_the_bytes_of_each_link() {
    let traced = |lost: &[usize]| {
        let scene = serde_json::json!({
            "members": { "store": [1] }, "clients": [0, 1], "distances_us": [[0, 30_000], [10_000, 0]], "lost": lost, "is_long": false,
        });
        let scene = serde_json::from_value(scene).expect("it is a scene");
        crate::planning::run(&simulated(Bug::None), &CLIENTS, |setting, record| {
            crate::simulation::trace(setting, register(), record, &scene)
        })
    };
    let run = traced(&[]).expect("all requests are answered");
    assert_eq!(Vec::from_iter(run.paths.iter().map(|it| (it.waited_us_p50, it.hops))), [(40_000, 2), (0, 2)]);
    // Half of the replies leave the region. Each has two integers and the header of its frame.
    assert_eq!((run.bytes[1][0], run.leader), ((16.0 + 6.0) / 2.0, 1));
    assert!(traced(&[1]).is_err_and(|why| why.contains("is still waiting")));
}
