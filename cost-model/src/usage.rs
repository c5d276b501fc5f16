//! The predicted counts and CPU time of each role, in the terms in which they are measured.
//!
//! A comparison with a measurement shows whether a prediction misses because of a count or because of a price.

use crate::charge::{Costs, sharing};
use crate::role::Roles;
use crate::turn_rate::with_turn_rate;
use crate::{Estimate, Flush, Gateway, KeySpread, Profile, Target, rates};
use serde::Serialize;
use suki_ir::check::Vocabulary;
use suki_ir::durability::Durability;
use suki_ir::{Program, Stream};

/// The usage of all instances of a role per unit of workload, at saturation.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct RoleUsage {
    /// The name of the role.
    pub name: String,
    /// CPU time.
    pub cpu_ns: f64,
    /// CPU time of the busiest instance, including a root process on the same machine.
    pub busiest_cpu_ns: f64,
    /// Reads and writes of sockets.
    pub syscalls: f64,
    /// Messages sent to other processes and to clients.
    pub messages: f64,
    /// The bytes of those messages, without framing.
    pub bytes: f64,
}

/// Returns the usage of each role of `estimate`, which must be the estimate for the other arguments.
///
/// A gateway comes last. It has only CPU times, because it reports no counters.
pub fn usage(
    program: &Program,
    streams: &[Stream],
    profile: &Profile,
    target: &Target,
    flush: Flush,
    estimate: &Estimate,
) -> Vec<RoleUsage> {
    let vocabulary = Vocabulary::of(program);
    let rates = &rates(program, streams, &vocabulary, profile);
    let roles = &Roles::of(program, streams);
    let connections = &sharing(program, streams, rates, target, flush);
    let keys = &KeySpread::of_plan(program, streams, &vocabulary, rates, target);
    let (durability, per_s) = (&Durability::of(program, streams), estimate.throughput_per_s);
    let costs = Costs { program, streams, rates, target, flush, per_s, roles, connections, keys, durability };
    let target = &with_turn_rate(&costs);
    let cpu_ns = |target: &Target| -> Vec<f64> {
        Costs { target, ..costs }.loads().iter().map(|load| load.total_ns + load.total_calls * 1e9 / per_s).collect()
    };
    // CPU time is linear in the price of a call, and its slope is the number of calls.
    let [actual, free, unit] = [target, &with_call_price(target, 0.0), &with_call_price(target, 1.0)].map(cpu_ns);
    let usages = estimate.roles.iter().enumerate().map(|(at, role)| RoleUsage {
        name: role.name.clone(),
        cpu_ns: actual[at],
        busiest_cpu_ns: role.load_ns,
        syscalls: unit[at] - free[at],
        ..RoleUsage::default()
    });
    let mut usages: Vec<RoleUsage> = usages.collect();
    for id in program.operator_ids() {
        let Some(message) = costs.message(id) else { continue };
        let input = program.operator(id).inputs[0];
        if let Some(role) = roles.role(streams[input.index()].at) {
            usages[role].messages += rates.of(input).total * message.remote_copies;
            usages[role].bytes += rates.of(input).total * message.bytes;
        }
    }
    usages.extend(estimate.gateway.map(|gateway| RoleUsage {
        name: Gateway::NAME.into(),
        cpu_ns: gateway.load_ns * f64::from(gateway.instances),
        busiest_cpu_ns: gateway.load_ns,
        ..RoleUsage::default()
    }));
    usages
}

fn with_call_price(target: &Target, ns: f64) -> Target {
    let mut target = target.clone();
    (target.link.read_ns, target.link.write_ns) = (ns, ns);
    (target.link.turn.call_ns, target.link.turn.client_write_ns) = (None, None);
    target
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cluster, voting};

    #[test]
    fn voting_has_a_call_for_each_message_unless_a_turn_shares_them() {
        let (fixture, target) = (voting(), cluster());
        let [each, turn] = [Flush::Each, Flush::Turn].map(|flush| {
            usage(
                &fixture.program,
                &fixture.streams,
                &Profile::default(),
                &target,
                flush,
                &fixture.estimate(&target, flush),
            )
        });
        let counts =
            |it: &RoleUsage| [it.syscalls, it.messages, it.bytes, it.cpu_ns / it.busiest_cpu_ns].map(f64::round);
        assert_eq!([counts(&each[0]), counts(&each[1])], [[8.0, 4.0, 128.0, 1.0], [6.0, 3.0, 96.0, 3.0]]);
        assert_eq!(counts(&turn[0]), [0.0, 4.0, 128.0, 1.0]);
        assert!(turn[0].syscalls > 0.0);
    }
}
