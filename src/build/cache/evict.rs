//! Bounds the size of the build cache.
//!
//! Eviction skips locked directories. It cannot harm running processes, because each run has its own links to its executables.
//! Errors are ignored: an entry that cannot be removed now is tried again later.

use super::{LOCK, PROBE, TARGET, TYPES, open_lock};
use crate::problem::Problem;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use suki_supervisor::file_lock::FileLock;

const LIMIT_VARIABLE: &str = "SUKI_CACHE_MIB";
const DEFAULT_LIMIT_MIB: u64 = 10 * 1024;
/// The minimum time between two measurements, each of which visits every file.
const INTERVAL: Duration = Duration::from_secs(60);
/// The file whose modification time is that of the last measurement.
const MEASURED: &str = "suki.measured";
/// The name that a directory has while it is deleted, so that no build finds half of it.
const EVICTED: &str = "suki.evicted";

/// Returns the size limit in bytes.
pub fn limit() -> Result<u64, Problem> {
    let Some(value) = std::env::var_os(LIMIT_VARIABLE).filter(|value| !value.is_empty()) else {
        return Ok(DEFAULT_LIMIT_MIB << 20);
    };
    let mib = value.to_string_lossy().parse::<u64>().map_err(|_| {
        Problem::could_not_run(format!("{LIMIT_VARIABLE} is `{}`, which is not a whole number", value.display()))
            .help(format!("set it to the size limit of the build cache in MiB; the default is {DEFAULT_LIMIT_MIB}"))
    })?;
    Ok(mib.saturating_mul(1 << 20))
}

/// Returns whether the cache should be measured again, and if so records the time.
pub fn is_due(root: &Path) -> bool {
    let marker = root.join(MEASURED);
    let is_due = modified(&marker).and_then(|time| time.elapsed().ok()).is_none_or(|age| age >= INTERVAL);
    if is_due {
        let _ = fs::write(marker, "\n");
    }
    is_due
}

/// Evicts entries until the cache has at most `limit` bytes. The caller holds the lock on the target directory.
///
/// Cargo does not record which artifacts belong to which workspace, so the target directory is emptied as a whole, and only if it takes
/// more than half of the limit. Other entries are evicted in the order of their last use.
pub fn shrink(root: &Path, limit: u64) {
    let _ = fs::remove_dir_all(root.join(EVICTED));
    let (target, mut entries): (_, Vec<_>) =
        (root.join(TARGET), children(root).filter(|path| is_entry(path)).collect());
    let total = || size(&target) + entries.iter().map(|entry| size(entry)).sum::<u64>();
    let mut bytes = total();
    if bytes > limit
        && size(&target) > limit / 2
        && let Some(_probe) = try_lock(&root.join(PROBE))
    {
        children(&target).filter(|path| path.is_dir()).for_each(|profile| remove(root, &profile));
        bytes = total();
    }
    entries.sort_by_cached_key(|entry| modified(&entry.join(LOCK)).or_else(|| modified(entry)));
    for entry in entries {
        if bytes <= limit {
            break;
        }
        let freed = size(&entry);
        if entry.is_file() {
            let _ = fs::remove_file(&entry);
        } else if let Some(_lock) = try_lock(&entry) {
            remove(root, &entry);
        } else {
            continue;
        }
        bytes = bytes.saturating_sub(freed);
    }
}

/// Returns whether suki-opt has created `path` and can create it again. The directory of the cache may contain files of the user.
fn is_entry(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_hash = |text: &str, digits| text.len() == digits && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_workspace = name.rsplit_once('-').is_some_and(|(_, end)| is_hash(end, 8))
        && [LOCK, "manifest.json"].iter().any(|file| path.join(file).exists());
    is_workspace || name.strip_prefix(TYPES).is_some_and(|end| is_hash(end, 16))
}

fn try_lock(folder: &Path) -> Option<FileLock> {
    open_lock(folder).and_then(FileLock::new).ok()
}

fn remove(root: &Path, directory: &Path) {
    let evicted = root.join(EVICTED);
    let _ = fs::rename(directory, &evicted).and_then(|()| fs::remove_dir_all(&evicted));
}

/// Returns the bytes below `path`. Hard links share the size of their file.
fn size(path: &Path) -> u64 {
    match path.symlink_metadata() {
        Ok(metadata) if metadata.is_dir() => children(path).map(|child| size(&child)).sum(),
        Ok(metadata) => metadata.len() / metadata.nlink().max(1),
        Err(_) => 0,
    }
}

fn children(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().and_then(|metadata| metadata.modified()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fills a cache with three workspaces of 100 bytes, of which `a` was used first, and `target` bytes of artifacts. Shrinks it to
    /// `limit` while `locked` is in use, and compares the remaining payload files with `expected`.
    #[track_caller]
    fn check(target: usize, locked: Option<&str>, limit: u64, expected: &[&str]) {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let root = temporary.path();
        let all =
            [("a-0000000c", 100), ("b-0000000b", 100), ("c-0000000a", 100), ("target/debug", target), ("mine", 9)];
        for (age, (name, bytes)) in all.iter().enumerate() {
            let lock = open_lock(&root.join(name)).expect("it can be created");
            lock.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(age as u64)).expect("it is ours");
            fs::write(root.join(name).join("payload"), vec![0; *bytes]).expect("it can be written");
        }
        let _lock = locked.map(|name| try_lock(&root.join(name)).expect("it is free"));
        shrink(root, limit);
        let left = all.iter().map(|(name, _)| *name).filter(|name| root.join(name).join("payload").exists());
        assert_eq!(left.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_cache_within_its_limit_is_unchanged() {
        check(700, None, 1000, &["a-0000000c", "b-0000000b", "c-0000000a", "target/debug", "mine"]);
    }

    #[test]
    fn the_least_recently_used_workspace_is_evicted_first() {
        check(50, None, 250, &["b-0000000b", "c-0000000a", "target/debug", "mine"]);
    }

    #[test]
    fn a_large_target_directory_is_emptied_before_workspaces() {
        check(700, None, 999, &["a-0000000c", "b-0000000b", "c-0000000a", "mine"]);
    }

    #[test]
    fn entries_in_use_and_foreign_files_are_never_evicted() {
        check(50, Some("a-0000000c"), 0, &["a-0000000c", "mine"]);
        check(50, Some(PROBE), 1, &["target/debug", "mine"]);
    }
}
