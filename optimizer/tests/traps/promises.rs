//! Rewrites that keep the meaning of streams, but change an inferred type, a lossy encoding, a panic or the memory that is freed.

use super::Trap;
use crate::support::world::{World, root};
use suki_ir::Op;
use suki_rewrites::language::Implementation;
use suki_rewrites::language::condition::Condition;

const SECRET: &str = r#"
    struct Account { user: u64, #[serde(skip)] password: u64 }
    process a; process b; cluster m[3]; external clients;
    let x = clients.input::<u64>("in").send(a).map(|(client, n)| (client, Account { user: n, password: n }));
    let direct = x.send(b).map(|(client, account)| (client, account.password));
    let tagged = x.broadcast(m).send(b).map(|(_, (client, account))| (client, account.password));
    let both = x.union(x);
    let once = both.send(b).unique().union(both.broadcast(m).send(b).map(|x| x.1).unique());
    let counted = x.key_by(|(_, account)| account.user).arrival_order()
        .scan(|| 0u64, |n, (client, account), out| { *n += account.password; out.push((client, *n)); });
    clients.output("out", direct.union(tagged));
    clients.output("counted", counted.values());
    clients.output("once", once);
"#;

const ORDERS: &str = r#"
    struct Order { id: u64, total: u64 }
    process shop; process auditor; external clients;
    #[unique(id)] let orders = clients.input::<Order>("in").send(shop);
    let approvals = orders.map(|(_, order)| (order.id, ())).send(auditor).send(shop);
    let pairs = orders.map(|(client, order)| (order.id, (client, order.total))).join(approvals);
    clients.output("out", pairs.filter(|(_, ((_, total), _))| *total > 98).map(|(id, ((client, _), _))| (client, id)));
"#;

fn derives(world: &World, rules: &[&str]) -> bool {
    world.saturated.derivations.iter().any(|(rule, _)| rules.contains(rule))
}

fn moves(world: &World, name: &str) -> bool {
    world.choices_of(name).iter().any(|(_, choice)| choice.means == Implementation::Move)
}

pub fn traps() -> Vec<Trap> {
    let mut traps = types();
    traps.extend(encodings());
    traps.extend(memory());
    traps.extend(panics());
    traps
}

fn types() -> Vec<Trap> {
    let trap = |name, text, wrong| Trap { name, text, conditions: &[Condition::ClosedTypes], wrong };
    vec![
        trap(
            "two maps with one text collect into a list and a set, and are merged",
            r#"
                use std::collections::BTreeSet;
                process a; external clients;
                let x = clients.input::<Vec<u64>>("in").send(a);
                let all: (ClientId, Vec<u64>) = x.map(|(client, tags)| (client, tags.into_iter().collect()));
                let distinct: (ClientId, BTreeSet<u64>) = x.map(|(client, tags)| (client, tags.into_iter().collect()));
                clients.output("all", all);
                clients.output("distinct", distinct);
            "#,
            |world| world.stream("all") == world.stream("distinct"),
        ),
        trap(
            "a literal gets its type from a union, and a filter passes the union",
            r#"
                process a; process b; external clients;
                let x = clients.input::<u64>("in").send(a);
                let both = x.map(|(client, _)| (client, 3)).send(b).union(x.send(b));
                clients.output("out", both.filter(|(_, grams)| *grams > 2));
            "#,
            |world| derives(world, &["stateless-before-union"]),
        ),
        trap(
            "a filter's parameter decides what is parsed, and the filter is rewritten",
            r#"
                process a; external clients;
                let x = clients.input::<(u64, String)>("in").send(a);
                let pairs = x.map(|(_, (id, text))| (id, text.parse().unwrap_or(0))).join(x.map(|(c, (id, _))| (id, c)));
                let valid = pairs.filter(|(_, (n, _)): &(u64, (u8, ClientId))| *n > 0);
                clients.output("out", valid.map(|(id, (_, client))| (client, id)));
            "#,
            |world| derives(world, &["filter-before-join"]),
        ),
        trap(
            "a stream of unknown type is sent to a helper",
            r#"
                process a; external clients;
                let compared = clients.input::<u64>("in").send(a).map(|(client, n)| (client, n.cmp(&3)));
                clients.output("out", compared.map(|(client, order)| (client, order as i8)));
            "#,
            |world| moves(world, "compared"),
        ),
    ]
}

fn encodings() -> Vec<Trap> {
    let trap = |name, text, wrong| Trap { name, text, conditions: &[Condition::TransparentTypes], wrong };
    vec![
        trap("a field that is not encoded is read or compared before a hop", SECRET, |world| {
            derives(world, &["push-down", "push-down-tagged", "unique-early", "combine-early"])
        }),
        trap("a field that is not encoded is sent to a helper", SECRET, |world| moves(world, "x")),
        trap(
            "elements that differ in a field that is not encoded are taken to be distinct after a hop",
            r#"
                struct Visit { page: u64, #[serde(skip)] nth: u64 }
                process a; process b; external clients;
                let x = clients.input::<u64>("in").send(a).map(|(client, nth)| (client, Visit { page: 0, nth }));
                clients.output("out", x.unique().send(b).unique());
            "#,
            |world| derives(world, &["unique-elimination"]),
        ),
        trap(
            "a process sends itself a field that is not encoded, and a helper receives it",
            r#"
                struct Visit { #[serde(skip)] nth: u64 }
                process a; external clients;
                let back = clients.input::<u64>("in").send(a).map(|(client, nth)| (client, Visit { nth })).send(a);
                clients.output("out", back.map(|(client, visit)| (client, visit.nth)));
            "#,
            |world| world.choices_of("back").iter().any(|(site, _)| !root(site)),
        ),
    ]
}

fn panics() -> Vec<Trap> {
    let trap = |name, text, wrong| Trap { name, text, conditions: &[Condition::TotalClosures], wrong };
    vec![
        trap(
            "a division by zero ends the sender in place of the receiver",
            r#"
                process a; process b; cluster m[3]; external clients;
                let x = clients.input::<u64>("in").send(a);
                clients.output("direct", x.send(b).map(|(client, n)| (client, 100 / n)));
                clients.output("tagged", x.broadcast(m).send(b).filter(|(_, (_, n))| 100 / *n > 1).map(|x| x.1));
            "#,
            |world| {
                let divides = |op: &Op| op.closures().iter().any(|closure| closure.text().contains("100 /"));
                world.choices().any(|(site, choice)| {
                    matches!(world.logical(choice), Some(suki_rewrites::Logical::Stateless(stages)) if stages.iter().any(divides))
                        && site.place.role.domain() != world.location("b")
                })
            },
        ),
        trap(
            "a filter divides by a zero that has no partner in the join",
            r#"
                process a; external clients;
                let x = clients.input::<u64>("in").send(a);
                let pairs = x.map(|(client, n)| (n, client)).join(x.filter(|x| x.1 > 0).map(|x| (x.1, ())));
                clients.output("out", pairs.filter(|(n, _)| 100 / *n > 1).map(|(n, (client, ()))| (client, n)));
            "#,
            |world| derives(world, &["filter-before-join"]),
        ),
    ]
}

fn memory() -> Vec<Trap> {
    let trap = |name, text, wrong| Trap { name, text, conditions: &[Condition::StateIsFreed], wrong };
    vec![
        trap("a filter before a join leaves approvals without orders", ORDERS, |world| {
            derives(world, &["filter-before-join"])
        }),
        trap("replicated approvals meet their order at one part only", ORDERS, |world| {
            world.choices().any(|(_, choice)| choice.rule == "implement-join-replicated")
        }),
        trap(
            "senders remember every reading, where the receiver remembers 16 levels",
            r#"
                process a; cluster m[3]; external clients;
                let readings = clients.input::<u64>("in").send(a).broadcast(m).send(a);
                clients.output("out", readings.map(|(_, (client, n))| (client, n % 16)).unique());
            "#,
            |world| {
                let is_whole = |(site, choice): (&suki_rewrites::analyses::space::Site, _)| {
                    let inferred = &world.saturated.encoded.graph[site.stream].data.stream().inferred;
                    let is_unique = world.logical(choice) == Some(&suki_rewrites::Logical::Keyed(Op::Unique));
                    is_unique && inferred.to_string() == "(ClientId, u64)" && reads_hop(world, choice)
                };
                world.choices().any(is_whole)
            },
        ),
    ]
}

/// Whether a choice at the members reads the broadcast itself, before any map.
fn reads_hop(world: &World, choice: &suki_rewrites::analyses::space::Choice) -> bool {
    let encoded = &world.saturated.encoded;
    let broadcast =
        encoded.program().operator_ids().find(|id| encoded.program().operator(*id).op.name() == "broadcast");
    let class = broadcast.and_then(|id| encoded.classes[id.index()]).map(|class| encoded.graph.find(class));
    world.needs(choice).any(|need| Some(need.stream) == class)
}

#[test]
fn a_declaration_lets_a_type_cross_channels() {
    let world = World::of(&SECRET.replace("struct Account", "#[transparent] struct Account"), &[]);
    assert!(derives(&world, &["push-down"]) && moves(&world, "x"));
}

#[test]
fn an_annotation_lets_the_readers_of_a_literal_move() {
    let text = r#"
        process a; process b; external clients;
        let x = clients.input::<u64>("in").send(a);
        let letters: (ClientId, u64) = x.map(|(client, _)| (client, 3));
        clients.output("out", letters.send(b).union(x.send(b)).filter(|(_, grams)| *grams > 2));
    "#;
    assert!(derives(&World::of(text, &[]), &["stateless-before-union"]));
}
