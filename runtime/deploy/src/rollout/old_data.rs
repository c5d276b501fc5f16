//! The steps of a rollout that only a deployment of an earlier release needs.

use super::admission::Deferred;
use super::{Rollout, takes_part};
use crate::members::slots;
use crate::objects::find;
use crate::record::Record;
use crate::{Error, Result};
use serde_json::Value;
use suki_codegen::Manifest;
use suki_codegen::deploy::Deployment;

/// The annotation of the ConfigMap with which the first releases named the plan whose state they were committing.
const COMMITTING: &str = "suki-opt/exchange";

/// Refuses any `new` plan but the one whose commit was interrupted. Some volumes have its state, and others still that of the one before.
pub(super) fn check_unfinished_commit(configmap: &Value, new: &Manifest) -> Result<()> {
    match configmap["metadata"]["annotations"][COMMITTING].as_str().filter(|it| *it != new.hash) {
        Some(pending) => Err(Error::UnfinishedUpgrade { plan: new.hash.clone(), pending: pending.into() }),
        None => Ok(()),
    }
}

impl Rollout<'_> {
    /// Completes such a commit, if there is one.
    pub(super) fn finish_commit(&mut self) -> Result<()> {
        if self.configmap()?.is_some_and(|configmap| configmap["metadata"]["annotations"][COMMITTING].is_string()) {
            // The release that began this commit could not revert it. It is for the new plan, and all pods are paused.
            self.volumes().commit(&self.available(self.new))?;
            self.target(&[]).record.write(self.kubectl, None)?;
            self.kubectl.annotate(&self.deployment.name, COMMITTING, None)?;
        }
        Ok(())
    }

    /// Recreates the budgets of the `running` version if it has none. A base of release 0.1.5 contains them, so they may have been pruned.
    pub(super) fn restore_budgets(&self, running: &Record, deferred: &Deferred) -> Result<()> {
        if !deferred.present.iter().any(|object| object["kind"] == "PodDisruptionBudget") {
            let slots = slots(&running.members, &running.clusters(), takes_part);
            let mut budgets = Deployment { slots, ..self.deployment.clone() }.budgets(&running.manifest);
            let drafted = self.deployment.budgets(self.new);
            let is_deleted = |it: &Value| find(&drafted, it).is_some() && find(&deferred.wanted, it).is_none();
            budgets.retain(|budget| !is_deleted(budget));
            self.kubectl.apply(&budgets)?;
        }
        Ok(())
    }
}
