//! `suki-opt deploy`: plans and builds a program, and deploys it to Kubernetes.

mod autoscale;
pub mod base;
mod capacity;
mod channels;
mod flags;
mod needs;
mod outage;
mod page;
mod planning;
mod programs;
mod remembered;
#[cfg(test)]
mod tests;
mod volumes;
mod zones;

use crate::args::{Search, time};
use crate::build::cargo::Profile;
use crate::build::compile::{Building, Place};
use crate::build::generate::{self, Emit};
use crate::build::scratch::Scratch;
use crate::build::{cache, workspace};
use crate::input::{connectors, read};
use crate::planning::printed::plan_text;
use crate::planning::{caveats, recheck};
use crate::problem::Problem;
use crate::service::cluster::{self, ClusterArgs};
use crate::service::compiled::Compiled;
use crate::service::migration::MissingStreams;
use crate::service::{backup, supervisor};
use crate::text::Text;
use crate::ui::Ui;
use autoscale::Limits;
use capacity::Prediction;
use page::{Finished, Served};
use planning::Planned;
use programs::Programs;
use std::path::PathBuf;
use std::time::Duration;
use suki_codegen::deploy::{Apart, Certificates, Deployment, Environment, FaultDomain, host_name};
use suki_codegen::{Manifest, rust, served};
use suki_deploy::{ImageLoader, Kubectl, LABEL_MAX, Rollout, RolloutOptions};
use suki_deploy::{addons, image};
use suki_ir::Program;
use suki_supervisor::backup::Backup;
use suki_supervisor::run::Which;
use suki_supervisor::{Ending, RunDirectory, StopSignal};

/// The minimum number of gateway pods. One can be replaced while the other serves.
const GATEWAYS: u32 = 2;
/// The size of the longest plan that is stored in the cluster. A ConfigMap is limited to 1 MiB.
const PLAN_BYTES_MAX: usize = 512 << 10;
/// The permissions that a job needs besides those of a service.
const JOB_PERMISSIONS: [[&str; 2]; 4] = [
    ["create", "jobs.batch"],
    ["delete", "jobs.batch"],
    ["create", "persistentvolumeclaims"],
    ["delete", "persistentvolumeclaims"],
];
/// The tag until the image is built. The real one is the hash of the image.
const NOT_BUILT: &str = "not-built";
/// The ID of a job's run until it starts.
const NOT_STARTED: &str = "not-started";

/// Build a program and deploy it to Kubernetes, with persistent volumes for its state
///
/// Deploying another version or plan under the same name upgrades the service and retains its state. If that fails, the previous
/// version is restored. A finite program runs as a job, and the command waits for its results.
///
/// A deployment remembers the flags that describe it, such as --http, --env and --plan, until --unset removes them.
///
/// The command needs kubectl, but no container engine.
#[derive(Clone, Debug, clap::Args)]
#[group(id = "deploy")]
pub struct Args {
    /// The program or plan (.ir), or the executable of a Rust program
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// Deploy the `optimised` plan, or the `source` as written
    #[arg(long, value_name = "WHICH", default_value = "optimised")]
    plan: Which,

    /// Keep the deployed plan instead of planning again, as after an update of suki-opt; the program must be unchanged
    #[arg(long, conflicts_with = "autoscale")]
    keep_plan: bool,

    /// What to plan with.
    #[command(flatten)]
    search: Search,

    /// The cluster.
    #[command(flatten)]
    cluster: ClusterArgs,

    /// Name of the deployment [default: derived from the file name]
    #[arg(long, value_name = "NAME")]
    name: Option<String>,

    /// Print the Kubernetes objects, without building the image or applying them; with --context, fit them to that cluster,
    /// and say whether a running service would stop
    #[arg(long)]
    dry_run: bool,

    /// Build and deliver the image, and write a Kustomize base to this directory instead of applying anything; with --context,
    /// fit it to that cluster and to the members of the running service
    #[arg(long, value_name = "DIR", conflicts_with_all = ["dry_run", "autoscale", "restore", "volume", "drop", "rename"])]
    kustomize: Option<PathBuf>,

    /// Directory of a Kustomize component that patches the objects, for example with tolerations, limits or a service account
    #[arg(long, value_name = "DIR")]
    patches: Option<PathBuf>,

    /// Remove a remembered flag, as in `http`; one of its values, as in `env=REGION`; or `all`; can be repeated
    #[arg(long, value_name = "FLAG[=NAME]", value_parser = remembered::unset)]
    unset: Vec<String>,

    /// Image name in a registry that the cluster can pull from, without a tag
    #[arg(long, value_name = "REGISTRY/NAME")]
    image: Option<String>,

    /// Secret with the credentials that nodes need to pull the image; can be repeated
    #[arg(long, value_name = "NAME")]
    image_pull_secret: Vec<String>,

    /// Command that makes the image available to the cluster; FILE in it is replaced by the archive, and IMAGE by the image
    /// name
    #[arg(long, value_name = "COMMAND")]
    load: Option<String>,

    /// Also deploy gateways that serve HTTP and JSON; they count as machines
    #[arg(long)]
    http: bool,

    /// Keep running, and scale the number of machines within these limits as the load changes
    #[arg(long, value_name = "MIN..MAX", requires = "http", conflicts_with = "max_machines")]
    autoscale: Option<Limits>,

    /// Autoscaling target: maximum CPU use of the busiest process, in percent of a core
    #[arg(long, value_name = "PERCENT", default_value = "70", value_parser = clap::value_parser!(u8).range(1..=100))]
    cpu_percent: u8,

    /// How long the load must stay low before scaling down
    #[arg(long, value_name = "TIME", default_value = "300s", value_parser = time)]
    cooldown: Duration,

    /// The cert-manager issuer that creates and renews certificates [default: `deploy` creates them]
    #[arg(long, value_name = "[ClusterIssuer/]NAME")]
    cert_manager: Option<String>,

    /// Disable TLS and the secret of the gateways, so that anyone who can reach a port can connect; use this only if the network restricts access
    #[arg(long, conflicts_with = "cert_manager")]
    without_tls: bool,

    /// Environment variable of processes and gateways; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = flags::variable)]
    env: Vec<(String, String)>,

    /// Secret whose keys become environment variables of processes and gateways; can be repeated
    #[arg(long, value_name = "NAME")]
    env_from_secret: Vec<String>,

    /// Memory request of each process that declares none [default: 64Mi]
    #[arg(long, value_name = "SIZE", value_parser = flags::mebibytes)]
    memory: Option<u64>,

    /// Existing PersistentVolumeClaim with the program's files; it is the working directory of all processes
    #[arg(long, value_name = "CLAIM", conflicts_with_all = ["autoscale", "restore"])]
    volume: Option<String>,

    /// Deployment of a program that this one asks, if it has its own --name; can be repeated
    #[arg(long, value_name = "PROGRAM=NAME", value_parser = flags::callee)]
    callee: Vec<(String, String)>,

    /// Volume size for each process
    #[arg(long, value_name = "SIZE", default_value = "10Gi")]
    disk: String,

    /// Storage class of the volumes [default: the cluster's default]
    #[arg(long, value_name = "NAME")]
    storage_class: Option<String>,

    /// Unit of failure: the members of a cluster avoid sharing one; with `zone`, a member's helpers stay in its zone
    #[arg(long, value_name = "WHAT", default_value = "node")]
    fault_domain: Domain,

    /// Require a separate fault domain for each cluster member; if there are too few, members wait instead of sharing
    #[arg(long)]
    apart: bool,

    /// Start a new service with the state in this backup, migrated to this version and plan
    #[arg(long, value_name = "BACKUP", conflicts_with_all = ["dry_run", "autoscale"])]
    restore: Option<PathBuf>,

    /// The streams that it drops or renames.
    #[command(flatten)]
    missing: MissingStreams,

    /// Fail instead of stopping a running service to migrate its state
    #[arg(long, conflicts_with = "autoscale")]
    no_stop: bool,

    /// Seconds to wait for pods to become ready, in each step of the rollout, or for a pod of a job to return
    #[arg(long, value_name = "S", default_value = "600")]
    timeout: u64,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "release")]
    build: Profile,

    /// The program as it was first read, if this command deploys it repeatedly.
    #[arg(skip)]
    pinned: Option<(Program, Text)>,

    /// The flags as words.
    #[arg(skip)]
    flags: remembered::Flags,

    /// The names of the channels in the running version.
    #[arg(skip)]
    running_channels: Vec<String>,

    /// The text of the running plan, if the cluster records it.
    #[arg(skip)]
    running_plan: Option<String>,
}

/// The unit of failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Domain {
    /// One node
    Node,
    /// All nodes of a zone
    Zone,
}

/// Deploys once, or repeatedly with --autoscale.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let (asked, compiled) = (StopSignal::listen()?, Compiled::ask(&args.file, true, ui)?);
    let stem = read::stem(&args.file);
    let program = compiled.as_ref().map_or(stem.split('.').next().unwrap_or_default(), |it| &it.manifest.program);
    let (args, unrecalled) = match args.recall(program, ui) {
        Ok(recalled) => (recalled, None),
        Err(problem) => (args.clone(), Some(problem)),
    };
    caveats::warn_of_deploy_flags(&args.search, !args.without_tls, args.http, ui);
    args.check()?;
    if args.file.is_file() {
        // This needs no cluster. A program from a pipe can be read only once, so it is checked after planning.
        let program = match compiled {
            Some(compiled) => compiled.program,
            None => read::program(&read::source(&args.file)?).program,
        };
        args.check_program(&program)?;
    }
    match unrecalled {
        Some(problem) if args.dry_run => ui.warning(&problem.message, "the manifests lack any remembered flags"),
        Some(problem) if args.kustomize.is_some() => return Err(problem),
        // The check of the cluster explains a failure better.
        Some(problem) => return args.target().and(Err(problem)),
        None => {}
    }
    match args.autoscale {
        Some(limits) => autoscale::run(&args.pin(ui)?, limits, &asked, ui),
        None => deploy(&args, &asked, ui),
    }
}

/// Plans, builds, applies, waits.
fn deploy(args: &Args, asked: &StopSignal, ui: &Ui) -> Result<(), Problem> {
    // The backup and the cluster are checked first, because planning and building take long.
    let backup = args.restore.as_deref().map(Backup::open).transpose()?;
    let base = args.kustomize.as_deref().map(|dir| args.base_loader(dir).map(|loader| (dir, loader))).transpose()?;
    let target = if args.dry_run || base.is_some() { None } else { Some(args.target()?) };
    let kubectl = target.as_ref().map(|(kubectl, _)| kubectl);
    let compiled =
        if args.pinned.is_some() { None } else { Compiled::ask(&args.file, args.plan == Which::Source, ui)? };
    let prepared = match compiled {
        Some(compiled) => args.compiled(compiled, kubectl, ui)?,
        None => args.generated(kubectl, asked, ui)?,
    };
    let Prepared { manifest, mut deployment, programs, prediction, appended } = prepared;
    let capacity = args.adapt(&mut deployment, &manifest, &prediction, kubectl, ui)?;
    let runtime = programs.runtime();
    let Some((kubectl, loader)) = target else {
        args.announce(None, &deployment, &manifest, runtime.as_deref(), ui)?;
        if let Some((dir, loader)) = base {
            return args.write_base((dir, &loader), (deployment, &manifest, programs), asked, ui);
        }
        let mut objects = deployment.objects(&manifest);
        image::configure(&mut objects, &args.image_pull_secret);
        args.patches(&deployment, &manifest)?.apply(&mut objects);
        if let Some(kubectl) = args.cluster.context.as_ref().and_then(|_| args.cluster.connect(&[]).ok()) {
            addons::retain_scopes(&kubectl, &deployment, &mut objects)?.iter().for_each(|note| ui.say(note));
        }
        if args.cert_manager.is_some() && deployment.namespace.is_none() {
            ui.warning(
                "the scope of the certificates names the namespace `default`",
                "pass --namespace to get the certificates for another one",
            );
        }
        let list = serde_json::json!({ "apiVersion": "v1", "kind": "List", "items": objects });
        let omitted = [
            (deployment.certificates == Certificates::Secrets, "the secrets with certificates"),
            (deployment.gateway_secret().is_some(), "the secrets of the gateways"),
            (manifest.has_rejoin(), "the identities of the members"),
        ];
        let omitted = Vec::from_iter(omitted.into_iter().filter_map(|(is_omitted, what)| is_omitted.then_some(what)));
        if !omitted.is_empty() {
            let omitted = omitted.join(" and ");
            ui.say(&format!("{omitted} are omitted, so these objects do not run; --kustomize writes objects that do"));
        }
        return ui.write(&format!("{list:#}\n"));
    };
    deployment.namespace = Some(kubectl.namespace.clone());
    let (context, scratch) = (&supervisor::context(RunDirectory::new()?, asked, ui), Scratch::new("deploy")?);
    let changes = args.missing.changes();
    let options = RolloutOptions {
        context,
        given_name: args.name.as_deref().unwrap_or(&manifest.program),
        loader: &loader,
        pull_secrets: &args.image_pull_secret,
        runtime: runtime.as_deref(),
        changes: &changes,
        timeout: Duration::from_secs(args.timeout),
        scratch: scratch.path(),
        backup: backup.as_ref(),
    };
    let mut rollout = Rollout::check(&kubectl, &deployment, &manifest, options)?;
    rollout.set_flags(&args.flags.current);
    if let Some(dir) = &args.patches {
        rollout.patch(dir)?;
    }
    let mut resumes = false;
    if deployment.job.is_some() {
        args.cluster.connect(&JOB_PERMISSIONS)?;
    } else {
        volumes::warn(&kubectl, rollout.deployment(), &manifest, ui);
        rollout.hold(cluster::lock(&kubectl, &deployment, "deploy", asked, ui)?);
        args.flags.check_unchanged(&kubectl, &deployment.name)?;
        resumes = rollout.can_resume()?;
        if !resumes {
            rollout.recover()?;
        }
        args.announce(Some(&kubectl), &deployment, &manifest, runtime.as_deref(), ui)?;
    }
    let image = match args.build_image(programs, &manifest, &[], context, ui) {
        Err(problem) if resumes => {
            rollout.recover()?;
            return Err(problem);
        }
        image => image?,
    };
    if deployment.job.is_some() {
        let summary = rollout.run_job(&image, appended.as_deref())?;
        return ui.show(&Finished { deployment: rollout.deployment(), manifest: &manifest, summary });
    }
    let changed = match args.no_stop {
        true => rollout.apply_without_stop(&image)?.map_err(|reason| outage::refusal(&deployment.name, &reason))?,
        false => rollout.apply(&image)?,
    };
    deployment.image = image.name;
    capacity.review(&kubectl, &deployment, &manifest, ui);
    if let Some(backup) = &backup {
        backup::warn_of_restore(backup, ui);
    }
    ui.show(&Served::new(rollout.deployment(), &manifest, &kubectl, changed))
}

/// The inputs of a rollout.
struct Prepared {
    manifest: Manifest,
    deployment: Deployment,
    programs: Programs,
    prediction: Prediction,
    /// A file to which the program appends.
    appended: Option<String>,
}

impl Args {
    /// Plans a program, and generates its code.
    fn generated(&self, cluster: Option<&Kubectl>, asked: &StopSignal, ui: &Ui) -> Result<Prepared, Problem> {
        let Planned { program, source, prediction, origin } = asked.interruptible(|| self.program(cluster, ui))?;
        self.check_program(&program)?;
        let (program, source) = match self.with_running_names(&program, ui) {
            Some(renamed) => plan_text(&renamed, source, "deploy", ui)?,
            None => (program, source),
        };
        let search = (self.plan == Which::Optimised).then(|| self.search());
        let workspace = cache::folder(&self.file, self.plan.as_str(), search.as_ref());
        let emit: Emit = if self.http { served } else { rust };
        let generate = |cache: &_| generate::with(&program, &source, cache, ui, emit);
        let mut building = Building::start(workspace.clone(), Place::Cache, asked, ui, generate)?;
        building.is_durable = true;
        building.is_incremental = false;
        building.has_tls = !self.without_tls;
        let manifest = workspace::manifest(&workspace)?;
        let origin = if source.text.len() + origin.len() <= PLAN_BYTES_MAX { &origin } else { "" };
        let deployment = self.deployment(&program, &manifest, &format!("{}{origin}", source.text));
        let appended = needs::appended_file(&program);
        Ok(Prepared {
            manifest,
            deployment,
            programs: Programs::Generated(building, Box::new(source)),
            prediction,
            appended,
        })
    }

    /// Prepares a Rust program, which is already planned and compiled.
    fn compiled(&self, compiled: Compiled, cluster: Option<&Kubectl>, ui: &Ui) -> Result<Prepared, Problem> {
        programs::check(&compiled, !self.without_tls, self.plan == Which::Source, ui)?;
        let compiled = match self.with_running_names(&compiled.program, ui) {
            Some(renamed) => {
                compiled.with_plan(&recheck::programs(&compiled.described.name, &compiled.plan)?.0, &renamed)?
            }
            None => compiled,
        };
        let prediction = self.predict(&compiled.program, cluster, ui)?;
        let (manifest, one) = (compiled.manifest.clone(), Some(programs::one_program(&compiled)));
        // No plan text is stored, because only the program itself can run its closures for profiling.
        let deployment = Deployment { one, plan: None, ..self.deployment(&compiled.program, &manifest, "") };
        let appended = needs::appended_file(&compiled.program);
        Ok(Prepared { manifest, deployment, programs: Programs::Compiled(Box::new(compiled)), prediction, appended })
    }

    /// Connects to the cluster, and chooses how to deliver images to it.
    fn target(&self) -> Result<(Kubectl, ImageLoader), Problem> {
        image::check_host()?;
        let created = ["statefulsets.apps", "configmaps", "pods/exec", "secrets", "services", "networkpolicies"];
        let mut permissions = created.map(|resource| ["create", resource]).to_vec();
        permissions.extend(self.http.then_some(["create", "deployments.apps"]));
        // Without these, an upgrade could not be undone.
        permissions.extend([["patch", "statefulsets.apps"], ["delete", "statefulsets.apps"], ["list", "pods"]]);
        let kubectl = self.cluster.connect(&permissions)?;
        let context = kubectl.context.as_deref().unwrap_or_default();
        let loader =
            ImageLoader::choose(self.load.as_deref(), self.image.is_some(), context, connectors::is_installed)?;
        Ok((kubectl, loader))
    }

    /// Returns the planning options for durable processes, with TLS unless it is disabled.
    fn search(&self) -> Search {
        Search { durable: true, tls: !self.without_tls, gateway: self.http, ..self.search.clone() }
    }

    /// Returns the name of the image without its tag.
    fn repository(&self, manifest: &Manifest) -> String {
        let name = self.name.as_deref().unwrap_or(&manifest.program);
        self.image.clone().unwrap_or_else(|| host_name(name, LABEL_MAX))
    }

    fn deployment(&self, program: &Program, manifest: &Manifest, text: &str) -> Deployment {
        let name = self.name.as_deref().unwrap_or(&manifest.program);
        let image = format!("{}:{NOT_BUILT}", self.repository(manifest));
        Deployment {
            namespace: self.cluster.namespace.clone(),
            memory_mib: self.memory,
            environment: Environment {
                variables: self.env.iter().cloned().collect(),
                secrets: self.env_from_secret.clone(),
            },
            volume: self.volume.clone(),
            callees: self.callees(program),
            job: (Ending::of(program) == Some(Ending::ByItself)).then(|| NOT_STARTED.into()),
            disk: self.disk.clone(),
            storage_class: self.storage_class.clone(),
            domain: match self.fault_domain {
                Domain::Node => FaultDomain::Node,
                Domain::Zone => FaultDomain::Zone,
            },
            apart: if self.apart { Apart::Required } else { Apart::Preferred },
            certificates: match self
                .cert_manager
                .as_deref()
                .map(|issuer| issuer.split_once('/').unwrap_or(("Issuer", issuer)))
            {
                Some((kind, name)) => Certificates::Issuer { kind: kind.into(), name: name.into() },
                None if self.without_tls => Certificates::None,
                None => Certificates::Secrets,
            },
            plan: Some(text.to_string()).filter(|text| text.len() <= PLAN_BYTES_MAX),
            gateway: self.http.then(|| (workspace::gateway_name(manifest), GATEWAYS)),
            ..Deployment::new(name, &image)
        }
    }
}
