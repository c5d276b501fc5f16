//! The closure server on standard input and output.

use super::{Dynamic, Processes, Value, ValueError, serve};
use std::process::ExitCode;

/// Runs [`serve`] on standard input and output until the input ends.
pub fn serve_pipes(
    closures: &[(&str, Dynamic)],
    element: impl Fn(u64, u64) -> Result<(&'static str, Value), ValueError>,
    processes: Processes,
) -> ExitCode {
    std::panic::set_hook(Box::new(|panic| serve::PANIC.set(Some(panic.to_string()))));
    match serve(std::io::stdin().lock(), std::io::stdout().lock(), closures, element, processes) {
        Ok(()) => ExitCode::SUCCESS,
        Err(_) => ExitCode::FAILURE,
    }
}
