//! The topology as a constant for the runtime.

use super::kept::RoutingMarker;
use suki_physical::{self as physical, PhysicalPlan, fingerprint, role};
use suki_runtime::rejoin::{Cluster, Layout, Storage};
use suki_runtime::{Channel, Log, Plan, Process, Reach, Role, Timer};

/// Returns the runtime's view of a plan. It is leaked, because the runtime needs it as long as the process lives.
pub(super) fn constant(plan: &PhysicalPlan, name: &str, marker: RoutingMarker) -> &'static Plan {
    let topology = &plan.topology;
    let process = |it: &physical::Process| Process { name: text(&it.name), members: it.members, parts: it.parts };
    let roles = plan.program.location_ids().zip(&topology.roles).map(|(at, role)| Role {
        name: text(plan.location_name(at)),
        process: role.process,
        members: topology.members(at),
        parts: topology.parts(at),
        family: role.family,
        restartable: role.is_restartable,
    });
    let channels = topology.channels.iter().map(|channel| Channel {
        name: text(&channel.name),
        from: channel.roles[0],
        to: channel.roles[1],
        reach: if channel.is_exchange { Reach::Family } else { Reach::Everyone },
        lossy: channel.is_lossy,
        piggyback: channel.is_piggyback,
    });
    let controls = plan.schedule.channels.iter().map(|channel| Channel {
        name: text(&channel.name),
        from: channel.roles[0],
        to: channel.roles[1],
        reach: Reach::Everyone,
        lossy: false,
        piggyback: false,
    });
    let clocks =
        plan.schedule.timers.iter().map(|it| Timer { name: text(&it.name), role: it.role, period_ms: it.period_ms });
    let timer =
        |it: &physical::Timer| Timer { name: text(&it.name), role: role(plan.at(it.id)), period_ms: it.period_ms };
    let log = |it: &physical::Log| Log { name: text(&it.name), role: role(plan.at(it.id)) };
    Box::leak(Box::new(Plan {
        program: text(name),
        hash: marker.apply(fingerprint::plan(plan)),
        processes: Box::leak(topology.processes.iter().map(process).collect()),
        roles: Box::leak(roles.collect()),
        channels: Box::leak(channels.chain(controls).collect()),
        timers: Box::leak(topology.timers.iter().map(timer).chain(clocks).collect()),
        logs: Box::leak(topology.logs.iter().map(log).collect()),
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
