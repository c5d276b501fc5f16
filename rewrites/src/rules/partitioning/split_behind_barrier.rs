//! Partitions a `scan` or a tick whose elements all read a shared state that seldom changes. The rare events that change it are
//! replicated, and a barrier holds each result until all partitions have applied the events that it depends on.
//!
//! ```text
//! before:
//!     let events = uses.union(limits).arrival_order();
//!     let verdicts = events.scan(|| Meter::new(), |meter, event, out| meter.step(event, out)).unordered();
//! after:
//!     helper server_helper of server[4];
//!     let rare = limits.arrival_order().replicate(server_helper);
//!     let barrier_own = rare.barrier_begin();
//!     let events = uses.exchange(server_helper, |x| user_of(x)).union(rare).arrival_order();
//!     let verdicts = events.scan(|| Meter::new(), |meter, event, out| meter.step(event, out))
//!         .barrier_hold(barrier_own.union(barrier_own.replicate(server_helper))).unordered();
//! ```

use crate::analyses::Encoded;
use crate::analyses::barrier::{NAME, SharedTick};
use crate::language::{Demand, Offer};
use crate::rules::placement::{execute, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};
use egg::Id;

pub(crate) const RULE: Rule = Rule {
    name: NAME,
    strength: Strength::Refines,
    statement: "step(frequent, rare) => hold(step at each partition of (at(L, d, frequent), at(L, replicated, rare)))",
    condition: "frequent events only read the shared state, access the entries of one key, and add to accumulators; rare events have \
                one order, compute the shared state from itself, change each entry by itself, and only emit accumulators and \
                aggregates of entries, whose parts are merged for each version; or the shared state is a maximum; each result is \
                held until all partitions have the state that it depends on; outside the theorem: no order is promised between \
                rare and frequent events or among the results of different partitions, the operator does not receive several results \
                of one element, and the location does not recover",
    reason: "Each event can be placed at a moment between its arrival and its result at which the source has the state that it read.",
    counter_example: "Without the barrier, one client gets the new price, and another one the old price afterwards.",
    theorem: "split_behind_barrier",
    conditions: &[],
    armed_by: &[Sort::Scan, Sort::Whole, Sort::Region, Sort::Trigger, Sort::Project],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let mut offers = Vec::new();
    if encoded.barriers.is_empty() || !demand.place.role.is_split() {
        return offers;
    }
    for (id, logical, children) in operators(encoded, demand) {
        let tick = |inside: Id| encoded.shared_tick(encoded.graph[inside].data.stream().clock?);
        let needs = match logical {
            Logical::Scan { .. } => encoded.shared_scan(demand.stream).map(|scan| scan.needs(encoded, demand)),
            Logical::Project { output } => {
                tick(children[1]).map(|tick| tick.needs_of_exit(encoded, demand, *output, [children[0], children[1]]))
            }
            Logical::Trigger { batch } => {
                tick(demand.stream).map(|tick| tick.needs_of_entry(encoded, demand, *batch, children[0]))
            }
            Logical::Region { batches, .. } => {
                let is_offered = |tick: &&SharedTick| !tick.has_keys && demand.place.distribution == Distribution::Any;
                let entries = children[..batches.len()].iter().map(|entry| demand.beside(*entry));
                tick(demand.stream).filter(is_offered).map(|_| vec![entries.collect()])
            }
            // The running value that a tick reads.
            Logical::Whole(_) if demand.place.distribution == Distribution::Replicated => {
                let is_read = |tick: &SharedTick| tick.running.iter().any(|id| encoded.is_class_of(*id, demand.stream));
                let events = encoded.announced(demand.place.role, children[0]);
                events.filter(|_| encoded.barriers.ticks.iter().any(is_read)).map(|need| vec![vec![need]])
            }
            _ => None,
        };
        offers.extend(needs.into_iter().flatten().map(|needs| execute(id, needs)));
    }
    offers
}
