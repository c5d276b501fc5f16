//! Generated handlers, and every division of their cases by one rule.

use crate::observable::Observable;
use crate::place::Plans;
use crate::program::{LOCATIONS, read};
use crate::property::{Environment, for_all, setting};
use proptest::prelude::*;
use proptest::sample::select;
use suki_ir::handler_part::{HandlerPart, HandlerSplit, PartRole, SplitRule};
use suki_ir::{Fact, Op, Program};
use suki_meaning::{Bounds, Seeded, Value};
use suki_optimizer::certificate_as_written;
use suki_rewrites::analyses::handlers::{SplitRates, splits};
use suki_rewrites::analyses::lineage::Memo;

const CASES: [&str; 3] = ["Message::Ask", "Message::Set", "Message::Vote"];

/// The code of each case. A result `(0, n)` comes back as a vote.
const ASKS: &[&str] = &[
    "let slot = s.next; s.next += 1; s.open.insert(slot, x + 1); out.push((0, slot));",
    "s.next += 1; s.open.insert(s.next, x + 1); out.push((0, s.next));",
    "if s.ballot > 0 { return; } s.open.insert(s.next, 1); out.push((0, s.next)); s.next += 1;",
    "let slot = s.next; s.open.insert(slot, x + 1); out.push((0, slot)); if x > 0 { return; } s.next += 1;",
    "let slot = s.next; s.next += 1; s.open.insert(slot, x + 1); out.push((0, s.next));",
    "s.next += 1; out.push((0, s.next + s.ballot));",
    "s.ballot += 1; out.push((0, x));",
];
const SETS: &[&str] = &[
    "out.push((1, x));",
    "s.ballot = s.ballot * 2 + x + 1; out.push((1, s.ballot));",
    "s.ballot = x + 1; out.push((0, x));",
    "s.next = 0; out.push((1, s.sum));",
    "out.push((1, *s.open.entry(x).or_insert(0)));",
];
const VOTES: &[&str] = &[
    "*s.open.entry(x).or_insert(0) += 1; out.push((2, *s.open.entry(x).or_insert(0)));",
    "if let Some(old) = s.open.remove(&x) { out.push((2, old)); }",
    "*s.open.entry(x).or_insert(0) += s.ballot; out.push((2, *s.open.entry(x).or_insert(0)));",
    "s.sum = s.sum * 2 + x + s.ballot; out.push((2, s.sum));",
    "s.sum += 1; s.next += s.sum; out.push((2, s.next));",
];
const ECHOES: &[&str] = &["x.1", "x.1", "x.1", "x.1 / 2"];

fn program([ask, set, vote, echo]: [&str; 4]) -> Program {
    read(&format!(
        r#"{LOCATIONS}
        enum Message {{ Ask(u64), Set(u64), Vote(u64) }}
        struct State {{ next: u64, ballot: u64, sum: u64, open: std::collections::BTreeMap<u64, u64> }}
        let asked: Message = clients.input::<(u64, u64)>("in").send(a).map(|(_, x)| if x.0 > 0 {{ Message::Ask(x.1) }} else {{ Message::Set(x.1) }});
        let results: (u64, u64) = asked.union(votes.map(|x| Message::Vote(x))).arrival_order()
            .scan(|| State {{ next: 0, ballot: 0, sum: 0, open: std::collections::BTreeMap::new() }}, |s, message, out| match message {{
                Message::Ask(x) => {{ {ask} }} Message::Set(x) => {{ {set} }} Message::Vote(x) => {{ {vote} }} }})
            .unordered();
        let votes: u64 = results.filter(|x| x.0 == 0).send(b).map(|x| {echo}).send(a);
        clients.output("out", results.map(|x| (ClientId::new(0), x)));"#
    ))
}

/// Moves some cases without regard to the rule's condition. Returns the program, and whether the checker accepts it.
fn divided(source: &Program, rule: SplitRule, moved: &[&str]) -> Option<(Program, bool)> {
    let (streams, memo) = (suki_ir::infer(source).0, Memo::of(source));
    let scan = source.operator_ids().find(|id| source.operator(*id).op.name() == "scan")?;
    let handler = memo.subset().handler(source, &streams, scan).expect("the scan is a handler");
    let split = HandlerSplit {
        rule,
        scan,
        moved: moved.iter().map(ToString::to_string).collect(),
        name: "results".into(),
        meaning: 0,
    };
    let (mut program, _) = handler.split(&split, &SplitRates { stream: &|_| 1.0, case: &|_, _| 1.0 })?;
    // `Plans` may put the streams with a rate behind a barrier.
    program
        .operators
        .iter_mut()
        .for_each(|it| it.facts = Vec::from_iter((it.op == Op::Values).then_some(Fact::Rate(0.001))));
    let verdict =
        suki_verification::check(source, &program, &certificate_as_written(&program, &suki_ir::infer(&program).0));
    let is_offered = splits((source, &streams), (scan, &handler), &[0, 1, 2])
        .iter()
        .any(|it| it.rule == rule && it.moved == split.moved);
    assert!(
        verdict.is_ok() || !is_offered,
        "the checker rejects a split that the planner offers: {verdict:?}\n{source}"
    );
    Some((program, verdict.is_ok()))
}

/// Checks that all divisions which the checker accepts refine their programs, and that one against the condition does not.
pub fn check(name: &str) {
    let rule = SplitRule::ALL.into_iter().find(|rule| rule.name() == name).expect("the rule splits handlers");
    let strategy = ([ASKS, SETS, VOTES, ECHOES].map(select), Environment::any(), any::<u64>().no_shrink());
    let counts = for_all(name, setting("SUKI_PROGRAMS", 8), strategy, |(code, environment, seed), counts| {
        let source = program(code);
        let all = [&CASES[2..], &CASES[1..], &CASES[..1]].into_iter().filter_map(|moved| divided(&source, rule, moved));
        let accepted = Vec::from_iter(all.filter(|(_, is_accepted)| *is_accepted));
        prop_assume!(!accepted.is_empty(), "the rule does not fire");
        for (split, _) in &accepted {
            let (plans, mut random) = (Plans::of(split), Seeded::new(seed));
            (0..10)
                .filter_map(|_| plans.draw(&mut random))
                .take(2)
                .try_for_each(|plan| environment.check(&source, &plan, counts))?;
        }
        Ok(())
    });
    assert!(counts.plans > 0);
    println!("== {counts}\n");
    check_violation(rule);
}

fn check_violation(rule: SplitRule) {
    let source = program(match rule {
        // A vote reads the ballot that a request raises.
        SplitRule::Independent => [ASKS[6], SETS[0], VOTES[2], "x.1"],
        // The vote for slot 1 reaches slot 0.
        SplitRule::Counter => [ASKS[0], SETS[0], VOTES[0], "x.1 / 2"],
        // A vote changes the counter of the requests.
        SplitRule::Copies => [ASKS[5], SETS[0], VOTES[4], "x.1"],
    });
    let (wrong, is_accepted) = divided(&source, rule, &CASES[2..]).expect("it can be written");
    assert!(!is_accepted && is_refuted(&source, &wrong), "{wrong}");
}

fn is_refuted(source: &Program, split: &Program) -> bool {
    let ask = |n| (String::from("in"), Value::pair(Value::number(1), Value::number(n)));
    let bounds = Bounds { inputs: vec![vec![ask(1), ask(2)]], ..Bounds::default() };
    Observable::Traces.difference(source, split, &bounds).is_some()
}

#[test]
fn results_must_wait_for_the_copies_before_them() {
    let source = program([ASKS[6], SETS[0], VOTES[2], "x.1"]);
    let (mut split, is_accepted) = divided(&source, SplitRule::Copies, &CASES[2..]).expect("it can be written");
    assert!(is_accepted && !is_refuted(&source, &split));
    let hold =
        split.operators.iter_mut().find(|it| HandlerPart::of(&it.op).is_some_and(|part| part.role == PartRole::Hold));
    let Some(Op::Scan { step, .. }) = hold.map(|it| &mut it.op) else { panic!("the split has a hold") };
    *step = suki_ir::locks::closure(&step.text().replace("push_back((1,", "push_back((0,"));
    assert!(is_refuted(&source, &split));
    assert!(
        suki_verification::check(&source, &split, &certificate_as_written(&split, &suki_ir::infer(&split).0)).is_err()
    );
}
