//! A migration notices the edits of a Rust program that its plan does not show. Each version is compiled, and runs on one directory.

use harness::Folder;
use std::path::Path;
use std::process::{Command, Output};

const MAIN: &str = r#"use suki::prelude::*;
    mod rules;
    #[suki::process] struct Bank;
    #[suki::external] struct Clients;
    #[suki::data] pub struct Pay { account: u64, cents: u64 }
    #[suki::flow]
    fn totals(pays: Stream<(ClientId, Pay), Bank>) -> Stream<(ClientId, u64), Bank> {
        let sums = pays.key_by(|(_, pay)| rules::key(pay)).arrival_order().scan(|| 0u64, |sum, (client, pay), out| {
            *sum += rules::credit(&pay);
            out.push((client, *sum));
        });
        sums.values()
    }
    #[suki::flow]
    fn ledger(bank: Bank, clients: Clients) {
        clients.output("deposited", totals(clients.input::<Pay>("deposits").send(bank).unordered()));
        clients.output("withdrawn", totals(clients.input::<Pay>("withdrawals").send(bank).unordered()));
    }
    fn main() -> std::process::ExitCode { suki::run(ledger) }"#;
const RULES: &str =
    "pub fn key(pay: &crate::Pay) -> u64 { pay.account } pub fn credit(pay: &crate::Pay) -> u64 { pay.cents }";
const DEPOSIT: &str = r#"{"port": "deposits", "value": {"account": 7, "cents": 100}, "wait": true}"#;

/// Compiles a version of the program in `folder`.
fn compile(folder: &Path, main: &str, rules: &str) {
    for (name, text) in [("main.rs", main), ("rules.rs", rules), ("script.jsonl", DEPOSIT)] {
        harness::write(folder.join(name), text);
    }
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition=2024", "main.rs", "-o", "ledger"]).args(crate::artifacts::link_flags(&[]));
    let compiled = rustc.current_dir(folder).env_remove("CARGO_PKG_NAME").output().expect("rustc starts");
    assert!(compiled.status.success(), "{}", String::from_utf8_lossy(&compiled.stderr));
}

/// Makes a deposit. Checks the new total, or else the reason for a refusal.
#[track_caller]
fn check(folder: &Path, flags: &[&str], expected: Result<u64, &str>) {
    let mut program = Command::new(folder.join("ledger"));
    program.args(["run", "--plan", "source", "--data", "data", "--script", "script.jsonl"]).args(flags);
    let Output { status, stdout, stderr } = program.current_dir(folder).output().expect("it starts");
    let printed = String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned();
    let wanted = expected.map_or_else(String::from, |total| format!("\"value\":{total}"));
    assert!(status.success() == expected.is_ok() && printed.contains(&wanted), "{printed}");
}

#[test]
fn outputs_keep_their_states_and_the_function_of_a_key_needs_a_confirmation() {
    let folder = &Folder::new();
    compile(folder, MAIN, RULES);
    check(folder, &[], Ok(100));

    let mut lines = Vec::from_iter(MAIN.lines());
    let first = lines.iter().position(|line| line.contains("\"deposited\"")).expect("it has this output");
    lines.swap(first, first + 1);
    let (swapped, rules) = (lines.join("\n"), RULES.replace("pay.cents", "pay.cents - 1"));
    compile(folder, &swapped, &rules);
    check(folder, &[], Ok(199));

    compile(folder, &swapped, &rules.replace("pay.account", "pay.account % 1000"));
    check(folder, &[], Err("`--rename deposited.totals.sums=deposited.totals.sums`"));
    check(folder, &["--rename", "deposited=deposited"], Ok(298));
    check(folder, &["--rename", "deposited=deposited"], Err("needs no confirmation"));
    check(
        folder,
        &["--rename", "deposited=withdrawn", "--rename", "withdrawn=deposited"],
        Err("continues its own state"),
    );
}

/// A program with keys that its plan does not show. Each version replaces `WIDTH`.
const HIDDEN_KEYS: &str = r#"use suki::prelude::*;
    use suki::protocols::replicated_by_key;
    #[suki::process] struct Bank;
    #[suki::cluster(1)] struct Nodes;
    #[suki::external] struct Clients;
    #[suki::data] struct Pay { account: u64, cents: u64 }
    #[suki::data] struct Ask { seq: u64, acked: u64, attempt: u64, account: u64 }
    #[suki::flow]
    fn counts<K: suki::Key>(keyed: Stream<(K, ClientId), Bank>) -> Stream<(ClientId, u64), Bank> {
        keyed.key_by(|(key, _)| key.clone()).arrival_order().scan(|| 0u64, |n, (_, client), out| { *n += 100; out.push((client, *n)); }).values()
    }
    #[suki::flow]
    fn ledger(bank: Bank, nodes: Nodes, clients: Clients) {
        fn inner(pay: &Pay) -> u64 { pay.account / WIDTH }
        let width: u64 = WIDTH;
        let pays = clients.input::<Pay>("deposits").send(bank).unordered();
        clients.output("plain", counts(pays.map(|(client, pay)| (pay.account / 2, client))));
        clients.output("inner", counts(pays.map(|(client, pay)| (inner(&pay), client))));
        clients.output("formatted", counts(pays.map(|(client, pay)| (format!("{width}/{}", pay.account), client))));
        clients.output("rebound", counts(pays.map(|(client, pay)| { let width = width.max(1); (pay.account / width, client) })));
        let asks = clients.input::<(MemberId<Nodes>, Ask)>("asks").demux(nodes);
        let (replies, redirects) = replicated_by_key(asks, nodes, nodes, nodes, |ask: &Ask| ask.account / WIDTH, |n: &mut u64, _| { *n += 1; *n });
        clients.output("replies", replies);
        clients.output("redirects", redirects);
    }
    fn main() -> std::process::ExitCode { suki::run(ledger) }"#;

#[test]
fn a_key_includes_captured_values_inner_functions_and_the_argument_of_a_protocol() {
    let folder = &Folder::new();
    compile(folder, &HIDDEN_KEYS.replace("WIDTH", "10"), "");
    let ask = r#"{"port": "asks", "value": [0, {"seq": 0, "acked": 0, "attempt": 0, "account": 7}], "wait": true}"#;
    harness::write(folder.join("script.jsonl"), format!("{ask}\n{DEPOSIT}"));
    check(folder, &[], Ok(100));

    compile(folder, &HIDDEN_KEYS.replace("WIDTH", "100"), "");
    for state in ["inner.counts", "formatted.counts", "rebound.counts", "replies.replicated_by_key"] {
        check(folder, &[], Err(&format!("`--rename {state}")));
    }
    let confirmed = ["inner", "formatted", "rebound", "replies"].map(|name| format!("--rename={name}={name}"));
    check(folder, &confirmed.each_ref().map(String::as_str), Ok(200));
}
