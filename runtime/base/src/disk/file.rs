//! An open file or directory, on the real disk or on a simulated one.

use rustix::fs::{FlockOperation, flock};
use std::fs;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

/// How a file is opened. All but [`Access::Read`] and [`Access::Append`] allow both reading and writing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Reads an existing file or directory.
    Read,
    /// Opens an existing file.
    Update,
    /// Opens a file, and creates it if it is missing.
    UpdateOrCreate,
    /// Writes only, always at the end, and creates the file if it is missing.
    Append,
    /// Empties a file, and creates it if it is missing.
    Truncate,
    /// Creates a file that must not exist.
    New,
    /// Creates a file that must not exist, with mode 600.
    NewPrivate,
}

/// An open file or directory. It stays on the disk on which it was opened, whichever thread uses it.
#[derive(Debug)]
pub struct File(Handle);

#[derive(Debug)]
enum Handle {
    Real(fs::File),
    #[cfg(any(test, feature = "simulated-disk"))]
    Simulated(super::simulated::OpenFile),
}

/// Evaluates the expression for the kind of handle that `$this` has.
macro_rules! dispatch {
    ($this:ident, $file:ident => $real:expr, $simulated:expr) => {
        match &$this.0 {
            Handle::Real($file) => $real,
            #[cfg(any(test, feature = "simulated-disk"))]
            Handle::Simulated($file) => $simulated,
        }
    };
}

impl File {
    /// Opens `path` as `access` specifies.
    pub fn new(path: &Path, access: Access) -> io::Result<File> {
        if_simulated!(disk => super::simulated::OpenFile::new(disk, path, access).map(Handle::Simulated).map(File));
        let mut options = fs::File::options();
        match access {
            Access::Read | Access::Update => &mut options,
            Access::UpdateOrCreate => options.create(true).truncate(false),
            Access::Append => options.create(true).append(true),
            Access::Truncate => options.create(true).truncate(true),
            Access::New => options.create_new(true),
            Access::NewPrivate => options.create_new(true).mode(0o600),
        };
        options.read(access != Access::Append).write(access != Access::Read).open(path).map(File::from)
    }

    /// Opens a file or directory for reading.
    pub fn open(path: impl AsRef<Path>) -> io::Result<File> {
        File::new(path.as_ref(), Access::Read)
    }

    /// Creates or empties a file.
    pub fn create(path: impl AsRef<Path>) -> io::Result<File> {
        File::new(path.as_ref(), Access::Truncate)
    }

    /// Opens a file and writes `contents`, without syncing them.
    pub fn with_contents(path: &Path, access: Access, contents: &[u8]) -> io::Result<File> {
        let mut file = File::new(path, access)?;
        file.write_all(contents).map(|()| file)
    }

    /// Returns the length in bytes.
    pub fn length(&self) -> io::Result<u64> {
        dispatch!(self, file => Ok(file.metadata()?.len()), Ok(file.length()))
    }

    /// Truncates the file, or extends it with zeros.
    pub fn set_len(&self, length: u64) -> io::Result<()> {
        dispatch!(self, file => file.set_len(length), file.set_len(length))
    }

    /// Fills `bytes` from the offset `at`, without moving the cursor.
    pub fn read_exact_at(&self, bytes: &mut [u8], at: u64) -> io::Result<()> {
        dispatch!(self, file => file.read_exact_at(bytes, at), file.read_exact_at(bytes, at))
    }

    /// Writes `bytes` at the offset `at`, without moving the cursor.
    pub fn write_all_at(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        dispatch!(self, file => file.write_all_at(bytes, at), file.write_all_at(bytes, at))
    }

    /// Makes the contents and the length durable, but not the name.
    ///
    /// The sync methods are not named as in [`fs::File`], so that a file that bypasses this interface does not compile in its place.
    ///
    /// # Errors
    /// After a failure, the unsynced data may stay readable although no later sync writes it.
    #[inline]
    #[track_caller]
    pub fn sync_contents(&self) -> io::Result<()> {
        dispatch!(self, file => file.sync_data(), file.sync())
    }

    /// Syncs like [`File::sync_contents`], and includes metadata such as permissions.
    #[track_caller]
    pub fn sync_with_metadata(&self) -> io::Result<()> {
        dispatch!(self, file => file.sync_all(), file.sync())
    }

    /// Takes or releases an advisory lock. A simulated file fails where a real one would block.
    #[inline]
    pub fn flock(&self, operation: FlockOperation) -> rustix::io::Result<()> {
        dispatch!(self, file => flock(file, operation), file.flock(operation))
    }

    /// Returns the system's file, unless this one is simulated.
    pub fn real(&self) -> Option<&fs::File> {
        dispatch!(self, _file => Some(_file), None)
    }
}

impl Drop for File {
    /// Releases any lock, which would otherwise stay with a child process that another thread is starting.
    fn drop(&mut self) {
        if let Some(file) = self.real() {
            let _ = flock(file, FlockOperation::Unlock);
        }
    }
}

impl From<fs::File> for File {
    fn from(file: fs::File) -> File {
        File(Handle::Real(file))
    }
}

macro_rules! impl_io {
    ($type:ty) => {
        impl Read for $type {
            fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
                dispatch!(self, file => { file }.read(bytes), file.read(bytes))
            }
        }

        impl Write for $type {
            #[inline]
            fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
                dispatch!(self, file => { file }.write(bytes), file.write(bytes))
            }

            fn flush(&mut self) -> io::Result<()> {
                Ok(())
            }
        }

        impl Seek for $type {
            fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
                dispatch!(self, file => { file }.seek(to), file.seek(to))
            }
        }
    };
}

impl_io!(File);
impl_io!(&File);
