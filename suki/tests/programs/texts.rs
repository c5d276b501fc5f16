//! What becomes of closures, names and constants in the text of a program.

use crate::Clients;
use suki::prelude::*;

#[suki::process]
pub struct Leader;
#[suki::cluster(3)]
pub struct Members;

const LIMIT: u64 = 100;

/// The program's text.
fn text<Places>(program: impl suki::Protocol<Places>) -> String {
    suki::build(program).unwrap_or_else(|problems| panic!("{problems}")).program.to_string()
}

/// Says which line is missing.
#[track_caller]
fn has(text: &str, lines: &[&str]) {
    for line in lines {
        assert!(text.contains(line), "no `{line}` in\n{text}");
    }
}

mod once {
    use super::{Leader, Stream};

    #[suki::data]
    pub struct Order {
        pub id: u64,
    }

    fn price(id: u64) -> u64 {
        id
    }

    #[suki::flow]
    pub fn priced(all: Stream<u64, Leader>) -> Stream<u64, Leader> {
        all.map(|id| Order { id }).map(|order| price(order.id))
    }
}

mod twice {
    use super::{Leader, Stream};

    #[suki::data]
    pub struct Order {
        pub id: u64,
        pub times: u64,
    }

    fn price(id: u64) -> u64 {
        2 * id
    }

    #[suki::flow]
    pub fn priced(all: Stream<u64, Leader>) -> Stream<u64, Leader> {
        all.map(|id| Order { id, times: 2 }).map(|order| price(order.id))
    }
}

#[suki::flow]
fn same_text(leader: Leader, clients: Clients) {
    let ids = clients.input::<u64>("requests").send(leader).map(|(_, id)| id);
    let one = once::priced(ids);
    let two = twice::priced(ids);
    clients.output("one", one.map(|id| (ClientId::new(1), id)));
    clients.output("two", two.map(|id| (ClientId::new(2), id)));
}

/// One text is one function to the optimizer, and one name one type.
#[test]
fn two_functions_have_two_texts() {
    let text = text(same_text);
    has(
        &text,
        &[
            "|order| price(order.id)",
            "|order| texts::twice::price(order.id)",
            "|id| Order { id }",
            "|id| Order_2 { id, times: 2 }",
            "struct Order_2 {",
        ],
    );
}

#[suki::flow]
fn result_types(leader: Leader, clients: Clients) {
    let ids = clients.input::<u32>("requests").send(leader).map(|(_, id)| id);
    let wide: Stream<u64, Leader> = ids.map(|id| id.into());
    let wider: Stream<i64, Leader> = ids.map(|id| id.into());
    clients.output("wide", wide.map(|id| (ClientId::new(1), id)));
    clients.output("wider", wider.map(|id| (ClientId::new(2), id)));
}

#[test]
fn one_text_with_two_result_types_says_them() {
    has(&text(result_types), &["|id| id.into()", "|id| -> i64 { id.into() }"]);
}

/// Parts of programs are ordinary functions: generic, with numbers, used several times.
#[suki::flow]
fn acknowledged<T: Data + Eq + std::hash::Hash, L: Process>(
    all: Stream<T, L>,
    by: Members,
    enough: usize,
) -> Stream<T, L> {
    let votes = all.broadcast(by).send(all_at(all));
    votes.quorum(|vote| vote.clone(), enough)
}

/// The place of a stream.
fn all_at<T: Data, L: Process>(_: Stream<T, L>) -> L {
    L::given()
}

#[suki::flow]
fn functions(leader: Leader, members: Members, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let factor = 3;
    let scaled = requests.map(|(client, id)| (id * factor, client));
    #[rate(1.0)]
    let first = acknowledged(scaled, members, 2);
    let second = acknowledged(first, members, 3);
    clients.output("replies", second.filter(|(id, _)| *id < LIMIT).map(|(id, client)| (client, id)));
}

#[test]
fn functions_can_be_used_several_times() {
    has(
        &text(functions),
        &[
            "const LIMIT: u64 = 100;",
            "|(client, id)| (id * 3, client)",
            "let first_votes = scaled.broadcast(members).send(leader);",
            "#[rate(1.0)]\nlet first = first_votes.quorum(|vote| vote.clone(), 2);",
            "let second_votes = first.broadcast(members).send(leader);",
            "second_votes.quorum(|vote| vote.clone(), 3)",
            "|(id, _)| *id < LIMIT",
        ],
    );
}

mod counting {
    use suki::prelude::*;

    /// How often each key has come, for whoever asked last.
    #[suki::flow]
    pub fn counted<T: Data, K: Data + Eq + std::hash::Hash, L: Location>(
        all: Stream<T, L>,
        key: impl Fn(&T) -> K + Send + Sync + 'static,
    ) -> Keyed<K, (u64, T), L> {
        keyed(all, key).enumerate()
    }

    #[suki::flow]
    fn keyed<T: Data, K: Data + Eq + std::hash::Hash, L: Location>(
        all: Stream<T, L>,
        by: impl Fn(&T) -> K + Send + Sync + 'static,
    ) -> Keyed<K, T, L> {
        all.key_by(by).arrival_order()
    }
}

#[suki::flow]
fn given_closures(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let groups = 7;
    let counted = counting::counted(requests, |(_, id)| id % groups);
    clients.output("replies", counted.values().map(|(count, (client, _))| (client, count)));
}

#[test]
fn functions_can_be_given_closures() {
    has(&text(given_closures), &[".key_by(|(_, id)| id % 7)\n"]);
}

/// Streams may be made in loops, and closures may be functions.
#[suki::flow]
fn loops(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let shards: Vec<_> = (0..2u64).map(|shard| requests.filter(|(_, id)| id % 2 == shard)).collect();
    for (at, shard) in shards.into_iter().enumerate() {
        let text = ["even", "odd"][at];
        let named = shard.map(|(client, id)| (client, (id, text.to_string()))).inspect(describe);
        clients.output(text, named);
    }
}

fn describe((client, element): &(ClientId, (u64, String))) -> String {
    format!("{client:?} {element:?}")
}

#[test]
fn streams_are_made_in_loops() {
    has(
        &text(loops),
        &[
            "|(_, id)| id % 2 == 0",
            "|(_, id)| id % 2 == 1",
            "(client, (id, \"odd\".to_string()))",
            "inspect(|x| describe(x))",
            "clients.output(\"even\", ",
            "use crate::describe;",
        ],
    );
}

#[suki::process(machine = "n2-standard-4", region = "us-east1", cpu = 2, memory_mib = 512)]
struct Store;
#[suki::cluster(LIMIT as usize / 50, name = "copies", cpu = 0.5)]
struct Backups;
#[suki::tick(Store)]
struct Round;

#[suki::flow]
fn everything(store: Store, backups: Backups, clients: Clients, round: Round) {
    suki::separate(store, backups);
    let requests = clients.input::<(u64, u64)>("requests").send(store).persist_to("log");
    let old = store.recover::<(ClientId, (u64, u64))>("log");
    let known = requests.union(old).unique().map(|(_, pair)| pair).unique().key_by(|(key, _)| *key).unordered();
    let counted = known.count().snapshot(round).entries();
    let largest = known
        .reduce(
            #[commutative]
            |most, pair| *most = pair.max(*most),
        )
        .snapshot(round)
        .keys();
    let beats = store.interval(Duration::from_millis(100)).batch(round);
    #[accept(S0030)]
    let first = beats.first().filter_if_none(beats.defer_tick().last());
    let start = round.first_tick().filter_if_some(first);
    let fresh = counted.anti_join(largest).delta().sort().enumerate();
    let told = fresh.cross_singleton(beats.count()).map(|((at, (key, count)), beat)| (at + beat, (key, count)));
    let news =
        start.flat_map(|()| [(0, (0, 0))]).union(told).unordered().all_ticks_atomic().end_atomic().arrival_order();
    let pairs = news.cross_product(store.source_iter(|| [1u64, 2])).arrival_order().round_robin(backups);
    let low = pairs.map(|((at, _), _)| at).inspect(|at| format!("at {at}"));
    let once = pairs.unique_until(low, |((at, _), _)| *at).arrival_order().enumerate();
    let dice = backups.random(Duration::from_secs(1)).map(|dice| (dice, ()));
    let drawn = once.map(|(at, _)| (at, ())).join(dice).map(|(at, _)| (ClientId::new(at), at));
    clients.output("drawn", drawn.key_by(|(client, _)| *client).arrival_order().values());
    clients.deliver_times("requests", "drawn", |(key, _): &(u64, u64), at: &u64| key == at, 2);
    clients.answer("requests", "drawn", |(key, _): &(u64, u64), at: &u64| key == at);
    clients.unanswered("requests", |(key, _): &(u64, u64)| *key > LIMIT);
    clients.invariant(
        "drawn",
        || 0,
        |sum, at: &u64| {
            *sum += *at;
            *sum < 10
        },
    );
}

/// What none of the examples has.
#[test]
fn every_operator_has_its_text() {
    let text = text(everything);
    has(
        &text,
        &[
            "#[machine(\"n2-standard-4\")] #[region(\"us-east1\")] #[cpu(2.0)] #[memory_mib(512)]\nprocess store;",
            "#[cpu(0.5)]\ncluster copies[LIMIT as usize / 50];",
            "separate(store, copies);",
            "store.recover::<(ClientId, (u64, u64))>(\"log\")",
            ".deal(copies)",
            ".until(low, |((at, _), _)| *at)",
            "deliver(\"requests\", \"drawn\", |(key, _), at| key == at, 2);",
        ],
    );
    let (read, found) = suki_ir::parse(&text);
    assert!(found.is_empty() && read.to_string() == text, "{found:?}\n{text}");
}

#[suki::external(region = "us-east-1, eu-west-1")]
struct Visitors;

#[suki::flow]
fn visited(leader: Leader, visitors: Visitors) {
    visitors.output("replies", visitors.input::<u64>("requests").send(leader));
}

#[test]
fn clients_keep_their_regions() {
    has(&text(visited), &["#[region(\"us-east-1, eu-west-1\")]\nexternal visitors;"]);
}

#[suki::flow]
fn slots(leader: Leader, clients: Clients) {
    clients.output("replies", clients.input::<(u64, char)>("requests").send(leader).in_order(|(_, (slot, _))| *slot));
}

#[test]
fn slots_are_released_in_order() {
    has(&text(slots), &[".key_by(|(_, (slot, _))| *slot)", "waiting.entry(slot)"]);
    let sent = [(2u64, 'c'), (2, 'x'), (0, 'a'), (4, 'e'), (0, 'y'), (1, 'b')];
    let released = suki::simulate(slots).send("requests", sent).replies::<(u64, char)>("replies");
    assert_eq!(released, [(0, 'a'), (1, 'b'), (2, 'c')]);
}
