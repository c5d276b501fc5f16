//! A predicted loss is an error in a source, unless its own statement accepts it.

use crate::check::with_losses_accepted;
use crate::{Reading, json, read};

/// Both `scan`s need every element of a lossy channel. `$1` and `$2` stand for the attributes of their statements.
const LOSSY: &str = r#"struct Request { key: u64 }
    flow counted(x) { let all = x.arrival_order().scan(|| 0u64, |n, _, out| { *n += 1; out.push(*n) }); all.map(|n| n + 1) }
    process p; process q; external clients;
    $0 let asked = clients.input::<Request>("asked").send(p);
    #[lossy] let sent = asked.send(q);
    $1 let _first = sent.arrival_order().scan(|| 0u64, |n, _, out| { *n += 2; out.push(*n) }).map(|n| n + 1);
    $2 let _second = sent.counted();
    clients.output("told", asked.map(|(client, request)| (client, request.key)));"#;

const ACCEPT: &str = "#[accept(S0031)]";

fn reading(attributes: [&str; 3]) -> Reading {
    let text = LOSSY.replace("$0", attributes[0]).replace("$1", attributes[1]).replace("$2", attributes[2]);
    read_text(&text)
}

fn read_text(text: &str) -> Reading {
    read("a.ir", text, &mut |_| Err(String::new()))
}

fn errors(reading: &Reading) -> Vec<&'static str> {
    reading.diagnostics.iter().filter(|found| found.is_error()).map(|found| found.code.as_str()).collect()
}

#[test]
fn an_acceptance_covers_its_code_in_its_statement() {
    assert_eq!(errors(&reading(["", "", ""])), ["S0031", "S0031"]);
    assert_eq!(errors(&reading([ACCEPT, "#[accept(S0030)]", ""])), ["S0031", "S0031"]);
    assert_eq!(errors(&reading(["", ACCEPT, ""])), ["S0031"]);
    assert_eq!(errors(&reading(["", "", ACCEPT])), ["S0031"]);
    assert_eq!(errors(&reading(["", ACCEPT, ACCEPT])), [""; 0]);
}

#[test]
fn only_a_loss_can_be_accepted() {
    for attribute in ["#[accept(S0010)]", "#[accept(lost)]", "#[accept]", "#[accept(S0031, S0030)]"] {
        assert_eq!(errors(&reading([attribute, ACCEPT, ACCEPT])), ["S0014"], "{attribute}");
    }
}

#[test]
fn an_acceptance_changes_no_stored_text() {
    for shards in ["", "#[shards(4, |request| request.key)]"] {
        let plain = reading([shards, "", ""]).program;
        let accepted = reading([shards, ACCEPT, ACCEPT]).program;
        assert!(!plain.operators.is_empty());
        assert_eq!(accepted.without_inert_facts().to_string(), plain.to_string());
    }
}

#[test]
fn a_derived_program_can_be_read_as_text_and_as_json() {
    for shards in ["", "#[shards(4, |request| request.key)]"] {
        let derived = with_losses_accepted(&reading([shards, ACCEPT, ACCEPT]).program.without_inert_facts());
        let converted = json::read(&json::write(&derived)).expect("it is valid");
        assert_eq!(converted, derived);
        assert_eq!(errors(&read_text(&converted.to_string())), [""; 0], "{converted}");
    }
}

#[test]
fn a_stored_program_needs_no_acceptance() {
    let found = crate::check(&reading(["", "", ""]).program);
    assert!(found.iter().any(|found| found.code.is_loss()) && !found.iter().any(crate::Diagnostic::is_error));
}

#[test]
fn members_that_acknowledge_without_storing_need_an_acceptance() {
    let text = include_str!("../../../embedded/errors/keeps_nothing.ir");
    assert_eq!(errors(&read_text(text)), ["S0098"]);
    assert_eq!(errors(&read_text(&text.replace("confirmed", "_confirmed"))), ["S0098"]);
    assert_eq!(errors(&read_text(&text.replace("let confirmed", "#[accept(S0098)] let confirmed"))), [""; 0]);
}
