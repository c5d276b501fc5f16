//! Throughput limits other than CPU: the network bandwidth of a machine, the number of elements in flight around a cycle, and the locks
//! of a hot key.

use crate::Bound;
use crate::charge::{Costs, What};
use crate::latency::around_ns;
use suki_ir::machines::Machine;
use suki_ir::{Fact, Kind, LocationId};

/// An upper bound on the throughput that more CPU cannot raise.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Ceiling {
    /// The bound, in units of workload per second.
    pub per_s: f64,
    /// The limiting resource.
    pub bound: Bound,
    /// The index of the role at which the limit applies.
    pub role: usize,
}

/// Returns the lowest ceiling, if there is any.
pub(crate) fn ceiling(costs: &Costs) -> Option<Ceiling> {
    network(costs)
        .into_iter()
        .chain(cycles(costs))
        .chain(locks(costs))
        .min_by(|one, other| one.per_s.total_cmp(&other.per_s))
}

/// Returns the ceiling set by the busiest network link. Links are full duplex, so each direction has the whole bandwidth.
///
/// The processes of a machine share its link, and their messages to each other do not use it.
fn network(costs: &Costs) -> Option<Ceiling> {
    let ns_per_byte = costs.target.network_ns_per_byte()?;
    let (roles, traffic) = (costs.roles, traffic(costs));
    let of_machine = |machine: &Machine| {
        let (mut bytes, mut by_role) = ([0.0; 2], Vec::new());
        for (role, processes) in machine.processes.iter().filter_map(|it| Some((roles.role_of(it)?, it))) {
            let mut own = 0.0;
            for it in &traffic[role] {
                let busy = (processes.parts.len() as f64 * it.imbalance)
                    .min(f64::from(roles.roles[role].parts).max(it.imbalance));
                let sent = it.bytes * busy * (1.0 - it.neighbor.map_or(0.0, |at| roles.share_on(machine, at)));
                (bytes[it.direction], own) = (bytes[it.direction] + sent, own + sent);
            }
            by_role.extend(processes.has_core.then_some((role, own)));
        }
        let (role, _) = by_role.into_iter().max_by(|one, other| one.1.total_cmp(&other.1))?;
        Some((role, bytes[0].max(bytes[1])))
    };
    let most = roles
        .machines
        .iter()
        .filter_map(of_machine)
        .max_by(|one, other| one.1.total_cmp(&other.1).then(one.0.cmp(&other.0)));
    let (role, bytes) = most.filter(|(_, bytes)| *bytes > 0.0)?;
    Some(Ceiling { per_s: 1e9 / (bytes * ns_per_byte), bound: Bound::Network, role })
}

/// The bytes that one operator makes a process send or receive.
#[derive(Clone, Copy)]
struct Traffic {
    /// The average over the partitions of the hottest member, per unit of workload.
    bytes: f64,
    /// The factor by which the hottest partition exceeds that average.
    imbalance: f64,
    /// 0 for sending, and 1 for receiving.
    direction: usize,
    /// The location at the other end, if it belongs to the same member.
    neighbor: Option<LocationId>,
}

/// Lists the traffic of each role.
fn traffic(costs: &Costs) -> Vec<Vec<Traffic>> {
    let mut all = vec![Vec::new(); costs.roles.roles.len()];
    for charge in costs.charges().iter().filter(|charge| !charge.is_by_time) {
        let (Some(role), Some(message)) = (costs.roles.role(charge.at), costs.message(charge.operator)) else {
            continue;
        };
        let operator = costs.program.operator(charge.operator);
        let (direction, each, other) = match charge.what {
            What::Work | What::Log => continue,
            What::Send => (0, message.bytes, charge.operator),
            What::Receive => {
                let sent = operator.inputs[0];
                (1, if message.leaves_process { costs.rates.bytes[sent.index()] } else { 0.0 }, sent)
            }
        };
        all[role].push(Traffic {
            bytes: costs.at_instance(charge) * each,
            imbalance: if charge.is_replicated { 1.0 } else { costs.imbalance(charge.at) },
            direction,
            neighbor: (operator.op.kind() == Kind::Move).then(|| costs.streams[other.index()].at),
        });
    }
    all
}

/// Returns a ceiling for each cycle with an `#[in_flight]` limit.
///
/// By Little's law, the number of elements in flight is their rate times the time for one trip around the cycle.
fn cycles(costs: &Costs) -> Vec<Ceiling> {
    let ceilings = costs.program.operator_ids().filter_map(|id| {
        let facts = &costs.program.operator(id).facts;
        let most =
            facts.iter().find_map(|fact| if let Fact::InFlight(most) = fact { Some(*most as f64) } else { None })?;
        let per_unit = costs.rates.of(id).total;
        let role = costs.roles.role(costs.streams[id.index()].at)?;
        let around_ns = around_ns(costs, id).filter(|around_ns| around_ns * per_unit > 0.0)?;
        Some(Ceiling { per_s: most * 1e9 / (around_ns * per_unit), bound: Bound::Cycle, role })
    });
    ceilings.collect()
}

/// Returns a ceiling for each `scan` with locks whose location declares a hot key, or few keys.
///
/// Each lock takes two messages, and lasts until both have arrived and have waited for a turn. The locks of one key cannot overlap.
fn locks(costs: &Costs) -> Vec<Ceiling> {
    let link = &costs.target.link;
    let held_ns = 2.0 * (link.delay_ns_p50 + 1e9 / link.turn.turns_per_s);
    let ceilings = suki_ir::locks::Wiring::all(costs.program).into_iter().filter_map(|wiring| {
        let at = costs.streams[wiring.scan.index()].at;
        let locks_per_unit = costs.keys[at.index()].hottest_key_share() * costs.rates.of(wiring.messages).total / 2.0;
        let role = costs.roles.role(at).filter(|_| locks_per_unit > 0.0)?;
        Some(Ceiling { per_s: 1e9 / (held_ns * locks_per_unit), bound: Bound::Cycle, role })
    });
    ceilings.collect()
}

#[cfg(test)]
mod tests {
    use crate::testing::{Fixture, cluster, voting};
    use crate::{Bound, Flush, Target};
    use suki_ir::Fact;

    #[test]
    fn network_bandwidth_limits_throughput() {
        let mut target = cluster();
        let free = voting().estimate(&target, Flush::Each);
        target.machine.network_bytes_per_s = Some(1e12);
        assert_eq!(voting().estimate(&target, Flush::Each), free);
        // The leader sends three copies and a reply, and receives a request and three votes.
        target.machine.network_bytes_per_s = Some(1_000.0);
        let found = voting().estimate(&target, Flush::Each);
        assert_eq!((found.bound, found.bottleneck.as_str()), (Bound::Network, "leader"));
        assert!(found.throughput_per_s < 1_000.0 / 32.0, "{}", found.throughput_per_s);
    }

    /// Returns the throughput and bound of a program in which a token goes to another process and back for each request.
    fn token(most: Option<u64>, target: &Target) -> (f64, Bound) {
        let limit = most.map(|most| format!("#[in_flight({most})]")).unwrap_or_default();
        let ring = Fixture::server(&format!(
            r#"process q; #[rate(1.0)] let all = requests.union(token);
            #[rate(1.0)] {limit} let token = all.send(q).send(p);
            clients.output("out", all.map(|x| x));"#
        ));
        let found = ring.estimate(target, Flush::Each);
        (found.throughput_per_s, found.bound)
    }

    #[test]
    fn the_token_limits_the_throughput_of_a_ring() {
        let mut ring = Fixture::of(include_str!("../../examples/token_ring.ir"));
        let target = Target::shipped("gcp-n2-standard-4").unwrap();
        let found = ring.estimate(&target, Flush::Turn);
        assert_eq!((found.bound, found.bottleneck.as_str()), (Bound::Cycle, "nodes"));
        ring.program.operators.iter_mut().for_each(|operator| operator.facts.retain(|fact| *fact != Fact::InFlight(1)));
        let free = ring.estimate(&target, Flush::Turn);
        assert!(free.throughput_per_s > found.throughput_per_s);
    }

    #[test]
    fn cycle_throughput_is_proportional_to_the_in_flight_limit() {
        let mut target = cluster();
        target.machine.share = 1.0;
        let (free, bound) = token(None, &target);
        assert_eq!(bound, Bound::Instance);
        let (one, bound) = token(Some(1), &target);
        assert_eq!(bound, Bound::Cycle);
        // Two messages, which take longer than their delay.
        assert!(one < free && one < 1e9 / (2.0 * target.link.delay_ns_p50), "{one} {free}");
        assert!((token(Some(2), &target).0 / one - 2.0).abs() < 1e-9);
        assert_eq!(token(Some(1_000_000), &target), (free, Bound::Instance));
    }
}
