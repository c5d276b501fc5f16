//! The disk interface: the file operations on which stored state depends.
//!
//! Each function acts on the real file system, unless the thread has entered a `simulated::SimulatedDisk`. That type exists only
//! with the feature `simulated-disk`. Without it, the functions are direct calls of [`std::fs`]. They return the system's errors.
//!
//! Callers may assume only this about a power failure:
//!
//! - The contents of a file survive once the file is synced. Until then, each written sector may or may not survive.
//! - A creation, rename or removal survives once its directory is synced. Until then, such changes survive in any order.
//! - A rename is atomic, also between directories.
//!
//! Use [`replace`] to change a whole file. The functions that sync track their caller, so that a test can omit one call site.

/// Returns `$result` from the enclosing function if the thread has entered a simulated disk.
macro_rules! if_simulated {
    ($disk:ident => $result:expr) => {
        #[cfg(any(test, feature = "simulated-disk"))]
        if let Some($disk) = $crate::disk::simulated::SimulatedDisk::current() {
            return $result;
        }
    };
}

mod file;
#[cfg(any(test, feature = "simulated-disk"))]
pub mod simulated;

pub use file::{Access, File};

use rustix::io::Errno;
use std::fs::{self, DirBuilder, Permissions};
use std::io::{self, Read, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::thread::{Builder, JoinHandle};
use std::time::SystemTime;

/// Replaces the file at `path` atomically and durably, by way of the file `temporary` in the same directory.
#[track_caller]
pub fn replace(path: &Path, temporary: &Path, contents: &[u8]) -> io::Result<()> {
    replace_with(path, temporary, || File::with_contents(temporary, Access::Truncate, contents))
}

/// Replaces the file at `path` atomically and durably. `write` creates and returns the file `temporary` in the same directory.
///
/// # Errors
/// After a failure `path` has the old or the new contents. The temporary file is removed, since the disk may be full.
#[track_caller]
pub fn replace_with<E: From<io::Error>>(
    path: &Path,
    temporary: &Path,
    write: impl FnOnce() -> Result<File, E>,
) -> Result<(), E> {
    let discard = || drop(remove_file(temporary));
    let synced = write().inspect_err(|_| discard())?.sync_with_metadata();
    synced.and_then(|()| rename(temporary, path)).inspect_err(|_| discard())?;
    Ok(sync_name(path)?)
}

/// Makes the creations, renames and removals in `dir` durable. The empty path is the working directory.
#[track_caller]
pub fn sync_directory(dir: &Path) -> io::Result<()> {
    File::open(if dir.as_os_str().is_empty() { Path::new(".") } else { dir })?.sync_with_metadata()
}

/// Syncs the directory that contains `path`.
#[track_caller]
pub fn sync_name(path: &Path) -> io::Result<()> {
    sync_directory(path.parent().unwrap_or(path))
}

/// Syncs the directories on the way to `path`, any of which may be new.
///
/// # Errors
/// Fails only if the disk is faulty or full. An ancestor may well be unreadable, or on a file system that has no sync.
#[track_caller]
pub fn sync_ancestors(path: &Path) -> io::Result<()> {
    for dir in path.ancestors().skip(1) {
        match sync_directory(dir) {
            Err(error) if matches!(Errno::from_io_error(&error), Some(Errno::IO | Errno::NOSPC)) => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

/// Syncs the name of `path` and those of its ancestors, as is needed after [`create_dir_all`].
#[track_caller]
pub fn sync_path(path: &Path) -> io::Result<()> {
    sync_name(path)?;
    sync_ancestors(path.parent().unwrap_or(path))
}

/// Syncs the file system that contains `dir`, or all file systems where the platform cannot select one.
#[track_caller]
pub fn sync_file_system(dir: &Path) -> io::Result<()> {
    if_simulated!(disk => disk.sync(None));
    let _dir = fs::File::open(dir)?;
    #[cfg(target_os = "linux")]
    rustix::fs::syncfs(_dir)?;
    #[cfg(not(target_os = "linux"))]
    rustix::fs::sync();
    Ok(())
}

/// Returns whether the thread has entered a simulated disk.
pub(crate) fn is_simulated() -> bool {
    if_simulated!(_disk => true);
    false
}

/// The properties of a file or directory.
#[derive(Clone, Copy, Debug)]
pub struct Metadata {
    /// Whether it is a directory.
    pub is_dir: bool,
    /// Whether it is a regular file.
    pub is_file: bool,
    /// Its length in bytes.
    pub length: u64,
    /// The time of its last change, if the disk records that.
    pub modified: Option<SystemTime>,
}

/// Returns the properties of `path`. Follows symbolic links.
pub fn metadata(path: &Path) -> io::Result<Metadata> {
    if_simulated!(disk => disk.inspect(|tree| Ok(tree.metadata(tree.find(path)?))));
    let found = fs::metadata(path)?;
    Ok(Metadata {
        is_dir: found.is_dir(),
        is_file: found.is_file(),
        length: found.len(),
        modified: found.modified().ok(),
    })
}

/// Returns whether `path` exists and is accessible.
pub fn exists(path: &Path) -> bool {
    metadata(path).is_ok()
}

/// Returns whether `path` is a directory.
pub fn is_dir(path: &Path) -> bool {
    metadata(path).is_ok_and(|found| found.is_dir)
}

/// Returns whether `path` is a regular file.
pub fn is_file(path: &Path) -> bool {
    metadata(path).is_ok_and(|found| found.is_file)
}

/// Returns `path` without symbolic links. A simulated disk has none.
pub fn canonicalize(path: &Path) -> io::Result<PathBuf> {
    if_simulated!(_disk => metadata(path).map(|_| path.into()));
    fs::canonicalize(path)
}

/// Returns the paths of the entries of `dir`, in any order.
pub fn list(dir: &Path) -> io::Result<Vec<PathBuf>> {
    if_simulated!(disk => disk.inspect(|tree| tree.list(dir)));
    fs::read_dir(dir)?.map(|entry| Ok(entry?.path())).collect()
}

/// Returns the contents of a file.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Returns the contents of a UTF-8 file.
pub fn read_to_string(path: &Path) -> io::Result<String> {
    io::read_to_string(File::open(path)?)
}

/// Creates or overwrites a file, neither atomically nor durably.
pub fn write(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    File::create(path)?.write_all(contents.as_ref())
}

/// Copies a file with its permissions. Does not sync the copy.
pub fn copy(from: &Path, to: &Path) -> io::Result<()> {
    if_simulated!(_disk => write(to, read(from)?));
    fs::copy(from, to).map(drop)
}

/// Sets the permissions of `path`. A simulated disk has none.
pub fn set_permissions(path: &Path, permissions: Permissions) -> io::Result<()> {
    if_simulated!(_disk => metadata(path).map(drop));
    fs::set_permissions(path, permissions)
}

/// Creates `dir` and its ancestors, as far as they are missing.
pub fn create_dir_all(dir: &Path) -> io::Result<()> {
    if_simulated!(disk => disk.create_dir_all(dir));
    fs::create_dir_all(dir)
}

/// Creates `dir` and its ancestors with mode 700, as far as they are missing.
pub fn create_private_dir_all(dir: &Path) -> io::Result<()> {
    if_simulated!(disk => disk.create_dir_all(dir));
    DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

/// Creates `dir` with mode 700. Fails if it exists.
pub fn create_private_dir(dir: &Path) -> io::Result<()> {
    if_simulated!(disk => disk.create(dir, true).map(drop));
    DirBuilder::new().mode(0o700).create(dir)
}

/// Renames a file or directory, in place of any file or empty directory at `to`.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    if_simulated!(disk => disk.change(|tree| tree.rename(from, to)));
    fs::rename(from, to)
}

/// Removes a file.
pub fn remove_file(path: &Path) -> io::Result<()> {
    if_simulated!(disk => disk.change(|tree| tree.remove(path, false)));
    fs::remove_file(path)
}

/// Removes an empty directory.
pub fn remove_dir(dir: &Path) -> io::Result<()> {
    if_simulated!(disk => disk.change(|tree| tree.remove(dir, true)));
    fs::remove_dir(dir)
}

/// Removes a directory with its contents. An interruption may leave any part of them.
pub fn remove_dir_all(dir: &Path) -> io::Result<()> {
    if_simulated!(_disk => {
        list(dir)?.iter().try_for_each(|path| if is_dir(path) { remove_dir_all(path) } else { remove_file(path) })?;
        remove_dir(dir)
    });
    fs::remove_dir_all(dir)
}

/// Starts a thread that uses the same disk as the caller.
pub fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    let thread = Builder::new().name(name.into());
    if_simulated!(disk => thread.spawn(move || disk.enter(work)));
    thread.spawn(work)
}

/// Does optional `work` in a thread, if one can be started. A simulated disk does it at once, to keep its operations in one order.
pub fn in_background(name: &str, work: impl FnOnce() + Send + 'static) -> Option<JoinHandle<()>> {
    if_simulated!(_disk => {
        work();
        None
    });
    spawn(name, work).ok()
}
