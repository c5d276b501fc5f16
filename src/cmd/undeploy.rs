//! `suki-opt undeploy`: ends what `deploy` has started.

use super::deploy::KINDS;
use super::deploy::kubectl::{ClusterArgs, Kubectl};
use super::status;
use crate::problem::Problem;
use crate::ui::Ui;

/// Remove a deployment from Kubernetes; its data is retained unless --delete-data is given
#[derive(Debug, clap::Args)]
#[group(id = "undeploy")]
pub struct Args {
    /// The deployed file, or the name of the deployment
    #[arg(value_name = "FILE|NAME")]
    program: String,

    /// Where it is.
    #[command(flatten)]
    cluster: ClusterArgs,

    /// Also delete the state of all processes; this cannot be undone
    #[arg(long)]
    delete_data: bool,
}

/// Does it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let kubectl = Kubectl::find(&args.cluster, &[["delete", "statefulsets.apps"]])?;
    let found = status::Found::new(&args.program, &kubectl)?;
    let live = ui.live();
    live.say("waiting until all processes have stopped");
    // The record of what runs stays with the data: the next version has to take it over.
    kubectl.run(&["delete", KINDS, "-l", &found.selector, "--ignore-not-found"])?;
    kubectl.run(&["wait", "pod", "-l", &found.selector, "--for=delete", "--timeout=600s"])?;
    let volumes = kubectl.list("persistentvolumeclaims", &found.selector)?.len();
    if args.delete_data {
        kubectl.run(&[
            "delete",
            "persistentvolumeclaims,configmaps,secrets",
            "-l",
            &found.selector,
            "--ignore-not-found",
        ])?;
    }
    drop(live);
    let (name, volumes) = (&found.name, super::read::counted(volumes, "volume"));
    ui.say(&match args.delete_data {
        true => format!("{name} has ended, and its data in {volumes} is deleted"),
        false => format!("{name} has ended; its data stays in {volumes}, and `deploy` goes on with it"),
    });
    Ok(())
}
