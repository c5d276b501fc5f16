//! Stops all processes, and migrates the state in their volumes.
//!
//! Paused pods keep their volumes mounted, but run no process. The state is downloaded, migrated locally, staged in the volumes and
//! committed. The commit is [provisional]: the new processes refuse clients until all of them are ready, so it can still be
//! reverted if one is not.
//!
//! The migrated state of a killed command is lost with its host. A rollout of the same plan therefore resumes from the previous
//! state, but without starting the previous version in between.

use super::{Rollout, Target};
use crate::image::Image;
use crate::objects::{find, is_set};
use crate::record::{Phase, Record, Upgrade};
use crate::wait::Restarts;
use crate::{Result, image, name_of};
use serde_json::Value;
use std::path::Path;
use suki_codegen::Manifest;
use suki_codegen::deploy::{Certificates, DATA, Deployment};
use suki_supervisor::members::folders;
use suki_supervisor::migration::{check_has_state, provisional};
use suki_supervisor::{Migration, Progress};

/// The result of a dry run that has found the state compatible.
pub(super) struct DryRun {
    /// Whether the new processes cannot run beside the old ones, although the manifests are similar.
    pub needs_full_stop: bool,
}

impl Rollout<'_> {
    /// Migrates a copy of the state while the old version serves, and reports the result. `None`: it could not be determined.
    ///
    /// # Errors
    /// Fails if the state is incompatible.
    pub(super) fn dry_run(&self, old: &Record) -> Result<Option<DryRun>> {
        let (context, dir) = (self.options.context, self.options.scratch.join("dry-run"));
        let (migration, step) = (Migration { manifest: self.new, context }, context.working("checking the state"));
        let result = self.download(old, &dir.join("from")).and_then(|_| {
            let needs_full_stop = migration.needs_full_stop(&dir.join("from"));
            Ok((migration.dry_run(&dir.join("from"), &dir.join("to"), self.options.changes)?, needs_full_stop))
        });
        let _ = std::fs::remove_dir_all(dir);
        drop(step);
        match result {
            Ok((report, needs_full_stop)) => {
                context.report(Progress::Migration(&report));
                report.check()?;
                Ok(Some(DryRun { needs_full_stop }))
            }
            Err(error) => {
                context.stop.check()?;
                // The new version may be the fix for whatever is wrong with the old processes.
                context.report(Progress::DryRunFailed(&error.to_string()));
                Ok(None)
            }
        }
    }

    /// Returns whether an interrupted migration to the same plan has stopped the service.
    ///
    /// [`Rollout::apply`] then resumes it. [`Rollout::recover`] would restart the previous version, only for a second outage.
    pub fn can_resume(&self) -> Result<bool> {
        Ok(self.record()?.is_some_and(|old| self.resumable(&old).is_some()))
    }

    /// Returns the unfinished upgrade, if it is a migration to the new plan.
    pub(super) fn resumable<'r>(&self, old: &'r Record) -> Option<&'r Upgrade> {
        old.upgrade.as_ref().filter(|it| it.is_migration() && it.plan.as_ref() == Some(&self.new.hash))
    }

    /// Repeats the migration of an interrupted `upgrade`, whose ID this rollout has adopted.
    pub(super) fn resume(&self, old: &Record, upgrade: &Upgrade, target: &Target, image: &Image) -> Result<()> {
        self.note("resuming the interrupted migration");
        self.deliver(image)?;
        if upgrade.image != image.name {
            self.try_image(&target.objects)?;
        }
        self.provide_secrets()?;
        match upgrade.phase {
            Phase::Provisional => self.migrate(&self.revert_volumes(old, upgrade)?, target, false),
            _ => self.migrate(old, target, false),
        }
    }

    /// Migrates the state in the volumes, and starts the new processes if they refuse clients. Otherwise all pods stay paused.
    pub(super) fn migrate(&self, old: &Record, target: &Target, is_reported: bool) -> Result<()> {
        self.enter(Phase::Paused, old)?;
        self.apply_revertibly(target.supporting(), &self.id)?;
        let mut sets = self.paused_sets(&self.deployment, self.new);
        // The pods of removed processes only hand over their state, and need no CPU for the load.
        let idle = Deployment { cpu_milli: Default::default(), ..self.deployment.clone() };
        let mut removed = self.paused_sets(&idle, &old.manifest);
        removed.retain(|set| find(&sets, set).is_none());
        sets.append(&mut removed);
        self.command_gateways("hold")?;
        self.pause(sets, &self.id)?;
        if self.resumable(old).is_some() {
            // A member that was absent when the others were reverted may have returned with the migrated state.
            self.check_lease()?;
            self.volumes().revert(&self.available(&old.manifest), &self.id)?;
        }
        let names = self.available(self.new);
        let staged = self.stage(old, is_reported);
        let staged = staged.and_then(|closed| Ok(self.options.context.stop.check().map(|()| closed)?));
        // A staged state may have filled the volume that the old version is about to use again.
        let closed =
            staged.inspect_err(|_| drop(self.check_lease().and_then(|()| self.volumes().revert(&names, &self.id))))?;
        self.enter(Phase::Provisional, &old.with_files_of(&target.record))?;
        self.volumes().commit(&names)?;
        // A process without a state has no marker, and a runtime that reports no version ignores it.
        let is_closed = closed >= self.sets_in(self.new).len() && self.options.runtime.is_some();
        // Reverting the state would not undo files and requests to other programs, which need no client.
        let has_effects = self.deployment.volume.is_some() || !self.deployment.callees.is_empty();
        if !is_closed || has_effects || !self.unborn_founders().is_empty() {
            return Ok(());
        }
        self.apply_revertibly(target.select(is_set), &self.id)?;
        self.watch.wait(&self.sets_in(self.new), Restarts::Forbidden)
    }

    /// Returns the StatefulSets of a plan with paused pods. These need no certificates, which a removed process may not have.
    pub(super) fn paused_sets(&self, deployment: &Deployment, manifest: &Manifest) -> Vec<Value> {
        let pause = Some(["suki-opt", "pod", "wait", DATA].map(str::to_string).to_vec());
        let mut sets = Deployment { pause, certificates: Certificates::None, ..deployment.clone() }.sets(manifest);
        image::configure(&mut sets, self.options.pull_secrets);
        self.patches.apply(&mut sets);
        sets
    }

    /// Applies paused StatefulSets as part of the upgrade `id`, and waits until their pods are ready.
    pub(super) fn pause(&self, sets: Vec<Value>, id: &str) -> Result<()> {
        let names: Vec<String> = sets.iter().map(|set| name_of(set).into()).collect();
        self.apply_revertibly(sets, id)?;
        self.watch.wait(&names, Restarts::Allowed)
    }

    /// Downloads the state from the paused pods, migrates it, and stages the result in the volumes. Returns the number of
    /// processes that have a state.
    fn stage(&self, old: &Record, is_reported: bool) -> Result<usize> {
        let (context, scratch) = (self.options.context, self.options.scratch);
        let (from, to) = (scratch.join("from"), scratch.join("to"));
        let _step = context.working("downloading the state");
        let mut is_rewritten = false;
        if self.download(old, &from)? {
            let report = Migration { manifest: self.new, context }.migrate(&from, &to, self.options.changes)?;
            if !is_reported {
                context.report(Progress::Migration(&report));
            }
            report.check()?;
            is_rewritten = !report.is_own;
        }
        let migrated = if is_rewritten { &to } else { &from };
        let closed = provisional::close(migrated, &self.id)?;
        context.report(Progress::Working("uploading the state"));
        self.check_lease()?;
        self.volumes().upload(&self.available(self.new), migrated)?;
        Ok(closed)
    }

    /// Copies the volumes of the `old` version to a local data directory. Returns whether they have any state.
    fn download(&self, old: &Record, to: &Path) -> Result<bool> {
        self.download_of(&self.available(&old.manifest), old, to)
    }

    /// Copies the volumes of some `processes` like [`Self::download`].
    pub(super) fn download_of(&self, processes: &[String], old: &Record, to: &Path) -> Result<bool> {
        self.volumes().download(processes, to)?;
        if old.manifest.has_rejoin() {
            folders::write_record(to, &old.members)?;
            // A member has an identity before it has state.
            return Ok(check_has_state(to).is_ok());
        }
        Ok(std::fs::read_dir(to).into_iter().flatten().flatten().any(|it| it.file_name() != "programs"))
    }
}
