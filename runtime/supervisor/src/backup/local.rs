//! Copies a data directory on this host as it was at one instant, without the help of its processes.
//!
//! Logs only grow, and all other state files are only ever replaced. So if two consecutive passes over the open files find the same lengths,
//! the files had these lengths together at the instant between the passes (a *double collect*). A pass takes microseconds, while a
//! process waits for a sync between two writes, so such a pair comes soon. The open files are then copied up to these lengths.
//! Nothing is locked or paused, and a process that has crashed or hangs makes no difference.

use super::{Failure, Source, check_startable};
use crate::directory::{MANIFEST, PLAN, entries};
use crate::migration::commit::UPGRADING;
use crate::{Error, IoContext, Result, StopSignal};
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use suki_runtime_base::control::{STAGE_FILE, offline};
use suki_runtime_base::data_directory::MEMBERS;
use suki_runtime_base::data_directory::{SERVICE, is_state};
use suki_runtime_base::limits::MAINTENANCE_MS;
use suki_runtime_base::rejoin::Identity;

/// The time after which the search for an instant gives up.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The passes over the lengths in one attempt, and the pause before the next attempt.
const PASSES: usize = 1_000;
const PAUSE: Duration = Duration::from_millis(2);
/// The time that lazy processes get to write the turns from before the call. They do so in each maintenance round.
const LAZY_DELAY: Duration = Duration::from_millis(3 * MAINTENANCE_MS);
/// The failed listings after which a missing file counts as lost, rather than just replaced by a snapshot.
const FAILURES_MAX: u32 = 20;
/// The length of the end of a log that is compared after the copy.
const END_BYTES: u64 = 4_096;

/// A data directory on this host, whose processes may be running.
#[derive(Debug)]
pub struct DataDirectory<'a>(pub &'a Path);

/// Decides by the name of a process's directory whether it is copied.
type Selection<'a> = &'a dyn Fn(&str) -> bool;

/// A state file that remains readable if its process removes it.
pub(super) struct Open {
    /// Its path within the data directory.
    pub name: PathBuf,
    pub file: File,
    pub inode: u64,
    may_grow: bool,
    /// Its length and its last bytes at the instant.
    pub length: u64,
    end: Vec<u8>,
}

impl Open {
    /// Returns whether the file still has the bytes that it had at the instant.
    pub fn is_intact(&self) -> bool {
        !self.may_grow || end_of(&self.file, self.length).is_ok_and(|end| end == self.end)
    }
}

impl Source for DataDirectory<'_> {
    fn copy_state(&self, to: &Path, is_selected: Selection<'_>, stop: &StopSignal) -> Result<()> {
        self.prepare()?;
        let (deadline, mut failures) = (Instant::now() + TIMEOUT, 0);
        while Instant::now() < deadline {
            stop.check()?;
            match self.open_at_instant(is_selected) {
                Ok(Some(files)) if copy(&files, to, stop)? => return Ok(()),
                Ok(_) => {}
                Err(error) if failures == FAILURES_MAX => return Err(error),
                Err(_) => failures += 1,
            }
            std::thread::sleep(PAUSE);
        }
        Err(Failure::NoInstant { data: self.0.into(), seconds: TIMEOUT.as_secs() }.into())
    }

    fn executables(&self) -> &Path {
        self.0
    }
}

impl DataDirectory<'_> {
    /// Checks that it is a data directory, and gives lazy processes the time to write their logs.
    pub(super) fn prepare(&self) -> Result<()> {
        check_startable(self.0)?;
        suki_runtime_base::raise_descriptors();
        if entries(self.0)?.iter().any(|dir| dir.join(Identity::FILE).exists()) {
            std::thread::sleep(LAZY_DELAY);
        }
        Ok(())
    }

    /// Opens the state, and determines its lengths at one instant. Returns `None` if it has changed too often.
    pub(super) fn open_at_instant(&self, is_selected: Selection<'_>) -> Result<Option<Vec<Open>>> {
        let mut files = self.open(is_selected)?;
        let growing: Vec<&mut Open> = files.iter_mut().filter(|open| open.may_grow).collect();
        let pass = || growing.iter().map(|open| Ok(open.file.metadata()?.len())).collect::<io::Result<Vec<_>>>();
        let Some(lengths) = double_collect(pass).context("read", self.0)? else { return Ok(None) };
        for (open, length) in growing.into_iter().zip(lengths) {
            open.length = length;
            open.end = end_of(&open.file, length).context("read", self.0.join(&open.name))?;
        }
        // A process may have begun another log file or replaced its identity before the instant.
        let identities = |files: &[Open]| files.iter().map(|open| (open.name.clone(), open.inode)).collect::<Vec<_>>();
        Ok((identities(&self.open(is_selected)?) == identities(&files)).then_some(files))
    }

    /// Opens the files of the processes, the logs of `persist_to`, and the files that describe the service.
    pub(super) fn open(&self, is_selected: Selection<'_>) -> Result<Vec<Open>> {
        let (mut paths, mut files, mut has_state) = (entries(self.0)?, Vec::new(), false);
        paths.sort();
        for path in &paths {
            let is_any = |names: &[&str]| names.iter().any(|name| path.ends_with(name));
            if is_any(&[UPGRADING, STAGE_FILE]) {
                return Err(Failure::Upgrading(self.0.into()).into());
            } else if path.is_file() && (is_state(path) || is_any(&[PLAN, MANIFEST, SERVICE, MEMBERS])) {
                files.push(self.open_file(path, true)?);
            } else if path.is_dir() && is_state(path) {
                has_state = true;
                if !is_selected(&path.file_name().unwrap_or_default().to_string_lossy()) {
                    continue;
                }
                let (state, identity) = (offline::state_files(path)?, path.join(Identity::FILE));
                if identity.exists() {
                    files.push(self.open_file(&identity, false)?);
                }
                for file in &state {
                    files.push(self.open_file(file, Some(file) == state.last())?);
                }
            }
        }
        if has_state { Ok(files) } else { Err(Error::NoState(self.0.into())) }
    }

    fn open_file(&self, path: &Path, may_grow: bool) -> Result<Open> {
        let file = File::open(path).context("open", path)?;
        let metadata = file.metadata().context("read", path)?;
        let name = path.strip_prefix(self.0).unwrap_or(path).into();
        Ok(Open { name, file, inode: metadata.ino(), may_grow, length: metadata.len(), end: Vec::new() })
    }
}

/// Repeats `pass` until it returns the same result twice in a row.
fn double_collect<T: PartialEq>(pass: impl Fn() -> io::Result<T>) -> io::Result<Option<T>> {
    let mut previous = pass()?;
    for _ in 0..PASSES {
        let next = pass()?;
        if next == previous {
            return Ok(Some(next));
        }
        previous = next;
    }
    Ok(None)
}

/// Returns the bytes of `file` that precede the position `length`.
fn end_of(file: &File, length: u64) -> io::Result<Vec<u8>> {
    let mut end = vec![0; length.min(END_BYTES) as usize];
    file.read_exact_at(&mut end, length.saturating_sub(END_BYTES))?;
    Ok(end)
}

/// Copies the files to the directory `to`. Returns false, and leaves `to` empty, if a log no longer ends as it did at the instant.
///
/// That happens if a process restarts meanwhile, and replaces an incomplete write with later turns.
fn copy(files: &[Open], to: &Path, stop: &StopSignal) -> Result<bool> {
    // A full disk would stop a service that shares it. Replaying needs room for a second set of snapshots.
    let needed = 2 * files.iter().map(|open| open.length).sum::<u64>();
    let free = rustix::fs::statvfs(to).map_or(u64::MAX, |disk| disk.f_bavail.saturating_mul(disk.f_frsize));
    if free < needed {
        return Err(Failure::NoSpace { dir: to.parent().unwrap_or(to).into(), needed, free }.into());
    }
    for Open { name, file, length, .. } in files {
        stop.check()?;
        let path = to.join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(to))
            .and_then(|()| io::copy(&mut file.take(*length), &mut File::create(&path)?))
            .context("write", &path)?;
    }
    if files.iter().all(Open::is_intact) {
        return Ok(true);
    }
    for path in entries(to)? {
        std::fs::remove_dir_all(&path).or_else(|_| std::fs::remove_file(&path)).context("remove", &path)?;
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::sync::atomic::{AtomicBool, Ordering};

    /// Creates a data directory with empty logs for `count` processes, and an empty directory beside it.
    fn directories(count: usize) -> (tempfile::TempDir, [PathBuf; 2], Vec<File>) {
        let root = tempfile::tempdir().expect("a temporary directory");
        let [data, out] = ["data", "out"].map(|name| root.path().join(name));
        let log = |number| {
            std::fs::create_dir_all(data.join(format!("p-{number}-0"))).expect("a directory");
            File::create(data.join(format!("p-{number}-0/turns.0"))).expect("a file")
        };
        let logs = (0..count).map(log).collect();
        std::fs::create_dir(&out).expect("a directory");
        (root, [data, out], logs)
    }

    /// A thread appends one byte to each log in turn, so at any instant the lengths fall by at most one from the first to the last.
    #[test]
    fn lengths_are_those_of_one_instant() {
        let (_root, [data, _], logs) = directories(8);
        let (source, is_over) = (DataDirectory(&data), AtomicBool::new(false));
        let mut found: Vec<Vec<u64>> = Vec::new();
        std::thread::scope(|scope| {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) {
                    logs.iter().for_each(|mut log| log.write_all(b"x").expect("there is room"));
                    std::thread::sleep(Duration::from_micros(20));
                }
            });
            // On a busy machine the writer may not run during the first attempts.
            let deadline = std::time::Instant::now() + Duration::from_secs(60);
            let mut attempts = 0;
            while attempts < 1_000 || (found.first() >= found.last() && std::time::Instant::now() < deadline) {
                let files = source.open_at_instant(&|_| true).ok().flatten();
                found.extend(files.map(|files| files.iter().map(|open| open.length).collect::<Vec<_>>()));
                attempts += 1;
            }
            is_over.store(true, Ordering::Relaxed);
        });
        assert!(found.first() < found.last(), "the logs must grow during the test");
        for lengths in found {
            assert!(lengths.is_sorted_by(|a, b| a >= b) && lengths[0] <= lengths[7] + 1, "{lengths:?}");
        }
    }

    #[test]
    fn a_copy_ends_at_the_instant_and_notices_a_replaced_end() {
        let (_root, [data, out], logs) = directories(1);
        let (source, stop) = (DataDirectory(&data), StopSignal::default());
        let write = |text: &str| logs[0].write_all_at(text.as_bytes(), 0).expect("there is room");
        let open = || source.open_at_instant(&|_| true).expect("it can be read").expect("nothing changes");
        write("whole, torn");
        let [first, second] = [open(), open()];
        write("whole, torn, later");
        assert!(copy(&first, &out, &stop).expect("it can be written"));
        assert_eq!(std::fs::read(out.join("p-0-0/turns.0")).expect("it is copied"), b"whole, torn");
        write("whole, next, later");
        assert!(!copy(&second, &out, &stop).expect("it can be written"));
        assert_eq!(entries(&out).expect("it is there"), Vec::<PathBuf>::new());
    }
}
