//! Creates data directories, whose state only their owner can read.
//!
//! Users may keep other files in a data directory, as with `--data .`. This module decides which entries belong to the service.

use crate::new_directory::create_synced;
use crate::rejoin::Identity;
use crate::stored::log_file::PROGRAMS;
use crate::{disk, folder, journal, service_id, stage, start_record};
use std::io;
use std::path::Path;

pub mod private;

/// The staging directory for migrated state.
pub const NEXT: &str = "next";
/// The rollback copy.
pub const BEFORE: &str = "before";
/// The directory with the folders of removed members, and with rollback copies that have acknowledged writes. Only the user deletes them.
pub const RETIRED: &str = "retired";
/// The file with the text of the plan.
pub const PLAN: &str = "plan.ir";
/// The file with the manifest of the plan.
pub const MANIFEST: &str = "plan.manifest";
/// The file that records the members of the clusters.
pub const MEMBERS: &str = "members";
/// The directory through which commands ask a supervisor to change members.
pub const MEMBER_REQUESTS: &str = "member-requests";
/// The file that a supervisor keeps locked. It states whether the service has a gateway.
pub const SERVICE: &str = "service";
/// The file that names the current step of a commit.
pub const UPGRADING: &str = "upgrading";
/// The file that the supervisor of a job keeps locked.
pub const JOB_LOCK: &str = "job.lock";
/// The file that counts how often a job was killed.
pub const JOB_KILLS: &str = "job.kills";

/// The directories in a data directory that may appear while it is in use.
const DIRECTORIES: [&str; 4] = [BEFORE, NEXT, PROGRAMS, RETIRED];
/// The other entries with a fixed name.
const OTHERS: [&str; 10] =
    [JOB_KILLS, JOB_LOCK, MEMBER_REQUESTS, MEMBERS, PLAN, MANIFEST, SERVICE, UPGRADING, service_id::FILE, stage::FILE];

/// Creates the data directory `data` if it is missing, and [protects](protect) it.
///
/// # Errors
/// Fails if it or one of its parents cannot be created or synced.
pub fn create(data: &Path) -> io::Result<()> {
    create_synced(data).map(|()| protect(data))
}

/// Makes the state in `data` [private](private::protect). A disk that is full or read-only leaves that to the next start.
pub fn protect(data: &Path) {
    let _ = private::protect(data, is_own, &DIRECTORIES);
}

/// Returns whether the `entry` of a data directory is state: the folder or start record of a process, a log, or the stage file.
pub fn is_state(entry: &Path) -> bool {
    let has_identity = || disk::is_file(&entry.join(Identity::FILE));
    match disk::is_dir(entry) {
        // A folder that cannot be read counts, so that a backup fails instead of omitting it.
        true => folder::has_turns(entry).unwrap_or(true) || (folder::has_name(entry) && has_identity()),
        false => journal::is_file(entry) || start_record::is_record(entry) || entry.ends_with(stage::FILE),
    }
}

/// Returns whether the `entry` of a data directory was written by a process or its supervisor.
pub fn is_own(entry: &Path) -> bool {
    let is_fixed = DIRECTORIES.iter().chain(&OTHERS).any(|name| entry.ends_with(name));
    is_fixed || folder::is_used(entry) || journal::is_work_directory(entry) || is_state(entry)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt;
    use tempfile::TempDir;

    /// Returns a directory in which every user can read these files.
    fn readable(files: &[&str]) -> TempDir {
        let data = TempDir::new().expect("a temporary directory");
        for path in files.iter().map(|file| data.path().join(file)) {
            let parent = path.parent().expect("it is in the directory");
            fs::create_dir_all(parent).and_then(|()| fs::write(&path, "/target")).expect("it can be written");
            fs::set_permissions(&path, Permissions::from_mode(0o644)).expect("it exists");
            fs::set_permissions(parent, Permissions::from_mode(0o755)).expect("it exists");
        }
        fs::set_permissions(data.path(), Permissions::from_mode(0o755)).expect("it exists");
        data
    }

    fn mode(data: &TempDir, name: &str) -> u32 {
        fs::metadata(data.path().join(name)).expect("it exists").permissions().mode() & 0o777
    }

    /// Opens `data` twice, and returns its `.gitignore`.
    fn ignored(data: &TempDir) -> String {
        create(data.path()).and_then(|()| create(data.path())).expect("it exists");
        fs::read_to_string(data.path().join(".gitignore")).expect("it was written")
    }

    #[test]
    fn only_what_processes_write_is_state() {
        let own = [
            "bank-0-0/turns.0",
            "bank_part-12-3/identity",
            "bank-0-0.started",
            "bank-0-0-votes.log",
            "bank-0-0-votes.log.used",
            "bank-0-my-votes.log.type",
            "bank-0-votes.log.ids",
            "bank-0-votes.00c0ffee-1-of-2.log",
            "bank-0-votes.00c0ffee-1-of-2.log.used",
            "stage",
        ];
        let foreign = [
            "server.log",
            "server.log.1",
            "server-1-access.log",
            "server-2026-10-11.log",
            "bank-0-0-votes.log.gz",
            "change.logic.md",
            "build.started",
            "bank-0-0.bak/turns.0",
            "game/turns.csv",
            "notes-2026-1/a",
        ];
        let data = readable(&[own, foreign].concat());
        let entry = |file: &&str| data.path().join(file.split('/').next().expect("it has a name"));
        assert_eq!(Vec::from_iter(own.iter().filter(|file| !is_state(&entry(file)))), [""; 0].each_ref());
        assert_eq!(Vec::from_iter(foreign.iter().filter(|file| is_state(&entry(file)))), [""; 0].each_ref());

        let partition = data.path().join("bank-0-1-votes.log");
        fs::write(&partition, "sukilog2").expect("it can be written");
        assert!(is_state(&partition));
    }

    #[test]
    fn a_directory_with_nothing_but_state_is_protected_as_a_whole() {
        let state = [
            "bank-0-0/lock",
            "bank-0-0.started",
            "bank-0-0-votes.log",
            "bank-0-votes.log.ids",
            "service",
            "programs/bank",
            "plan.ir",
            "lost+found/x",
        ];
        for data in [readable(&[]), readable(&state)] {
            assert_eq!(ignored(&data), "*\n");
            assert_eq!(mode(&data, "."), 0o700);
        }
    }

    #[test]
    fn other_files_stay_readable_and_are_not_ignored() {
        let data =
            readable(&[".gitignore", "bank.ir", "server.log", "notes-2026-1/a", "bank-0-0/lock", "bank-0-0-votes.log"]);
        assert_eq!(ignored(&data), "/target\n/before\n/next\n/programs\n/retired\n/bank-0-0\n/bank-0-0-votes.log\n");
        let modes = [".", "bank.ir", "server.log", "notes-2026-1", "bank-0-0", "bank-0-0-votes.log"]
            .map(|name| mode(&data, name));
        assert_eq!(modes, [0o755, 0o644, 0o644, 0o755, 0o700, 0o600]);
    }
}
