//! The cores of a target's machines that a fault domain may use.

use crate::{Isolation, LogCost, Target};
use suki_ir::machines::{Machine, domain_of, machines};
use suki_ir::{LocationId, Program, Stream};

/// The median delay of a message between two processes of one machine, as on the target `loopback`.
pub const LOOPBACK_DELAY_NS: f64 = 1_280.0;

/// Returns the number of processes that the fault domain of `at` may run on each machine of `target`.
///
/// A durable domain leaves one core for its snapshots. One that requests resources, or another type of machine, shares none, because the
/// target does not tell whether several of its processes would fit.
pub fn usable_cores(program: &Program, target: &Target, at: LocationId) -> u32 {
    let cores = target.machine.cores as u32;
    if cores < 2 || target.isolation != Isolation::Machine {
        return 1;
    }
    let domain = domain_of(program, at);
    let cores_at = |at: LocationId| {
        let wishes = &program.location(at).wishes;
        let is_other_type =
            wishes.machine.as_ref().is_some_and(|it| target.cloud.as_ref().is_none_or(|cloud| cloud.machine != *it));
        let is_elsewhere = program.root_of(at) != at && wishes.region.is_some();
        if wishes.cpu_milli.is_some() || wishes.memory_mib.is_some() || is_other_type || is_elsewhere {
            return 1;
        }
        cores - u32::from(LogCost::at(program, target, at).is_some())
    };
    program.location_ids().filter(|at| domain_of(program, *at) == domain).map(cores_at).min().unwrap_or(1)
}

/// Lists the machines of `plan` on `target`. There are none if all processes share one machine.
pub fn machines_on(plan: &Program, streams: &[Stream], target: &Target) -> Vec<Machine> {
    if target.isolation != Isolation::Machine {
        return Vec::new();
    }
    machines(plan, streams, |domain| usable_cores(plan, target, domain))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Fixture, voting_plan};
    use crate::{Bound, Flush};

    fn four_cores() -> Target {
        Target::shipped("gcp-n2-standard-4").unwrap()
    }

    /// Returns a plan with a leader, three partitions of its helper and three participants.
    fn with_cores(cores: u32) -> Fixture {
        let mut plan = voting_plan(3);
        suki_ir::machines::assign(&mut plan.program, |_, _| cores);
        plan
    }

    #[test]
    fn snapshots_and_requested_resources_leave_fewer_cores() {
        let cores = |attributes: &str, target: &Target| {
            let program = suki_ir::parse(&format!("{attributes} process p;")).0;
            usable_cores(&program, target, LocationId(0))
        };
        let all =
            ["", "#[machine(\"n2-standard-4\")]", "#[machine(\"e2-small\")]", "#[cpu(2.0)]", "#[memory_mib(9000)]"];
        assert_eq!(all.map(|it| cores(it, &four_cores())), [4, 4, 1, 1, 1]);
        assert_eq!(cores("", &four_cores().durable()), 3);
        assert_eq!(["loopback", "emulated-cluster"].map(|name| cores("", &Target::shipped(name).unwrap())), [1, 1]);
    }

    #[test]
    fn processes_on_one_machine_keep_their_speed_and_are_nearer() {
        let [apart, together] = [1, 4].map(|cores| with_cores(cores).estimate(&four_cores(), Flush::Each));
        assert_eq!((apart.machines, together.machines), (7, 4));
        assert_eq!(together.throughput_per_s, apart.throughput_per_s);
        let saved_ns = four_cores().link.delay_ns_p50 - Target::shipped("loopback").unwrap().link.delay_ns_p50;
        assert!((apart.latency_ns_p50 - together.latency_ns_p50 - saved_ns).abs() < 1.0, "{apart:?} {together:?}");
        assert!(together.price_per_hour < apart.price_per_hour);
    }

    #[test]
    fn processes_on_one_machine_share_its_network() {
        let mut target = four_cores();
        target.machine.network_bytes_per_s = Some(1_000.0);
        let [apart, together] = [1, 4].map(|cores| with_cores(cores).estimate(&target, Flush::Each));
        let source = crate::testing::voting().estimate(&target, Flush::Each);
        assert!(together.bound == Bound::Network && apart.throughput_per_s > 2.0 * together.throughput_per_s);
        // The exchange stays within the machine, so the same bytes leave it as without helpers.
        assert!((together.throughput_per_s / source.throughput_per_s - 1.0).abs() < 1e-6, "{together:?} {source:?}");
    }
}
