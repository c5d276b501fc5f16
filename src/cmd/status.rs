//! `suki-opt status`: how the processes of a deployed program do.

use super::deploy::kubectl::{ClusterArgs, Kubectl};
use super::deploy::wait::{is_paused, is_ready};
use super::read::stem;
use crate::problem::Problem;
use crate::ui::number::{bytes, percent};
use crate::ui::table::{flush_left, right, section, table};
use crate::ui::{Paint, Render, Ui};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use suki_codegen::Manifest;
use suki_codegen::deploy::{Deployment, PLAN};

/// Between two looks at the counters of a process.
const PERIOD: Duration = Duration::from_secs(1);
/// The annotation of a deployment's ConfigMap that says what `deploy --autoscale` does: seconds since 1970, and words.
pub const AUTOSCALE: &str = "suki-opt/autoscale";
/// After so long `deploy --autoscale` has ended: it looks more often, but a change may take its time.
const SILENT_MAX: Duration = Duration::from_secs(600);
/// Processes that are asked at a time.
const AT_ONCE: usize = 16;

/// Show the processes of a Kubernetes deployment: CPU load, backlog and disconnected peers
#[derive(Debug, clap::Args)]
#[group(id = "status")]
pub struct Args {
    /// The deployed file, or the name of the deployment
    #[arg(value_name = "FILE|NAME")]
    program: String,

    /// Where it is.
    #[command(flatten)]
    cluster: ClusterArgs,
}

/// A deployment.
pub struct Found {
    pub name: String,
    pub selector: String,
    pub deployment: Deployment,
    pub manifest: Manifest,
    /// What `deploy --autoscale` says of it, and when.
    autoscale: Option<String>,
    /// The text of its plan; none if an earlier version has deployed it.
    pub plan: Option<String>,
}

impl Found {
    /// The deployment that is called `program`, or that a file called so was deployed as.
    pub fn new(program: &str, kubectl: &Kubectl) -> Result<Self, Problem> {
        let program = if program.ends_with(".ir") { stem(Path::new(program)) } else { program.to_string() };
        let deployment = Deployment::new(&program, "");
        let record = kubectl.json(&["get", "configmap", &deployment.name])?.unwrap_or_default();
        let manifest = record["data"]["manifest.json"].as_str().and_then(|text| serde_json::from_str(text).ok());
        let Some(manifest) = manifest else {
            let managed = kubectl.list("configmaps", "app.kubernetes.io/managed-by=suki-opt")?;
            let names: Vec<&str> = managed.iter().filter_map(|one| one["metadata"]["name"].as_str()).collect();
            let (name, namespace) = (&deployment.name, &kubectl.namespace);
            let problem = Problem::could_not_run(format!("no program called `{name}` is deployed in `{namespace}`"));
            return Err(problem.help(match names.is_empty() {
                true => "`suki-opt deploy FILE` deploys one; --namespace looks elsewhere".into(),
                false => super::suggest::mend(name, "there are", &names),
            }));
        };
        let plan = record["data"][PLAN].as_str().map(str::to_string);
        let autoscale = record["metadata"]["annotations"][AUTOSCALE].as_str().map(str::to_string);
        Ok(Found {
            autoscale,
            name: deployment.name.clone(),
            selector: deployment.selector(),
            deployment,
            manifest,
            plan,
        })
    }
}

/// One process.
#[derive(Clone, Debug, Serialize)]
struct Instance {
    name: String,
    node: Option<String>,
    /// `ready`, or what it is instead.
    state: String,
    restarts: u64,
    /// The part of a core that it uses; none if it does not answer.
    load: Option<f64>,
    /// Bytes that wait for the slowest of its peers.
    queued_bytes: u64,
    /// Peers without a connection.
    missing: Vec<String>,
}

/// All kinds of processes, in the order of the program, each with its instances.
struct Status {
    name: String,
    namespace: String,
    kinds: Vec<(String, Vec<Instance>)>,
    /// Whether the number of machines follows the load, and where that stands.
    autoscale: Option<String>,
}

/// Asks twice, and shows what has happened between.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let kubectl = Kubectl::find(&args.cluster, &[["list", "pods"], ["create", "pods/exec"]])?;
    let found = Found::new(&args.program, &kubectl)?;
    if kubectl.list("statefulsets", &found.selector)?.is_empty() {
        let name = &found.name;
        return Err(Problem::could_not_run(format!("{name} has ended; its data is kept")).help(format!(
            "`suki-opt deploy FILE` goes on with it, `suki-opt undeploy {name} --delete-data` deletes it"
        )));
    }
    let live = ui.live();
    live.say("asking all processes");
    let instances = instances(&kubectl, &found)?;
    drop(live);
    let kinds = found.manifest.processes.iter().map(|kind| {
        let of = |one: &&Instance| one.name.split('/').next() == Some(&kind.name);
        (kind.name.clone(), instances.iter().filter(of).cloned().collect())
    });
    let autoscale = found.autoscale.as_deref().map(scaled);
    ui.show(&Status { autoscale, name: found.name, namespace: kubectl.namespace.clone(), kinds: kinds.collect() })
}

/// All processes of a deployment, looked at twice.
fn instances(kubectl: &Kubectl, found: &Found) -> Result<Vec<Instance>, Problem> {
    let pods = kubectl.list("pods", &found.selector)?;
    let names: Vec<String> = found.manifest.instances().map(|it| it.name()).collect();
    let pod = |name: &String| format!("{}-0", found.deployment.set_name(name));
    let before = counters(kubectl, names.iter().map(pod));
    std::thread::sleep(PERIOD);
    let after = counters(kubectl, names.iter().map(pod));
    let instances = names.iter().zip(before.iter().zip(&after)).map(|(name, counted)| {
        let pod = pods.iter().find(|one| one["metadata"]["name"] == pod(name).as_str());
        instance(name, pod.unwrap_or(&Value::Null), counted)
    });
    Ok(instances.collect())
}

/// What the busiest process uses of what it may: of a core, or of the part that the program wishes for. None: nobody answers.
pub fn load(kubectl: &Kubectl, found: &Found) -> Result<Option<f64>, Problem> {
    let may = |name: &str| {
        let kind = found.manifest.processes.iter().find(|kind| name.split('/').next() == Some(&kind.name));
        kind.and_then(|kind| kind.wishes.cpu_milli).map_or(1.0, |milli| (f64::from(milli) / 1_000.0).min(1.0))
    };
    let instances = instances(kubectl, found)?;
    Ok(instances.iter().filter_map(|one| Some(one.load? / may(&one.name))).reduce(f64::max))
}

/// What processes count, and when that was; none of those that do not answer.
type Counted = Option<(Instant, Value)>;

/// What the annotation of `deploy --autoscale` says, and whether it still looks at the load.
fn scaled(mark: &str) -> String {
    let (at, words) = mark.split_once(' ').unwrap_or_default();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let silent = now.saturating_sub(Duration::from_secs(at.parse().unwrap_or(0)));
    match silent > SILENT_MAX {
        true => format!("nobody looks at the load any more: `deploy --autoscale` has ended. Last seen: {words}"),
        false => words.to_string(),
    }
}

fn counters(kubectl: &Kubectl, pods: impl Iterator<Item = String>) -> Vec<Counted> {
    let one = |pod: &String| -> Counted {
        let text = kubectl.run(&["exec", pod, "-c", "main", "--", "suki-opt", "pod", "counters"]).ok()?;
        Some((Instant::now(), serde_json::from_str(&text).ok()?))
    };
    let pods: Vec<String> = pods.collect();
    let some = |some: &[String]| -> Vec<Counted> {
        std::thread::scope(|scope| {
            let all: Vec<_> = some.iter().map(|pod| scope.spawn(|| one(pod))).collect();
            all.into_iter().map(|one| one.join().expect("it does not panic")).collect()
        })
    };
    pods.chunks(AT_ONCE).flat_map(some).collect()
}

fn instance(name: &str, pod: &Value, (before, after): (&Counted, &Counted)) -> Instance {
    let load = before.as_ref().zip(after.as_ref()).map(|((from, before), (to, after))| {
        let used = after["cpu_ns"].as_f64().unwrap_or(0.0) - before["cpu_ns"].as_f64().unwrap_or(0.0);
        (used / (*to - *from).as_nanos() as f64).max(0.0)
    });
    let counted = after.as_ref().map_or(&Value::Null, |(_, counted)| counted);
    let peers = || counted["peers"].as_array().into_iter().flatten();
    let missing = peers().filter(|peer| peer["state"] != "here").filter_map(|peer| peer["name"].as_str());
    let status = &pod["status"];
    let container = &status["containerStatuses"][0];
    let waits = container["state"]["waiting"]["reason"].as_str().or(status["phase"].as_str());
    Instance {
        name: name.into(),
        node: pod["spec"]["nodeName"].as_str().map(str::to_string),
        state: match is_ready(pod) {
            // Its state is being taken over, or that was interrupted.
            _ if is_paused(pod) => "paused".into(),
            true => "ready".into(),
            false => waits.unwrap_or("no pod").to_string(),
        },
        restarts: container["restartCount"].as_u64().unwrap_or(0),
        load,
        queued_bytes: peers().filter_map(|peer| peer["queued_bytes"].as_u64()).max().unwrap_or(0),
        missing: missing.map(str::to_string).collect(),
    }
}

impl Render for Status {
    fn page(&self, paint: Paint) -> String {
        let mut page = format!("{}\n", paint.bold(&format!("{} in the namespace {}", self.name, self.namespace)));
        if let Some(words) = &self.autoscale {
            page.push_str(&format!("autoscale: {words}\n"));
        }
        let mut all = table();
        all.set_header(["location", "ready", "nodes", "restarts", "load", "waiting", "missing peers"]);
        for (name, instances) in &self.kinds {
            let ready = instances.iter().filter(|one| one.state == "ready").count();
            let nodes: BTreeSet<_> = instances.iter().filter_map(|one| one.node.as_ref()).collect();
            let load = instances.iter().filter_map(|one| one.load).reduce(f64::max);
            let waiting = instances.iter().map(|one| one.queued_bytes).max().unwrap_or(0);
            let missing: BTreeSet<&str> = instances.iter().flat_map(|one| &one.missing).map(String::as_str).collect();
            all.add_row([
                name.clone(),
                format!("{ready}/{}", instances.len()),
                nodes.len().to_string(),
                instances.iter().map(|one| one.restarts).sum::<u64>().to_string(),
                load.map_or("-".into(), percent),
                bytes(waiting as f64),
                missing.into_iter().collect::<Vec<_>>().join(", "),
            ]);
        }
        flush_left(&mut all);
        right(&mut all, &[1, 2, 3, 4, 5]);
        section(&mut page, &all, |_, text| text.to_string());
        let others = || self.kinds.iter().flat_map(|(_, all)| all).filter(|one| one.state != "ready");
        if others().next().is_some() {
            page.push('\n');
        }
        for one in others() {
            page.push_str(&format!("  {}\n", paint.bad(&format!("{}: {}", one.name, one.state))));
        }
        page
    }

    fn lines(&self) -> String {
        let line = |one: &Instance| {
            let load = one.load.map_or("-".into(), percent);
            format!("{} {} {load} {} B\n", one.name, one.state, one.queued_bytes)
        };
        self.kinds.iter().flat_map(|(_, all)| all).map(line).collect()
    }

    fn json(&self) -> String {
        let all: Vec<&Instance> = self.kinds.iter().flat_map(|(_, all)| all).collect();
        let object = json!({
            "reason": "status", "name": self.name, "namespace": self.namespace, "processes": all,
            "autoscale": self.autoscale,
        });
        format!("{object}\n")
    }
}
