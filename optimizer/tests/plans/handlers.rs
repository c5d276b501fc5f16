//! The programs that result from splitting a handler. The conditions of the rules have `[[split]]` cases in `rewrites/cases/handlers.toml`.

use crate::support::plan::{named, planned};
use crate::support::read;
use suki_ir::Op;
use suki_ir::handler_part::{HandlerSplit, SplitRule, splits};
use suki_rewrites::analyses::handlers::SplitRates;
use suki_rewrites::analyses::lineage::Memo;

const LEADER: &str = include_str!("../cases/leader.ir");

#[track_caller]
fn leader(from: &str, to: &str) -> String {
    assert!(LEADER.contains(from), "{from}");
    LEADER.replace(from, to)
}

#[test]
fn a_reader_that_calls_a_function_gets_the_results_of_both_parts() {
    let unions = |dropped: &str| {
        let arm = format!("Some((client, slot)), Effect::Accept(slot, client) => {{ {dropped} None }}");
        let (source, streams) = read(&leader("Some((client, slot)), _ => None", &arm));
        let (rule, scan, memo) = (SplitRule::Independent, named(&source, "effects"), Memo::of(&source));
        let handler = memo.subset().handler(&source, &streams, scan).expect("it is a handler");
        let split = HandlerSplit { rule, scan, moved: vec!["Event::Vote".into()], name: "effects".into(), meaning: 0 };
        let (parts, _) =
            handler.split(&split, &SplitRates { stream: &|_| 1.0, case: &|_, _| 1.0 }).expect("it can be split");
        parts.operators.iter().filter(|it| it.op == Op::Union).count()
    };
    assert_eq!(unions("suki_runtime::poison::fail(client, slot);"), unions("") + 1);
}

#[test]
fn other_states_keep_their_names() {
    let counted =
        "accepts.unordered().arrival_order().scan(|| 0u64, |n, x, out| { *n += 1; out.push(x); }).unique().map(";
    let plan = planned(&leader("accepts.map(", counted), false).plan;
    let names = suki_ir::state::names(&plan, &[], str::to_string);
    assert!(
        ["effects_back", "votes_scan", "votes_unique"].iter().all(|name| names.iter().any(|it| it == name)),
        "{plan}"
    );
}

#[test]
fn handlers_that_a_migration_could_confuse_stay_whole() {
    let statements = LEADER[LEADER.find("let requests").expect("it is the first statement")..].to_string();
    let names = ["requests", "events", "effects", "accepts", "votes", "\"in", "\"out"];
    let twin = names.iter().fold(statements, |text, name| text.replace(name, &format!("{name}_2")));
    let count = |other: &str| splits(&planned(&format!("{LEADER}{other}"), false).plan).len();
    assert_eq!([count(&twin), count(&twin.replace("next += 1", "next += 2"))], [0, 2]);
}
