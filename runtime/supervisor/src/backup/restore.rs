//! Turns a backup into the data directory of a new service.

use super::target::Target;
use super::{Backup, FILES, Failure, LOG_HEADER, SNAPSHOT, check_finished, replay};
use crate::directory::{entries, entry, write_atomically};
use crate::migration::commit::{BEFORE, PROGRAMS, UPGRADING};
use crate::{IoContext, Result, StopSignal};
use std::path::{Path, PathBuf};
use suki_runtime_base::control::{offline, service_id};
use suki_runtime_base::disk;

/// Restored state that is not yet in its place. Dropping it leaves the target as it was.
#[derive(Debug)]
pub struct Restoration {
    target: Target,
    /// The file that keeps processes from starting, empty, on the unfinished target.
    marker: PathBuf,
    work: PathBuf,
}

impl Restoration {
    /// Unpacks `backup` below `data`, which must be empty or not exist. The state gets a new service id, and no client sessions.
    pub fn prepare(backup: &Backup, data: &Path, stop: &StopSignal) -> Result<Restoration> {
        let mut target = Target::claim(data)?;
        let (work, marker) = (target.work_directory()?, target.own(UPGRADING));
        disk::write(&marker, "restore").context("write", &marker)?;
        target.sync()?;
        for file in &backup.manifest.files {
            stop.check()?;
            let (from, to) = (backup.dir.join(FILES).join(&file.name), work.join(&file.name));
            let created = disk::create_private_dir_all(to.parent().unwrap_or(&work));
            let copied = created.and_then(|()| disk::copy(&from, &to));
            copied.and_then(|()| disk::set_permissions(&to, file.permissions())).context("write", &to)?;
        }
        for process in &backup.manifest.processes {
            stop.check()?;
            let dir = entry(&work, process);
            offline::reinstate(&dir.join(SNAPSHOT), &dir.join(LOG_HEADER), &dir)?;
            disk::remove_file(&dir.join(SNAPSHOT)).context("remove", dir.join(SNAPSHOT))?;
        }
        let id = work.join(service_id::FILE);
        write_atomically(&id, service_id::generate()).context("write", &id)?;
        Ok(Restoration { target, marker, work })
    }

    /// Returns the data directory that has the state for now. The caller may upgrade it.
    pub fn path(&self) -> &Path {
        &self.work
    }

    /// Checks that the executables in the backup can load their state, which may not have been verified when it was taken.
    pub fn check_loads(&self, backup: &Backup, stop: &StopSignal) -> Result<()> {
        backup.manifest.processes.iter().try_for_each(|process| {
            let log = offline::close_log(&entry(&self.work, process))?;
            replay::check_loads(&log, &self.work, &self.work.join(PROGRAMS).join(&log.executable), stop)
        })
    }

    /// Moves the state into place, and lets processes start on it.
    pub fn finish(mut self) -> Result<()> {
        // The backup takes the place of the rollback copy that an upgrade leaves.
        for path in entries(&self.work)?.iter().filter(|path| !path.ends_with(BEFORE)) {
            self.target.install(path, path.file_name().unwrap_or_default())?;
        }
        self.target.sync()?;
        disk::remove_file(&self.marker).context("remove", &self.marker)?;
        disk::remove_dir_all(&self.work).context("remove", &self.work)?;
        self.target.sync()?;
        self.target.keep();
        Ok(())
    }
}

/// Fails if `data` is a backup, or the target of an unfinished backup or restore. A service would start empty there.
pub(crate) fn check_startable(data: &Path) -> Result<()> {
    if Backup::is_at(data) {
        return Err(Failure::NotStartable(data.into()).into());
    }
    if disk::is_dir(data) { check_finished(data) } else { Ok(()) }
}
