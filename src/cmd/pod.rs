//! The commands that `suki-opt deploy`, `status`, `member`, `backup` and `bench` run inside pods, or on plain hosts.

mod job;
mod member;

use crate::problem::Problem;
use crate::service::compiled::Compiled;
use crate::ui::Ui;
use rustix::process::{Pid, Signal, kill_process};
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use suki_codegen::deploy::{ADMIN_PORT, DATA, GATEWAY_PORT, MEMBER_RECORD};
use suki_deploy::Base;
use suki_deploy::archive::{pack, unpack};
use suki_supervisor::members::unsupervised::HostReport;
use suki_supervisor::migration::{commit, files, provisional};
use suki_supervisor::{IoContext, POLL_INTERVAL, StopSignal, Tie, admin, describe_exit};

/// The time that requests in flight get to finish. It exceeds the gateway's own request timeout.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);

/// Transfer the state in a pod's volume, or report on its process; `deploy` and `status` run this inside pods
#[derive(Debug, clap::Args)]
#[command(hide = true)]
pub struct Args {
    /// The operation
    action: Action,

    /// The data directory; with `try`, the directory of the executables
    #[arg(default_value = DATA)]
    data: PathBuf,

    /// With `send`: include the executables that wrote the state
    #[arg(long)]
    programs: bool,

    /// With `revert` and `admit`: the ID of the upgrade
    #[arg(long, value_name = "ID", required_if_eq_any([("action", "revert"), ("action", "admit")]))]
    upgrade: Option<String>,

    /// With `job`: the directory that all processes of the run share
    #[arg(long, value_name = "DIR", required_if_eq("action", "job"), requires_all = ["process", "command"])]
    shared: Option<PathBuf>,

    /// The process of a job or of a `#[rejoin]` member.
    #[command(flatten)]
    member: member::Args,
}

/// The operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Action {
    /// Wait for a stop signal
    Wait,
    /// Check that all executables start, then open the admin port and wait for a stop signal
    Try,
    /// Write the state to standard output
    Send,
    /// Read a new state from standard input, and store it beside the current one
    Receive,
    /// Replace the current state with the received one
    Exchange,
    /// Undo an exchange that is not confirmed
    Revert,
    /// Confirm an exchange, so that the process accepts clients
    Confirm,
    /// Make the gateway hold new requests, and wait for those in flight
    Hold,
    /// Make the gateway resume
    GoOn,
    /// Print the counters of the process, which remote callers can read only with a certificate
    Counters,
    /// Print the view that the process has of the members
    Members,
    /// Run the process of a `#[rejoin]` member, once that has been created and unless it is lost
    Start,
    /// Run the process of a finite program, until all of its processes have finished
    Job,
    /// Write the identity of a member that has yet to be created
    Create,
    /// Take part in a backup, as standard input directs
    Cut,
    /// Write the executables that wrote the state to standard output
    Programs,
    /// Print the state of the members that run on a plain host
    Report,
    /// Wait until the record admits this version of a Kustomize base
    Admit,
    /// Install or roll the version of a Kustomize base
    RollOut,
    /// Run the `admin` command of a Rust service
    Admin,
    /// Start and sample the processes of `bench --hosts`, as standard input directs
    Bench,
}

/// Runs the action.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let data = &args.data;
    match args.action {
        Action::Wait => wait()?,
        Action::Try => {
            start_all(data)?;
            // The kernel completes the connection of the readiness probe, without an `accept`.
            let ipv6 = TcpListener::bind((Ipv6Addr::UNSPECIFIED, ADMIN_PORT));
            // This fails if the first socket accepts IPv4 too, which depends on the node's settings.
            let ipv4 = TcpListener::bind((Ipv4Addr::UNSPECIFIED, ADMIN_PORT));
            let _ipv4 = if ipv6.is_ok() { ipv4.ok() } else { Some(ipv4.context("listen on", "the admin port")?) };
            wait()?;
        }
        Action::Send => {
            commit::recover(data)?;
            files::open_state(data, args.programs).and_then(|state| pack(state, ui.stream())).context("send", data)?;
        }
        Action::Receive => {
            commit::discard(data)?;
            let mut input = io::stdin().lock();
            // Exiting before the sender has closed the stream would reset the connection.
            let received =
                unpack(&mut input, &commit::staging(data)).and_then(|()| io::copy(&mut input, &mut io::sink()));
            received.context("receive the state in", data)?;
        }
        Action::Exchange => provisional::install(data)?,
        Action::Revert => provisional::revert(data, args.upgrade.as_deref().unwrap_or_default())?,
        Action::Confirm => provisional::confirm(data)?,
        Action::Hold => {
            signal_gateway(Signal::USR1)?;
            // The gateway responds when no request is in flight.
            get(GATEWAY_PORT, "/.rest", DRAIN_TIMEOUT).context("drain", "the gateway")?;
        }
        Action::GoOn => signal_gateway(Signal::USR2)?,
        Action::Counters => {
            let counters =
                get(ADMIN_PORT, "/counters", admin::TIMEOUT).context("read", "the counters of the process")?;
            ui.write(&format!("{counters}\n"))?;
        }
        Action::Members => {
            let members = get(ADMIN_PORT, "/members", admin::STATUS_TIMEOUT).context("read", "the members")?;
            ui.write(&format!("{members}\n"))?;
        }
        Action::Report => ui.write(&format!("{}\n", serde_json::json!(HostReport::collect(data)?)))?,
        Action::Admit => wait_until_admitted(args.upgrade.as_deref().unwrap_or_default(), ui)?,
        Action::RollOut => super::deploy::base::roll_out(ui)?,
        Action::Admin => super::admin::run_in_pod(&args.member.command)?,
        Action::Bench => suki_benches::remote::agent::serve(ui.stream()).context("serve", "the measurement")?,
        Action::Start => args.member.start(data, ui)?,
        Action::Job => job::run(&args.member, data, &args.shared.clone().unwrap_or_default(), ui)?,
        Action::Create => args.member.create(data)?,
        Action::Cut => suki_deploy::backup::serve(data, io::stdin(), ui.stream())?,
        Action::Programs => {
            files::open_executables(data).and_then(|all| pack(all, ui.stream())).context("send", data)?;
        }
    }
    Ok(())
}

fn wait() -> suki_supervisor::Result<()> {
    let stop = StopSignal::listen()?;
    while stop.received().is_none() {
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Waits until the record has the line `version`, or belongs to `deploy`. Fails on a stop signal.
fn wait_until_admitted(version: &str, ui: &Ui) -> suki_supervisor::Result<()> {
    let (stop, file, mut is_reported) =
        (StopSignal::listen()?, Path::new(MEMBER_RECORD).with_file_name(Base::ADMITTED), false);
    loop {
        match std::fs::read_to_string(&file) {
            Ok(admitted) if admitted.lines().any(|line| line == version) => return Ok(()),
            // While the node updates the record, a name can briefly lead nowhere.
            Err(_) if std::fs::symlink_metadata(&file).is_err() => return Ok(()),
            _ if std::mem::replace(&mut is_reported, true) => {}
            _ => ui.say(&format!(
                "{version} does not start until its rollout Job admits it; the annotation suki-opt/rollout of the Service has the reason"
            )),
        }
        stop.check()?;
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Fails unless every executable in `dir` reaches its own code.
fn start_all(dir: &Path) -> Result<(), Problem> {
    let entries = std::fs::read_dir(dir).context("read", dir)?;
    for path in entries.flatten().map(|entry| entry.path()).filter(|path| Compiled::is_at(path)) {
        let output = Command::new(&path).arg("--help").output_tied().context("start", &path)?;
        // A usage error has a small exit code. The loader exits with 127, and an unknown instruction raises a signal.
        if output.status.code().is_none_or(|code| code >= 126) {
            let lines = String::from_utf8_lossy(&output.stderr).lines().map(Into::into).collect();
            return Err(
                Problem::could_not_run(format!("{} {}", path.display(), describe_exit(output.status))).notes(lines)
            );
        }
    }
    Ok(())
}

/// Signals the gateway, which is the first process of its pod.
fn signal_gateway(signal: Signal) -> suki_supervisor::Result<()> {
    kill_process(Pid::INIT, signal).map_err(io::Error::from).context("signal", "the gateway")
}

fn get(port: u16, path: &str, timeout: Duration) -> io::Result<String> {
    let stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(timeout))?;
    admin::get(stream, path)
}
