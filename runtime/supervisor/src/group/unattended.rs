//! Runs a program with epochs that has no clients: until its work is complete, or until a stop signal arrives.

use super::{GroupOptions, Members, ProcessGroup};
use crate::directory::process_directories;
use crate::restart::was_killed;
use crate::warnings::WRONG_RESULTS;
use crate::{Context, Error, FAST_POLL, Manifest, POLL_INTERVAL, Progress, Result, admin};
use std::fmt;
use std::time::{Duration, Instant};
use suki_physical::Ending;
use suki_runtime_base::{ExitReason, counters};

/// How often durable processes may be killed without any progress in between. More suggests a lack of memory.
pub(super) const KILLS_MAX: u32 = 8;

/// The work of a run, including that of earlier runs on the same data directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Work {
    /// Rows read from files.
    rows: u64,
    /// Epochs that the busiest process has completed.
    epochs: u64,
    /// Rounds that the busiest process has completed.
    rounds: u64,
    /// Elements that came too late for their window.
    late: u64,
    /// Whether all epochs have ended, and their results are written.
    is_finished: bool,
    /// Whether a jump in time has made most elements after it late.
    has_wrong_watermark: bool,
    /// Elements that cycles did not release within the limit of windows.
    abandoned: u64,
}

impl Work {
    /// Fails if the results of `program` are incomplete or wrong. `warnings` describe its [`WRONG_RESULTS`].
    pub(super) fn check(self, program: String, warnings: Vec<String>) -> Result<()> {
        match self {
            Work { has_wrong_watermark: true, .. } => Err(Error::WrongWatermark(program)),
            Work { abandoned: 1.., .. } => Err(Error::StillDeferred(program)),
            _ if warnings.is_empty() => Ok(()),
            _ => Err(Error::WrongResults { program, warnings }),
        }
    }
}

impl fmt::Display for Work {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counted = |count: u64, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
        write!(f, "{} read, {}", counted(self.rows, "row"), counted(self.epochs, "epoch"))?;
        let mut others =
            [(self.rounds, "round"), (self.late, "late element")].into_iter().filter(|(count, _)| *count > 0);
        others.try_for_each(|(count, noun)| write!(f, ", {}", counted(count, noun)))
    }
}

impl<'a> ProcessGroup<'a> {
    /// Starts the processes of a program, supervises them until its `ending`, and stops them. Reports the work that was done.
    ///
    /// # Errors
    /// Fails if a process does, unless it is durable and was killed from outside. Also fails if a stop signal arrives before all epochs
    /// have ended, or if the results are incomplete or wrong.
    pub(crate) fn run_unattended(
        manifest: &Manifest,
        options: GroupOptions,
        context: &'a Context,
        ending: Ending,
    ) -> Result<()> {
        context.dir.lock_data()?;
        let (began, data) = (Instant::now(), context.dir.data());
        if context.dir.is_durable() && process_directories(&data).is_ok_and(|all| !all.is_empty()) {
            let files = match ending {
                Ending::ByItself => "",
                Ending::OnSignal => " A file that it has read to the end is not read again, even if it has changed.",
            };
            let note =
                format!("continuing the run in {}.{files} To start again, choose another --data", data.display());
            context.report(Progress::Note(&note));
        }
        if ending == Ending::OnSignal {
            context.report(Progress::Note("running; the program has no end, so press Ctrl-C to stop"));
        }
        let (manifest, bin, members) = (manifest.clone(), context.dir.bin(), Members::default());
        let mut group =
            Self { context, manifest, bin, options, processes: Vec::new(), members, has_served: true, spawned: 0 };
        group.start_members()?;
        group.processes.iter_mut().for_each(|process| process.restarts.has_served = true);
        let mut work = Work::default();
        let outcome = group.supervise_work(ending, &mut work);
        let (program, elapsed) = (group.manifest.program.clone(), began.elapsed());
        let word = match outcome {
            Ok(()) => "finished",
            Err(Error::Interrupted(_)) if ending == Ending::OnSignal && work.is_finished => "stopped",
            Err(error @ Error::Interrupted(_)) => {
                let fate =
                    if context.dir.is_durable() { "follow when the command is repeated" } else { "are not written" };
                context.report(Progress::Note(&format!(
                    "{program} stopped after {elapsed:.2?}: {work}; the results of open epochs {fate}"
                )));
                return Err(error.after("stopping", group.stop()));
            }
            Err(error) => return Err(error),
        };
        let wrong = group.warnings().into_iter().filter(|warning| WRONG_RESULTS.contains(&warning.event.as_str()));
        group.stop()?;
        context.report(Progress::Note(&format!("{program} {word} after {elapsed:.2?}: {work}")));
        work.check(program, wrong.map(|warning| warning.describe()).collect())
    }

    /// Waits until all processes have finished, and keeps `work` up to date.
    fn supervise_work(&mut self, ending: Ending, work: &mut Work) -> Result<()> {
        let context = self.context;
        let _step = context.working("starting");
        let (mut each, mut kills) = (vec![counters::Progress::default(); self.processes.len()], 0);
        for interval in
            std::iter::successors(Some(FAST_POLL), |last| Some((*last + Duration::from_millis(1)).min(POLL_INTERVAL)))
        {
            std::thread::sleep(interval);
            self.forward_logs();
            context.stop.check()?;
            self.restart_killed(&mut kills)?;
            for (process, known) in self.processes.iter().zip(&mut each) {
                let reported = admin::epoch_progress(&process.admin);
                *known = reported.unwrap_or(counters::Progress { is_finished: false, ..*known });
            }
            let before = std::mem::replace(work, total(&each));
            if ending == Ending::ByItself && work.is_finished {
                break;
            }
            if *work != before {
                kills = 0;
                context.report(Progress::Working(&work.to_string()));
            }
        }
        Ok(())
    }

    /// Restarts the durable processes that were killed, and fails if any other has exited.
    ///
    /// A process that fails by itself would fail again on the same input, and an unattended run has no operator to fix it.
    fn restart_killed(&mut self, kills: &mut u32) -> Result<()> {
        let followed = Some(ExitReason::DomainLost(String::new()).code().into());
        let exited = self.processes.iter_mut().enumerate().filter_map(|(at, it)| Some((at, it.child.exit_status()?)));
        let mut exited: Vec<_> = exited.collect();
        // The others exit because they have lost the first.
        exited.sort_by_key(|(_, status)| status.code() == followed);
        *kills += u32::from(!exited.is_empty());
        for (at, status) in exited {
            let process = &mut self.processes[at];
            if !(process.has_disk && was_killed(status) && *kills <= KILLS_MAX) {
                return process.check().map_err(without_routine_events);
            }
            self.context.report(Progress::Note(&format!("{} was killed; it restarts from its log", process.name())));
            process.restart(&self.context.dir)?;
        }
        Ok(())
    }
}

/// Reduces the log in the error of a process to the reasons for its exit.
pub(super) fn without_routine_events(mut error: Error) -> Error {
    if let Error::Exited { log, status, .. } = &mut error {
        let reason = |line: String| match serde_json::from_str::<serde_json::Value>(&line) {
            Ok(event) if event["level"] == "info" || event["event"] == "anybody_can_connect" => None,
            Ok(event) => Some(event["why"].as_str().map_or(line, Into::into)),
            Err(_) => Some(line),
        };
        *log = std::mem::take(log).into_iter().filter_map(reason).collect();
        log.dedup();
        if status.success() {
            log.push("it was stopped from outside, as by SIGTERM or SIGINT".into());
        }
    }
    error
}

pub(super) fn total(each: &[counters::Progress]) -> Work {
    each.iter().fold(Work { is_finished: true, ..Work::default() }, |work, process| Work {
        rows: work.rows + process.rows,
        epochs: work.epochs.max(process.epochs),
        rounds: work.rounds.max(process.rounds),
        late: work.late + process.late,
        is_finished: work.is_finished && process.is_finished,
        has_wrong_watermark: work.has_wrong_watermark || process.has_wrong_watermark,
        abandoned: work.abandoned + process.abandoned,
    })
}
