//! Without root and without control groups, each emulated machine stays within its CPU quota.
//!
//! The test runs copies of its own executable: one as the unprivileged harness, and three as servers that always have work. Two of the
//! servers share a machine, and the third works on a second thread. Other load on the host can only lower their use of the CPU.

#![cfg(target_os = "linux")]

use std::hint::black_box;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::sync_channel;
use std::{env, fs};
use suki_benches::cluster::{Cluster, RunOptions, measure};
use suki_benches::process::Spec;
use suki_benches::quota::Quota;
use suki_benches::run::Quotas;
use suki_runtime::CpuThrottle;

const TEST: &str = "each_machine_stays_within_its_quota";
const NOBODY: u32 = 65_534;

/// Gets this executable, the name of the test, the role, and `--slow-cpu SHARE`.
const SERVER: &str = r#"ROLE=$2 SHARE=$4 exec "$0" --exact "$1""#;

/// Waits for the servers, and then measures for two seconds.
const CLIENT: &str = r#"
for _ in $(seq 600); do [ -e host ] && [ -e guest ] && [ -e threaded ] && break; sleep 0.05; done
echo '{"event":"begin"}'
sleep 2
echo '{"event":"end"}'
echo '{"event":"result","seconds":2,"measured":1,"throughput_per_s":1,"latency_ns":{"p50":1,"p99":1},"lost":0,"duplicated":0,"wrong":0}'
read -r _
"#;

#[test]
fn each_machine_stays_within_its_quota() {
    match env::var("ROLE").as_deref() {
        Ok("harness") => check_machines(),
        Ok(role @ ("host" | "guest" | "threaded")) => serve(role),
        _ => run_unprivileged(),
    }
}

/// Runs the harness from a directory that any user can reach.
fn run_unprivileged() {
    let directory = tempfile::tempdir_in("/tmp").expect("a directory");
    let copy = directory.path().join("test");
    fs::copy(env::current_exe().expect("it has a path"), &copy).expect("it can be copied");
    let mut command = Command::new(copy);
    // Only root can give the directory away.
    if std::os::unix::fs::chown(directory.path(), Some(NOBODY), Some(NOBODY)).is_ok() {
        command.uid(NOBODY).gid(NOBODY);
    }
    let output = command.args(["--exact", TEST]).env("ROLE", "harness").current_dir(&directory).output();
    let output = output.expect("the copy starts");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && stdout.contains("1 passed"), "{stdout}");
}

fn check_machines() {
    let shell = |name: &str, args: &[&str]| Spec {
        name: name.into(),
        role: name.into(),
        program: "sh".into(),
        args: args.iter().map(ToString::to_string).collect(),
        quota: None,
        host: None,
        admin: None,
    };
    let server = |name: &str, host: Option<&str>| Spec {
        quota: Quota::of_core(0.05).ok(),
        host: host.map(String::from),
        ..shell(name, &["-c", SERVER, "./test", TEST, name])
    };
    let servers = vec![server("host", None), server("guest", Some("host")), server("threaded", None)];
    let cluster = Cluster { servers, client: shell("client", &["-c", CLIENT]), logs: "logs".into(), relays: None };
    let run = measure(&cluster, &RunOptions { slow_cpu: true, stop: &|| None }).expect("the cluster runs");

    assert_eq!(run.kept_by, Quotas::Processes);
    // The utilisation of a host includes its guest. A quota for each process or thread would give 2 or more.
    assert!(run.locations.iter().all(|it| it.cpu_ns > 0 && it.utilisation < 1.25), "{:#?}", run.locations);
    for role in ["host", "guest", "threaded"] {
        let algorithm = fs::read_to_string(role).expect("the server has started");
        assert_eq!(Some(algorithm.as_str()), suki_benches::congestion::algorithm());
    }
}

/// Works in short turns until the harness ends. A file named after the role signals the start.
fn serve(role: &str) {
    suki_runtime::parent_watch::watch(Path::new("nothing")).expect("a thread starts");
    let work = || black_box((0..20_000u64).map(black_box).sum::<u64>());
    let (results, next_result) = sync_channel(0);
    std::thread::spawn(move || while results.send(work()).is_ok() {});
    let mut throttle = CpuThrottle::new(env::var("SHARE").expect("it is set").parse().expect("it is a number"));
    fs::write(role, congestion_control()).expect("the directory can be written");
    loop {
        black_box(if role == "threaded" { next_result.recv().expect("the thread runs") } else { work() });
        throttle.throttle();
    }
}

/// Returns the algorithm that both ends of a connection of this process have.
fn congestion_control() -> String {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
    runtime.block_on(async {
        let listener = suki_runtime::bind_tcp("127.0.0.1:0").await.expect("there is a free port");
        let address = suki_runtime::Address::Tcp(listener.local_addr().expect("it is bound").to_string());
        let Ok((suki_runtime::Reading::Tcp(connected), _)) = suki_runtime::connect(&address).await else {
            panic!("cannot connect to {address}")
        };
        let (accepted, _) = listener.accept().await.expect("a connection waits");
        let ends = [connected.as_ref(), &accepted];
        let [one, other] = ends.map(|end| rustix::net::sockopt::tcp_congestion(end).expect("it is open"));
        assert_eq!(one, other);
        one
    })
}
