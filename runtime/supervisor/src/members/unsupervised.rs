//! Observes members that run without a supervisor, on one host or several. They have no record, so their own views stand in for it.

use super::request::Status;
use super::{Cluster, MemberRecord, Observation, Slot, folders};
use crate::{Error, Manifest, Result, admin, stored_manifest};
use serde::{Deserialize, Serialize};
use std::path::Path;
use suki_runtime_base::control::admin_address;
use suki_runtime_base::rejoin::Identity;

/// The version of a report in JSON.
#[derive(Debug, Serialize, Deserialize)]
enum Format {
    V1,
}

/// The members in one data directory.
#[derive(Debug, Serialize, Deserialize)]
pub struct HostReport {
    format: Format,
    manifest: Manifest,
    observation: Observation,
}

impl HostReport {
    /// Asks the processes that have published an admin address in `data`.
    ///
    /// # Errors
    /// Fails if there is no such process.
    pub fn collect(data: &Path) -> Result<HostReport> {
        let not_serving = || Error::NotServing(data.into());
        let manifest = stored_manifest(data)?.ok_or_else(not_serving)?;
        let (mut observation, mut has_any) = (Observation::default(), false);
        for instance in manifest.instances() {
            let (name, root) = (instance.name(), manifest.root_of(&instance));
            let Some(address) = admin_address::read(data, &name) else { continue };
            has_any = true;
            if folders::has_diverged(data, &name) {
                observation.failures.insert(root, Identity::DIVERGED.into());
            } else if name == root {
                observation.statuses.extend(admin::members_at(&address).map(|status| (root, status)));
            }
        }
        has_any.then_some(HostReport { format: Format::V1, manifest, observation }).ok_or_else(not_serving)
    }

    /// Adds the members of another host.
    #[must_use]
    pub fn and(mut self, other: HostReport) -> HostReport {
        self.observation.statuses.extend(other.observation.statuses);
        self.observation.failures.extend(other.observation.failures);
        self
    }

    /// Classifies the members that are wanted in the highest version that any process has read.
    pub fn status(&self) -> Status {
        let (clusters, statuses) = (Cluster::all(&self.manifest, true), &self.observation.statuses);
        let mut record = MemberRecord::default();
        record.version = statuses.values().map(|status| status.wanted).max().unwrap_or(0);
        for cluster in &clusters {
            let latest = statuses.values().filter(|status| status.wanted == record.version);
            let seen = latest.filter_map(|status| status.clusters.get(cluster.name())).flatten();
            let wanted: Vec<u32> = seen.filter(|it| it.is_wanted).map(|it| it.slot).collect();
            let id = |at| cluster.has_disk.then_some(statuses.get(&cluster.root(at))?.incarnation?.id);
            if !wanted.is_empty() {
                record.set(cluster, wanted.into_iter().map(|at| (at, Slot::active(id(at)))).collect());
            }
        }
        Status::new(&record, &clusters, self.observation.members(&record, &clusters), None)
    }
}
