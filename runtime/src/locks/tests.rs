//! Runs random transfers at three partitions, delivers their messages in a random order, and compares with one sequential state.

use super::*;
use crate::route::part_of;
use std::collections::{BTreeMap, BTreeSet};

const PARTS: u32 = 3;

/// The balances, and the IDs of the transfers that have succeeded.
type Bank = (BTreeMap<u64, u64>, BTreeSet<u64>);
/// An ID, the account that pays, and the accounts that get one coin each.
type Transfer = (u64, u64, Vec<u64>);

fn step((balances, done): &mut Bank, transfer: Transfer, out: &mut Vec<(Transfer, u64)>) {
    let (id, from, to) = &transfer;
    let balance = balances.remove(from).unwrap_or(12);
    let is_paid = balance >= to.len() as u64 && done.insert(*id);
    balances.insert(*from, if is_paid { balance - to.len() as u64 } else { balance });
    to.iter().filter(|_| is_paid).for_each(|to| *balances.entry(*to).or_insert(12) += 1);
    out.push((transfer, balance));
}

fn keys((id, from, to): &Transfer, keys: &mut Keys) {
    keys.entry(id, 1, id);
    to.iter().chain([from]).for_each(|account| keys.entry(account, 0, account));
}

fn table(bank: &mut Bank, number: u8) -> &mut dyn Table {
    if number == 0 { &mut bank.0 } else { &mut bank.1 }
}

/// Runs `count` concurrent transfers among these `accounts`, each to fewer than `payees`. Returns the number of messages.
fn check(seed: u64, count: usize, accounts: u32, payees: u32) -> usize {
    let mut draws = 0_u64..;
    let mut below = |bound: u32| u64::from(part_of(&(seed, draws.next()), bound));
    let mut in_flight = Vec::from_iter((0..count).map(|_| {
        let transfer: Transfer = (below(40), below(accounts), (0..below(payees)).map(|_| below(accounts)).collect());
        (part_of(&transfer.1, PARTS), KeyLockMessage::start(transfer))
    }));
    let mut partitions = [(); PARTS as usize].map(|()| (Bank::default(), KeyLocks::default()));
    let (mut expected, mut results, mut messages) = (Bank::default(), 0, 0);
    while !in_flight.is_empty() {
        let (part, message) = in_flight.swap_remove(below(in_flight.len() as u32) as usize);
        let ((bank, locks), mut out) = (&mut partitions[part as usize], Vec::new());
        let _entered = Partition { part, parts: PARTS, is_striped: false }.enter();
        messages += 1;
        locks.step(bank, message, &mut out, step, |transfer| transfer.1, keys, table);
        for effect in out {
            match effect {
                KeyLockEffect::Message(message) => in_flight.push((part_of(&message.route(), PARTS), message)),
                KeyLockEffect::Result(result) => {
                    let mut sequential = Vec::new();
                    step(&mut expected, result.0.clone(), &mut sequential);
                    assert_eq!(sequential, [result], "seed {seed}");
                    results += 1;
                }
            }
        }
    }
    assert_eq!(results, count, "seed {seed}");
    for (part, (bank, locks)) in (0..).zip(partitions) {
        let mut own = expected.clone();
        own.0.retain(|key, _| part_of(key, PARTS) == part);
        own.1.retain(|key| part_of(key, PARTS) == part);
        assert_eq!((bank, locks), (own, KeyLocks::default()), "seed {seed}");
    }
    messages
}

#[test]
fn steps_take_effect_in_the_order_in_which_they_run() {
    for seed in 0..200 {
        check(seed, 30, 6, 4);
        check(seed, 12, 30, 20);
    }
}

/// The event arrives, visits each partition, and releases all but the last one.
#[test]
fn a_long_list_visits_each_partition_once() {
    for seed in 0..5 {
        assert!(check(seed, 1, 10_000, 2_000) <= 2 * PARTS as usize, "seed {seed}");
    }
}

#[test]
fn the_smallest_integer_is_visited_last() {
    let listed = Keys::of(&(256, 0, vec![7, 256]), keys);
    let order = Vec::from_iter(listed.iter().map(|key| encodings::decoded::<u64>(key.encoding())));
    assert_eq!(order, [256, 7, 0]);
}

/// A visit has only the values of its entries, so all partitions must list these in one order.
#[test]
fn the_entries_of_a_key_have_one_order() {
    for entries in [[(1, 5), (0, 6), (0, 4), (1, 5)], [(0, 4), (0, 6), (0, 6), (1, 5)]] {
        let listed =
            Keys::of(&entries, |all, keys| all.iter().for_each(|(table, key)| keys.entry::<u8, _>("a", *table, key)));
        let keys = Vec::from_iter(listed.iter().map(|key| Vec::from_iter(key.entries())));
        assert_eq!(keys, [[(0, &[4][..]), (0, &[6]), (1, &[5])]]);
    }
}

#[test]
fn an_empty_value_differs_from_a_missing_one_in_every_format() {
    let (values, mut list) = ([Some(&[][..]), None, Some(&[255; 300])], Encodings::default());
    values.into_iter().for_each(|value| list.push_bytes(value));
    assert_eq!(Vec::from_iter(list.iter()), values);
    assert_eq!(serde_json::from_value::<Encodings>(serde_json::json!(list)).unwrap(), list);
    with_encoded(&list, |bytes| assert_eq!(encodings::decoded::<Encodings>(bytes), list)).unwrap();
}
