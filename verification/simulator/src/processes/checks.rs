//! Compares what processes report about their readiness and their time with the faults that they really have.

use super::Host;
use crate::limits::{PATIENCE_MS, POLL_MS, TIME_LEAD_MS_MAX};
use crate::oracle::{Oracle, Violation};
use std::ops::Range;
use suki_runtime::clock::SPREAD_MS_MAX;
use suki_runtime::rejoin::Storage;
use suki_runtime::simulation::{Health, World};

/// The time after which a process must have noticed an obstacle: the documented five seconds, and the time to find and report it.
const NOTICED_MS: u64 = 6_500;

/// The time after which a replica has reported its progress, also if it has loaded or copied its state.
const REPORTED_MS: u64 = 1_000;

/// The facts about a host that the checks need.
#[derive(Default)]
pub struct Observed {
    /// The last period in which its fault domain has heard no other.
    pub isolated_ms: Range<u64>,
    /// The time until which one of its links is cut.
    pub cut_until_ms: u64,
    /// The most commands that another member had applied when this process started.
    floor: Option<u64>,
    /// The last time at which it was not ready.
    unready_ms: u64,
    /// The generation of its last start, and whether that is the current one.
    generation: Option<u64>,
    is_current: bool,
}

impl Observed {
    pub fn restart(&mut self) {
        (self.floor, self.is_current) = (None, false);
    }
}

/// Checks all processes that respond.
pub fn check(hosts: &mut [Host<'_>], world: &World) -> Result<(), Violation> {
    let all: Vec<Option<Health>> = hosts.iter().map(Host::health).collect();
    let is_replicated = all.iter().flatten().any(|health| health.can_lead);
    for (at, health) in all.iter().enumerate().filter_map(|(at, health)| Some((at, (*health)?))) {
        check_generation(&mut hosts[at])?;
        let Host { version, setup, start_ms, .. } = hosts[at];
        let alike = hosts.iter().zip(&all).filter(|(other, _)| {
            std::ptr::eq(other.version, version)
                && suki_runtime::Place { member: setup.place.member, ..other.setup.place } == setup.place
        });
        let most = alike.filter_map(|(_, health)| health.as_ref()?.applied).max().unwrap_or(0);
        let floor =
            *hosts[at].observed.floor.get_or_insert(if world.now_ms() <= start_ms + POLL_MS { most } else { 0 });
        if !health.is_ready {
            hosts[at].observed.unready_ms = world.now_ms();
        }
        let (host, now_ms) = (&hosts[at], world.now_ms());
        let violation = |oracle, why: String| Err(Violation::new(oracle, format!("{} {why}", host.machine.name)));
        if let Some(time_ms) = health.time_ms.filter(|_| version.is_service) {
            // Of two clocks that confirm each other, the lower one counts. Its ping may have been delayed.
            let true_ms = world.true_time_ms();
            if !(true_ms - SPREAD_MS_MAX - PATIENCE_MS..=true_ms + TIME_LEAD_MS_MAX).contains(&time_ms) {
                return violation(
                    Oracle::Time,
                    format!("uses the time {time_ms}, but a majority of the clocks shows {true_ms}"),
                );
            }
        }
        if !health.is_ready {
            continue;
        }
        // Timeouts count maintenance rounds, so they do not advance during a pause.
        let domain = || hosts.iter().filter(|other| other.is_in(host.domain));
        let disturbed =
            domain().flat_map(|it| [it.start_ms, it.machine.paused_until_ms.get(), it.observed.cut_until_ms]);
        let disturbed_ms = disturbed.max().unwrap_or(0);
        let is_noticed = |since_ms: u64| now_ms > since_ms.max(disturbed_ms) + NOTICED_MS;
        let mut covered =
            domain().filter(|it| it.setup.place == setup.place || (host.is_root() && it.storage() == Storage::Lazy));
        if let Some(stalled) = covered.find(|it| it.machine.writing_since_ms.get().is_some_and(is_noticed)) {
            return violation(Oracle::Ready, format!("is ready, although the disk of {} hangs", stalled.machine.name));
        }
        let has_peers = host.domain.cluster.is_some_and(|cluster| cluster.founders > 1);
        if !(is_replicated && has_peers && version.topology.layout.reports_ready(setup.plan, setup.place)) {
            continue;
        }
        if host.observed.isolated_ms.contains(&now_ms) && is_noticed(host.observed.isolated_ms.start) {
            return violation(Oracle::Ready, "is ready, although it hears no other member".into());
        }
        let is_reported = now_ms > host.observed.unready_ms.max(disturbed_ms) + REPORTED_MS;
        if let Some(applied) =
            health.applied.filter(|applied| *applied < floor && is_reported && host.storage() != Storage::Durable)
        {
            return violation(
                Oracle::Ready,
                format!("is ready after {applied} commands, but {floor} were applied before it started"),
            );
        }
    }
    Ok(())
}

/// Checks that each start of a lazy member has a higher generation.
fn check_generation(host: &mut Host<'_>) -> Result<(), Violation> {
    if host.storage() != Storage::Lazy || !host.is_root() || std::mem::replace(&mut host.observed.is_current, true) {
        return Ok(());
    }
    let generation = host.members().and_then(|status| Some(status.incarnation?.generation));
    if std::mem::replace(&mut host.observed.generation, generation) >= generation {
        return Err(host.failure(&"it has restarted without a higher generation"));
    }
    Ok(())
}
