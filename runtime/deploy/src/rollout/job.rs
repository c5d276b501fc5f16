//! Runs a finite program, and protects the deployments that use a shared volume.
//!
//! A migration runs the old executables on the deploying host, which lacks that volume. They would publish their files there, so the
//! state of such a deployment is never migrated.

use super::Rollout;
use crate::image::Image;
use crate::job::{JobState, Jobs};
use crate::record::{Record, SharedVolume};
use crate::{Error, Result};
use suki_codegen::deploy::Deployment;

impl Rollout<'_> {
    /// Runs a finite program from its beginning, unless the same one is still running. Waits for its end, and returns its summary.
    ///
    /// `appended` is a file to which the program appends, if there is one.
    ///
    /// # Errors
    /// Returns [`Error::JobAppends`] if an earlier run has ended, and may have written to that file. Returns [`Error::JobFailed`]
    /// with the cause, or [`Error::JobUnfinished`] if only the wait has ended.
    pub fn run_job(&mut self, image: &Image, appended: Option<&str>) -> Result<Vec<String>> {
        self.deployment.image.clone_from(&image.name);
        self.deployment.job = Some(self.id.clone());
        let (name, selector, old) = (self.deployment.name.clone(), self.deployment.selector(), self.record()?);
        self.check_kind(old.as_ref())?;
        self.watch.begin()?;
        let present = Jobs::read(self.kubectl, &selector)?;
        let running = old.filter(|old| present.state(old.manifest.names().len()) == JobState::Running);
        if running.as_ref().is_some_and(|old| old.shared_volume() != SharedVolume::of(&self.deployment)) {
            return Err(Error::JobRunning(name));
        }
        if let Some(file) = appended.filter(|_| running.is_none() && !present.jobs.is_empty()) {
            return Err(Error::JobAppends { name, file: file.into() });
        }
        // The pods of a running job may still be waiting for the image.
        self.deliver(image)?;
        self.options.context.stop.check()?;
        if running.is_some() {
            self.note(&format!("{name} is already running, and keeps its settings; waiting for its end"));
        } else {
            if !present.jobs.is_empty() {
                self.note(&format!("running {name} again from the beginning"));
            }
            Jobs::delete(self.kubectl, &selector)?;
            let target = self.target(&[]);
            self.store(&target.record, None)?;
            self.provide_secrets()?;
            self.kubectl.apply(&target.objects)?;
        }
        self.watch.wait_for_job(&name, self.new.names().len())
    }

    /// Refuses to turn a service into a job, which would delete its state, or a job into a service.
    pub(super) fn check_kind(&self, old: Option<&Record>) -> Result<()> {
        let was_job = old.map(|old| old.shared_volume().is_some_and(|volume| volume.is_job));
        let conflict = match (was_job, &self.deployment.job) {
            (Some(false), Some(_)) => "belongs to a service, and this program is a job",
            (Some(true), None) => "belongs to a job, and this program is a service",
            _ => return Ok(()),
        };
        let (name, namespace) = (self.deployment.name.clone(), self.kubectl.namespace.clone());
        Err(Error::NameTaken { name, namespace, conflict: conflict.into() })
    }

    /// Refuses to give a service with a shared volume other executables or other files.
    pub(super) fn check_shared_volume(&self, old: Option<&Record>) -> Result<()> {
        let Deployment { name, volume, image, .. } = &self.deployment;
        // The tag is the hash of the contents.
        let tag = |image: &str| image.rsplit(':').next().map(String::from);
        match old.and_then(Record::shared_volume) {
            Some(old) if Some(&old.claim) != volume.as_ref() || tag(&old.image) != tag(image) => {
                Err(Error::UsesFiles { action: "upgrade", name: name.clone(), claim: old.claim })
            }
            _ => Ok(()),
        }
    }
}
