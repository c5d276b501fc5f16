//! The file operations of epoch outputs, on the real disk or on a simulated one.

use crate::answers::{self, SinkFile};
use crate::file_lock::FileLock;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

thread_local! {
    static DISK: RefCell<Option<Disk>> = const { RefCell::new(None) };
}

/// The files of all simulated processes on this thread. Without one, their output is discarded.
#[derive(Debug, Default)]
pub struct Disk {
    hidden: BTreeMap<PathBuf, Vec<u8>>,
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
    /// Gives the simulated processes on this thread an empty disk.
    pub fn install() {
        DISK.set(Some(Disk::default()));
    }

    /// Removes the files that have been published since the last call, as a consumer would.
    pub fn take_published() -> Vec<Publication> {
        DISK.with_borrow_mut(|disk| disk.as_mut().map(|disk| std::mem::take(&mut disk.published)).unwrap_or_default())
    }
}

/// Applies `action` to the simulated disk, if there is one.
fn simulate(action: impl FnOnce(&mut Disk) -> io::Result<()>) -> io::Result<()> {
    DISK.with_borrow_mut(|disk| disk.as_mut().map_or(Ok(()), action))
}

/// The hidden file that is being written. It is opened on demand.
#[derive(Clone, Debug, Default)]
pub struct Hidden(Option<Arc<SinkFile>>);

impl Hidden {
    /// Writes `bytes` at `offset`, over whatever a lost turn has left there.
    pub fn write(&mut self, path: &Path, offset: u64, bytes: &[u8]) -> io::Result<()> {
        if answers::is_simulated() {
            return simulate(|disk| {
                let file = disk.hidden.entry(path.into()).or_default();
                file.truncate(offset as usize);
                file.extend(bytes);
                Ok(())
            });
        }
        let sink = match &self.0 {
            Some(open) => open,
            None => {
                let file = OpenOptions::new().write(true).create(true).truncate(false).open(path)?;
                check_length(&file, offset)?;
                sync_directory(path)?;
                self.0.insert(Arc::new(SinkFile { file, path: path.display().to_string() }))
            }
        };
        sink.file.write_all_at(bytes, offset)?;
        answers::sync_with_turn(sink);
        Ok(())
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
    if hidden.metadata()?.len() < bytes { Err(io::Error::other(why)) } else { Ok(()) }
}

/// Renames a hidden file with these `contents` to `path`. If it `is_recovered` from the log, that may have happened already.
pub fn publish(
    hidden: &Path,
    contents: Contents,
    path: &Path,
    may_replace: bool,
    is_recovered: bool,
) -> io::Result<()> {
    let bytes = contents.bytes;
    if answers::is_simulated() {
        return simulate(|disk| match disk.hidden.remove(hidden) {
            Some(mut file) => {
                file.truncate(bytes as usize);
                disk.published.push(Publication { path: path.into(), bytes: file });
                Ok(())
            }
            None if is_recovered => Ok(()),
            None => Err(ErrorKind::NotFound.into()),
        });
    }
    let file = match OpenOptions::new().read(true).write(true).open(hidden) {
        Err(error) if is_recovered && error.kind() == ErrorKind::NotFound => return sync_directory(path),
        opened => opened?,
    };
    if !may_replace && path.exists() {
        return Err(io::Error::other("it is left from an earlier run. Move the old files away"));
    }
    check_length(&file, bytes)?;
    file.set_len(bytes)?;
    if let Ok(replaced) = path.metadata() {
        // Some file systems have no permissions.
        let _ = file.set_permissions(replaced.permissions());
    }
    if answers::is_logged() {
        contents.check(&file)?;
    }
    // Otherwise a power failure could replace the old result by an incomplete one.
    file.sync_all()?;
    std::fs::rename(hidden, path)?;
    sync_directory(path)
}

/// A lock on a hidden file or an output directory. Two writers would mix their rows in the same hidden files.
#[derive(Clone, Debug, Default)]
pub struct Claim(Option<Arc<FileLock>>);

impl Claim {
    /// Locks `path` until the process ends.
    pub fn take(&mut self, path: &Path) -> io::Result<()> {
        if answers::is_simulated() {
            return Ok(());
        }
        self.0 = None;
        let taken = || io::Error::other("another `write_to` or another run writes it. Give each its own path");
        self.0 = Some(Arc::new(FileLock::where_supported(File::open(path)?).ok_or_else(taken)?));
        Ok(())
    }
}

/// Follows symbolic links, so that a rename replaces their target.
pub fn resolved(path: PathBuf) -> PathBuf {
    if answers::is_simulated() || !path.is_symlink() { path } else { path.canonicalize().unwrap_or(path) }
}

/// Fails if `path` is a directory, a device or a pipe, which a rename must not replace.
pub fn check_replaceable(path: &Path) -> io::Result<()> {
    if answers::is_simulated() || !path.exists() || path.is_file() {
        return Ok(());
    }
    Err(io::Error::other("it is not a regular file. Choose another path, or write to standard output"))
}

/// Empties `path`, if it is a regular file.
pub fn truncate(path: &Path) -> io::Result<()> {
    if answers::is_simulated() || !path.is_file() { Ok(()) } else { File::create(path)?.sync_all() }
}

/// Creates the directory for the files of several epochs.
pub fn create_directory(path: &Path) -> io::Result<()> {
    if answers::is_simulated() {
        return Ok(());
    }
    if path.exists() && !path.is_dir() {
        return Err(io::Error::other("it is not a directory, and each epoch needs its own file in it"));
    }
    std::fs::create_dir_all(path)?;
    if answers::is_logged() { crate::disk::sync_path(&path.canonicalize()?) } else { Ok(()) }
}

/// In a durable process, syncs the directory that contains `path`.
fn sync_directory(path: &Path) -> io::Result<()> {
    if answers::is_logged() { crate::disk::sync_name(path) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_of_another_run_are_detected() {
        let path = std::env::temp_dir().join(format!("suki-hidden-{}", std::process::id()));
        let mut written = Contents::default();
        [&b"1\n2"[..], b"", b"\n3\n"].into_iter().for_each(|piece| written.extend(piece));
        let is_accepted = |text: &str| {
            std::fs::write(&path, text).expect("it can be written");
            written.check(&File::open(&path).expect("it exists")).is_ok()
        };
        let texts = ["1\n2\n3\n", "1\n2\n3\nfrom a lost turn", "7\n2\n3\n", "2\n1\n3\n", "1\n2\n"];
        assert_eq!(texts.map(is_accepted), [true, true, false, false, false]);
        std::fs::remove_file(path).expect("it exists");
    }
}
