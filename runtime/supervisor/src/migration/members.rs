//! Selects the members that a migration writes. A vacant or lost slot must get no folder: it would pass for a member that remembers.

use super::{MigrationReport, Outcome, Row, StreamChanges};
use crate::directory::entries;
use crate::members::{Cluster, folders};
use crate::{Error, IoContext, Manifest, Result};
use std::collections::BTreeSet;
use std::path::Path;
use suki_runtime_base::control::Inspection;
use suki_runtime_base::disk::{self, File};

/// Returns the root processes of the members of `manifest` to which the state that was `found` is migrated.
///
/// # Errors
/// Fails if a member without `#[rejoin]` is lost. Its peers would forget it, and accept an empty process in its place.
pub(super) fn select(manifest: &Manifest, found: &Inspection) -> Result<BTreeSet<String>> {
    let mut roots = BTreeSet::new();
    for cluster in Cluster::all(manifest, true) {
        let old: Vec<_> = cluster.names.iter().filter_map(|name| found.locations.get(name)).collect();
        for slot in 0..cluster.slots {
            let is_selected = match cluster.founders {
                Some(founders) if old.is_empty() => slot < founders,
                Some(_) => old.iter().all(|old| old.stored.contains(&slot)),
                // A process without a disk refuses a folder with a snapshot.
                None if stays_diskless(&cluster, found) => false,
                // A location without any state was not durable.
                None if old
                    .iter()
                    .all(|old| old.stored.is_empty() || slot >= old.members || old.stored.contains(&slot)) =>
                {
                    true
                }
                None => {
                    return Err(Error::FixedMemberLost {
                        program: manifest.program.clone(),
                        member: cluster.member(slot),
                    });
                }
            };
            roots.extend(is_selected.then(|| cluster.root(slot)));
        }
    }
    Ok(roots)
}

/// Returns whether the processes of a cluster are durable neither before nor after the migration.
fn stays_diskless(cluster: &Cluster, found: &Inspection) -> bool {
    !cluster.has_disk
        && cluster.names.iter().filter_map(|name| found.locations.get(name)).all(|old| old.stored.is_empty())
}

/// Copies the `persist_to` logs of processes that are not durable from `data` to `out`. No snapshot contains their elements.
pub(super) fn copy_logs(manifest: &Manifest, found: &Inspection, data: &Path, out: &Path) -> Result<()> {
    if !Cluster::all(manifest, true).iter().any(|cluster| stays_diskless(cluster, found)) {
        return Ok(());
    }
    // A log is named after its location or its process, which the new plan may not have.
    let is_durable = |owner: &str| {
        found.processes.iter().any(|process| super::kind(process) == owner)
            || found.locations.get(owner).is_some_and(|old| !old.stored.is_empty())
    };
    for path in entries(data)?.into_iter().filter(|path| disk::is_file(path) && super::commit::is_state(path)) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.split_once('-').is_some_and(|(owner, _)| !is_durable(owner)) {
            copy_log(&path, out)?;
        }
    }
    Ok(())
}

/// Copies the log at `path` durably into the directory `out`.
pub(super) fn copy_log(path: &Path, out: &Path) -> Result<()> {
    let copy = out.join(path.file_name().unwrap_or_default());
    disk::copy(path, &copy).and_then(|()| File::open(&copy)?.sync_with_metadata()).context("copy", path)?;
    disk::sync_directory(out).context("sync", out)
}

/// Adds a row for each location that has state and becomes a `#[rejoin]` cluster without a disk. The user must drop it by name.
pub(super) fn report_diskless(
    manifest: &Manifest,
    found: &Inspection,
    changes: &StreamChanges,
    report: &mut MigrationReport,
) {
    let diskless = Cluster::all(manifest, true).into_iter().filter(|it| it.founders.is_some() && !it.has_disk);
    let has_state = |name: &String| found.locations.get(name).is_some_and(|old| !old.stored.is_empty());
    for name in diskless.flat_map(|cluster| cluster.names).filter(has_state) {
        let entries = report.rows.extract_if(.., |row| row.location == name).map(|row| row.entries).sum();
        let (outcome, why) = match changes.drop.contains(&name) {
            true => (Outcome::Dropped, String::new()),
            false => (
                Outcome::Refused,
                format!(
                    "it would have no disk: declare it `#[durable]`, or discard its state with `upgrade --drop {name}`"
                ),
            ),
        };
        let (location, op, place) = (name.clone(), "cluster".into(), "all its streams".into());
        report.rows.push(Row { name, was: None, location, op, place, outcome, why, entries });
    }
}

/// Copies the record of the members from `data` to `out`, so that it is committed and rolled back with the state.
pub(super) fn copy_record(data: &Path, out: &Path) -> Result<()> {
    folders::read_record(data)?.map_or(Ok(()), |record| folders::write_record(out, &record))
}
