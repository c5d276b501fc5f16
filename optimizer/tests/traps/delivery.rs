//! The delivery promises: each sender's order, watermarks behind their data, and `source_iter` before inputs.

use super::Trap;
use crate::support::world::{World, by, root, split};
use suki_rewrites::language::Implementation;
use suki_rewrites::language::condition::Condition;

/// Numbers the writes of all clients. The stage before may be spread.
const WRITES: &str = r#"
    process front; process store; external clients;
    struct Write { to: ClientId, text: u64 }
    let writes = clients.input::<Write>("in").send(front);
    let staged = writes.map(|(client, write)| (write.to, client, write.text));
    let relayed = staged.send(store);
    let checked = relayed.map(|(to, client, text)| (to, client, text + 1));
    clients.output("out", checked.arrival_order().enumerate().map(|(n, (_, client, _))| (client, n)));
"#;

/// Each member numbers its reports, and the leader relies on that order.
const REPORTS: &str = r#"
    process leader; cluster members[2]; external clients;
    let numbered = clients.input::<u64>("in").broadcast(members).arrival_order().enumerate();
    let reports = numbered.map(|(n, (client, _))| (client, n));
    let heard = reports.send(leader).arrival_order().enumerate();
    clients.output("out", heard.map(|(n, (_, (client, _)))| (client, n)));
"#;

/// Puts and gets of one input enter a tick on two paths.
const REGISTERS: &str = r#"
    process store; external clients; tick t at store;
    struct Request { key: u64, value: u64 }
    let requests = clients.input::<Request>("in").send(store);
    let puts = requests.filter(|(_, request)| request.value > 0).map(|(_, request)| (request.key, request.value));
    let gets = requests.filter(|(_, request)| request.value <= 0).map(|(client, request)| (request.key, client));
    let found = gets.batch(t).join(puts.batch(t).persist()).all_ticks();
    clients.output("out", found.map(|(_, pair)| pair));
"#;

const WINDOW: &str = r#"
    process sequencer; process joiner; external clients;
    let events = clients.input::<u64>("in").send(sequencer).arrival_order().enumerate().send(joiner);
    let views = events.map(|(time, (client, _))| (time, client));
    let clicks = events.map(|(time, (_, ad))| (time, ad));
    let marks = events.map(|(time, _)| time);
    let pairs = views.join(clicks).until(marks, |time| *time);
    clients.output("out", pairs.map(|(_, pair)| pair));
"#;

const SEEDED: &str = r#"
    process server; external clients;
    let list: (u64, Option<ClientId>) = server.source_iter(|| vec![(1u64, None)]);
    let asks: (u64, Option<ClientId>) =
        clients.input::<u64>("in").send(server).map(|(client, item)| (item, Some(client)));
    let counted = list.union(asks).key_by(|(item, _)| *item).arrival_order().enumerate();
    clients.output("out", counted.values().filter_map(|(n, (_, client))| Some((client?, n))));
"#;

const TRANSFERS: &str = r#"
    process bank; external clients; tick t at bank;
    let halves: i64 = clients.input::<i64>("in").send(bank).flat_map(|(_, amount)| [-amount, amount]);
    let total = halves.fold(|| 0i64, #[commutative] |sum, half| *sum += half).snapshot(t);
    let audits = clients.input::<u64>("audits").send(bank).batch(t);
    clients.output("out", audits.cross_singleton(total).map(|((client, _), total)| (client, *total)).all_ticks());
"#;

const INDEXED: &str = r#"
    process front; #[rejoin] #[durable(lazy)] cluster stores[1]; external clients;
    let orders = clients.input::<u64>("in").send(front).unordered().broadcast(stores);
    let items = orders.map(|(client, item)| (item, client));
    let sold = items.key_by(|(item, _)| *item).arrival_order().enumerate();
    clients.output("sold", sold.values().map(|(n, (_, client))| (client, n)));
    #[synced] let receipts = orders.send(front);
    clients.output("out", receipts.map(|(_, receipt)| receipt));
"#;

/// Whether the stream may be at whichever part because it is spread by a field that `fits`.
fn is_widened(world: &World, name: &str, fits: impl Fn(&suki_rewrites::Distribution) -> bool) -> bool {
    let widened = world.choices_of(name).into_iter().filter(|(_, choice)| choice.means == Implementation::Widen);
    widened.flat_map(|(_, choice)| world.needs(choice)).any(|need| fits(&need.place.distribution))
}

fn is_moved(world: &World, name: &str) -> bool {
    world.choices_of(name).iter().any(|(_, choice)| choice.means == Implementation::Move)
}

pub fn traps() -> Vec<Trap> {
    vec![
        Trap {
            name: "two writes of one client pass different parts, and are swapped before the state",
            text: WRITES,
            conditions: &[Condition::SenderOrder],
            wrong: |world| is_widened(world, "writes", |spread| *spread != by("0")),
        },
        Trap {
            name: "behind a second hop, writes are spread by a client who is not their sender",
            text: WRITES,
            conditions: &[Condition::SenderOrder],
            wrong: |world| is_widened(world, "relayed", |spread| *spread == by("0")),
        },
        Trap {
            name: "a member's sequence is sent by several of its parts",
            text: REPORTS,
            conditions: &[Condition::SenderOrder],
            wrong: |world| {
                let members = world.location("members");
                let mut hops = world.choices().filter(|(_, choice)| matches!(choice.means, Implementation::Enter(_)));
                hops.any(|(_, hop)| world.needs(hop).any(|from| split(from) && world.domain(from) == members))
            },
        },
        Trap {
            name: "a get overtakes the put before it, which takes another channel to their tick",
            text: REGISTERS,
            conditions: &[Condition::SenderOrder],
            wrong: |world| is_moved(world, "puts") || is_moved(world, "gets"),
        },
        Trap {
            name: "the watermark of one part overtakes the events of another",
            text: WINDOW,
            conditions: &[Condition::WatermarkBehindData],
            wrong: |world| world.runs("pairs", |site| !root(site)),
        },
        Trap {
            name: "the watermark is computed at the sender, and overtakes the events on a hop of its own",
            text: WINDOW,
            conditions: &[Condition::WatermarkBehindData],
            wrong: |world| {
                world.choices_of("marks").iter().any(|(_, choice)| matches!(choice.means, Implementation::Enter(_)))
            },
        },
        Trap {
            name: "a request reaches a part before the items of source_iter do",
            text: SEEDED,
            conditions: &[Condition::ItemsFirst],
            wrong: |world| world.runs("counted", split) || is_moved(world, "list"),
        },
        Trap {
            name: "an audit sees one half of a transfer",
            text: TRANSFERS,
            conditions: &[Condition::SiblingsTogether],
            wrong: |world| {
                let choices = world.choices_of("halves");
                choices
                    .iter()
                    .any(|(_, choice)| choice.means == Implementation::Move && !choice.rule.ends_with("-together"))
            },
        },
        Trap {
            name: "a receipt leaves while its order is in flight to the table",
            text: INDEXED,
            conditions: &[Condition::CommitsCoverState],
            wrong: |world| is_moved(world, "orders") || is_moved(world, "items"),
        },
    ]
}

/// The promises leave the rewrites that keep them.
#[test]
fn stages_are_spread_by_their_sender_and_ticks_by_one_key() {
    let writes = World::of(WRITES, &[]);
    assert!(is_widened(&writes, "writes", |spread| *spread == by("0")));
    assert!(is_widened(&writes, "relayed", |spread| *spread == by("1")));
    assert!(World::of(REGISTERS, &[]).runs("found", split));
    let given_up = WINDOW.replace("views.join(clicks)", "views.unordered().join(clicks.unordered())");
    assert!(World::of(&given_up, &[]).runs("pairs", split));
}
