//! Results of which each partition has a share: entries of tables, prefixes of sequences, and joins of lattices.

use super::Trap;
use crate::support::world::{World, split};
use suki_ir::Op;
use suki_rewrites::Logical;
use suki_rewrites::language::condition::Condition;

/// The receiver takes a bag, but after a crash of the sender it must have the numbers up to some number.
const NUMBERS: &str = r#"
    process a; process b; external clients;
    let x = clients.input::<u64>("in").send(a).arrival_order();
    let numbered = x.scan(|| 0u64, |next, (client, _), out| { *next += 1; out.push((client, *next)); });
    let doubled = numbered.map(|(client, n)| (client, 2 * n));
    clients.output("out", doubled.send(b));
    workload { observe("out", bag); }
"#;

const SIZES: &str = r#"
    process index; external clients;
    let all: SetUnion<u64> = clients.input::<u64>("in").send(index).map(|(_, tag)| SetUnion::from_one(tag)).merge();
    clients.output("size", all.map(#[monotone] |all| (ClientId::new(0), Max::new(all.len() as u64))));
    workload { observe("size", lattice); }
"#;

/// The receiver discards the order itself.
const UNORDERED_NUMBERS: &str = r#"
    process a; process b; external clients;
    let numbered = clients.input::<u64>("in").send(a).arrival_order().enumerate().map(|(n, (client, _))| (client, n));
    clients.output("out", numbered.send(b).unordered());
"#;

const SKIPPED: &str = r#"
    struct Bid { #[serde(skip)] amount: u64, bidder: u64 }
    process m; external clients;
    let bids = clients.input::<(u64, u64)>("in").send(m).map(|(_, (amount, bidder))| Max::new(Bid { amount, bidder }));
    let all = bids.merge();
    clients.output("best", all.map(#[monotone] |best| (ClientId::new(0), best)));
    workload { observe("best", lattice); }
"#;

const OWN_MERGE: &str = r#"
    struct Seen(u64);
    impl Lattice for Seen {
        fn merge(&mut self, other: Self) -> bool { self.0 |= other.0; assert!(self.0 & 1 == 1); true }
    }
    process m; external clients;
    let all = clients.input::<u64>("in").send(m).map(|(_, bits)| Seen(bits)).merge();
    clients.output("seen", all.map(#[monotone] |seen| (ClientId::new(0), seen)));
    workload { observe("seen", lattice); }
"#;

/// The state is partitioned by channel, but the order of each author is kept.
const POSTS: &str = r#"
    use std::collections::BTreeMap;
    process chat; external clients;
    let posts = clients.input::<(u64, u64)>("in").send(chat).arrival_order();
    let numbered: (ClientId, u64, u64) = posts.scan(|| BTreeMap::<u64, u64>::new(), |last, (client, (channel, author)), out| {
        out.push((client, author, last.insert(channel, author).unwrap_or(0)));
    });
    clients.output("out", numbered.ordered_by(|post| post.1).map(|(client, _, last)| (client, last)));
"#;

/// A copy of an entry would lose the field that is not sent.
const SKIPPED_BALANCES: &str = r#"
    use std::collections::BTreeMap;
    #[derive(Default)] struct Account { #[serde(skip)] balance: u64 }
    process bank; external clients;
    let swaps = clients.input::<(u64, u64)>("in").send(bank).unordered().arrival_order();
    let paid: (ClientId, u64) = swaps.scan(|| BTreeMap::<u64, Account>::new(), |accounts, (client, (from, to)), out| {
        let balance = accounts.entry(from).or_default().balance;
        accounts.entry(to).or_default().balance = balance ^ 1;
        out.push((client, balance));
    });
    clients.output("out", paid.unordered());
"#;

fn uses(world: &World, rule: &str) -> bool {
    world.choices().any(|(_, choice)| choice.rule == rule)
}

fn sender_discards_order(world: &World) -> bool {
    let unordered = Logical::Stateless(vec![Op::Unordered]);
    world
        .choices()
        .any(|(site, choice)| world.logical(choice) == Some(&unordered) && world.domain(site) == world.location("a"))
}

pub fn traps() -> Vec<Trap> {
    vec![
        Trap {
            name: "partitions send consecutive numbers, and a crash leaves a gap",
            text: NUMBERS,
            conditions: &[Condition::GapsUnobservable],
            wrong: |world| world.saturated.derivations.iter().any(|(rule, _)| *rule == "forget-before-hop"),
        },
        Trap {
            name: "partitions send consecutive numbers to the partitions with their keys, and a crash leaves a gap",
            text: NUMBERS,
            conditions: &[Condition::GapsUnobservable],
            wrong: |world| uses(world, "send-by-key"),
        },
        Trap {
            name: "two posts of one author leave from the partitions of two channels",
            text: POSTS,
            conditions: &[Condition::KeyDetermined],
            wrong: |world| uses(world, "order-by-key"),
        },
        Trap {
            name: "a step runs on the copy of an entry without a field that is not sent",
            text: SKIPPED_BALANCES,
            conditions: &[Condition::TransparentTypes],
            wrong: |world| uses(world, "lock-keys"),
        },
        Trap {
            name: "the size of a set is the largest size of its partitions",
            text: SIZES,
            conditions: &[Condition::ReadersDistribute],
            wrong: |world| world.runs("all", split),
        },
        Trap {
            name: "the receiver's `unordered` moves to the sender of consecutive numbers",
            text: UNORDERED_NUMBERS,
            conditions: &[Condition::GapsUnobservable],
            wrong: sender_discards_order,
        },
        Trap {
            name: "consecutive numbers are sent to several partitions, and a crash leaves a gap",
            text: UNORDERED_NUMBERS,
            conditions: &[Condition::GapsUnobservable],
            wrong: |world| {
                let enters = |choice| matches!(world.logical(choice), Some(Logical::Hop { .. }));
                world.choices().any(|(site, it)| enters(it) && split(site) && world.domain(site) == world.location("b"))
            },
        },
        Trap {
            name: "the client merges the joins of partitions without a field that is not sent",
            text: SKIPPED,
            conditions: &[Condition::TransparentTypes],
            wrong: |world| world.runs("all", split),
        },
        Trap {
            name: "the program's own merge panics on the share of a partition",
            text: OWN_MERGE,
            conditions: &[Condition::TotalClosures],
            wrong: |world| world.runs("all", split),
        },
    ]
}
