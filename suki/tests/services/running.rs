//! A program under `run --serve`, in the folder of its [`Service`], and the event loop of its typed clients.

use harness::{Process, Service, Signal};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use suki::Options;

/// The time after which a test gives up waiting.
pub const PATIENCE: Duration = Duration::from_secs(90);

/// Returns a command that runs in the folder of `service`. The program supervises itself unless the caller sets `SUKI_OPT`.
pub fn command(service: &Service, program: impl AsRef<Path>) -> Command {
    let (mut command, folder) = (Command::new(program.as_ref()), &*service.folder);
    command.current_dir(folder).env("TMPDIR", folder).env("SUKI_OPT", "/nowhere").stdin(Stdio::null());
    command
}

/// The arguments that serve a program with its addresses in `at`, and its state in `data`.
pub const RUN: [&str; 5] = ["run", "--serve", "at", "--data", "data"];

/// Returns the options with which a client finds `service`.
pub fn options(service: &Service) -> Options {
    Options { timeout: PATIENCE, ..Options::new(service.folder.join("at")) }
}

/// Returns the process of a member, if it is running.
pub fn member(service: &Service, number: u32) -> Option<Process> {
    service.processes(&format!("--member {number} ")).into_iter().next()
}

/// Sends SIGKILL to the process of a member. Returns false if it is not running.
pub fn kill(service: &Service, number: u32) -> bool {
    member(service, number).is_some_and(|process| process.signal(Signal::KILL))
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
