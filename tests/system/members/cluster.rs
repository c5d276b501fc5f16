//! A replicated service under `run`, from either back end, and the `member` commands for it.

use crate::program::Compiled;
use crate::support::runs::{cache, runner, wait_until};
use crate::support::{Run, command, run};
use harness::{Service, Signal};
use std::path::PathBuf;
use std::process::Command;

/// The program of a service.
#[derive(Clone, Debug)]
pub enum Program {
    /// An `.ir` file, which runs as written.
    Ir(PathBuf),
    /// `suki/examples/store.rs`, with the plan in the folder of the test if there is one.
    Rust,
}

/// A service that may be running, with its program and its data directory.
pub struct Cluster {
    pub program: Program,
    pub data: PathBuf,
    pub service: Service,
}

impl Cluster {
    /// Prepares a service, without starting it.
    pub fn new(program: Program) -> Cluster {
        let service = Service::stopped();
        Cluster { program, data: service.folder.join("data"), service }
    }

    /// Returns a command of `suki-opt`, or of the Rust program.
    fn command(&self, args: &[&str]) -> Command {
        let mut command = match self.program {
            Program::Ir(_) => command(args),
            Program::Rust => Compiled::example("suki-store", self.folder.join("store.plan")).command(args),
        };
        command.env("SUKI_CACHE", cache()).env("TMPDIR", &*self.folder);
        command
    }

    /// Returns a command in which `DIR` stands for the data directory.
    pub fn parsed(&self, line: &str) -> Command {
        let data = self.data.to_str().expect("it is UTF-8");
        self.command(&line.split(' ').map(|word| if word == "DIR" { data } else { word }).collect::<Vec<_>>())
    }

    /// Runs a command like that of [`Cluster::parsed`], which must succeed.
    #[track_caller]
    pub fn ok(&self, line: &str) -> Run {
        run(&mut self.parsed(line)).succeeds()
    }

    /// Runs a command like that of [`Cluster::parsed`], which must fail with this `code` and mention `words`.
    #[track_caller]
    pub fn refused(&self, line: &str, code: i32, words: &str) {
        run(&mut self.parsed(line)).exits(code, words);
    }

    /// Starts the supervisor, and waits until it serves. Returns false if it exits instead.
    pub fn try_start(&mut self) -> bool {
        let mut command = match &self.program {
            Program::Ir(file) => runner(&[file.to_str().expect("it is UTF-8"), "--plan", "source"]),
            Program::Rust => self.command(&["run"]),
        };
        self.service.try_start(command.args(["--http", "0", "--data"]).arg(&self.data))
    }

    #[track_caller]
    pub fn start(&mut self) {
        assert!(self.try_start(), "the supervisor has exited");
    }

    /// Ends the supervisor and its processes. After SIGTERM it must succeed.
    #[track_caller]
    pub fn end(&mut self, signal: Signal) {
        assert!(self.service.stop(signal).success() || signal == Signal::KILL);
    }

    /// Moves the folder of a process out of the data directory at once, as if its volume had gone. Returns its new path.
    pub fn unmount(&self, name: &str) -> PathBuf {
        let away = self.folder.join(format!("away-{name}"));
        let _ = std::fs::remove_dir_all(&away);
        std::fs::rename(self.data.join(name), &away).expect("it is there");
        away
    }

    /// Returns the members with their status, as in `nodes/0 ready, nodes/1 lost`.
    pub fn list(&self) -> String {
        self.ok("member list DIR --message-format short").stdout.trim().replace('\n', ", ")
    }

    /// Waits until the members of `nodes` have these statuses.
    #[track_caller]
    pub fn await_nodes(&self, statuses: &[&str]) {
        let expected: Vec<String> =
            statuses.iter().enumerate().map(|(slot, it)| format!("nodes/{slot} {it}")).collect();
        wait_until(&expected.join(", "), || self.list() == expected.join(", "));
    }

    /// Runs the load driver of a generated program for a second. Every request must get exactly one right answer.
    pub fn drive(&self) {
        let mut client = Command::new(self.run_path("bin/client"));
        client.args(["--warm-up", "0", "--seconds", "1", "--rate", "1000", "--membership"]).arg(self.run_path("at"));
        run(&mut client).succeeds();
    }
}

impl std::ops::Deref for Cluster {
    type Target = Service;

    fn deref(&self) -> &Service {
        &self.service
    }
}
