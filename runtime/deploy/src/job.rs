//! The state of a finite program, as its Jobs and their pods show it.

use crate::objects::is_terminating;
use crate::{Kubectl, Result, name_of};
use serde::Serialize;
use serde_json::Value;

/// The state of the last run of a finite program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "state", content = "lines", rename_all = "snake_case")]
pub enum JobState {
    /// Some process is starting or working.
    Running,
    /// All results are written. The lines summarize the work, unless all pods have been deleted.
    Finished(Vec<String>),
    /// The results are incomplete. The lines give the cause.
    Failed(Vec<String>),
}

/// The Jobs and pods of a deployment at one moment.
pub struct Jobs {
    pub jobs: Vec<Value>,
    pub pods: Vec<Value>,
    /// The number of volume claims. Each Job has one for its state, which is created before it.
    claims: usize,
}

impl Jobs {
    /// Reads the objects that match a label selector.
    pub fn read(kubectl: &Kubectl, selector: &str) -> Result<Self> {
        Ok(Jobs::of(&kubectl.list("jobs,pods,persistentvolumeclaims", selector)?))
    }

    fn of(objects: &[Value]) -> Self {
        let all = |kind: &str| Vec::from_iter(objects.iter().filter(|it| it["kind"] == kind).cloned());
        Jobs { jobs: all("Job"), pods: all("Pod"), claims: all("PersistentVolumeClaim").len() }
    }

    /// Deletes the Jobs that match a label selector, and then the volumes with their state.
    pub fn delete(kubectl: &Kubectl, selector: &str) -> Result<()> {
        let delete = |kind: &str| kubectl.delete_selected(kind, selector);
        ["jobs", "pods", "persistentvolumeclaims"].into_iter().try_for_each(delete)
    }

    /// Returns the newest pod of the Job with this name.
    pub fn pod(&self, job: &str) -> Option<&Value> {
        let own = self.pods.iter().filter(|pod| pod["metadata"]["ownerReferences"][0]["name"] == job);
        own.max_by_key(|pod| pod["metadata"]["creationTimestamp"].as_str())
    }

    /// Returns the state of a run that has this many `processes`.
    pub fn state(&self, processes: usize) -> JobState {
        let ended = |kind| self.jobs.iter().filter_map(move |job| Some((name_of(job), condition(job, kind)?)));
        let message =
            |job: &str| crate::objects::main_status(self.pod(job)?)["state"]["terminated"]["message"].as_str();
        // A process that has only seen the failure of another may not know the cause.
        let longest = |kind| ended(kind).filter_map(|(job, _)| message(job)).max_by_key(|text| text.len());
        let lines = |text: Option<&str>| text.unwrap_or_default().lines().map(String::from).collect();
        // A pod succeeds only after the votes of all processes.
        if ended("Complete").next().is_some() {
            JobState::Finished(lines(longest("Complete")))
        } else if let Some((_, failure)) = ended("Failed").next() {
            JobState::Failed(lines(longest("Failed").or(failure["message"].as_str())))
        } else if self.jobs.iter().filter(|job| !is_terminating(job)).count() < processes {
            JobState::Failed(vec!["some of its Jobs were deleted, or never created".into()])
        } else if self.claims < processes {
            JobState::Failed(vec![
                "the volume with the state of a process was deleted, so the run cannot continue".into(),
            ])
        } else {
            JobState::Running
        }
    }
}

/// Returns the condition of this `kind`, if it holds.
fn condition<'a>(job: &'a Value, kind: &str) -> Option<&'a Value> {
    job["status"]["conditions"].as_array()?.iter().find(|it| it["type"] == kind && it["status"] == "True")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_fails_without_the_volume_of_its_state() {
        let objects = ["Job", "Pod", "PersistentVolumeClaim"].map(|kind| serde_json::json!({ "kind": kind }));
        assert_eq!(Jobs::of(&objects).state(1), JobState::Running);
        assert!(matches!(Jobs::of(&objects[..2]).state(1), JobState::Failed(cause) if cause[0].contains("volume")));
    }
}
