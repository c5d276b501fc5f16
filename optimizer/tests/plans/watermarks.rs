//! The hints of diagnostics never lead to a watermark that is its operator's own unordered output.

use suki_ir::{Code, Diagnostic};

/// Returns a program whose majority quorum is defined by `chosen`.
fn program(chosen: &str) -> String {
    format!(
        r#"process leader; cluster acceptors[3]; external clients; tick _t at leader;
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
