//! The time that a message spends on its link.

use crate::charge::Costs;
use crate::region::{client_regions, ends};
use crate::{LOOPBACK_DELAY_NS, Target};
use suki_ir::{Kind, LocationId, LocationKind, OperatorId, Program};

/// Returns the median delay of a message from `from` to `to`, between their nearest members.
pub fn link_delay_ns(program: &Program, target: &Target, from: LocationId, to: LocationId) -> f64 {
    let regions = |at: LocationId| match program.location(at).kind {
        _ if target.regions.is_none() => Vec::new(),
        LocationKind::External => client_regions(program, at),
        _ => program.location(program.root_of(at)).wishes.regions().collect(),
    };
    let [senders, receivers] = [from, to].map(|at| std::collections::BTreeSet::from_iter(regions(at)));
    let distances = senders.into_iter().flat_map(|from| receivers.iter().map(move |to| target.distance_ns(from, to)));
    target.link.delay_ns_p50 + distances.reduce(f64::min).unwrap_or(0.0)
}

/// Returns the delay of a message of `id` if all machines are in one region.
pub(super) fn local_delay_ns(&Costs { program, streams, roles, target, .. }: &Costs, id: OperatorId) -> f64 {
    let operator = program.operator(id);
    let has_ends =
        |machine| [operator.inputs[0], id].iter().all(|it| roles.share_on(machine, streams[it.index()].at) == 1.0);
    let is_within_machine = operator.op.kind() == Kind::Move && roles.machines.iter().any(has_ends);
    if is_within_machine { LOOPBACK_DELAY_NS } else { target.link.delay_ns_p50 }
}

/// Returns the time that regions add to a message of `id`, for the region of clients with the number `clients`.
///
/// If an end has members in several regions, only a trace shows for which of them a request waits. The guess is the farthest, so that no
/// placement looks good merely because the formula overlooks a member.
pub(super) fn distance_ns(&Costs { program, streams, target, .. }: &Costs, id: OperatorId, clients: usize) -> f64 {
    let ends = target.regions.as_ref().and_then(|_| ends(program, streams, id, Some(clients)));
    let Some([senders, receivers]) = ends else { return 0.0 };
    senders.keys().flat_map(|from| receivers.keys().map(|to| target.distance_ns(from, to))).fold(0.0, f64::max)
}
