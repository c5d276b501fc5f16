//! State that a wrong plan has written is not merged, and the state of a right one is.

use super::{input, outcomes, played, states, upgraded};
use crate::program::serve;
use crate::support::runs::runner;
use crate::support::{Run, changed, read, root, run, scratch, utf8};
use harness::{Service, Signal};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

fn ask(name: u64) -> Value {
    input("asks", json!({"seq": 0, "name": name}))
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_split_counter_is_refused_until_it_is_dropped() {
    let (data, plan) = (states("wrong-plan"), root().join("tests/simulation/programs/wrong/counter_helper.ir"));
    let text = read(&plan);
    let whole =
        text.replace("helper server_part of server[4];", "").replace("server_part, |x| x.1.name.clone()", "server");
    let whole = scratch("whole_counter.ir", whole);
    let script = scratch("asks.jsonl", (0..5).map(|name| format!("{}\n", ask(name))).collect::<String>());
    let args = [utf8(&plan), "--plan", "source", "--data", utf8(&data), "--script", utf8(&script)];
    // With its guards suspended, the plan writes what an earlier release wrote.
    run(runner(&args).env("SUKI_DRAINING", "1")).succeeds();
    let upgrade = |flags: &[&str]| upgraded(&data, &whole, flags);

    let refused = upgrade(&[]);
    let (outcome, why) = &outcomes(&refused)["ids"];
    assert_eq!((refused.code, outcome.as_str()), (1, "refused"), "{refused:?}");
    assert!(why.contains("the partitions changed `1`") && why.contains("--drop ids"), "{why}");
    assert!(data.join("server_part-0-3").exists() && !data.join("before").exists());

    let dropped = upgrade(&["--drop", "ids"]);
    assert_eq!((dropped.code, outcomes(&dropped)["ids"].0.as_str()), (0, "dropped"), "{dropped:?}");
    assert_eq!(played(&whole, &data, &[ask(4)])["ids"], [json!([0, 4, 1])]);
}

/// Makes `data` keep a `plan` of `source` for so many machines, with a certificate.
fn store_plan(data: &Path, source: &str, plan: &str, machines: u32, certificate: &Value) {
    let source = suki_ir::parse(source).0.without_inert_facts();
    let hash = format!("{:016x}", suki_ir::hash_text(suki_ir::HASH_START, &source.to_string()));
    let origin = json!({"program": hash, "flags": {"max_machines": machines}, "certificate": certificate});
    harness::write(data.join("plan.ir"), format!("{plan}\n// ---- Origin, format 1: {origin}\n"));
}

/// The stored plan acknowledges an order before its second table is on disk.
#[test]
#[ignore = "slow: builds its own programs"]
fn a_plan_that_syncs_too_little_is_replaced_with_its_data() {
    let (data, folder) = (states("unsynced"), root().join("tests/simulation/soundness"));
    let [source, plan, certificate] =
        ["synced_index.ir", "certified/synced_index.ir", "certified/synced_index.json"].map(|name| folder.join(name));
    let is_found = |service: &Service, item: u64, is_write: bool| {
        let request = json!({"order": item + 100, "item": item, "is_write": is_write});
        service.call(&request)["found"] == true
    };
    // The release that made this plan needed no `#[accept]`. The data directory gets the plan without them below.
    let accepted = suki_ir::check::with_losses_accepted(&suki_ir::parse(&read(&plan)).0);
    let mut service = serve(scratch("unsynced_plan.ir", accepted.to_string()), &data);
    assert!((0..20).all(|item| is_found(&service, item, true)));
    service.stop(Signal::INT);
    let certificate = serde_json::from_str(&read(&certificate)).expect("it is JSON");
    store_plan(&data, &read(&source), &read(&plan), 6, &certificate);

    let mut service = Service::of(&mut runner(&[utf8(&source), "--http", "0", "--data", utf8(&data)]));
    assert!((0..21).all(|item| is_found(&service, item, false) == (item < 20)));
    service.stop(Signal::INT);
    assert!(read(&plan).contains("of stores") && !read(data.join("plan.ir")).contains("of stores"));
}

/// `close` always closes the room, so a barrier is right. [`IF_IDLE`] makes it depend on all guests.
const ROOM: &str = r#"
use std::collections::BTreeSet;
enum Event { Enter(ClientId, u64), Close(ClientId) }
#[derive(Default)]
struct Room { guests: BTreeSet<u64>, is_closed: bool }
fn close(room: &mut Room) { room.is_closed = true; }
process server;
external clients;
#[rate(0.00001)]
let closes = clients.input::<()>("closes").send(server).map(|(client, _)| Event::Close(client));
let entered: (ClientId, bool) = clients.input::<u64>("enters").send(server).map(|(client, guest)| Event::Enter(client, guest))
    .union(closes).arrival_order()
    .scan(|| Room::default(), |room, event, out| match event {
        Event::Enter(client, guest) => out.push((client, !room.is_closed && room.guests.insert(guest))),
        Event::Close(client) => { close(room); out.push((client, false)) }
    });
clients.output("entered", entered.unordered());
"#;
const IF_IDLE: [(&str, &str); 1] = [("room.is_closed = true;", "if room.guests.is_empty() { room.is_closed = true; }")];

fn enter(guest: u64) -> Value {
    input("enters", guest)
}

/// Lets `guests` enter and then tries to close, under a plan in which each partition looks only at its own guests. The directory keeps
/// that plan with a certificate that is not valid for it. Returns the directory and the program.
fn after_a_wrong_close(name: &str, guests: u64) -> (PathBuf, PathBuf) {
    let (data, right) = (states(name), suki_ir::parse(ROOM).0);
    let plan = suki_driver::plan(&right, &suki_driver::Options::default().within(3)).expect("it has a plan");
    assert!(suki_ir::barrier::has_barrier(plan.program()));
    let (source, wrong) = (changed(ROOM, &IF_IDLE), changed(&plan.program().to_string(), &IF_IDLE));
    let close = input("closes", Value::Null);
    played(&scratch(&format!("{name}_plan.ir"), &wrong), &data, &Vec::from_iter((0..guests).map(enter).chain([close])));
    store_plan(&data, &source, &wrong, 3, &json!(plan.certificate()));
    (data, scratch(&format!("{name}.ir"), source))
}

/// Runs the program as an operator would after an update, and lets the guests 0 and 100 enter.
fn resumed(source: &Path, data: &Path) -> Run {
    let name = source.file_stem().expect("it has a name").to_string_lossy();
    let script = scratch(&format!("{name}.jsonl"), format!("{}\n{}\n", enter(0), enter(100)));
    let args = [utf8(source), "--max-machines", "3", "--data", utf8(data), "--script", utf8(&script)];
    run(&mut runner(&args))
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_refused_barrier_is_replaced_with_its_data() {
    let (data, source) = after_a_wrong_close("room_full", 30);
    resumed(&source, &data).exits(0, "is replaced: the current checker refuses it: ");
    assert!(!std::fs::read_to_string(data.join("plan.ir")).expect("it is there").contains(".barrier_hold("));
    let again = played(&source, &data, &Vec::from_iter((0..30).chain([100, 101]).map(enter)));
    assert_eq!(again["entered"], [vec![json!(false); 31], vec![json!(true)]].concat());
}

#[test]
#[ignore = "slow: builds its own programs"]
fn diverged_copies_are_refused_until_the_operator_chooses_a_value() {
    let (data, source) = after_a_wrong_close("room_diverged", 1);
    let (kept, refused) = (std::fs::read(data.join("plan.ir")).ok(), resumed(&source, &data));
    refused.reports(
        1,
        &["the partitions changed `is_closed`, which all keys share, to [false, true]", "#[default(VALUE)]"],
    );
    assert!(kept == std::fs::read(data.join("plan.ir")).ok() && !data.join("before").exists());

    let renamed = changed(ROOM, &IF_IDLE).replace("is_closed", "is_shut");
    let chosen = scratch("room_chosen.ir", changed(&renamed, &[("is_shut: bool", "#[default(false)] is_shut: bool")]));
    let upgraded = super::upgraded(&data, &chosen, &["--drop", "Room::is_closed"]);
    assert_eq!(upgraded.code, 0, "{upgraded:?}");
    assert_eq!(played(&chosen, &data, &[enter(0), enter(1)])["entered"], [json!(false), json!(true)]);
}
