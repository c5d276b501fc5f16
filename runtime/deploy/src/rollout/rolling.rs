//! Replaces the pods of one fault domain at a time, so that a replicated service keeps answering.
//!
//! Readiness is not enough to continue with the next fault domain. A new pod has another address, and peers and clients may find
//! it only when their cached DNS records expire. Until then the fault domain cannot stand in for another one.

use super::{Rollout, Target};
use crate::members::query;
use crate::objects::{as_applied, differs, is_set};
use crate::record::{Phase, Record};
use crate::wait::{POLL_INTERVAL, Restarts, Workloads};
use crate::{Error, Result, name_of, pod_name};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use suki_codegen::Manifest;
use suki_supervisor::in_parallel;

/// The time that clients get to reconnect, since they may also have ended. CoreDNS usually caches a record for 30 seconds.
const CLIENTS_TIMEOUT: Duration = Duration::from_secs(35);

/// Processes that are replaced together.
pub(super) struct Batch {
    pub processes: Vec<String>,
    /// Whether it is one ready fault domain, or else all those that are not ready.
    pub is_ready: bool,
}

/// The connections of a process.
struct Connections {
    peers: BTreeSet<String>,
    clients: u64,
    /// Whether it has completed the last change of members, as a `#[rejoin]` member does again when it has caught up.
    is_caught_up: bool,
}

impl Rollout<'_> {
    /// Replaces all fault domains, and then the gateways.
    ///
    /// Returns false if processes that were not ready before exit with the new version too. They may have log entries that only
    /// the old version can replay, which needs a migration.
    pub(super) fn roll(&self, old: &Record, target: &Target) -> Result<bool> {
        self.enter(Phase::Rolling, old)?;
        self.apply_revertibly(target.supporting(), &self.id)?;
        let (sets, mut replaced) = (target.select(is_set), Vec::new());
        let batches = self.batches(self.new, &sets)?;
        if !batches.is_empty() {
            self.note("replacing one fault domain at a time");
            self.warn_of_outage();
        }
        let mut previous: Vec<String> = batches.iter().flat_map(|batch| batch.processes.clone()).collect();
        for batch in batches {
            self.options.context.stop.check()?;
            let result = self.replace(self.new, &batch, || {
                previous.retain(|process| !batch.processes.contains(process));
                replaced.extend(self.set_names(&batch.processes));
                self.apply_revertibly(self.sets_of(&batch.processes, &sets), &self.id)?;
                self.watch.wait(&replaced, Restarts::Forbidden)
            });
            match result {
                Err(Error::PodFailed { .. }) if !batch.is_ready => return Ok(false),
                Err(Error::PodFailed { pod, cause, log })
                    if previous.iter().any(|process| pod_name(&self.deployment, process) == pod) =>
                {
                    return Err(Error::PreviousPodFailed { pod, cause, log });
                }
                result => result?,
            }
        }
        self.apply_revertibly(target.gateways(), &self.id)?;
        target.gateways().iter().try_for_each(|gateway| self.watch.wait_for_gateway(gateway))?;
        // A process may have become ready before it failed.
        self.watch.wait(&replaced, Restarts::Forbidden).map(|()| true)
    }

    /// Returns the fault domains of the plan `old` to their `previous` StatefulSets.
    ///
    /// # Errors
    /// The previous version may be unable to read the state of the new one. A fault domain that was ready then resumes with the new one.
    pub(super) fn roll_back(&self, old: &Manifest, previous: &[Value]) -> Result<()> {
        let current: Vec<Value> = self.watch.workloads()?.sets;
        for batch in self.batches(old, previous)? {
            let apply = |sets: Vec<Value>| {
                self.check_lease()?;
                self.kubectl.apply(&sets)?;
                self.watch.wait(&self.set_names(&batch.processes), Restarts::Allowed)
            };
            if let Err(error) = self.replace(old, &batch, || apply(self.sets_of(&batch.processes, previous))) {
                if batch.is_ready {
                    apply(self.sets_of(&batch.processes, &current).iter().map(as_applied).collect())?;
                }
                return Err(error);
            }
        }
        Ok(())
    }

    /// Returns the fault domains that are not ready, as one batch, followed by each other one in which `sets` change something.
    ///
    /// Stopping a ready fault domain while another is down could cost the majority. Those that are down may also wait for each other.
    fn batches(&self, manifest: &Manifest, sets: &[Value]) -> Result<Vec<Batch>> {
        let changes = |processes: &[String], all: &Workloads| {
            self.sets_of(processes, sets).iter().any(|set| differs(set, &all.sets))
        };
        Ok(self.batches_with(manifest, &self.watch.workloads()?, changes))
    }

    /// Returns the [batches](Self::batches), given a function that decides whether the processes of a ready fault domain change.
    pub(super) fn batches_with(
        &self,
        manifest: &Manifest,
        all: &Workloads,
        changes: impl Fn(&[String], &Workloads) -> bool,
    ) -> Vec<Batch> {
        let mut domains: Vec<(String, Vec<String>)> = Vec::new();
        for instance in self.deployment.instances(manifest) {
            let root = manifest.root_of(&instance);
            match domains.iter_mut().find(|(other, _)| *other == root) {
                Some((_, processes)) => processes.push(instance.name()),
                None => domains.push((root, vec![instance.name()])),
            }
        }
        let is_ready = |processes: &Vec<String>| self.set_names(processes).iter().all(|name| all.is_ready(name));
        let (ready, down): (Vec<_>, Vec<_>) = domains.into_iter().map(|(_, processes)| processes).partition(is_ready);
        let down = (!down.is_empty()).then(|| Batch { processes: down.concat(), is_ready: false });
        let ready = ready.into_iter().map(|processes| Batch { processes, is_ready: true });
        down.into_iter().chain(ready.filter(|batch| changes(&batch.processes, all))).collect()
    }

    fn sets_of(&self, processes: &[String], sets: &[Value]) -> Vec<Value> {
        let names = self.set_names(processes);
        sets.iter().filter(|set| names.iter().any(|name| name == name_of(set))).cloned().collect()
    }

    /// Calls `restart`, and waits until the processes of `batch` have their peers and clients again.
    pub(super) fn replace(
        &self,
        manifest: &Manifest,
        batch: &Batch,
        restart: impl FnOnce() -> Result<()>,
    ) -> Result<()> {
        if batch.is_ready {
            self.watch.wait(&self.sets_in(manifest), Restarts::Allowed)?;
        }
        let before = self.connections(manifest, &batch.processes);
        restart()?;
        let (_step, began) =
            (self.options.context.working("waiting for peers and clients to reconnect"), Instant::now());
        loop {
            let states = batch.processes.iter().zip(&before).zip(self.connections(manifest, &batch.processes));
            let pending = states.filter_map(|((name, before), now)| {
                let before = before.as_ref().filter(|_| !self.is_absent(name))?;
                let Some(now) = now else { return Some(format!("{name} does not respond")) };
                let has_clients = now.clients >= before.clients || began.elapsed() > self.clients_timeout();
                match before.peers.difference(&now.peers).find(|peer| !self.is_absent(peer)) {
                    Some(peer) => Some(format!("{name} is not connected to {peer}")),
                    None if before.is_caught_up && !now.is_caught_up => Some(format!("{name} is catching up")),
                    None => (!has_clients).then(|| format!("{name} has {} of {} clients", now.clients, before.clients)),
                }
            });
            let pending: Vec<String> = pending.collect();
            if pending.is_empty() {
                return Ok(());
            }
            if let Some(cause) = self.watch.reason_to_stop(began) {
                return Err(Error::NotReady { cause, pending });
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns the time for clients to reconnect, which must end before the wait times out.
    fn clients_timeout(&self) -> Duration {
        CLIENTS_TIMEOUT.min(self.options.timeout / 2)
    }

    /// Returns the connections of each process that responds.
    fn connections(&self, manifest: &Manifest, processes: &[String]) -> Vec<Option<Connections>> {
        let (kubectl, deployment, version) = (self.kubectl, &self.deployment, self.members.version);
        let read = |name: &String| {
            let counters: Value =
                serde_json::from_str(&kubectl.query_pod(&pod_name(deployment, name), "counters").ok()?).ok()?;
            let connected = counters["peers"].as_array()?.iter().filter(|peer| peer["state"] == "here");
            let peers = connected.filter_map(|peer| Some(peer["name"].as_str()?.into())).collect();
            let is_caught_up = manifest.has_rejoin()
                && query(kubectl, deployment, name).is_some_and(|status| status.is_ready(version));
            Some(Connections { peers, clients: counters["clients_connected"].as_u64().unwrap_or(0), is_caught_up })
        };
        in_parallel(processes, processes.len().max(1), |name| Ok::<_, ()>(read(name))).unwrap_or_default()
    }
}
