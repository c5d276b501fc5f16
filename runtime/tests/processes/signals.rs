//! Real processes: this test program runs itself again as one of them.

use crate::cluster::Cluster;
use crate::echo::{CLIENTS, ECHO_PLACE, LEADER_PLACE, Leader, PLAN, REPLIES, REQUESTS, echoing};
use harness::{Child, Folder, Signal};
use std::process::Command;
use suki_runtime::{ExitReason, Membership, Options, run};
use tokio::signal::unix::SignalKind;

/// The folder of the child's membership; without it the child's test does nothing.
const FOLDER: &str = "SUKI_TEST_FOLDER";

/// The folder of its certificates, if it has some.
pub const TLS: &str = "SUKI_TEST_TLS";

/// Not a test of its own: the leader in a process of its own.
#[test]
fn child() {
    let Ok(folder) = std::env::var(FOLDER) else { return };
    let membership = Membership::read(folder.as_ref()).expect("it is a folder");
    let mut options = Options::new(0, 0, membership);
    options.admin = Some("127.0.0.1:0".parse().expect("it is an address"));
    options.tls = std::env::var_os(TLS).map(Into::into);
    let ended = run(&PLAN, LEADER_PLACE.process, options, Box::new(Leader::default())).expect("it starts");
    std::process::exit(i32::from(ended.code()));
}

fn spawn(folder: &Folder) -> Child {
    Child::start(command(folder).stderr(std::process::Stdio::null()))
}

/// The leader in a process of its own, which logs to standard error.
pub fn command(folder: &Folder) -> Command {
    let program = std::env::current_exe().expect("it has a name");
    let mut command = Command::new(program);
    command.args(["--exact", "signals::child", "--nocapture"]).env(FOLDER, &**folder);
    command.stdout(std::process::Stdio::null());
    command
}

/// Sends a signal under load.
fn ends_when_its_work_is_done(signal: Signal) {
    let cluster = Cluster::new(&PLAN, true);
    let mut child = spawn(&cluster.folder);
    let echo = cluster.start(ECHO_PLACE, echoing);
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    for value in 0..1_000u64 {
        client.send(REQUESTS, &value);
    }
    assert_eq!(client.receive::<u64>().expect("a reply"), (REPLIES, 1));
    child.signal(signal);
    // What it had taken in is answered.
    let mut replies = 1;
    while let Ok((_, value)) = client.receive::<u64>() {
        replies += 1;
        assert_eq!(value, replies);
    }
    assert!(replies <= 1_000);
    assert_eq!(child.wait().code(), Some(0));
    assert_eq!(echo.stop(), ExitReason::Stopped);
}

#[test]
fn sigterm_ends_a_process_when_its_work_is_done() {
    ends_when_its_work_is_done(Signal::TERM);
}

#[test]
fn ctrl_c_does_the_same() {
    // Tests in the background of a script ignore SIGINT, and so would the child. It does not inherit a handler.
    if suki_runtime_base::signal::is_ignored(SignalKind::interrupt().as_raw_value()) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
        runtime.block_on(async { tokio::signal::unix::signal(SignalKind::interrupt()).map(drop) }).expect("a handler");
    }
    ends_when_its_work_is_done(Signal::INT);
}

#[test]
fn a_killed_process_is_missed_and_not_waited_for() {
    let cluster = Cluster::new(&PLAN, true);
    let mut child = spawn(&cluster.folder);
    let echo = cluster.start(ECHO_PLACE, echoing);
    cluster.wait_health(ECHO_PLACE, "\"ready\":true");
    child.stop(Signal::KILL);
    cluster.wait_health(ECHO_PLACE, "\"missing\":[\"leader/0/0\"]");
    let mut again = spawn(&cluster.folder);
    assert_eq!(again.wait().code(), Some(i32::from(ExitReason::Fenced(String::new()).code())));
    assert_eq!(echo.stop(), ExitReason::Stopped);
}
