//! Handlers that plans split, and the edits that must prevent a split.

use crate::sequences::planned;
use crate::support::plan::{gain, named};
use crate::support::read;
use suki_ir::handler_part::{HandlerSplit, SplitRule, splits};
use suki_ir::{Op, Program};
use suki_optimizer::certificate_as_written;
use suki_rewrites::analyses::handlers::{SplitRates, check_streams, movable};
use suki_rewrites::analyses::lineage::Memo;

/// `REQUEST` and `VOTE` stand for further statements of these cases.
const LEADER: &str = r#"
use std::collections::BTreeMap;
cluster leaders[2]; cluster acceptors[3]; external clients;
enum Event { Request(ClientId), Vote { slot: u64, client: ClientId }, Timeout }
enum Effect { Accept(u64, ClientId), Chosen(u64, ClientId) }
#[derive(Default)] struct Term { ballot: u64, history: Vec<u64> }
#[derive(Default)] struct Leader { next: u64, term: Term, votes: BTreeMap<u64, u32> }
impl Term { fn raise(&mut self) { self.ballot += 1; } fn current(&self) -> u64 { self.ballot } }
impl Leader {
    fn on_vote(&mut self, slot: u64, client: ClientId, out: &mut Vec<Effect>) {
        VOTE
        let count = self.votes.entry(slot).or_insert(0);
        *count += 1;
        if *count == 2 { out.push(Effect::Chosen(slot, client)); }
    }
}
let requests = clients.input::<(MemberId<leaders>, u64)>("in").demux(leaders).map(|(client, _)| Event::Request(client));
let events = requests.union(votes.map(|(_, (slot, client))| Event::Vote { slot, client })).union(leaders.interval(1s).map(|_| Event::Timeout));
#[rate(2.0)]
let effects: Effect = events.arrival_order().scan(|| Leader::default(), |leader, event, out| match event {
    Event::Request(client) => { let slot = leader.next; leader.next += 1; REQUEST out.push(Effect::Accept(slot, client)); }
    Event::Vote { slot, client } => leader.on_vote(slot, client, out),
    Event::Timeout => leader.term.raise(),
});
let accepts = effects.filter_map(|it| match it { Effect::Accept(slot, client) => Some((slot, client)), _ => None }).broadcast(acceptors);
let votes: (MemberId<acceptors>, (u64, ClientId)) = accepts.map(|(leader, accept)| (leader, accept)).demux(leaders);
clients.output("out", effects.filter_map(|it| match it { Effect::Chosen(slot, client) => Some((client, slot)), _ => None }).unordered());
"#;

/// Returns the program that needs `rule`, with some replacements.
#[track_caller]
fn leader(rule: SplitRule, edits: &[(&str, &str)]) -> String {
    let edited = edits.iter().fold(LEADER.to_string(), |text, (from, to)| {
        assert!(text.contains(from), "{from}");
        text.replace(from, to)
    });
    let (request, vote) = match rule {
        SplitRule::Independent => ("", ""),
        SplitRule::Counter => ("leader.votes.insert(slot, 0);", ""),
        SplitRule::Copies => ("if leader.term.ballot > 9 { return; }", "if self.term.current() > slot { return; }"),
    };
    edited.replace("REQUEST", request).replace("VOTE", vote)
}

/// Returns whether the planner lets `rule` move just the votes, and the program in which they are moved regardless.
fn with_votes_moved(source: &Program, rule: SplitRule) -> (bool, Option<Program>) {
    let (streams, memo) = (suki_ir::infer(source).0, Memo::of(source));
    let scan = named(source, "effects");
    let Some(handler) = memo.subset().handler(source, &streams, scan) else { return (false, None) };
    let split = HandlerSplit { rule, scan, moved: vec!["Event::Vote".into()], name: "effects".into(), meaning: 0 };
    let is_offered = check_streams(source, &streams, scan).is_ok() && movable(&handler, rule, 1) == Some([1].into());
    (is_offered, handler.split(&split, &SplitRates { stream: &|_| 1.0, case: &|_, _| 1.0 }).map(|(parts, _)| parts))
}

/// Returns whether the planner and the checker allow `rule` to move just the votes.
fn allows(rule: SplitRule, text: &str) -> [bool; 2] {
    let source = read(text).0;
    let (is_offered, plan) = with_votes_moved(&source, rule);
    let is_accepted = plan.is_some_and(|plan| {
        suki_verification::check(&source, &plan, &certificate_as_written(&plan, &suki_ir::infer(&plan).0)).is_ok()
    });
    [is_offered, is_accepted]
}

#[track_caller]
fn check_prevented(rule: SplitRule, all: &[&[(&str, &str)]]) {
    assert_eq!(allows(rule, &leader(rule, &[])), [true; 2]);
    all.iter().for_each(|edits| assert_eq!(allows(rule, &leader(rule, edits)), [false; 2], "{edits:?}"));
}

#[test]
fn each_rule_lets_partitions_count_the_votes() {
    for rule in SplitRule::ALL {
        let outcome = planned(&leader(rule, &[]), false);
        assert_eq!(Vec::from_iter(splits(&outcome.plan).iter().map(|it| it.rule)), [rule], "{}", outcome.plan);
        assert!(outcome.rules.iter().any(|it| it.name == rule.name()) && gain(&outcome) > 2.0, "{}x", gain(&outcome));
    }
}

#[test]
fn a_program_in_rust_gets_only_the_split_that_keeps_its_closures() {
    let is_used = |rule| splits(&planned(&leader(rule, &[]), true).plan).iter().any(|split| split.rule == rule);
    assert_eq!(SplitRule::ALL.map(is_used), [true, false, false]);
}

#[test]
fn every_use_of_a_changed_field_ties_two_cases() {
    let uses = [
        "if self.next == 0 { return; }",
        "let Leader { next, .. } = self; *next = 0;",
        "let whole = &*self; let _copy = whole.clone();",
        "let check = || self.next > 0; assert!(check());",
        r#"let next = &self.next; println!("{next}");"#,
        "match self.next { 0 => return, _ => {} }",
        "for _ in 0..1 { if slot > 0 { continue; } self.term.raise(); }",
        "'checked: { if true { break 'checked; } return; } self.next = 0;",
    ];
    let edits = uses.map(|code| [("VOTE", code)]);
    check_prevented(SplitRule::Independent, &edits.each_ref().map(|it| &it[..]));
}

#[test]
fn an_unused_index_reads_its_list() {
    let edits = [("REQUEST", "leader.term.history.push(slot);"), ("VOTE", "let _first = &self.term.history[0];")];
    check_prevented(SplitRule::Independent, &[&edits]);
}

/// A program in Rust shows no methods, and its `get` may change the receiver.
#[test]
fn an_unseen_method_changes_its_receiver_whatever_its_name() {
    check_prevented(SplitRule::Copies, &[&[("VOTE", "self.term.get(slot);")], &[("VOTE", "self.term.index();")]]);
}

#[test]
fn a_field_that_can_grow_is_not_copied() {
    let edits = [
        ("self.ballot += 1;", "self.ballot += 1; self.history.clear();"),
        ("VOTE", "if self.term.history.is_empty() { return; }"),
        ("Vec<u64>", "BTreeMap<MemberId<acceptors>, u64>"),
    ];
    check_prevented(SplitRule::Copies, &[&edits[..2]]);
    assert_eq!(allows(SplitRule::Copies, &leader(SplitRule::Copies, &edits)), [true; 2]);
}

#[test]
fn a_channel_may_change_the_variant_in_a_skipped_field() {
    let edits = [
        ("Timeout }", "Timeout(Origin) } #[derive(Default)] enum Origin { Local, #[default] Remote } process clock;"),
        (
            "leaders.interval(1s).map(|_| Event::Timeout)",
            "clock.interval(1s).map(|_| Event::Timeout(Origin::Local)).broadcast(leaders)",
        ),
        ("Event::Timeout =>", "Event::Timeout(Origin::Local) => {} Event::Timeout(Origin::Remote) =>"),
        ("VOTE", "if self.term.ballot > slot { return; }"),
        ("Timeout(Origin)", "Timeout(#[serde(skip)] Origin)"),
    ];
    assert_eq!(allows(SplitRule::Independent, &leader(SplitRule::Independent, &edits[..4])), [true; 2]);
    // A program in Rust shows only that the type has another encoding.
    let marked = [&edits[..4], &[("process clock;", "impl Serialize for Origin {} process clock;")]].concat();
    check_prevented(SplitRule::Independent, &[&edits, &marked]);
}

#[test]
fn each_operand_needs_a_type_of_its_own() {
    let edits = [
        ("| Event::Request(client));", "| (1u8, Event::Request(client)));"),
        ("|_| Event::Timeout", "|_| (0u8, Event::Timeout)"),
        ("| Event::Vote { slot, client }", "| (200u8, Event::Vote { slot, client })"),
        ("|leader, event, out|", "|leader, (_weight, event), out|"),
        ("200u8", "200"),
    ];
    assert_eq!(allows(SplitRule::Independent, &leader(SplitRule::Independent, &edits[..4])), [true; 2]);
    check_prevented(SplitRule::Independent, &[&edits, &[("Event { Request(ClientId)", "Event<T> { Request(T)")]]);
}

#[test]
fn a_reader_that_calls_a_function_gets_the_results_of_both_parts() {
    let unions = |dropped: &str| {
        let arm = format!("Some((client, slot)), Effect::Accept(slot, client) => {{ {dropped} None }}");
        let source = read(&leader(SplitRule::Independent, &[("Some((client, slot)), _ => None", &arm)])).0;
        let parts = with_votes_moved(&source, SplitRule::Independent).1.expect("it can be split");
        parts.operators.iter().filter(|it| it.op == Op::Union).count()
    };
    assert_eq!(unions("suki_runtime::poison::fail(client, slot);"), unions("") + 1);
}

#[test]
fn a_copy_is_only_read() {
    let changes = [
        "self.term.raise();",
        "let ref mut ballot = self.term.ballot; *ballot = 0;",
        "(self.term.ballot, _) = (1, 2);",
        "self.term.ballot.clone_from(&slot);",
        "std::mem::take(&mut self.term);",
        "let Term { ballot, .. } = &mut self.term; *ballot.max(&mut 0) = 1;",
    ];
    let edits = changes.map(|code| [("VOTE", code)]);
    check_prevented(SplitRule::Copies, &edits.each_ref().map(|it| &it[..]));
}

#[test]
fn no_event_may_reach_an_entry_in_flight() {
    check_prevented(
        SplitRule::Counter,
        &[
            &[("VOTE", "self.votes.remove(&(slot / 2));")],
            &[("VOTE", "self.votes.retain(|other, _| *other >= slot);")],
            &[("| (leader, accept))", "| (leader, (accept.0 + 1, accept.1)))")],
            &[("| (leader, accept))", "| (MemberId::new(leader.index() ^ 1), accept))")],
            &[("| (leader, accept)).demux", "| accept).broadcast")],
            &[("leader.term.raise()", "leader.next = 0")],
            &[
                ("=> { let slot", "=> match (0, 0) { (_n, _) | (_, _n) if { let slot"),
                ("Accept(slot, client)); }", "Accept(slot, client)); false } => {} _ => {} },"),
            ],
            &[("leader.term.raise()", "out.push(Effect::Accept(leader.next, ClientId::new(0)))")],
            &[("leader.next += 1;", "if slot < 9 { leader.next += 1; }")],
            &[("leader.next += 1; REQUEST", "REQUEST if slot > 9 { return; } leader.next += 1;")],
            &[("Effect::Accept(slot, client)); }", "Effect::Accept(leader.next, client)); }")],
            &[("REQUEST", "if leader.votes.insert(slot, 0).is_some() { return; }")],
        ],
    );
}

#[test]
fn orders_siblings_and_stored_forms_prevent_a_split() {
    check_prevented(
        SplitRule::Independent,
        &[
            &[("requests.union(", "requests.flat_map(|it| [it.clone(), it]).union(")],
            &[("requests.union(", "requests.union(requests).union(")],
            &[("requests.union(", "requests.arrival_order().ordered_by(|_| ()).union(")],
            &[("leaders.interval(1s)", "leaders.source_iter(|| [0u8]).unordered()")],
            &[("accepts.map(", "accepts.arrival_order().map(")],
            &[("}).unordered());", "}));")],
            &[("next: u64,", r#"#[serde(rename = "n")] next: u64,"#)],
            &[("history: Vec<u64>", "ids: UniqueIds")],
        ],
    );
}

/// Returns the program in which the slots of all results also go to `log`, where `reader` gets them as `slots`.
fn with_log(rule: SplitRule, reader: &str) -> String {
    let slots = "effects.map(|it| match it { Effect::Accept(slot, _) => slot, Effect::Chosen(slot, _) => slot })";
    let kept = r#"clients.output("kept", kept.map(|slot| (ClientId::new(0), slot)));"#;
    format!(
        "{} process log; let slots = {slots}.send(log).map(|(_, slot)| slot); let kept = {reader}; {kept}",
        leader(rule, &[])
    )
}

#[test]
fn a_watermark_observes_the_order_of_a_member() {
    for rule in SplitRule::ALL {
        for (data, is_allowed) in
            [("slots", false), ("slots.union(slots.map(|n| n + 1))", false), ("slots.unordered()", true)]
        {
            let text = with_log(rule, &format!("{data}.unique().until(slots, |slot| *slot)"));
            assert_eq!(allows(rule, &text), [is_allowed; 2], "{rule:?}: {data}");
        }
    }
}

/// Each of these watermarks lies on a cycle with the handler, whose order the author has given up.
#[test]
fn a_watermark_of_unordered_results_prevents_a_split_only_if_it_stays_in_step_with_them() {
    let chosen = "results.filter_map(|it| match it { Effect::Chosen(slot, _) => Some(slot), _ => None })";
    let slots = "results.filter_map(|it| match it { Effect::Accept(slot, _) => Some(slot), _ => None })";
    let (local, sent) = (chosen.to_string(), format!("{chosen}.broadcast(leaders).map(|(_, slot)| slot)"));
    let cases = [(slots, &local, false), (slots, &sent, true), ("votes.map(|(_, (slot, _))| slot)", &local, true)];
    for (data, marks, is_allowed) in cases {
        let edits = [
            ("let accepts = effects.", "let results = effects.unordered(); let accepts = results."),
            ("\"out\", effects.", "\"out\", results."),
        ];
        let kept = format!("{data}.unique().until({marks}, |slot| *slot).map(|slot| (ClientId::new(0), slot))");
        let text = format!(r#"{} clients.output("kept", {kept});"#, leader(SplitRule::Counter, &edits));
        assert_eq!(allows(SplitRule::Counter, &text), [is_allowed; 2], "{kept}");
    }
}

/// The analyses of order would allow each of these splits.
#[test]
fn the_rules_match_no_further_operators() {
    check_prevented(
        SplitRule::Independent,
        &[
            &[("requests.union(", "requests.inspect(|_| String::new()).union(")],
            &[("requests.union(", "requests.flat_map(|it| Some(it)).union(")],
            &[("accepts.map(", "accepts.inspect(|_| String::new()).map(")],
            &[("accepts.map(", "accepts.key_by(|_| 0u8).values().map(")],
        ],
    );
}

#[test]
fn other_spellings_keep_the_counter_apart() {
    let edits: [&[(&str, &str)]; 5] = [
        &[("VOTE", "if self.votes[&slot] > 9 { return; }")],
        &[("out.push(Effect::Accept(slot, client))", "out.extend([Effect::Accept(slot, client)])")],
        &[("out.push(Effect::Accept(slot, client))", "out.extend((slot < 9).then_some(Effect::Accept(slot, client)))")],
        &[("broadcast(acceptors)", "broadcast(leaders)"), ("MemberId<acceptors>", "MemberId<leaders>")],
        &[(
            ".map(|(client, _)|",
            ".arrival_order().ordered_by(|_| ()).key_by(|_| 0u8).values().broadcast(leaders).map(|(_, (client, _))|",
        )],
    ];
    for edits in edits {
        assert_eq!(allows(SplitRule::Counter, &leader(SplitRule::Counter, edits)), [true; 2], "{edits:?}");
    }
}

#[test]
fn other_states_keep_their_names() {
    let counted =
        "accepts.unordered().arrival_order().scan(|| 0u64, |n, x, out| { *n += 1; out.push(x); }).unique().map(";
    let plan = planned(&leader(SplitRule::Independent, &[("accepts.map(", counted)]), false).plan;
    let names = suki_ir::state::names(&plan, &[], str::to_string);
    assert!(
        ["effects_back", "votes_scan", "votes_unique"].iter().all(|name| names.iter().any(|it| it == name)),
        "{plan}"
    );
}

#[test]
fn a_durable_plan_waits_for_no_copies() {
    let program = read(&leader(SplitRule::Copies, &[])).0;
    let has_copies = |target| {
        let outcome = suki_optimizer::optimize(&program, &Default::default(), &target, &Default::default());
        splits(&outcome.expect("it has a plan").plan).iter().any(|split| split.rule == SplitRule::Copies)
    };
    let target = crate::support::target("emulated-cluster");
    assert_eq!([target.clone(), target.durable()].map(has_copies), [true, false]);
}

#[test]
fn handlers_that_a_migration_could_confuse_stay_whole() {
    let one = leader(SplitRule::Independent, &[]);
    let statements = one[one.find("let requests").expect("it is the first statement")..].to_string();
    let names = ["requests", "events", "effects", "accepts", "votes", "\"in", "\"out"];
    let twin = names.iter().fold(statements, |text, name| text.replace(name, &format!("{name}_2")));
    let count = |other: &str| splits(&planned(&format!("{one}{other}"), false).plan).len();
    assert_eq!([count(&twin), count(&twin.replace("next += 1", "next += 2"))], [0, 2]);
}
