//! Brings a cluster to a new version or plan of a program, or leaves it with the previous one.
//!
//! Nothing stops before a dry run on a copy of the state and a [`trial`] of the image have succeeded. If both versions have the
//! same processes and messages, fault domains are then replaced one at a time ([`rolling`]). Otherwise all processes stop for a
//! [`migration`]. Each phase is recorded in the cluster before it begins, so [`restore`] can undo a rollout that has failed, and
//! also one whose command was killed. A [`Lease`] tells such a command from one that is still running.
//!
//! A rollout keeps the [`members`] of `#[rejoin]` clusters, and creates the founders of a new service. A new service can also start
//! from a [`backup`]. A finite program is not upgraded, but runs as a [`job`]. The Job of a Kustomize base can only [`follow`] the objects
//! that were applied with it.

mod admission;
mod backup;
mod follow;
mod job;
mod members;
mod migration;
mod old_data;
mod restore;
mod rolling;
mod strategy;
mod trial;

pub(crate) use members::takes_part;
pub use strategy::Strategy;

use crate::image::{self, Image};
use crate::objects::{self, container, differs, find, is_paused, retain_volumes, revision};
use crate::record::{Phase, Record, Settings, SharedVolume, Upgrade};
use crate::volumes::Volumes;
use crate::wait::{Restarts, Watch};
use crate::{
    Error, ImageLoader, KINDS, Kubectl, Lease, Patches, Result, addons, name_of, ownership, prerequisites, secrets,
    unix_time,
};
use serde_json::Value;
use std::cell::Cell;
use std::path::Path;
use std::time::Duration;
use suki_codegen::Manifest;
use suki_codegen::deploy::{Certificates, Deployment};
use suki_supervisor::backup::Backup;
use suki_supervisor::members::MemberRecord;
use suki_supervisor::{Context, Progress, StreamChanges, in_parallel};

/// The settings of a [`Rollout`].
pub struct RolloutOptions<'a> {
    /// The run whose directory gets the new executables.
    pub context: &'a Context,
    /// The name of the deployment as the user wrote it.
    pub given_name: &'a str,
    /// Delivers the image.
    pub loader: &'a ImageLoader,
    /// The secrets with which nodes pull the image.
    pub pull_secrets: &'a [String],
    /// The version of the runtime in the executables; `None` if they do not report it.
    pub runtime: Option<&'a str>,
    /// The streams that the new version drops or renames.
    pub changes: &'a StreamChanges,
    /// The time that pods get to become ready, in each step.
    pub timeout: Duration,
    /// An empty directory with room for the image and two copies of the state.
    pub scratch: &'a Path,
    /// The state with which a new service starts.
    pub backup: Option<&'a Backup>,
}

/// A deployment that has passed the checks which need no executables.
pub struct Rollout<'a> {
    kubectl: &'a Kubectl,
    deployment: Deployment,
    new: &'a Manifest,
    options: RolloutOptions<'a>,
    watch: Watch<'a>,
    /// The ID of its [`Upgrade`].
    id: String,
    /// The members of the new version.
    members: MemberRecord,
    /// The contents of the file with the service id, if the service has been restored.
    service_id: Option<String>,
    /// The members that the rollout has read, until its first write of the record excludes other commands.
    unclaimed: Cell<Option<MemberRecord>>,
    lease: Option<Lease>,
    /// The flags to store with the new version.
    flags: Vec<String>,
    patches: Patches,
}

/// The version that a rollout deploys.
struct Target {
    record: Record,
    /// All objects except the record.
    objects: Vec<Value>,
}

impl Target {
    fn select(&self, has: impl Fn(&Value) -> bool) -> Vec<Value> {
        self.objects.iter().filter(|object| has(object)).cloned().collect()
    }

    /// Returns the objects that pods depend on, such as Services.
    fn supporting(&self) -> Vec<Value> {
        self.select(|object| container(object).is_null())
    }

    fn gateways(&self) -> Vec<Value> {
        self.select(|object| object["kind"] == "Deployment")
    }
}

impl<'a> Rollout<'a> {
    fn new(kubectl: &'a Kubectl, deployment: &Deployment, new: &'a Manifest, options: RolloutOptions<'a>) -> Self {
        let watch = Watch::new(kubectl, deployment.selector(), options.context, options.timeout);
        let (deployment, id) = (deployment.clone(), format!("{:x}", unix_time().as_millis()));
        let (members, service_id, unclaimed, lease, flags, patches) = Default::default();
        Rollout { kubectl, deployment, new, options, watch, id, members, service_id, unclaimed, lease, flags, patches }
    }

    /// Checks that the cluster has the prerequisites, and that the deployment overwrites no foreign objects, abandons no data,
    /// and can continue what is deployed. Changes nothing in the cluster.
    pub fn check(
        kubectl: &'a Kubectl,
        deployment: &Deployment,
        new: &'a Manifest,
        options: RolloutOptions<'a>,
    ) -> Result<Self> {
        let mut rollout = Self::new(kubectl, deployment, new, options);
        let configmap = rollout.configmap()?.unwrap_or_default();
        if let Ok(Some(upgrade)) = Upgrade::of(&configmap) {
            rollout.note(&format!("an earlier rollout is unfinished: {}", upgrade.phase.effect()));
        }
        prerequisites::check(kubectl, deployment, &rollout.target(&[]).objects, rollout.options.pull_secrets)?;
        prerequisites::check_shared_volume(kubectl, deployment, new)?;
        for callee in prerequisites::missing_callees(kubectl, deployment)? {
            rollout
                .note(&format!("{callee} is not running in this namespace; requests to it wait until it is deployed"));
        }
        if configmap["data"]["manifest.json"].is_null() {
            crate::old_data::check_earlier_claims(kubectl, deployment, rollout.options.given_name)?;
        }
        let old = rollout.record()?;
        rollout.check_kind(old.as_ref())?;
        rollout.check_origin(old.as_ref())?;
        rollout.adopt(old.as_ref())?;
        ownership::check_names(kubectl, &rollout.deployment, new)?;
        old_data::check_unfinished_commit(&configmap, new)?;
        Ok(rollout)
    }

    /// Holds a `lease` until the rollout is dropped. If another command takes it over, the rollout changes and undoes nothing more.
    pub fn hold(&mut self, lease: Lease) {
        self.lease = Some(lease);
    }

    /// Stores the `flags` of the command with the new version. If the previous version is restored, its flags remain.
    pub fn set_flags(&mut self, flags: &[String]) {
        self.flags = flags.to_vec();
    }

    /// Applies the Kustomize component in the directory `dir` to all pods, including those of members that are added later.
    pub fn patch(&mut self, dir: &Path) -> Result<()> {
        let scratch = self.options.scratch;
        self.patches = Patches::read(dir, &self.deployment, self.new, scratch)?;
        if let Some(old) = self.record()?.filter(|old| old.manifest.hash != self.new.hash) {
            // The processes that a migration removes get paused pods.
            self.patches.extend(Patches::read(dir, &self.deployment, &old.manifest, scratch)?);
        }
        Ok(())
    }

    /// Returns the deployment with its occupied slots.
    pub fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    /// Deploys the `image`, and waits until all pods are ready. Returns the number of objects that have changed.
    ///
    /// The image must include `suki-opt`, which transfers the state inside pods.
    ///
    /// # Errors
    /// Restores the previous version, and returns [`Error::Rollout`] with the state of the service.
    pub fn apply(&mut self, image: &Image) -> Result<usize> {
        self.deployment.image.clone_from(&image.name);
        self.deploy(image, true).map(Result::unwrap_or_default).map_err(|error| self.undo(error))
    }

    /// Deploys the `image` like [`Rollout::apply`], unless a running service would have to stop.
    ///
    /// In that case, the previous version stays deployed, and the inner error is the reason for the stop.
    pub fn apply_without_stop(&mut self, image: &Image) -> Result<Result<usize, String>> {
        self.deployment.image.clone_from(&image.name);
        self.deploy(image, false).map_err(|error| self.undo(error))
    }

    fn deploy(&mut self, image: &Image, may_stop: bool) -> Result<Result<usize, String>> {
        // The build may have taken long.
        self.check_lease()?;
        let old = self.record()?;
        self.check_kind(old.as_ref())?;
        self.check_shared_volume(old.as_ref())?;
        self.check_origin(old.as_ref())?;
        self.adopt(old.as_ref())?;
        let restored = self.options.backup.map(|backup| self.unpack(backup)).transpose()?;
        let interrupted = old.as_ref().and_then(|old| self.resumable(old));
        if let Some(old) = old.as_ref().filter(|old| old.manifest.has_rejoin()) {
            self.unclaimed.set(Some(old.members.clone()));
            // An interrupted migration has deleted them, and has added the processes of the new plan since.
            if interrupted.is_none() {
                self.delete_former_members(if restored.is_some() { self.new } else { &old.manifest })?;
            }
        }
        self.watch.begin()?;
        if let Some(upgrade) =
            old.iter().flat_map(|old| &old.upgrade).find(|it| it.phase == Phase::Rolling).or(interrupted)
        {
            // The objects that an interrupted upgrade has changed remember the version to restore.
            self.id.clone_from(&upgrade.id);
        }
        let present = self.kubectl.list(&format!("configmaps,{KINDS}"), &self.deployment.selector())?;
        let (mut target, certificates) = (self.target(&present), addons::certificates(self.kubectl, &self.deployment)?);
        if let Some(note) = addons::merge_scopes(&self.deployment, &mut target.objects, &certificates, false) {
            self.note(&note);
        }
        self.kubectl.adopt(present.iter().filter(|object| object["kind"] != "ConfigMap").chain(&certificates))?;
        let is_changed = target.objects.iter().any(|it| !container(it).is_null() && differs(it, &present));
        let is_rolling = |old: &Record| old.upgrade.as_ref().is_some_and(|upgrade| upgrade.phase == Phase::Rolling);
        match (&old, &restored, interrupted) {
            (_, Some(restored), _) => self.install(restored, &target, image)?,
            (Some(old), None, Some(upgrade)) => self.resume(old, upgrade, &target, image)?,
            (Some(old), None, None) if is_changed || is_rolling(old) => {
                if let Some(reason) = self.upgrade(old, &target, &present, image, may_stop)? {
                    // A rolling upgrade may have begun.
                    return self.restore().map(|_| Err(reason));
                }
            }
            _ => {
                self.deliver(image)?;
                self.provide_secrets()?;
            }
        }
        if is_changed || old.is_none_or(|old| old.upgrade.is_some()) {
            self.options.context.stop.check()?;
            self.enter(Phase::Finishing, &target.record)?;
        }
        let mut applied = self.finish(&mut target)?;
        applied.extend(self.store(&target.record, None)?);
        self.report_members();
        Ok(Ok(applied.iter().filter(|object| !present.iter().any(|one| revision(one) == revision(object))).count()))
    }

    /// Replaces the processes of the `old` version, up to the point until which it can be restored.
    ///
    /// If the service would have to stop, and that is not allowed, returns the reason instead.
    fn upgrade(
        &self,
        old: &Record,
        target: &Target,
        present: &[Value],
        image: &Image,
        may_stop: bool,
    ) -> Result<Option<String>> {
        let mut sets = objects::named_sets(present, &self.sets_in(&old.manifest));
        if sets.iter().any(objects::is_on_delete) {
            sets = self.watch.workloads()?.as_running(sets);
        }
        let is_running = !sets.is_empty() && !sets.iter().any(is_paused);
        let has_new_code = self.has_new_code(&sets);
        let dry_run = if is_running && has_new_code { self.dry_run(old)? } else { None };
        self.deliver(image)?;
        self.try_image(&target.objects)?;
        self.provide_secrets()?;
        let difference = self.difference(old, target, &sets, has_new_code);
        let needs_full_stop = dry_run.as_ref().is_some_and(|result| result.needs_full_stop);
        let reason = match self.unborn_founders().is_empty() {
            true => difference.reason_to_stop(),
            false => Some("the previous rollout has not created the founders".into()),
        };
        let reason = reason.or_else(|| needs_full_stop.then(|| "the new code cannot run beside the old".into()));
        self.options.context.stop.check()?;
        if is_running {
            let reason = match reason {
                Some(reason) => reason,
                None if self.roll(old, target)? => return Ok(None),
                None => "the processes that were not ready cannot start on their state".into(),
            };
            if !may_stop {
                return Ok(Some(reason));
            }
            // If the migration failed, it would restore templates whose pods never start.
            let is_refused = |set: &Value| {
                objects::version(set).is_some_and(|it| old.admitted("instance").is_some_and(|own| own != it))
            };
            if sets.iter().any(is_refused) {
                let why = "the applied base has a version that does not run; first apply the previous base, \
                           deploy the running version, or stop the service with `undeploy`, which keeps its data";
                return Err(self.refusal("migrate", &self.deployment.name, why));
            }
            self.note(&format!("stopping all processes to migrate the state, because {reason}"));
        }
        self.migrate(old, target, dry_run.is_some()).map(|()| None)
    }

    /// Applies all objects in their final form, and lets clients in. Returns the objects as the cluster has stored them.
    fn finish(&mut self, target: &mut Target) -> Result<Vec<Value>> {
        self.check_lease()?;
        let applied = self.kubectl.apply(&target.objects)?;
        self.prune(&target.objects)?;
        self.create_founders(&mut target.record)?;
        self.watch.wait(&self.sets_in(self.new), Restarts::Allowed)?;
        self.check_lease()?;
        self.volumes().confirm(&self.available(self.new))?;
        target.gateways().iter().try_for_each(|gateway| self.watch.wait_for_gateway(gateway))?;
        self.check_lease()?;
        // Gateways that were not replaced may still hold requests.
        self.command_gateways("go-on")?;
        Ok(applied)
    }

    /// Returns the new version, with the volumes of the `present` StatefulSets.
    fn target(&self, present: &[Value]) -> Target {
        let mut objects = self.deployment.objects(self.new);
        image::configure(&mut objects, self.options.pull_secrets);
        self.patches.apply(&mut objects);
        retain_volumes(&mut objects, present);
        let mut record = Record::new(objects.remove(0), self.new, self.options.runtime);
        record.set_flags(&self.flags);
        self.service_id.iter().for_each(|id| record.set_service_id(id));
        SharedVolume::of(&self.deployment).iter().for_each(|volume| record.set_shared_volume(volume));
        if self.new.has_rejoin() {
            let (architecture, pull_secrets) = (image::architecture().into(), self.options.pull_secrets.to_vec());
            let (deployment, patches) = (self.deployment.clone(), self.patches.clone());
            record.set_settings(&Settings { deployment, architecture, pull_secrets, patches });
            record.set_members(self.members.clone());
        }
        Target { record, objects }
    }

    /// Fails if another command may have begun to change the deployment. It precedes each change that follows a wait.
    fn check_lease(&self) -> Result<()> {
        self.lease.as_ref().map_or(Ok(()), Lease::check)
    }

    fn configmap(&self) -> Result<Option<Value>> {
        self.kubectl.json(&["get", "configmap", &self.deployment.name])
    }

    fn record(&self) -> Result<Option<Record>> {
        self.configmap()?.map(|configmap| Record::parse(&configmap, &self.new.program, self.kubectl)).transpose()
    }

    /// Stores `record`, and that this rollout has reached `phase`.
    fn enter(&self, phase: Phase, record: &Record) -> Result<()> {
        let upgrade = Upgrade {
            id: self.id.clone(),
            image: self.deployment.image.clone(),
            phase,
            plan: Some(self.new.hash.clone()),
        };
        self.store(record, Some(&upgrade)).map(drop)
    }

    /// Writes the record, unless a command has changed the members since the rollout has read them.
    fn store(&self, record: &Record, upgrade: Option<&Upgrade>) -> Result<Vec<Value>> {
        self.check_lease()?;
        let Some(expected) = self.unclaimed.take() else { return record.write(self.kubectl, upgrade) };
        match self.record()? {
            Some(stored) if stored.members == expected => record.replace(&stored, self.kubectl, upgrade),
            _ => Err(Error::Concurrent(self.deployment.name.clone())),
        }
    }

    /// Applies those `objects` that differ from the cluster's, so that the upgrade `id` can be undone.
    fn apply_revertibly(&self, mut objects: Vec<Value>, id: &str) -> Result<()> {
        self.check_lease()?;
        let present = self.kubectl.list(KINDS, &self.deployment.selector())?;
        retain_volumes(&mut objects, &present);
        objects.retain(|object| differs(object, &present));
        self.kubectl.apply(&objects.iter().map(|it| objects::with_previous(it, &present, id)).collect::<Vec<_>>())?;
        Ok(())
    }

    /// Delivers the image, unless all processes already run it.
    fn deliver(&self, image: &Image) -> Result<()> {
        let all = self.watch.workloads()?;
        let runs = |name: &String| {
            all.is_ready(name) && all.set(name).is_some_and(|set| container(set)["image"] == *image.name)
        };
        if self.sets_in(self.new).iter().all(runs) {
            return Ok(());
        }
        let (_step, archive) =
            (self.options.context.working("delivering the image"), self.options.scratch.join("image.tar"));
        image.write(&archive)?;
        self.options.loader.load(&archive, &image.name)
    }

    fn provide_secrets(&self) -> Result<()> {
        secrets::provide_for_gateways(self.kubectl, &self.deployment)?;
        match self.deployment.certificates {
            Certificates::Secrets => secrets::provide(self.kubectl, &self.deployment, self.new, self.options.context),
            _ => Ok(()),
        }
    }

    /// Runs a `pod` action in all gateways. Gateways that hold requests forward them when their successors have started.
    fn command_gateways(&self, action: &str) -> Result<()> {
        let mut pods = self.watch.workloads()?.pods;
        pods.retain(|pod| objects::component(pod) == "gateway");
        let kubectl = self.kubectl;
        // A gateway that does not respond either has no requests or cannot save them, so failures are ignored.
        let run = |pod: &Value| Ok((0..2).any(|_| kubectl.query_pod(name_of(pod), action).is_ok()));
        in_parallel(&pods, pods.len().max(1), run).map(drop)
    }

    /// Deletes the objects of the deployment that are not among `objects`. Volumes are retained.
    fn prune(&self, objects: &[Value]) -> Result<()> {
        let mut obsolete = self.kubectl.list(KINDS, &self.deployment.selector())?;
        obsolete.retain(|object| find(objects, object).is_none());
        let obsolete: Vec<String> = obsolete.iter().map(objects::id).collect();
        self.kubectl.delete(&obsolete)?;
        if !obsolete.is_empty() {
            self.note(&format!("deleted obsolete objects: {}", obsolete.join(", ")));
        }
        Ok(())
    }

    fn set_names(&self, processes: &[String]) -> Vec<String> {
        processes.iter().map(|name| self.deployment.set_name(name)).collect()
    }

    /// Returns the names of the StatefulSets of a plan.
    fn sets_in(&self, manifest: &Manifest) -> Vec<String> {
        self.set_names(&self.deployment.processes(manifest))
    }

    /// Returns the processes of a plan, except those of the members that the last wait has given up on.
    fn available(&self, manifest: &Manifest) -> Vec<String> {
        let mut processes = self.deployment.processes(manifest);
        processes.retain(|name| !self.is_absent(name));
        processes
    }

    fn is_absent(&self, process: &str) -> bool {
        self.watch.is_absent(&self.deployment.set_name(process))
    }

    fn volumes(&self) -> Volumes<'_> {
        Volumes { kubectl: self.kubectl, deployment: &self.deployment }
    }

    /// Returns the error that refuses to `verb` an `object`.
    fn refusal(&self, verb: &'static str, object: &str, why: &str) -> Error {
        suki_supervisor::Error::Io { action: verb, path: object.into(), cause: std::io::Error::other(why) }.into()
    }

    fn note(&self, text: &str) {
        self.options.context.report(Progress::Note(text));
    }
}
