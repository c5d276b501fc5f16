//! Clients ask any node for the leader, and never observe two leaders in one term.

use suki::prelude::*;
use suki::protocols::election;
use std::collections::BTreeMap;

#[suki::data]
struct Ask { id: u64 }
#[suki::data]
struct Told { id: u64, term: u64, leader: u32 }

#[suki::cluster(3)]
pub struct Nodes;
#[suki::external]
pub struct Clients;
#[suki::tick(Nodes)]
pub struct Now;

/// Clients ask any node for the leader, and never observe two leaders in one term.
#[suki::flow]
pub fn who_leads(nodes: Nodes, clients: Clients, now: Now) {
    let leader = election(nodes, Duration::from_millis(20)).batch(now).persist().last();
    let asked = clients.input::<(MemberId<Nodes>, Ask)>("who").demux(nodes).batch(now);
    let told = asked.cross_singleton(leader)
        .map(|((client, ask), now)| (client, Told { id: ask.id, term: now.term, leader: now.leader.index() }));
    clients.output("leader", told.all_ticks());

    // A client that gets no reply retries at the next node.
    clients.drive_again::<Nodes, (MemberId<Nodes>, Ask)>("who", |i, acked, attempt, target, rng| (MemberId::new(((i + attempt) % 3) as u32), Ask { id: i }));
    clients.answer("who", "leader", |(_, ask): &(MemberId<Nodes>, Ask), told: &Told| ask.id == told.id);
    clients.retry_after(Duration::from_millis(200));
    clients.observe("leader", View::Set);
    clients.invariant("leader", || BTreeMap::new(), |leaders, told: &Told| *leaders.entry(told.term).or_insert(told.leader) == told.leader);
}
