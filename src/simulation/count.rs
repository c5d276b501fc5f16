//! Counts the elements of a program's streams in one simulated run, for planning.

use super::{Plan, SIMULATION, compile, report_of};
use crate::build::cache;
use crate::build::cargo::Profile;
use crate::input::read;
use crate::problem::Problem;
use crate::text::Text;
use crate::ui::Ui;
use std::path::{Path, PathBuf};
use std::process::Command;
use suki_cost_model::Counts;
use suki_supervisor::{RunDirectory, StopSignal};

/// Counts with the `executable` of a Rust program, or else builds the simulation of the program in `text`. `simulate` and `verify` reuse
/// the crates that this compiles.
///
/// # Errors
/// Fails if the program does not compile, panics or leaves a request unanswered.
pub fn count(
    text: Text,
    executable: Option<&Path>,
    build: Profile,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<Counts, Problem> {
    let folder = RunDirectory::new()?;
    if executable.is_none() {
        let (file, program) = (&PathBuf::from(&text.name), read::program(&text).program);
        let source = Plan { file, name: "source", key: "source".into(), program, text };
        compile(&[source], cache::folder(file, "counting", None), (build, false), &folder, asked, ui)?;
    }
    let mut command = Command::new(executable.unwrap_or(&folder.executable(SIMULATION)));
    command.arg("--count");
    ui.during("counting rates", || report_of(command, &folder, asked))
}
