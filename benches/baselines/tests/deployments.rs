//! Every deployment answers every request once, and correctly. All roles run in this process, over real sockets.

use clap::Parser;
use suki_baselines::cli::Cli;
use suki_baselines::client::Report;
use suki_baselines::deployment::{Deployment, Process, Processes};
use suki_baselines::paxos::Quorum;

const REQUESTS: u64 = 5_000;

fn run(processes: Processes, flags: &[&str], load: &[&str]) -> Report {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
    tokio::task::LocalSet::new().block_on(&runtime, async {
        for Process { args, .. } in processes.servers {
            tokio::task::spawn_local(parse(args, flags).run(|_| {}));
        }
        let client = parse(processes.client, &[&["--outstanding", "20"], load, flags].concat());
        client.run(|_| {}).await.expect("the sockets work").expect("clients report")
    })
}

fn parse(args: Vec<String>, flags: &[&str]) -> Cli {
    let flags = flags.iter().map(|flag| (*flag).to_string());
    Cli::try_parse_from(["suki-baselines".to_string()].into_iter().chain(args).chain(flags)).expect("the flags exist")
}

fn check(deployment: &Deployment, flags: &[&str]) {
    let report = run(deployment.processes(), flags, &["--connections", "3", "--requests", &REQUESTS.to_string()]);
    assert!(report.is_right(), "{deployment:?} {flags:?}: {report:?}");
    assert_eq!(report.replies, REQUESTS, "{deployment:?} {flags:?}");
}

fn check_both(deployment: &Deployment) {
    check(deployment, &["--flush", "turn"]);
    check(deployment, &["--flush", "each"]);
}

#[test]
fn base() {
    for quorum in [Quorum::All, Quorum::Thrifty] {
        check_both(&Deployment::Base { quorum, replicas: 3, batch: 1 });
    }
    check_both(&Deployment::Base { quorum: Quorum::Thrifty, replicas: 3, batch: 7 });
}

#[test]
fn compartmentalized() {
    check_both(&Deployment::Compartmentalized { proxies: 3, replicas: 4, batch: 1 });
    check_both(&Deployment::Compartmentalized { proxies: 2, replicas: 3, batch: 7 });
}

#[test]
fn fused() {
    check_both(&Deployment::Fused { batch: 1 });
    check_both(&Deployment::Fused { batch: 7 });
}

#[test]
fn omni_paxos() {
    check_both(&Deployment::Omni { batch: 1 });
}

#[test]
fn two_phase_commit() {
    check_both(&Deployment::TwoPc { participants: 3 });
}

#[test]
fn two_phase_commit_on_disk() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = folder.path().to_str().expect("a path in UTF-8");
    let mut processes = Deployment::TwoPc { participants: 3 }.processes();
    for process in &mut processes.servers {
        process.args.extend(["--data".into(), data.into()]);
    }
    let report = run(processes, &[], &["--requests", "200"]);
    assert!(report.is_right() && report.replies == 200, "{report:?}");
    let journals = std::fs::read_dir(folder.path()).expect("it is there").flatten();
    let sizes: Vec<u64> = journals.map(|file| file.metadata().expect("it is there").len()).collect();
    assert!(sizes.len() == 4 && sizes.iter().all(|bytes| *bytes > 0), "{sizes:?}");
}

#[test]
fn a_slower_cpu_gets_there_too() {
    check(&Deployment::Base { quorum: Quorum::Thrifty, replicas: 3, batch: 1 }, &["--slow-cpu", "0.5"]);
}

#[test]
fn whole_waves_are_measured() {
    let base = Deployment::Base { quorum: Quorum::All, replicas: 3, batch: 1 };
    let report =
        run(base.processes(), &["--flush", "turn"], &["--connections", "3", "--warm-up", "0.01", "--seconds", "0.05"]);
    assert!(report.measured > 0 && report.measured.is_multiple_of(3 * 20), "{report:?}");
    assert!(report.is_right(), "{report:?}");
}
