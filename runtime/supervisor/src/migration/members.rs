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
    for path in entries(data)?
        .into_iter()
        .filter(|path| disk::is_file(path) && suki_runtime_base::data_directory::is_state(path))
    {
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

/// Returns a row for each location that would lose its state because its process becomes durable, or ceases to be.
///
/// Fusion with a durable location has this effect. A migration replays no log of `persist_to`, and a durable process writes none.
pub(super) fn changed_durability(manifest: &Manifest, found: &Inspection, changes: &StreamChanges) -> Vec<Row> {
    let row = |cluster: &Cluster, name: &String| {
        let was_durable = !found.locations.get(name)?.stored.is_empty();
        let recovers = manifest.roles.iter().any(|role| role.name == *name && role.restartable);
        let is_new_process = found.processes.iter().all(|old| old.name != cluster.root(0));
        let (outcome, why) = match (was_durable, cluster.has_disk) {
            (false, true) if recovers && changes.drop.contains(name) => (Outcome::Dropped, String::new()),
            (false, true) if recovers => (
                Outcome::Refused,
                format!(
                    "its process would become durable without recovering its logs: neither declare it `#[durable]` nor colocate it \
                     with such a location, or discard the logs with `upgrade --drop {name}`"
                ),
            ),
            (true, false) if is_new_process => {
                (Outcome::Refused, "it would no longer share a durable process: declare it `#[durable]`".into())
            }
            _ => return None,
        };
        let (op, place) = ("location".into(), "all its streams".into());
        Some(Row { name: name.clone(), location: name.clone(), op, place, outcome, why, ..Row::default() })
    };
    let clusters = Cluster::all(manifest, true);
    let fixed = clusters.iter().filter(|cluster| cluster.founders.is_none());
    fixed.flat_map(|cluster| cluster.names.iter().filter_map(|name| row(cluster, name))).collect()
}

/// Copies the record of the members from `data` to `out`, so that it is committed and rolled back with the state.
pub(super) fn copy_record(data: &Path, out: &Path) -> Result<()> {
    folders::read_record(data)?.map_or(Ok(()), |record| folders::write_record(out, &record))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    /// Returns the outcomes for the location `a`, which recovers a log. `old` is its durable process, if it had one.
    fn outcomes(old: Option<&str>, is_durable: bool, drop: &[String]) -> Vec<Outcome> {
        let manifest = json!({ "format": 1, "program": "p", "hash": "0", "channels": [], "timers": [], "logs": [], "ports": [],
            "processes": [{ "name": "a", "members": 1, "parts": 1, "roles": ["a"], "durable": is_durable }],
            "roles": [{ "name": "a", "crate_name": "a", "family": "a", "is_cluster": false, "members": 1, "parts": 1,
                "restartable": true, "inspects": false }] });
        let process = old.map(|name| json!({ "name": name, "plan": 0, "is_running": false, "is_settled": true }));
        let found = json!({ "processes": process.as_slice(), "is_own": false, "restless": [], "refused": [],
            "locations": { "a": { "members": 1, "stored": old.map(|_| 0).as_slice(), "can_rejoin": false } } });
        let (manifest, found) =
            (from_value(manifest).expect("it is a manifest"), from_value(found).expect("it is an inspection"));
        let changes = StreamChanges { drop: drop.to_vec(), ..StreamChanges::default() };
        changed_durability(&manifest, &found, &changes).iter().map(|row| row.outcome).collect()
    }

    #[test]
    fn a_location_with_logs_becomes_durable_only_if_they_are_dropped() {
        assert_eq!(outcomes(None, true, &[]), [Outcome::Refused]);
        assert_eq!(outcomes(None, true, &["a".into()]), [Outcome::Dropped]);
        assert_eq!(outcomes(None, false, &[]), []);
    }

    #[test]
    fn a_location_leaves_a_durable_process_only_for_another_one() {
        assert_eq!(outcomes(Some("a_b/0/0"), false, &[]), [Outcome::Refused]);
        assert_eq!(outcomes(Some("a_b/0/0"), true, &[]), []);
    }
}
