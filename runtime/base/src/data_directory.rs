//! Creates data directories, whose state only their owner can read.

use crate::new_directory::create_synced;
use crate::rejoin::Identity;
use crate::stored::log_file::PROGRAMS;
use crate::{disk, service_id, stage, start_record};
use std::io;
use std::path::Path;

pub mod private;

/// The directories in a data directory that may appear while it is in use.
const DIRECTORIES: [&str; 4] = ["before", "next", PROGRAMS, "retired"];
/// The other entries with a fixed name.
const OTHERS: [&str; 9] = [
    "job.kills",
    "job.lock",
    "member-requests",
    "members",
    "plan.ir",
    "plan.manifest",
    "upgrading",
    service_id::FILE,
    stage::FILE,
];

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

/// Returns whether a process or its supervisor has written the `entry` of a data directory. Users may keep other files there.
fn is_own(entry: &Path) -> bool {
    let name = entry.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let has_member = name.split('-').nth(1).is_some_and(|member| member.parse::<u32>().is_ok());
    let is_log = [".log", ".log.used", ".log.type", ".parts"].iter().any(|suffix| name.ends_with(suffix));
    let is_folder = || ["lock", Identity::FILE].iter().any(|file| disk::exists(&entry.join(file)));
    let is_of_process = has_member && (is_log || start_record::is_record(entry) || is_folder());
    is_of_process || DIRECTORIES.contains(&name) || OTHERS.contains(&name)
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
    fn a_directory_with_nothing_but_state_is_protected_as_a_whole() {
        let state =
            ["bank-0-0/lock", "bank-0-0.started", "bank-0-0-votes.log", "programs/bank", "plan.ir", "lost+found/x"];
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
