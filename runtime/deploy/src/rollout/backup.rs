//! Starts a new service with the state of a backup.
//!
//! The backup is unpacked and migrated on this host, and uploaded through paused pods. The record says so until every volume has
//! its state, because a process that started earlier would be empty or lost.

use super::{Rollout, Target};
use crate::image::Image;
use crate::record::{Phase, Record};
use crate::{Error, Result, name_of};
use std::path::PathBuf;
use suki_runtime_base::control::service_id::FILE as SERVICE_ID;
use suki_supervisor::backup::{Backup, Restoration};
use suki_supervisor::members::folders;
use suki_supervisor::{IoContext, Migration, Progress};

/// The state of a backup, as the new version needs it.
pub(super) struct Restored {
    dir: PathBuf,
    /// Dropping it deletes the unpacked backup.
    _restoration: Restoration,
}

impl Rollout<'_> {
    /// Checks that a restore overwrites no service, that nothing else continues one, and that a new service finds no volumes.
    pub(super) fn check_origin(&self, old: Option<&Record>) -> Result<()> {
        let (name, has_backup) = (self.deployment.name.clone(), self.options.backup.is_some());
        let is_restoring = |old: &Record| old.upgrade.as_ref().is_some_and(|it| it.phase == Phase::Restoring);
        match old.map(is_restoring) {
            Some(false) if has_backup => Err(Error::AlreadyDeployed(name)),
            Some(true) if !has_backup => Err(Error::UnfinishedRestore(name)),
            // A founder that has lost its volume would be created again, and a job would delete the volumes.
            None if has_backup || self.new.has_rejoin() || self.deployment.job.is_some() => {
                match self.orphaned_claims()? {
                    Error::OrphanedClaims { claims, .. } if claims.is_empty() => Ok(()),
                    error => Err(error),
                }
            }
            _ => Ok(()),
        }
    }

    /// Returns the error that lists the volume claims of the deployment.
    pub(super) fn orphaned_claims(&self) -> Result<Error> {
        let claims = self.kubectl.list("persistentvolumeclaims", &self.deployment.selector())?;
        let claims = claims.iter().map(|claim| name_of(claim).into()).collect();
        Ok(Error::OrphanedClaims { name: self.deployment.name.clone(), claims })
    }

    /// Unpacks a backup, migrates it to the new version, and adopts its members and its new service id.
    pub(super) fn unpack(&mut self, backup: &Backup) -> Result<Restored> {
        let (context, scratch) = (self.options.context, self.options.scratch);
        let _step = context.working("unpacking the backup");
        let restoration = Restoration::prepare(backup, &scratch.join("restored"), &context.stop)?;
        let (unpacked, migrated) = (restoration.path(), scratch.join("migrated"));
        let report = Migration { manifest: self.new, context }.migrate(unpacked, &migrated, self.options.changes)?;
        context.report(Progress::Migration(&report));
        report.check()?;
        if report.is_own {
            // No migration has read the state.
            restoration.check_loads(backup, &context.stop)?;
        }
        let id = unpacked.join(SERVICE_ID);
        self.service_id = Some(std::fs::read_to_string(&id).context("read", &id)?);
        let dir = if report.is_own { unpacked.into() } else { migrated };
        self.set_members(folders::open_record(&dir, &self.new.program, &self.clusters())?);
        Ok(Restored { dir, _restoration: restoration })
    }

    /// Installs the `restored` state in the volumes, in place of that of an earlier attempt. All pods stay paused.
    pub(super) fn install(&self, restored: &Restored, target: &Target, image: &Image) -> Result<()> {
        self.deliver(image)?;
        self.provide_secrets()?;
        self.enter(Phase::Restoring, &target.record)?;
        self.kubectl.apply(&target.supporting())?;
        self.pause(self.paused_sets(&self.deployment, self.new), &self.id)?;
        let (_step, processes) =
            (self.options.context.working("uploading the state"), self.deployment.processes(self.new));
        self.check_lease()?;
        self.volumes().upload(&processes, &restored.dir)?;
        self.check_lease()?;
        self.volumes().commit(&processes)
    }
}
