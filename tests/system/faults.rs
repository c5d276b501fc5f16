//! What goes wrong. A process of the optimised Paxos is killed, or stopped for ever, under load: the others go on, nothing that was
//! acknowledged is lost or done twice, and the history is linearizable.

use crate::support::runs::{assert_all_answered, cache, instances, ran, runner, tried, wait_until};
use crate::support::{command, fresh, names_in, run, scratch, suki_opt};
use harness::{Child, Folder, Service, Signal};
use serde_json::Value;
use std::io::Write;
use std::os::unix::fs::FileTypeExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Locations of the plan, with the members that the program gives them.
const MEMBERS: [(&str, u64); 4] = [("proposers", 2), ("acceptors", 3), ("replicas", 3), ("proposers_helper", 2)];

/// Runs the plan; halfway `blow`, `--kill` or `--freeze`, hits `victim`. Every request is answered all the same.
#[track_caller]
fn check(blow: &str, victim: &str) -> Value {
    let report = ran(&["examples/paxos.ir", "--seconds", "4", "--settle", "15", blow, victim]);
    assert_all_answered(&report, &format!("{blow} {victim}"));
    assert_eq!(report["linearizable"]["verdict"], "holds", "{blow} {victim}: {report}");
    let calls = report["roles"].as_array().into_iter().flatten();
    assert!(calls.filter_map(|role| role["syscalls_per_command"].as_f64()).sum::<f64>() > 0.0, "{report}");
    report
}

#[test]
#[ignore = "slow: runs Paxos under load for several seconds"]
fn the_leader_stops_for_ever() {
    let report = check("--freeze", "proposers/0/0");
    assert!(report["client"]["retried"].as_u64() > Some(0), "clients have to find the standby: {report}");
}

#[test]
#[ignore = "slow: runs Paxos under load for several seconds"]
fn a_helper_of_the_leader_is_killed() {
    let report = check("--kill", "proposers_helper/0/1");
    assert!(report["client"]["reconnects"].as_u64() > Some(0), "the leader stops with its helper: {report}");
}

#[test]
fn an_acceptor_is_killed() {
    check("--kill", "acceptors/1/0");
}

#[test]
#[ignore = "campaign: runs Paxos twice for each of its processes"]
fn a_long_campaign_kills_and_freezes_every_process() {
    let report = check("--kill", "proposers/1/0");
    for (name, count) in instances(&report) {
        let (_, members) = MEMBERS.iter().find(|(location, _)| *location == name).expect("the plan has no others");
        let parts = count / members;
        for (member, part) in (0..*members).flat_map(|member| (0..parts).map(move |part| (member, part))) {
            let victim = format!("{name}/{member}/{part}");
            check("--kill", &victim);
            check("--freeze", &victim);
        }
    }
}

#[test]
fn durable_processes_come_back_with_their_state() {
    let state = fresh("durable-state");
    let state = state.to_str().expect("the path is UTF-8");
    for victim in ["all", "coordinator/0/0"] {
        let program = ["examples/two_pc.ir", "--plan", "source", "--seconds", "2", "--kill", victim];
        // So little log that there are snapshots.
        let report = ran(&[&program[..], &["--data", state, "--log-bytes", "200000"]].concat());
        assert_all_answered(&report, victim);
        assert!(report["client"]["reconnects"].as_u64() > Some(0), "{victim}: {report}");
        assert_eq!(report["client"]["atomic"]["verdict"], "holds", "{victim}: {report}");
    }
    let names = names_in(Path::new(state).join("coordinator-0-0"), "");
    assert!(names.iter().any(|name| name.starts_with("state.")), "{names:?}");
    assert!(!names.contains(&"turns.0".to_string()), "it is in the snapshot: {names:?}");
}

/// The front forgets everything when it ends, and asks the store, which does not.
const FRONT: &str = r#"
use std::collections::BTreeMap;
struct Put { seq: u64, key: u64 }
process front;
#[durable] process store;
external clients;
let asked = clients.input::<Put>("puts").send(front);
let counts = asked.send(store).map(|(client, put)| (put.key, (client, put.seq))).arrival_order()
    .scan(|| BTreeMap::new(), |counts: &mut BTreeMap<u64, u64>, (key, (client, seq)): (u64, (ClientId, u64)), out: &mut Vec<(ClientId, (u64, u64))>| {
        let count = counts.entry(key).or_insert(0);
        *count += 1;
        out.push((client, (seq, *count)));
    });
clients.output("counts", counts.send(front));
workload {
    drive("puts", |i, rng| Put { seq: i, key: rng.below(10) });
    answer("puts", "counts", |put, count| put.seq == count.0);
    observe("counts", bag);
}
"#;

#[test]
#[ignore = "slow: builds its own program"]
fn one_location_can_be_durable_alone() {
    let (file, state) = (scratch("front.ir", FRONT), fresh("front-state"));
    let [file, state] = [&file, &state].map(|path| path.to_str().expect("the path is UTF-8"));
    let program = [file, "--plan", "source", "--seconds", "2", "--kill", "store/0/0", "--data", state];
    let report = ran(&program);
    assert_all_answered(&report, "");
    assert_eq!(
        names_in(state, ""),
        [".gitignore", "plan.ir", "plan.manifest", "programs", "store-0-0", "store-0-0.started"]
    );
}

#[test]
fn a_partly_durable_program_is_not_served_on_a_new_directory() {
    let file = scratch("served_front.ir", FRONT);
    let state = fresh("served-front-state");
    let [file, state] = [&file, &state].map(|path| path.to_str().expect("the path is UTF-8"));
    let mut serve = command(&["run", file, "--plan", "source", "--http", "0", "--data", state]);
    run(serve.env("SUKI_CACHE", cache())).exits(2, "durable peers would refuse `front`");
}

/// Wherever in a turn a crash happens, others notice no more than a pause.
#[test]
#[ignore = "slow: builds its own programs"]
fn simulated_processes_come_back_with_their_state() {
    let programs = ["examples/two_pc.ir", "examples/kvs.ir"];
    let flags = ["--durable", "--faults", "restart,pause,delay", "--seeds", "300", "--build", "dev"];
    let args = [&["simulate"], &programs[..], &flags, &["--message-format", "json"]].concat();
    let run = run(command(&args).env("SUKI_CACHE", cache())).succeeds();
    let reports: Vec<Value> =
        serde_json::Deserializer::from_str(&run.stdout).into_iter().map_while(Result::ok).collect();
    assert_eq!(reports.len(), 2 * programs.len(), "{run:?}");
    for report in reports {
        assert!(report["faults"]["restart"].as_u64() > Some(100), "{report}");
    }
}

/// Processes are driven again by clients that they do not know yet, also while the leader says nothing.
#[test]
#[ignore = "slow: runs Paxos under load for several seconds"]
fn clients_come_again() {
    let at = fresh("clients-at");
    let mut served = Service::of(runner(&["examples/paxos.ir", "--plan", "source", "--serve"]).arg(&at));
    let drive = || run(Command::new(served.run_path("bin/client")).args(["--seconds", "1", "--membership"]).arg(&at));
    let strike = |signal| assert_eq!(served.signal(signal, "/bin/proposers --member 0 "), 1);
    let [first, second] = [drive(), drive()];
    strike(Signal::STOP);
    let third = drive();
    strike(Signal::CONT);
    assert!(served.stop(Signal::INT).success());
    served.assert_clean();
    for (run, is_frozen) in [(first, false), (second, false), (third, true)] {
        assert_all_answered(&run.report(), &run.stderr);
        assert_eq!(run.stderr.contains("continuing without a process: proposers/0/0"), is_frozen, "{run:?}");
    }
}

/// All sockets of the run in `runs`: those of processes, and those of their metrics.
fn sockets(runs: &Path) -> Vec<PathBuf> {
    let below = |folder: &Path| std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let files = below(runs).flat_map(|run| below(&run).collect::<Vec<_>>());
    files.filter(|path| path.metadata().is_ok_and(|metadata| metadata.file_type().is_socket())).collect()
}

#[test]
#[ignore = "slow: runs Paxos under load for several seconds"]
fn noise_on_every_port_does_no_harm() {
    let runs = Folder::new();
    let fused = ["--target", "loopback", "--flush", "each", "--colocate", "proposers,acceptors,replicas"];
    let args = [&["examples/paxos.ir", "--seconds", "3", "--message-format", "json"], &fused[..]].concat();
    let child = Child::start(runner(&args).env("TMPDIR", &*runs).stdout(Stdio::piped()).stderr(Stdio::piped()));
    // Three processes, each with its port and its metrics.
    wait_until("start", || sockets(&runs).len() == 6);
    let mut noise = fastrand::Rng::with_seed(1);
    for round in 0..60 {
        for socket in sockets(&runs) {
            let Ok(mut stream) = UnixStream::connect(&socket) else { continue };
            let start: &[u8] = [&b"suki"[..], harness::raw::REQUEST_LINE, b""][round % 3];
            let bytes: Vec<u8> = start.iter().copied().chain((0..round * 50).map(|_| noise.u8(..))).collect();
            // It may be closed before all of it was written.
            let _ = stream.write_all(&bytes);
        }
    }
    let report = child.finish().succeeds().json();
    assert_eq!(report["linearizable"]["verdict"], "holds", "{report}");
    runs.assert_unused();
}

#[test]
fn whoever_nobody_can_do_without_is_missed() {
    let victim = ["--seconds", "1", "--settle", "1", "--kill", "leader/0/0"];
    tried(&[&["examples/voting.ir", "--plan", "source"], &victim[..]].concat()).exits(1, "lost");
    suki_opt(&["run", "examples/voting.ir", "--kill", "leader/0/0", "--freeze", "leader/0/0"])
        .exits(2, "cannot be used with");
    let wrong = ["examples/voting.ir", "--plan", "source", "--kill", "leader/0/1"];
    tried(&wrong).reports(2, &["no process is called `leader/0/1`", "did you mean `leader/0/0`?"]);
}
