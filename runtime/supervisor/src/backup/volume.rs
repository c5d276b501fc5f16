//! One volume's part in a backup of a service that runs on several hosts.
//!
//! The caller starts a [`Pause`] on every volume, and ends them only once all have begun. If no log has changed during its pause,
//! all logs had these lengths together at an instant in between. The pause only makes that likely: processes wait with their writes
//! while their directory is locked. They do so for at most [`PAUSE_MAX`], and the lock ends with its holder.

use super::DataDirectory;
use super::local::Open;
use crate::directory::entries;
use crate::migration::files::Entry;
use crate::{Error, Result};
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::time::Duration;
use suki_runtime_base::data_directory::is_state;
use suki_runtime_base::file_lock::FileLock;
use suki_runtime_base::limits::BACKUP_PAUSE_MS_MAX;

/// The longest time for which a process delays a write.
pub const PAUSE_MAX: Duration = Duration::from_millis(BACKUP_PAUSE_MS_MAX);

/// The data directory of a running process.
#[derive(Debug)]
pub struct Volume<'a>(DataDirectory<'a>);

/// A volume whose logs should not grow.
pub struct Pause<'a> {
    volume: &'a Volume<'a>,
    locks: Vec<FileLock>,
    /// The files at the start, unless they were changing.
    files: Result<Option<Vec<Open>>>,
}

/// The files of a volume, with the lengths that they had during a whole pause.
pub struct Cut(Vec<Open>);

impl<'a> Volume<'a> {
    /// Waits until lazy processes have written the turns from before the call.
    pub fn open(data: &'a Path) -> Result<Self> {
        let directory = DataDirectory(data);
        directory.prepare().map(|()| Volume(directory))
    }

    /// Pauses the writes, and reads the lengths of the logs.
    pub fn pause(&self) -> Pause<'_> {
        let lock = |dir: &std::path::PathBuf| File::open(dir).and_then(FileLock::new).ok();
        let all = entries(self.0.0).unwrap_or_default();
        let locks = all.iter().filter(|path| path.is_dir() && is_state(path)).filter_map(lock).collect();
        Pause { volume: self, locks, files: or_empty(self.0.open_at_instant(&|_| true), Some(Vec::new())) }
    }
}

/// Accepts a volume without any state. The backup decides whether it needs that.
fn or_empty<T>(result: Result<T>, empty: T) -> Result<T> {
    match result {
        Err(Error::NoState(_)) => Ok(empty),
        result => result,
    }
}

impl Pause<'_> {
    /// Lets the processes write again before the [`end`](Self::end).
    pub fn release(&mut self) {
        self.locks.clear();
    }

    /// Ends the pause. Returns `None` if a file has changed since its start.
    ///
    /// # Errors
    /// Fails if a file is missing. That can be transient, while a process replaces its snapshot.
    pub fn end(self) -> Result<Option<Cut>> {
        let now = or_empty(self.volume.0.open(&|_| true), Vec::new())?;
        let describe =
            |files: &[Open]| files.iter().map(|it| (it.name.clone(), it.inode, it.length)).collect::<Vec<_>>();
        Ok(self.files?.filter(|files| describe(files) == describe(&now)).map(Cut))
    }
}

impl Cut {
    /// Returns the files for one transfer.
    pub fn entries(&self) -> io::Result<Vec<Entry>> {
        let entry = |open: &Open| {
            let contents = Some(open.file.try_clone()?.take(open.length));
            Ok(Entry { name: open.name.to_string_lossy().into(), metadata: open.file.metadata()?, contents })
        };
        self.0.iter().map(entry).collect()
    }

    /// Returns whether the files still have the same contents. A process that restarts replaces an incomplete write.
    pub fn is_intact(&self) -> bool {
        self.0.iter().all(Open::is_intact)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn a_pause_locks_the_folder_and_yields_a_cut_only_if_nothing_has_changed() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let data = temporary.path();
        let dir = data.join("p-0-0");
        std::fs::create_dir_all(&dir).expect("a directory");
        let volume = Volume::open(data).expect("it is a directory");
        let during = |change: &dyn Fn()| {
            let pause = volume.pause();
            change();
            pause.end().expect("it can be read")
        };
        assert!(during(&|| ()).is_some_and(|cut| cut.0.is_empty()));

        let log = File::create(dir.join("turns.0")).expect("a file");
        let append = || (&log).write_all(b"turn").expect("there is room");
        let is_locked = || suki_runtime_base::file_lock::is_locked(&dir);
        assert!(during(&append).is_none());
        let cut = during(&|| assert!(is_locked())).expect("nothing has changed");
        assert!(!is_locked());
        append();
        let contents = cut.entries().expect("it is open").remove(0).contents.expect("it is a file");
        assert_eq!(io::read_to_string(contents).expect("it is text"), "turn");
        assert!(during(&|| std::fs::write(dir.join("turns.1"), "").expect("a file")).is_none());
    }
}
