//! Commands that `suki-opt` carries out with this very program, which is all of its processes: `deploy`, `status` and `undeploy` on a
//! cluster, `upgrade`, `backup` and the other commands for stored state, `run` as a service, and `bench` in the mode of a service.

use super::kept::Kept;
use super::{Build, executables, old_data};
use super::{Failure, chosen_by, help, plan, refuse_build_flag};
use crate::Flow;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use suki_ir::{HASH_START, hash_text};
use suki_runtime::{executable_fingerprint, log};

/// Becomes a `suki-opt` that does what `verb` says, and says itself what is wrong. Returns only if there is none.
pub(super) fn call(flow: &Flow, verb: &str, flags: &[String]) -> Failure {
    let own: OsString = match std::env::current_exe() {
        Ok(own) => own.into(),
        Err(error) => return Failure::new(format!("could not locate this executable: {error}"), ""),
    };
    // A folder with a state, or another deployment of the program.
    let named = flags.first().filter(|first| !first.starts_with('-'));
    let (before, after) = flags.split_at(usize::from(named.is_some()));
    let mut optimizer = plan::optimizer();
    optimizer.arg(verb).env(suki_supervisor::DELEGATED_VARIABLE, "1");
    // Scripts may pass the flag, which these commands have always accepted.
    if let Err(Failure { message, help, .. }) = refuse_build_flag(verb, flags) {
        log::plain(&format!("warning: {message}; {help}"));
    }
    match verb {
        "bench" | "certificates" | "deploy" | "run" => optimizer.arg(own).args(flags),
        "upgrade" | "migrate" if named.is_none() && !help::is_requested(flags) => {
            let help =
                format!("use `cargo run -- {verb} DIR [FLAGS]`, with the directory that was given to `run --data`");
            return Failure::new(format!("{verb} requires the data directory"), help);
        }
        "upgrade" if flags.iter().any(|flag| flag == "--back") => optimizer.args(flags),
        "upgrade" => optimizer.args(before).arg(own).args(after),
        "member" if before == ["init"] && !after.is_empty() && !help::is_requested(flags) => {
            // The program follows the data directory, which is the first argument that is no flag.
            let is_positional = |at: &usize| !after[*at].starts_with('-') && flags[*at] != "--wanted";
            let end = (0..after.len()).find(is_positional).map_or(after.len(), |at| at + 1);
            optimizer.args(before).args(&after[..end]).arg(own).args(&after[end..])
        }
        "admin" | "member" | "quarantine" | "backup" | "state" => optimizer.args(flags),
        "migrate" | "restore" => optimizer.args(flags).arg("--to").arg(own),
        _ => optimizer.args(named.is_none().then_some(&flow.name)).args(flags),
    };
    let is_unplanned = |flag: &String| ["source", "--plan=source", "--back", "--help", "-h"].contains(&flag.as_str());
    if ["deploy", "upgrade", "migrate", "restore"].contains(&verb)
        && !flags.iter().any(is_unplanned)
        && let Err(failure) = Kept::read_checked(flow)
    {
        return failure;
    }
    let error = optimizer.exec();
    plan::missing(&optimizer, &error)
}

/// Tells `suki-opt` which program this is. A job that `suki-opt` resumes has the form in which it has begun.
pub(super) fn describe(flow: &Flow, build: Build<'_>, arguments: &[String]) -> Result<(), Failure> {
    let ignores_plan = arguments.iter().any(|it| it == suki_supervisor::DESCRIBE_SOURCE);
    let resume = |data: OsString| old_data::resume(flow, build, data.as_ref(), ignores_plan);
    let data = std::env::var_os(suki_supervisor::RESUMED_VARIABLE);
    let has_other_executable = data.as_ref().is_some_and(|data| executables::has_other_executable(data.as_ref()));
    let resumed = data.map_or(Ok(None), resume)?;
    let flow = resumed.as_ref().map_or(flow, |(begun, _)| begun);
    let which = (ignores_plan || matches!(resumed, Some((_, true)))).then_some(suki_supervisor::run::Which::Source);
    // `suki-opt` checks a stale stamp itself, but a plan whose text a release has changed cannot even be described.
    let read = |flow: &Flow| Kept::read(flow).or_else(|_| Kept::read_checked(flow));
    let (one, is_planned) = chosen_by(read, flow, which)?;
    let (program, default_plan) = (one.program().to_string(), is_planned && Kept::is_default(flow)?);
    let forms = one.forms().iter().fold(HASH_START, |hash, form| hash_text(hash, &form.to_string()));
    // The replicas of a service must run one executable, so another one counts as another runtime.
    let build = flow.services.and_then(|_| executable_fingerprint()).map(|hash| format!("+{hash:016x}"));
    let runtime = format!("{}{}", env!("CARGO_PKG_VERSION"), build.unwrap_or_default());
    let stamp = one.annex().and_then(|annex| annex.stamp.as_ref());
    let described = serde_json::json!({
        "name": flow.name, "plan": Kept::text(flow, &program), "program": program, "planned": is_planned,
        "hash": format!("{:016x}", one.plan().hash), "forms": format!("{forms:016x}"),
        "checker": stamp.map_or(0, |stamp| stamp.checker),
        "certificate": stamp.and_then(|stamp| stamp.certificate.as_ref()),
        "tls": cfg!(feature = "tls"), "optimised": !cfg!(debug_assertions),
        "default_plan": default_plan, "scales_gateway": true, "runtime": runtime,
        "counts": plan::can_count(flow), "has_other_executable": has_other_executable,
    });
    log::product(&described.to_string());
    Ok(())
}
