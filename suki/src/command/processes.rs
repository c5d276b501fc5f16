//! Runs the processes of a program on this machine. Each process is another instance of the current executable.

use super::kept::Kept;
use super::source::PLAN;
use super::{Failure, gateway};
use crate::Flow;
use crate::clients::Clients;
use crate::native::Executable;
use std::process::ExitCode;
use suki_physical::manifest::{HTTP_LOAD, RoleEntry};
use suki_runtime::{host, log};
use suki_supervisor::run::LOAD_DRIVER;
use suki_supervisor::{
    CLIENT, Context, Error, IoContext, Manifest, ProcessEntry, Progress, ResourceRequest, RunDirectory, StopSignal,
};

/// The variable that selects a kind of process, or a load driver. The command line then consists of the flags of `suki-runtime`.
const PROCESS: &str = "SUKI_PROCESS";
/// The name under which the executable is installed as the gateway. No location can have this name.
pub(super) const GATEWAY: &str = "http-gateway";

/// Returns the kind of process that this one should be, if any.
pub(super) fn role() -> Option<String> {
    std::env::var(PROCESS).ok()
}

/// Runs as that process until it exits.
pub(super) fn serve(flow: &Flow, role: &str) -> Result<ExitCode, Failure> {
    let kept = if std::env::var_os(PLAN).is_some() { Kept::read(flow)? } else { None };
    let executable = kept.as_ref().map_or_else(|| super::as_written(flow), |kept| kept.executable(flow))?;
    let text = Kept::text_of(flow, &executable);
    let plan = executable.plan();
    let Some(process) = plan.processes.iter().position(|process| process.name == role) else {
        let clients = Clients::new(flow, &executable);
        match role {
            CLIENT | LOAD_DRIVER => return Ok(suki_runtime::client::main(clients.clone(), clients.specification())),
            HTTP_LOAD => return gateway::check_drivable(flow).map(|()| gateway::drive(flow, clients)),
            _ => {}
        }
        let names: Vec<&str> = plan.processes.iter().map(|process| process.name).collect();
        return Err(Failure::new(
            format!("invalid {PROCESS}: no process is called `{role}`"),
            format!("the plan has {}", names.join(", ")),
        ));
    };
    if !suki_ir::connectors::uses(&flow.program).is_empty() {
        suki_runtime::answers::expect();
    }
    Ok(suki_runtime::serve_compiled(plan, process as u16, &text, &|place| executable.node(place, host::random)))
}

/// Installs the current executable in `dir` as all processes of a plan. Returns their manifest and the supervisor's context.
pub(super) fn install(
    flow: &Flow,
    executable: &Executable,
    dir: RunDirectory,
    stop: StopSignal,
) -> Result<(Manifest, Context), Error> {
    let (manifest, own) = (manifest(executable), std::env::current_exe().context("locate", "this executable")?);
    dir.check_addresses(&manifest)?;
    let aliases = suki_supervisor::executables(&manifest, Some(GATEWAY.into()));
    dir.install_rust_program(&own, &flow.name, &aliases, &Kept::text_of(flow, executable))?;
    let report = |progress: Progress<'_>| match progress {
        Progress::Restarting { failure, .. } => log::plain(&format!("warning: {failure}; it restarts")),
        Progress::RequestFailed(failure) => log::plain(&format!("warning: {failure}")),
        Progress::MemberLost { member, why, data, .. } => {
            let list = suki_supervisor::CommandLine::new("cargo run -- member list").arg(data);
            log::plain(&format!("warning: {member} is lost: {why}; `{list}` prints the fix"));
        }
        Progress::Note(text) | Progress::Output(text) => log::plain(text),
        Progress::Migration(report) if report.is_possible() => {
            log::plain("migrated the state to this version and plan")
        }
        _ => {}
    };
    Ok((manifest, Context { dir, stop, on_progress: Box::new(report) }))
}

/// Returns a manifest with only the processes and their locations. The rest is needed for plan changes, which `suki-opt` performs.
pub(super) fn manifest(executable: &Executable) -> Manifest {
    let all = executable.plan().roles;
    let roles = all.iter().map(|role| RoleEntry {
        name: role.name.into(),
        crate_name: role.process.map(|_| role.name.into()),
        domain: all[usize::from(role.domain)].name.into(),
        is_cluster: role.members > 1,
        members: role.members,
        parts: role.parts,
        restartable: role.restartable,
        inspects: false,
    });
    let processes = executable.physical().topology.processes.iter().map(|process| ProcessEntry {
        name: process.name.clone(),
        members: process.members,
        parts: process.parts,
        roles: process.locations.iter().map(|at| all[at.index()].name.into()).collect(),
        durable: process.is_durable,
        rejoin: process.rejoin,
        wishes: ResourceRequest::default(),
    });
    Manifest {
        format: Manifest::FORMAT,
        program: executable.plan().program.into(),
        processes: processes.collect(),
        roles: roles.collect(),
        ..Manifest::default()
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let help: &str = match &error {
            Error::NoFinalSnapshot { .. } => {
                "no acknowledged request is lost; run this version once more and stop it before you upgrade"
            }
            Error::SameDirectory(_) | Error::DirectoryInUse { .. } => "choose another directory for --serve",
            Error::DataInUse(_) => "stop that run, or choose another directory for --data",
            Error::Listen { .. } => "choose another port; `--http 0` selects a free one and prints it",
            Error::NoClients(flag) => &format!("remove {flag}"),
            Error::UnknownProcess { known, .. } => &format!("the program has: {}", known.join(", ")),
            _ => "",
        };
        let message = [vec![error.to_string()], error.details()].concat().join("\n");
        if matches!(error, Error::WrongResults { .. }) { Failure::check(message) } else { Failure::new(message, help) }
    }
}
