//! Runs one process of a finite program whose other processes are on other hosts.
//!
//! A process that has done its work must keep running, because a peer that restarts needs its unacknowledged messages. The
//! supervisors therefore vote in a shared directory. Each writes `PROCESS.finished` once the end of its work is on disk, and succeeds
//! when all have. Votes are never withdrawn, so a supervisor that restarts after the others have ended reaches the same result.

use super::unattended::{KILLS_MAX, Work, total, without_routine_events};
use crate::restart::was_killed;
use crate::{ChildProcess, Error, IoContext, Result, StopSignal, admin, warnings};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use suki_runtime_base::counters::Progress;
use suki_runtime_base::disk;
use suki_runtime_base::file_lock::FileLock;

/// The time between two looks at the process and at the votes, which may be on a network file system.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The time that a process gets to stop. Its log makes a final snapshot unnecessary.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// The file in the shared directory with the cause of a failure.
const FAILED: &str = "failed";
/// The extensions of the files of a process in the shared directory.
const FINISHED: &str = "finished";
const STDOUT: &str = "stdout";
const WARNINGS: &str = "warnings";
/// The file in the data directory with the log of the last start.
const LOG: &str = "job.stderr";

/// The supervisor of one durable process of a job.
pub struct JobProcess<'a> {
    /// The name of the process.
    pub name: &'a str,
    /// The names of all processes, including this one.
    pub processes: &'a [String],
    /// The executable and its arguments.
    pub command: &'a [String],
    /// Its data directory.
    pub data: &'a Path,
    /// The directory that all supervisors of this run share, and no other run uses.
    pub shared: &'a Path,
    /// Returns the response of the process's admin endpoint for a path.
    pub get: &'a dyn Fn(&str) -> io::Result<String>,
    /// Receives each line of its log.
    pub on_log: &'a dyn Fn(&str),
    /// Interrupts the supervisor.
    pub stop: &'a StopSignal,
}

impl JobProcess<'_> {
    /// Runs the process until all processes have written their results. Returns a summary of their work and their warnings.
    ///
    /// # Errors
    /// After [`Error::Interrupted`], another call continues the job. Any other error ends it for all processes.
    pub fn run(&self) -> Result<String> {
        let work = self.supervise().inspect_err(|error| self.report_failure(error))?;
        let published = self.processes.iter().flat_map(|process| self.warnings(process));
        let wrong = published.filter(|(event, _)| warnings::WRONG_RESULTS.contains(&event.as_str()));
        work.check("the job".into(), wrong.map(|(_, warning)| warning).collect())?;
        let printed = self.processes.iter().filter_map(|process| self.printed(process));
        let mut lines = vec![work.to_string()];
        lines.extend(printed.map(|path| format!("standard output is in {}", path.display())));
        lines.extend(self.processes.iter().flat_map(|process| self.warnings(process).into_values()));
        Ok(lines.join("\n"))
    }

    fn supervise(&self) -> Result<Work> {
        self.create_output().context("write to", self.shared)?;
        let _lock = self.lock()?;
        loop {
            if let Some(work) = self.outcome()? {
                return Ok(work);
            }
            self.stop.check()?;
            // A lack of memory may kill the supervisor too, so each start counts as a kill until it proves otherwise.
            let kills = disk::read_to_string(&self.kills_file()).ok().and_then(|text| text.parse().ok()).unwrap_or(0);
            if kills > KILLS_MAX {
                return Err(Error::KilledRepeatedly { process: self.name.into(), kills });
            }
            self.set_kills(kills + 1)?;
            self.publish_warnings(true)?;
            let mut child = self.spawn()?;
            self.watch(&mut child)?;
        }
    }

    /// Waits until an earlier supervisor of this process has ended. It may outlive a pod that was deleted by force.
    fn lock(&self) -> Result<FileLock> {
        let path = self.data.join(suki_runtime_base::data_directory::JOB_LOCK);
        loop {
            if let Some(lock) = FileLock::where_supported(File::create(&path).context("create", &path)?) {
                return Ok(lock);
            }
            self.stop.check()?;
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Creates the shared directory, and in it the file for the standard output of the process.
    fn create_output(&self) -> io::Result<()> {
        let path = self.file(self.name, STDOUT);
        disk::create_dir_all(self.shared)?;
        disk::File::new(&path, disk::Access::UpdateOrCreate)?;
        disk::sync_path(&path)
    }

    fn spawn(&self) -> Result<ChildProcess> {
        // Rows are not printed again once their turn is logged, so they must be on disk by then.
        let (path, synced) = (self.file(self.name, STDOUT), rustix::fs::OFlags::DSYNC.bits() as i32);
        let output = File::options().append(true).custom_flags(synced).open(&path);
        let mut command = Command::new(&self.command[0]);
        command.args(&self.command[1..]).stdout(output.context("open", &path)?);
        ChildProcess::spawn(self.name.into(), command, self.data.join(LOG)).context("start", self.name)
    }

    /// Votes for the process when it has finished. Returns when it was killed, or has stopped because of a signal or the last vote.
    fn watch(&self, child: &mut ChildProcess) -> Result<()> {
        let mut log = BufReader::new(File::open(&child.log).context("read", &child.log)?);
        let (vote, mut last) = (self.file(self.name, FINISHED), None);
        loop {
            let status = child.exit_status();
            (&mut log).lines().map_while(Result::ok).for_each(|line| (self.on_log)(&line));
            if self.outcome()?.is_some() || self.stop.received().is_some() {
                child.stop(STOP_TIMEOUT);
                return self.set_kills(0);
            }
            match status {
                // It exits with 0 only after a stop signal.
                Some(status) if was_killed(status) || status.success() => return Ok(()),
                Some(_) => return child.check_running().map_err(without_routine_events),
                None => {}
            }
            if let Some(progress) = (self.get)("/counters").ok().and_then(|body| admin::parse_progress(&body)) {
                if last.replace(progress).is_some_and(|last| last != progress) {
                    self.set_kills(1)?;
                }
                if progress.is_finished && !disk::exists(&vote) && self.is_synced() {
                    self.publish_warnings(false)?;
                    self.publish(&vote, &serde_json::json!(progress).to_string()).context("write", &vote)?;
                }
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns the file with the standard output of a process, unless it is empty.
    fn printed(&self, process: &str) -> Option<PathBuf> {
        Some(self.file(process, STDOUT)).filter(|path| path.metadata().is_ok_and(|file| file.len() > 0))
    }

    /// Returns the first published warning of a process for each event.
    fn warnings(&self, process: &str) -> BTreeMap<String, String> {
        serde_json::from_slice(&disk::read(&self.file(process, WARNINGS)).unwrap_or_default()).unwrap_or_default()
    }

    /// Publishes the warnings in the log. The next start replaces the log, and its replay does not repeat them.
    fn publish_warnings(&self, is_starting: bool) -> Result<()> {
        let (path, mut all, mut logged) = (self.file(self.name, WARNINGS), self.warnings(self.name), Vec::new());
        warnings::read(&self.data.join(LOG), |_| false, &mut logged);
        for warning in logged.iter().filter(|warning| warning.is_shown()) {
            all.entry(warning.event.clone()).or_insert_with(|| format!("warning: {}", warning.describe()));
        }
        if is_starting && self.printed(self.name).is_some() {
            let why =
                "has restarted, so its standard output may repeat rows; write a file in the epoch to get each once";
            all.insert(STDOUT.into(), format!("warning: {} {why}", self.name));
        }
        if all.is_empty() {
            return Ok(());
        }
        self.publish(&path, &serde_json::json!(all).to_string()).context("write", &path)
    }

    /// Returns whether all turns so far are on disk. `/members` waits for that, and a process whose disk fails stops responding.
    fn is_synced(&self) -> bool {
        ["/members", "/live"].iter().all(|path| (self.get)(path).is_ok_and(|body| !body.is_empty()))
    }

    /// Returns the work of the job if all processes have finished. Otherwise fails if one has.
    fn outcome(&self) -> Result<Option<Work>> {
        let vote = |process: &String| serde_json::from_slice(&disk::read(&self.file(process, FINISHED)).ok()?).ok();
        if let Some(votes) = self.processes.iter().map(vote).collect::<Option<Vec<Progress>>>() {
            return Ok(Some(total(&votes)));
        }
        let Ok(text) = disk::read_to_string(&self.shared.join(FAILED)) else { return Ok(None) };
        let mut lines = text.lines().map(String::from);
        let cause = lines.next().unwrap_or_else(|| "another process has failed".into());
        Err(Error::JobFailed { cause, details: lines.collect() })
    }

    fn report_failure(&self, error: &Error) {
        if !matches!(error, Error::Interrupted(_) | Error::JobFailed { .. }) {
            let (path, text) =
                (self.shared.join(FAILED), [vec![error.to_string()], error.details()].concat().join("\n"));
            // A full volume may still take an empty file. The caller reports the cause in any case.
            let _ = self.publish(&path, &text).or_else(|_| disk::write(&path, ""));
        }
    }

    fn publish(&self, path: &Path, text: &str) -> io::Result<()> {
        disk::replace(path, &self.file(self.name, "part"), text.as_bytes())
    }

    fn file(&self, process: &str, extension: &str) -> PathBuf {
        self.shared.join(format!("{}.{extension}", process.replace('/', "-")))
    }

    fn kills_file(&self) -> PathBuf {
        self.data.join(suki_runtime_base::data_directory::JOB_KILLS)
    }

    fn set_kills(&self, kills: u32) -> Result<()> {
        disk::write(&self.kills_file(), kills.to_string()).context("write", self.kills_file())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_runtime_base::disk::simulated::scenario::{
        Outcome, Scenario, acknowledge, acknowledged, assert_syncs_are_needed, ensure,
    };

    /// Repeats only the steps that were not acknowledged, and checks the effects of all.
    fn vote() -> Outcome {
        let job = JobProcess {
            name: "a",
            processes: &["a".into()],
            command: &[],
            data: Path::new("data"),
            shared: Path::new("jobs/run"),
            get: &|_| Ok(String::new()),
            on_log: &|_| {},
            stop: &StopSignal::default(),
        };
        if acknowledged() < 1 {
            job.create_output()?;
            acknowledge(1);
        }
        if acknowledged() < 2 {
            job.publish(&job.file("a", FINISHED), &serde_json::json!(Progress::default()).to_string())?;
            acknowledge(2);
        }
        let found = (disk::exists(&job.file("a", STDOUT)), job.outcome()?.is_some());
        ensure(found == (true, true), found)
    }

    #[test]
    fn the_output_file_and_the_vote_survive_power_cuts() {
        let scenario = Scenario { prepare: || Ok(()), run: vote, recover: vote };
        scenario.assert_recovers();
        assert_syncs_are_needed(&[scenario], &[("group/job.rs", include_str!("job.rs"))]);
    }
}
