//! CPU quotas by control groups, version 1 and 2.

mod delegation;
mod files;
mod reaper;

pub use files::Version;

use crate::Error;
use crate::cleanup::CleanupShell;
use crate::quota::Quota;
use files::Files;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

/// The groups of one cluster: a common group with a subgroup for each process, and a group for spinners, which gets
/// only unused CPU time. When this is dropped, or this process ends for any reason, all processes in them are ended and
/// the groups are removed.
#[derive(Debug)]
pub struct Groups {
    files: Files,
    shared: PathBuf,
    idle: PathBuf,
    /// Declared last, since dropping it removes the groups.
    _reaper: CleanupShell,
}

/// The group of one process.
#[derive(Debug)]
pub struct Group {
    folder: PathBuf,
}

impl Groups {
    /// Creates the groups for `name`; none if the system has none, or this user cannot create any.
    #[must_use]
    pub fn make(name: &str) -> Option<Self> {
        Self::make_in(usable()?.clone(), name).ok()
    }

    fn make_in(files: Files, name: &str) -> Result<Self, Error> {
        let shared = files.root().join(name);
        let idle = files.root().join(format!("{name}-idle"));
        let reaper = CleanupShell::run(reaper::SCRIPT, [&shared, &idle])?;
        for folder in [&shared, &idle] {
            fs::create_dir_all(folder).map_err(Error::file(folder))?;
        }
        files.prefer(&shared)?;
        files.allow_children(&shared)?;
        files.give_leftovers(&idle)?;
        Ok(Groups { files, shared, idle, _reaper: reaper })
    }

    /// The version in use.
    #[must_use]
    pub fn version(&self) -> Version {
        self.files.version()
    }

    /// Creates the group of a process, with a quota if one is given.
    ///
    /// # Errors
    /// The kernel refuses.
    pub fn group(&self, name: &str, quota: Option<Quota>) -> Result<Group, Error> {
        let folder = self.shared.join(name);
        fs::create_dir_all(&folder).map_err(Error::file(&folder))?;
        self.files.limit(&folder, quota)?;
        Ok(Group { folder })
    }

    /// The group of the spinners.
    #[must_use]
    pub fn idle(&self) -> Group {
        Group { folder: self.idle.clone() }
    }
}

impl Group {
    /// Moves a process with all threads into this group.
    ///
    /// # Errors
    /// It has ended.
    pub fn adopt(&self, pid: u32) -> Result<(), Error> {
        write(&self.folder.join("cgroup.procs"), &pid.to_string())
    }

    /// The number of periods in which it was throttled.
    ///
    /// # Errors
    /// The group is gone.
    pub(crate) fn periods_throttled(&self) -> Result<u64, Error> {
        let path = self.folder.join("cpu.stat");
        let text = fs::read_to_string(&path).map_err(Error::file(&path))?;
        let count = text.lines().find_map(|line| line.strip_prefix("nr_throttled ")?.parse().ok());
        Ok(count.unwrap_or(0))
    }
}

/// Returns the group in which [`Groups::make`] creates its groups, or `None` if this user cannot set CPU quotas anywhere.
#[must_use]
pub fn parent() -> Option<&'static Path> {
    usable().map(Files::root)
}

/// Returns the interval at which the kernel enforces quotas, which is the resolution of its coarse clock.
///
/// Returns `None` on a system without such a tick. gVisor, for example, reports a nanosecond.
#[must_use]
pub fn kernel_tick() -> Option<Duration> {
    #[cfg(target_os = "linux")]
    let tick_ns = rustix::time::clock_getres(rustix::time::ClockId::MonotonicCoarse).tv_nsec as u64;
    #[cfg(not(target_os = "linux"))]
    let tick_ns = 0;
    Some(Duration::from_nanos(tick_ns)).filter(|tick| *tick >= Duration::from_micros(100))
}

/// Finds the first group in which a trial quota can be set. The search runs once, because it may move this process.
fn usable() -> Option<&'static Files> {
    static USABLE: OnceLock<Option<Files>> = OnceLock::new();
    let accepts_quota = |files: &Files| {
        let groups = Groups::make_in(files.clone(), &format!("suki-{}-trial", std::process::id()));
        groups.is_ok_and(|groups| groups.group("trial", Some(Quota::for_locations(1))).is_ok())
    };
    let find = || {
        let mount = Files::find(&fs::read_to_string("/proc/mounts").ok()?)?;
        let candidates = delegation::candidates(&mount, &fs::read_to_string("/proc/self/cgroup").unwrap_or_default());
        let claimed = candidates.iter().filter(|group| delegation::claim(mount.version(), group));
        claimed.map(|group| Files::at(mount.version(), group)).find(accepts_quota)
    };
    USABLE.get_or_init(find).as_ref()
}

fn write(path: &Path, text: &str) -> Result<(), Error> {
    fs::write(path, text).map_err(Error::file(path))
}

#[cfg(test)]
mod tests;
