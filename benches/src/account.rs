//! CPU quotas without control groups: the processes of an emulated machine throttle themselves, and charge a shared account.

use crate::Error;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::PathBuf;
use suki_runtime_base::CpuAccount;

/// The account of one machine. Its file exists only in memory, so a charge never waits for a disk and a killed run leaves nothing behind.
#[derive(Debug)]
pub(crate) struct Account(OwnedFd);

impl Account {
    /// Creates an account, whose quota is not enforced until the first [`Account::reset`].
    pub fn new() -> Result<Self, Error> {
        memory_file().map(Account).map_err(Error::file("memfd_create"))
    }

    /// Returns the path at which other processes of this user open it.
    pub fn path(&self) -> PathBuf {
        format!("/proc/{}/fd/{}", std::process::id(), self.0.as_raw_fd()).into()
    }

    /// Cancels the debt of the machine, and enforces its quota from now on.
    pub fn reset(&self) -> Result<(), Error> {
        CpuAccount::open(&self.path()).and_then(|account| account.reset()).map_err(Error::file(self.path()))
    }
}

#[cfg(target_os = "linux")]
fn memory_file() -> io::Result<OwnedFd> {
    Ok(rustix::fs::memfd_create("suki-cpu-account", rustix::fs::MemfdFlags::CLOEXEC)?)
}

#[cfg(not(target_os = "linux"))]
fn memory_file() -> io::Result<OwnedFd> {
    Err(io::ErrorKind::Unsupported.into())
}
