//! Advisory locks that mark a file or a directory as in use.
//!
//! The owner holds an exclusive `flock`, and other processes probe for it with a shared one. This module hides two pitfalls:
//!
//! - A lock belongs to all copies of its descriptor, and a child process has a copy from its fork until its `exec`. Closing the
//!   file while another thread starts a process therefore does not release the lock. [`File`] unlocks explicitly.
//! - A probe holds its shared lock for a moment, which must not look like another owner.
//!
//! Network file systems add three rules for callers. On NFS, an exclusive lock needs a descriptor that is open for writing. On SMB, a
//! lock makes reads and writes through any other descriptor fail. On both, the lock on a directory excludes only processes of one host.

use crate::disk::File;
use rustix::fs::FlockOperation;
use rustix::io::Errno;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

/// The longest wait for probes to end. A process that was stopped during a probe holds its lock indefinitely.
const PROBES_MAX: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_micros(200);

/// An exclusive lock, which is released on drop.
#[derive(Debug)]
pub struct FileLock(pub(crate) File);

impl FileLock {
    /// Locks `file`.
    ///
    /// # Errors
    /// Fails with [`io::ErrorKind::WouldBlock`] if it has another owner, and with another kind if the file system has no locks.
    pub fn new(file: impl Into<File>) -> io::Result<Self> {
        let file = file.into();
        try_lock(&file).map(|()| FileLock(file))
    }

    /// Locks `file` if its file system has locks. Returns `None` if it has another owner.
    pub fn where_supported(file: impl Into<File>) -> Option<Self> {
        let file = file.into();
        let has_owner = try_lock(&file).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock);
        (!has_owner).then(|| FileLock(file))
    }

    /// Locks `file`, and waits for as long as it has another owner.
    ///
    /// # Errors
    /// Fails if the file system has no locks.
    pub fn wait(file: std::fs::File) -> io::Result<Self> {
        file.lock().map(|()| FileLock(file.into()))
    }

    /// Returns the locked file.
    ///
    /// # Panics
    /// Panics if the file is on a simulated disk.
    pub fn file(&self) -> &std::fs::File {
        self.0.real().expect("a simulated file has no descriptor")
    }
}

/// Returns whether `path` exists and has an owner.
pub fn is_locked(path: &Path) -> bool {
    File::open(path).is_ok_and(|file| has_owner(&file))
}

/// Probes `file`, on which the caller must hold no lock.
pub fn has_owner(file: &File) -> bool {
    let probe = file.flock(FlockOperation::NonBlockingLockShared);
    if probe.is_ok() {
        let _ = file.flock(FlockOperation::Unlock);
    }
    probe == Err(Errno::WOULDBLOCK)
}

/// Locks a file like [`try_lock`], but succeeds if its file system has no locks.
pub fn try_lock_where_supported(file: &File) -> io::Result<()> {
    let unsupported = [Errno::NOLCK, Errno::NOTSUP, Errno::NOSYS];
    match try_lock(file) {
        Err(error) if Errno::from_io_error(&error).is_some_and(|errno| unsupported.contains(&errno)) => Ok(()),
        result => result,
    }
}

/// Locks a file until it is dropped. Fails like [`FileLock::new`].
pub fn try_lock(file: &File) -> io::Result<()> {
    let began = Instant::now();
    loop {
        match file.flock(FlockOperation::NonBlockingLockExclusive) {
            Err(Errno::WOULDBLOCK) if !has_owner(file) && began.elapsed() < PROBES_MAX => std::thread::sleep(POLL),
            result => return Ok(result?),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::File;

    /// Runs `test` with the path of a new file, and a function that opens it.
    fn with_file(test: impl FnOnce(&Path, &dyn Fn() -> File)) {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let path = temporary.path().join("lock");
        test(&path, &|| File::create(&path).expect("it can be written"));
    }

    /// The clone stands for the descriptor of a child process between its fork and its `exec`.
    #[test]
    fn a_copy_of_the_descriptor_does_not_retain_the_lock() {
        with_file(|path, open| {
            let lock = FileLock::new(open()).expect("it is free");
            let _inherited = lock.file().try_clone().expect("a descriptor");
            assert!(is_locked(path) && FileLock::where_supported(open()).is_none());
            drop(lock);
            assert!(!is_locked(path) && FileLock::new(open()).is_ok());

            let log = crate::block_file::open_locked(path).expect("it is free");
            let _inherited = log.real().expect("a real file").try_clone().expect("a descriptor");
            drop(log);
            assert!(!is_locked(path));
        });
    }

    #[test]
    fn a_probe_is_not_an_owner() {
        with_file(|path, open| {
            let probe = open();
            probe.lock_shared().expect("it is free");
            assert!(!is_locked(path));
            std::thread::scope(|scope| {
                scope.spawn(|| {
                    std::thread::sleep(Duration::from_millis(20));
                    probe.unlock().expect("it is locked");
                });
                // On a busy machine the probe can outlast the wait, but no attempt may fail before its wait is over.
                let is_acquired = |_| {
                    let began = Instant::now();
                    let result = FileLock::new(open());
                    assert!(result.is_ok() || began.elapsed() >= PROBES_MAX, "{result:?}");
                    result.is_ok()
                };
                assert!((0..60).any(is_acquired));
            });
        });
    }
}
