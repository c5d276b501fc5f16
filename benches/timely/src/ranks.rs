//! PageRank in fixed point, with one timestamp for each round. Node `n` belongs to worker `n % peers`.

use crate::files::{self, Input, Rows};
use crate::search::{edge, with_successors};
use foldhash::HashMap;
use std::collections::BTreeMap;
use timely::dataflow::channels::pact::Exchange;
use timely::dataflow::operators::vec::{Filter, Map};
use timely::dataflow::operators::{Capability, Concat, ConnectLoop, Feedback, Operator};
use timely::worker::Worker;

const ROUNDS: u32 = 20;
const FIRST_RANK: u64 = 1_000_000_000;
const BASE_RANK: u64 = 150_000_000;

/// Writes the rank of each node in `edges.csv`.
pub fn ranks(worker: &mut Worker) {
    let mut input = Input::new();
    worker.dataflow(|scope| {
        let (edges, (next_round, shares)) = (input.to_stream(scope), scope.feedback(1));
        let nodes = edges.clone().flat_map(|(from, to): (u32, u32)| [(from, 0), (to, 0)]);
        let all = sums(nodes.concat(shares));
        let [ranks, last] = [false, true]
            .map(|is_last| all.clone().filter(move |(round, _)| (*round == ROUNDS) == is_last).map(|(_, rank)| rank));
        // The share of 0 retains a node without predecessors.
        let retained = ranks.clone().map(|(node, _)| (node, 0));
        let passed = with_successors(ranks, edges, |rank, degree| 85 * rank / 100 / degree, |to, share| (to, share));
        passed.concat(retained).connect_loop(next_round);
        files::write(last, 0);
    });
    files::read(worker, input, "edges.csv", |line| edge(line).expect("a line is not a pair of numbers"));
}

/// Adds up the shares of each node as they arrive, and emits the ranks, each after its round, when that is complete.
fn sums(shares: Rows<'_, (u32, u64)>) -> Rows<'_, (u32, (u32, u64))> {
    shares.unary_frontier(Exchange::new(|(node, _): &(u32, u64)| u64::from(*node)), "Sums", |_, _| {
        let mut rounds: BTreeMap<u32, (Capability<u32>, HashMap<u32, u64>)> = BTreeMap::new();
        move |(input, frontier), output| {
            input.for_each(|time, shares| {
                let Some(capability) = time.retain_least(output.output_index()) else { return };
                let base = if *capability.time() == 0 { FIRST_RANK } else { BASE_RANK };
                let (_, sums) = rounds.entry(*capability.time()).or_insert((capability, HashMap::default()));
                shares.drain(..).for_each(|(node, share)| *sums.entry(node).or_insert(base) += share);
            });
            while let Some(first) = rounds.first_entry().filter(|first| !frontier.less_equal(first.key())) {
                let (round, (capability, sums)) = first.remove_entry();
                output.session(&capability).give_iterator(sums.into_iter().map(|rank| (round, rank)));
            }
        }
    })
}
