//! Prepares the members of a service whose processes are threads of an application. No supervisor changes them later.

use super::{Action, Cluster, folders};
use crate::directory::{entry, process_directories};
use crate::{Error, IoContext, Manifest, Result};
use std::path::Path;
use suki_runtime_base::rejoin::Wanted;

/// The result of [`prepare`].
#[derive(Debug, Default)]
pub struct Startable {
    /// The names of the processes to start.
    pub processes: Vec<String>,
    /// The reason for each member that is left out because it has lost its state.
    pub lost: Vec<String>,
}

/// Creates the founders of a new service in `data`, and publishes the wanted members in the directory `addresses`.
///
/// A directory that `run` has used keeps its members. Both directories must exist, and `data` must be empty unless the service `is_durable`.
///
/// # Errors
/// Fails if `data` is a backup or has other processes, if a cluster has lost all its members, or if a file cannot be written.
pub fn prepare(manifest: &Manifest, data: &Path, is_durable: bool, addresses: &Path) -> Result<Startable> {
    crate::backup::check_startable(data)?;
    crate::directory::check_reserved_names(data)?;
    let clusters = Cluster::all(manifest, is_durable);
    let known = manifest.names();
    if let Some(process) =
        process_directories(data)?.into_iter().find(|name| !known.iter().any(|it| entry(data, it) == *name))
    {
        let why = format!("{} belongs to another program or plan; migrate it with `upgrade`", process.display());
        return Err(Error::Init { data: data.into(), why });
    }
    let mut record = folders::open_record(data, &manifest.program, &clusters)?;
    for step in record.creations(&clusters) {
        if let (Action::Create(identity), true) = (step.action, step.cluster.has_disk) {
            folders::create(data, step.cluster, step.slot, identity)?;
        }
        record.complete(step);
        folders::write_record(data, &record)?;
    }
    let (wanted, path) = (record.wanted(), Wanted::path(addresses));
    if !wanted.clusters.is_empty() {
        wanted.write(&path).context("write", &path)?;
    }
    let mut startable = Startable::default();
    for cluster in &clusters {
        let (slots, mut reasons) = (record.slots(cluster), Vec::new());
        for (at, slot) in &slots {
            let is_checked = cluster.has_disk && cluster.founders.is_some();
            match is_checked.then(|| folders::defect(data, cluster, *at, slot.id)).flatten() {
                Some(why) => reasons.push(format!("{} is lost: {why}", cluster.member(*at))),
                None => startable.processes.extend(cluster.processes(*at)),
            }
        }
        if reasons.len() == slots.len() {
            return Err(Error::TooFewMembers { cluster: cluster.name().into(), reasons });
        }
        startable.lost.extend(reasons);
    }
    Ok(startable)
}
