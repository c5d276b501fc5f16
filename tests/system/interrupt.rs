//! Signals before there is anything to stop.

use crate::support::command;
use crate::support::runs::start_until_locked;
use harness::{Signal, wait_within};
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::time::Duration;

/// It waits for another run's build, as it might for a long plan.
#[test]
fn a_signal_ends_what_looks_at_none() {
    let cache = Path::new(env!("CARGO_TARGET_TMPDIR")).join("interrupt-cache");
    let _lock = harness::lock(&cache.join("target/suki.lock"));
    let mut run = command(&["run", "examples/echo.ir", "--plan", "source"]);
    let mut child = start_until_locked(run.env("SUKI_CACHE", &cache), &cache.join("target"), "interrupt.log");
    child.signal(Signal::TERM);
    wait_within(Duration::from_secs(20), "the end of the command", || child.status().is_some());
    assert_eq!(child.wait().signal(), Some(15));
}
