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
use suki_rewrites::analyses::handlers::{SplitRates, check_streams, keeps_watermarks, splits};
use suki_rewrites::analyses::lineage::Memo;

const CASES: [&str; 3] = ["Message::Ask", "Message::Set", "Message::Vote"];

/// The code of each case. A `Slot` comes back as a vote.
const ASKS: &[&str] = &[
    "let slot = s.next; s.next += 1; s.open.insert(slot, x + 1); out.push(Effect::Slot(slot));",
    "s.next += 1; s.open.insert(s.next, x + 1); out.push(Effect::Slot(s.next));",
    "if s.ballot > 0 { return; } s.open.insert(s.next, 1); out.push(Effect::Slot(s.next)); s.next += 1;",
    "let slot = s.next; s.open.insert(slot, x + 1); out.push(Effect::Slot(slot)); if x > 0 { return; } s.next += 1;",
    "let slot = s.next; s.next += 1; s.open.insert(slot, x + 1); out.push(Effect::Slot(s.next));",
    "s.next += 1; out.push(Effect::Slot(s.next + s.ballot));",
    "s.ballot += 1; out.push(Effect::Slot(x));",
];
const SETS: &[&str] = &[
    "out.push(Effect::Done(x));",
    "s.ballot = s.ballot * 2 + x + 1; out.push(Effect::Done(s.ballot));",
    "s.ballot = x + 1; out.push(Effect::Slot(x));",
    "s.next = 0; out.push(Effect::Done(s.sum));",
    "out.push(Effect::Done(*s.open.entry(x).or_insert(0)));",
];
const VOTES: &[&str] = &[
    "*s.open.entry(x).or_insert(0) += 1; out.push(Effect::Count(*s.open.entry(x).or_insert(0)));",
    "if let Some(old) = s.open.remove(&x) { out.push(Effect::Count(old)); }",
    "*s.open.entry(x).or_insert(0) += s.ballot; out.push(Effect::Count(*s.open.entry(x).or_insert(0)));",
    "s.sum = s.sum * 2 + x + s.ballot; out.push(Effect::Count(s.sum));",
    "s.sum += 1; s.next += s.sum; out.push(Effect::Count(s.next));",
];
const ECHOES: &[&str] = &["x.1", "x.1", "x.1", "x.1 / 2"];

/// The location of a handler, and whether `.unordered()` follows it.
#[derive(Clone, Copy, Debug)]
enum Site {
    Process,
    UnorderedProcess,
    Member,
    UnorderedMember,
}

const SITES: &[Site] = &[Site::UnorderedProcess, Site::UnorderedMember, Site::Member, Site::Process];

/// Further readers of the results. `SEND` stands for a channel to `b`, and `MARK` makes a watermark of the result of a vote.
const READERS: &[&str] = &[
    "",
    "let kept = results.SEND.unique();",
    "let kept = results.SEND.arrival_order().enumerate().map(|x| (x.0, x.1.0));",
    "let sent = results.SEND; let kept = sent.unique().until(sent.MARK, |x| x.1);",
    "let sent = results.SEND; let kept = sent.filter(|x| x.0 == 0).union(sent.filter(|x| x.0 == 1)).unique().until(sent.MARK, |x| x.1);",
    "let sent = results.SEND; let kept = sent.unique().map(|x| (x.1, x.0)).unique().until(sent.MARK, |x| x.0);",
    "let sent = results.SEND.send(a); let kept = sent.unique().until(sent.MARK, |x| x.1);",
    "let sent = results.SEND; let kept = sent.unordered().unique().until(sent.MARK, |x| x.1);",
    "let sent = results.SEND.union(b.source_iter(|| [(1u64, 0u64)])); let kept = sent.unique().until(sent.MARK, |x| x.1);",
    "let kept = results.SEND.unique().until(results.MARK.SEND, |x| x.1);",
    "let kept = results.unique().until(results.MARK, |x| x.1);",
];

fn program(code: [&str; 4]) -> Program {
    program_at(code, Site::UnorderedProcess, "")
}

fn program_at([ask, set, vote, echo]: [&str; 4], site: Site, reader: &str) -> Program {
    let (enter, send, votes) = match site {
        Site::Process | Site::UnorderedProcess => ("", "send(b)", format!("map(|x| {echo}).send(a)")),
        Site::Member | Site::UnorderedMember => (
            ".map(|x| (MemberId::<m>::new(0), x)).demux(m)",
            "send(b).map(|x| x.1)",
            format!("map(|(member, x)| (member, {echo})).demux(m)"),
        ),
    };
    let order = if matches!(site, Site::Process | Site::Member) { "" } else { ".unordered()" };
    let reader = reader.replace("SEND", send).replace("MARK", "filter(|x| x.0 == 2).map(|_| 9u64)");
    let kept = if reader.is_empty() { "" } else { r#"clients.output("kept", kept.map(|x| (ClientId::new(0), x)));"# };
    let end = if order.is_empty() { ".unordered()" } else { "" };
    read(&format!(
        r#"{LOCATIONS}
        enum Message {{ Ask(u64), Set(u64), Vote(u64) }}
        enum Effect {{ Slot(u64), Done(u64), Count(u64) }}
        struct State {{ next: u64, ballot: u64, sum: u64, open: std::collections::BTreeMap<u64, u64> }}
        let asked: Message = clients.input::<(u64, u64)>("in").send(a){enter}.map(|(_, x)| if x.0 > 0 {{ Message::Ask(x.1) }} else {{ Message::Set(x.1) }});
        let effects: Effect = asked.union(votes.map(|x| Message::Vote(x))).arrival_order()
            .scan(|| State {{ next: 0, ballot: 0, sum: 0, open: std::collections::BTreeMap::new() }}, |s, message, out| match message {{
                Message::Ask(x) => {{ {ask} }} Message::Set(x) => {{ {set} }} Message::Vote(x) => {{ {vote} }} }}){order};
        let results: (u64, u64) = effects.map(|x| match x {{ Effect::Slot(n) => (0, n), Effect::Done(n) => (1, n), Effect::Count(n) => (2, n) }});
        let votes: u64 = effects.filter_map(|x| match x {{ Effect::Slot(n) => Some((0u64, n)), _ => None }}).send(b).{votes};
        {reader} {kept}
        clients.output("out", results{end}.map(|x| (ClientId::new(0), x)));"#
    ))
}

/// Moves some cases without regard to the rule's condition. Returns the program, and whether the checker accepts it.
fn divided(source: &Program, rule: SplitRule, moved: &[&str]) -> Option<(Program, bool)> {
    let (streams, memo) = (suki_ir::infer(source).0, Memo::of(source));
    let is_handler = |op: &Op| op.name() == "scan" && !suki_ir::is_enumerate(op);
    let scan = source.operator_ids().find(|id| is_handler(&source.operator(*id).op))?;
    let handler = memo.subset().handler(source, &streams, scan).expect("the scan is a handler");
    let split = HandlerSplit {
        rule,
        scan,
        moved: moved.iter().map(ToString::to_string).collect(),
        name: "effects".into(),
        meaning: 0,
    };
    let (mut program, replaced) = handler.split(&split, &SplitRates { stream: &|_| 1.0, case: &|_, _| 1.0 })?;
    // `Plans` may put the streams with a rate behind a barrier.
    program
        .operators
        .iter_mut()
        .for_each(|it| it.facts = Vec::from_iter((it.op == Op::Values).then_some(Fact::Rate(0.001))));
    let parts = suki_ir::infer(&program).0;
    let verdict = crate::checker::check(source, &program, &certificate_as_written(&program, &parts));
    let is_offered = check_streams(source, &streams, scan).is_ok()
        && keeps_watermarks((source, &streams), (&program, &parts), &replaced)
        && splits((source, &streams), (scan, &handler), &Vec::from_iter(handler.possible_cases()))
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
    // No handler of the last site is ever split.
    let shape = (select(&SITES[..3]), select(READERS));
    let strategy = ([ASKS, SETS, VOTES, ECHOES].map(select), shape, Environment::any(), any::<u64>().no_shrink());
    let counts = for_all(name, setting("SUKI_PROGRAMS", 8), strategy, |(code, shape, environment, seed), counts| {
        let source = program_at(code, shape.0, shape.1);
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
    crate::note(counts);
    check_violation(rule);
    check_readers(rule);
}

/// Tries one handler at every site with every reader. Each split that the checker accepts must refine its program.
fn check_readers(rule: SplitRule) {
    let code = match rule {
        SplitRule::Independent => [ASKS[5], SETS[0], VOTES[0], "x.1"],
        SplitRule::Counter => [ASKS[0], SETS[0], VOTES[0], "x.1"],
        SplitRule::Copies => [ASKS[6], SETS[0], VOTES[2], "x.1"],
    };
    let bounds = Bounds { inputs: vec![vec![ask(1)]], ..Bounds::default() };
    let accepted = |site: &Site| {
        let is_accepted = |at: &usize| {
            let source = program_at(code, *site, READERS[*at]);
            let Some((split, true)) = divided(&source, rule, &CASES[2..]) else { return false };
            let difference = Observable::Traces.difference(&source, &split, &bounds);
            assert!(difference.is_none(), "{}\n{source}", difference.unwrap_or_default());
            true
        };
        Vec::from_iter((0..READERS.len()).filter(is_accepted))
    };
    let all = Vec::from_iter(0..READERS.len() - 1);
    assert_eq!(Vec::from_iter(SITES.iter().map(accepted)), [all.clone(), all, vec![0, 1, 7, 8, 9], vec![]]);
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

fn ask(number: u64) -> (String, Value) {
    (String::from("in"), Value::pair(Value::number(1), Value::number(number)))
}

fn is_refuted(source: &Program, split: &Program) -> bool {
    let bounds = Bounds { inputs: vec![vec![ask(1), ask(2)]], ..Bounds::default() };
    Observable::Traces.difference(source, split, &bounds).is_some()
}

pub fn results_must_wait_for_the_copies_before_them() {
    let source = program([ASKS[6], SETS[0], VOTES[2], "x.1"]);
    let (mut split, is_accepted) = divided(&source, SplitRule::Copies, &CASES[2..]).expect("it can be written");
    assert!(is_accepted && !is_refuted(&source, &split));
    let hold =
        split.operators.iter_mut().find(|it| HandlerPart::of(&it.op).is_some_and(|part| part.role == PartRole::Hold));
    let Some(Op::Scan { step, .. }) = hold.map(|it| &mut it.op) else { panic!("the split has a hold") };
    *step = suki_ir::locks::closure(&step.text().replace("push_back((1,", "push_back((0,"));
    assert!(is_refuted(&source, &split));
    assert!(
        crate::checker::check(&source, &split, &certificate_as_written(&split, &suki_ir::infer(&split).0)).is_err()
    );
}

/// A client closes an entry after it has seen it. The data and the watermark come from one stream, but from different parts.
pub fn a_watermark_must_not_lose_the_stream_that_it_shares_with_its_data() {
    let source = read(&format!(
        r#"{LOCATIONS}
        enum Message {{ Ask(u64), Set(u64) }}
        enum Effect {{ Entry(u64), Mark(u64) }}
        struct State {{ next: u64, sum: u64 }}
        let asked: Message = clients.input::<(u64, u64)>("in").send(a).map(|(_, x)| Message::Ask(x.1));
        let closed: Message = clients.input::<u64>("close").send(a).map(|(_, x)| Message::Set(x));
        let effects: Effect = asked.union(closed).arrival_order()
            .scan(|| State {{ next: 0, sum: 0 }}, |s, message, out| match message {{
                Message::Ask(x) => {{ s.next += x; out.push(Effect::Entry(s.next)); }}
                Message::Set(x) => {{ s.sum += x; out.push(Effect::Mark(s.sum)); }} }})
            .unordered();
        let entries = effects.filter_map(|x| match x {{ Effect::Entry(n) => Some(n), _ => None }});
        let marks = effects.filter_map(|x| match x {{ Effect::Mark(n) => Some(n), _ => None }});
        clients.output("seen", entries.map(|x| (ClientId::new(0), x)));
        clients.output("kept", entries.unique().until(marks, |x| *x).map(|x| (ClientId::new(0), x)));"#
    ));
    let (split, is_accepted) = divided(&source, SplitRule::Independent, &CASES[1..2]).expect("it can be written");
    let bounds = Bounds { inputs: vec![vec![ask(1), (String::from("close"), Value::number(9))]], ..Bounds::default() };
    assert!(Observable::Traces.difference(&source, &split, &bounds).is_some(), "{split}");
    assert!(!is_accepted, "{split}");
}
