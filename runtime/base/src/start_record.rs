//! The record that a durable process has state: the file `PROCESS-MEMBER-PART.started` beside its folder.
//!
//! Without it, a folder that was removed or is not mounted would look like a first start. The record is written after the first log
//! and before any output, so a crash during the first start leaves none. It moves with the folder in migrations and backups.
//! `#[rejoin]` members have none, because they never start without an [identity](crate::rejoin::Identity).

use crate::folder::{self, Folder};
use crate::{Place, Plan, ServeError, disk};
use std::path::{Path, PathBuf};

const EXTENSION: &str = "started";
/// The name and version of the format. The name of the root process follows.
const MARKER: &str = "suki-started-1 ";

/// Returns the path of the record for the `folder` of a process.
pub fn path(folder: &Path) -> PathBuf {
    folder.with_added_extension(EXTENSION)
}

/// Returns whether `path` names a record.
pub fn is_record(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == EXTENSION) && folder::has_name(&path.with_extension(""))
}

/// Records that the process `me` has state in `data`, unless that is known. Its log must be on disk.
///
/// # Errors
/// Fails if the record cannot be written.
pub fn write(plan: &Plan, me: Place, data: &Path) -> Result<(), ServeError> {
    let path = path(Folder::new(data, &plan.name(me)).path());
    if disk::exists(&path) {
        return Ok(());
    }
    let text = format!("{MARKER}{}\n", plan.name(plan.root_of(me)));
    let written = disk::replace(&path, &path.with_added_extension("part"), text.as_bytes());
    written.map_err(|error| ServeError::State { path, why: error.to_string() })
}

/// Returns whether `folder` has a record, but no log.
pub fn is_lost(folder: &Path) -> bool {
    disk::exists(&path(folder)) && Folder::at(folder).check_unused().is_ok()
}

/// Returns the cause and the fix for a `folder` that [is lost](is_lost).
pub fn explain_loss(folder: &Path) -> String {
    format!(
        "the process has run before, but its folder is missing or has no log. Put the folder back, or restore a backup of the whole \
         service. To start it empty and lose its state, which only works if no durable peer knows it, remove {}",
        path(folder).display()
    )
}

/// Returns a lost folder in `data` without which the service can neither run nor migrate, if there is one.
///
/// A cluster can do both without a member, so a folder does not count if another member of its location has all of its own.
pub fn find_lost(data: &Path) -> Option<PathBuf> {
    let records = disk::list(data).unwrap_or_default().into_iter().filter(|path| is_record(path));
    let mut folders = Vec::from_iter(records.map(|record| (record.with_extension(""), root(&record))));
    folders.sort();
    let (lost, present): (Vec<_>, Vec<_>) = folders.into_iter().partition(|(folder, _)| is_lost(folder));
    let intact = present.iter().map(|(_, root)| root).filter(|root| lost.iter().all(|(_, other)| other != *root));
    let intact_kinds = Vec::from_iter(intact.filter_map(|root| kind(root)));
    let fatal = lost.iter().find(|(_, root)| kind(root).is_none_or(|kind| !intact_kinds.contains(&kind)));
    fatal.map(|(folder, _)| folder.clone())
}

/// Returns the root process that a record names. It is empty if the record is unreadable or has a later format.
fn root(record: &Path) -> String {
    let text = disk::read_to_string(record).unwrap_or_default();
    text.strip_prefix(MARKER).unwrap_or_default().trim_end().into()
}

fn kind(process: &str) -> Option<&str> {
    Some(process.split_once('/')?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the result of [`find_lost`] for a process `front` and a cluster of two with helpers, after the `removed` folders are gone.
    #[track_caller]
    fn check(removed: &[&str], expect: Option<&str>) {
        let data = tempfile::tempdir().expect("a temporary directory");
        let processes = [
            ("front-0-0", "front/0/0"),
            ("nodes-0-0", "nodes/0/0"),
            ("nodes-1-0", "nodes/1/0"),
            ("nodes_part-0-0", "nodes/0/0"),
            ("nodes_part-1-0", "nodes/1/0"),
        ];
        for (name, root) in processes {
            let folder = data.path().join(name);
            disk::write(&path(&folder), format!("suki-started-1 {root}\n")).expect("it can be written");
            if !removed.contains(&name) {
                disk::create_dir_all(&folder).expect("it can be created");
                disk::write(&folder.join("turns.0"), "").expect("it can be written");
            }
        }
        assert_eq!(find_lost(data.path()), expect.map(|name| data.path().join(name)));
    }

    #[test]
    fn a_lost_folder_is_found_unless_its_cluster_has_an_intact_member() {
        check(&[], None);
        check(&["front-0-0"], Some("front-0-0"));
        check(&["nodes-1-0"], None);
        check(&["nodes_part-1-0", "front-0-0"], Some("front-0-0"));
        check(&["nodes-1-0", "nodes_part-0-0"], Some("nodes-1-0"));
    }
}
