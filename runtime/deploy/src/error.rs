//! The errors of this crate.

use crate::ServiceState;
use std::io;
use suki_cost_model::Provider;
use suki_supervisor::reason;

/// The result of a deployment operation.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A failed operation. `Display` gives one line, and [`Error::details`] the supporting lines.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages document the variants")]
pub enum Error {
    #[error(transparent)]
    Supervisor(#[from] suki_supervisor::Error),
    #[error("could not run kubectl: {}", reason(.0))]
    NoKubectl(io::Error),
    #[error("kubectl has no cluster configured")]
    NoCluster(Vec<String>),
    #[error("kubectl has no context called `{context}`")]
    UnknownContext { context: String, known: Vec<String> },
    #[error("permission denied: cannot {action} in namespace `{namespace}` of {cluster}")]
    Forbidden { action: String, namespace: String, cluster: String, reason: Vec<String> },
    #[error("could not reach {cluster}")]
    Unreachable { cluster: String, output: Vec<String> },
    #[error("`kubectl {command}` failed")]
    Kubectl { command: String, output: Vec<String> },
    #[error("cannot build the image on {0}: it contains the executables of this host, and nodes run Linux")]
    NotLinux(&'static str),
    #[error("cannot build the image: `{0}` was compiled for another architecture than this host's")]
    ForeignExecutable(String),
    #[error("cannot build the image: could not find the shared libraries of `{executable}`")]
    Libraries { executable: String, output: Vec<String> },
    #[error("cannot deploy an image for linux/{architecture}: the nodes that it may use have {}", .found.join(" or "))]
    Architecture { architecture: &'static str, found: Vec<String> },
    #[error("cannot deploy: the namespace `{0}` does not exist")]
    NoNamespace(String),
    #[error("cannot deploy: the image pull secret `{0}` does not exist in the namespace")]
    NoPullSecret(String),
    #[error("cannot deploy: the secret `{0}` does not exist in the namespace")]
    NoSecret(String),
    #[error(
        "cannot create volumes: the cluster has no {}",
        .class.as_ref().map_or("default storage class".into(), |class| format!("storage class `{class}`"))
    )]
    NoStorageClass { class: Option<String>, known: Vec<String> },
    #[error("cannot create volumes: the storage class `{class}` needs the driver {driver}, which is not installed")]
    NoStorageDriver { class: String, driver: &'static str },
    #[error("cannot push the image: none of {0} is installed")]
    NoPushTool(String),
    #[error(
        "cannot deliver the image: {} is not a known local cluster, and the image has no registry",
        if .0.is_empty() { "this pod's cluster".into() } else { format!("`{}`", .0) }
    )]
    NoImageRoute(String),
    #[error("cannot load the image into `{context}`: {tool} is not installed")]
    NoLoadTool { context: String, tool: String },
    #[error("could not deliver the image: `{command}` failed")]
    Load { command: String, output: Vec<String> },
    #[error("no program called `{name}` is deployed in namespace `{namespace}`")]
    NotDeployed { name: String, namespace: String, known: Vec<String> },
    #[error("{0} is not running, but its data is retained")]
    Undeployed(String),
    #[error("cannot deploy {name}: its ConfigMap in namespace `{namespace}` {conflict}")]
    NameTaken { name: String, namespace: String, conflict: String },
    #[error("cannot deploy {name}: objects of another application in `{namespace}` have names that it needs")]
    ForeignObjects { name: String, namespace: String, selector: String, objects: Vec<String> },
    #[error("cannot deploy {name}: it would start empty, because its logs are in volume claims with earlier names")]
    EarlierClaims { name: String, claims: Vec<String> },
    #[error(
        "cannot deploy plan {plan}: an upgrade to plan {pending} was interrupted while installing the migrated state"
    )]
    UnfinishedUpgrade { plan: String, pending: String },
    #[error("cannot deploy {name}: it has volume claims, but no ConfigMap that says whose state they hold")]
    OrphanedClaims { name: String, claims: Vec<String> },
    #[error("cannot restore the backup: {0} exists, and nothing is ever overwritten")]
    AlreadyDeployed(String),
    #[error("cannot deploy {0}: a restore into it has not finished")]
    UnfinishedRestore(String),
    #[error("cannot make `{cluster}` a `#[rejoin]` cluster: pod {pod} is not ready")]
    AdoptsUnready { cluster: String, pod: String },
    #[error("cannot deploy: `{0}` has no disk, and its StatefulSets cannot get one")]
    GainsDisk(String),
    #[error("another command has changed {0} meanwhile")]
    Concurrent(String),
    #[error("a rollout of {name} is in progress or was interrupted: {effect}")]
    RollingOut { name: String, effect: &'static str },
    #[error("cannot read the members of {name}: its ConfigMap has {cause}")]
    InvalidMembers { name: String, cause: String },
    #[error("cannot take a backup: none of {attempts} attempts has paused all processes together")]
    NoCut { attempts: u32, causes: Vec<String> },
    #[error("cannot take a backup: pod {pod} does not send its state")]
    NoBackupSession { pod: String, output: Vec<String> },
    #[error("cannot read the data directory of the host {host}")]
    Host { host: String, output: Vec<String> },
    #[error("cannot take a backup: `{name}` on {host} conflicts with that on another host")]
    HostsConflict { host: String, name: String },
    #[error("pod {pod} failed to start: {cause}")]
    PodFailed { pod: String, cause: String, log: Vec<String> },
    #[error("pod {pod} of the previous version failed before the upgrade replaced it: {cause}")]
    PreviousPodFailed { pod: String, cause: String, log: Vec<String> },
    #[error("the cluster cannot pull the image {image} ({reason})")]
    ImagePull { image: String, reason: String, output: Vec<String> },
    #[error("the cluster refuses to create the pods: {0}")]
    PodsRefused(String),
    /// The wait for pods has timed out or was interrupted.
    #[error("{cause} while waiting for pods to become ready")]
    NotReady { cause: &'static str, pending: Vec<String> },
    #[error("could not transfer the state of {process}: {}", reason(.cause))]
    Transfer { process: String, cause: io::Error },
    /// A rollout has failed, and has left the service in this `state`. `restore` is the failure of the attempt to undo it.
    #[error("{error}; {state}")]
    Rollout { error: Box<Error>, state: ServiceState, restore: Option<Box<Error>> },
    #[error("cannot use the volume claim `{claim}`: {cause}")]
    SharedVolume { claim: String, cause: &'static str },
    #[error(
        "cannot {action} {name}: its state refers to files in the volume claim `{claim}`, which this host cannot reach"
    )]
    UsesFiles { action: &'static str, name: String, claim: String },
    #[error("cannot ask `{program}`: the deployment {name} {cause}")]
    Callee { program: String, name: String, cause: &'static str },
    #[error("cannot deploy {0}: that job is still running, with another image, volume or environment")]
    JobRunning(String),
    #[error("cannot run the job {name} again: it would append its rows to `{file}` a second time")]
    JobAppends { name: String, file: String },
    #[error("the job {name} has failed, and its results are incomplete")]
    JobFailed { name: String, cause: Vec<String> },
    /// The wait for a job has ended before the job.
    #[error("{error}; the job {name} stays in the cluster")]
    JobUnfinished { name: String, error: Box<Error> },
    #[error("could not create a certificate: {0}")]
    Certificate(#[from] rcgen::Error),
    #[error("could not use the certificate authority in {location}: {cause}")]
    Authority { location: String, cause: String },
    #[error("cannot use the {issuer}: {cause}")]
    Issuer { issuer: String, cause: &'static str },
    #[error("cannot write a Terraform configuration: the target `{0}` names no cloud provider")]
    NoCloud(String),
    #[error(
        "cannot write a Terraform configuration: {provider} has no machine type `{machine}`, which `{location}` requests"
    )]
    UnknownMachine { provider: Provider, machine: String, location: String },
    #[error("cannot write a Terraform configuration: Terraform would evaluate `{0}` as a template")]
    Template(String),
}

impl Error {
    /// Returns the lines that support the message, such as the output of a command.
    pub fn details(&self) -> Vec<String> {
        match self {
            Error::Supervisor(error) => error.details(),
            Error::NoCluster(lines)
            | Error::Unreachable { output: lines, .. }
            | Error::Kubectl { output: lines, .. }
            | Error::Forbidden { reason: lines, .. }
            | Error::Libraries { output: lines, .. }
            | Error::ImagePull { output: lines, .. }
            | Error::Load { output: lines, .. }
            | Error::ForeignObjects { objects: lines, .. }
            | Error::EarlierClaims { claims: lines, .. }
            | Error::OrphanedClaims { claims: lines, .. }
            | Error::Host { output: lines, .. }
            | Error::JobFailed { cause: lines, .. }
            | Error::NoCut { causes: lines, .. }
            | Error::NoBackupSession { output: lines, .. }
            | Error::PodFailed { log: lines, .. }
            | Error::PreviousPodFailed { log: lines, .. }
            | Error::NotReady { pending: lines, .. } => lines.clone(),
            Error::Rollout { error, restore: None, .. } | Error::JobUnfinished { error, .. } => error.details(),
            Error::Rollout { error, restore: Some(cause), .. } => {
                [error.details(), vec![format!("restoring the previous version failed: {cause}")], cause.details()]
                    .concat()
            }
            _ => Vec::new(),
        }
    }
}
