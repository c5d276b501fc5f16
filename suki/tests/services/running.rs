//! A program under `run --serve`, in a directory of its own.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use suki::Options;
use tempfile::TempDir;

/// The time after which a test gives up waiting.
pub const PATIENCE: Duration = Duration::from_secs(90);

/// A supervisor with its processes. Dropping it stops them, and removes the directory.
pub struct Running {
    pub folder: PathBuf,
    supervisor: Option<Child>,
    _temporary: TempDir,
}

impl Running {
    /// Creates the directory.
    pub fn new(test: &str) -> Self {
        let temporary = TempDir::with_prefix(test).expect("a temporary directory");
        Running { folder: temporary.path().to_path_buf(), supervisor: None, _temporary: temporary }
    }

    /// Returns a command that runs in the directory. The program supervises itself unless the caller sets `SUKI_OPT`.
    pub fn command(&self, program: impl AsRef<Path>) -> Command {
        let mut command = Command::new(program.as_ref());
        command.current_dir(&self.folder).env("TMPDIR", &self.folder).env("SUKI_OPT", "/nowhere").stdin(Stdio::null());
        command
    }

    /// Starts a program, and waits until it serves.
    pub fn start(&mut self, command: &mut Command) {
        let log = File::create(self.folder.join("log")).expect("it can be written");
        command.args(["run", "--serve", "at", "--data", "data"]).stdout(Stdio::piped()).stderr(log);
        let output =
            self.supervisor.insert(command.spawn().expect("it is built")).stdout.as_mut().expect("it is piped");
        assert!(BufReader::new(output).lines().next().is_some(), "{}", self.log());
    }

    pub fn options(&self) -> Options {
        Options { timeout: PATIENCE, ..Options::new(self.folder.join("at")) }
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(self.folder.join("log")).unwrap_or_default()
    }

    /// Returns the ID of the process of a member, if it is running.
    pub fn process(&self, member: u32) -> Option<String> {
        let read = |path: PathBuf| std::fs::read_to_string(path).unwrap_or_default();
        let supervisor = self.supervisor.as_ref().expect("it has been started").id();
        let tasks = std::fs::read_dir(format!("/proc/{supervisor}/task")).expect("it runs").flatten();
        let children: String = tasks.map(|task| read(task.path().join("children"))).collect();
        let is_member = |child: &&str| {
            let line = read(format!("/proc/{child}/cmdline").into()).replace(['\0', '='], " ");
            let number = line.split_once("--member ").and_then(|(_, rest)| rest.split(' ').next()?.parse().ok());
            line.contains("--membership") && number.unwrap_or(0) == member
        };
        children.split_whitespace().find(is_member).map(String::from)
    }

    /// Sends SIGKILL to the process of a member. Returns false if it is not running.
    pub fn kill(&self, member: u32) -> bool {
        self.process(member).is_some_and(|process| signal("-KILL", &process))
    }

    /// Stops the supervisor, which takes final snapshots.
    pub fn stop(&mut self) {
        if let Some(mut supervisor) = self.supervisor.take() {
            signal("-TERM", &supervisor.id().to_string());
            supervisor.wait().expect("it is ours");
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.stop();
        if std::thread::panicking() {
            eprintln!("{}", self.log());
        }
    }
}

fn signal(name: &str, process: &str) -> bool {
    Command::new("kill").args([name, process]).stderr(Stdio::null()).status().expect("`kill` exists").success()
}

pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop").block_on(future)
}

/// Waits until a condition holds.
pub async fn until(what: &str, holds: impl AsyncFnMut() -> bool) {
    within(PATIENCE, what, holds).await;
}

/// Waits like [`until`], with another time limit.
pub async fn within(limit: Duration, what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let began = Instant::now();
    while !holds().await {
        assert!(began.elapsed() < limit, "gave up waiting until {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
