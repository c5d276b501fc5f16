//! The files of a durable process: `state.N`, a snapshot, and `turns.N`, the turns after it. Turns go on in `turns.N+1`
//! when the file is long; then `state.N+1` is made from all files before, and these are removed.

use crate::ServeError;
use crate::disk::{self, File};
use crate::file_lock;
use crate::file_names::{after_member, is_number};
use crate::limits::ALONE_MS_MAX;
use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const TURNS: &str = "turns";
const STATE: &str = "state";
/// The end of the name of a snapshot that is being written.
pub const PART: &str = ".part";

/// Time between two looks at the lock.
const LOOK: Duration = Duration::from_millis(10);

/// Returns whether `path` ends in `PROCESS-MEMBER-PART`, as the folder of a process does.
pub fn has_name(path: &Path) -> bool {
    after_member(path).is_some_and(is_number)
}

/// Returns whether `path` is a folder that a durable process has locked at some time.
pub fn is_used(path: &Path) -> bool {
    has_name(path) && disk::exists(&Folder::at(path).lock())
}

/// Returns whether `path` is the folder of a process, and has a file of turns.
pub(crate) fn has_turns(path: &Path) -> io::Result<bool> {
    Ok(has_name(path) && disk::is_dir(path) && !Folder::at(path).numbers(TURNS)?.is_empty())
}

/// Returns whether `path` is the folder of a process, and has a snapshot or a file of turns, even an incomplete one.
pub fn has_files(path: &Path) -> bool {
    has_name(path) && disk::list(path).is_ok_and(|files| files.iter().any(|file| number_of(file).is_some()))
}

/// Returns the number of a snapshot or a file of turns. Their incomplete copies have the same name with a further suffix.
fn number_of(file: &Path) -> Option<u64> {
    let mut parts = file.file_name()?.to_str()?.split('.');
    [TURNS, STATE].contains(&parts.next()?).then_some(parts.next()?.parse().ok()?)
}

/// The folder.
#[derive(Clone, Debug, Default)]
pub struct Folder(PathBuf);

/// What the state is computed from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extent {
    /// The number of the last snapshot, if there is one.
    pub snapshot: Option<u64>,
    /// The number of the last file of turns. All others are complete.
    pub last: u64,
}

impl Extent {
    /// The files of turns that are complete and not in the snapshot.
    pub fn closed(self) -> std::ops::Range<u64> {
        self.snapshot.unwrap_or(0)..self.last
    }
}

impl Folder {
    /// The folder of the process called `name`.
    pub fn new(data: &Path, name: &str) -> Folder {
        Folder(data.join(name.replace('/', "-")))
    }

    /// Returns the folder at `path`.
    pub fn at(path: &Path) -> Folder {
        Folder(path.into())
    }

    /// Those of all processes that have a state in `data`.
    ///
    /// # Errors
    /// A folder cannot be read.
    pub fn all(data: &Path) -> Result<Vec<Folder>, ServeError> {
        let refused = |error: io::Error| ServeError::State { path: data.into(), why: error.to_string() };
        let mut all = Vec::new();
        for path in disk::list(data).map_err(refused)? {
            if has_turns(&path).map_err(refused)? {
                all.push(Folder(path));
            }
        }
        Ok(all)
    }

    /// Returns its path.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Locked by the process while it runs.
    pub fn lock(&self) -> PathBuf {
        self.0.join("lock")
    }

    /// Waits for a moment if the folder is locked. A process that was killed while it started the maker of a snapshot has left its
    /// lock and its sockets to that one, until it has loaded its program or has ended as well.
    pub fn wait_until_free(&self) {
        let is_locked = || file_lock::is_locked(&self.lock());
        let began = Instant::now();
        let mut was_locked = is_locked();
        while was_locked && began.elapsed() < Duration::from_millis(ALONE_MS_MAX) {
            was_locked = is_locked();
            // Also after the last look: descriptors are closed one after the other.
            std::thread::sleep(LOOK);
        }
    }

    /// Locked by whoever makes a snapshot.
    pub fn settle_lock(&self) -> PathBuf {
        self.0.join("settle.lock")
    }

    /// The file of turns with this number.
    pub fn turns(&self, number: u64) -> PathBuf {
        self.0.join(format!("{TURNS}.{number}"))
    }

    /// The snapshot with this number.
    pub fn state(&self, number: u64) -> PathBuf {
        self.0.join(format!("{STATE}.{number}"))
    }

    /// What is there.
    ///
    /// # Errors
    /// The folder cannot be read, or a file is missing.
    pub fn extent(&self) -> Result<Extent, ServeError> {
        let refused = |path: PathBuf, why: String| ServeError::State { path, why };
        let numbers = |kind| self.numbers(kind).map_err(|error| refused(self.0.clone(), error.to_string()));
        let (snapshot, turns) = (numbers(STATE)?.into_iter().max(), numbers(TURNS)?);
        let extent = Extent { snapshot, last: turns.iter().copied().max().or(snapshot).unwrap_or(0) };
        let first = snapshot.unwrap_or(0);
        let is_new = snapshot.is_none() && turns.is_empty();
        match (first..=extent.last.max(first)).find(|number| !turns.contains(number)) {
            Some(missing) if !is_new => Err(refused(
                self.turns(missing),
                "it is missing: replace the member, or restore the whole service".into(),
            )),
            _ => Ok(extent),
        }
    }

    /// For a process that is not durable.
    ///
    /// # Errors
    /// It was durable before: without its state it would begin again from nothing.
    pub fn check_unused(&self) -> Result<(), ServeError> {
        match self.numbers(TURNS) {
            Ok(turns) if !turns.is_empty() => {
                let why = "it contains durable state of this process: start it with `--durable yes`, or choose another --data";
                Err(ServeError::State { path: self.0.clone(), why: why.into() })
            }
            _ => Ok(()),
        }
    }

    /// Removes everything that the snapshot with this number has made useless.
    ///
    /// # Errors
    /// There is no such snapshot, or a file cannot be removed.
    pub fn remove_before(&self, snapshot: u64) -> io::Result<()> {
        File::open(self.state(snapshot))?;
        for path in disk::list(&self.0)? {
            if number_of(&path).is_some_and(|number| number < snapshot) {
                match disk::remove_file(&path) {
                    Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                    _ => {}
                }
            }
        }
        Ok(())
    }

    /// Removes snapshots that nobody has completed.
    ///
    /// # Errors
    /// A file cannot be removed.
    pub fn remove_parts(&self) -> io::Result<()> {
        for path in disk::list(&self.0)? {
            if path.to_str().is_some_and(|path| path.ends_with(PART)) {
                disk::remove_file(&path)?;
            }
        }
        Ok(())
    }

    /// The numbers of all files of a kind.
    fn numbers(&self, kind: &str) -> io::Result<Vec<u64>> {
        let number = |name: &str| -> Option<u64> { name.strip_prefix(kind)?.strip_prefix('.')?.parse().ok() };
        let mut numbers = Vec::new();
        for path in disk::list(&self.0)? {
            numbers.extend(path.file_name().and_then(OsStr::to_str).and_then(number));
        }
        Ok(numbers)
    }
}
