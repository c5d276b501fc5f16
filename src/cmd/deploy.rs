//! `suki-opt deploy`: a program on Kubernetes, from its file to processes that serve.

mod autoscale;
mod carrier;
mod flags;
mod image;
pub mod kubectl;
mod nodes;
mod objects;
mod ownership;
mod page;
mod programs;
mod rollout;
mod secrets;
pub mod states;
pub mod volumes;
pub mod wait;

use super::compile::Building;
use super::compiled::Compiled;
use super::generate::{self, Emit};
use super::plan::as_text;
use super::read::{self, Text, reason};
use super::request::FileRequest;
use super::run::build::Profile;
use super::run::folder::Folder;
use super::run::signals::Asked;
use super::run::{Which, program, serve};
use super::upgrade::MissingStreams;
use super::{cache, connectors, workspace};
use crate::args::{Search, time};
use crate::problem::Problem;
use crate::ui::Ui;
use autoscale::Limits;
use carrier::Carrier;
use kubectl::{ClusterArgs, Kubectl};
use objects::{is_same, prune};
use page::Served;
use programs::Programs;
use rollout::{Rollout, is_interrupted, keep_volumes};
use serde_json::Value;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;
use suki_codegen::deploy::{Apart, Certificates, Deployment, FaultDomain, host_name};
use suki_codegen::{Manifest, rust, served};
use suki_ir::Program;
use wait::Awaited;

/// Thousandths of a core that the busiest process asks for; the others ask for less, as the plan predicts.
const BUSIEST_MILLI: f64 = 100.0;
const MILLI_MIN: f64 = 10.0;
/// Pods of the gateway: one can go while the other serves.
const GATEWAYS: u32 = 2;
/// The longest plan that is kept in the cluster: a ConfigMap may have 1 MiB in all.
const PLAN_BYTES_MAX: usize = 512 << 10;
/// The most that names of images may have between slashes, and host names between dots.
const LABEL_MAX: usize = 63;
/// All kinds of objects that a deployment has, but volumes and the record of what runs.
pub const KINDS: &str = "statefulsets,deployments,services,poddisruptionbudgets";

/// Build a program and deploy it to Kubernetes, with persistent volumes for its state
///
/// Deploying another version or plan under the same name migrates the state. The command needs kubectl, but no container
/// engine.
#[derive(Clone, Debug, clap::Args)]
#[group(id = "deploy")]
pub struct Args {
    /// The program or plan (.ir), or the executable of a Rust program
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// Deploy the `optimised` plan, or the `source` as written
    #[arg(long, value_name = "WHICH", default_value = "optimised")]
    plan: Which,

    /// What to plan with.
    #[command(flatten)]
    search: Search,

    /// Where to.
    #[command(flatten)]
    cluster: ClusterArgs,

    /// Name of the deployment [default: derived from the file name]
    #[arg(long, value_name = "NAME")]
    name: Option<String>,

    /// Print the Kubernetes objects without applying them
    #[arg(long)]
    dry_run: bool,

    /// Image name in a registry that the cluster can pull from, without a tag
    #[arg(long, value_name = "REGISTRY/NAME")]
    image: Option<String>,

    /// Command that makes the image available to the cluster; FILE in it is replaced by the archive, and IMAGE by the image
    /// name
    #[arg(long, value_name = "COMMAND")]
    load: Option<String>,

    /// Also deploy a gateway that serves HTTP and JSON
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

    /// Disable TLS, so that anyone who can reach a port can connect; use this only if the network restricts access
    #[arg(long, conflicts_with = "cert_manager")]
    without_tls: bool,

    /// Volume size for each process
    #[arg(long, value_name = "SIZE", default_value = "10Gi")]
    disk: String,

    /// Storage class of the volumes [default: the cluster's default]
    #[arg(long, value_name = "NAME")]
    storage_class: Option<String>,

    /// Unit of failure: a location shares one with its helpers, and the members of a cluster are spread over several
    #[arg(long, value_name = "WHAT", default_value = "node")]
    fault_domain: Domain,

    /// Require a separate fault domain for each cluster member; if there are too few, members wait instead of sharing
    #[arg(long)]
    apart: bool,

    /// What becomes of streams that it does not have by their names.
    #[command(flatten)]
    missing: MissingStreams,

    /// Seconds to wait for all processes to become ready
    #[arg(long, value_name = "S", default_value = "600")]
    timeout: u64,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "release")]
    build: Profile,
}

/// What fails as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Domain {
    /// One node
    Node,
    /// All nodes of a zone
    Zone,
}

/// Does it, once or as long as the load changes.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let asked = Asked::listen()?;
    args.check()?;
    match args.autoscale {
        Some(limits) => autoscale::run(args, limits, &asked, ui),
        None => deploy(args, &asked, ui),
    }
}

/// Plans, builds, applies, waits.
fn deploy(args: &Args, asked: &Asked, ui: &Ui) -> Result<(), Problem> {
    // Planning and building take long: they must not be in vain.
    let target = if args.dry_run { None } else { Some(args.target()?) };
    let kubectl = target.as_ref().map(|(kubectl, _)| kubectl);
    let prepared = match Compiled::ask(&args.file, args.plan == Which::Source)? {
        Some(compiled) => args.compiled(compiled, ui)?,
        None => args.generated(kubectl, asked, ui)?,
    };
    let Prepared { manifest, mut deployment, programs } = prepared;
    let Some((kubectl, carrier)) = target else {
        let objects = deployment.objects(&manifest);
        let list = serde_json::json!({ "apiVersion": "v1", "kind": "List", "items": objects });
        if deployment.certificates == Certificates::Secrets {
            ui.say(
                "the secrets with certificates are not shown: `deploy` makes them in the cluster, once it is asked to",
            );
        }
        return ui.write(&format!("{list:#}\n"));
    };
    deployment.namespace = Some(kubectl.namespace.clone());
    let record = kubectl.json(&["get", "configmap", &deployment.name])?;
    if record.as_ref().is_none_or(|record| record["data"]["manifest.json"].is_null()) {
        ownership::check_earlier_claims(&kubectl, &deployment, args.name.as_deref().unwrap_or(&manifest.program))?;
    }
    let old = record.as_ref().map(|record| recorded(record, &manifest, &kubectl)).transpose()?;
    ownership::check_names(&kubectl, &deployment, &manifest)?;
    let interrupted = record.as_ref().map_or(Ok(false), |record| is_interrupted(record, &manifest))?;
    old.as_ref().map_or(Ok(()), |old| rollout::check_members(old, &manifest))?;
    let folder = Folder::new()?;
    let programs = programs.provide(serve::programs(&manifest, args.http), &folder, args.build, asked, ui)?;
    let sets = kubectl.list("statefulsets", &deployment.selector())?;
    let timeout = Duration::from_secs(args.timeout);
    let (kubectl, deployment) = (&kubectl, &deployment);
    let uses = |set: &Value| set["spec"]["template"]["spec"]["containers"][0]["image"] == deployment.image.as_str();
    let has_image = !sets.is_empty() && sets.iter().all(uses);
    // Another image of the same plan may be unable to read the state. After `undeploy`, the image that wrote it is unknown.
    let is_running = has_image && !sets.iter().any(wait::is_paused);
    let changes = old.as_ref().filter(|old| old.hash != manifest.hash || !is_running);
    let rollout = changes.map(|old| {
        let (new, folder, missing) = (&manifest, &folder, &args.missing);
        Rollout { kubectl, deployment, old, new, folder, missing, timeout, asked, ui }
    });
    let is_told = rollout.as_ref().map_or(Ok(false), |rollout| rollout.rehearse(&sets))?;
    if !has_image {
        carry(&deployment.image, &folder, &programs, &carrier, ui)?;
    }
    if deployment.certificates == Certificates::Secrets {
        secrets::provide(kubectl, deployment, &manifest)?;
    }
    let mut objects = deployment.objects(&manifest);
    keep_volumes(&mut objects, &sets);
    let awaited = |is_patient| Awaited {
        kubectl,
        selector: deployment.selector(),
        sets: manifest.instances().map(|it| deployment.set_name(&it.name())).collect(),
        plan: manifest.hash.clone(),
        image: deployment.image.clone(),
        is_patient,
        timeout,
    };
    if let (Some(rollout), Some(record)) = (&rollout, &record) {
        let goes_on = rollout.is_in_place(record, &sets) && {
            let sets = objects.iter().filter(|object| object["kind"] == "StatefulSet").cloned().collect::<Vec<_>>();
            kubectl.apply(&sets)?;
            awaited(false).wait(asked, ui).is_ok()
        };
        if let Some(word) = asked.to_stop() {
            return Err(Problem::could_not_run(word));
        }
        if !goes_on {
            rollout.run(record, &sets, is_told)?;
        }
    }
    let before = kubectl.list(&format!("configmaps,{KINDS}"), &deployment.selector())?;
    let is_new = |object: &&Value| !before.iter().any(|one| is_same(one, object));
    let changed = kubectl.apply(&objects)?.iter().filter(is_new).count();
    if interrupted || rollout.is_some() {
        rollout::finish(kubectl, deployment)?;
    }
    prune(kubectl, deployment, &objects, ui)?;
    awaited(true).wait(asked, ui)?;
    if args.http {
        ui.live().say("waiting for the gateway");
        let wanted = format!("deployment/{}-http", deployment.name);
        kubectl.run(&["rollout", "status", &wanted, &format!("--timeout={}s", args.timeout)])?;
    }
    ui.show(&Served::new(deployment, &manifest, kubectl, changed))
}

/// What is to be deployed.
struct Prepared {
    manifest: Manifest,
    deployment: Deployment,
    programs: Programs,
}

/// What is to run.
struct Planned {
    program: Program,
    source: Text,
    /// What each kind of process asks for, in thousandths of a core.
    cpu_milli: BTreeMap<String, u32>,
    /// The type of machine that the plan is made for, where the cluster has it.
    machine: Option<String>,
}

impl Args {
    /// A program from its text: planned, and written as code.
    fn generated(&self, cluster: Option<&Kubectl>, asked: &Asked, ui: &Ui) -> Result<Prepared, Problem> {
        let Planned { program, source, cpu_milli, machine } = asked.interruptible(|| self.program(cluster, ui))?;
        self.check_connectors(&program)?;
        let search = (self.plan == Which::Optimised).then(|| self.search());
        let workspace = cache::folder(&self.file, self.plan.as_str(), search.as_ref());
        let (emit, tag): (Emit, _) = (if self.http { served } else { rust }, RefCell::new(String::new()));
        let mut building = Building::start(workspace.clone(), true, asked, |cache| {
            let files = generate::with(&program, &source, cache, ui, emit)?;
            *tag.borrow_mut() = image::tag(&files, self.build.as_str());
            Ok(files)
        })?;
        building.is_durable = true;
        building.has_tls = !self.without_tls;
        let manifest = workspace::manifest(&workspace)?;
        let deployment = self.deployment(&manifest, &tag.into_inner(), &source.text);
        let deployment = Deployment { cpu_milli, machine, ..deployment };
        Ok(Prepared { manifest, deployment, programs: Programs::Generated(building, source) })
    }

    /// A program in Rust, which its author has planned and compiled.
    fn compiled(&self, compiled: Compiled, ui: &Ui) -> Result<Prepared, Problem> {
        programs::check(&compiled, !self.without_tls, self.plan == Which::Source, ui)?;
        self.check_connectors(&compiled.program)?;
        let (manifest, one) = (compiled.manifest.clone(), Some(programs::one_program(&compiled)));
        // Nothing but the program itself can run its closures, so that there is nothing to profile with a text.
        let deployment = Deployment { one, plan: None, ..self.deployment(&manifest, &programs::tag(&compiled)?, "") };
        Ok(Prepared { manifest, deployment, programs: Programs::Compiled(Box::new(compiled)) })
    }

    /// Whether all that the program reads is in the image.
    fn check_connectors(&self, program: &Program) -> Result<(), Problem> {
        let Some(used) = connectors::first(program) else { return Ok(()) };
        let file = self.file.display();
        Err(Problem::failed(format!("{file} uses `{used}`, which is not in the image that `deploy` makes"))
            .help("make an image of your own with the Dockerfile that `suki-opt FILE --emit rust=DIR` writes, and add it there"))
    }

    /// The cluster, and how it gets images.
    fn target(&self) -> Result<(Kubectl, Carrier), Problem> {
        let rights =
            [["create", "statefulsets.apps"], ["create", "configmaps"], ["create", "pods/exec"], ["create", "secrets"]];
        let kubectl = Kubectl::find(&self.cluster, &rights)?;
        let carrier = Carrier::find(self.load.as_deref(), self.image.is_some(), kubectl.context.as_deref())?;
        Ok((kubectl, carrier))
    }

    /// All processes are durable, and most have certificates: the plan is made for that.
    fn search(&self) -> Search {
        Search { durable: true, tls: !self.without_tls, ..self.search.clone() }
    }

    /// Plans for the nodes that the cluster has.
    fn program(&self, cluster: Option<&Kubectl>, ui: &Ui) -> Result<Planned, Problem> {
        if self.plan == Which::Source {
            let (program, source) = program(&self.file, self.plan, &self.search, ui)?;
            return Ok(Planned { program, source, cpu_milli: BTreeMap::new(), machine: None });
        }
        let source = read::source(&self.file)?;
        let program = read::usable(&source, "plan", ui)?;
        let target = read::target(&self.search.target)?;
        let target = match cluster {
            Some(kubectl) => nodes::available(target, &program, kubectl, ui),
            None => target,
        };
        let machine = target.cloud.as_ref().map(|cloud| cloud.machine.clone());
        let file = FileRequest::on(target, source, &program, &self.search(), ui)?;
        let plan = file.plan()?;
        let milli = |load: f64| (load * BUSIEST_MILLI).max(MILLI_MIN).ceil() as u32;
        // Locations that share their processes have `+` between their names, their process has `_`.
        let loads = plan.after().roles.iter().map(|role| (role.name.replace('+', "_"), milli(role.load)));
        let cpu_milli = loads.collect();
        let (program, source) = as_text(&plan, file.source(), "deploy", ui)?;
        Ok(Planned { program, source, cpu_milli, machine })
    }

    fn deployment(&self, manifest: &Manifest, tag: &str, text: &str) -> Deployment {
        let name = self.name.as_deref().unwrap_or(&manifest.program);
        let own = host_name(name, LABEL_MAX);
        let image = format!("{}:{tag}", self.image.as_deref().unwrap_or(&own));
        Deployment {
            namespace: self.cluster.namespace.clone(),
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
            gateway: self.http.then(|| (serve::gateway::program(manifest), GATEWAYS)),
            ..Deployment::new(name, &image)
        }
    }
}

/// What runs under this name already.
///
/// # Errors
/// It is something else.
fn recorded(record: &Value, manifest: &Manifest, kubectl: &Kubectl) -> Result<Manifest, Problem> {
    let (name, namespace) = (&record["metadata"]["name"], &kubectl.namespace);
    let taken = |by: String| {
        Problem::could_not_run(format!("{name} in `{namespace}` is {by}"))
            .help("choose another --name, or another --namespace")
    };
    let program = record["metadata"]["annotations"]["suki-opt/program"].as_str();
    match program {
        None => return Err(taken("no program of suki-opt".into())),
        Some(program) if program != manifest.program => return Err(taken(format!("the program `{program}`"))),
        Some(_) => {}
    }
    let text = record["data"]["manifest.json"].as_str().unwrap_or_default();
    serde_json::from_str(text)
        .map_err(|error| Problem::could_not_run(format!("the ConfigMap {name} does not say what runs: {error}")))
}

/// The plan that runs under the name of `program`, and on how many machines.
fn recorded_plan(kubectl: &Kubectl, program: &str) -> Result<Option<(String, u64)>, Problem> {
    let record = kubectl.json(&["get", "configmap", &Deployment::new(program, "").name])?.unwrap_or_default();
    let manifest =
        record["data"]["manifest.json"].as_str().and_then(|text| serde_json::from_str::<Manifest>(text).ok());
    Ok(manifest.map(|manifest| {
        let processes = manifest.instances().count() as u64;
        (manifest.hash, processes)
    }))
}

/// Makes the image, with this very program beside the others, and takes it to the cluster.
fn carry(image: &str, folder: &Folder, programs: &[String], carrier: &Carrier, ui: &Ui) -> Result<(), Problem> {
    let live = ui.live();
    live.say("taking the image to the cluster");
    let own = folder.program("suki-opt");
    let copied = std::env::current_exe().and_then(|program| std::fs::copy(program, &own));
    copied.map_err(|error| Problem::could_not_run(format!("could not copy suki-opt: {}", reason(&error))))?;
    let all: Vec<PathBuf> = programs.iter().map(|name| folder.program(name)).chain([own]).collect();
    let archive = cache::root().join(format!("image-{}.tar", std::process::id()));
    let carried = image::write(image, &all, &archive).and_then(|()| carrier.carry(&archive, image));
    let _ = std::fs::remove_file(&archive);
    carried
}
