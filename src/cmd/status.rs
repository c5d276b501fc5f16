//! `suki-opt status`: the health and the load of a deployed program.

use crate::problem::Problem;
use crate::service::cluster::{self, ClusterArgs};
use crate::text::indented;
use crate::ui::number::{bytes, percent};
use crate::ui::table::{section, table};
use crate::ui::{Paint, Render, Ui, json};
use serde_json::json;
use std::collections::BTreeSet;
use std::time::Duration;
use suki_deploy::{Error, JobState, ProcessStatus};

/// The age at which the autoscaler's status counts as stale. It samples more often, but a rollout can take long.
const STALE_AFTER: Duration = Duration::from_secs(600);

/// Show the processes of a Kubernetes deployment: CPU load, backlog and disconnected peers
#[derive(Debug, clap::Args)]
#[group(id = "status")]
pub struct Args {
    /// The deployed file, or the name of the deployment
    #[arg(value_name = "FILE|NAME")]
    program: String,

    /// The cluster.
    #[command(flatten)]
    cluster: ClusterArgs,
}

struct Status {
    name: String,
    namespace: String,
    /// All processes, grouped by kind.
    processes: Vec<ProcessStatus>,
    /// The status of the autoscaler, if there is one.
    autoscale: Option<String>,
    /// The effect of a rollout that is in progress or was interrupted.
    rollout: Option<&'static str>,
    /// The state of a finite program.
    job: Option<JobState>,
}

/// Samples the processes, and prints their status. Fails if a job has.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let kubectl = args.cluster.connect(&[["list", "pods"], ["create", "pods/exec"]])?;
    let deployed = cluster::find(&kubectl, &args.program)?;
    let live = ui.live();
    live.say("querying all processes");
    let (job, processes) = (deployed.job_state()?, deployed.status()?);
    drop(live);
    let autoscale = deployed.autoscale.map(|(age, status)| match age > STALE_AFTER {
        true => format!("inactive, because `deploy --autoscale` is no longer running. Last status: {status}"),
        false => status,
    });
    let (name, rollout) = (deployed.deployment.name, deployed.unfinished);
    let status = Status { name, namespace: kubectl.namespace, processes, autoscale, rollout, job };
    ui.show(&status)?;
    let Some(JobState::Failed(cause)) = status.job else { return Ok(()) };
    Err(Error::JobFailed { name: status.name, cause }.into())
}

impl Render for Status {
    fn page(&self, paint: Paint) -> String {
        let mut page = format!("{}\n", paint.bold(&format!("{} in namespace {}", self.name, self.namespace)));
        match &self.job {
            Some(JobState::Finished(summary)) => return page + "the job has finished\n" + &indented(summary),
            Some(JobState::Failed(_)) => return page,
            Some(JobState::Running) => page.push_str("the job is running\n"),
            None => {}
        }
        if let Some(words) = &self.autoscale {
            page.push_str(&format!("autoscale: {words}\n"));
        }
        if let Some(effect) = self.rollout {
            page.push_str(&format!("{}\n", paint.bad(&format!("a rollout is unfinished: {effect}"))));
            page.push_str("unless `deploy` is still running, run it again with either version\n");
        }
        let mut all = table(&["location", "ready", "nodes", "restarts", "load", "queued", "missing peers"], 1..=5);
        for instances in self.processes.chunk_by(|one, other| one.kind() == other.kind()) {
            let ready = instances.iter().filter(|one| one.state == "ready").count();
            let nodes: BTreeSet<_> = instances.iter().filter_map(|one| one.node.as_ref()).collect();
            let load = instances.iter().filter_map(|one| one.load).reduce(f64::max);
            let waiting = instances.iter().map(|one| one.queued_bytes).max().unwrap_or(0);
            let missing: BTreeSet<&str> = instances.iter().flat_map(|one| &one.missing).map(String::as_str).collect();
            all.add_row([
                instances[0].kind().to_string(),
                format!("{ready}/{}", instances.len()),
                nodes.len().to_string(),
                instances.iter().map(|one| one.restarts).sum::<u64>().to_string(),
                load.map_or("-".into(), percent),
                bytes(waiting as f64),
                missing.into_iter().collect::<Vec<_>>().join(", "),
            ]);
        }
        section(&mut page, all, |_, text| text.to_string());
        let others = || self.processes.iter().filter(|one| one.state != "ready");
        if others().next().is_some() {
            page.push('\n');
        }
        for one in others() {
            page.push_str(&format!("  {}\n", paint.bad(&format!("{}: {}", one.name, one.state))));
        }
        page
    }

    fn lines(&self) -> String {
        let line = |one: &ProcessStatus| {
            let load = one.load.map_or("-".into(), percent);
            format!("{} {} {load} {} B\n", one.name, one.state, one.queued_bytes)
        };
        self.processes.iter().map(line).collect()
    }

    fn json(&self) -> String {
        json::object(&json!({
            "reason": "status", "name": self.name, "namespace": self.namespace, "processes": self.processes,
            "autoscale": self.autoscale, "rollout": self.rollout, "job": self.job,
        }))
    }
}
