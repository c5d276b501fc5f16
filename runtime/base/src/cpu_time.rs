//! CPU clocks, and the account through which several processes share a CPU quota.

use rustix::time::{ClockId, clock_gettime};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

/// The environment variable that makes a `CpuThrottle` imitate a slow core instead of a control group.
pub const SLOW_CORE_VARIABLE: &str = "SUKI_SLOW_CORE";

/// The CPU debt of an emulated machine, in a file that its processes share.
///
/// The file holds a version marker and the time on the monotonic clock at which the debt is paid. While it is empty, there is no quota.
#[derive(Debug)]
pub struct CpuAccount(File);

impl CpuAccount {
    /// The environment variable with the path of the account that a `CpuThrottle` uses.
    pub const VARIABLE: &str = "SUKI_CPU_ACCOUNT";

    const MARKER: [u8; 8] = *b"sukicpu1";

    /// Opens an existing file.
    ///
    /// # Errors
    /// Fails if the file cannot be opened for writing.
    pub fn open(path: &Path) -> io::Result<Self> {
        File::options().read(true).write(true).open(path).map(CpuAccount)
    }

    /// Cancels the debt, and starts to enforce the quota if the file was empty.
    ///
    /// # Errors
    /// Fails if the file cannot be locked or written.
    pub fn reset(&self) -> io::Result<()> {
        self.locked(|| self.write(0))?
    }

    /// Changes the time at which the debt is paid, and returns it. Returns `None` if no quota is enforced.
    pub fn update(&self, change: impl FnOnce(u64) -> u64) -> Option<u64> {
        self.locked(|| self.read().map(change).filter(|paid_at_ns| self.write(*paid_at_ns).is_ok())).ok()?
    }

    fn locked<T>(&self, access: impl FnOnce() -> T) -> io::Result<T> {
        self.0.lock()?;
        let result = access();
        self.0.unlock().map(|()| result)
    }

    /// Returns the time at which all CPU time used so far is paid for, or `None` if the account has no valid record.
    pub fn read(&self) -> Option<u64> {
        let mut record = [[0; 8]; 2];
        self.0.read_exact_at(record.as_flattened_mut(), 0).ok()?;
        (record[0] == Self::MARKER).then(|| u64::from_le_bytes(record[1]))
    }

    fn write(&self, paid_at_ns: u64) -> io::Result<()> {
        self.0.write_all_at([Self::MARKER, paid_at_ns.to_le_bytes()].as_flattened(), 0)
    }
}

/// Reads the monotonic clock.
pub fn monotonic_ns() -> u64 {
    nanoseconds(ClockId::Monotonic)
}

/// CPU time of this thread.
pub fn thread_cpu_ns() -> u64 {
    nanoseconds(ClockId::ThreadCPUTime)
}

/// CPU time of this process.
pub fn process_cpu_ns() -> u64 {
    nanoseconds(ClockId::ProcessCPUTime)
}

fn nanoseconds(clock: ClockId) -> u64 {
    let time = clock_gettime(clock);
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_is_charged_only_after_its_first_reset() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let path = temporary.path().join("account");
        File::create(&path).expect("the directory can be written");
        let [one, other] = [(); 2].map(|()| CpuAccount::open(&path).expect("it exists"));
        let add = |account: &CpuAccount| account.update(|paid_at_ns| paid_at_ns + 7);
        assert_eq!(add(&one), None);
        other.reset().expect("it can be written");
        assert_eq!([add(&one), add(&other)], [Some(7), Some(14)]);
    }

    #[test]
    fn the_clocks_go_on() {
        let (thread, process) = (thread_cpu_ns(), process_cpu_ns());
        assert!((0..1_000_000u64).map(std::hint::black_box).sum::<u64>() > 0);
        assert!(thread_cpu_ns() > thread && process_cpu_ns() > process);
    }
}
