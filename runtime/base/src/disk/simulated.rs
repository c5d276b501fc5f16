//! A disk in memory that loses unsynced data and names, tears writes, stalls and fails.
//!
//! Code runs on it unchanged inside [`SimulatedDisk::enter`], so one thread can run several processes with a disk each. The disk
//! reads no clock: its state depends only on the order of operations and on the seed of each [`Loss`]. An *operation* is a call that
//! changes or syncs something; reads never fail. There are no links or permissions, and relative paths start at the root.

mod contents;
mod open_file;
pub mod scenario;
#[cfg(test)]
mod tests;
mod tree;

pub(super) use open_file::OpenFile;

use rustix::io::Errno;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::panic::Location;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use tree::{Inode, Tree};

thread_local! {
    static CURRENT: RefCell<Option<SimulatedDisk>> = const { RefCell::new(None) };
}

/// The unsynced changes that a crash loses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// None: only the process is killed, and the changes stay unsynced.
    Nothing,
    /// All data and names.
    Everything,
    /// All data, but no names.
    Data,
    /// All data, and all changes of names but the last.
    AllButLastName,
    /// The first unsynced sector of each file, and nothing else.
    FirstSector,
    /// The sectors, lengths and names that this seed selects.
    Random(u64),
}

/// An error of the disk. A write that fails leaves half of its bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// One operation fails with `EIO`.
    Io,
    /// One operation fails with `ENOSPC`, and so does every later write or creation until the restart.
    Full,
    /// The machine stops before this operation. All later ones fail, and a restart sees none of them.
    Crash,
}

/// A sync in the source code. An atomic replacement has two at one location.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct SyncSite {
    location: &'static Location<'static>,
    is_of_file: bool,
}

/// The state of a disk between two operations.
#[derive(Clone, Debug, Default)]
struct Image {
    tree: Tree,
    /// The value of [`scenario::acknowledged`].
    acknowledged: u64,
    /// The sync that has no effect.
    omitted: Option<SyncSite>,
}

impl Image {
    fn restart(&self, loss: Loss) -> SimulatedDisk {
        let disk = SimulatedDisk::default();
        disk.state().image = Image { tree: self.tree.after(loss), ..*self };
        disk
    }
}

#[derive(Debug, Default)]
struct State {
    image: Image,
    /// The image before each operation, if they are recorded.
    history: Option<Vec<Image>>,
    syncs: BTreeSet<SyncSite>,
    locked: BTreeSet<Inode>,
    operations: usize,
    /// The fault, and the number of its first operation.
    fault: Option<(usize, Fault)>,
    /// The image at a [`Fault::Crash`].
    crashed: Option<Image>,
    is_stalled: bool,
    stalled_syncs: usize,
}

impl State {
    /// Counts an operation, and returns its injected error.
    fn begin(&mut self, needs_space: bool) -> io::Result<()> {
        if let Some(history) = &mut self.history {
            history.push(self.image.clone());
        }
        let number = self.operations;
        self.operations += 1;
        match self.fault {
            Some((at, Fault::Crash)) if number >= at => {
                self.crashed.get_or_insert_with(|| self.image.clone());
                Err(Errno::IO.into())
            }
            Some((at, Fault::Io)) if number == at => Err(Errno::IO.into()),
            Some((at, Fault::Full)) if number == at || (number > at && needs_space) => Err(Errno::NOSPC.into()),
            _ => Ok(()),
        }
    }
}

/// A handle to a simulated disk. The default is a new, empty disk.
#[derive(Clone, Debug, Default)]
pub struct SimulatedDisk(Arc<(Mutex<State>, Condvar)>);

impl SimulatedDisk {
    /// Runs `work` with this disk behind [`crate::disk`]. A log writer that it starts inherits the disk.
    pub fn enter<T>(&self, work: impl FnOnce() -> T) -> T {
        struct Restore(Option<SimulatedDisk>);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0.take());
            }
        }
        let _outer = Restore(CURRENT.replace(Some(self.clone())));
        work()
    }

    /// Returns the disk that a process would find after a crash at this instant, without locks or faults.
    ///
    /// It is a copy, so the destructors and threads of the crashed process cannot affect it.
    pub fn restart(&self, loss: Loss) -> SimulatedDisk {
        let state = self.state();
        state.crashed.as_ref().unwrap_or(&state.image).restart(loss)
    }

    /// Returns whether an operation has reached the injected fault.
    pub fn has_failed(&self) -> bool {
        let state = self.state();
        state.fault.is_some_and(|(at, _)| state.operations > at)
    }

    /// Injects `fault` after this number of further `operations`.
    pub fn fail_after(&self, operations: usize, fault: Fault) {
        let mut state = self.state();
        state.fault = Some((state.operations + operations, fault));
    }

    /// Removes the injected fault.
    pub fn repair(&self) {
        self.state().fault = None;
    }

    /// Begins or ends a stall, during which every sync blocks its thread.
    pub fn set_stalled(&self, is_stalled: bool) {
        self.state().is_stalled = is_stalled;
        self.0.1.notify_all();
    }

    /// Returns the number of syncs that wait for the end of a stall.
    pub fn stalled_syncs(&self) -> usize {
        self.state().stalled_syncs
    }

    /// Returns the simulated disk that this thread uses, if it has one.
    pub fn current() -> Option<SimulatedDisk> {
        // Sinks finish their files in the destructors of other thread-local values.
        CURRENT.try_with(|current| current.borrow().clone()).ok().flatten()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn inspect<T>(&self, read: impl FnOnce(&Tree) -> T) -> T {
        read(&self.state().image.tree)
    }

    /// Runs an operation that needs no space.
    pub(super) fn change(&self, change: impl FnOnce(&mut Tree) -> io::Result<()>) -> io::Result<()> {
        let mut state = self.state();
        state.begin(false)?;
        change(&mut state.image.tree)
    }

    pub(super) fn create(&self, path: &Path, is_dir: bool) -> io::Result<Inode> {
        let mut state = self.state();
        state.begin(true)?;
        state.image.tree.create(path, is_dir)
    }

    pub(super) fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        if self.inspect(|tree| tree.find(dir).is_ok_and(|inode| tree.is_dir(inode))) {
            return Ok(());
        }
        dir.parent().map_or(Ok(()), |parent| self.create_dir_all(parent))?;
        self.create(dir, true).map(drop)
    }

    /// Syncs a file or a directory, or else the whole disk.
    #[track_caller]
    pub(super) fn sync(&self, inode: Option<Inode>) -> io::Result<()> {
        on_simulated_machine!(machine => machine.block_on_disk());
        let mut state = self.state();
        state.stalled_syncs += 1;
        state = self.0.1.wait_while(state, |state| state.is_stalled).unwrap_or_else(PoisonError::into_inner);
        state.stalled_syncs -= 1;
        let file = inode.filter(|inode| !state.image.tree.is_dir(*inode));
        let site = SyncSite { location: Location::caller(), is_of_file: file.is_some() };
        state.syncs.insert(site);
        if state.image.omitted == Some(site) {
            return Ok(());
        }
        let result = state.begin(false);
        match (&result, file) {
            (Ok(()), _) => state.image.tree.sync(inode),
            (Err(_), Some(file)) => state.image.tree.contents_mut(file)?.fail_sync(),
            (Err(_), None) => {}
        }
        result
    }
}
