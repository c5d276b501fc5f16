//! Measures the CPU time of one message between partitions with locks, including its encoding but no system call.
//!
//! Run it with `cargo bench --profile measure -p suki-benches --bench locks`. Each transfer has three keys, as in
//! `services/transfers.ir`: its ID, and two of 10,000 accounts. One thread plays all partitions, with 1,000 transfers in flight.

use std::collections::{HashMap, HashSet, VecDeque};
use suki_benches::calibrate::cpu_ns;
use suki_runtime::locks::{KeyLockEffect, KeyLockMessage, KeyLocks, Keys, Table};
use suki_runtime::route::part_of;
use suki_runtime::wire::{decode, with_encoded};

const PARTS: u32 = 20;
const ACCOUNTS: u32 = 10_000;
const IN_FLIGHT: u64 = 1_000;
const TRANSFERS: u64 = 100_000;

/// The debits and credits of each account, and the IDs of all transfers.
type Ledger = (HashMap<u64, (u64, u64)>, HashSet<u64>);
/// An ID, the account that pays, and the one that is paid.
type Transfer = (u64, u64, u64);

fn transfer(number: u64) -> Transfer {
    let account = |side: u8| u64::from(part_of(&(number, side), ACCOUNTS));
    (u64::from(ACCOUNTS) + number, account(0), account(1))
}

fn step((accounts, seen): &mut Ledger, (id, from, to): Transfer, out: &mut Vec<bool>) {
    accounts.entry(from).or_default().0 += 1;
    accounts.entry(to).or_default().1 += 1;
    out.push(seen.insert(id));
}

fn keys((id, from, to): &Transfer, keys: &mut Keys) {
    [(id, 1), (from, 0), (to, 0)].into_iter().for_each(|(key, table)| keys.entry(key, table, key));
}

fn table(ledger: &mut Ledger, number: u8) -> &mut dyn Table {
    if number == 0 { &mut ledger.0 } else { &mut ledger.1 }
}

/// Runs all transfers at the partitions, and returns the number of messages between them.
fn with_locks() -> u64 {
    let mut partitions = [(); PARTS as usize].map(|()| (Ledger::default(), KeyLocks::default()));
    let mut events = (0..TRANSFERS).map(transfer).map(|it| (part_of(&it.0, PARTS), KeyLockMessage::start(it)));
    let (mut queue, mut out, mut messages) =
        (VecDeque::from_iter(events.by_ref().take(IN_FLIGHT as usize)), Vec::new(), 0);
    while let Some((part, message)) = queue.pop_front() {
        let (ledger, locks) = &mut partitions[part as usize];
        locks.step(ledger, message, &mut out, step, |transfer| transfer.0, keys, table);
        for effect in out.drain(..) {
            match effect {
                KeyLockEffect::Result(_) => queue.extend(events.next()),
                KeyLockEffect::Message(message) => {
                    let part = part_of(&message.route(), PARTS);
                    let sent =
                        with_encoded(&message, |bytes| queue.push_back((part, decode(bytes).expect("it is valid"))));
                    sent.expect("it has an encoding");
                    messages += 1;
                }
            }
        }
    }
    assert_eq!(partitions.iter().map(|(ledger, _)| ledger.1.len() as u64).sum::<u64>(), TRANSFERS);
    messages
}

fn main() {
    let mut runs = [(); 9].map(|()| {
        let (began, messages) = (cpu_ns(), with_locks());
        (cpu_ns() - began) / messages
    });
    runs.sort_unstable();
    println!("{} ns [{}..{}] for each message", runs[4], runs[0], runs[8]);
}
