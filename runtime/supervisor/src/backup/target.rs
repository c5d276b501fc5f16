//! The directory that a backup or a restore writes to.

use super::{Failure, check_finished};
use crate::directory::entries;
use crate::{IoContext, Result};
use std::path::{Path, PathBuf};
use suki_runtime_base::data_directory::private;
use suki_runtime_base::disk::{self, File};
use suki_runtime_base::file_lock::FileLock;

/// The prefix of the directory for unfinished work. The process id follows, because children of a killed command may still write.
const WORK: &str = "incomplete-";

/// An empty directory, reserved for this process. Dropping it without [`Target::keep`] removes what was written.
///
/// It may be a mount point, so it is filled in place rather than renamed.
#[derive(Debug)]
pub struct Target {
    path: PathBuf,
    /// The paths to remove after a failure, in the order of their creation.
    owned: Vec<PathBuf>,
    is_new: bool,
    _lock: FileLock,
}

impl Target {
    /// Creates the directory or accepts an empty one, and makes it private.
    pub fn claim(path: &Path) -> Result<Target> {
        let is_new = !disk::exists(path);
        disk::create_private_dir_all(path).context("create", path)?;
        let lock = FileLock::where_supported(File::open(path).context("open", path)?);
        check_finished(path)?;
        if entries(path)?.iter().any(|entry| !private::is_incidental(entry)) {
            return Err(Failure::NotEmpty(path.into()).into());
        }
        let lock = lock.ok_or_else(|| Failure::Unfinished(path.into()))?;
        let ignore_file = Some(path.join(private::IGNORE_FILE)).filter(|file| !disk::exists(file));
        let target = Target { path: path.into(), owned: Vec::from_iter(ignore_file), is_new, _lock: lock };
        private::protect(path, |_| true, &[]).context("protect", path)?;
        Ok(target)
    }

    /// Returns the path for a new entry, which is removed after a failure.
    pub fn own(&mut self, name: impl AsRef<Path>) -> PathBuf {
        self.owned.push(self.path.join(&name));
        self.path.join(name)
    }

    /// Creates a private directory whose name marks the target as unfinished.
    pub fn work_directory(&mut self) -> Result<PathBuf> {
        let work = self.own(work_directory_name());
        disk::create_private_dir(&work).context("create", &work)?;
        std::path::absolute(&work).context("resolve", &work)
    }

    /// Moves `from` to the entry `name`.
    pub fn install(&mut self, from: &Path, name: impl AsRef<Path>) -> Result<()> {
        disk::rename(from, &self.own(name)).context("move", from)
    }

    /// Flushes everything to disk, including the name of the directory itself.
    #[track_caller]
    pub fn sync(&self) -> Result<()> {
        disk::sync_file_system(&self.path).context("sync", &self.path)
    }

    /// Keeps the contents.
    pub fn keep(mut self) {
        (self.owned, self.is_new) = (Vec::new(), false);
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        // The marks of unfinished work are created first, so they go last.
        for path in self.owned.iter().rev() {
            let _ = disk::remove_dir_all(path).or_else(|_| disk::remove_file(path));
        }
        if self.is_new {
            let _ = disk::remove_dir(&self.path);
        }
    }
}

/// Returns the name of the directory in which this process keeps an unfinished backup or restore.
pub fn work_directory_name() -> String {
    format!("{WORK}{}", std::process::id())
}

/// Returns whether `path` is a [`Target::work_directory`].
pub fn is_work_directory(path: &Path) -> bool {
    let id = path.file_name().and_then(|name| name.to_str()?.strip_prefix(WORK));
    id.is_some_and(|id| id.parse::<u32>().is_ok())
}
