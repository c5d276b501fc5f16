//! The simulated runs for planning: one counts the elements of a program's streams, and others trace its requests.

use super::{Plan, SIMULATION, compile, report_of};
use crate::build::cache;
use crate::build::cargo::Profile;
use crate::input::read;
use crate::problem::Problem;
use crate::text::Text;
use crate::ui::Ui;
use std::path::{Path, PathBuf};
use std::process::Command;
use suki_cost_model::{Counts, Scene, TracedRun};
use suki_supervisor::{RunDirectory, StopSignal};

/// An executable that simulates a program as it is written.
pub struct Counter<'a> {
    executable: PathBuf,
    folder: RunDirectory,
    asked: &'a StopSignal,
}

impl<'a> Counter<'a> {
    /// Uses the `executable` of a Rust program, or else builds the simulation of the program in `text`. `simulate` and `verify` reuse
    /// the crates that this compiles.
    ///
    /// # Errors
    /// Fails if the program does not compile.
    pub fn new(
        text: Text,
        executable: Option<&Path>,
        build: Profile,
        asked: &'a StopSignal,
        ui: &Ui,
    ) -> Result<Self, Problem> {
        let folder = RunDirectory::new()?;
        if executable.is_none() {
            let file = &PathBuf::from(&text.name);
            let source =
                Plan { file, name: "source", key: "source".into(), program: read::program(&text).program, text };
            compile(&[source], cache::folder(file, "counting", None), (build, false), &folder, asked, ui)?;
        }
        Ok(Counter { executable: executable.map_or_else(|| folder.executable(SIMULATION), Into::into), folder, asked })
    }

    /// Counts the elements of each stream.
    ///
    /// # Errors
    /// Fails if the program panics, or leaves a request unanswered.
    pub fn count(&self) -> Result<Counts, Problem> {
        let mut command = Command::new(&self.executable);
        command.arg("--count");
        report_of(command, &self.folder, self.asked)
    }

    /// Traces requests in each scene. A run that fails has its reason in the result.
    pub fn trace(&self, scenes: &[Scene]) -> Result<Vec<Result<TracedRun, String>>, Problem> {
        let file = self.folder.path().join("scenes.json");
        std::fs::write(&file, serde_json::json!(scenes).to_string())
            .map_err(|error| Problem::cannot_write(&file, &error))?;
        let mut command = Command::new(&self.executable);
        command.arg("--trace-requests").arg(file);
        report_of(command, &self.folder, self.asked)
    }
}
