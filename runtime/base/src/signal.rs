//! Signals that a process has inherited as ignored, as under `nohup`. Installing a handler would undo that choice.

use std::process::{Command, Stdio};

/// Returns whether this process ignores `signal`, whose default action must be to terminate.
pub fn is_ignored(signal: i32) -> bool {
    ignored_mask().map_or_else(|| child_survives(signal), |mask| (mask >> (signal - 1)) & 1 == 1)
}

/// Reads the ignored signals on Linux. A call of `sigaction` would need unsafe code.
fn ignored_mask() -> Option<u128> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    u128::from_str_radix(status.lines().find_map(|line| line.strip_prefix("SigIgn:"))?.trim(), 16).ok()
}

/// Has a shell signal itself. A child inherits ignored signals, but no handlers.
fn child_survives(signal: i32) -> bool {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &format!("kill -{signal} $$")]).stdin(Stdio::null()).stderr(Stdio::null());
    shell.status().is_ok_and(|status| status.success())
}
