//! The arguments that name a service: a data directory, or a deployment on Kubernetes.

use super::advice;
use super::cluster::ClusterArgs;
use crate::problem::Problem;
use std::path::PathBuf;
use suki_deploy::Kubectl;
use suki_deploy::hosts::Host;
use suki_supervisor::CommandLine;

/// A service on this host or on Kubernetes.
#[derive(Debug, clap::Args)]
#[group(id = "service_target")]
pub struct Target {
    /// The data directory, as passed to `run --data`; with --deployed, the name of the deployment or the deployed file
    #[arg(value_name = "DIR|NAME")]
    pub service: PathBuf,

    /// The service runs on Kubernetes, as in `--deployed NAME`
    #[arg(long)]
    pub deployed: bool,

    /// The cluster of the deployment.
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl Target {
    /// Connects to the cluster of a deployment, and checks the `permissions`. Returns `None` for a data directory.
    pub fn connect(&self, permissions: &[[&str; 2]]) -> Result<Option<Kubectl>, Problem> {
        if self.deployed {
            return Ok(Some(
                self.cluster.connect(&[&[["list", "pods"], ["create", "pods/exec"]], permissions].concat())?,
            ));
        }
        if self.cluster.context.is_some() || self.cluster.namespace.is_some() {
            let flag = CommandLine::new("--deployed").arg(&self.service);
            return Err(Problem::could_not_run("--context and --namespace require --deployed")
                .help(format!("write `{flag}` for a service on Kubernetes")));
        }
        advice::record_paths(Some(&self.service), None);
        Ok(None)
    }

    /// Returns the name of the deployment.
    pub fn name(&self) -> String {
        self.service.to_string_lossy().into()
    }
}

/// The plain hosts of a service.
#[derive(Debug, clap::Args)]
pub struct Hosts {
    /// DIR is on these hosts, which `ssh` reaches and which have `suki-opt`; separate them with commas
    #[arg(long, value_name = "HOST", value_delimiter = ',', conflicts_with = "deployed")]
    host: Vec<String>,
}

impl Hosts {
    /// Returns the data directory of `target` on each host.
    pub fn of<'a>(&'a self, target: &'a Target) -> Vec<Host<'a>> {
        advice::record(|subject| subject.hosts.clone_from(&self.host));
        self.host.iter().map(|name| Host { name, data: &target.service }).collect()
    }
}
