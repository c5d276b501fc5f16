//! The number of turns that the busy processes of a plan make in a second.
//!
//! A request needs one turn for each of its *hops*, which are the messages between processes on its path. If clients tolerate a latency
//! of L at full load, processes must therefore make hops / L turns per second, and pay for the system calls and syncs of each.
//!
//! A process whose syncs are costly cannot hold that rate. More requests arrive while it syncs, so its turns grow longer and fewer.

use crate::charge::{Costs, sharing};
use crate::latency::hops;
use crate::role::Roles;
use crate::{Flush, KeySpread, LogCost, Rates, Target};
use suki_ir::durability::Durability;
use suki_ir::{Program, Stream};

/// The hops for which a target states its `turns_per_s`: a request, one round trip to other processes, and the reply.
///
/// A shorter path does not lower the rate of turns, because it would only make batches larger than a busy process allows.
const STATED_HOPS: f64 = 4.0;

/// The hops beyond which the rate of turns stays the same, because the clients of so long a pipeline must accept a longer latency.
const HOPS_MAX: f64 = 10.0;

/// The share of a process's CPU time that syncs may take at [`STATED_HOPS`]. `TARGETS.md` has the measurement.
const SYNC_SHARE_MAX: f64 = 0.125;

impl Target {
    /// Returns this target with the lowest rate of turns that any plan of `program` has, whatever its hops.
    #[must_use]
    pub fn with_fewest_turns(&self, program: &Program, streams: &[Stream], flush: Flush) -> Target {
        let mut target = self.clone();
        let syncs_ns = syncs_ns(program, streams, self, flush);
        if syncs_ns > 0.0 {
            let affordable = SYNC_SHARE_MAX * self.machine.process_share() * 1e9 / syncs_ns;
            target.link.turn.turns_per_s = self.link.turn.turns_per_s.min(affordable);
        }
        target
    }

    /// Returns this target with the rate of turns that `program` needs, for callers that price its messages one by one.
    ///
    /// [`estimate`](crate::estimate()) and the other functions that take a whole program apply that rate themselves.
    #[must_use]
    pub fn with_turns_of(&self, program: &Program, streams: &[Stream], rates: &Rates, flush: Flush) -> Target {
        with_costs(program, streams, rates, self, flush, with_turn_rate)
    }
}

/// Calls `read` with costs that suffice to follow the paths of requests.
pub(crate) fn with_costs<T>(
    program: &Program,
    streams: &[Stream],
    rates: &Rates,
    target: &Target,
    flush: Flush,
    read: impl FnOnce(&Costs) -> T,
) -> T {
    read(&Costs {
        program,
        streams,
        rates,
        target,
        flush,
        per_s: 0.0,
        roles: &Roles::of(program, streams),
        connections: &sharing(program, streams, rates, target, Flush::Each),
        keys: &KeySpread::by_location(program),
        durability: &Durability::of(program, streams),
    })
}

/// Returns the target of `costs` with the rate of turns that its program needs.
pub(crate) fn with_turn_rate(costs: &Costs) -> Target {
    let mut target = costs.target.with_fewest_turns(costs.program, costs.streams, costs.flush);
    if costs.flush == Flush::Turn || target.runtime.is_durable {
        target.link.turn.turns_per_s *= hops(costs).clamp(STATED_HOPS, HOPS_MAX) / STATED_HOPS;
    }
    target
}

/// Returns the CPU time for one sync of each log, in the fault domain that has the most. A program and its plans have the same.
fn syncs_ns(program: &Program, streams: &[Stream], target: &Target, flush: Flush) -> f64 {
    let sync_ns = |log: Option<LogCost>| log.map_or(0.0, |log| log.sync_cpu_ns);
    let mut by_domain = Vec::from_iter(program.location_ids().map(|at| sync_ns(LogCost::at(program, target, at))));
    for (operator, stream) in program.operators.iter().zip(streams) {
        let log = LogCost::of_operator(program, target, flush, &operator.op, stream.at);
        by_domain[program.root_of(stream.at).index()] += sync_ns(log);
    }
    by_domain.into_iter().fold(0.0, f64::max)
}

#[cfg(test)]
mod tests {
    use crate::testing::{Fixture, cluster};
    use crate::{Flush, Profile, usage};

    /// Returns the system calls per second of the first process in a chain of `length`.
    fn calls_per_s(length: usize) -> f64 {
        let processes = String::from_iter((1..length).map(|n| format!("process q{n};")));
        let sends = String::from_iter((1..length).map(|n| format!(".send(q{n})")));
        let chain = Fixture::server(&format!(r#"{processes} clients.output("out", requests{sends});"#));
        let estimate = chain.estimate(&cluster(), Flush::Turn);
        let usages = usage(&chain.program, &chain.streams, &Profile::default(), &cluster(), Flush::Turn, &estimate);
        usages[0].syscalls * estimate.throughput_per_s
    }

    #[test]
    fn each_hop_from_the_fifth_to_the_tenth_adds_turns_at_every_process() {
        let relative = [2, 3, 5, 7, 9, 30].map(|length| (calls_per_s(length) / calls_per_s(2) * 100.0).round());
        assert_eq!(relative, [100.0, 100.0, 150.0, 200.0, 250.0, 250.0]);
    }
}
