//! `suki-opt member`, and `run` and `upgrade` while members are lost.
//!
//! The service is `examples/store.ir` or its twin in Rust, under a load that checks linearizability. The long campaign kills all
//! processes 200 times: `cargo test --workspace --test system members::long_campaign -- --ignored`.
//!
//! The tests with `bounded_latency` in their names need the CPU to themselves: an election among unoptimized processes takes seconds
//! if they have to wait for it.

pub mod cluster;
mod load;
mod refusals;
mod released;

use crate::support::runs::{cached, ran, wait_until};
use crate::support::{fresh, read, run, suki_opt};
use cluster::{Cluster, Program};
use harness::Signal;
use load::Load;
use serde_json::json;
use std::time::Duration;

const STORE: &str = "examples/store.ir";
const READY: [&str; 3] = ["ready"; 3];

fn started(program: Program) -> Cluster {
    let mut service = Cluster::new(program);
    service.start();
    service.await_nodes(&READY);
    service
}

/// Starts the Rust store with a plan that gives each node helpers.
fn started_with_helpers() -> Cluster {
    let mut service = Cluster::new(Program::Rust);
    service.ok("plan --max-machines 9");
    service.start();
    service.await_nodes(&READY);
    assert!(service.processes("--admin").len() > 3, "the plan has helpers");
    service
}

/// Deletes the folder of every member in turn and replaces the member, then goes from 3 to 5 members and back.
fn check_replacing_and_resizing(mut service: Cluster) {
    let load = Load::default();
    let longest = load.during(service.gateway(), || {
        for slot in 0..3 {
            service.unmount(&format!("nodes-{slot}-0"));
            wait_until("the report", || {
                service.log().contains(&format!("member replace {} nodes/{slot}`", service.data.display()))
            });
            assert!(service.list().contains(&format!("nodes/{slot} lost")));
            load.progress();
            service.refused(
                &format!("member replace DIR nodes/{}", (slot + 1) % 3),
                1,
                &format!("nodes/{slot} is lost"),
            );
            service.ok(&format!("member replace DIR nodes/{slot}"));
            assert_eq!(service.list(), "nodes/0 ready, nodes/1 ready, nodes/2 ready");
        }
        service.ok("member scale DIR nodes=5");
        service.await_nodes(&["ready"; 5]);
        // Five members tolerate two losses, which shows that the new ones vote.
        ["nodes-0-0", "nodes-1-0"].into_iter().for_each(|name| drop(service.unmount(name)));
        service.await_nodes(&["lost", "lost", "ready", "ready", "ready"]);
        load.progress();
        ["nodes/0", "nodes/1"].into_iter().for_each(|name| drop(service.ok(&format!("member replace DIR {name}"))));
        service.ok("member scale DIR nodes=3");
        assert!(!service.data.join("nodes-4-0").exists() && service.data.join("retired/nodes-4-0").exists());
        assert!(service.processes("--member 4").is_empty());
        // Two of the remaining three are a majority only if the retired ones no longer count.
        service.ok("member replace DIR nodes/2");
    });
    assert!(longest < Duration::from_secs(1), "a request took {longest:?}");
    service.end(Signal::TERM);
    service.start();
    load.during(service.gateway(), || service.await_nodes(&READY));
}

#[test]
#[ignore = "slow: builds a program, and changes its members under load"]
fn every_member_of_a_generated_program_is_replaced_with_bounded_latency() {
    check_replacing_and_resizing(started(Program::Ir(STORE.into())));
}

#[test]
#[ignore = "slow: changes members under load"]
fn every_member_of_a_rust_program_with_helpers_is_replaced_with_bounded_latency() {
    check_replacing_and_resizing(started_with_helpers());
}

#[test]
#[ignore = "slow: starts a service several times"]
fn run_and_upgrade_work_while_a_minority_is_lost() {
    let (mut service, load) = (started(Program::Rust), Load::default());
    load.during(service.gateway(), || drop(service.ok("member scale DIR nodes=4")));
    service.end(Signal::KILL);
    service.unmount("nodes-1-0");
    service.ok("plan --max-machines 9");
    service.ok("upgrade DIR");
    assert!(!service.data.join("nodes-1-0").exists() && !service.data.join("nodes-4-0").exists());
    service.start();
    assert!(service.log().contains("nodes/1 is lost"), "{}", service.log());
    load.during(service.gateway(), || drop(service.ok("member replace DIR nodes/1")));
    service.await_nodes(&["ready"; 4]);
    service.ok("migrate DIR --live --plan source");
    load.during(service.gateway(), || assert_eq!(service.processes("--admin").len(), 4));
    service.end(Signal::TERM);
    (0..4).for_each(|slot| drop(service.unmount(&format!("nodes-{slot}-0"))));
    assert!(!service.try_start() && service.log().contains("`cargo run -- restore`"), "{}", service.log());
}

#[test]
#[ignore = "slow: starts a service several times"]
fn a_change_survives_the_end_of_its_command_and_of_the_supervisor() {
    let (mut service, load) = (started(Program::Rust), Load::default());
    for (change, count) in [("scale DIR nodes=5", 5), ("replace DIR nodes/0", 5), ("scale DIR nodes=3", 3)] {
        load.during(service.gateway(), || {
            service.refused(&format!("member {change} --timeout 0"), 1, "repeat the command")
        });
        service.end(Signal::KILL);
        service.start();
        load.during(service.gateway(), || drop(service.ok(&format!("member {change}"))));
        service.await_nodes(&vec!["ready"; count]);
    }
    service.refused("member scale DIR nodes=8", 2, "1 to 7 members");
    service.refused("member replace DIR nodes/5", 2, "has no member");
    service.refused("member replace DIR node/0", 2, "`nodes`");
}

#[test]
#[ignore = "slow: starts a service several times"]
fn a_member_with_a_damaged_log_is_left_out_until_it_is_replaced() {
    let (mut service, load) = (started(Program::Rust), Load::default());
    load.during(service.gateway(), || {});
    service.end(Signal::KILL);
    std::fs::write(service.data.join("nodes-0-0/turns.0"), [7; 5_000]).expect("it can be written");
    service.start();
    load.during(service.gateway(), || {
        service.await_nodes(&["failing", "ready", "ready"]);
        service.ok("member replace DIR nodes/0");
    });
    assert!(service.data.join("retired/nodes-0-0/turns.0").exists());
}

/// The others forget the writes that a member has missed, so it needs a transfer of state. In the end, only it can have passed them on.
#[test]
#[ignore = "slow: writes large values"]
fn a_member_that_was_away_for_long_catches_up_by_itself() {
    let service = started(Program::Rust);
    let away = service.unmount("nodes-2-0");
    service.await_nodes(&["ready", "ready", "lost"]);
    let call = |key: usize, op| service.call(&json!({ "key": key.to_string(), "op": op }));
    let value = |number: usize| format!("{number:050000}");
    (0..200).for_each(|number| drop(call(number % 20, json!({ "Write": value(number) }))));
    std::thread::sleep(Duration::from_secs(4));
    std::fs::rename(away, service.data.join("nodes-2-0")).expect("it is there");
    service.await_nodes(&READY);
    ["nodes/0", "nodes/1"].into_iter().for_each(|name| drop(service.ok(&format!("member replace DIR {name}"))));
    assert!((0..20).all(|key| call(key, json!("Read"))["value"] == value(180 + key)));
}

/// Kills all processes, or only the last one, so many times. Each kill follows acknowledged writes.
fn check_kills(service: &Cluster, rounds: u64) {
    let load = Load::default();
    load.during(service.gateway(), || {
        for round in 0..rounds {
            assert!(service.signal(Signal::KILL, "--admin") > 0);
            load.progress();
            if round % 4 == 0 {
                service.await_nodes(&READY);
                service.processes("--admin").pop().expect("it has processes").signal(Signal::KILL);
                load.progress();
            }
            std::thread::sleep(Duration::from_millis(round * 37 % 300));
        }
    });
    service.await_nodes(&READY);
    assert!(!service.log().contains("warning"), "{}", service.log());
}

#[test]
#[ignore = "slow: kills a service several times"]
fn killing_all_processes_loses_nothing() {
    check_kills(&started_with_helpers(), 5);
}

#[test]
#[ignore = "campaign: kills all processes 200 times, for each back end"]
fn long_campaign_of_kills() {
    std::thread::scope(|scope| {
        scope.spawn(|| check_kills(&started_with_helpers(), 200));
        check_kills(&started(Program::Ir(STORE.into())), 200);
    });
}

#[test]
#[ignore = "slow: builds a program"]
fn the_load_driver_ignores_vacant_slots_and_follows_a_new_leader_with_bounded_latency() {
    let data = fresh("members-driver");
    let flags = ["--plan", "source", "--seconds", "2", "--rate", "500", "--kill", "nodes/0/0", "--data"];
    let report = ran(&[&[STORE], &flags[..], &[data.to_str().expect("it is UTF-8")]].concat());
    assert_eq!(report["linearizable"]["verdict"], "holds", "{report}");
    assert!(report["latency_ns"]["max"].as_u64().is_some_and(|max| max < 1_000_000_000), "{report}");
}

#[test]
#[ignore = "slow: builds a program"]
fn workers_without_a_disk_are_killed_and_scaled_and_each_job_has_one_result() {
    let mut service = Cluster::new(Program::Ir("tests/simulation/programs/jobs.ir".into()));
    service.start();
    let workers = || service.processes("/workers ");
    let change = || {
        for count in [16, 2] {
            service.ok(&format!("member scale DIR workers={count}"));
            assert_eq!(workers().len(), count);
            for round in 0..50 {
                if let Some(worker) = workers().iter().cycle().nth(round) {
                    worker.signal(Signal::KILL);
                }
                std::thread::sleep(Duration::from_millis(40));
            }
        }
    };
    std::thread::scope(|scope| {
        let changes = scope.spawn(change);
        while !changes.is_finished() {
            service.drive();
        }
    });
    assert!(!service.data.join("workers-0-0").exists() && !service.log().contains("warning"), "{}", service.log());
}

#[test]
#[ignore = "slow: builds two programs"]
fn a_fixed_cluster_that_has_lost_a_member_adopts_rejoin() {
    let mut service = Cluster::new(Program::Ir("examples/paxos.ir".into()));
    let put = |service: &Cluster, value: u64| service.call(&json!({ "op": { "Put": [1, value] } }))["value"].as_u64();
    service.start();
    assert_eq!(put(&service, 1), None);
    service.end(Signal::TERM);
    service.unmount("acceptors-1-0");
    service.start();
    assert_eq!(put(&service, 2), Some(1));
    service.refused("member replace DIR acceptors/1", 1, "#[rejoin]");
    service.end(Signal::KILL);
    let text = read("examples/paxos.ir")
        .replace("cluster proposers", "#[rejoin] cluster proposers")
        .replace("cluster acceptors", "#[rejoin] #[slots(5)] #[durable] cluster acceptors")
        .replace("cluster replicas", "#[rejoin] #[durable(lazy)] cluster replicas");
    let file = crate::support::scratch("paxos_rejoin.ir", text);
    let upgrade = format!("upgrade DIR {} --plan source --build dev", file.display());
    service.refused(&upgrade, 1, "--drop proposers");
    service.ok(&format!("{upgrade} --drop proposers"));
    service.program = Program::Ir(file);
    service.start();
    let changes = [
        "replace DIR acceptors/1",
        "replace DIR acceptors/0",
        "scale DIR acceptors=5",
        "replace DIR replicas/0",
        "replace DIR proposers/0",
    ];
    for (value, change) in (3..).zip(changes) {
        service.ok(&format!("member {change}"));
        assert_eq!(put(&service, value), Some(value - 1), "{change}");
    }
}

#[test]
#[ignore = "slow: generates a workspace"]
fn a_workspace_has_no_platform_files_and_init_creates_its_founders() {
    let service = Cluster::new(Program::Ir(STORE.into()));
    let code = service.folder.join("code").display().to_string();
    run(&mut cached(&[STORE, "--max-machines", "3", "--emit", &format!("rust={code}")])).exits(0, "no `deploy/`");
    assert!(!service.folder.join("code/deploy").exists());
    service.ok(&format!("member init DIR {code}"));
    assert_eq!([2, 3].map(|slot| service.data.join(format!("nodes-{slot}-0/identity")).exists()), [true, false]);
    service.refused(&format!("member init DIR {code} nodes/3"), 2, "--join");
    service.ok(&format!("member init DIR {code} nodes/3 --join"));
}

#[test]
fn a_rust_program_creates_its_founders_and_needs_a_service_for_changes() {
    let service = Cluster::new(Program::Rust);
    service.ok("member init DIR nodes/1");
    assert!(service.data.join("nodes-1-0/identity").exists() && !service.data.join("nodes-0-0").exists());
    service.refused("member list DIR", 2, "no service is running");
    service.refused("member replace DIR nodes-1-0", 2, "such as nodes/1");
}

#[test]
fn certificates_cover_vacant_slots() {
    let out = fresh("members-tls");
    assert_eq!(suki_opt(&["certificates", STORE, "--out", out.to_str().expect("it is UTF-8")]).code, 0);
    assert_eq!([6, 7].map(|slot| out.join(format!("nodes-{slot}-0/tls.crt")).exists()), [true, false]);
}
