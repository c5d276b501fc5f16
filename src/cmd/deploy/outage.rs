//! Announces whether an upgrade stops the service, and refuses that with `--no-stop`.

use super::Args;
use crate::problem::Problem;
use crate::ui::Ui;
use suki_codegen::Manifest;
use suki_codegen::deploy::Deployment;
use suki_deploy::{Kubectl, Strategy};

impl Args {
    /// Prints how a running service would be upgraded. A dry run reads the cluster only if `--context` names one.
    pub(super) fn announce(
        &self,
        cluster: Option<&Kubectl>,
        deployment: &Deployment,
        manifest: &Manifest,
        runtime: Option<&str>,
        ui: &Ui,
    ) -> Result<(), Problem> {
        if self.autoscale.is_some() {
            // Each change of size is a migration.
            return Ok(());
        }
        if cluster.is_none() && self.cluster.context.is_none() {
            let problem = Problem::could_not_run("cannot check --no-stop: this command does not read a cluster");
            return if self.no_stop { Err(problem.help("name the cluster with --context")) } else { Ok(()) };
        }
        let kubectl = cluster.cloned().map_or_else(|| self.cluster.connect(&[]), Ok);
        let changes = self.missing.changes();
        let name = &deployment.name;
        match kubectl.and_then(|kubectl| Strategy::predict(&kubectl, deployment, manifest, runtime, &changes)) {
            Ok(Some(Strategy::Stop(reason))) if self.no_stop => return Err(refusal(name, &reason)),
            Ok(Some(Strategy::Stop(reason))) => ui.warning(
                &format!("this upgrade stops {name} to migrate its state, because {reason}"),
                "requests wait or time out meanwhile; --no-stop refuses such an upgrade",
            ),
            Ok(Some(_)) => ui.say(&format!(
                "{name} keeps running: any changed pods are replaced in turn, unless the new code cannot run beside the old"
            )),
            Err(error) if self.no_stop || !self.dry_run => return Err(error.into()),
            // The manifests are still of use.
            Err(error) => ui.say(&format!("cannot predict whether {name} would stop: {error}")),
            Ok(None) => {}
        }
        Ok(())
    }
}

/// Reports that `--no-stop` has prevented a migration.
pub(super) fn refusal(name: &str, reason: &str) -> Problem {
    Problem::failed(format!("cannot upgrade {name} without stopping it, because {reason}"))
        .help("the previous version stays deployed; omit --no-stop when an outage is acceptable")
}
