//! Commits that can be reverted without loss, because the new processes refuse clients until the commit is confirmed.
//!
//! The migrated state of each process contains a [`CLOSED_FILE`] with the ID of the upgrade. The file moves with the state, so it
//! also shows whether that upgrade is installed. Every operation here can therefore be repeated after an interruption.

use super::commit::{self, BEFORE, PROGRAMS};
use crate::{IoContext, Result};
use std::path::{Path, PathBuf};
use suki_runtime_base::control::CLOSED_FILE;
use suki_runtime_base::{data_directory, disk};

/// Marks the state in `dir` as the unconfirmed result of the upgrade `id`. Returns the number of processes that have a state there.
pub fn close(dir: &Path, id: &str) -> Result<usize> {
    let markers = markers(dir)?;
    markers.iter().try_for_each(|marker| disk::write(marker, id).context("write", marker))?;
    Ok(markers.len())
}

/// Returns whether the current state is known to be unconfirmed, so that no client has written to it.
pub(super) fn is_unconfirmed(data: &Path) -> bool {
    markers(data).is_ok_and(|all| !all.is_empty() && all.iter().all(|marker| disk::exists(marker)))
}

/// Installs the staged state, if there is one. The previous state and its executables become the rollback copy.
pub fn install(data: &Path) -> Result<()> {
    commit::recover(data)?;
    if disk::is_dir(&commit::staging(data)) { commit::commit_with_executables(data) } else { Ok(()) }
}

/// Lets the processes accept clients. The commit cannot be reverted afterwards.
pub fn confirm(data: &Path) -> Result<()> {
    for marker in &markers(data)? {
        if disk::exists(marker) {
            disk::remove_file(marker).context("remove", marker)?;
        }
        // An interrupted call may have removed the marker without syncing.
        disk::sync_name(marker).context("sync", data)?;
    }
    Ok(())
}

/// Discards the staged state, and restores the previous state if the upgrade `id` is installed and unconfirmed.
pub fn revert(data: &Path, id: &str) -> Result<()> {
    commit::recover(data)?;
    commit::discard(data)?;
    if !markers(data)?.iter().any(|marker| disk::read(marker).is_ok_and(|found| found == id.as_bytes())) {
        return Ok(());
    }
    let (previous, current) = (data.join(BEFORE).join(PROGRAMS), data.join(PROGRAMS));
    if disk::exists(&previous) {
        // If this fails, so does the renaming.
        let _ = disk::remove_dir_all(&current);
        disk::rename(&previous, &current).context("restore", &current)?;
    }
    commit::roll_back(data)
}

/// Returns the path of the marker in each process directory that a commit moves.
fn markers(data: &Path) -> Result<Vec<PathBuf>> {
    let dirs = crate::directory::entries(data)?
        .into_iter()
        .filter(|path| disk::is_dir(path) && data_directory::is_state(path));
    Ok(dirs.map(|dir| dir.join(CLOSED_FILE)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(path: &Path, text: &str) {
        std::fs::create_dir_all(path.parent().expect("it is in a directory")).expect("a directory");
        std::fs::write(path, text).expect("a file");
    }

    #[test]
    fn only_an_unconfirmed_commit_of_the_same_upgrade_is_reverted() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let data = temporary.path();
        let read = |path: &str| std::fs::read_to_string(data.join(path)).unwrap_or_default();
        let stage = |text: &str, id: &str| {
            write(&commit::staging(data).join("store-0-0/turns.1"), text);
            assert_eq!(close(&commit::staging(data), id).expect("it can be marked"), 1);
        };
        // Each step runs twice, as it does when a connection breaks before the result arrives.
        let twice = |step: &dyn Fn() -> Result<()>| step().and_then(|()| step()).expect("it succeeds");
        write(&data.join("store-0-0/turns.1"), "old");
        write(&data.join("programs/store"), "old executable");

        stage("never installed", "a");
        twice(&|| revert(data, "a"));
        twice(&|| install(data));
        assert_eq!(read("store-0-0/turns.1"), "old");

        stage("new", "b");
        twice(&|| install(data));
        write(&data.join("programs/store"), "new executable");
        twice(&|| revert(data, "a"));
        assert_eq!([read("store-0-0/turns.1"), read("store-0-0/closed")], ["new", "b"]);
        twice(&|| revert(data, "b"));
        assert_eq!([read("store-0-0/turns.1"), read("programs/store")], ["old", "old executable"]);

        stage("confirmed", "c");
        twice(&|| install(data));
        twice(&|| confirm(data));
        twice(&|| revert(data, "c"));
        assert_eq!([read("store-0-0/turns.1"), read("store-0-0/closed")], ["confirmed", ""]);
    }
}
