//! Keeps the logs of a failed run, whose directory is removed when the run ends.

use super::{Args, kept};
use crate::ui::Ui;
use std::cell::RefCell;
use suki_benches::Error;
use suki_benches::run::Run;

/// The logs of the latest run of each side, if that run has failed.
#[derive(Default)]
pub struct FailedLogs(RefCell<[Option<String>; 2]>);

impl FailedLogs {
    /// Replaces the logs of a `side`. `read` is called only if its `run` has failed.
    pub fn retain(&self, side: usize, run: Result<&Run, &Error>, read: impl FnOnce() -> String) {
        let has_failed = match run {
            Ok(run) => run.outcome.lost > 0 || !run.outcome.complaints().is_empty(),
            Err(error) => !matches!(error, Error::Stopped(_)),
        };
        self.0.borrow_mut()[side] = has_failed.then(read).filter(|logs| !logs.is_empty());
    }

    /// Saves the logs in the directory of `--out`, or else in the cache. Returns a note for each side that has some.
    pub fn save(&self, args: &Args, ui: &Ui) -> Vec<String> {
        let write = |side: &str, logs: &str| kept::save_result(args, &format!("failed-{side}.log"), logs, ui);
        let note = |(logs, side): (Option<String>, &str)| match write(side, &logs?) {
            Ok(path) => Some(format!("the logs of the {side} are in {}", path.display())),
            Err(problem) => Some(format!("the logs of the {side} are not kept: {}", problem.message)),
        };
        self.0.take().into_iter().zip(args.sides()).filter_map(note).collect()
    }
}
