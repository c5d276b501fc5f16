//! Runs the process of a finite program in its pod, and leaves the result in the status of that pod.

use crate::problem::Problem;
use crate::ui::Ui;
use std::io;
use std::path::Path;
use suki_codegen::Manifest;
use suki_codegen::deploy::{ADMIN_PORT, INTERRUPTED_EXIT_CODE, MANIFEST};
use suki_supervisor::{Error, IoContext, JobProcess, StopSignal, admin};

/// The file from which Kubernetes takes the termination message.
const MESSAGE: &str = "/dev/termination-log";
/// The length of that message. Kubernetes would retain the end of a longer one.
const MESSAGE_BYTES_MAX: usize = 4_096;

/// Supervises the process until its job has ended, or the pod is stopped.
pub fn run(process: &super::member::Args, data: &Path, shared: &Path, ui: &Ui) -> Result<(), Problem> {
    let stop = &StopSignal::listen()?;
    let manifest = std::fs::read(MANIFEST).and_then(|bytes| serde_json::from_slice(&bytes).map_err(io::Error::from));
    let manifest: Manifest = manifest.context("read", MANIFEST)?;
    let job = JobProcess {
        name: process.process(),
        processes: &manifest.names(),
        command: &process.command,
        data,
        shared,
        get: &|path| super::get(ADMIN_PORT, path, admin::TIMEOUT),
        on_log: &|line| ui.say(line),
        stop,
    };
    let result = job.run();
    let message = match &result {
        Ok(summary) => summary.clone(),
        Err(Error::Interrupted(_)) => std::process::exit(INTERRUPTED_EXIT_CODE.into()),
        Err(error) => [vec![error.to_string()], error.details()].concat().join("\n"),
    };
    // The log has the same text.
    let _ = std::fs::write(MESSAGE, &message.as_bytes()[..message.len().min(MESSAGE_BYTES_MAX)]);
    ui.say(&result?);
    Ok(())
}
