//! Plans that partition by fields that serde renames, and the state that 0.1.5 has stored under them.

use super::programs::of_client;
use crate::native::{self as n, Executable};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::state::{Annex, Guarded, Route};
use suki_physical::fingerprint;
use suki_runtime::host::{Host, random};
use suki_runtime::keep::Image;
use suki_runtime::route::part_of;
use suki_runtime::wire::{self, WireError};
use suki_runtime::{ClientId, LogKey, Net, Node, Place, Recovered, Sender};

#[crate::data]
#[serde(rename_all = "camelCase")]
struct Sale {
    item_id: u32,
    size: u32,
}

#[crate::data]
#[serde(rename_all = "camelCase")]
struct Ledger {
    seen_sales: BTreeSet<Sale>,
}

const PARTS: u32 = 3;
const ITEMS: u32 = 12;

/// Returns a plan that is partitioned by `field`. A `scan` and a `unique` each reply to a sale that is new to them.
fn planned(field: &str) -> Executable {
    let text = format!(
        r#"struct Sale {{ item_id: u32, size: u32 }}
        process shop; external clients; helper part of shop[{PARTS}];
        let sales = clients.input::<Sale>("in").send(part, |x| x.1.{field}.clone());
        let scanned = sales.arrival_order().scan(|| ledger(), |ledger, sale, out| record(ledger, sale, out));
        let firsts = sales.unique();
        let logged = sales.filter(|_| false).persist_to("sales");
        let old = part.recover_part::<(ClientId, Sale)>("sales", |x| x.1.{field}.clone());
        clients.output("out", scanned.union(firsts).union(logged).union(old));"#
    );
    type Sent = (ClientId, Sale);
    let record = |ledger: &mut Ledger, sent: Sent, out: &mut Vec<Sent>| {
        out.extend(ledger.seen_sales.insert(sent.1.clone()).then_some(sent));
    };
    let makes = [
        vec![n::input::<Sale>(), n::send(of_client::<Sale>), n::arrival_order::<Sent>()],
        vec![n::scan(|| Ledger { seen_sales: BTreeSet::new() }, record), n::unique::<Sent>()],
        vec![n::filter(|_: &Sent| false), n::persist_to::<Sent>(), n::recover::<Sent>()],
        vec![n::union::<Sent>(), n::union::<Sent>(), n::union::<Sent>(), n::output::<Sale>()],
    ];
    let (plan, problems) = suki_ir::parse(&text);
    assert_eq!(problems, []);
    Executable::planned("sales", &plan, &plan.without_placement(), &makes.concat()).unwrap()
}

/// Returns the plan by `item_id`, with the metadata for its guards and migrations.
fn guarded() -> Executable {
    let tables = vec![(vec!["seen_sales".into()], vec!["item_id".into()])];
    let routes = BTreeMap::from([
        (3, Route { key: Some("|x| x.clone()".into()), tables }),
        (4, Route { key: Some("|x| x.1.item_id.clone()".into()), tables: Vec::new() }),
    ]);
    let guard = |(id, Route { key, tables })| (id, Guarded { keys: vec![key], tables });
    planned("item_id").with_annex(Annex {
        guards: routes.clone().into_iter().map(guard).collect(),
        routes,
        ..Annex::default()
    })
}

fn place(executable: &Executable, part: u32) -> Place {
    Place { part, ..executable.plan().places().last().unwrap() }
}

/// A node that sends a snapshot to the test after each turn.
struct Observed(Box<dyn Node>, std::sync::mpsc::Sender<Image>);

impl Node for Observed {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        self.0.receive(channel, from, payload)
    }

    fn turn(&mut self, net: &mut Net) {
        self.0.turn(net);
        self.1.send(Image::of(&mut *self.0).unwrap()).unwrap();
    }
}

/// Migrates the `stored` state to one partition, and sells `items` there. Returns the items of its replies, and its state.
fn sell(executable: &Executable, part: u32, stored: &[Image], items: &[u32]) -> (Vec<u32>, Image) {
    let (plan, place, client) = (executable.plan(), place(executable, part), ClientId::new(0));
    let (mut node, (sender, images)) = (executable.node(place, random), std::sync::mpsc::channel());
    Image::take_over(stored, part, &mut *node).unwrap();
    let (node, clients) = (Box::new(Observed(node, sender)), [(plan.clients().unwrap(), client)]);
    let mut host = Host::start(plan, place, 1, node, &Recovered::default(), &clients).unwrap();
    for &item_id in items {
        executable.send("in", client, &Sale { item_id, size: 0 }, |channel, _, payload| {
            host.receive(channel, Sender::Client(client), payload).unwrap();
        });
    }
    let mut replies = Vec::new();
    while host.turn(|_, frame| replies.push(wire::decode::<Sale>(frame.payload).unwrap().item_id)) {}
    replies.sort_unstable();
    (replies, images.try_iter().last().unwrap())
}

#[test]
fn clients_route_by_a_renamed_field() {
    let (executable, mut parts) = (planned("item_id"), Vec::new());
    for item_id in 0..ITEMS {
        executable.send("in", ClientId::new(0), &Sale { item_id, size: 0 }, |_, to, _| parts.push(to.part));
    }
    assert_eq!(parts, Vec::from_iter((0..ITEMS).map(|item| part_of(&item, PARTS))));
}

#[test]
#[should_panic(expected = "which belongs to partition")]
fn guards_check_a_renamed_field() {
    sell(&guarded(), 0, &[], &Vec::from_iter(0..ITEMS));
}

/// Without guards, the first partition accepts all items, as it did in 0.1.5.
#[test]
fn state_in_the_first_partition_moves_to_its_owners() {
    let (old, all) = (planned("item_id"), Vec::from_iter(0..ITEMS));
    let stored = Vec::from_iter((0..PARTS).map(|part| sell(&old, part, &[], if part == 0 { &all } else { &[] }).1));
    for part in 0..PARTS {
        let own = Vec::from_iter((0..2 * ITEMS).filter(|item| part_of(item, PARTS) == part));
        let new = own.iter().filter(|item| **item >= ITEMS).flat_map(|item| [*item; 2]);
        assert_eq!(sell(&guarded(), part, &stored, &own).0, Vec::from_iter(new));
    }
}

/// Compares with the fingerprints of the plan's text, which 0.1.5 has stored.
#[test]
fn only_a_renamed_key_requires_a_migration_of_snapshots_and_logs() {
    for (field, is_unchanged) in [("size", true), ("item_id", false)] {
        let executable = planned(field);
        let (plan, physical, place) = (executable.plan(), executable.physical(), place(&executable, 0));
        assert_eq!(plan.hash == fingerprint::plan(physical), is_unchanged, "{field}");
        assert_eq!(executable.forms() == fingerprint::Native::of(physical).channels, is_unchanged, "{field}");
        let stored = [LogKey::new(0, &format!("|x| x.1.{field}.clone()"), |_| Ok(0))];
        let node = executable.node(place, random);
        assert_eq!(format!("{:?}", node.log_keys()) == format!("{stored:?}"), is_unchanged, "{field}");
    }
}
