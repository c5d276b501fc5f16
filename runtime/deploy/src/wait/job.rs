//! Waits for the end of a finite program.

use super::{Health, Problems, Restarts, Watch, retried};
use crate::job::{JobState, Jobs};
use crate::objects::{is_started, is_terminating};
use crate::{Error, Result, name_of};
use std::time::{Duration, Instant};
use suki_supervisor::Progress;

/// The time between two queries. A job may run for hours.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

impl Watch<'_> {
    /// Waits until the job `name` has finished, and returns its summary. The timeout applies only while a process does not run.
    pub(crate) fn wait_for_job(&self, name: &str, processes: usize) -> Result<Vec<String>> {
        let (_step, mut problems) = (self.context.working("waiting for pods"), Problems::new());
        let unfinished = |error: Error| Error::JobUnfinished { name: name.into(), error: error.into() };
        loop {
            self.context.stop.check().map_err(|error| unfinished(error.into()))?;
            let all = retried(|| Jobs::read(self.kubectl, &self.selector)).map_err(unfinished)?;
            match all.state(processes) {
                JobState::Finished(summary) => return Ok(summary),
                JobState::Failed(cause) => return Err(Error::JobFailed { name: name.into(), cause }),
                JobState::Running => self.check_pods(&all, &mut problems).map_err(unfinished)?,
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Reports the pods that do not run, and fails if one never will.
    fn check_pods(&self, all: &Jobs, problems: &mut Problems) -> Result<()> {
        let mut pending = Vec::new();
        for job in &all.jobs {
            let pod = all.pod(name_of(job));
            let health = match pod {
                None => Health::Missing,
                Some(pod) if is_terminating(pod) => self.terminating(pod, problems),
                Some(pod) if pod["status"]["phase"] == "Failed" => Health::Pending("its pod has stopped".into()),
                Some(pod) if is_started(pod) || pod["status"]["phase"] == "Succeeded" => Health::Ready,
                Some(pod) => self.health(pod, Restarts::Allowed),
            };
            pending.extend(self.judge(name_of(job), pod.unwrap_or(job), health, problems)?);
        }
        let first = pending.first().map(|first| format!("; {first}")).unwrap_or_default();
        let (running, processes) = (all.jobs.len() - pending.len(), all.jobs.len());
        self.context.report(Progress::Working(&format!("{running} of {processes} processes are running{first}")));
        if pending.is_empty() {
            problems.began = Instant::now();
            return Ok(());
        }
        self.check_deadline(problems, pending)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn deleting_a_node_is_advised_only_if_it_is_known_to_be_unready() {
        let is_named = |ready: Option<&str>| {
            let node =
                ready.map(|status| json!({ "status": { "conditions": [{ "type": "Ready", "status": status }] } }));
            let kubectl = crate::Kubectl { context: Some("test".into()), namespace: "shop".into() };
            let why = super::super::terminating(&kubectl, &json!({ "spec": { "nodeName": "worker-2" } }), |_| node);
            why.ends_with("`kubectl delete node worker-2 --context test --namespace shop`")
        };
        assert_eq!([Some("True"), Some("Unknown"), None].map(is_named), [false, true, false]);
    }
}
