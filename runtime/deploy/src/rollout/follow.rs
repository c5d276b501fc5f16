//! The rollout of a [`Base`], which its Job runs inside the cluster.
//!
//! The templates of pods belong to the tool that has applied the base, so this rollout cannot be undone.
//! If it fails, at most one fault domain is down. The Job of the previous base then replaces that one first.

use super::admission::Deferred;
use super::{Rollout, RolloutOptions, Target};
use crate::members::{former_sets, refresh_pods};
use crate::objects::{self, component, is_live, is_set, version};
use crate::record::{Phase, Record, Upgrade};
use crate::wait::{Restarts, Workloads};
use crate::{Base, Error, Kubectl, Result, name_of};
use serde_json::Value;
use suki_codegen::Manifest;

impl<'a> Rollout<'a> {
    /// Prepares the rollout of a `base`, and deletes the Jobs of other versions. Returns `None` if another base has replaced it.
    pub fn of_base(
        kubectl: &'a Kubectl,
        base: &Base,
        manifest: &'a Manifest,
        options: RolloutOptions<'a>,
    ) -> Result<Option<Self>> {
        let mut rollout = Rollout::new(kubectl, &base.deployment, manifest, options);
        rollout.deployment.namespace = Some(kubectl.namespace.clone());
        (rollout.id, rollout.flags, rollout.patches) = (base.version(), base.flags.clone(), base.patches.clone());
        if version(&kubectl.json(&["get", "service", &base.deployment.name])?.unwrap_or_default()) != Some(&rollout.id)
        {
            return Ok(None);
        }
        if let Some(own) = rollout.watch.workloads()?.sets.iter().find(|set| version(set) == Some(&rollout.id)) {
            // An overlay may name a mirror of the image.
            rollout.deployment.image = objects::container(own)["image"].as_str().unwrap_or_default().into();
        }
        let mut jobs = kubectl.list("jobs", &rollout.deployment.selector())?;
        jobs.retain(|job| component(job) == "rollout" && name_of(job) != base.job_name());
        kubectl.delete(&jobs.iter().map(objects::id).collect::<Vec<_>>())?;
        Ok(Some(rollout))
    }

    /// Ends the rollout of a base whose processes already run, and returns whether they do. Otherwise call [`Rollout::follow`].
    ///
    /// GitOps tools repeat the Job at intervals, so this needs no Lease and enters no pod. It only renews old certificates.
    pub fn finish_if_current(&mut self) -> Result<bool> {
        let is_settled = |old: &Record| self.is_admitted(old) && old.upgrade.is_none() && !old.members.is_changing();
        let Some(old) = self.record()?.filter(is_settled) else { return Ok(false) };
        self.adopt(Some(&old))?;
        self.watch.begin()?;
        let all = self.watch.settled_workloads()?;
        let target = self.target(&all.sets);
        if !self.sets_in(self.new).iter().all(|set| all.is_ready(set) && !all.is_outdated(set))
            || !self.deferred_changes(&self.deferred()?, true).is_empty()
            || !self.leftovers(&target, |_| true)?.is_empty()
        {
            return Ok(false);
        }
        self.check_sets(&target, &all)?;
        self.provide_secrets()?;
        target.gateways().iter().try_for_each(|gateway| self.watch.wait_for_gateway(gateway)).map(|()| true)
    }

    /// Returns whether a `record` admits both the processes and the gateways of this version.
    fn is_admitted(&self, record: &Record) -> bool {
        [record.admitted("instance"), record.admitted("gateway")] == [Some(self.id.as_str()); 2]
    }

    /// Installs the service of a base, or replaces its outdated pods one fault domain at a time.
    ///
    /// If the service would have to stop, its processes remain as they are, and the inner error is the reason.
    pub fn follow(&mut self) -> Result<Result<(), String>> {
        let (mut old, all) = (self.record()?, self.watch.workloads()?);
        self.check_kind(old.as_ref())?;
        let members = old.as_ref().filter(|old| old.manifest.has_rejoin()).map(|old| old.members.clone());
        if let Some(old) = old.as_mut().filter(|old| old.admitted("instance").is_none()) {
            // `deploy` has made the running version. Until this write, any pod would pass its init container.
            old.admit("", "");
            self.unclaimed.set(members.clone());
            self.store(old, old.upgrade.as_ref())?;
        }
        let is_running = all.pods.iter().any(|pod| component(pod) == "instance" && is_live(pod));
        let deferred = self.deferred()?;
        old.iter().filter(|_| is_running).try_for_each(|old| self.restore_budgets(old, &deferred))?;
        match &old {
            Some(old) if old.upgrade.as_ref().is_some_and(Upgrade::is_migration) => old.check_finished()?,
            Some(_) => self.check_origin(old.as_ref())?,
            None if is_running => return Err(self.orphaned_claims()?),
            None => {}
        }
        self.adopt(old.as_ref())?;
        self.watch.begin_strictly()?;
        let mut target = self.target(&all.sets);
        target.record.admit(&self.id, &self.id);
        if let Some(old) = &old {
            self.unclaimed.set(members);
            if is_running && deferred.changes_issuer() {
                return Ok(Err("the issuer of the certificates changes".into()));
            }
            if let Some(reason) = self.obstacle(old, &target, &all)? {
                return Ok(Err(reason));
            }
        }
        self.check_sets(&target, &all)?;
        self.provide_secrets()?;
        self.admit_and_replace(old, &target, &deferred)?;
        self.check_unused(&target.record)?;
        self.create_founders(&mut target.record)?;
        self.watch.wait(&self.sets_in(self.new), Restarts::Allowed)?;
        self.volumes().confirm(&self.available(self.new))?;
        target.gateways().iter().try_for_each(|gateway| self.watch.wait_for_gateway(gateway))?;
        self.store(&target.record, None)?;
        self.kubectl.delete(&self.leftovers(&target, |_| true)?)?;
        self.report_members();
        Ok(Ok(()))
    }

    /// Admits the `target`, which has passed all checks, and replaces the processes of the `old` version.
    fn admit_and_replace(&self, old: Option<Record>, target: &Target, deferred: &Deferred) -> Result<()> {
        let is_repeated = old.as_ref().is_some_and(|old| old.admitted("instance") == Some(&self.id));
        let admit = |phase: Phase, record: &Record| {
            self.enter(phase, record).inspect(|()| refresh_pods(self.kubectl, &self.deployment))
        };
        let prepare = || {
            self.check_lease()?;
            // The additional pods of a refused version never become ready, but they reserve resources.
            self.kubectl.delete(&self.leftovers(target, is_set)?)?;
            self.kubectl.apply(&self.deferred_changes(deferred, is_repeated)).map(drop)
        };
        // The founders of an interrupted installation have never run, so all pods may be replaced together.
        match old.filter(|_| self.unborn_founders().is_empty()) {
            None => {
                admit(Phase::Finishing, &target.record)?;
                prepare()?;
                self.delete_outdated(&self.sets_in(self.new))
            }
            Some(old) if self.is_admitted(&old) => prepare().and_then(|()| self.roll_pods()),
            Some(mut old) => {
                // New gateways would refuse the old processes, so they come last.
                let gateways = old.admitted("gateway").unwrap_or_default().to_string();
                old.admit(&self.id, &gateways);
                admit(Phase::Rolling, &old)?;
                prepare()?;
                self.roll_pods()?;
                admit(Phase::Finishing, &target.record)
            }
        }
    }

    /// Returns why the new processes cannot run beside those of the `old` version, unless they can.
    fn obstacle(&self, old: &Record, target: &Target, all: &Workloads) -> Result<Option<String>> {
        if !self.unborn_founders().is_empty() {
            return Ok(None);
        }
        let sets = all.as_running(objects::named_sets(&all.sets, &self.sets_in(&old.manifest)));
        let has_new_code = old.manifest.hash != self.new.hash || self.has_new_code(&sets);
        if let Some(reason) = self.difference(old, target, &sets, has_new_code).reason_to_stop() {
            return Ok(Some(reason));
        }
        if !has_new_code {
            return Ok(None);
        }
        let was_admitted = [old.admitted("instance"), old.admitted("gateway")].contains(&Some(&self.id));
        match self.dry_run(old)? {
            Some(result) => Ok(result.needs_full_stop.then(|| "the new code cannot run beside the old".into())),
            None if was_admitted => Ok(None),
            // Otherwise the deletion of any pod would admit a version that an earlier attempt has refused.
            None => {
                let why =
                    "its state cannot be checked; if a pod is down, apply the previous base, or use `suki-opt deploy`";
                Err(self.refusal("roll out", &self.deployment.name, why))
            }
        }
    }

    /// Fails unless the base has a StatefulSet for each recorded member, and none is lost. No member can be replaced during a rollout.
    fn check_sets(&self, target: &Target, all: &Workloads) -> Result<()> {
        if let Some(pod) = all.pods.iter().find(|pod| objects::is_lost(pod)) {
            let replace = self.kubectl.advice("suki-opt member replace --deployed").arg(&self.deployment.name);
            let replace = replace.words("CLUSTER/SLOT");
            let why = format!("its member is lost; run `{replace}`, and write the base again with --context");
            return Err(self.refusal("roll out", &objects::id(pod), &why));
        }
        let is_applied = |set: &Value| {
            let own = all.set(name_of(set)).filter(|own| version(own) == Some(&self.id));
            own.is_some_and(|own| former_sets(std::slice::from_ref(own), &target.objects).is_empty())
        };
        let Some(set) = target.select(is_set).into_iter().find(|set| !is_applied(set)) else { return Ok(()) };
        let why = "the applied base lacks this member; write the base again with --context";
        Err(self.refusal("roll out", &objects::id(&set), why))
    }

    /// Fails if founders are to be created, but a volume has state. One of them may then have lost its volume, and its promises.
    fn check_unused(&self, record: &Record) -> Result<()> {
        let founders = self.unborn_founders();
        if founders.is_empty() {
            return Ok(());
        }
        self.watch.wait_until_started(&self.sets_in(self.new))?;
        match self.download_of(&founders, record, &self.options.scratch.join("unused"))? {
            true => Err(self.orphaned_claims()?),
            false => Ok(()),
        }
    }

    /// Replaces the fault domains that have outdated pods, including those that a patch outdates meanwhile.
    fn roll_pods(&self) -> Result<()> {
        let mut replaced = self.watch.settled_workloads()?.replaced();
        loop {
            let is_outdated =
                |processes: &[String], all: &Workloads| self.set_names(processes).iter().any(|it| all.is_outdated(it));
            let all = self.watch.settled_workloads()?;
            let mut batches = self.batches_with(self.new, &all, is_outdated).into_iter();
            let Some(batch) = batches.find(|batch| is_outdated(&batch.processes, &all)) else {
                // A process may have become ready before it failed.
                return self.watch.wait(&replaced, Restarts::Forbidden);
            };
            self.options.context.stop.check()?;
            let sets = self.set_names(&batch.processes);
            if batch.is_ready {
                self.watch.wait(&replaced, Restarts::Forbidden)?;
            }
            self.note(&format!("replacing {}", batch.processes.join(", ")));
            self.replace(self.new, &batch, || {
                self.delete_outdated(&sets)?;
                replaced.extend_from_slice(&sets);
                self.watch.wait(&replaced, Restarts::Forbidden)
            })?;
        }
    }

    /// Deletes the outdated pods of these StatefulSets, unless their successors would have a version that is not admitted.
    fn delete_outdated(&self, sets: &[String]) -> Result<()> {
        let all = self.watch.settled_workloads()?;
        if sets.iter().any(|name| all.set(name).and_then(version) != Some(&self.id)) {
            return Err(Error::Concurrent(self.deployment.name.clone()));
        }
        self.check_lease()?;
        let outdated = sets.iter().filter(|name| all.is_outdated(name));
        self.kubectl.delete(&outdated.map(|name| format!("pod/{name}-0")).collect::<Vec<_>>())
    }
}
