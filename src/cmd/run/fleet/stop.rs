//! The orderly stop of all processes. Durable ones end with a snapshot, because another version cannot continue from a log alone.

use super::{Fleet, MOMENT, Process, SETTLE_MAX};
use crate::cmd::run::child::words;
use crate::cmd::run::folder::Folder;
use crate::cmd::run::scrape;
use crate::cmd::run::signals::Asked;
use crate::problem::Problem;
use crate::ui::Ui;
use std::time::{Duration, Instant};

/// How long processes without a state may take to finish what they have.
const STOP_MAX: Duration = Duration::from_secs(4);
/// How often a process that has ended without a snapshot is started to make one.
const ATTEMPTS: usize = 2;

impl Fleet {
    /// Stops all processes, and waits for their snapshots. From here on a signal ends the run at once.
    ///
    /// # Errors
    /// A durable process has no snapshot of all its turns. Its log is complete all the same.
    pub fn stop(&mut self, folder: &Folder, asked: &Asked, ui: &Ui) -> Result<(), Problem> {
        if folder.is_durable() {
            asked.end_at_once();
        }
        let deadline = Instant::now() + SETTLE_MAX;
        self.pause(ui);
        let mut notes = Vec::new();
        for mut process in self.processes.drain(..).filter(|process| process.is_durable) {
            // It may have been down, or still replaying its log, when it was asked to stop.
            for _ in 0..ATTEMPTS {
                if !process.has_stopped() && Instant::now() < deadline {
                    process.snapshot_alone(folder, deadline);
                }
            }
            if let Some(status) = process.started.ended().filter(|status| !status.success()) {
                notes.push(format!("{} {}: {}", process.started.name, words(status), process.started.cause()));
            }
        }
        if notes.is_empty() {
            return Ok(());
        }
        Err(Problem::could_not_run(format!("not all processes in {} have a final snapshot", folder.data().display()))
            .notes(notes)
            .help("their logs have everything that was acknowledged: run this version once more before you upgrade"))
    }

    /// Stops all processes so that they can be started again, and ends those that take too long.
    pub fn pause(&mut self, ui: &Ui) {
        // Those that may have been stopped for ever would not answer.
        self.processes.retain(|process| !process.is_doomed);
        self.processes.iter_mut().for_each(|process| process.started.ask_to_stop());
        let asked = Instant::now();
        let mut has_warned = false;
        for process in &mut self.processes {
            let patience = if process.is_durable { SETTLE_MAX } else { STOP_MAX };
            while process.started.ended().is_none() && asked.elapsed() < patience {
                if process.is_durable && asked.elapsed() > STOP_MAX && !std::mem::replace(&mut has_warned, true) {
                    ui.say("waiting for snapshots\n");
                }
                std::thread::sleep(MOMENT);
            }
            process.started.kill();
        }
    }
}

impl Process {
    fn has_stopped(&mut self) -> bool {
        self.started.ended().is_some_and(|status| status.success())
    }

    /// Starts the process without its peers, and stops it when it has replayed its log.
    fn snapshot_alone(&mut self, folder: &Folder, deadline: Instant) {
        // The caller reports the end before this one.
        if self.start_again(folder).is_err() {
            return;
        }
        while self.started.ended().is_none() && scrape::all(&self.admin).is_none() && Instant::now() < deadline {
            std::thread::sleep(MOMENT);
        }
        self.started.end(deadline.saturating_duration_since(Instant::now()));
        self.withdraw(folder);
    }
}
