//! Programs and files are operators as in the language, and run.

use super::application::{PATIENCE, process_of};
use super::{Clients, bare};
use std::time::{Duration, Instant};
use suki::prelude::*;

#[suki::data]
struct Picture {
    pixels: Vec<u64>,
}
#[suki::data]
struct Label {
    digits: Vec<u64>,
}

#[suki::process]
pub struct Feeder;
#[suki::process]
pub struct Worker;

const RENAME: &str = "sed -u s/pixels/digits/";

const TEXT: &str = r#"
struct Picture { pixels: Vec<u64> }
struct Label { digits: Vec<u64> }
const RENAME: &str = "sed -u s/pixels/digits/";
process feeder;
process worker;
external clients;
let pictures = feeder.read_from::<Picture>(json_lines("7.jsonl")).send(worker);
let labels = pictures.through::<Label>(#[pure] #[cost_ns(2_000_000)] program(RENAME));
let numbered = labels.through::<(u64, Label)>(program("python3 number.py"));
let saved = numbered.write_to(csv("labels.csv").separator(';'));
let numbers = clients.input::<u64>("numbers").send(worker);
clients.output("answers", numbers.map(|(client, n)| (client, program("sed -u s/1/2/").call::<u64>(&n))));
"#;

#[suki::flow]
fn classified(feeder: Feeder, worker: Worker, clients: Clients) {
    let path = "7.jsonl";
    let pictures = feeder.read_from::<Picture>(suki::json_lines(path)).send(worker);
    let labels = pictures.through::<Label>(
        #[pure]
        #[cost_ns(2_000_000)]
        suki::program(RENAME),
    );
    let numbered = labels.through::<(u64, Label)>(suki::program("python3 number.py"));
    let saved = numbered.write_to(suki::csv("labels.csv").separator(';'));
    let numbers = clients.input::<u64>("numbers").send(worker);
    clients.output("answers", numbers.map(|(client, n)| (client, suki::program("sed -u s/1/2/").call::<u64>(&n))));
}

#[test]
fn programs_and_files_are_those_of_the_text() {
    let flow = suki::build(classified).unwrap_or_else(|problems| panic!("{problems}"));
    let (expect, found) = suki_ir::parse(TEXT);
    assert!(found.is_empty(), "{found:?}");
    assert_eq!(flow.program.operators.len(), expect.operators.len(), "{}", flow.program);
    for (found, expect) in flow.program.operators.iter().zip(&expect.operators) {
        assert_eq!(bare(found), bare(expect));
    }
    let said: Vec<String> = flow.warnings.iter().map(|warning| warning.message.clone()).collect();
    let doubts: Vec<String> = suki_ir::check(&expect).into_iter().map(|found| found.message).collect();
    assert_eq!(said, doubts);
    assert_eq!(suki_ir::connectors::uses(&flow.program).len(), suki_ir::connectors::uses(&expect).len());
    let (read, found) = suki_ir::parse(&flow.program.to_string());
    assert!(found.iter().all(|found| !found.is_error()) && read == flow.program, "{found:?}\n{}", flow.program);
}

/// The second line is another one for a program that counts lines.
#[suki::flow]
fn answered(worker: Worker, clients: Clients) {
    let numbers = clients.input::<u64>("numbers").send(worker);
    let called = numbers.map(|(client, n)| (client, suki::program("sed -u s/1/2/").call::<u64>(&n)));
    let mapped = called.through::<(ClientId, u64)>(
        #[pure]
        suki::program("sed -u s/2]/3]/"),
    );
    let counted = mapped.arrival_order().through::<(ClientId, u64)>(suki::program("sed -u 2s/3]/4]/"));
    clients.output("answers", counted);
}

#[test]
fn programs_answer_elements() {
    let answers = suki::simulate(answered).send("numbers", [1_u64, 1, 1, 5]).replies::<u64>("answers");
    assert_eq!(answers, [3, 4, 3, 5]);
}

/// Reads a file and writes another one, in the folder of its process.
#[suki::flow]
pub fn copied(worker: Worker, clients: Clients) {
    let pictures = worker.read_from::<Picture>(suki::json_lines("pictures.jsonl"));
    let labels = pictures
        .through::<Label>(
            #[pure]
            suki::program(RENAME),
        )
        .write_to(suki::json_lines("labels.jsonl"));
    clients.output("labels", labels.map(|label| (ClientId::new(0), label)));
}

#[test]
fn files_are_read_and_written() {
    let folder = &*harness::Folder::new();
    let program = suki::build(copied).unwrap_or_else(|problems| panic!("{problems}")).program;
    super::take_over::write_plan(folder.join("at/copied.plan"), &program, &program);
    let pictures: String = (0..100).map(|n| format!("{{\"pixels\":[{n}]}}\n")).collect();
    std::fs::write(folder.join("pictures.jsonl"), &pictures).expect("it can be written");
    let _process = harness::Child::start(process_of(&format!("copied 0 0 0 {}", folder.display())).current_dir(folder));
    let (began, expect) = (Instant::now(), pictures.replace("pixels", "digits"));
    let mut labels = String::new();
    while labels.len() < expect.len() && began.elapsed() < PATIENCE {
        std::thread::sleep(Duration::from_millis(20));
        labels = std::fs::read_to_string(folder.join("labels.jsonl")).unwrap_or_default();
    }
    assert_eq!(labels, expect);
}
