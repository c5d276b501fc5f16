//! Deploys a suki-opt plan to Kubernetes, and writes Terraform configurations for its nodes.
//!
//! A [`Rollout`] takes a manifest and a directory of executables, whichever back end built them, and brings a cluster to that
//! version. It talks to the cluster only through the user's `kubectl`, and needs no container engine. [`Deployed`] inspects and
//! removes what is running, [`Members`] replaces and adds members, and [`backup`] copies the state. [`hosts`] lists and backs up members
//! on plain hosts. A [`Base`] describes a version for Kustomize instead, and runs its rollout inside the cluster.
//!
//! **Scope**: rollouts with state migration, jobs, changes of members, backups, images, volumes, autoscaling decisions, certificates and Terraform.
//! **Out of scope**: the Kubernetes objects themselves (`suki_codegen::deploy`); planning and compiling; terminal output and
//! advice. Failures are returned as an [`Error`], and progress goes to the callback of a [`suki_supervisor::Context`].

mod absence;
pub mod addons;
pub mod archive;
pub mod autoscale;
pub mod backup;
mod base;
pub mod capacity;
pub mod certificates;
pub mod claims;
mod deployed;
mod error;
mod flags;
pub mod hosts;
pub mod image;
mod inspect;
mod job;
mod kubectl;
mod lease;
mod loader;
mod members;
mod nodes;
mod objects;
mod old_data;
mod ownership;
mod patches;
mod prerequisites;
mod quantity;
mod record;
mod rollout;
mod secrets;
mod state;
pub mod terraform;
mod volumes;
mod wait;

pub use base::Base;
pub use deployed::{Deployed, ProcessStatus};
pub use error::{Error, Result};
pub use flags::stored_flags;
pub use job::JobState;
pub use kubectl::Kubectl;
pub use lease::{Lease, LeaseError};
pub use loader::ImageLoader;
pub use members::Members;
pub use nodes::{Nodes, restrict_to_cluster};
pub use patches::Patches;
pub use quantity::{MIB, bytes};
pub use rollout::{Rollout, RolloutOptions, Strategy};
pub use state::ServiceState;

/// The maximum length of a label, of a host name segment, and of an image name segment.
pub const LABEL_MAX: usize = 63;
/// The kinds of all objects of a deployment, except its volumes, secrets and ConfigMap.
const KINDS: &str = "statefulsets,deployments,services,poddisruptionbudgets,networkpolicies";

/// Returns the name of a Kubernetes object.
fn name_of(object: &serde_json::Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

/// Returns the name of the pod that runs a process.
fn pod_name(deployment: &suki_codegen::deploy::Deployment, process: &str) -> String {
    format!("{}-0", deployment.set_name(process))
}

/// Returns the time since 1970.
fn unix_time() -> std::time::Duration {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default()
}
