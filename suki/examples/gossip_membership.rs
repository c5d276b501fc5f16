//! Membership by gossip: every node counts its heartbeats, and sends all counts that it knows to one node at a time.

use suki::prelude::*;
use std::collections::BTreeMap;

const N: usize = 4;
const PATIENCE: u64 = 20;                            // heartbeat intervals

type Heard = MapUnion<u32, Max<u64>>;                // node to heartbeats

#[suki::data]
struct Ask { id: u64 }
#[suki::data]
struct Alive { id: u64, nodes: Vec<u32> }

#[suki::data]
enum Event { Ask(ClientId, Ask), Heard(Heard), Beat }
#[suki::data]
enum Effect { Alive(ClientId, Alive), Tell(Heard) }

#[suki::data]
struct Node { me: u32, beats: u64, heard: BTreeMap<u32, Sign> }
#[suki::data]
struct Sign { heartbeat: u64, seen: u64 }            // `seen` is the local time of the last increase

impl Node {
    fn new(me: MemberId<Nodes>) -> Self {
        Node { me: me.index(), beats: 0, heard: BTreeMap::new() }
    }

    fn step(&mut self, event: Event, out: &mut Vec<Effect>) {
        match event {
            Event::Beat => {
                self.beats += 1;
                out.push(Effect::Tell(MapUnion::from_one(self.me, Max::new(self.beats))));
            }
            Event::Heard(heard) => {
                for (node, heartbeat) in heard.iter() {
                    self.note(*node, *heartbeat.get());
                }
            }
            Event::Ask(client, Ask { id }) => {
                let fresh = |sign: &Sign| sign.seen + PATIENCE > self.beats;
                let nodes = self.heard.iter().filter(|(_, sign)| fresh(sign)).map(|(node, _)| *node).collect();
                out.push(Effect::Alive(client, Alive { id, nodes }));
            }
        }
    }

    fn note(&mut self, node: u32, heartbeat: u64) {
        let seen = self.beats;
        let sign = self.heard.entry(node).or_insert_with(|| Sign { heartbeat, seen });
        if heartbeat > sign.heartbeat {
            *sign = Sign { heartbeat, seen };
        }
    }
}

#[suki::cluster(N)]
pub struct Nodes;
#[suki::external]
pub struct Clients;
#[suki::tick(Nodes)]
pub struct Round;

/// Membership by gossip: every node counts its heartbeats, and sends all counts that it knows to one node at a time.
///
/// The state is a lattice, the highest count of each node, so messages may be lost, duplicated or reordered. A node
/// whose count has not grown for PATIENCE intervals is suspected. Clients ask any node which nodes it considers alive.
#[suki::flow]
pub fn gossip_membership(nodes: Nodes, clients: Clients, round: Round) {
    let asks = clients.input::<(MemberId<Nodes>, Ask)>("asks").demux(nodes);
    let (rumours, define_rumours) = later::<Stream<(MemberId<Nodes>, Heard), Nodes>>();
    #[rate(1.0)]
    let effects = asks.map(|(client, ask)| Event::Ask(client, ask))
        .union(rumours.map(|(_, heard)| Event::Heard(heard)))
        .union(nodes.interval(Duration::from_millis(50)).map(|_| Event::Beat))
        .arrival_order()
        .scan(|| Node::new(self_id()), |node, event, out| node.step(event, out));
    #[rate(0.0)]
    let own = effects.filter_map(|effect| {
        if let Effect::Tell(heard) = effect { Some(heard) } else { None }
    });
    #[rate(1.0)]
    #[bytes(32)]
    let alive = effects.filter_map(|effect| {
        if let Effect::Alive(client, alive) = effect { Some((client, alive)) } else { None }
    });
    clients.output("alive", alive);

    let known = own.union(rumours.map(|(_, heard)| heard)).merge();
    #[rate(0.0)]
    let rumours = define_rumours.is(nodes.random(Duration::from_millis(50))
        .batch(round)
        .cross_singleton(known.snapshot(round))
        .map(|(dice, heard)| (MemberId::<Nodes>::new((dice % N as u64) as u32), heard.clone()))
        .all_ticks()
        .demux(nodes));

    clients.drive::<(MemberId<Nodes>, Ask)>("asks", |i, rng| (MemberId::new(rng.below(N as u64) as u32), Ask { id: i }));
    clients.answer("asks", "alive", |(_, ask): &(MemberId<Nodes>, Ask), alive: &Alive| ask.id == alive.id);
    clients.observe("alive", View::Bag);
}
