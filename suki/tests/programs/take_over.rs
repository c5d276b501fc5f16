//! A program whose state goes from plan to plan answers as one that has never stopped.

use crate::{Clients, Round, Shop};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Display;
use std::path::Path;
use std::rc::Rc;
use suki::native::Executable;
use suki::prelude::*;
use suki::{Flow, Rng};
use suki_ir::Program;
use suki_runtime::host::{Host, Receiver, random};
use suki_runtime::keep::Image;
use suki_runtime::wire::WireError;
use suki_runtime::{Instance, Net, Node, Place, Recovered, Sender};

#[suki::data]
pub struct Ask {
    pub id: u64,
    pub item: u32,
    pub buyer: u16,
}

#[suki::data]
struct Books {
    sold: BTreeMap<u32, u64>,
    buyers: BTreeSet<(u16, u32)>,
}

#[suki::flow]
fn keyed(shop: Shop, clients: Clients) {
    let asks = clients.input::<Ask>("asks").send(shop);
    let sold = asks.key_by(|(_, ask)| (ask.buyer, ask.item)).arrival_order().scan(
        || 0_u64,
        |sold, (client, ask), out| {
            *sold += 1;
            out.push((client, (ask.id, *sold)));
        },
    );
    let firsts = asks.map(|(client, ask)| (client, (u64::from(ask.item), 0))).unique();
    clients.output("told", sold.values().union(firsts));
    clients.drive("asks", |i, rng| Ask { id: i, item: rng.below(1_000) as u32, buyer: 0 });
    clients.observe("told", View::Bag);
}

#[suki::flow]
fn tables(shop: Shop, clients: Clients) {
    let told = clients.input::<Ask>("asks").send(shop).arrival_order().scan(
        || Books { sold: BTreeMap::new(), buyers: BTreeSet::new() },
        |books, (client, ask), out| {
            let is_new = books.buyers.insert((ask.buyer, ask.item));
            let sold = books.sold.entry(ask.item).or_insert(0);
            *sold += 1;
            out.push((client, (ask.id, *sold, is_new)));
        },
    );
    clients.output("told", told);
    clients.drive("asks", |i, rng| Ask { id: i, item: rng.below(1_000) as u32, buyer: 0 });
    clients.observe("told", View::Bag);
}

/// The second component of each key is a loop variable, and one access is a range.
#[suki::flow]
fn shelves(shop: Shop, clients: Clients) {
    let told = clients.input::<Ask>("asks").send(shop).arrival_order().scan(
        || BTreeMap::<(u32, u16), u64>::new(),
        |sold, (client, ask), out| {
            for shelf in 0..=ask.buyer {
                *sold.entry((ask.item, shelf)).or_insert(0) += 1;
            }
            let all: u64 = sold.range((ask.item, 0)..=(ask.item, u16::MAX)).map(|(_, count)| *count).sum();
            out.push((client, (ask.id, all)));
        },
    );
    clients.output("told", told);
    clients.drive("asks", |i, rng| Ask { id: i, item: rng.below(1_000) as u32, buyer: 0 });
    clients.observe("told", View::Bag);
}

#[suki::data]
struct Prices {
    by_buyer: Vec<u64>,
    paid: BTreeMap<u32, u64>,
}

/// Every partition has the constant list.
#[suki::flow]
fn priced(shop: Shop, clients: Clients) {
    let told = clients.input::<Ask>("asks").send(shop).arrival_order().scan(
        || Prices { by_buyer: vec![3, 5, 7, 11], paid: BTreeMap::new() },
        |prices, (client, ask), out| {
            let paid = prices.paid.entry(ask.item).or_insert(0);
            *paid += prices.by_buyer[ask.buyer as usize];
            out.push((client, (ask.id, *paid)));
        },
    );
    clients.output("told", told.unordered());
}

#[suki::flow]
fn pairs(shop: Shop, clients: Clients) {
    let asks = clients.input::<Ask>("asks").send(shop);
    let many = asks.map(|(client, ask)| (ask.item, (client, ask.id)));
    let few = asks.filter_map(|(_, ask)| (ask.buyer == 0).then_some((ask.item, ask.id)));
    let told = many.join(few).map(|(_, ((client, id), other))| (client, (id, other)));
    clients.output("told", told);
}

/// Every two items have their own block of positions.
#[suki::flow]
fn slots(shop: Shop, clients: Clients) {
    let asks = clients.input::<Ask>("asks").send(shop);
    let marks = clients.input::<u64>("marks").send(shop).map(|(_, mark)| mark);
    let all = asks.map(|(client, ask)| (ask.item as u64 * 32, (client, ask.id)));
    let pairs = all.join_until(
        all,
        marks,
        #[cost_ns(5000)]
        |slot| *slot,
    );
    clients.output("told", pairs.map(|(_, ((client, id), (_, other)))| (client, (id, other))));
    clients.drive("asks", |i, rng| Ask { id: i, item: rng.below(1_000) as u32, buyer: 0 });
    clients.observe("told", View::Bag);
}

#[suki::cluster(2)]
struct Counters;

/// Each kind of network operator connects locations that may share processes.
#[suki::flow]
fn colocated(shop: Shop, counters: Counters, clients: Clients) {
    suki::colocate(shop, counters);
    let asks = clients.input::<Ask>("asks").send(shop);
    let counted = asks.broadcast(counters).key_by(|(_, ask)| ask.item).arrival_order().scan(
        || 0_u64,
        #[cost_ns(2000)]
        |count, (client, ask), out| {
            *count += 1;
            out.push((client, ask, *count));
        },
    );
    let sold = counted.values().send(shop).key_by(|(_, (_, ask, _))| ask.item).arrival_order().scan(
        || 0_u64,
        |sold, (_, (client, ask, count)), out| {
            *sold += 1;
            out.push((MemberId::<Counters>::new(ask.item % 2), (client, (ask.id, count + *sold))));
        },
    );
    clients.output("told", sold.values().demux(counters));
}

#[suki::process]
struct Stock;

/// Both scans have the same semantic hash and no name, and their fused plan writes them in the other order.
#[suki::flow]
fn twins(shop: Shop, stock: Stock, clients: Clients) {
    suki::colocate(shop, stock);
    let asks = clients.input::<Ask>("asks").send(shop);
    let few = asks.filter(|(_, ask)| ask.buyer == 0).send(stock);
    let many = asks.filter(|(_, ask)| ask.buyer != 0).send(stock);
    let told = many
        .map(|(client, ask)| (client, ask.id, ask.item))
        .filter(|it| it.2 > 0)
        .key_by(|it| it.2)
        .arrival_order()
        .scan(
            || 0_u64,
            #[cost_ns(20_000)]
            |count, (client, id, _), out| {
                *count += 1;
                out.push((client, (id, *count)));
            },
        )
        .values()
        .union(
            few.map(|(client, ask)| (client, ask.id, ask.item))
                .filter(|it| it.2 > 0)
                .key_by(|it| it.2)
                .arrival_order()
                .scan(
                    || 0_u64,
                    #[cost_ns(20_000)]
                    |count, (client, id, _), out| {
                        *count += 1;
                        out.push((client, (id, *count)));
                    },
                )
                .values(),
        );
    clients.output("told", told);
}

#[suki::flow]
fn counted(shop: Shop, round: Round, clients: Clients) {
    let count = clients.input::<Ask>("asks").send(shop).count();
    clients.output("told", count.snapshot(round).map(|count| (ClientId::new(0), count)).all_ticks());
}

#[suki::flow]
fn summed_by_key(shop: Shop, round: Round, clients: Clients) {
    let asks = clients.input::<Ask>("asks").send(shop);
    let sums = asks.key_by(|(_, ask)| ask.item).fold(
        || 0_u64,
        #[commutative]
        |sum, (_, ask)| *sum += ask.id,
    );
    let best = sums.snapshot(round).entries().map(|(item, sum)| (sum, item)).max();
    clients.output("told", best.map(|best| (ClientId::new(0), best)).all_ticks());
}

#[suki::flow]
fn lowest_by_key(shop: Shop, round: Round, clients: Clients) {
    let bids = clients.input::<Ask>("asks").send(shop).map(|(_, ask)| (ask.item, ask.id));
    let lowest = bids.batch(round).persist().key_by(|(item, _)| *item).min();
    #[rate(0.0)]
    let told = lowest.values().max().map(|bid| (ClientId::new(0), bid)).all_ticks();
    clients.output("told", told);
}

#[suki::data]
#[serde(rename_all = "UPPERCASE")]
struct Totals {
    by_buyer: [u64; 4],
    checksum: u8,
    last: Option<u64>,
}

#[suki::flow]
fn totals(shop: Shop, round: Round, clients: Clients) {
    let totals = clients.input::<Ask>("asks").send(shop).fold(
        || Totals { by_buyer: [0; 4], checksum: 0, last: None },
        #[commutative]
        |totals, (_, ask)| {
            totals.by_buyer[ask.buyer as usize] += 1;
            totals.checksum = totals.checksum.wrapping_add(ask.item as u8);
            totals.last = totals.last.max(Some(ask.id));
        },
    );
    clients.output("told", totals.snapshot(round).map(|totals| (ClientId::new(0), totals)).all_ticks());
}

#[suki::flow]
fn totals_by_key(shop: Shop, round: Round, clients: Clients) {
    let totals = clients.input::<Ask>("asks").send(shop).key_by(|(_, ask)| ask.item).fold(
        || (0_u64, u64::MAX),
        #[commutative]
        |totals, (_, ask)| *totals = (totals.0 + 1, totals.1.min(ask.id)),
    );
    clients.output("told", totals.snapshot(round).values().max().map(|best| (ClientId::new(0), best)).all_ticks());
}

#[suki::data]
#[serde(rename_all = "snake_case")]
enum Note {
    Put { text: u64, name: String },
    Get { name: String },
    Delete(String),
    Claim(u32),
}

#[suki::flow]
fn notes(shop: Shop, clients: Clients) {
    let told = clients.input::<Note>("asks").send(shop).arrival_order().scan(
        || (BTreeMap::<String, u64>::new(), BTreeSet::<u32>::new()),
        |(notes, claimed), (client, note), out| {
            let old = match note {
                Note::Put { name, text } => notes.insert(name, text),
                Note::Get { name } => notes.get(&name).copied(),
                Note::Delete(name) => notes.remove(&name),
                Note::Claim(number) => claimed.insert(number).then_some(0),
            };
            out.push((client, old));
        },
    );
    clients.output("told", told.unordered());
}

/// A node that its host does not have alone.
struct Lent(Rc<RefCell<Box<dyn Node>>>);

impl Node for Lent {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        self.0.borrow_mut().receive(channel, from, payload)
    }
    fn turn(&mut self, net: &mut Net) {
        self.0.borrow_mut().turn(net);
    }
}

/// Migrates the `states` of each member to its processes in a plan, and sends one request after the other. Returns the replies, sorted.
pub fn go_on(one: &Executable, states: &mut Vec<Vec<Image>>, asks: &[Ask]) -> Vec<Vec<u8>> {
    go_on_at(one, states, asks, |_| "asks")
}

/// Like [`go_on`], but sends each request to its `port`.
pub fn go_on_at<T: suki::native::Element>(
    one: &Executable,
    states: &mut Vec<Vec<Image>>,
    asks: &[T],
    port: fn(&T) -> &'static str,
) -> Vec<Vec<u8>> {
    let (plan, client) = (one.plan(), ClientId::new(0));
    let clients = [(plan.roles.iter().position(|role| role.process.is_none()).expect("it has clients") as u16, client)];
    let mut nodes = Vec::new();
    let mut start = |place: Place| {
        let mut node = one.node(place, random);
        let own = states.get(place.member as usize).map_or(&[][..], Vec::as_slice);
        Image::take_over(own, place.part, &mut node).expect("the state fits");
        let node = Rc::new(RefCell::new(node));
        nodes.push((place.member as usize, node.clone()));
        let node = Box::new(Lent(node));
        (place, Host::start(plan, place, 1, node, &Recovered::default(), &clients).expect("it starts"))
    };
    let mut hosts: BTreeMap<Place, Host> = plan.places().map(&mut start).collect();
    let (mut replies, mut open) = (Vec::new(), VecDeque::new());
    for ask in asks {
        assert!(one.send(port(ask), client, ask, |channel, to, payload| {
            open.push_back((plan.place(to).expect("it runs"), channel, Sender::Client(client), payload.to_vec()));
        }));
        while let Some((place, channel, from, payload)) = open.pop_front() {
            let host = hosts.get_mut(&place).expect("it runs");
            host.receive(channel, from, &payload).expect("it is of its channel");
            while host.turn(|receiver, frame| match receiver {
                Receiver::Client(_) => replies.push(frame.payload.to_vec()),
                Receiver::Place(to) => {
                    let from = Instance::new(plan.channels[frame.channel as usize].from, place.member, place.part);
                    open.push_back((to, frame.channel, Sender::Peer(from), frame.payload.to_vec()));
                }
            }) {}
        }
    }
    *states = vec![Vec::new(); nodes.iter().map(|(member, _)| member + 1).max().unwrap_or(0)];
    for (member, node) in &nodes {
        states[*member].push(Image::of(&mut *node.borrow_mut()).expect("it can be saved"));
    }
    replies.sort();
    replies
}

/// A plan with the annex that `suki-opt` gives it.
pub fn executable(flow: &Flow, plan: &Program) -> Executable {
    let one = Executable::planned(&flow.name, plan, &flow.program, &flow.makes).expect("it has the program's closures");
    one.with_annex(suki_codegen::compiled_annex(plan, suki_codegen::Source { name: "a.ir", text: "" }))
}

pub fn planned(flow: &Flow, machines: u32) -> Program {
    plan_of(&flow.program, machines)
}

/// Plans a program whose closures are compiled.
pub fn plan_of(program: &Program, machines: u32) -> Program {
    let mut options = suki_driver::Options::default().within(machines);
    options.goal.keeps_closures = true;
    suki_driver::plan(program, &options).unwrap_or_else(|error| panic!("{error}\n{program}")).program().clone()
}

/// Writes a plan file without metadata.
pub fn write_plan(path: impl AsRef<Path>, program: impl Display, plan: impl Display) {
    harness::write(path, format!("// A plan.\n\n{program}\n// ---- The plan.\n\n{plan}"));
}

/// Checks that all `plans` have partitions, and compares their replies.
#[track_caller]
fn check(flow: &Flow, plans: &[Program]) {
    let is_divided = |plan: &Program| plan.location_ids().any(|at| plan.parts(at) > 1);
    assert!(plans.iter().all(is_divided), "{}", plans[0]);
    compare(flow, plans, |_| "asks", 30);
}

/// Runs the program as written, then these plans, then as written again. Each round must get the replies of a program that has
/// never stopped, and more than `count` of them.
#[track_caller]
pub fn compare(flow: &Flow, plans: &[Program], port: fn(&Ask) -> &'static str, count: usize) {
    let written = executable(flow, &flow.program);
    let (mut rng, mut unchanged, mut changed) = (Rng::new(7, 0, 0), Vec::new(), Vec::new());
    for (round, plan) in (0_u64..).zip([&flow.program].into_iter().chain(plans).chain([&flow.program])) {
        let ask = |id: u64| Ask { id: round * 100 + id, item: rng.below(12) as u32, buyer: rng.below(4) as u16 };
        let asks: Vec<Ask> = (0..60).map(ask).collect();
        let expect = go_on_at(&written, &mut unchanged, &asks, port);
        assert!(expect.len() > count, "{}", expect.len());
        assert!(go_on_at(&executable(flow, plan), &mut changed, &asks, port) == expect, "round {round}:\n{plan}");
    }
}

#[test]
fn states_by_key_and_tables_in_a_scan_are_divided_anew() {
    for flow in [suki::build(keyed), suki::build(tables), suki::build(shelves), suki::build(priced)] {
        let flow = flow.expect("it is right");
        check(&flow, &[planned(&flow, 8), planned(&flow, 5)]);
    }
}

#[test]
fn equal_operators_keep_their_own_states() {
    let flow = suki::build(twins).expect("it is right");
    check(&flow, &[planned(&flow, 8), planned(&flow, 5)]);
}

#[test]
fn a_store_is_partitioned_by_the_key_in_each_variant() {
    let flow = suki::build(notes).expect("it is right");
    let (mut rng, mut unchanged, mut changed) = (Rng::new(7, 0, 0), Vec::new(), Vec::new());
    for machines in [1, 8, 5, 1] {
        let note = |text| match (rng.below(5), rng.below(30).to_string()) {
            (0, name) => Note::Get { name },
            (1, name) => Note::Delete(name),
            (2, _) => Note::Claim(text as u32 % 30),
            (_, name) => Note::Put { text, name },
        };
        let (notes, plan) = (Vec::from_iter((0..100).map(note)), executable(&flow, &planned(&flow, machines)));
        let mut parts = BTreeSet::new();
        for note in &notes {
            plan.send("asks", ClientId::new(0), note, |_, to, _| _ = parts.insert(to.part));
        }
        assert!(2 * parts.len() > machines as usize, "{parts:?}");
        let expected = go_on_at(&executable(&flow, &flow.program), &mut unchanged, &notes, |_| "asks");
        assert_eq!(go_on_at(&plan, &mut changed, &notes, |_| "asks"), expected);
    }
}

#[test]
fn states_move_between_fused_helpers() {
    let flow = suki::build(colocated).expect("it is right");
    let plans = [planned(&flow, 6), planned(&flow, 4)];
    assert!(plans.iter().all(|plan| plan.groups(suki_ir::AffinityKind::Fuse).len() == 2), "{}", plans[0]);
    check(&flow, &plans);
}

#[test]
fn states_move_between_hashed_and_striped_partitions() {
    let flow = suki::build(tables).expect("it is right");
    let hashed = planned(&flow, 4);
    let mut striped = hashed.clone();
    striped.locations.last_mut().expect("it has a helper").wishes.striped = true;
    let mut sizes = [0; 4];
    for item in 0..32 {
        let ask = Ask { id: 0, item, buyer: 0 };
        executable(&flow, &striped).send("asks", ClientId::new(0), &ask, |_, to, _| sizes[to.part as usize] += 1);
    }
    assert_eq!(sizes, [8; 4], "{striped}");
    check(&flow, &[hashed.clone(), striped, hashed]);
}

#[test]
fn states_move_between_blocks_and_single_positions() {
    let flow = suki::build(slots).expect("it is right");
    let blocks = planned(&flow, 6);
    assert!(blocks.to_string().contains(" / 64_u64"), "{blocks}");
    let single = suki_ir::parse(&blocks.to_string().replace(" / 64_u64", "")).0;
    check(&flow, &[blocks, single, planned(&flow, 4)]);
}

#[test]
fn aggregates_keep_their_state_when_combiners_come_and_go() {
    for flow in [
        suki::build(counted),
        suki::build(summed_by_key),
        suki::build(lowest_by_key),
        suki::build(totals),
        suki::build(totals_by_key),
    ] {
        let flow = flow.expect("it is right");
        let plans = [planned(&flow, 8), planned(&flow, 5)];
        assert!(plans.iter().all(|plan| plan.ticks.len() == 2), "{}", plans[0]);
        check(&flow, &plans);
    }
}

#[test]
fn a_side_that_each_part_has_is_taken_over_once() {
    let flow = suki::build(pairs).expect("it is right");
    let replicated = |parts: u32| {
        let changes = [
            ("process shop;", format!("process shop; helper parts of shop[{parts}];")),
            ("many.join(few)", "many.exchange(parts, |x| x.1.1.clone()).join(few.replicate(parts))".into()),
        ];
        let text = changes.iter().fold(flow.program.to_string(), |text, (from, to)| {
            assert!(text.contains(from), "{text}");
            text.replace(from, to)
        });
        let (plan, found) = suki_ir::parse(&text);
        assert!(!found.iter().any(suki_ir::Diagnostic::is_error), "{found:?}");
        plan
    };
    check(&flow, &[replicated(4), replicated(3)]);
}

#[test]
fn without_routes_nothing_is_divided() {
    let flow = suki::build(keyed).expect("it is right");
    let mut states = Vec::new();
    go_on(&executable(&flow, &flow.program), &mut states, &[Ask { id: 1, item: 2, buyer: 3 }]);
    let one = Executable::planned(&flow.name, &planned(&flow, 8), &flow.program, &flow.makes).expect("it runs");
    let refused =
        one.plan().places().find_map(|at| Image::take_over(&states[0], at.part, &mut one.node(at, random)).err());
    let refused = refused.expect("a part would have all keys, or none").to_string();
    assert!(refused.contains("take_over.rs:") && refused.contains("it cannot be partitioned"), "{refused}");
}
