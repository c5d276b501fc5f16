//! The commands that start the programs of either back end.

use crate::support::runs::{cache, runner};
use crate::support::{Run, in_rust, run, version};
use harness::Service;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Serves an `.ir` file as written, over HTTP and with its state in `data`.
#[track_caller]
pub fn serve(file: impl AsRef<Path>, data: impl AsRef<Path>) -> Service {
    Service::of(runner(&["--plan", "source", "--http", "0"]).arg(file.as_ref()).arg("--data").arg(data.as_ref()))
}

/// A Rust program with its plan file, which need not exist.
pub struct Compiled {
    pub executable: PathBuf,
    pub plan: PathBuf,
}

impl Compiled {
    /// Returns an executable of `suki/examples`.
    pub fn example(name: &str, plan: impl Into<PathBuf>) -> Compiled {
        Compiled { executable: in_rust(name), plan: plan.into() }
    }

    /// Returns a version of the shop in `suki/examples/versions.rs`, without a plan. No other test may use the name `test`.
    pub fn shop(test: &str, number: u8) -> Compiled {
        let executable = version(test, number);
        let plan = executable.with_extension("plan");
        let _ = std::fs::remove_file(&plan);
        Compiled { executable, plan }
    }

    /// Returns a command of the program, which delegates to the `suki-opt` under test.
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.executable);
        command.args(args).stdin(Stdio::null()).env("SUKI_OPT", env!("CARGO_BIN_EXE_suki-opt"));
        command.env("SUKI_PLAN", &self.plan).env("SUKI_CACHE", cache());
        command
    }

    /// Runs a command of the program to its end.
    pub fn run(&self, args: &[&str]) -> Run {
        run(&mut self.command(args))
    }

    /// Writes the plan for a number of machines.
    #[track_caller]
    pub fn plan(&self, machines: &str) -> Run {
        self.run(&["plan", "--max-machines", machines]).succeeds()
    }

    /// Serves the program over HTTP, with its state in `data`.
    #[track_caller]
    pub fn serve(&self, data: impl AsRef<Path>) -> Service {
        Service::of(self.command(&["run", "--http", "0", "--data"]).arg(data.as_ref()))
    }
}
