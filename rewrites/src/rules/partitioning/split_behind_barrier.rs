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

use crate::analyses::barrier::{Flow, NAME, SharedScan, SharedTick};
use crate::analyses::ticks::split_distribution;
use crate::analyses::{Encoded, moved, senders};
use crate::language::{Demand, Need, Offer};
use crate::rules::placement::{execute, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Key, Logical, Rejection, Role, Sort};
use egg::Id;
use suki_ir::OperatorId;

pub(crate) const RULE: Rule = Rule {
    name: NAME,
    effect: Some("operators partitioned behind a barrier, with a copy of the shared state"),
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
        let tick = |inside: Id| encoded.barriers.shared_tick(encoded.graph[inside].data.stream().clock?);
        let needs = match logical {
            Logical::Scan { .. } => encoded
                .barriers
                .shared_scan(encoded.view(), demand.stream)
                .map(|scan| needs_of_scan(scan, encoded, demand)),
            Logical::Project { output } => {
                tick(children[1]).map(|tick| needs_of_exit(tick, encoded, demand, *output, [children[0], children[1]]))
            }
            Logical::Trigger { batch } => {
                tick(demand.stream).map(|tick| needs_of_entry(tick, encoded, demand, *batch, children[0]))
            }
            Logical::Region { batches, .. } => {
                let is_offered = |tick: &&SharedTick| !tick.has_keys && demand.place.distribution == Distribution::Any;
                let entries = children[..batches.len()].iter().map(|entry| demand.beside(*entry));
                tick(demand.stream).filter(is_offered).map(|_| vec![entries.collect()])
            }
            // The running value that a tick reads.
            Logical::Whole(_) if demand.place.distribution == Distribution::Replicated => {
                let is_read =
                    |tick: &SharedTick| tick.running.iter().any(|id| encoded.view().is_class_of(*id, demand.stream));
                let events = announced(encoded, demand.place.role, children[0]);
                events.filter(|_| encoded.barriers.ticks.iter().any(is_read)).map(|need| vec![vec![need]])
            }
            _ => None,
        };
        offers.extend(needs.into_iter().flatten().map(|needs| execute(id, needs)));
    }
    offers
}

/// Lists the ways to feed the partitions of the scan: the frequent operands by one key, then the rare ones.
fn needs_of_scan(scan: &SharedScan, encoded: &Encoded, demand: &Demand) -> Vec<Vec<Need>> {
    if demand.place.distribution != Distribution::Any {
        return Vec::new();
    }
    if encoded.keeps_closures && scan.needs_new_code() {
        encoded.reject(demand, Rejection::NewClosure);
        return Vec::new();
    }
    let operands = scan.frequent.iter().chain(&scan.rare).zip(&scan.derived);
    let classes: Vec<Id> = operands.filter_map(|(id, derived)| derived.or(encoded.class(*id))).collect();
    let (role, (frequent, rare)) = (demand.place.role, classes.split_at(scan.frequent.len()));
    let rare: Option<Vec<Need>> = rare.iter().map(|it| announced(encoded, role, *it)).collect();
    let Some(rare) = rare else { return Vec::new() };
    let needs = scan.keys.keys.iter().map(|entry| {
        let spread = if entry.tables.is_empty() { Distribution::Any } else { Distribution::Hash(entry.key.clone()) };
        let frequent =
            frequent.iter().map(|class| encoded.need(role, spread.clone(), encoded.view().without_order(*class)));
        frequent.chain(rare.iter().copied()).collect()
    });
    needs.collect()
}

/// Returns whether an unkeyed entry or exit reads another `input` than in the source, because stages have left the tick.
fn has_lost_stages(shared: &SharedTick, encoded: &Encoded, boundary: OperatorId, input: Id) -> bool {
    shared.unkeyed().any(|id| id == boundary)
        && !encoded.is_partial(input)
        && !encoded.view().is_class_of(encoded.program().operator(boundary).inputs[0], input)
}

/// Lists the ways to provide the `region` for one of its exits. `split-by-key` offers the exits that have a key.
fn needs_of_exit(
    shared: &SharedTick,
    encoded: &Encoded,
    demand: &Demand,
    exit: OperatorId,
    [body, region]: [Id; 2],
) -> Vec<Vec<Need>> {
    if has_lost_stages(shared, encoded, exit, body) {
        return Vec::new();
    }
    match (&demand.place.distribution, shared.has_keys) {
        (Distribution::Any, false) => vec![vec![demand.beside(region)]],
        (Distribution::Any, true) if shared.flows.get(&exit) == Some(&Flow::Events) => {
            let ways = 0..encoded.splits(shared.tick).len();
            ways.map(|number| vec![encoded.need(demand.place.role, split_distribution(number), region)]).collect()
        }
        _ => Vec::new(),
    }
}

/// Lists the ways to provide the `stream` that enters the tick. `split-by-key` offers the entries that have a key.
fn needs_of_entry(
    shared: &SharedTick,
    encoded: &Encoded,
    demand: &Demand,
    entry: OperatorId,
    stream: Id,
) -> Vec<Vec<Need>> {
    let distribution = match shared.flows.get(&entry) {
        _ if has_lost_stages(shared, encoded, entry, stream) => return Vec::new(),
        Some(Flow::Events) => {
            return Vec::from_iter(announced(encoded, demand.place.role, stream).map(|it| vec![it]));
        }
        Some(Flow::Value) => Distribution::Replicated,
        // One partition takes all of them, if that is the only way to keep the order of each sender.
        Some(Flow::Candidates)
            if encoded.keeps_senders(stream) && senders::sender_keys(encoded.view(), stream).is_empty() =>
        {
            Distribution::Hash(Key::Tuple(Vec::new()))
        }
        Some(Flow::Candidates) => Distribution::Any,
        _ if shared.has_keys => return Vec::new(),
        _ => Distribution::Any,
    };
    vec![vec![encoded.need(demand.place.role, distribution, stream)]]
}

/// Returns the need for rare events at the root process, if it may send them to all partitions of `role`.
fn announced(encoded: &Encoded, role: Role, stream: Id) -> Option<Need> {
    let copies = encoded.demand(encoded.need(role, Distribution::Replicated, encoded.graph.find(stream)));
    moved(encoded, &copies, |from| matches!(from, Role::Root(_))).next().map(|offer| offer.needs[0])
}
