//! `plan`: the optimizer is a program of its own, so that nobody has to build it with each program.

use super::kept::{DEFAULT, Kept};
use super::{FAILED, Failure, as_written, source};
use crate::Flow;
use crate::clients::Clients;
use std::io::Write;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use suki_runtime::log;
use suki_supervisor::{CommandLine, Tie};

/// Names another `suki-opt` than that in the path.
const OPTIMIZER: &str = "SUKI_OPT";

/// The variable that gives `suki-opt` a name for the program on its standard input.
const STDIN_NAME: &str = "SUKI_STDIN_NAME";

/// The variable that gives `suki-opt` this executable, which it runs with `--count` if a rate is a guess.
const COUNTER: &str = "SUKI_COUNTER";

/// The flags that choose neither the machines nor a goal.
const NEUTRAL_FLAGS: [&str; 4] = ["--durable", "--tls", "--gateway", "--verbose"];

/// `suki-opt`, without arguments.
pub(super) fn optimizer() -> Command {
    Command::new(std::env::var_os(OPTIMIZER).unwrap_or_else(|| "suki-opt".into()))
}

/// What to do where it cannot be started.
pub(super) fn missing(optimizer: &Command, error: &std::io::Error) -> Failure {
    let help =
        format!("install it with `cargo install --path .` in a clone of suki-opt, or set `{OPTIMIZER}` to its path");
    Failure::new(format!("could not start {}: {error}", optimizer.get_program().display()), help)
}

/// Returns whether the rates of the program may be counted. One plan serves all versions of a service, whatever their workloads.
pub(super) fn can_count(flow: &Flow) -> bool {
    flow.services.is_none()
}

/// Counts rates or traces requests in a simulated run, for `suki-opt`. The simulator reads its task from the command line.
pub(super) fn count(flow: &Flow) -> Result<ExitCode, Failure> {
    let executable = as_written(flow)?;
    let clients = Clients::new(flow, &executable);
    let specification = clients.specification();
    Ok(suki_simulator::main(&executable.simulated(), &[], clients, || specification.clone()))
}

/// Has `suki-opt` find and check a plan, and returns its text. `emit` is the value of `--emit`, up to the path of that text.
pub(super) fn find(flow: &Flow, flags: &[String], emit: &str) -> Result<String, Failure> {
    let made = source::plan(flow).with_extension("plan.tmp");
    let emit = format!("{emit}{}", made.display());
    let mut command = optimizer();
    command.args(["-", "--for-rust", "--emit", &emit]).args(flags).env(STDIN_NAME, &flow.name).stdin(Stdio::piped());
    command.envs(std::env::current_exe().ok().filter(|_| can_count(flow)).map(|own| (COUNTER, own)));
    let mut child = command.spawn_tied().map_err(|error| missing(&command, &error))?;
    if let Some(mut input) = child.stdin.take() {
        // If it ends early, it says itself why.
        let _ = input.write_all(flow.program.to_string().as_bytes());
    }
    let status = child.wait().map_err(|error| Failure::new(format!("could not wait for suki-opt: {error}"), ""))?;
    let plan = std::fs::read_to_string(&made);
    let _ = std::fs::remove_file(&made);
    if !status.success() {
        return Err(Failure::new("planning failed", "see the errors of suki-opt above"));
    }
    plan.map_err(|error| Failure::new(format!("could not read the plan: {error}"), ""))
}

/// Plans the program, prints what comes of it, and keeps the plan beside the source.
pub(super) fn plan(flow: &Flow, flags: &[String]) -> Result<(), Failure> {
    let (path, plan) = (source::plan(flow), find(flow, flags, "plan,ir=")?);
    let marker = if flags.iter().all(|flag| NEUTRAL_FLAGS.contains(&flag.as_str())) { DEFAULT } else { "" };
    let kept = store(&path, &format!("{marker}{}", Kept::text(flow, &plan)));
    kept.map_err(|error| Failure::new(format!("could not write {}: {error}", path.display()), ""))?;
    // Says now what would only be found when it runs.
    Kept::read(flow)?.map_or(Ok(()), |kept| kept.executable(flow).map(drop))?;
    log::product(&format!("wrote {}; commit it with the source, and run it with `cargo run -- run`", path.display()));
    let file = format!("{}.ir", flow.name);
    let print = CommandLine::new("cargo run -- ir >").arg(&file);
    let explain = CommandLine::new("suki-opt explain").arg(&file).words("--for-rust");
    log::product(&format!("for an explanation: `{print}`, then `{explain}`"));
    Ok(())
}

/// Replaces a plan file atomically, since other processes may be reading it.
pub(super) fn store(path: &Path, text: &str) -> std::io::Result<()> {
    let beside = path.with_extension(format!("plan.{}", std::process::id()));
    std::fs::write(&beside, text)
        .and_then(|()| std::fs::rename(&beside, path))
        .inspect_err(|_| drop(std::fs::remove_file(&beside)))
}

/// Has `suki-opt` check the `text` of the plan file at `path`. Returns the stamped plan to use.
///
/// # Errors
/// Fails if `suki-opt` is missing or crashes, or if the plan is not proved and no other one is found.
pub(super) fn recheck(path: &Path, text: &str) -> Result<String, Failure> {
    let mut command = optimizer();
    command.arg("recheck").arg("--").arg(path).stdin(Stdio::piped()).stdout(Stdio::piped());
    let ended = command.spawn_tied().and_then(|mut child| {
        // If it ends early, it reports the cause itself.
        let _ = child.stdin.take().map(|mut input| input.write_all(text.as_bytes()));
        child.wait_with_output()
    });
    let name = path.display();
    let Failure { message, help, .. } = match ended {
        Ok(ended) if ended.status.success() => return Ok(String::from_utf8_lossy(&ended.stdout).into_owned()),
        Ok(ended) if ended.status.code() == Some(FAILED.into()) => {
            return Err(Failure::new(format!("cannot use {name}: it failed validation"), super::kept::AGAIN));
        }
        Ok(ended) => Failure::new(format!("suki-opt failed with {}", ended.status), "install a working suki-opt"),
        Err(error) => missing(&command, &error),
    };
    Err(Failure::new(
        format!("cannot use {name} until the current checker has validated it: {message}"),
        format!("{help}; or run without the plan with `--plan source`"),
    ))
}
