//! The order that each distribution preserves.

use super::Trap;
use crate::support::world::{by, hashed, root, split};
use suki_rewrites::analyses::space::Site;
use suki_rewrites::language::Implementation;
use suki_rewrites::language::condition::Condition;

const SEQUENCE: &str = r#"
    process a; process b; external clients;
    let x = clients.input::<u64>("in").send(a);
    let ordered = x.arrival_order();
    let y = ordered.map(|(client, n)| (client, n + 1));
    let sent = y.send(b);
    let numbered = sent.scan(|| 0u64, |next, (client, n), out| { out.push((client, (*next, n))); *next += 1; });
    let shown = numbered.map(|(client, (slot, _))| (client, slot));
    clients.output("out", shown);
"#;

const ACCOUNTS: &str = r#"
    process bank; external clients;
    struct Deposit { account: u64, amount: u64 }
    let x = clients.input::<Deposit>("in").send(bank);
    let keyed = x.key_by(|(_, deposit)| deposit.account);
    let ordered = keyed.arrival_order();
    let balances = ordered.scan(|| 0u64, |sum, (client, deposit), out| {
        *sum += deposit.amount;
        out.push((client, deposit.amount));
    });
    clients.output("out", balances.values().unique());
"#;

const SENT: &str = r#"
    process till; process bank; external clients;
    struct Deposit { account: u64, amount: u64 }
    let x = clients.input::<Deposit>("in").send(till);
    let keyed = x.key_by(|(_, deposit)| deposit.account).arrival_order();
    let sent = keyed.send(bank);
    let balances = sent.scan(|| 0u64, |sum, (client, deposit), out| {
        *sum += deposit.amount;
        out.push((client, deposit.amount));
    });
    clients.output("out", balances.values().unique());
"#;

const MEMBERS: &str = r#"
    process a; cluster m[3]; external clients;
    let x = clients.input::<u64>("in").send(a).arrival_order().deal(m);
    let keyed = x.key_by(|(member, _)| *member);
    let marked = keyed.scan(|| 0u64, |count, (_, (client, n)), out| { *count += 1; out.push((client, n + *count)); });
    let sent = marked.demux(m);
    let numbered = sent.scan(|| 0u64, |next, (client, n), out| { out.push((client, *next + n)); *next += 1; });
    clients.output("out", numbered.send(a).map(|(_, shown)| shown));
"#;

pub fn traps() -> Vec<Trap> {
    vec![
        Trap {
            name: "a sequence at whichever part",
            text: SEQUENCE,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| world.runs("y", |site| split(site) && !hashed(site)),
        },
        Trap {
            name: "a sequence exchanged from part to part",
            text: SEQUENCE,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| {
                let moves = world.choices_of("ordered");
                moves.iter().any(|(site, choice)| {
                    split(site) && choice.means == Implementation::Move && world.needs(choice).any(split)
                })
            },
        },
        Trap {
            name: "a sequence sent by two parts arrives interleaved",
            text: SEQUENCE,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| {
                let arrivals = world.choices_of("sent");
                arrivals.iter().any(|(site, choice)| {
                    root(site) && matches!(choice.means, Implementation::Enter(_)) && world.needs(choice).any(split)
                })
            },
        },
        Trap {
            name: "a sequence that a client gets from two parts arrives in either order",
            text: SEQUENCE,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| {
                let by_another = |site: &Site| split(site) && site.place.distribution != by("0");
                let outputs = world.choices().filter(|(_, choice)| choice.rule == "implement-sink");
                outputs.into_iter().any(|(_, choice)| world.needs(choice).any(by_another))
            },
        },
        Trap {
            name: "a sequence gathered from parts",
            text: SEQUENCE,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| {
                world.choices_of("y").iter().any(|(site, choice)| {
                    !split(site) && choice.means == Implementation::Move && world.needs(choice).any(split)
                })
            },
        },
        Trap {
            name: "two deposits of one account, partitioned by amount",
            text: ACCOUNTS,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| {
                world.choices_of("ordered").iter().any(|(site, _)| hashed(site) && site.place.distribution != by("0"))
            },
        },
        Trap {
            name: "two deposits of one account, sent by two parts",
            text: SENT,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| {
                let is_sent = world.choices_of("sent").iter().any(|(_, choice)| world.needs(choice).any(split));
                let keyed = world.choices_of("keyed");
                is_sent && keyed.iter().any(|(site, _)| hashed(site) && site.place.distribution != by("0"))
            },
        },
        Trap {
            name: "two deposits of one account, sent to two parts",
            text: SENT,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| {
                world.choices_of("sent").iter().any(|(site, _)| hashed(site) && site.place.distribution != by("0"))
            },
        },
        Trap {
            name: "what one member is sent by two parts",
            text: MEMBERS,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| world.choices_of("sent").iter().any(|(_, choice)| world.needs(choice).any(split)),
        },
        Trap {
            name: "two deposits of one account, exchanged from part to part",
            text: ACCOUNTS,
            conditions: &[Condition::OrderOnWire],
            wrong: |world| {
                world.choices_of("ordered").iter().any(|(site, choice)| {
                    split(site) && choice.means == Implementation::Move && world.needs(choice).any(split)
                })
            },
        },
    ]
}
