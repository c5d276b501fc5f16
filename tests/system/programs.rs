//! Programs and files as parts of a program. What runs here is on every machine.

use crate::applications::{serve, stop};
use crate::support::runs::{check, tried, wait_until};
use crate::support::{changed, read, scratch, suki_opt, utf8};
use harness::{Process, Signal};
use serde_json::json;
use std::path::Path;

/// A program that doubles numbers, one that ends after each order, a table and a file of lines.
const TEXT: &str = r#"
struct Order { id: u64, price: f64 }
process shop;
external clients;
let orders = shop.read_from::<Order>(csv("FOLDER/orders.csv"));
let taken = orders.through::<Order>(program("sh FOLDER/once.sh")).write_to(json_lines("FOLDER/taken.jsonl"));
let asked = clients.input::<u64>("asked").send(shop);
clients.output("answers", asked.map(|(client, n)| (client, (n, program("sed -u s/$/0/").call::<u64>(&n)))));
workload {
    drive("asked", |i, _| i + 1);
    answer("asked", "answers", |n, answer| answer.0 == *n && answer.1 == 10 * n);
}
"#;

fn text() -> String {
    TEXT.replace("FOLDER", env!("CARGO_TARGET_TMPDIR"))
}

#[test]
#[ignore = "slow: builds the connectors"]
fn elements_go_through_programs_and_files() {
    let rows: String = (0..40).map(|id| format!("{id};{id},5\r\n")).collect();
    scratch("orders.csv", format!("\u{feff}Orders\r\n\r\nId;Price\r\n{rows}"));
    // It ends at each second order, which it gets again.
    scratch("once.sh", "read order; echo \"$order\"; read order; exit 3");
    let taken = scratch("taken.jsonl", "");
    let file = scratch("programs.ir", text());
    check("programs", &[file.to_str().expect("it is UTF-8"), "--plan", "source"]);
    let lines = std::fs::read_to_string(taken).expect("it is there");
    let expected: String = (0..40).map(|id| format!("{{\"id\":{id},\"price\":{id}.5}}\n")).collect();
    assert_eq!(lines, expected);
    // The same program with a table that it cannot read.
    scratch("orders.csv", "id,price\n1,2.5\n2,many\n");
    let run = tried(&[file.to_str().expect("it is UTF-8"), "--plan", "source"]);
    let why = "orders.csv, line 3: column `price`: `many` is not a number";
    assert!(run.code == 2 && run.stderr.contains(why) && !run.stderr.contains("panicked"), "{run:?}");
}

#[test]
fn what_is_missing_is_said_before_anything_starts() {
    // Files of its own, which are there whatever runs besides.
    ["present.csv", "present.sh"].into_iter().for_each(|name| drop(scratch(name, "")));
    let present = text().replace("orders.csv", "present.csv").replace("once.sh", "present.sh");
    let refused = |from: &str, to: &str, expected: &str| {
        let file = scratch("missing.ir", present.replace(from, to));
        suki_opt(&["run", utf8(&file), "--plan", "source"]).exits(2, expected);
    };
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).display();
    refused("sed -u", "no-such-program", "program `no-such-program` not found");
    refused("present.sh", "never.sh", &format!("file {folder}/never.sh not found"));
    refused("present.csv", "no-orders.csv", "no-orders.csv: no such file");
}

/// `python3` on the path has to have scikit-learn.
#[test]
#[ignore = "slow: needs scikit-learn"]
fn a_classifier_that_is_killed_goes_on_learning() {
    let model = Path::new(env!("CARGO_TARGET_TMPDIR")).join("digits.model").display().to_string();
    // It may be there from an earlier run.
    let _ = std::fs::remove_file(&model);
    let text = read("examples/programs/digits.ir");
    let keeps = changed(&text, &[("learn_digits.py", &format!("learn_digits.py {model}"))]);
    let served = serve(scratch("digits.ir", keeps));
    // How many pictures it has seen, and how many of the last it knew; the board answers whatever happens.
    let score = || {
        let answer = served.call_at("questions", &json!({}));
        assert!(answer[1]["seen"].is_u64(), "{answer}");
        (answer[1]["seen"].as_u64().unwrap_or_default(), answer[1]["known"].as_f64().unwrap_or_default())
    };
    wait_until("it learns", || score().0 > 500);
    let before = score().0;
    let kill = |process: &Process| process.line.contains("learn_digits.py") && process.signal(Signal::KILL);
    wait_until("the classifier", || Process::mentioning(Path::new(&model)).iter().any(kill));
    wait_until("the program goes on", || score().0 > before + 100);
    let before = score().0;
    served.kill("/bin/trainer ");
    wait_until("its location goes on", || score().0 > before + 100);
    assert!(score().1 > 0.6, "{:?}", score());
    stop(served);
}
