//! Unique IDs and locked keys survive kills and changes of the plan.

use super::service::{OnDrop, Service, post};
use super::{path, played, states};
use crate::support::runs::wait_until;
use crate::support::{command, run, scratch};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

const ACCOUNTS: u64 = 8;
const WRITERS: u64 = 4;

/// Returns the files of a program as written, and of its plans for each number of machines. All plans must contain `mark`.
fn versions(name: &str, text: &str, machines: [&str; 2], mark: &str) -> [PathBuf; 3] {
    let written = scratch(&format!("{name}.ir"), text);
    let [small, large] = machines.map(|machines| {
        let plan = run(&mut command(&[path(&written), "--emit", "ir", "--max-machines", machines])).stdout;
        assert!(plan.contains(mark), "{plan}");
        scratch(&format!("{name}{machines}.ir"), &plan)
    });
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
    let (data, address) = (states("transfers"), Mutex::new(String::new()));
    let (answered, is_over) = (AtomicU64::new(0), AtomicBool::new(false));
    // Repeats each transfer until it is answered, and returns the debits and credits of all.
    let write = |writer: u64| {
        let mut books = [[0; 2]; ACCOUNTS as usize];
        for id in (writer..).step_by(WRITERS as usize).take_while(|_| !is_over.load(Ordering::Relaxed)) {
            let (debit, credit, amount) = (id * 7 / 3 % ACCOUNTS, id * 5 / 2 % ACCOUNTS, 1 + id % 9);
            let transfer = json!({"id": id, "debit": debit, "credit": credit, "amount": amount});
            let send = || {
                let current = address.lock().expect("no thread panics").clone();
                post(&current, &transfer)
            };
            let mut reply = None;
            while reply.is_none() && !is_over.load(Ordering::Relaxed) {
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
    let start = |file: &PathBuf| {
        let service = Service::start("transfers", file, &data);
        *address.lock().expect("no thread panics") = service.address.clone();
        service
    };
    let books = std::thread::scope(|scope| {
        let _stop = OnDrop(|| is_over.store(true, Ordering::Relaxed));
        let mut service = start(&three);
        let writers = Vec::from_iter((0..WRITERS).map(|writer| scope.spawn(move || write(writer))));
        for file in [&four, &one, &three] {
            for round in 0..4 {
                progress();
                let children = service.children();
                let status = Command::new("kill").args(["-KILL", &children[round % children.len()]]).status();
                assert!(status.expect("there is a kill").success());
            }
            progress();
            service.end("-KILL");
            service = start(file);
        }
        progress();
        is_over.store(true, Ordering::Relaxed);
        let books = Vec::from_iter(writers.into_iter().map(|writer| writer.join().expect("no writer panics")));
        service.end("-INT");
        books
    });
    let lookup = |account| json!({"port": "lookups", "value": {"seq": account, "account": account}, "wait": true});
    let balances = played(&three, &data, &Vec::from_iter((0..ACCOUNTS).map(lookup))).remove("replies");
    let expected = (0..ACCOUNTS as usize).map(|account| {
        let [debits, credits] = [0, 1].map(|side| books.iter().map(|book| book[account][side]).sum::<u64>());
        json!({"Balance": {"seq": account, "debits": debits, "credits": credits}})
    });
    assert_eq!(balances, Some(expected.collect()));
}
