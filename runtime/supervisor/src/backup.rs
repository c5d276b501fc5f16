//! Backups of a data directory, and access to the state in either.
//!
//! A durable process sends nothing before its cause is in the log. The files of all processes *at one instant* are therefore a
//! consistent cut, even for effects that travel through clients: they are what a crash of all processes would leave. A [`Source`]
//! copies that state, and is the only part that depends on where the service runs. The executables that wrote the logs then
//! replay the copy into snapshots, and load these once. The snapshots are also checked against each other.
//!
//! A backup is a directory with a manifest, and the files that it lists in `files/`. The manifest is written last.

mod coverage;
mod failure;
mod local;
mod manifest;
mod replay;
mod restore;
mod target;
#[cfg(test)]
mod tests;
mod volume;

pub use coverage::{Absent, Coverage};
pub use failure::Failure;
pub use local::DataDirectory;
pub use manifest::{BackupManifest, StoredFile};
pub(crate) use replay::replay;
pub use restore::Restoration;
pub(crate) use restore::check_startable;
use suki_runtime_base::control::offline::Snapshot;
pub use target::work_directory_name;
pub use volume::{Cut, PAUSE_MAX, Pause, Volume};

use crate::directory::{entries, entry, plan_file};
use crate::migration::commit::PROGRAMS;
use crate::{Error, IoContext, Result, StopSignal};
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use suki_runtime_base::control::{offline, service_id};
use suki_runtime_base::disk;
use suki_runtime_base::rejoin::Identity;
use target::Target;

/// The directory in a backup with everything but the manifest.
const FILES: &str = "files";
/// The two files of each process. No process recognizes these names, so a backup cannot be started by mistake.
const SNAPSHOT: &str = "snapshot";
const LOG_HEADER: &str = "log-header";

/// The place where a service stores its state.
pub trait Source {
    /// Copies the state to the empty directory `to`, in the layout of a data directory, as it was at one instant during the call.
    ///
    /// Leaves out each process whose directory has a name that is not `is_selected`.
    fn copy_state(&self, to: &Path, is_selected: &dyn Fn(&str) -> bool, stop: &StopSignal) -> Result<()>;

    /// Returns a local data directory whose `programs` has the executables that wrote the state.
    fn executables(&self) -> &Path;

    /// Returns the name of the original in error messages.
    fn origin(&self) -> String {
        self.executables().display().to_string()
    }
}

/// A complete backup.
#[derive(Debug)]
pub struct Backup {
    dir: PathBuf,
    /// Its contents.
    pub manifest: BackupManifest,
}

impl Backup {
    /// Writes a backup to `out`, which must be empty or not exist.
    ///
    /// # Errors
    /// Fails if a log cannot be replayed, or the state is incomplete or inconsistent. `out` is then as before.
    pub fn take(source: &dyn Source, out: &Path, coverage: &Coverage, stop: &StopSignal) -> Result<Backup> {
        let mut target = Target::claim(out)?;
        let work = target.work_directory()?;
        let taken_at = SystemTime::now();
        let omitted = coverage.omitted_processes();
        source.copy_state(&work, &|dir| omitted.iter().all(|name| name.replace('/', "-") != dir), stop)?;
        let absent = coverage.check_members(&work)?;
        let mut snapshots = Vec::new();
        for log in replay::replay_all(&work, source, stop)? {
            let (dir, executable) =
                (entry(&work, &log.process), source.executables().join(PROGRAMS).join(&log.executable));
            replay::check_loads(&log, &work, &executable, stop)?;
            disk::rename(&log.snapshot, &dir.join(SNAPSHOT)).context("rename", &log.snapshot)?;
            disk::rename(&log.empty_log, &dir.join(LOG_HEADER)).context("rename", &log.empty_log)?;
            let is_needed = |path: &PathBuf| [SNAPSHOT, LOG_HEADER, Identity::FILE].iter().any(|it| path.ends_with(it));
            for path in entries(&dir)?.iter().filter(|path| !is_needed(path)) {
                disk::remove_file(path).context("remove", path)?;
            }
            copy_executable(&executable, &work.join(PROGRAMS))?;
            snapshots.push(Snapshot::open(&dir.join(SNAPSHOT))?);
        }
        coverage.check_snapshots(&snapshots, &absent)?;
        let mut differences = offline::compare_replicas(&mut snapshots)?;
        let processes: Vec<String> = snapshots.iter().map(|snapshot| snapshot.process().into()).collect();
        differences.extend(recorded_differences(&work, &processes));
        if !differences.is_empty() {
            return Err(Failure::Diverged(differences).into());
        }
        let manifest = BackupManifest::describe(&work, taken_at, processes, absent)?;
        stop.check()?;
        target.install(&work, FILES)?;
        manifest.write(&target.own(manifest::FILE))?;
        target.keep();
        Ok(Backup { dir: out.into(), manifest })
    }

    /// Returns whether `dir` has the manifest of a backup.
    pub fn is_at(dir: &Path) -> bool {
        disk::exists(&dir.join(manifest::FILE))
    }

    /// Opens the backup in `dir`, and checks all its files against the manifest.
    pub fn open(dir: &Path) -> Result<Backup> {
        if !Backup::is_at(dir) {
            check_finished(dir)?;
            return Err(Failure::NoBackup(dir.into()).into());
        }
        let manifest = BackupManifest::read(dir)?;
        let problems = manifest.mismatches(&dir.join(FILES));
        if !problems.is_empty() {
            return Err(Failure::Damaged { backup: dir.into(), problems }.into());
        }
        Ok(Backup { dir: dir.into(), manifest })
    }

    /// Opens the snapshots of all processes.
    pub fn snapshots(&self) -> Result<Vec<Snapshot>> {
        let open = |name: &String| Ok(Snapshot::open(&entry(&self.dir.join(FILES), name).join(SNAPSHOT))?);
        self.manifest.processes.iter().map(open).collect()
    }
}

/// Returns snapshots of the current state in `source`, including its logs. They are written to the empty directory `scratch`.
///
/// Unlike a backup, this accepts state from which processes are missing. `only` selects processes by a prefix such as `acceptors/1`.
pub fn current_snapshots(
    source: &dyn Source,
    only: Option<&str>,
    scratch: &Path,
    stop: &StopSignal,
) -> Result<Vec<Snapshot>> {
    let prefix = only.map(|prefix| prefix.replace('/', "-") + "-").unwrap_or_default();
    source.copy_state(scratch, &|dir| format!("{dir}-").starts_with(&prefix), stop)?;
    let logs = replay::replay_all(scratch, source, stop)?;
    logs.iter().map(|log| Ok(Snapshot::open(&log.snapshot)?)).collect()
}

/// Gives the data directory `to` the service id of `from`, if that has one.
pub fn copy_service_id(from: &Path, to: &Path) -> Result<()> {
    let (from, to) = (from.join(service_id::FILE), to.join(service_id::FILE));
    if !disk::exists(&from) {
        return Ok(());
    }
    disk::read(&from).and_then(|id| crate::directory::write_atomically(&to, id)).context("copy", &from)
}

/// Describes the differences that `processes` have found among themselves.
///
/// Snapshots may not show them: a node that has stopped falls behind, and a replay may compute another state than the node has served.
fn recorded_differences(data: &Path, processes: &[String]) -> Vec<String> {
    let slots = || processes.iter().filter_map(|name| name.split('/').nth(1)?.parse::<u32>().ok());
    let describe = |name: &String| {
        let identity = Identity::read(data, name).ok()??;
        if identity.has_diverged {
            return Some(format!("{name} has stopped, because it differed from other nodes"));
        }
        let slot = slots().find(|slot| identity.differs_from.unbounded_shr(*slot) & 1 == 1)?;
        Some(format!("{name} has found that its state differs from that of nodes/{slot}"))
    };
    processes.iter().filter_map(describe).collect()
}

/// Fails if `dir` has the remains of a backup or a restore that has not finished.
fn check_finished(dir: &Path) -> Result<()> {
    let is_unfinished = entries(dir)?.iter().any(|path| target::is_work_directory(path));
    if is_unfinished { Err(Failure::Unfinished(dir.into()).into()) } else { Ok(()) }
}

/// Copies an executable and its plan file into `dir`. There is none after an upgrade, which leaves no message in flight.
fn copy_executable(executable: &Path, dir: &Path) -> Result<()> {
    for from in [executable.into(), plan_file(executable)] {
        let to = dir.join(from.file_name().unwrap_or_default());
        if disk::exists(&from) && !disk::exists(&to) {
            disk::create_dir_all(dir).and_then(|()| disk::copy(&from, &to)).context("copy", &from)?;
        }
    }
    Ok(())
}

impl From<suki_runtime_base::ServeError> for Error {
    fn from(error: suki_runtime_base::ServeError) -> Error {
        Failure::Unreadable(error.to_string()).into()
    }
}
