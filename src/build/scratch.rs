//! Private temporary directories in the cache. They hold images and copies of states, which are too large for a `/tmp` in memory.
//!
//! A killed command cannot delete its directory, so the next one does. The owner holds a lock, because a process ID may be reused
//! or belong to another container.

use super::cache;
use crate::problem::Problem;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use suki_supervisor::file_lock::FileLock;

/// The lock file in each directory, and in the cache itself.
const LOCK: &str = "deploy.lock";

/// A directory that only this user can read. It is deleted on drop.
pub struct Scratch {
    path: PathBuf,
    _lock: FileLock,
}

impl Scratch {
    /// Deletes the directories that ended commands have left for `purpose`, and creates a new one named `PURPOSE-NUMBER`.
    pub fn new(purpose: &str) -> Result<Self, Problem> {
        let root = cache::root();
        Self::create(&root, purpose).map_err(|error| Problem::cannot_write(&root, &error))
    }

    fn create(root: &Path, purpose: &str) -> io::Result<Self> {
        fs::create_dir_all(root)?;
        // No other command may see the new directory before it is locked.
        let _cache = lock(root)?;
        for entry in fs::read_dir(root)?.flatten().filter(|entry| is_abandoned(&entry.path(), purpose)) {
            // It may belong to another user.
            let _ = fs::remove_dir_all(entry.path());
        }
        let mut paths = (std::process::id()..u32::MAX).map(|number| root.join(format!("{purpose}-{number}")));
        let path = paths.find(|path| !path.exists()).ok_or(io::ErrorKind::AlreadyExists)?;
        DirBuilder::new().mode(0o700).create(&path)?;
        Ok(Scratch { _lock: lock(&path)?, path })
    }

    /// Returns the path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl AsRef<Path> for Scratch {
    fn as_ref(&self) -> &Path {
        &self.path
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.path);
    }
}

fn lock(dir: &Path) -> io::Result<FileLock> {
    FileLock::wait(File::options().append(true).create(true).open(dir.join(LOCK))?)
}

/// Returns whether `path` is the directory of a command that has ended.
fn is_abandoned(path: &Path, purpose: &str) -> bool {
    let number =
        path.file_name().and_then(|name| name.to_str()?.strip_prefix(purpose)?.strip_prefix('-')?.parse::<u32>().ok());
    number.is_some_and(|number| match File::options().append(true).open(path.join(LOCK)) {
        Ok(file) => FileLock::new(file).is_ok(),
        // Without a lock file, only the process ID shows whether the command still runs.
        Err(error) => error.kind() == io::ErrorKind::NotFound && !Path::new(&format!("/proc/{number}")).exists(),
    })
}
