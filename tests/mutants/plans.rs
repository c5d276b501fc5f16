//! Mutates the golden plans of the examples, and requires that `verify` refutes a seeded sample with its defaults.
//!
//! The examples on `std::replicated` are left out, because each of their mutants takes a minute to build.

use crate::support::runs::cache;
use crate::support::{command, root, run, scratch};
use libtest_mimic::Trial;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;
use suki_ir::{Closure, Kind, Op, Operator, OperatorId, Program, Span};
use suki_meaning::{Choices, Seeded};

const EXAMPLES: [&str; 14] = [
    "cart",
    "echo",
    "gossip_membership",
    "kvs",
    "lock_service",
    "multipaxos",
    "primary_backup",
    "reliable_broadcast",
    "token_ring",
    "total_order",
    "transitive_closure",
    "two_pc",
    "voting",
    "word_count",
];
const MUTANTS: usize = 100;
/// The slow tier checks this many of the first mutants, and the tier for releases checks all.
const ROUTINE: usize = MUTANTS / 10;
/// The mutants that `verify` does not refute. A change of the golden plans draws other mutants, and then changes this list.
const SURVIVORS: [(&str, &str); 6] = [
    ("gossip_membership", "` > ` becomes ` <= ` in line 66"),
    ("gossip_membership", "double `demux` in line 112"),
    ("multipaxos", "` + 1` becomes ` + 2` in line 148"),
    ("multipaxos", "double `demux` in line 367"),
    ("reliable_broadcast", "another key for `demux` in line 31"),
    ("two_pc", "lower `quorum` in line 90"),
];
const _: () = assert!(10 * SURVIVORS.len() <= MUTANTS, "`verify` must refute nine in ten mutants");
/// The edits of functions and closures.
const EDITS: [[&str; 2]; 8] = [
    [" += 1", " += 2"],
    [" + 1", " + 2"],
    [" == ", " != "],
    [" < ", " >= "],
    [" > ", " <= "],
    [" >= ", " < "],
    [".is_some()", ".is_none()"],
    [".wrapping_add(", ".wrapping_sub("],
];

struct Mutant {
    example: &'static str,
    what: String,
    text: String,
}

fn closure(text: &str) -> Closure {
    Closure::from_canonical(text, Span::NONE)
}

/// Returns whether the elements of a stream reach a `wanted` operator without passing one that `stops` them.
fn reaches(plan: &Program, id: OperatorId, wanted: fn(&Op) -> bool, stops: fn(&Op) -> bool) -> bool {
    let readers = plan.consumers();
    let (mut seen, mut open) = (BTreeSet::new(), readers[id.index()].clone());
    while let Some(id) = open.pop() {
        if !stops(&plan.operator(id).op) && seen.insert(id) {
            open.extend(&readers[id.index()]);
        }
    }
    seen.into_iter().any(|id| wanted(&plan.operator(id).op))
}

/// Returns the plan in which the readers of a stream get it through `op`.
fn followed_by(plan: &Program, id: OperatorId, op: Op) -> String {
    let (mut plan, added) = (plan.clone(), OperatorId::new(plan.operators.len()));
    plan.operators
        .iter_mut()
        .flat_map(|it| &mut it.inputs)
        .filter(|input| **input == id)
        .for_each(|input| *input = added);
    plan.operators.push(Operator { name: Some("mutated".into()), ..Operator::new(op, vec![id]) });
    suki_ir::canonicalize(plan).to_string()
}

/// Adds the mutants of one plan to the lists for keys, dropped streams, doubled streams, quorums and edits.
///
/// Two kinds are equivalent by construction, and are not generated: another key for stateless work, and copies that are always removed.
fn mutate(example: &'static str, kinds: &mut [Vec<Mutant>; 5]) {
    let text = std::fs::read_to_string(root().join(format!("tests/golden/{example}.plan.ir"))).expect("it is there");
    let plan = suki_ir::parse(&text).0;
    let line = |offset: usize| text[..offset].matches('\n').count() + 1;
    let mut add = |kind: usize, what: String, text: String| kinds[kind].push(Mutant { example, what, text });
    for (id, operator) in plan.operator_ids().zip(&plan.operators) {
        let place = format!("`{}` in line {}", operator.op.name(), line(operator.span.end as usize));
        let has_state = |op: &Op| matches!(op, Op::Scan { .. } | Op::Join { .. } | Op::Quorum { .. } | Op::Unique);
        let is_routed = operator.op.target().is_some_and(|to| plan.parts(to) > 1) && !operator.op.closures().is_empty();
        if is_routed && reaches(&plan, id, has_state, |op| op.target().is_some()) {
            let mut changed = plan.clone();
            *changed.operators[id.index()].op.closures_mut()[0] = closure("|x| (x.clone(), 1u8)");
            add(0, format!("another key for {place}"), changed.to_string());
        }
        if operator.name.is_some() && operator.op.kind() != Kind::Sink {
            add(1, format!("drop {place}"), followed_by(&plan, id, Op::Filter(closure("|_| false"))));
            let removes_copies = |op: &Op| {
                matches!(op, Op::Unique | Op::Quorum { .. } | Op::Merge)
                    || op.closures().iter().any(|it| it.has_attribute("idempotent"))
            };
            if reaches(&plan, id, |op| op.kind() == Kind::Sink, removes_copies) {
                add(2, format!("double {place}"), followed_by(&plan, id, Op::FlatMap(closure("|x| [x.clone(), x]"))));
            }
        }
        if let Op::Quorum { key, members, .. } = &operator.op {
            let (before, rest) = text.split_at(key.span().end as usize);
            add(
                3,
                format!("lower {place}"),
                format!("{before}, {}{}", members - 1, &rest[rest.find(')').expect("the call ends")..]),
            );
        }
    }
    let code = &text[..text.find("\nworkload {").expect("every example has a workload")];
    for [old, new] in EDITS {
        for (at, _) in code.match_indices(old) {
            let start = code[..at].rsplit('\n').next().unwrap_or_default();
            if !start.starts_with("cluster ") && !start.contains("//") {
                add(
                    4,
                    format!("`{old}` becomes `{new}` in line {}", line(at)),
                    format!("{}{new}{}", &text[..at], &text[at + old.len()..]),
                );
            }
        }
    }
}

/// Draws valid mutants from each kind in turn.
fn sample() -> impl Iterator<Item = Mutant> {
    let (mut kinds, mut random) = (Default::default(), Seeded::new(1));
    EXAMPLES.into_iter().for_each(|example| mutate(example, &mut kinds));
    let drawn = (0..kinds.len()).cycle().take(10 * MUTANTS).filter_map(move |kind| {
        let left: &mut Vec<Mutant> = &mut kinds[kind];
        (!left.is_empty()).then(|| left.swap_remove(random.choose(left.len())))
    });
    let mut valid = drawn.filter(|mutant| {
        let (plan, diagnostics) = suki_ir::parse(&mutant.text);
        !diagnostics.iter().chain(&suki_ir::check(&plan)).any(|it| it.is_error())
    });
    (0..MUTANTS).map(move |_| valid.next().expect("the plans have enough valid mutants"))
}

/// Returns a test for each mutant of the sample.
pub fn tests() -> impl Iterator<Item = Trial> {
    sample().enumerate().map(|(number, mutant)| {
        let module = format!("{}plans::{}", if number < ROUTINE { "" } else { "release::" }, mutant.example);
        crate::test(&module, &format!("{number} {}", mutant.what), move || check(&mutant))
    })
}

fn check(Mutant { example, what, text }: &Mutant) {
    // The mutants of one example share a file, so that each build compiles only the crates that differ.
    let file = format!("mutant-of-{example}.ir");
    let _lock = harness::lock(&Path::new(env!("CARGO_TARGET_TMPDIR")).join(&file).with_extension("lock"));
    let plan = scratch(&file, text).display().to_string();
    let args = ["verify", "--message-format=json", "--seeds=100", "--plan", &plan, &format!("examples/{example}.ir")];
    let run = run(command(&args).env("SUKI_CACHE", cache()));
    // A mutant without a report, such as one that does not compile, is not refuted.
    let report: Value = serde_json::from_str(&run.stdout).unwrap_or_default();
    let is_refuted = report["verdict"] == "failed" && run.code == 1;
    let summary = report["summary"].as_str().unwrap_or(&run.stderr);
    assert_eq!(is_refuted, !SURVIVORS.contains(&(example, what)), "{:?}: {summary}", (example, what));
}
