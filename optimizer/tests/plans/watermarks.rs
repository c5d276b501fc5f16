//! A watermark that is its operator's own unordered output: the warning, the plan, and the hints that avoid it.

use crate::support::plan::{checked, named, runs_at};
use suki_ir::{Code, Diagnostic};

/// Returns a program whose majority quorum is defined by `chosen`.
fn program(chosen: &str) -> String {
    format!(
        r#"process leader; cluster acceptors[3]; external clients; tick _t at leader;
        #[derive(Default)] struct Latest {{ slot: Option<u64> }}
        let numbered = clients.input::<u64>("requests").send(leader).arrival_order().enumerate();
        let _accepts = numbered.map(|(slot, _)| slot).broadcast(acceptors);
        let votes = _accepts.send(leader);
        {chosen}
        clients.output("replies", chosen.map(|slot| (ClientId::new(0), slot)));"#
    )
}

fn with_watermark(watermark: &str) -> String {
    program(&format!(
        "let chosen: u64 = votes.quorum(#[cost_ns(20_000)] |slot| *slot, 2).until(done, |slot| *slot);
        #[rate(0.01)] let done: u64 = {watermark};"
    ))
}

fn diagnostics(text: &str) -> Vec<Diagnostic> {
    let (program, errors) = suki_ir::parse(text);
    assert_eq!(errors, [], "{text}");
    suki_ir::check(&program)
}

fn is_reported(text: &str) -> bool {
    diagnostics(text).iter().any(|it| it.code == Code::Unbounded && it.message.contains("its own unordered output"))
}

/// Returns the number of partitions that compute the stream `name` in the plan of a program.
fn partitions(text: &str, name: &str) -> u32 {
    let outcome = checked(text, 12);
    outcome.plan.parts(runs_at(&outcome.plan, &outcome.streams, named(&outcome.plan, name)))
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Verdict {
    /// The quorum gets the warning, and no partitions.
    Wrong,
    /// The quorum gets neither.
    Unknown,
    /// The quorum gets partitions, and no warning.
    Safe,
}

#[track_caller]
fn check(watermark: &str, expected: Verdict) {
    let text = with_watermark(watermark);
    let found = (is_reported(&text), partitions(&text, "chosen") > 1);
    assert_eq!(found, (expected == Verdict::Wrong, expected == Verdict::Safe), "{watermark}: {expected:?}");
}

#[test]
fn positions_of_unordered_results_are_reported_and_not_partitioned() {
    let watermarks = [
        "chosen.send(leader)",
        "chosen.map(|slot| slot + 1).unique().send(leader)",
        "chosen.arrival_order().send(leader)",
        "chosen.broadcast(acceptors).send(leader).map(|(_, slot)| slot)",
        "chosen.max().snapshot(_t).all_ticks().send(leader)",
        "chosen.in_order(|slot| *slot).union(chosen).send(leader)",
    ];
    watermarks.iter().for_each(|watermark| check(watermark, Verdict::Wrong));
}

#[test]
fn no_state_but_that_of_in_order_allows_partitions() {
    let maximum = "|most, slot, out| { if slot > *most { *most = slot; out.push(slot); } }";
    let simple = ["0", "{ 0 }", "u64::MIN", "u64::default()"].map(|init| format!("|| {init}, {maximum}"));
    let others = [
        "|| (0, 0), |s, slot, out| { s.1 += 1; if slot > s.0 { s.0 = slot; out.push(slot); } }",
        "|| Latest::default(), |last, slot, out| { last.slot = Some(slot); out.push(slot); }",
        "|| std::collections::BTreeMap::<u64, u64>::new(), |s, slot, out| { s.insert(slot % 10, slot); out.push(slot); }",
    ];
    for closures in simple.iter().map(String::as_str).chain(others) {
        check(&format!("chosen.arrival_order().scan({closures}).send(leader)"), Verdict::Unknown);
    }
    check(
        "chosen.fold(|| Max(0u64), #[commutative] |most, slot| most.0 = most.0.max(slot))
            .snapshot(_t).all_ticks().map(|most| most.0).send(leader)",
        Verdict::Unknown,
    );
}

#[test]
fn watermarks_that_may_be_right_are_not_reported() {
    let watermarks = [
        "chosen.map(|slot| slot.saturating_sub(1_000_000)).send(leader)",
        "chosen.arrival_order().scan(|| (0u64, 0u128), |s, slot, out| {
            s.1 |= 1 << (slot - s.0); while s.1 & 1 == 1 { s.1 >>= 1; s.0 += 1; } out.push(s.0); }).send(leader)",
        "open.map(|(slot, _)| slot).min().all_ticks().send(leader);
        let open: (u64, ()) = numbered.map(|(slot, _)| (slot, ())).batch(_t).union(open.defer_tick()).anti_join(chosen.batch(_t))",
    ];
    watermarks.iter().for_each(|watermark| check(watermark, Verdict::Unknown));
    let with_field = |field: &str| {
        program(&format!(
            "let fresh: (u64, u64) = votes.map(|(_, slot)| (slot, slot / 2)).unique().until(done, |pair| pair.0);
            let done = fresh.map(|pair| pair.{field}).send(leader); let chosen = fresh.map(|pair| pair.0);"
        ))
    };
    assert_eq!(["0", "1"].map(|field| is_reported(&with_field(field))), [true, false]);
}

#[test]
fn results_that_wait_for_earlier_ones_are_partitioned() {
    check("chosen.in_order(|slot| *slot).map(|slot| slot + 1).send(leader)", Verdict::Safe);
    check(r#"clients.input::<u64>("done").send(leader).map(|(_, slot)| slot)"#, Verdict::Safe);
}

/// Such a quorum frees each key by itself, and its replicated watermark is no retained element.
#[test]
fn a_quorum_of_all_members_with_a_safe_watermark_is_partitioned() {
    let text = with_watermark("chosen.in_order(|slot| *slot).map(|slot| slot + 1).send(leader)");
    assert!(partitions(&text.replace("*slot, 2)", "*slot, 3)"), "chosen") > 1);
}

#[test]
fn joins_and_uniques_are_reported_unless_their_data_is_ordered() {
    let is_found =
        |chosen: &str| is_reported(&program(&format!("let chosen: u64 = {chosen}; let done = chosen.send(leader);")));
    assert!(is_found(
        "numbered.join(votes.map(|(_, slot)| (slot, ()))).until(done, |slot| *slot).map(|(slot, _)| slot)"
    ));
    assert!(is_found("votes.map(|(_, slot)| slot).unique().until(done, |slot| *slot)"));
    assert!(!is_found("numbered.map(|(slot, _)| slot).unique().until(done, |slot| *slot)"));
}

/// Returns the help of the only diagnostic of a program, which has this `code`.
#[track_caller]
fn help(text: &str, code: Code) -> String {
    let found = diagnostics(text);
    assert_eq!(Vec::from_iter(found.iter().map(|it| it.code)), [code], "{text}");
    found[0].help.clone().expect("it has a help")
}

#[test]
fn the_diff_for_a_growing_quorum_leaves_no_warning() {
    let at_process = program("let chosen = votes.quorum(|slot| *slot, 2);");
    let at_members = at_process.replace("_accepts.send(leader)", "_accepts.broadcast(acceptors)");
    for text in [at_process, at_members] {
        let help = help(&text, Code::Unbounded).replace("quorum(..)", "quorum(|slot| *slot, 2)");
        let lines = |sign| String::from_iter(help.lines().filter_map(|line| line.strip_prefix(sign)));
        assert_eq!(diagnostics(&text.replace(&lines("- "), &lines("+ "))), [], "{help}");
    }
}

#[test]
fn the_diff_for_a_quorum_in_a_chain_removes_no_line_and_uses_new_names() {
    let text = program(
        "let finished = votes.map(|vote| vote); let decided = finished.map(|vote| vote);
        let chosen = decided.quorum(|slot| *slot, 2).map(|slot| slot);",
    );
    let help = help(&text, Code::Unbounded).replace("quorum(..)", "quorum(|slot| *slot, 2)");
    assert!(!help.contains("\n- ") && help.contains("a `let` of its own") && help.contains("enumerate()"), "{help}");
    let added = String::from_iter(help.lines().filter_map(|line| line.strip_prefix("+ ")));
    let edited =
        text.replace("let chosen = decided.quorum(|slot| *slot, 2)", &format!("{added} let chosen = decided_2"));
    assert_eq!(diagnostics(&edited), [], "{help}");
}

#[test]
fn the_hint_for_a_cycle_through_a_watermark_leaves_no_warning() {
    let help = help(&with_watermark("chosen.map(|slot| slot)"), Code::Cycle);
    let operators = help.split('`').nth(1).expect("it quotes the operators");
    assert_eq!(diagnostics(&with_watermark(&format!("chosen{operators}"))), [], "{help}");
}
