//! Unique IDs and locked keys survive kills and changes of the plan.

use super::{plan_of, played, states};
use crate::program::serve;
use crate::support::scratch;
use harness::{Signal, under_load, wait_until};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

const ACCOUNTS: u64 = 8;
const WRITERS: u64 = 4;

/// Returns the files of a program as written, and of its plans for each number of machines. All plans must contain `mark`.
fn versions(name: &str, text: &str, machines: [&str; 2], mark: &str) -> [PathBuf; 3] {
    let written = scratch(&format!("{name}.ir"), text);
    let planned = |machines| scratch(&format!("{name}{machines}.ir"), plan_of(&written, machines, mark));
    let [small, large] = machines.map(planned);
    [written, small, large]
}

#[test]
#[ignore = "slow: builds its own programs"]
fn ids_stay_unique_and_their_entries_are_found_in_every_plan() {
    let [one, two, three] =
        versions("photos", include_str!("../../../benches/services/photos.ir"), ["2", "3"], "helper");
    let (data, mut titles) = (states("photos"), BTreeMap::new());
    let request = |op: Value| json!({"port": "requests", "value": {"seq": 0, "op": op}, "wait": true});
    for (round, file) in [&one, &three, &three, &two, &one].into_iter().enumerate() {
        let new = Vec::from_iter((0..9).map(|owner| format!("{round}.{owner}")));
        let uploads =
            (0..).zip(&new).map(|(owner, title)| request(json!({"Upload": {"owner": owner, "title": title}})));
        let fetches = titles.keys().map(|id| request(json!({"Fetch": {"id": id}})));
        let replies =
            played(file, &data, &Vec::from_iter(uploads.chain(fetches))).remove("replies").expect("it answers");
        let found = Vec::from_iter(replies[new.len()..].iter().map(|reply| reply["answer"]["Found"]["title"].as_str()));
        assert_eq!(found, Vec::from_iter(titles.values().map(|title: &String| Some(title.as_str()))), "round {round}");
        for (reply, title) in replies.iter().zip(new) {
            let id = reply["answer"]["Uploaded"].as_u64().expect("an upload returns its ID");
            assert_eq!(titles.insert(id, title), None, "round {round} issues {id} again");
        }
    }
}

#[test]
#[ignore = "slow: builds its own programs"]
fn money_is_conserved_while_partitions_are_killed_and_migrated() {
    let text = include_str!("../../../benches/services/transfers.ir").replace("\"transfers\"", "\"requests\"");
    // No transfer is refused, because an earlier attempt with its ID could still succeed.
    let text = text.replace("transfer.debit != BANK", "transfer.amount == BANK");
    // The cost makes small plans worthwhile.
    let text = text.replace("|ledger, event, out|", "#[cost_ns(20_000)] |ledger, event, out|");
    let [one, three, four] = versions("transfers", &text, ["3", "4"], "KeyLocks");
    let (data, answered) = (states("transfers"), AtomicU64::new(0));
    let mut service = serve(&three, &data);
    let gateway = Mutex::new(service.gateway().clone());
    // Repeats each transfer until it is answered, and returns the debits and credits of all.
    let write = |writer: u64, is_over: &dyn Fn() -> bool| {
        let mut books = [[0; 2]; ACCOUNTS as usize];
        for id in (writer..).step_by(WRITERS as usize).take_while(|_| !is_over()) {
            let (debit, credit, amount) = (id * 7 / 3 % ACCOUNTS, id * 5 / 2 % ACCOUNTS, 1 + id % 9);
            let transfer = json!({"id": id, "debit": debit, "credit": credit, "amount": amount});
            let send = || {
                let current = gateway.lock().expect("no thread panics").clone();
                current.try_call(&transfer)
            };
            let mut reply = send();
            while reply.is_none() && !is_over() {
                // Without a pause, the writers would take the CPU from the build of the next version.
                std::thread::sleep(Duration::from_millis(10));
                reply = send();
            }
            assert_ne!(reply.or_else(send).expect("the last service answers")["Receipt"]["outcome"], "ExceedsCredits");
            books[debit as usize][0] += amount;
            books[credit as usize][1] += amount;
            answered.fetch_add(1, Ordering::Relaxed);
        }
        books
    };
    let progress = || {
        let goal = answered.load(Ordering::Relaxed) + 100;
        wait_until("further receipts", || answered.load(Ordering::Relaxed) > goal);
    };
    let (books, ()) = under_load(WRITERS, write, || {
        for file in [&four, &one, &three] {
            for round in 0..4 {
                progress();
                let children = service.processes("--admin");
                assert!(children[round % children.len()].signal(Signal::KILL));
            }
            progress();
            service.stop(Signal::KILL);
            service = serve(file, &data);
            *gateway.lock().expect("no thread panics") = service.gateway().clone();
        }
        progress();
    });
    service.stop(Signal::INT);
    let lookup = |account| json!({"port": "lookups", "value": {"seq": account, "account": account}, "wait": true});
    let balances = played(&three, &data, &Vec::from_iter((0..ACCOUNTS).map(lookup))).remove("replies");
    let expected = (0..ACCOUNTS as usize).map(|account| {
        let [debits, credits] = [0, 1].map(|side| books.iter().map(|book| book[account][side]).sum::<u64>());
        json!({"Balance": {"seq": account, "debits": debits, "credits": credits}})
    });
    assert_eq!(balances, Some(expected.collect()));
}
