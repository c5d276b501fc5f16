//! Suggested edits: `patch` applies them as they are printed, they bring their gain, and they give up nothing that the program uses.

use crate::advice::{TABLE, report, summary};
use crate::support::{run, scratch};
use std::process::Command;

/// A catalog that numbers its entries. Tests fill in the statements that issue a number.
const CATALOG: &str = r#"use std::collections::BTreeMap;
struct Receipt { last: u64 }
struct Catalog { last: u64, all: BTreeMap<u64, u64> }
impl Catalog {
    fn new() -> Self { Self { last: 0, all: BTreeMap::new() } }
    // Größe: `self.last += 1;` in a comment is no increment.
    fn add(&mut self, size: u64) -> Receipt {
        ISSUE
    }
}
process server; external clients;
let receipts: (ClientId, Receipt) = clients.input::<u64>("sizes").send(server).unordered().arrival_order()
    .scan(|| Catalog::new(), |catalog, (client, size), out| out.push((client, catalog.add(size))));
clients.output("receipts", receipts);"#;
const COPIED: &str =
    "self.last += 1;\n        let n = self.last;\n        self.all.insert(n, size); Receipt { last: n }";

/// Gives the whole summary of `text` to `patch`, checks that the result has the suggested throughput, and returns it.
#[track_caller]
fn patched(name: &str, text: &str) -> String {
    let (suggestion, page) = (report(name, text)["refused"].take(), summary(name, text, &[]));
    assert!(suggestion["diff"].as_str().is_some_and(|diff| page.ends_with(diff)), "{page}");
    let (file, diff) = (scratch(&format!("patched_{name}.ir"), text), scratch(&format!("{name}.diff"), &page));
    run(Command::new("patch").arg("--fuzz=0").args([&file, &diff])).succeeds();
    let edited = std::fs::read_to_string(file).expect("it is there");
    for line in suggestion["lines"].as_array().expect("it has a diff") {
        let number = line["line"].as_u64().expect("it is a number") as usize;
        assert_eq!(edited.lines().nth(number - 1).map(str::trim), line["text"].as_str());
    }
    let (followed, per_s) = (report(name, &edited), suggestion["throughput_per_s"].as_f64().expect("it is finite"));
    assert!(followed["gain"].as_f64() > Some(4.0), "{edited}");
    assert!(followed["after"]["throughput_per_s"].as_f64() >= Some(0.95 * per_s), "{edited}");
    edited
}

/// With `#[selectivity]`, the `scan` must stay the last operator of its statement.
#[test]
fn the_printed_diff_applies_and_brings_its_gain() {
    let ordered = TABLE.replace(".unordered()", "");
    assert_eq!(patched("lines", &ordered), TABLE);
    assert_eq!(patched("crlf", &ordered.replace('\n', "\r\n")), TABLE.replace('\n', "\r\n"));
    let with_cr = |text: &str| text.replace(";\n", "; /* a\rb */\n");
    assert_eq!(patched("cr", &with_cr(&ordered)), with_cr(TABLE));
    assert_eq!(patched("only_cr", &ordered.replace('\n', "\r")), TABLE.replace('\n', "\r"));
    patched("statement", &ordered.replace("let replies", "#[selectivity(1.0)]\nlet replies"));
}

#[test]
fn the_increment_and_its_reads_become_one_call() {
    for (issue, expected) in [
        (COPIED, "{\n        let n = self.last.next();\n        self.all"),
        ("let n = self.last; self.all.insert(n, size); self.last+=1; Receipt { last: n }", "size); Receipt"),
        (
            "self.last += 1; self.all.insert(self.last, size); Receipt { last: self.last }",
            "let id = self.last.next(); self.all.insert(id, size); Receipt { last: id }",
        ),
        (
            "let it = Receipt { last: self.last }; self.all.insert(self.last, size); self.last += 1; it",
            "let id = self.last.next();\n        let it = Receipt { last: id }; self.all.insert(id, size); it",
        ),
    ] {
        let edited = patched("ids", &CATALOG.replace("ISSUE", issue));
        assert!(edited.contains(expected) && edited.contains("Receipt { last: u64 }"), "{edited}");
        assert!(edited.contains("Self { last: UniqueIds::new(),"), "{edited}");
    }
}

#[test]
fn a_counter_that_is_read_elsewhere_gets_no_edit() {
    for issue in [
        "if size > 0 { self.last += 1; self.all.insert(self.last, size); } Receipt { last: self.last }",
        "self.last += 1; self.all.insert(self.last, size); self.last += 1; Receipt { last: self.last }",
        "self.all.insert(self.last, size); self.last += 1; Receipt { last: self.last }",
    ] {
        let suggestion = report("elsewhere", &CATALOG.replace("ISSUE", issue))["refused"].to_string();
        assert!(!suggestion.contains("UniqueIds"), "{suggestion}");
    }
}

#[test]
fn slots_are_not_offered_unique_ids() {
    let log = "receipts.unordered().in_order(|(_, Receipt { last })| *last));";
    let text =
        CATALOG.replace("ISSUE", COPIED).replace("receipts);", log).replace("|catalog,", "#[cost_ns(9_000)] |catalog,");
    let report = report("slots", &text);
    assert!(report["obstacle"].is_object() && !report.to_string().contains("UniqueIds"), "{report}");
}

#[test]
fn a_backup_keeps_the_order_that_it_needs() {
    let text = r#"use std::collections::BTreeMap;
        process primary; cluster backups[2]; external clients;
        let writes: (ClientId, u64, u64) = clients.input::<(u64, u64)>("writes").send(primary).arrival_order()
            .scan(|| BTreeMap::<u64, u64>::new(), #[cost_ns(9_000)] |store, (client, (key, n)), out| { store.insert(key, n); out.push((client, key, n)); });
        let acks: (ClientId, u64) = writes.broadcast(backups)
            .scan(|| BTreeMap::<u64, u64>::new(), |store, (client, key, n), out| { store.insert(key, n); out.push((client, n)); });
        clients.output("acks", acks.unordered());"#;
    assert!(patched("backup", text).contains("writes.ordered_by(|x| x.1.clone()).broadcast"));
    let logging = text.replace("BTreeMap::<u64, u64>::new(), |store", "Vec::<u64>::new(), |log");
    let report = report(
        "logging",
        &logging.replace("store.insert(key, n); out.push((client, n))", "log.push(key); out.push((client, n))"),
    );
    assert!(report["refused"]["diff"].is_null(), "{report}");
    assert_eq!(report["obstacle"]["fix"], "do not discard this order while `scan` in `acks` appends to a list");
}

#[test]
fn only_an_edit_that_weakens_a_guarantee_comes_with_a_test() {
    let page = summary("two words", &TABLE.replace(".unordered()", ""), &[]);
    assert!(page.contains("suki-opt simulate '") && page.contains("two words.ir'\n"), "{page}");
    let step = &report("routed", &TABLE.replace("let requests", "#[fixed_address] let requests"))["refused"];
    assert!(step["diff"].is_string() && step["test"].is_null(), "{step}");
}

#[test]
fn a_program_with_many_operators_gets_its_edit() {
    let port = |n| {
        format!(
            "#[rate(0.0001)] let s{n} = clients.input::<u64>(\"i{n}\").send(archive); clients.output(\"o{n}\", s{n});\n"
        )
    };
    let ports = String::from_iter((0..20).map(port));
    assert_eq!(patched("many", &(TABLE.replace(".unordered()", "") + &ports)), TABLE.to_string() + &ports);
}

/// A primary whose backup reads two kinds of messages, beside the requests of clients.
const INTERLEAVED: &str = r#"use std::collections::BTreeMap;
    enum Message { Put { value: u64, key: u64 }, Delete(u64), Get(ClientId, u64) }
    process primary; process backup; external clients;
    let writes: Message = clients.input::<(u64, u64)>("writes").send(primary).unordered().arrival_order()
        .scan(|| BTreeMap::<u64, u64>::new(), |store, (_, (key, value)), out| {
            if value == 0 { store.remove(&key); out.push(Message::Delete(key)); }
            else { store.insert(key, value); out.push(Message::Put { value, key }); }
        });
    let reads = clients.input::<u64>("reads").send(backup).map(|(client, key)| Message::Get(client, key));
    let values: (ClientId, Option<u64>) = writes.send(backup).interleave(reads)
        .scan(|| BTreeMap::<u64, u64>::new(), |store, message, out| match message {
            Message::Put { value, key } => { store.insert(key, value); }
            Message::Delete(key) => { store.remove(&key); }
            Message::Get(client, key) => out.push((client, store.get(&key).copied())),
        });
    clients.output("values", values.unordered());"#;

#[test]
fn an_interleave_becomes_a_union_with_an_order_by_the_key_of_each_variant() {
    // The members of a cluster would gain as much without the `ordered_by`.
    let text = INTERLEAVED
        .replace("process primary", "cluster primary[2]")
        .replace("send(primary)", "broadcast(primary)")
        .replace(".interleave", ".map(|(_, message)| message).interleave");
    let edited = patched("interleaved", &text);
    assert!(edited.contains("writes.ordered_by(") && edited.contains("Message::Put { key: y0, .. }"), "{edited}");
    assert!(edited.contains(".union(reads).arrival_order()"), "{edited}");
}

#[test]
fn an_interleave_stays_if_a_variant_has_no_key() {
    let text = INTERLEAVED
        .replace("Delete(u64),", "Delete(u64), Clear,")
        .replace("match message {", "match message { Message::Clear => store.clear(),");
    let report = report("cleared", &text);
    assert!(report["refused"]["diff"].is_null(), "{report}");
}
