//! The topology as a constant for the runtime.

use super::kept::RoutingMarker;
use super::process::Shared;
use suki_physical::{self as physical, PhysicalPlan, fingerprint, role};
use suki_runtime::rejoin::{Cluster, Layout, Storage};
use suki_runtime::{Channel, Hop, Log, Plan, Process, Reach, Role, Timer};

/// Returns the runtime's view of a plan. It is leaked, because the runtime needs it as long as the process lives.
pub(super) fn constant(shared: &Shared) -> &'static Plan {
    let Shared { plan, name, makes, annex, .. } = shared;
    let topology = &plan.topology;
    let fingerprints = shared.descriptors().fingerprints;
    // A program with stages runs only with processes of its own plan.
    let is_staged = plan.stages.is_some();
    let hop = |number: usize| {
        let (signature, is_ordered) = *annex.as_ref()?.hops.get(number)?;
        Some(if is_ordered { Hop::ordered(signature) } else { Hop::new(signature) })
    };
    let process = |it: &physical::Process| Process { name: text(&it.name), members: it.members, parts: it.parts };
    let roles = plan.program.location_ids().zip(&topology.roles).map(|(at, role)| Role {
        name: text(plan.location_name(at)),
        process: role.process,
        members: topology.members(at),
        parts: topology.parts(at),
        domain: role.domain,
        restartable: role.is_restartable,
    });
    let channels = topology.channels.iter().map(|channel| Channel {
        name: text(&channel.name),
        from: channel.roles[0],
        to: channel.roles[1],
        reach: if channel.is_exchange { Reach::Domain } else { Reach::Everyone },
        lossy: channel.is_lossy,
        piggyback: channel.is_piggyback,
        form: (!is_staged).then(|| fingerprints.channels[usize::from(channel.number)]),
        hop: hop(channel.number.into()).filter(|_| !is_staged),
    });
    let controls = plan.schedule.channels.iter().map(|it| Channel::new(text(&it.name), it.roles[0], it.roles[1]));
    let clocks =
        plan.schedule.timers.iter().map(|it| Timer { name: text(&it.name), role: it.role, period_ms: it.period_ms });
    let timer =
        |it: &physical::Timer| Timer { name: text(&it.name), role: role(plan.at(it.id)), period_ms: it.period_ms };
    let logs = topology.logs.iter().zip(plan.log_issuers()).map(|(log, issuers)| Log {
        name: text(&log.name),
        role: role(plan.at(log.id)),
        element_type: log.readers.first().map_or("", |id| &fingerprints.elements[id]),
        issuers: issuers.leak(),
    });
    Box::leak(Box::new(Plan {
        program: text(name),
        hash: RoutingMarker::of(makes).apply(fingerprint::plan(plan)),
        processes: Box::leak(topology.processes.iter().map(process).collect()),
        roles: Box::leak(roles.collect()),
        channels: Box::leak(channels.chain(controls).collect()),
        timers: Box::leak(topology.timers.iter().map(timer).chain(clocks).collect()),
        logs: Box::leak(logs.collect()),
    }))
}

/// Returns the runtime's view of the `#[rejoin]` clusters of a plan, which is leaked too.
pub(super) fn layout(plan: &PhysicalPlan) -> Layout {
    let physical::Membership { clusters, observers, reporters, logged, synced } = plan.membership();
    let cluster = |physical::Cluster { role, founders, is_durable, is_lazy }| {
        let storage = match (is_durable, is_lazy) {
            (_, true) => Storage::Lazy,
            (true, false) => Storage::Durable,
            (false, false) => Storage::None,
        };
        Cluster { role, founders, storage }
    };
    Layout {
        clusters: Box::leak(clusters.into_iter().map(cluster).collect()),
        observers: observers.leak(),
        reporters: reporters.leak(),
        logged: logged.leak(),
        synced: synced.leak(),
    }
}

fn text(text: &str) -> &'static str {
    Box::leak(text.into())
}
