//! A descriptor of a simulated file or directory, with its cursor and its lock.

use super::SimulatedDisk;
use super::tree::Inode;
use crate::disk::Access;
use rustix::fs::FlockOperation;
use rustix::io::Errno;
use std::io::{self, Read, SeekFrom};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

#[derive(Debug)]
pub struct OpenFile {
    disk: SimulatedDisk,
    inode: Inode,
    access: Access,
    cursor: AtomicU64,
    has_lock: AtomicBool,
}

impl OpenFile {
    pub fn new(disk: SimulatedDisk, path: &Path, access: Access) -> io::Result<OpenFile> {
        let inode = match (disk.inspect(|tree| tree.find(path)), access) {
            (found, Access::Read | Access::Update) => found?,
            (Ok(inode), Access::UpdateOrCreate | Access::Append | Access::Truncate) => inode,
            _ => disk.create(path, false)?,
        };
        let file = OpenFile { disk, inode, access, cursor: 0.into(), has_lock: false.into() };
        if access == Access::Truncate && file.length() > 0 {
            file.set_len(0)?;
        }
        Ok(file)
    }

    pub fn length(&self) -> u64 {
        self.disk.inspect(|tree| tree.metadata(self.inode).length)
    }

    pub fn set_len(&self, length: u64) -> io::Result<()> {
        self.check_writable()?;
        self.disk.change(|tree| tree.contents_mut(self.inode).map(|contents| contents.set_len(length as usize)))
    }

    pub fn read(&self, bytes: &mut [u8]) -> io::Result<usize> {
        self.read_at(bytes, self.cursor.load(Relaxed)).inspect(|count| self.advance(*count))
    }

    pub fn write(&self, bytes: &[u8]) -> io::Result<usize> {
        if self.access == Access::Append {
            self.cursor.store(self.length(), Relaxed);
        }
        self.write_at(bytes, self.cursor.load(Relaxed)).inspect(|count| self.advance(*count))
    }

    pub fn seek(&self, to: SeekFrom) -> io::Result<u64> {
        let (base, offset) = match to {
            SeekFrom::Start(at) => (at, 0),
            SeekFrom::End(offset) => (self.length(), offset),
            SeekFrom::Current(offset) => (self.cursor.load(Relaxed), offset),
        };
        let at = base.checked_add_signed(offset).ok_or(Errno::INVAL)?;
        self.cursor.store(at, Relaxed);
        Ok(at)
    }

    #[track_caller]
    pub fn sync(&self) -> io::Result<()> {
        self.disk.sync(Some(self.inode))
    }

    /// Changes the lock without blocking. A shared lock only probes for an exclusive one.
    pub fn flock(&self, operation: FlockOperation) -> rustix::io::Result<()> {
        let locked = &mut self.disk.state().locked;
        if self.has_lock.swap(false, Relaxed) {
            locked.remove(&self.inode);
        }
        if operation != FlockOperation::Unlock && locked.contains(&self.inode) {
            return Err(Errno::WOULDBLOCK);
        }
        if matches!(operation, FlockOperation::NonBlockingLockExclusive | FlockOperation::LockExclusive) {
            self.has_lock.store(locked.insert(self.inode), Relaxed);
        }
        Ok(())
    }

    fn advance(&self, count: usize) {
        self.cursor.fetch_add(count as u64, Relaxed);
    }

    fn check_writable(&self) -> io::Result<()> {
        if self.access == Access::Read { Err(Errno::BADF.into()) } else { Ok(()) }
    }
}

impl FileExt for OpenFile {
    fn read_at(&self, bytes: &mut [u8], at: u64) -> io::Result<usize> {
        self.disk.inspect(|tree| tree.bytes(self.inode)?.get(at as usize..).unwrap_or_default().read(bytes))
    }

    fn write_at(&self, bytes: &[u8], at: u64) -> io::Result<usize> {
        self.check_writable()?;
        let mut state = self.disk.state();
        let result = state.begin(true);
        let count = if result.is_ok() { bytes.len() } else { bytes.len() / 2 };
        state.image.tree.contents_mut(self.inode)?.write(&bytes[..count], at as usize);
        result.map(|()| count)
    }
}

impl Drop for OpenFile {
    fn drop(&mut self) {
        let _ = self.flock(FlockOperation::Unlock);
    }
}
