//! Counts the work of a tick after a short and a long history: it must depend on the new elements, not on all past
//! ones.

use crate::batch::Target;
use crate::programs;
use crate::workspace::Workspace;
use std::collections::BTreeMap;

/// Number of elements that operators handle, by statement: in a tick with one new `put`, and in a tick with a query
/// too. None: a query reads the whole history.
const TURNS: &[(&str, u64, Option<u64>)] = &[
    ("all", 1, None),
    ("asked", 0, Some(2)),
    ("asks", 0, Some(1)),
    ("beside", 1, None),
    ("busiest", 0, None),
    ("counted", 0, Some(2)),
    ("either", 8, Some(8)),
    ("get", 0, Some(0)),
    ("gone_through", 12, None),
    ("largest", 3, Some(2)),
    ("logged", 2, Some(4)),
    ("logged_first", 2, Some(4)),
    ("looked_up", 0, Some(29)),
    ("missing", 0, Some(1)),
    ("new", 1, Some(1)),
    ("others", 1, Some(1)),
    ("pairs", 6, Some(6)),
    ("products", 6, Some(6)),
    ("put", 0, Some(0)),
    ("puts", 1, Some(1)),
    ("rows", 0, None),
    ("shown", 2, Some(2)),
    ("sorted", 1, None),
    ("summed", 0, Some(2)),
    ("summed_first", 0, Some(2)),
    ("table", 3, Some(3)),
    ("total", 0, None),
    ("unlogged", 3, Some(4)),
    ("unseen", 0, Some(1)),
    ("values", 4, Some(4)),
];

/// The instrumentation call in generated code, and its replacement in this test.
const BEGIN: [&str; 2] = ["suki_runtime::profile::begin(", "messages::begin("];

const COUNTERS: &str = "
pub static TURNS: [std::sync::atomic::AtomicU64; 1_000] = [const { std::sync::atomic::AtomicU64::new(0) }; 1_000];
pub fn begin(operator: usize) {
    TURNS[operator].fetch_add(1, std::sync::atomic::Ordering::Relaxed);
}
";

/// Prints the work of each operator in the two ticks, after the number of ticks in its argument.
const MAIN: &str = "
use messages::{ClientId, MemberId, TURNS};
use std::sync::atomic::Ordering::Relaxed;

fn main() {
    let ticks: u64 = std::env::args().nth(1).and_then(|ticks| ticks.parse().ok()).expect(\"how many ticks\");
    let mut state = keeper::State::new(MemberId::new(0));
    let mut outputs = keeper::Outputs::default();
    for tick in 0..ticks + 2 {
        TURNS.iter().for_each(|turns| turns.store(0, Relaxed));
        let mut inputs = keeper::Inputs::default();
        inputs.put.push((ClientId::new(0), (tick, tick)));
        if tick > ticks {
            inputs.get.push((ClientId::new(0), 4));
        }
        state.step(&mut inputs, &mut outputs);
        if tick >= ticks {
            TURNS.iter().enumerate().for_each(|(operator, turns)| println!(\"{} {operator} {}\", tick - ticks, turns.load(Relaxed)));
        }
    }
}
";

/// Generates the library of `history.ir` with counters, and with [`MAIN`] as its executable.
fn counting_workspace() -> Workspace {
    let workspace = Workspace::new(&programs(&["history"])[0]);
    let mut files = workspace.generate(suki_codegen::counting, true);
    files.values_mut().for_each(|text| *text = text.replace(BEGIN[0], BEGIN[1]));
    files.get_mut("messages/src/lib.rs").expect("every workspace has messages").push_str(COUNTERS);
    files.insert("keeper/src/main.rs".into(), MAIN.into());
    workspace.write(&files);
    workspace
}

#[test]
fn the_work_of_a_tick_depends_only_on_its_new_elements() {
    let Workspace { directory, text, program, .. } = counting_workspace();
    // The name of the statement that an operator stands in.
    let statement = |operator: usize| {
        let before = &text[..program.operators[operator].span.start as usize];
        let line = &text[before.rfind("\nlet ").expect("statements have names") + "\nlet ".len()..];
        line.split(' ').next().unwrap_or_default().to_string()
    };
    let turns = |ticks: &str| {
        let mut turns: BTreeMap<String, [u64; 2]> = BTreeMap::new();
        for line in Target::lock().cargo(&directory, &["run", "--", ticks]).lines() {
            let numbers: Vec<usize> = line.split(' ').map(|word| word.parse().expect("a number")).collect();
            let [tick, operator, count] = numbers[..] else { panic!("{line}") };
            if operator < program.operators.len() {
                turns.entry(statement(operator)).or_default()[tick] += count as u64;
            }
        }
        turns
    };
    let (short, long) = (turns("10"), turns("1000"));
    let found: Vec<(&str, u64, Option<u64>)> = short
        .iter()
        .map(|(name, [put, asked])| {
            let after_long = long[name];
            assert_eq!(*put, after_long[0], "{name} does more in a later tick without a query");
            (name.as_str(), *put, (*asked == after_long[1]).then_some(*asked))
        })
        .collect();
    assert_eq!(found, TURNS);
}
