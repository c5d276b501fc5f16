//! Tests the fields that `suki_subset` lists for each case of a handler, and the code that it writes for the parts.
//!
//! Each expression of `grammar/handlers.txt` becomes one case of a handler, beside a plain change or a plain read of the same field.
//! rustc compiles every split that the planner allows, and its results must be those of the whole handler. Messages between the parts
//! arrive at once here; `verification/semantics/tests/generated/handlers.rs` delays them.

use crate::rustc;
use std::collections::BTreeSet;
use suki_ir::Op;
use suki_ir::handler_part::{HandlerPart, HandlerSplit, PartRole, SplitRule};
use suki_rewrites::analyses::handlers::movable;
use suki_subset::{SplitRates, Subset};

const EXPRESSIONS: &str = include_str!("grammar/handlers.txt");
/// The types, the functions that only a program in `.ir` shows to the analysis, and the code that no program shows.
const HARNESS: &str = include_str!("harness/handlers.rs");
/// The number of executed splits that each rule needs.
const SPLITS_MIN: usize = 8;

fn step(ask: &str, vote: &str) -> String {
    format!(
        "|s, event, out| match event {{
            Event::Ask(x) => {{ let slot = s.next; s.next += 1; out.push(Effect::Ask(slot)); out.push(Effect::Seen({{ {ask} }})); }}
            Event::Vote(x) => {{ let slot = x; out.push(Effect::Seen({{ {vote} }})); }}
        }}"
    )
}

/// Returns the statements that compare a handler with its split, if `rule` may move its votes.
fn comparison(items: &str, step: &str, rule: SplitRule) -> Option<String> {
    let (source, errors) = suki_ir::parse(&format!(
        r#"{items} process a; process b; external clients;
        let asks = clients.input::<u64>("in").send(a).map(|(_, x)| Event::Ask(x));
        let effects: Effect = asks.union(votes.map(|x| Event::Vote(x))).arrival_order().scan(|| State::default(), {step}).unordered();
        let votes: u64 = effects.filter_map(|it| match it {{ Effect::Ask(slot) => Some(slot), _ => None }}).send(b).send(a);
        clients.output("out", effects.map(|it| (ClientId::new(0), it)));"#
    ));
    assert_eq!(errors, [], "{step}");
    let (streams, subset) = (suki_ir::infer(&source).0, Subset::of(&source));
    let scan = source.operator_ids().find(|id| matches!(source.operator(*id).op, Op::Scan { .. }))?;
    let handler = subset.handler(&source, &streams, scan)?;
    movable(&handler, rule, 1)?;
    let split = HandlerSplit { rule, scan, moved: vec!["Event::Vote".into()], name: "my".into(), meaning: 0 };
    let (parts, _) = handler.split(&split, &SplitRates { stream: &|_| 1.0, case: &|_, _| 1.0 })?;
    let [front, back] = [PartRole::Front, PartRole::Back].map(|role| {
        let part = parts.operators.iter().find(|it| HandlerPart::of(&it.op).is_some_and(|part| part.role == role));
        part.expect("a split has both parts").op.closures()[1].text()
    });
    let messages = String::from_iter(parts.items[source.items.len()..].iter().map(|item| item.text.as_str()));
    let (input, result, on_ask, on_vote) = match rule {
        SplitRule::Independent => ("Event", "Effect", "front(event)", "back(event)"),
        SplitRule::Counter => {
            ("SplitMyInput", "Effect", "back(front(event).remove(0))", "back(SplitMyInput::Event(event))")
        }
        SplitRule::Copies => (
            "SplitMyInput",
            "Option<Effect>",
            "let SplitMyProgress::Handled(copy, results) = front(event).remove(0) else { panic!() };
             if let Some(copy) = copy { back(SplitMyInput::Copy(copy)); }
             results",
            "back(SplitMyInput::Event(event)).into_iter().flatten().collect()",
        ),
    };
    Some(format!(
        "{messages} let mut whole = scan::<Event, Effect>({step});
        let (mut front, mut back) = (scan::<Event, _>({front}), scan::<{input}, {result}>({back}));
        compare(&mut whole, &mut |event| if let Event::Ask(_) = event {{ {on_ask} }} else {{ {on_vote} }})"
    ))
}

#[test]
fn split_handlers_have_the_results_of_whole_ones() {
    let sections = Vec::from_iter(HARNESS.split("\n// ----"));
    let visible = [sections[0].to_string(), sections[..2].join("\n//")];
    let mut cases = BTreeSet::new();
    for group in EXPRESSIONS.split("\n\n").skip(1) {
        let all = Vec::from_iter(group.lines());
        for (ask, vote) in all.iter().flat_map(|it| [(all[0], *it), (*it, all[1])]) {
            let step = step(ask, vote);
            for (items, rule) in visible.iter().flat_map(|items| SplitRule::ALL.map(|rule| (items, rule))) {
                cases.extend(comparison(items, &step, rule).map(|code| (rule.name(), ask, vote, code)));
            }
            // A step that no rule splits must be valid Rust too.
            cases.insert(("no rule", ask, vote, format!("scan::<Event, Effect>({step}); Ok(())")));
        }
    }
    let modules = (0..).zip(&cases).map(|(number, (.., code))| {
        (number, format!("pub mod case{number} {{ use crate::*; pub fn run() -> Verdict {{ {code} }} }}\n"))
    });
    let differences = rustc::execute_after(HARNESS, modules.collect());
    let failures = String::from_iter((0..).zip(&cases).filter_map(|(number, (rule, ask, vote, _))| {
        Some(format!("{rule} for `{ask}` and `{vote}`: {}\n", differences.get(&number)?))
    }));
    assert!(failures.is_empty(), "{failures}");
    let counts = SplitRule::ALL.map(|rule| cases.iter().filter(|case| case.0 == rule.name()).count());
    println!("{} handlers, with {counts:?} splits by each rule", cases.len() - counts.iter().sum::<usize>());
    assert!(counts.iter().all(|count| *count >= SPLITS_MIN), "too few splits: {counts:?}");
}
