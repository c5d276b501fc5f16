//! The median time from an input to an output, over all paths, weighted by their rates.

mod branches;
mod clients;
mod distance;
mod distribution;
mod guess;

pub use clients::ClientLatency;
pub(crate) use clients::by_region;
pub use distance::link_delay_ns;
pub use guess::Guess;

use crate::charge::Costs;
use crate::graph::{components, forward_order};
use crate::limits::{LATENCY_RATE_MIN, ROUND_TRIP_SHARE_MIN};
use crate::{Flush, LogCost, Target, op_ns};
use branches::sibling_work_ns;
use distance::{distance_ns, local_delay_ns};
use distribution::Distribution;
use petgraph::algo::dijkstra;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::EdgeRef;
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use suki_ir::{Kind, Op, OperatorId};

/// Returns the median time from a request to each output that requests reach.
///
/// The time includes link delays, the sending and receiving of each message (of a broadcast, all copies), queues inside processes, the
/// disk, the service times of operators, and the receiving role's entry in `waits_ns`. Messages are priced at low load: one system call
/// each, at the speed of a whole core. It omits the wait for a timer, or for a batch to fill. Rare outputs are left out. A cycle
/// counts once if most elements take it, such as the round trip from a leader to its followers.
///
/// `clients` is the number of the clients' region. With `None`, the distances between regions are left out.
fn latencies(costs: &Costs, waits_ns: &[f64], clients: Option<usize>) -> Vec<OutputLatency> {
    let target = at_low_load(costs);
    let costs = &Costs { flush: Flush::Each, target: &target, ..*costs };
    let queueing_ns = |id: OperatorId| {
        let to = costs.program.operator(id).op.target().filter(|_| leaves_process(costs, id));
        to.and_then(|to| costs.roles.role(to)).map_or(0.0, |role| waits_ns[role])
    };
    let waits = frequent_inputs(costs);
    let siblings_ns = sibling_work_ns(costs, &waits.inputs);
    let before_ns = |input, id| siblings_ns.get(&(input, id)).copied().unwrap_or(0.0);
    let own_ns = |id| service_ns(costs, id) + queueing_ns(id) + clients.map_or(0.0, |nth| distance_ns(costs, id, nth));
    let arrivals = arrivals(costs, &waits, &before_ns, &own_ns);
    let outputs = waits.outputs.iter().filter_map(|&id| match &costs.program.operator(id).op {
        Op::Output { port, .. } => Some(OutputLatency {
            port: port.clone(),
            latency_ns_p50: arrivals[id.index()]?.median() + gateway_delay_ns(&target),
        }),
        _ => None,
    });
    outputs.collect()
}

/// Returns the median number of messages between processes on the path from a request to its reply, at the output that has the most.
///
/// It follows the same paths as [`latencies`].
pub(crate) fn hops(costs: &Costs) -> f64 {
    let target = at_low_load(costs);
    let costs = &Costs { flush: Flush::Each, target: &target, ..*costs };
    let waits = frequent_inputs(costs);
    let counts = arrivals(costs, &waits, &|_, _| 0.0, &|id| f64::from(leaves_process(costs, id)));
    waits.outputs.iter().filter_map(|id| Some(counts[id.index()]?.median())).fold(0.0, f64::max)
}

fn leaves_process(costs: &Costs, id: OperatorId) -> bool {
    costs.message(id).is_some_and(|message| message.leaves_process)
}

/// Returns the time that the gateway adds to a request: its work, and one more link in each direction. It is 0 without one.
pub fn gateway_delay_ns(target: &Target) -> f64 {
    if target.has_gateway() { target.runtime.gateway_ns + 2.0 * target.link.delay_ns_p50 } else { 0.0 }
}

/// The latency that clients see at one output.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct OutputLatency {
    /// The output's port.
    pub port: String,
    /// The median time from a client's request to its reply at this output.
    pub latency_ns_p50: f64,
}

/// Returns the shortest time for an element of `id` to travel around its cycle at low load, or `None` if `id` is on no cycle.
pub(crate) fn around_ns(costs: &Costs, id: OperatorId) -> Option<f64> {
    let target = at_low_load(costs);
    let costs = Costs { flush: Flush::Each, target: &target, ..*costs };
    let inputs = |reader: OperatorId| costs.program.operator(reader).inputs.iter();
    let edges = costs.program.operator_ids().flat_map(|reader| inputs(reader).map(move |input| (input.0, reader.0)));
    let mut graph = DiGraph::<(), ()>::new();
    costs.program.operator_ids().for_each(|_| _ = graph.add_node(()));
    graph.extend_with_edges(edges);
    let start = NodeIndex::new(id.index());
    let own_ns = |id| service_ns(&costs, id) + distance_ns(&costs, id, 0);
    let arrivals = dijkstra(&graph, start, None, |edge| own_ns(OperatorId::new(edge.target().index())));
    let last_ns =
        inputs(id).filter_map(|input| arrivals.get(&NodeIndex::new(input.index())).copied()).reduce(f64::min)?;
    Some(last_ns + own_ns(id))
}

fn at_low_load(costs: &Costs) -> Target {
    Target { link: costs.target.link.at_low_load(), ..costs.target.clone() }
}

/// The paths that most requests take.
struct Waits {
    /// The inputs that each operator waits for.
    inputs: Vec<Vec<usize>>,
    /// The result of [`ranks`].
    ranks: Vec<Option<usize>>,
    /// The outputs that requests reach, without those that are rare beside the most frequent one.
    outputs: Vec<OperatorId>,
}

fn frequent_inputs(costs: &Costs) -> Waits {
    let (program, rate) = (costs.program, |id: &OperatorId| costs.rates.of(*id).total);
    let mut waits = Vec::from_iter(program.operator_ids().map(|id| waits_for(costs, id)));
    let mut ranked = ranks(costs, &waits);
    // Requests may enter a cycle by a rare input, such as a stream of batches. A union that they would miss waits for all its inputs.
    let is_missed = |id: &OperatorId| program.operator(*id).op == Op::Union && ranked[id.index()].is_none();
    let missed = Vec::from_iter(program.operator_ids().filter(is_missed));
    if !missed.is_empty() {
        missed
            .iter()
            .for_each(|id| waits[id.index()] = program.operator(*id).inputs.iter().map(|it| it.index()).collect());
        ranked = ranks(costs, &waits);
    }
    drop_rare_feedback(costs, &ranked, &mut waits);
    let is_reply =
        |id: &OperatorId| matches!(program.operator(*id).op, Op::Output { .. }) && ranked[id.index()].is_some();
    let mut outputs = Vec::from_iter(program.operator_ids().filter(is_reply));
    let most = outputs.iter().map(rate).fold(0.0, f64::max);
    outputs.retain(|id| rate(id) >= most * LATENCY_RATE_MIN);
    Waits { inputs: waits, ranks: ranked, outputs }
}

/// Returns the distribution of the length of the path to each operator's result.
///
/// An operator adds its `own` length, and the edge from an input to it adds `before`.
fn arrivals(
    costs: &Costs,
    Waits { inputs: waits, ranks, .. }: &Waits,
    before: &dyn Fn(usize, usize) -> f64,
    own: &dyn Fn(OperatorId) -> f64,
) -> Vec<Option<Distribution>> {
    let rate = |i: usize| costs.rates.of(OperatorId::new(i)).total;
    let operators = &costs.program.operators;
    let requests: f64 = (0..waits.len()).filter(|i| matches!(operators[*i].op, Op::Input { .. })).map(rate).sum();
    let mut times: Vec<Option<Distribution>> = vec![None; waits.len()];
    for mut component in components(waits) {
        component.retain(|i| ranks[*i].is_some());
        component.sort_by_key(|i| ranks[*i]);
        let order = forward_order(&component, waits);
        // The first pass ignores feedback. The second adds the round trip to the location that it comes back to, and no further:
        // whatever leaves the cycle elsewhere has already travelled along it.
        let is_local = |i: &&usize| order.len() > 1 && costs.program.operators[**i].op.kind() != Kind::Hop;
        for &i in order.iter().chain(order.iter().filter(is_local)) {
            let mut inputs =
                waits[i].iter().filter_map(|&input| Some((times[input]?.delayed(before(input, i)), rate(input))));
            let ready = match (inputs.next(), inputs.next()) {
                (Some(one), Some(other)) if operators[i].op == Op::Union => Distribution::union([one, other], requests),
                (Some((one, _)), Some((other, _))) => one.latest(other),
                (only, _) => only.unwrap_or_default().0,
            };
            times[i] = Some(ready.delayed(own(OperatorId::new(i))));
        }
    }
    times
}

/// Removes the inputs within cycles that arrive later and much more rarely than the first, such as checkpoints and retries.
fn drop_rare_feedback(costs: &Costs, ranks: &[Option<usize>], waits: &mut [Vec<usize>]) {
    let rate = |i: usize| costs.rates.of(OperatorId::new(i)).total;
    for component in components(waits).into_iter().filter(|component| component.len() > 1) {
        for &i in &component {
            let is_first = |input: &usize| ranks[*input].is_some() && ranks[*input] < ranks[i];
            let first = waits[i].iter().filter(|input| is_first(input)).map(|input| rate(*input)).fold(0.0, f64::max);
            waits[i].retain(|input| {
                is_first(input)
                    || component.binary_search(input).is_err()
                    || rate(*input) >= first * ROUND_TRIP_SHARE_MIN
            });
        }
    }
}

/// Returns the inputs that an operator waits for: its most frequent one, and the other one unless that is rare beside it.
fn waits_for(costs: &Costs, id: OperatorId) -> Vec<usize> {
    let (operator, rate) = (costs.program.operator(id), |id: &OperatorId| costs.rates.of(*id).total);
    let inputs = operator.inputs.iter().take(if matches!(operator.op, Op::Join { .. } | Op::Union) { 2 } else { 1 });
    let most = inputs.clone().map(rate).fold(0.0, f64::max);
    let frequent = inputs.filter(|input| rate(input) >= most * LATENCY_RATE_MIN).map(|input| input.index());
    frequent.take(if most > 0.0 { 2 } else { 1 }).collect()
}

/// Ranks the operators by the time at which they emit their first element. An operator that no request reaches has no rank.
///
/// A union emits once any input has an element. Every other operator needs all the inputs that it waits for.
fn ranks(costs: &Costs, waits: &[Vec<usize>]) -> Vec<Option<usize>> {
    let program = costs.program;
    let consumers = program.consumers();
    let mut ranks: Vec<Option<usize>> = vec![None; waits.len()];
    let mut taken = 0;
    let mut queue: BinaryHeap<Reverse<(Time, OperatorId)>> = BinaryHeap::new();
    for id in program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Input { .. })) {
        queue.push(Reverse((Time(0.0), id)));
    }
    while let Some(Reverse((Time(at), id))) = queue.pop() {
        if ranks[id.index()].is_some() {
            continue;
        }
        ranks[id.index()] = Some(taken);
        taken += 1;
        for consumer in consumers[id.index()].iter().copied() {
            let inputs = &waits[consumer.index()];
            let all = inputs.iter().all(|input| ranks[*input].is_some());
            if inputs.contains(&id.index()) && (all || program.operator(consumer).op == Op::Union) {
                queue.push(Reverse((Time(at + service_ns(costs, consumer)), consumer)));
            }
        }
    }
    ranks
}

/// Returns the time that one element takes to pass operator `id` in an otherwise idle system within one region.
fn service_ns(costs: &Costs, id: OperatorId) -> f64 {
    let op = &costs.program.operator(id).op;
    let work_ns = op_ns(costs.target, costs.flush, op);
    match (op, costs.message(id)) {
        (Op::PersistTo { .. }, _) => work_ns + costs.target.operators.disk_delay_ns_p50,
        (_, Some(message)) => {
            // A copy that leaves the process is slower than one that stays.
            let input = costs.program.operator(id).inputs.first().filter(|_| costs.durability.waits_for_sync(id));
            let (sender, receiver) = (input.map(|input| costs.streams[input.index()].at), op.target());
            let sync_ns =
                LogCost::wait_ns(costs.program, costs.target, sender, receiver.filter(|_| message.leaves_process));
            let delay_ns = if message.leaves_process { local_delay_ns(costs, id) } else { 0.0 } + sync_ns;
            work_ns + message.send.average_ns + delay_ns + message.receive.average_ns
        }
        (op, None) if op.kind() == Kind::Source => 0.0,
        _ => work_ns,
    }
}

/// A totally ordered time. It is never NaN, because all values in a target are finite.
#[derive(Clone, Copy, PartialEq)]
struct Time(f64);

impl Eq for Time {}
impl PartialOrd for Time {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Time {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.0.total_cmp(&other.0)
    }
}

#[cfg(test)]
mod tests {
    use crate::Flush;
    use crate::limits::UNKNOWN_BYTES;
    use crate::testing::{Fixture, cluster, voting, voting_plan};
    use suki_ir::Fact;

    /// Returns the time from the start of sending `copies` copies of a message to the end of receiving one.
    fn message_ns(copies: f64) -> f64 {
        let codec_ns = 35.0 + 0.1 * UNKNOWN_BYTES;
        50_000.0 + copies * (1900.0 + codec_ns) + 350.0 + codec_ns
    }

    #[track_caller]
    fn check(fixture: &Fixture, expect: f64) {
        let found = fixture.estimate(&cluster(), Flush::Turn).latency_ns_p50;
        assert!((found - expect).abs() < 1e-6, "{found} instead of {expect}");
    }

    #[test]
    fn each_message_to_a_durable_process_waits_for_a_sync() {
        let mut target = cluster();
        target.operators.sync_us = Some(1_000.0);
        let latency_ns = |target| voting().estimate(target, Flush::Turn).latency_ns_p50;
        // The messages to the leader, to the participants and back each wait for a sync. Clients have no log.
        let more_ns = latency_ns(&target.clone().durable()) - latency_ns(&target);
        assert!((more_ns - 3e6).abs() < 1.0, "{more_ns}");
    }

    #[test]
    fn voting_has_four_message_delays_and_a_helper_adds_one() {
        let operators_ns = 4.0 * 5.0 + 40.0 + 40.0;
        check(&voting(), 3.0 * message_ns(1.0) + message_ns(3.0) + operators_ns);
        // Two keys are hashed on the way.
        check(&voting_plan(3), 4.0 * message_ns(1.0) + message_ns(3.0) + operators_ns + 10.0);
    }

    #[test]
    fn latency_includes_the_disk_and_local_queues() {
        let logged = between(r#"process q; fuse(p, q); let replies = requests.send(q).persist_to("log");"#);
        check(&logged, 2.0 * message_ns(1.0) + 5.0 + 1_300.0 + 180_000.0);
    }

    /// Returns a server with `statements` between its `requests` and its `replies`.
    fn between(statements: &str) -> Fixture {
        Fixture::server(&format!(r#"{statements} clients.output("out", replies);"#))
    }

    #[test]
    fn a_slow_copy_counts_if_half_of_the_requests_have_one() {
        let copy = "let slow = requests.map(|x| x).unique(); let replies = slow.union(requests);";
        check(&between(&format!("#[rate(0.5)] {copy}")), 2.0 * message_ns(1.0) + 5.0 + 40.0 + 5.0);
        check(&between(&format!("#[rate(0.4)] {copy}")), 2.0 * message_ns(1.0) + 5.0);
    }

    #[test]
    fn rare_replies_have_the_same_latency_as_frequent_ones() {
        for rate in [1.0, 0.01] {
            let mut echo = Fixture::server(r#"clients.output("out", requests);"#);
            echo.declare("requests", Fact::Rate(rate));
            check(&echo, 2.0 * message_ns(1.0));
        }
    }

    #[test]
    fn a_rare_stream_that_every_reply_passes_counts() {
        let batched = between(
            "#[rate(0.01)] let batches = requests.filter(|x| x); #[rate(1.0)] let replies = batches.filter(|x| x);",
        );
        check(&batched, 2.0 * message_ns(1.0) + 10.0);
    }

    /// The cycle is `requests ∪ back -> unique -> out`, with its operators in two orders.
    #[test]
    fn a_cycle_counts_one_round_trip_if_most_elements_take_it() {
        for (selectivity, operators_ns) in [(0.2, 45.0), (0.5, 45.0 + 5.0 + 45.0), (0.9, 45.0 + 5.0 + 45.0)] {
            let back = format!("#[selectivity({selectivity})] let back = replies.filter(|x| x);");
            let union_first = between(&format!("let replies = requests.union(back).unique(); {back}"));
            let filter_first = between(&format!("{back} let replies = back.union(requests).unique();"));
            check(&union_first, 2.0 * message_ns(1.0) + operators_ns);
            check(&filter_first, 2.0 * message_ns(1.0) + operators_ns);
        }
    }
}
