//! Decides whether the memory limits leave room for a snapshot process, which holds a second copy of the state.
//!
//! Exceeding a limit is worse than losing that process: Kubernetes and systemd may kill the whole control group with it.

use std::path::Path;

/// The number of processes under one limit that are assumed to take a snapshot at the same time.
const CONCURRENT_SNAPSHOTS: u64 = 8;

/// The interface of one version of control groups.
struct Version {
    /// The controller in `/proc/self/cgroup`, which is also the name of its directory in `/sys/fs/cgroup`.
    controller: &'static str,
    limit_files: &'static [&'static str],
    /// The entries of `memory.stat` that the kernel cannot reclaim.
    usage: [&'static str; 2],
}

const VERSIONS: [Version; 2] = [
    Version { controller: "", limit_files: &["memory.max", "memory.high"], usage: ["anon", "shmem"] },
    Version { controller: "memory", limit_files: &["memory.limit_in_bytes"], usage: ["total_rss", "total_shmem"] },
];

/// Returns whether a copy of this process fits into the machine and into each of its control groups. `root` is `/`, except in tests.
///
/// A copy may need twice its size while its tables grow, and the neighbors of the process may start copies too.
pub fn fits_copy(root: &Path) -> bool {
    has_room(root, |_, used, own| 2 * used.min(CONCURRENT_SNAPSHOTS * own))
}

/// Returns whether a copy that has started may continue. It may not if the state has grown too much meanwhile.
pub fn copy_still_fits(root: &Path) -> bool {
    has_room(root, |limit, _, own| own.min(limit / 4))
}

/// Returns whether each limit leaves the room that is `needed` for it, for its usage, and for the size of this process.
fn has_room(root: &Path, needed: fn(u64, u64, u64) -> u64) -> bool {
    let own = number(&read(&root.join("proc/self/status")), "RssAnon:").unwrap_or(0) << 10;
    let fits = |(limit, used): (u64, u64)| limit.saturating_sub(used) >= needed(limit, used, own);
    machine(root).into_iter().chain(VERSIONS.iter().flat_map(|version| groups(root, version))).all(fits)
}

/// Returns the total and the used memory of the machine.
fn machine(root: &Path) -> Option<(u64, u64)> {
    let info = read(&root.join("proc/meminfo"));
    let total = number(&info, "MemTotal:")?;
    Some((total << 10, total.saturating_sub(number(&info, "MemAvailable:")?) << 10))
}

/// Returns the limit and the usage of each control group above the process that has a limit.
///
/// A container may see its own group at the top of the hierarchy, under a path that does not exist there.
fn groups(root: &Path, version: &Version) -> Vec<(u64, u64)> {
    let membership = read(&root.join("proc/self/cgroup"));
    let own = membership.lines().find_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        controllers.split(',').any(|name| name == version.controller).then(|| Path::new(path.trim_start_matches('/')))
    });
    let limited = |group: &Path| {
        let directory = root.join("sys/fs/cgroup").join(version.controller).join(group);
        let limit =
            version.limit_files.iter().filter_map(|file| read(&directory.join(file)).trim().parse().ok()).min()?;
        let stat = read(&directory.join("memory.stat"));
        Some((limit, version.usage.iter().filter_map(|name| number(&stat, name)).sum()))
    };
    own.into_iter().flat_map(Path::ancestors).filter_map(limited).collect()
}

/// Reads a file. A missing one states no limit.
fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// Returns the number that follows `name` at the start of a line.
fn number(text: &str, name: &str) -> Option<u64> {
    let mut lines = text.lines().map(str::split_whitespace);
    lines.find_map(|mut words| (words.next()? == name).then_some(words.next()?))?.parse().ok()
}
