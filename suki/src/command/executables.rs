//! The executables that have written a data directory.

use std::path::{Path, PathBuf};

/// Lists the plan files of the executables that have written the data directory.
pub(super) fn plan_files(data: &Path) -> impl Iterator<Item = PathBuf> {
    let entries = std::fs::read_dir(data.join(suki_runtime::PROGRAMS)).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| path.extension().is_some_and(|extension| extension == "plan"))
}

/// Returns whether only other executables have written the data directory.
pub(super) fn has_other_executable(data: &Path) -> bool {
    let stored = Vec::from_iter(plan_files(data));
    let is_among = |own: u64| stored.iter().any(|path| path.to_string_lossy().ends_with(&format!("-{own:016x}.plan")));
    !stored.is_empty() && !suki_runtime::executable_fingerprint().is_none_or(is_among)
}
