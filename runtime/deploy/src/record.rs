//! The ConfigMap that records which plan is deployed, and how far an unfinished upgrade has come.
//!
//! It describes the previous version until that can no longer be restored. One write then switches it to the new version.
//!
//! It also has the members of `#[rejoin]` clusters. A command changes them only if the ConfigMap is unchanged since the command read it.

use crate::{Base, Error, Kubectl, Patches, Result, name_of};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use suki_codegen::Manifest;
use suki_codegen::deploy::{Deployment, PLAN};
use suki_runtime_base::control::service_id::FILE as SERVICE_ID;
use suki_runtime_base::rejoin::Wanted;
use suki_supervisor::members::{Cluster, MemberRecord, folders};

const MANIFEST: &str = "manifest.json";
/// The key with the [`Settings`]. Its name has the version of that format.
const SETTINGS: &str = "settings-v1.json";
/// The key with the [`SharedVolume`]. Its name has the version of that format.
const SHARED_VOLUME: &str = "volume-v1.json";
pub const PROGRAM: &str = "suki-opt/program";
/// The annotation with the version of the runtime in the executables. It may be missing.
const RUNTIME: &str = "suki-opt/runtime";
/// The annotation with the [`Upgrade`] as JSON. Its name has the version of that format.
const UPGRADE: &str = "suki-opt/upgrade-v1";
/// The annotation with the flags of `deploy`, as a JSON array of words. Its name has the version of that format.
pub const FLAGS: &str = "suki-opt/flags-v1";
/// The annotations that belong to the record. Others, such as the autoscaler's, are left alone.
const ANNOTATIONS: [&str; 4] = [PROGRAM, "suki-opt/plan", RUNTIME, FLAGS];
/// The prefix of the keys that hold the files of the previous version, while pods read those of the new one.
const SAVED: &str = "previous.";

/// The settings of a rollout that the StatefulSet of a new member needs.
#[derive(Serialize, Deserialize)]
pub struct Settings {
    pub deployment: Deployment,
    /// The architecture of the image.
    pub architecture: String,
    pub pull_secrets: Vec<String>,
    /// A record may lack them.
    #[serde(default)]
    pub patches: Patches,
}

/// The use of a shared volume, with the settings that determine which files are read and written.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedVolume {
    pub claim: String,
    pub image: String,
    pub environment: Value,
    /// Whether the program is finite.
    pub is_job: bool,
}

impl SharedVolume {
    /// Describes a deployment, if it has such a volume.
    pub fn of(deployment: &Deployment) -> Option<Self> {
        let Deployment { volume, image, environment, job, .. } = deployment.clone();
        Some(SharedVolume { claim: volume?, image, environment: json!(environment), is_job: job.is_some() })
    }

    /// Reads the description from a ConfigMap.
    pub fn read(configmap: &Value) -> Option<Self> {
        serde_json::from_str(configmap["data"][SHARED_VOLUME].as_str()?).ok()
    }
}

/// A rollout that has begun to change the cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Upgrade {
    /// The ID in the objects and volumes that it has changed.
    pub id: String,
    /// The new image. It has started in the cluster, so it can run the commands that revert the volumes.
    pub image: String,
    pub phase: Phase,
    /// The hash of the new plan. A record may lack it.
    #[serde(default)]
    pub plan: Option<String>,
}

/// The progress of an [`Upgrade`]. Each phase is recorded before it begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// Fault domains are replaced one at a time.
    Rolling,
    /// The processes are stopped, and the volumes have the previous state.
    Paused,
    /// Volumes may have the migrated state. New processes may run, but refuse clients.
    Provisional,
    /// The new version is recorded, and the previous one is not restored any more.
    Finishing,
    /// The volumes of a new service get the state of a backup. No process has run on them.
    Restoring,
}

impl Phase {
    /// Describes the service in this phase.
    pub fn effect(self) -> &'static str {
        match self {
            Phase::Rolling => "some processes may run the previous version, and others the new one",
            Phase::Paused | Phase::Provisional => "the service is stopped, and its data is intact",
            Phase::Finishing => "the new version is installed, but may not accept requests yet",
            Phase::Restoring => "the service has not started, and needs `deploy --restore` again",
        }
    }
}

impl Upgrade {
    /// Returns whether it has stopped the service, and can still be undone.
    pub fn is_migration(&self) -> bool {
        matches!(self.phase, Phase::Paused | Phase::Provisional)
    }

    /// Reads the upgrade from a ConfigMap, if one is unfinished.
    pub fn of(configmap: &Value) -> serde_json::Result<Option<Self>> {
        configmap["metadata"]["annotations"][UPGRADE].as_str().map(serde_json::from_str).transpose()
    }
}

/// The ConfigMap of a deployment.
#[derive(Clone)]
pub struct Record {
    /// The object as it is applied, without the upgrade.
    object: Value,
    pub manifest: Manifest,
    /// The upgrade that was unfinished when the record was read.
    pub upgrade: Option<Upgrade>,
    /// The members of that manifest.
    pub members: MemberRecord,
    /// The resource version with which the record was read.
    revision: Value,
}

impl Record {
    /// Creates the record of a new version from its generated `configmap`.
    pub fn new(mut configmap: Value, manifest: &Manifest, runtime: Option<&str>) -> Self {
        if let Some(runtime) = runtime {
            configmap["metadata"]["annotations"][RUNTIME] = json!(runtime);
        }
        let (manifest, members) = (manifest.clone(), MemberRecord::default());
        Record { object: configmap, manifest, upgrade: None, members, revision: Value::Null }
    }

    /// Reads the record of the deployment `name`, whichever program it has.
    pub fn read(kubectl: &Kubectl, name: &str) -> Result<Self> {
        let Some(configmap) = kubectl.json(&["get", "configmap", name])? else {
            return Err(Error::NotDeployed {
                name: name.into(),
                namespace: kubectl.namespace.clone(),
                known: Vec::new(),
            });
        };
        Record::parse(&configmap, configmap["metadata"]["annotations"][PROGRAM].as_str().unwrap_or_default(), kubectl)
    }

    /// Parses a `configmap` of the cluster. Fails if it belongs to anything but this `program`.
    pub fn parse(configmap: &Value, program: &str, kubectl: &Kubectl) -> Result<Self> {
        let (name, metadata) = (name_of(configmap), &configmap["metadata"]);
        let taken = |conflict| Error::NameTaken { name: name.into(), namespace: kubectl.namespace.clone(), conflict };
        match metadata["annotations"][PROGRAM].as_str() {
            None => return Err(taken("was not created by suki-opt".into())),
            Some(other) if other != program => return Err(taken(format!("belongs to the program `{other}`"))),
            Some(_) => {}
        }
        let manifest = serde_json::from_str(configmap["data"][MANIFEST].as_str().unwrap_or_default())
            .map_err(|error| taken(format!("has an invalid manifest: {error}")))?;
        let upgrade = Upgrade::of(configmap).map_err(|error| taken(format!("has an invalid {UPGRADE}: {error}")))?;
        let (members, revision) = (members_of(configmap, &manifest)?, metadata["resourceVersion"].clone());
        let annotations = select(&metadata["annotations"], |key| ANNOTATIONS.contains(&key));
        let metadata = json!({ "name": name, "labels": metadata["labels"], "annotations": annotations });
        let object =
            json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": configmap["data"] });
        Ok(Record { object, manifest, upgrade, members, revision })
    }

    /// Stores the record with this `upgrade`, and returns the stored objects.
    pub fn write(&self, kubectl: &Kubectl, upgrade: Option<&Upgrade>) -> Result<Vec<Value>> {
        let mut object = self.object.clone();
        if let Some(upgrade) = upgrade {
            object["metadata"]["annotations"][UPGRADE] = json!(json!(upgrade).to_string());
        }
        kubectl.apply_large(&[object])
    }

    /// Stores the record like [`Record::write`], if the cluster still has the one that was `read`.
    ///
    /// # Errors
    /// Returns [`Error::Concurrent`] if it has another.
    pub fn replace(&self, read: &Record, kubectl: &Kubectl, upgrade: Option<&Upgrade>) -> Result<Vec<Value>> {
        let mut record = self.clone();
        record.object["metadata"]["resourceVersion"] = read.revision.clone();
        record.write(kubectl, upgrade).map_err(|error| {
            let is_conflict = error.details().iter().any(|line| line.contains("the object has been modified"));
            if is_conflict { Error::Concurrent(name_of(&self.object).into()) } else { error }
        })
    }

    /// Fails while a rollout is unfinished.
    pub fn check_finished(&self) -> Result<()> {
        let Some(upgrade) = &self.upgrade else { return Ok(()) };
        Err(Error::RollingOut { name: name_of(&self.object).into(), effect: upgrade.phase.effect() })
    }

    /// Returns the clusters of its plan.
    pub fn clusters(&self) -> Vec<Cluster> {
        Cluster::all(&self.manifest, true)
    }

    /// Replaces the members, and the file from which processes read the wanted slots.
    pub(crate) fn set_members(&mut self, members: MemberRecord) {
        self.object["data"][suki_runtime_base::data_directory::MEMBERS] = json!(folders::encode(&members));
        self.object["data"][Wanted::FILE] = json!(members.wanted().text());
        self.members = members;
    }

    /// Returns the contents of the file with the service id. Only a restored service has one.
    pub fn service_id(&self) -> Option<&str> {
        self.object["data"][SERVICE_ID].as_str()
    }

    /// Replaces the service id.
    pub(crate) fn set_service_id(&mut self, id: &str) {
        self.object["data"][SERVICE_ID] = json!(id);
    }

    /// Returns the settings of a program with `#[rejoin]`.
    pub fn settings(&self) -> Result<Settings> {
        serde_json::from_str(self.object["data"][SETTINGS].as_str().unwrap_or_default()).map_err(|error| {
            Error::InvalidMembers { name: name_of(&self.object).into(), cause: format!("no valid {SETTINGS}: {error}") }
        })
    }

    /// Replaces the settings.
    pub(crate) fn set_settings(&mut self, settings: &Settings) {
        self.object["data"][SETTINGS] = json!(json!(settings).to_string());
    }

    /// Returns the use of a shared volume, if there is one.
    pub fn shared_volume(&self) -> Option<SharedVolume> {
        SharedVolume::read(&self.object)
    }

    /// Records the use of a shared volume.
    pub(crate) fn set_shared_volume(&mut self, volume: &SharedVolume) {
        self.object["data"][SHARED_VOLUME] = json!(json!(volume).to_string());
    }

    /// Records the flags for [`stored_flags`](crate::stored_flags).
    pub fn set_flags(&mut self, flags: &[String]) {
        self.object["metadata"]["annotations"][FLAGS] = json!(json!(flags).to_string());
    }

    /// Returns the version of the base whose pods of this `component` may start, if a base has been applied since the last `deploy`.
    pub fn admitted(&self, component: &str) -> Option<&str> {
        Some(Base::admitted(self.object["data"][Base::ADMITTED].as_str()?, component))
    }

    /// Lets only processes and gateways of these versions of a base start.
    pub fn admit(&mut self, processes: &str, gateways: &str) {
        self.object["data"][Base::ADMITTED] = json!(format!("instance={processes}\ngateway={gateways}\n"));
    }

    /// Returns the version of the runtime in the executables, if it is known.
    pub fn runtime(&self) -> Option<&str> {
        self.object["metadata"]["annotations"][RUNTIME].as_str()
    }

    /// Returns the files that pods read, such as the membership.
    pub fn files(&self) -> Map<String, Value> {
        select(&self.object["data"], |key| !describes_plan(key))
    }

    /// Returns this record with the files of `new`. It saves its own for [`Record::with_own_files`].
    pub fn with_files_of(&self, new: &Record) -> Self {
        let saved = self.files().into_iter().map(|(key, text)| (format!("{SAVED}{key}"), text));
        self.with_files(saved.chain(new.files()).collect())
    }

    /// Undoes [`Record::with_files_of`].
    pub fn with_own_files(&self) -> Self {
        let saved = self.files().into_iter().filter_map(|(key, text)| Some((key.strip_prefix(SAVED)?.into(), text)));
        self.with_files(saved.collect())
    }

    fn with_files(&self, mut files: Map<String, Value>) -> Self {
        let mut record = self.clone();
        files.extend(select(&self.object["data"], describes_plan));
        record.object["data"] = files.into();
        record
    }
}

/// Reads the members that belong to the `manifest` of a ConfigMap.
pub(crate) fn members_of(configmap: &Value, manifest: &Manifest) -> Result<MemberRecord> {
    if !manifest.has_rejoin() {
        return Ok(MemberRecord::default());
    }
    let (data, key) = (&configmap["data"], suki_runtime_base::data_directory::MEMBERS);
    let text = data[format!("{SAVED}{key}")].as_str().or(data[key].as_str()).unwrap_or_default();
    folders::decode(text.as_bytes()).map_err(|error| Error::InvalidMembers {
        name: name_of(configmap).into(),
        cause: format!("no valid `{key}`: {error}"),
    })
}

fn describes_plan(key: &str) -> bool {
    [MANIFEST, PLAN, SETTINGS, SHARED_VOLUME, Base::ADMITTED].contains(&key)
}

fn select(map: &Value, has: impl Fn(&str) -> bool) -> Map<String, Value> {
    let entries = map.as_object().into_iter().flatten().filter(|(key, _)| has(key));
    entries.map(|(key, value)| (key.clone(), value.clone())).collect()
}
