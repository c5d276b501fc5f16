//! The file operations of epoch outputs, through [`crate::disk`].

use crate::answers::{self, OutputFile};
#[cfg(any(test, feature = "simulated-disk"))]
use crate::disk::simulated::SimulatedDisk;
use crate::disk::{self, Access, File};
use crate::file_lock;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The file in an output directory that its writer locks.
const WRITER_LOCK: &str = ".writer.lock";

thread_local! {
    static DISK: RefCell<Option<Disk>> = const { RefCell::new(None) };
}

/// Records the files that the simulated processes on this thread publish. It needs the feature `simulated-disk`.
#[derive(Debug, Default)]
pub struct Disk {
    /// The disk of the processes that have not entered one of their own.
    #[cfg(any(test, feature = "simulated-disk"))]
    shared: SimulatedDisk,
    published: Vec<Publication>,
}

/// A file that a simulated process has published.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Publication {
    /// Its final path.
    pub path: PathBuf,
    /// Its contents.
    pub bytes: Vec<u8>,
}

impl Disk {
    /// Begins an empty record.
    pub fn install() {
        DISK.set(Some(Disk::default()));
    }

    /// Returns the files that have been published since the last call.
    pub fn take_published() -> Vec<Publication> {
        DISK.with_borrow_mut(|disk| disk.as_mut().map(|disk| std::mem::take(&mut disk.published)).unwrap_or_default())
    }
}

/// Runs `action` on the disk of this process. A simulated process that has none discards its output.
fn on_disk(action: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    if !answers::is_simulated() {
        return action();
    }
    #[cfg(any(test, feature = "simulated-disk"))]
    if SimulatedDisk::current().is_some() {
        return action();
    } else if let Some(shared) = DISK.with_borrow(|disk| Some(disk.as_ref()?.shared.clone())) {
        // This disk never loses power, and no log writer syncs it.
        return shared.enter(action).inspect(|()| answers::take_unsynced(&mut Vec::new()));
    }
    Ok(())
}

/// The hidden file that is being written. It is opened on demand.
#[derive(Clone, Debug, Default)]
pub struct Hidden(Option<Arc<OutputFile>>);

impl Hidden {
    /// Writes `bytes` at `offset`, over whatever a lost turn has left there.
    pub fn write(&mut self, path: &Path, offset: u64, bytes: &[u8]) -> io::Result<()> {
        on_disk(|| {
            let open = match &self.0 {
                Some(open) => open,
                None => {
                    let file = File::new(path, Access::UpdateOrCreate)?;
                    check_length(&file, offset)?;
                    sync_directory(path)?;
                    self.0.insert(Arc::new(OutputFile { file, path: path.display().to_string() }))
                }
            };
            open.file.write_all_at(bytes, offset)?;
            open.sync_with_turn();
            Ok(())
        })
    }
}

/// A summary of the bytes that were written to a hidden file. Another run may reuse that file while a durable one is stopped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    pub bytes: u64,
    checksum: u64,
}

impl Contents {
    /// Appends bytes. The result does not depend on how they are divided among calls.
    pub fn extend(&mut self, bytes: &[u8]) {
        const FNV_PRIME: u64 = 0x0100_0000_01b3;
        self.bytes += bytes.len() as u64;
        self.checksum = bytes.iter().fold(self.checksum, |sum, byte| (sum ^ u64::from(*byte)).wrapping_mul(FNV_PRIME));
    }

    /// Fails unless `hidden` begins with these contents.
    fn check(self, hidden: &File) -> io::Result<()> {
        let mut found = Contents::default();
        io::copy(&mut hidden.take(self.bytes), &mut found)?;
        let why =
            "its hidden file was changed, probably by another run in this folder. Start again with another --data";
        if found == self { Ok(()) } else { Err(io::Error::other(why)) }
    }
}

impl io::Write for Contents {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.extend(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn check_length(hidden: &File, bytes: u64) -> io::Result<()> {
    let why = "its hidden file has lost rows. Restore that file, or start again with another --data";
    if hidden.length()? < bytes { Err(io::Error::other(why)) } else { Ok(()) }
}

/// Renames a hidden file with these `contents` to `path`. If it `is_recovered` from the log, that may have happened already.
///
/// Releases the `claim` if it is on that file.
pub fn publish(
    hidden: &Path,
    claim: &mut Claim,
    contents: Contents,
    path: &Path,
    may_replace: bool,
    is_recovered: bool,
) -> io::Result<()> {
    on_disk(|| {
        let (claimed, opened) = (claim.file.take(), File::new(hidden, Access::Update));
        let opened = match opened {
            Err(error) if is_recovered && error.kind() == ErrorKind::NotFound => return sync_directory(path),
            opened => opened?,
        };
        let file = claimed.as_ref().map_or(&opened, |claimed| &claimed.file);
        if !may_replace && disk::exists(path) {
            return Err(io::Error::other("it is left from an earlier run. Move the old files away"));
        }
        check_length(file, contents.bytes)?;
        file.set_len(contents.bytes)?;
        if let Some(real) = file.real()
            && let Ok(replaced) = path.metadata()
        {
            // Some file systems have no permissions.
            let _ = real.set_permissions(replaced.permissions());
        }
        if answers::is_logged() {
            contents.check(file)?;
        }
        // Otherwise a power failure could replace the old result by an incomplete one.
        file.sync_with_metadata()?;
        disk::rename(hidden, path)?;
        sync_directory(path)?;
        DISK.with_borrow_mut(|record| {
            let Some(Disk { published, .. }) = record else { return Ok(()) };
            disk::read(path).map(|bytes| published.push(Publication { path: path.into(), bytes }))
        })
    })
}

/// A lock on a hidden file or an output directory. Two writers would mix their rows in the same hidden files.
#[derive(Clone, Debug, Default)]
pub struct Claim {
    /// The descriptor of the hidden file. On SMB, no other one can use the file while it is locked.
    file: Option<Arc<OutputFile>>,
    directory: Option<Arc<[File; 2]>>,
}

impl Claim {
    /// Locks an open hidden file until it is published.
    pub fn take_file(&mut self, hidden: &Hidden, path: &Path) -> io::Result<()> {
        let Some(open) = hidden.0.as_ref().filter(|_| !answers::is_simulated()) else { return Ok(()) };
        lock(&open.file)?;
        // The previous owner may have published the file since it was opened.
        if !disk::exists(path) {
            return Err(taken());
        }
        self.file = Some(open.clone());
        Ok(())
    }

    /// Locks a directory until the process ends.
    ///
    /// Only the lock on a file in it excludes other hosts. A kept executable may lock only the directory itself.
    pub fn take_directory(&mut self, path: &Path) -> io::Result<()> {
        if answers::is_simulated() {
            return Ok(());
        }
        self.directory = None;
        let files = [File::new(&path.join(WRITER_LOCK), Access::UpdateOrCreate)?, File::open(path)?];
        lock(&files[0])?;
        if file_lock::try_lock(&files[1]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
            return Err(taken());
        }
        self.directory = Some(Arc::new(files));
        Ok(())
    }
}

fn lock(file: &File) -> io::Result<()> {
    let locked = file_lock::try_lock_where_supported(file);
    locked.map_err(|error| if error.kind() == ErrorKind::WouldBlock { taken() } else { error })
}

fn taken() -> io::Error {
    io::Error::other("another `write_to` or another run writes it. Give each its own path")
}

/// Follows symbolic links, so that a rename replaces their target.
pub fn resolved(path: PathBuf) -> PathBuf {
    if answers::is_simulated() || !path.is_symlink() { path } else { path.canonicalize().unwrap_or(path) }
}

/// Fails if `path` is a directory, a device or a pipe, which a rename must not replace.
pub fn check_replaceable(path: &Path) -> io::Result<()> {
    if answers::is_simulated() {
        // A simulated disk lacks the directories that the user has created.
        return path.parent().map_or(Ok(()), create_directory);
    }
    if !disk::exists(path) || disk::is_file(path) {
        return Ok(());
    }
    Err(io::Error::other("it is not a regular file. Choose another path, or write to standard output"))
}

/// Empties `path`, if it is a regular file.
pub fn truncate(path: &Path) -> io::Result<()> {
    on_disk(|| if disk::is_file(path) { File::create(path)?.sync_with_metadata() } else { Ok(()) })
}

/// Returns the numbers of the epochs that have a file with this `extension` in `directory`.
pub fn published_numbers(directory: &Path, extension: &str) -> io::Result<Vec<u64>> {
    let number = |path: &PathBuf| {
        let digits = path.file_name()?.to_str()?.strip_suffix(extension)?.strip_suffix('.')?;
        digits.parse().ok().filter(|number: &u64| number.to_string() == digits)
    };
    let mut paths = Vec::new();
    on_disk(|| disk::list(directory).map(|found| paths = found))?;
    Ok(paths.iter().filter_map(number).collect())
}

/// Removes a published file, unless a consumer or a lost turn has done so.
pub fn retract(path: &Path) -> io::Result<()> {
    on_disk(|| match disk::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => sync_directory(path),
    })
}

/// Creates the directory for the files of several epochs.
pub fn create_directory(path: &Path) -> io::Result<()> {
    on_disk(|| {
        if disk::exists(path) && !disk::is_dir(path) {
            return Err(io::Error::other("it is not a directory, and each epoch needs its own file in it"));
        }
        disk::create_dir_all(path)?;
        if answers::is_logged() { disk::sync_path(&disk::canonicalize(path)?) } else { Ok(()) }
    })
}

/// In a durable process, syncs the directory that contains `path`.
#[track_caller]
fn sync_directory(path: &Path) -> io::Result<()> {
    if answers::is_logged() { disk::sync_name(path) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::simulated::scenario::{
        Outcome, Scenario, acknowledge, acknowledged, assert_syncs_are_needed, ensure,
    };

    /// Continues a durable run after its last logged turn. The turns write a window, publish it, and retract another.
    fn write_window() -> Outcome {
        let (hidden, path, late) = (Path::new("new/nested/.0.part"), Path::new("new/nested/0.csv"), Path::new("late"));
        let (mut contents, mut unsynced, logged_turns) = (Contents::default(), Vec::new(), acknowledged());
        contents.extend(b"rows");
        answers::log();
        if logged_turns == 0 {
            truncate(late)?;
            create_directory(Path::new("new/nested"))?;
            Hidden::default().write(hidden, 0, b"rows, and those of a lost turn")?;
            answers::take_unsynced(&mut unsynced);
            unsynced.iter().try_for_each(|file| file.sync())?;
            acknowledge(1);
        }
        if logged_turns < 2 {
            publish(hidden, &mut Claim::default(), contents, path, false, logged_turns == 1)?;
            acknowledge(2);
        }
        if logged_turns < 3 {
            retract(Path::new("stale"))?;
            acknowledge(3);
        }
        let found = (disk::read_to_string(path)?, disk::read_to_string(late)?);
        ensure(found.0 == "rows" && found.1.is_empty() && !disk::exists(Path::new("stale")), found)
    }

    #[test]
    fn a_window_in_new_nested_directories_survives_power_cuts() {
        let prepare = || Ok(["late", "stale"].iter().try_for_each(|name| disk::write(Path::new(name), "old"))?);
        let scenario = Scenario { prepare, run: write_window, recover: write_window };
        scenario.assert_recovers();
        assert_syncs_are_needed(&[scenario], &[("staged/files.rs", include_str!("files.rs"))]);
        assert_syncs_are_needed(&[scenario], &[("answers.rs", include_str!("../answers.rs"))]);
    }

    #[test]
    fn a_claimed_file_excludes_other_writers_until_it_is_published() {
        SimulatedDisk::default().enter(|| {
            let (hidden, path) = (Path::new(".rows.part"), Path::new("rows"));
            let claim = || {
                let (mut file, mut claim) = (Hidden::default(), Claim::default());
                file.write(hidden, 0, &[]).and_then(|()| claim.take_file(&file, hidden)).map(|()| (file, claim))
            };
            let ((mut file, mut first), mut contents) = (claim().expect("it is free"), Contents::default());
            assert!(claim().is_err_and(|error| error.to_string().contains("another run")));
            contents.extend(b"row");
            file.write(hidden, 0, b"rows").expect("its owner can write it");
            drop(file);
            publish(hidden, &mut first, contents, path, true, false).expect("its owner can publish it");
            assert_eq!(disk::read(path).ok(), Some(b"row".into()));
        });
    }

    #[test]
    fn a_claimed_directory_excludes_other_hosts_and_earlier_releases() {
        SimulatedDisk::default().enter(|| {
            let (directory, mut claim) = (Path::new("out"), Claim::default());
            create_directory(directory).and_then(|()| claim.take_directory(directory)).expect("it is free");
            assert!(file_lock::is_locked(directory) && file_lock::is_locked(&directory.join(WRITER_LOCK)));
            assert!(Claim::default().take_directory(directory).is_err());
        });
    }

    #[test]
    fn rows_of_another_run_are_detected() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let path = temporary.path().join("rows");
        let mut written = Contents::default();
        [&b"1\n2"[..], b"", b"\n3\n"].into_iter().for_each(|piece| written.extend(piece));
        let is_accepted = |text: &str| {
            std::fs::write(&path, text).expect("it can be written");
            written.check(&File::open(&path).expect("it exists")).is_ok()
        };
        let texts = ["1\n2\n3\n", "1\n2\n3\nfrom a lost turn", "7\n2\n3\n", "2\n1\n3\n", "1\n2\n"];
        assert_eq!(texts.map(is_accepted), [true, true, false, false, false]);
    }
}
