//! `suki-opt undeploy`: removes a deployment from Kubernetes.

use super::deploy::cluster::{self, ClusterArgs};
use crate::problem::Problem;
use crate::ui::Ui;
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

    /// Also delete the state of all processes; this cannot be undone
    #[arg(long)]
    delete_data: bool,
}

/// Removes the deployment, and reports what happened to its data.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let kubectl = args.cluster.connect(&[["delete", "statefulsets.apps"]])?;
    let deployed = cluster::find(&kubectl, &args.program)?;
    // Without signal handlers, Ctrl-C ends this command at once, and the Lease expires.
    let _lease = cluster::lock(&kubectl, &deployed.deployment, "undeploy", &StopSignal::default(), ui)?;
    let live = ui.live();
    live.say("waiting for all processes to stop");
    let volumes = super::read::counted(deployed.remove(args.delete_data)?, "volume");
    drop(live);
    let name = &deployed.deployment.name;
    ui.say(&match args.delete_data {
        _ if deployed.is_job() => format!("removed the job {name}; its files remain in the shared volume"),
        true => format!("removed {name}, and deleted its data in {volumes}"),
        false => format!("removed {name}; its data is retained in {volumes} for the next `deploy`"),
    });
    Ok(())
}
