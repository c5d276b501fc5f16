//! A hand-written program with a loop in each window. It tests the progress protocol without a back end, and kills its seeded bugs.
//!
//! The source sends each number to one of two workers. In each round they pass their numbers to each other, report those that are
//! new in this loop to the sink, and continue with the larger ones minus 3. The sink writes the count and the sum of each window.

use super::*;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::staged::{Action, Format, Handle, Operators, Rows, Staged, Target, Windows};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{Channel, Instance, Net, Node, Plan, Role, Sender, Timer};

const ROWS: u64 = 24;
const WINDOW_MS: u64 = 4;

const fn role(name: &'static str, number: u16, members: u32) -> Role {
    Role { name, process: Some(number), members, parts: 1, domain: number, restartable: false }
}

const fn process(name: &'static str, members: u32) -> suki_runtime::Process {
    suki_runtime::Process { name, members, parts: 1 }
}

const fn channel(name: &'static str, from: u16, to: u16) -> Channel {
    Channel::new(name, from, to)
}

static PLAN: Plan = Plan {
    program: "countdown",
    hash: 0,
    processes: &[process("source", 1), process("workers", 2), process("sink", 1)],
    roles: &[role("source", 0, 1), role("workers", 1, 2), role("sink", 2, 1)],
    channels: &[
        channel("entered", 0, 1),
        channel("passed", 1, 1),
        channel("reported", 1, 2),
        channel("clock_to_workers", 0, 1),
        channel("clock_to_sink", 0, 2),
        channel("votes", 1, 1),
    ],
    timers: &[
        Timer { name: "sink_poll", role: 2, period_ms: 10 },
        Timer { name: "source_poll", role: 0, period_ms: 10 },
    ],
    logs: &[],
};

/// The operators are the file (0), the window (1), `next_round` (2) and the sink (3).
const SCHEDULE: &str = r#"{
    "scopes": [
        {"id": 0, "name": "pane", "kind": {"windows": {"size_ms": 4, "trailing": 0}}, "roles": [0, 1, 2], "clock": 0, "control": [3, 4],
         "entries": [{"operator": 1, "name": "timed", "role": 0, "upstream": {"files": [0]}, "is_finite": true}], "votes": [],
         "stages": [{"channels": [], "ticks": [], "loops": []}, {"channels": [0], "ticks": [], "loops": [1]},
                    {"channels": [], "ticks": [], "loops": []}, {"channels": [2], "ticks": [[2, 3]], "loops": []}]},
        {"id": 1, "name": "step", "kind": {"rounds": {}}, "roles": [1], "clock": 0, "control": [5], "entries": [], "votes": [[1, 2]],
         "stages": [{"channels": [], "ticks": [[1, 2]], "loops": []}, {"channels": [1], "ticks": [], "loops": []}]}
    ],
    "files": [{"operator": 0, "role": 0}], "sinks": [{"operator": 3, "role": 2, "scope": 0, "stage": 3}], "polls": [0, 1],
    "is_finite": true
}"#;

/// Returns the number in a row of the file. The row's position is its time.
fn number(row: u64) -> u64 {
    row * row * 7 % 13
}

struct Totals;

impl Format for Totals {
    fn target(&self) -> Target {
        Target::Files { path: "totals".into(), extension: "json".into() }
    }

    fn encode<T: Serialize + ?Sized>(&self, element: &T, _: bool, out: &mut Vec<u8>) {
        serde_json::to_writer(out, element).expect("it is a pair of numbers");
    }
}

#[derive(Serialize, Deserialize)]
struct Countdown {
    member: u32,
    read: u64,
    windows: Windows<u64>,
    /// The numbers of this round and of the next one.
    now: Vec<u64>,
    next: Vec<u64>,
    seen: BTreeSet<u64>,
    unreported: Vec<u64>,
    totals: (u64, u64),
    rows: Rows,
}

impl Node for Countdown {
    fn receive(&mut self, channel: u16, _: Sender, payload: &[u8]) -> Result<(), WireError> {
        for number in decode::<Vec<u64>>(payload)? {
            match channel {
                0 => self.now.push(number),
                1 if self.seen.insert(number) => {
                    self.unreported.push(number);
                    self.next.extend(number.checked_sub(3));
                }
                1 => {}
                _ => self.totals = (self.totals.0 + 1, self.totals.1 + number),
            }
        }
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        self.unreported.drain(..).for_each(|number| net.send_in_run(2, Instance::new(2, 0, 0), &number));
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.part("countdown", self)
    }
}

impl Operators for Countdown {
    fn perform(&mut self, action: Action, net: &mut Net) -> usize {
        let worker = |member: u64| Instance::new(1, member as u32 % 2, 0);
        match action {
            Action::Read { .. } if self.read < ROWS => {
                self.windows.offer(self.read, number(self.read));
                self.read += 1;
                return 1;
            }
            Action::Admit { window, .. } => {
                self.windows.take(window).iter().for_each(|it| net.send_in_run(0, worker(*it), it))
            }
            Action::Close { tick: 2, .. } => {
                self.now.drain(..).for_each(|it| net.send_in_run(1, worker(u64::from(self.member) + 1), &it))
            }
            Action::Close { .. } => self.rows.push(&Totals, &self.totals),
            Action::Advance { scope: 0 } => self.totals = (0, 0),
            Action::Advance { .. } => self.now = std::mem::take(&mut self.next),
            Action::Clear { .. } => self.seen.clear(),
            Action::Read { .. } | Action::Judge { .. } | Action::Mute { .. } => {}
        }
        0
    }

    fn visit(&mut self, operator: u32, visit: &mut dyn FnMut(Handle<'_>)) {
        visit(match operator {
            1 => self.windows.handle(),
            2 => Handle::Queue(self.next.len()),
            _ => Handle::Rows(&mut self.rows),
        });
    }
}

fn simulated() -> SimulatedProgram {
    let node = |place: suki_runtime::Place| -> Box<dyn Node> {
        let (read, now, next, seen, unreported, totals) = Default::default();
        let (member, windows, rows) = (place.member, Windows::new(WINDOW_MS, 0), Rows::new(&Totals));
        let operators = Countdown { member, read, windows, now, next, seen, unreported, totals, rows };
        Box::new(Staged::new(&PLAN, SCHEDULE, place, Box::new(operators)))
    };
    SimulatedProgram {
        plan: &PLAN,
        ordered: &[true; 6],
        claimed: &[false; 6],
        node: Box::new(node),
        show: Box::new(|_, frame| suki_runtime::staged::describe_frame(frame, crate::text::<Vec<u64>>)),
        claims: Box::new(|_, _| Vec::new()),
    }
}

#[test]
#[ignore = "slow: simulates many seeds"]
fn each_window_is_published_once_with_its_own_rows() {
    let file = |start: u64| {
        // A number is always at the same worker, because subtracting 3 changes its parity.
        let reported: BTreeSet<u64> =
            (start..start + WINDOW_MS).flat_map(|row| (0..=number(row)).rev().step_by(3)).collect();
        (format!("totals/{start}.json"), format!("[{},{}]", reported.len(), reported.iter().sum::<u64>()))
    };
    assert_eq!(files(&simulated()), Ok((0..ROWS).step_by(WINDOW_MS as usize).map(file).collect()));
    check("elements", 200, 100);
    check("processes", 200, 20);
}

fn check(level: &str, seeds: u64, faults_min: u64) {
    let flags = format!("--level {level} --seeds {seeds} --jobs 2 --shrink no");
    let report = simulate(&simulated(), flags.split(' ').map(String::from)).expect("the flags are valid");
    assert!(report.violations.is_empty() && report.faults.values().all(|count| *count > faults_min), "{report:#?}");
}

#[test]
#[ignore = "campaign: simulates 10,000 seeds of whole processes"]
fn long_campaign_of_epochs() {
    check("processes", 10_000, 1_000);
}
