//! Undoes a rollout that has failed or was interrupted.
//!
//! Everything here is decided from the cluster, never from memory: a write that has reported an error may have succeeded, and the
//! rollout may be that of a command that was killed. Every step can be repeated.

use super::Rollout;
use crate::objects::{self, is_paused, is_set, previous};
use crate::record::{Phase, Record, Upgrade};
use crate::wait::Restarts;
use crate::{Error, KINDS, Result, ServiceState, name_of};
use serde_json::Value;
use suki_codegen::deploy::Deployment;

impl Rollout<'_> {
    /// Restarts the service if an interrupted rollout has left it stopped. It needs no executables, so it can precede the build.
    ///
    /// An interrupted rolling upgrade is left as it is, because the service is running and [`Rollout::apply`] continues from there.
    pub fn recover(&mut self) -> Result<()> {
        self.finish_commit()?;
        let Some(Upgrade { phase, .. }) = self.record()?.and_then(|record| record.upgrade) else { return Ok(()) };
        if matches!(phase, Phase::Rolling | Phase::Restoring) {
            return Ok(());
        }
        self.watch.begin()?;
        let result = self.restore();
        match (result, self.state(true)) {
            (Err(error), state @ (ServiceState::Unfinished(_) | ServiceState::Unknown)) => {
                Err(Error::Rollout { error: error.into(), state, restore: None })
            }
            // If the previous version does not become ready, the new one may be the fix.
            _ => Ok(()),
        }
    }

    /// Restores the previous version after `error`, and returns the error with the state of the service.
    pub(super) fn undo(&self, error: Error) -> Error {
        if let Err(lost @ Error::Concurrent(_)) = self.check_lease() {
            // The unfinished upgrade may be that of the other command.
            return lost;
        }
        self.watch.is_interruptible.set(false);
        if self.options.context.stop.received().is_some() {
            self.options.context.stop.make_fatal();
        }
        let result = match self.restore() {
            // Ctrl-C also ends the kubectl that is running, and a cluster may be unreachable for a moment.
            Err(Error::Kubectl { .. }) => self.restore().map(|_| true),
            result => result,
        };
        let state = self.state(!matches!(result, Ok(false)));
        Error::Rollout { error: error.into(), state, restore: result.err().map(Box::new) }
    }

    /// Undoes the unfinished upgrade if that is still possible. Returns whether there was one to undo.
    pub(super) fn restore(&self) -> Result<bool> {
        self.check_lease()?;
        let Some(record) = self.record()? else { return Ok(false) };
        let Some(upgrade) = record.upgrade.as_ref().filter(|it| it.phase != Phase::Restoring) else { return Ok(false) };
        if upgrade.phase == Phase::Finishing {
            // Processes that do not run cannot serve anyway. The next rollout confirms their state.
            let all = self.watch.workloads()?;
            let mut names = self.deployment.processes(&record.manifest);
            names.retain(|name| all.is_live(&self.deployment.set_name(name)));
            self.volumes().confirm(&names)?;
            return self.command_gateways("go-on").map(|()| false);
        }
        self.note("restoring the previous version");
        match upgrade.phase {
            Phase::Rolling => self.restore_rolling(&record, upgrade)?,
            Phase::Provisional => self.restart(&self.revert_volumes(&record, upgrade)?, upgrade)?,
            Phase::Paused | Phase::Finishing | Phase::Restoring => self.restart(&record, upgrade)?,
        }
        Ok(true)
    }

    fn restore_rolling(&self, record: &Record, upgrade: &Upgrade) -> Result<()> {
        let restored = self.restore_objects(upgrade, |object| !is_set(object))?;
        let previous_sets = || -> Result<Vec<Value>> {
            let sets = self.watch.workloads()?.sets;
            Ok(sets.iter().filter_map(|set| previous(set, &upgrade.id)).filter(|set| !set.is_null()).collect())
        };
        let result = self.roll_back(&record.manifest, &previous_sets()?);
        self.check_lease()?;
        if result.is_ok() || previous_sets()?.is_empty() {
            record.write(self.kubectl, None)?;
        }
        result?;
        let mut gateways = restored.iter().filter(|object| object["kind"] == "Deployment");
        gateways.try_for_each(|gateway| self.watch.wait_for_gateway(gateway))
    }

    /// Stops the new processes, and gives the volumes their previous state. Returns the record with the previous files.
    pub(super) fn revert_volumes(&self, record: &Record, upgrade: &Upgrade) -> Result<Record> {
        let with_image =
            Deployment { image: upgrade.image.clone(), cpu_milli: Default::default(), ..self.deployment.clone() };
        self.pause(self.paused_sets(&with_image, &record.manifest), &upgrade.id)?;
        self.check_lease()?;
        self.volumes().revert(&self.available(&record.manifest), &upgrade.id)?;
        let record = record.with_own_files();
        record.write(self.kubectl, Some(&Upgrade { phase: Phase::Paused, ..upgrade.clone() }))?;
        Ok(record)
    }

    /// Restarts all previous processes together, on volumes that have their state.
    fn restart(&self, record: &Record, upgrade: &Upgrade) -> Result<()> {
        let mut sets = self.restore_objects(upgrade, |_| true)?;
        sets.retain(is_set);
        let names: Vec<String> = sets.iter().map(|set| name_of(set).into()).collect();
        // Held requests would time out in the gateways while the processes start.
        let started = self.watch.wait(&names, Restarts::Allowed);
        self.check_lease()?;
        self.command_gateways("go-on")?;
        record.write(self.kubectl, None)?;
        started
    }

    /// Undoes the changes of an upgrade to the objects that are `selected`, and returns the restored ones.
    fn restore_objects(&self, upgrade: &Upgrade, selected: impl Fn(&Value) -> bool) -> Result<Vec<Value>> {
        let (mut restored, mut added) = (Vec::new(), Vec::new());
        for object in self.kubectl.list(KINDS, &self.deployment.selector())?.iter().filter(|object| selected(object)) {
            match previous(object, &upgrade.id) {
                Some(Value::Null) => added.push(objects::id(object)),
                previous => restored.extend(previous),
            }
        }
        self.kubectl.delete(&added)?;
        self.kubectl.apply(&restored)?;
        Ok(restored)
    }

    /// Determines the state of the service. `is_touched` says whether processes may have been replaced.
    fn state(&self, is_touched: bool) -> ServiceState {
        let (Ok(record), Ok(all)) = (self.record(), self.watch.workloads()) else { return ServiceState::Unknown };
        let Some(record) = record else { return ServiceState::Absent };
        let names = self.sets_in(&record.manifest);
        let runs = |name: &&String| all.is_ready(name) && !all.set(name).is_some_and(is_paused);
        let (ready, processes) = (names.iter().filter(runs).count(), names.len());
        match record.upgrade {
            Some(Upgrade { phase: Phase::Finishing, id, .. }) if id == self.id => {
                ServiceState::New { ready, processes }
            }
            Some(Upgrade { phase: Phase::Restoring, .. }) => ServiceState::Restoring,
            Some(Upgrade { phase, .. }) if phase != Phase::Finishing => ServiceState::Unfinished(phase.effect()),
            _ if names.iter().all(|name| all.set(name).is_none()) => ServiceState::Absent,
            _ if is_touched => ServiceState::Restored { ready, processes },
            _ => ServiceState::Unchanged { ready, processes },
        }
    }
}
