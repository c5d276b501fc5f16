//! The flags that select a cluster, and the advice for the errors of `suki-deploy`.

use super::advice::{in_cluster, in_context, record, suki_opt};
use super::supervisor;
use crate::input::read;
use crate::problem::{Exit, Problem};
use crate::text::did_you_mean;
use crate::ui::Ui;
use std::path::Path;
use suki_codegen::deploy::Deployment;
use suki_cost_model::Target;
use suki_deploy::{Deployed, Error, Kubectl, Lease, LeaseError, ServiceState};
use suki_supervisor::{CommandLine, StopSignal};

/// The cluster and the namespace.
#[derive(Clone, Debug, clap::Args)]
#[group(id = "cluster")]
pub struct ClusterArgs {
    /// The kubectl context, which selects a cluster and a user [default: the current context]
    #[arg(long, value_name = "NAME")]
    pub context: Option<String>,

    /// The Kubernetes namespace [default: that of the context]
    #[arg(short, long, value_name = "NAME")]
    pub namespace: Option<String>,
}

impl ClusterArgs {
    /// Connects, and checks the `permissions`: pairs of verb and resource.
    pub fn connect(&self, permissions: &[[&str; 2]]) -> Result<Kubectl, Error> {
        record(|subject| {
            subject.context.clone_from(&self.context);
            subject.namespace.clone_from(&self.namespace);
        });
        Kubectl::connect(self.context.as_deref(), self.namespace.as_deref(), permissions).inspect(record_cluster)
    }
}

/// Makes advice name the context and the namespace of `kubectl`, because the current ones may change before it is pasted.
pub fn record_cluster(kubectl: &Kubectl) {
    record(|subject| {
        subject.context.clone_from(&kubectl.context);
        subject.namespace = Some(kubectl.namespace.clone());
    });
}

/// Finds a deployment by its name, or by the file that was deployed.
pub fn find<'a>(kubectl: &'a Kubectl, program: &str) -> Result<Deployed<'a>, Error> {
    let name = if program.ends_with(".ir") { read::stem(Path::new(program)) } else { program.into() };
    record(|subject| subject.deployment = Some(name.clone()));
    Deployed::find(kubectl, &name)
}

/// Excludes other commands from a deployment until the result is dropped.
pub fn lock(
    kubectl: &Kubectl,
    deployment: &Deployment,
    command: &str,
    stop: &StopSignal,
    ui: &Ui,
) -> Result<Lease, Problem> {
    let name = &deployment.name;
    record(|subject| subject.deployment = Some(name.clone()));
    let on_wait =
        |holder: &str| ui.say(&format!("{name} is locked by {holder}; checking whether that is still running"));
    match Lease::acquire(kubectl, deployment, command, stop, on_wait) {
        Ok(lease) => Ok(lease),
        Err(LeaseError::Other(error)) => Err(error.into()),
        Err(error @ LeaseError::Forbidden) => Err(Problem::could_not_run(format!("cannot {command} {name}: {error}"))
            .help("ask for `get`, `create`, `update` and `delete` on `leases.coordination.k8s.io`, which the role `edit` includes")),
        Err(error) => Err(Problem::could_not_run(format!("cannot {command} {name}: {error}"))
            .help("wait until that command has finished, or stop it; then repeat this one")),
    }
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        let (exit, help) = advice(&error);
        Problem { exit, help, ..Problem::could_not_run(error.to_string()).notes(error.details()) }
    }
}

/// Returns the exit code and the fix for an error.
fn advice(error: &Error) -> (Exit, Option<String>) {
    let status = |name: &str| in_cluster("suki-opt status").arg(name);
    let undeploy = |name: &str| in_cluster("suki-opt undeploy").arg(name);
    let delete = |name: &str| undeploy(name).words("--delete-data");
    let help: String = match error {
        Error::Supervisor(error) => return supervisor::advice(error),
        Error::Rollout { state: ServiceState::Unfinished(_) | ServiceState::Unknown, .. } => {
            format!("fix the cause, then deploy either version again; `{}` shows the processes", suki_opt("status NAME"))
        }
        Error::Rollout { error, state: ServiceState::Restoring, .. } if advice(error).1.is_none() => {
            "fix the cause, then repeat the command".into()
        }
        Error::Rollout { error, .. } => return advice(error),
        Error::SharedVolume { .. } => "pass --volume a claim of your own with the access mode ReadWriteMany".into(),
        Error::UsesFiles { action: "upgrade", name, .. } => format!(
            "deploy the same executables with the same --volume, or start over after `{}`, which leaves the files",
            delete(name)
        ),
        Error::UsesFiles { .. } => "this works only for deployments without --volume".into(),
        Error::Callee { program, .. } => {
            format!("name its deployment with `--callee {program}=NAME`, and pass --without-tls to both programs or to neither")
        }
        Error::JobRunning(name) => format!("wait for its end, stop it with `{}`, or choose another --name", undeploy(name)),
        Error::JobAppends { name, file } => format!(
            "`{}` shows how it has ended; to start over, move `{file}` away and run `{}` first",
            status(name),
            undeploy(name)
        ),
        Error::JobFailed { name, .. } => {
            let help = format!("fix the cause, then deploy it again; `{}` removes it", undeploy(name));
            return (Exit::Failed, Some(help));
        }
        Error::JobUnfinished { name, error } => {
            let (exit, fix) = advice(error);
            let fix = fix.map(|fix| fix + "; ").unwrap_or_default();
            let watch = format!("`{}` shows the job, and `{}` stops it", status(name), undeploy(name));
            return (exit, Some(format!("{fix}{watch}; once it has ended, `deploy` runs it again")));
        }
        Error::OrphanedClaims { name, .. } => format!(
            "bring the ConfigMap back, or choose another --name; or delete these claims, with the data in them, by running `{}`",
            delete(name)
        ),
        Error::AlreadyDeployed(name) => format!(
            "choose another --name or --namespace, or delete it with `{}`. If an earlier restore has installed the backup, \
             deploy without --restore",
            delete(name)
        ),
        Error::UnfinishedRestore(name) => {
            format!("repeat it with --restore, or start over after `{}`", delete(name))
        }
        Error::AdoptsUnready { .. } => "wait until it is. If it has lost its volume, delete its StatefulSet and its volume claim \
                                        first; it is then lost, and can be replaced after the upgrade"
            .into(),
        Error::GainsDisk(_) => "take a backup, and start a new service from it with `deploy --restore`".into(),
        Error::Concurrent(_) => "wait until that command has finished, then repeat this one".into(),
        Error::RollingOut { .. } => "wait until `deploy` has finished; if it is not running, run it again".into(),
        Error::InvalidMembers { .. } => "use the version of suki-opt that has deployed the service".into(),
        Error::NoCut { .. } => "retry when the nodes are less busy, or from a host or a pod that is closer to the cluster".into(),
        Error::NoBackupSession { .. } => "if an earlier version of suki-opt has deployed the service, deploy it again first; \
                                          `--without CLUSTER/SLOT` leaves out a `#[rejoin]` member"
            .into(),
        Error::Host { host, .. } => format!(
            "`{}` must work without a password, as a user who can read the data directory. To back up without a host, replace \
             its --host with `--without CLUSTER/SLOT`",
            CommandLine::new("ssh").arg(host).words("suki-opt --version")
        ),
        Error::HostsConflict { .. } => "name each host of one service once, and remove the folders of members that have moved".into(),
        Error::NoSecret(name) => {
            format!("create it with `{}`", in_cluster("kubectl create secret generic").arg(name).words("--from-env-file=FILE"))
        }
        Error::NotLinux(_) => "run `deploy` on Linux with the architecture of the nodes: in a container, a virtual machine, or a \
                               pod of the cluster"
            .into(),
        Error::ForeignExecutable(_) => "build it for this host, without `build.target` in cargo's configuration; to deploy to \
                                        another architecture, run `deploy` on a host or in a pod that has it"
            .into(),
        Error::Libraries { .. } => "install `ldd` and the missing libraries on this host, or name their directory in LD_LIBRARY_PATH".into(),
        Error::Architecture { architecture, .. } => format!(
            "the image contains executables of this host. Run `deploy` on a host or in a pod with the architecture of the \
             nodes, or add {architecture} nodes"
        ),
        Error::NoNamespace(name) => {
            format!("create it with `{}`, or choose another --namespace", in_context("kubectl create namespace").arg(name))
        }
        Error::NoPullSecret(name) => {
            let create = in_cluster("kubectl create secret docker-registry").arg(name);
            format!("create it with `{}`", create.words("--docker-server=.. --docker-username=.. --docker-password=.."))
        }
        Error::NoStorageClass { known, .. } if known.is_empty() => {
            "install a storage driver and create a StorageClass; on EKS, the add-on aws-ebs-csi-driver is such a driver".into()
        }
        Error::NoStorageClass { known, .. } => format!("pass one of its classes to --storage-class: {}", known.join(", ")),
        Error::NoStorageDriver { .. } => "install the EKS add-on aws-ebs-csi-driver, or choose another --storage-class".into(),
        Error::ImagePull { .. } => "check that --image or --load delivers it to where the nodes look for it; a private registry \
                                    needs --image-pull-secret"
            .into(),
        Error::NoKubectl(_) => "install it from https://kubernetes.io/docs/tasks/tools; `--dry-run` works without it".into(),
        Error::NoCluster(_) => "select one with `kubectl config use-context NAME`, or create a local one with `kind create \
                                cluster` or `minikube start`; `suki-opt run` needs no cluster"
            .into(),
        Error::UnknownContext { context, known } => did_you_mean(context, "contexts", known),
        Error::Forbidden { .. } => "ask its administrator for the role `edit` there, or choose another --namespace".into(),
        Error::Unreachable { .. } => format!("check it with `{}`, or choose another --context", in_context("kubectl cluster-info")),
        Error::NoPushTool(_) | Error::NoLoadTool { .. } | Error::Load { .. } => {
            "install or repair the tool, or pass your own command with --load".into()
        }
        Error::NoImageRoute(_) => "pass a registry that the cluster can pull from, as in `--image registry.example.com/team/NAME`; \
                                   or a command that imports an archive, as in `--load \"ctr --namespace k8s.io images import\"`"
            .into(),
        Error::NotDeployed { name, known, .. } if !known.is_empty() => did_you_mean(name, "deployments", known),
        Error::NotDeployed { .. } => format!("deploy it with `{}`, or choose another --namespace", suki_opt("deploy FILE")),
        Error::Undeployed(name) => {
            format!("`{}` resumes it, and `{}` deletes the data", suki_opt("deploy FILE"), delete(name))
        }
        Error::NameTaken { .. } => "choose another --name or --namespace".into(),
        Error::ForeignObjects { selector, .. } => format!(
            "choose another --name or --namespace. To hand an object over to this deployment, run `{}`",
            in_cluster("kubectl label --overwrite OBJECT").args(selector.split(','))
        ),
        Error::EarlierClaims { .. } => "copy each claim to its new name, as \"Volume claims with earlier names\" in UPGRADING.md \
                                        describes; or delete the claims to start without their data"
            .into(),
        Error::UnfinishedUpgrade { .. } => "first deploy the version of that upgrade again, which completes it".into(),
        Error::PodFailed { log, .. } if !log.is_empty() => "these are the last lines of its log".into(),
        Error::PreviousPodFailed { .. } => {
            "this pod never ran the new version; deploy again, which first replaces the pods that are down".into()
        }
        Error::NotReady { .. } => "repeat the command, if necessary with a longer --timeout".into(),
        Error::Authority { location, .. } => {
            format!("remove {location} to create a new authority; all processes and clients then need new certificates")
        }
        Error::Issuer { .. } => "name an issuer with a private authority, such as one of type `ca` or `vault`; or omit --cert-manager".into(),
        Error::NoCloud(_) => {
            let has_cloud = |name: &&str| Target::shipped(name).is_some_and(|target| target.cloud.is_some());
            let known = Target::names().into_iter().filter(has_cloud).collect::<Vec<_>>().join(" or ");
            format!("use the target {known}, or set `provider` and `machine` under `[cloud]` in a target file")
        }
        Error::UnknownMachine { .. } => {
            return (Exit::Failed, Some("change `#[machine(..)]`, or choose the --target of another cloud".into()));
        }
        Error::Template(_) => {
            let help = "write the literal name in `#[machine(..)]`, `#[region(..)]` or the target file";
            return (Exit::Failed, Some(help.into()));
        }
        Error::Kubectl { .. } | Error::PodFailed { .. } | Error::PodsRefused(_) | Error::Transfer { .. } | Error::Certificate(_) => {
            return (Exit::CouldNotRun, None);
        }
    };
    (Exit::CouldNotRun, Some(help))
}
