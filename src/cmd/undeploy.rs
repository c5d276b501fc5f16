//! `suki-opt undeploy`: removes a deployment from Kubernetes.

use crate::problem::Problem;
use crate::service::cluster::{self, ClusterArgs};
use crate::service::deletion::{confirm_deletion, describe};
use crate::text::counted;
use crate::ui::Ui;
use suki_codegen::deploy::Deployment;
use suki_deploy::{Deployed, Error, JobState};
use suki_supervisor::StopSignal;

/// Remove a deployment from Kubernetes; the data of a service is retained unless --delete-data is given
#[derive(Debug, clap::Args)]
#[group(id = "undeploy")]
pub struct Args {
    /// The deployed file, or the name of the deployment
    #[arg(value_name = "FILE|NAME")]
    program: String,

    /// The cluster.
    #[command(flatten)]
    cluster: ClusterArgs,

    /// Also delete the state of all processes, after a confirmation; this cannot be undone
    #[arg(long)]
    delete_data: bool,

    /// Delete the data, or the progress of a running job, without asking
    #[arg(long)]
    yes: bool,
}

/// Removes the deployment, and reports what happened to its data.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let kubectl = args.cluster.connect(&[["delete", "statefulsets.apps"]])?;
    let found = cluster::find(&kubectl, &args.program);
    let deployment = match &found {
        Ok(deployed) => deployed.deployment.clone(),
        Err(Error::NotDeployed { name, .. }) => Deployment::new(name, ""),
        Err(_) => return Ok(found.map(drop)?),
    };
    if found.is_err() && !Deployed::has_remains(&kubectl, &deployment)? {
        return Ok(found.map(drop)?);
    }
    let target = describe(&deployment.name, &kubectl);
    let job = found.as_ref().map_or(Ok(None), Deployed::job_state)?;
    let deleted = match job {
        // No later run continues a job that has finished or failed.
        Some(JobState::Running) => Some("the progress of the running job"),
        _ => args.delete_data.then_some("all data of"),
    };
    if let Some(what) = deleted.filter(|_| !args.yes) {
        confirm_deletion(&format!("{what} {target}"), ui)?;
    }
    // Without signal handlers, Ctrl-C ends this command at once, and the Lease expires.
    let _lease = cluster::lock(&kubectl, &deployment, "undeploy", &StopSignal::default(), ui)?;
    let live = ui.live();
    live.say("waiting for all processes to stop");
    let volumes = match &found {
        Ok(deployed) => deployed.remove(args.delete_data)?,
        Err(_) => Deployed::remove_remains(&kubectl, &deployment, args.delete_data)?,
    };
    drop(live);
    let volumes = counted(volumes, "volume");
    ui.say(&match args.delete_data {
        _ if found.as_ref().is_ok_and(Deployed::is_job) => {
            format!("removed the job {target}; its files remain in the shared volume")
        }
        true => format!("removed {target}, and deleted its data in {volumes}"),
        false if found.is_err() => {
            format!("removed {target}; its data is retained in {volumes}, but its ConfigMap is missing")
        }
        false => format!("removed {target}; its data is retained in {volumes} for the next `deploy`"),
    });
    Ok(())
}
