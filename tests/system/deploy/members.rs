//! Deployments with `#[rejoin]` clusters: their objects, the start of a member's pod, and `member` against a simulated cluster.

use super::stand_in::{StandIn, name, waiting};
use crate::members::cluster::{Cluster, Program};
use crate::support::runs::{cached, wait_until};
use crate::support::{Run, command, fresh, in_rust, numbered, run, scratch, suki_opt, utf8};
use harness::{Child, Signal};
use serde_json::{Value, json};
use std::process::{Command, Stdio};

/// Two workers without disks, with room for eight.
pub const POOL: &str = r#"
use std::pool;
struct Job { id: u64, number: u64 }
process front;
#[rejoin] #[slots(8)] cluster workers[2];
external clients;
let jobs = clients.input::<Job>("requests").send(front);
let results = jobs.pool::<(ClientId, Job), (ClientId, Job)>(front, workers, |(client, job)| (client, Job { id: job.id, number: job.number * 7 }));
clients.output("replies", results);
workload {
    drive("requests", |i, _| Job { id: i, number: i });
    answer("requests", "replies", |request, reply| request.id == reply.id);
}
"#;

fn objects(file: &str) -> Vec<Value> {
    let list = run(&mut cached(&["deploy", file, "--plan", "source", "--dry-run"])).succeeds().json();
    list["items"].as_array().expect("it has items").clone()
}

#[test]
fn only_founders_have_pods_and_only_members_with_disks_have_claims() {
    let describe = |object: &Value| match object["kind"].as_str()? {
        "PodDisruptionBudget" => Some(format!("{} needs {}", name(object), object["spec"]["minAvailable"])),
        "StatefulSet" => {
            let command = object["spec"]["template"]["spec"]["containers"][0]["command"].as_array()?;
            let words: Vec<&str> =
                command.iter().filter_map(Value::as_str).take_while(|word| *word != "--member").collect();
            let claims = object["spec"]["volumeClaimTemplates"].as_array()?.len();
            Some(format!("{}, {claims} claims: {}", name(object), words.join(" ")))
        }
        _ => None,
    };
    let all = |file: &str| objects(file).iter().filter_map(describe).collect::<Vec<_>>();
    let node = |slot| {
        let flags = format!("--cluster nodes --process nodes/{slot}/0 --storage 0000000000000000 --lazy");
        format!("store-nodes-{slot}-0, 1 claims: suki-opt pod start /data {flags} -- nodes")
    };
    assert_eq!(all("examples/store.ir"), ["store-nodes-members needs 2".into(), node(0), node(1), node(2)]);
    let worker = |slot| format!("pool-workers-{slot}-0, 0 claims: suki-opt pod start /data -- workers");
    let expected =
        ["pool-workers-members needs 1".into(), "pool-front-0-0, 1 claims: front".into(), worker(0), worker(1)];
    assert_eq!(all(utf8(&scratch("pool.ir", POOL))), expected);
}

#[test]
fn terraform_makes_nodes_for_the_founders() {
    suki_opt(&["examples/store.ir", "--target", "gcp-n2-standard-4", "--max-machines", "3", "--emit", "terraform"])
        .prints(0, &["ceil(3 /"]);
}

#[test]
fn a_pod_starts_only_a_member_that_has_been_created_and_never_creates_it_again() {
    let dir = fresh("pod-member");
    let (data, record, started) = (dir.join("data"), dir.join("members"), dir.join("started"));
    std::fs::create_dir_all(&data).expect("a directory");
    let publish = |pending: bool| {
        let identity = json!({ "incarnation": { "generation": 1, "id": 10 }, "starts": 0, "is_outdated": false });
        let slot = json!({ "id": 10, "phase": "joining", "pending": pending.then_some(identity) });
        let members = json!({ "version": 1, "clusters": { "nodes": { "founders": 3, "slots": { "1": slot } } } });
        std::fs::write(dir.join("next"), json!({ "format": 1, "record": members }).to_string()).expect("a file");
        std::fs::rename(dir.join("next"), &record).expect("it is there");
    };
    // The process loses its fault domain at its first start, and fails at the second.
    let script = "echo >> \"$0\"; [ $(wc -l < \"$0\") = 1 ] && exit 3; exit 9";
    let pod = |action: &str| {
        let member = ["--cluster", "nodes", "--process", "nodes/1/0", "--storage", "a", "--record", utf8(&record)];
        command(&[&["pod", action, utf8(&data)], &member[..], &["--", "sh", "-c", script, utf8(&started)]].concat())
    };
    publish(true);
    let log = std::fs::File::create(dir.join("log")).expect("a file");
    let mut start = Child::start(pod("start").stdout(Stdio::null()).stderr(log));
    (0..2).for_each(|_| assert_eq!(run(&mut pod("create")).code, 0));
    wait_until("it waits", || std::fs::read_to_string(dir.join("log")).is_ok_and(|log| log.contains("waits until")));
    assert!(!started.exists());
    publish(false);
    assert_eq!(start.wait().code(), Some(9));

    std::fs::remove_dir_all(data.join("nodes-1-0")).expect("it was created");
    let [created, lost] = ["create", "start"].map(|action| run(&mut pod(action)));
    assert!(created.code == 2 && created.stderr.contains("has already been created"), "{created:?}");
    assert!(lost.code == 7 && lost.stderr.ends_with("nodes-1-0 is missing or empty\n"), "{lost:?}");
    assert_eq!(std::fs::read(started).expect("it has run"), b"\n\n");
}

#[test]
fn a_pod_lets_the_previous_executable_finish_a_lazy_log() {
    let (dir, old) = (fresh("pod-lazy"), in_rust("suki-store"));
    let (data, record, new) = (dir.join("data"), dir.join("members"), numbered(&old, "pod-lazy", 1));
    std::fs::create_dir_all(dir.join("at")).expect("a directory");
    assert_eq!(suki_opt(&["member", "init", utf8(&data), utf8(&old), "nodes/0"]).code, 0);
    let mut process = Command::new(&old);
    process.args(["--membership", utf8(&dir.join("at")), "--data", utf8(&data), "--durable", "yes"]);
    let mut process = Child::start(process.env("SUKI_PROCESS", "nodes").stderr(Stdio::null()));
    wait_until("it listens", || dir.join("at/nodes-0-0").exists());
    // Its first turn is on disk after the next maintenance round.
    std::thread::sleep(std::time::Duration::from_secs(1));
    process.stop(Signal::KILL);

    let slots = json!({ "0": { "id": 0, "phase": "active" } });
    let members = json!({ "version": 0, "clusters": { "nodes": { "founders": 3, "slots": slots } } });
    std::fs::write(&record, json!({ "format": 1, "record": members }).to_string()).expect("a file");
    for (program, has_snapshot) in [(&old, false), (&new, true)] {
        let member =
            ["--cluster", "nodes", "--process", "nodes/0/0", "--storage", "0", "--lazy", "--record", utf8(&record)];
        let mut start =
            command(&[&["pod", "start", utf8(&data)], &member[..], &["--", utf8(program), "--help"]].concat());
        let started = run(start.env("SUKI_PROCESS", "nodes"));
        assert_eq!(data.join("nodes-0-0/state.1").exists(), has_snapshot, "{started:?}");
    }
}

fn deploy(cluster: &StandIn, args: &[&str]) -> Run {
    let store = in_rust("suki-store");
    let all = ["deploy", utf8(&store), "--plan", "source", "--without-tls", "--load", "true", "--timeout", "4"];
    run(&mut cluster.command(&[&all, args].concat()))
}

fn member(cluster: &StandIn, action: &str, args: &[&str]) -> Run {
    run(&mut cluster.command(&[&["member", action, "--deployed", "store"], args].concat()))
}

/// The executable in the backup is a script, which stands for one that cannot load its snapshot while a file exists.
#[test]
#[ignore = "slow: takes and unpacks a backup"]
fn a_backup_that_cannot_be_loaded_is_not_deployed() {
    let (cluster, mut service) = (StandIn::new("unloadable"), Cluster::new(Program::Rust));
    service.start();
    service.end(Signal::TERM);
    let (flag, backup) = (cluster.dir.join("fails"), cluster.dir.join("backup"));
    let script =
        format!("#!/bin/sh\ntest ! -e '{}' && exec '{}' \"$@\"", flag.display(), in_rust("suki-store").display());
    let replace = r#"for it in $(ls | grep -v '[.]'); do rm "$it" && echo "$0" > "$it" && chmod +x "$it"; done"#;
    run(Command::new("sh").args(["-c", replace, &script]).current_dir(service.data.join("programs"))).succeeds();
    service.ok(&format!("backup DIR {}", backup.display()));
    std::fs::write(&flag, "").expect("a file");
    let refused = deploy(&cluster, &["--restore", utf8(&backup)]);
    assert!(refused.stderr.contains("cannot load its own snapshot") && identities(&cluster).is_empty(), "{refused:?}");
}

/// Returns the ID in the volume of each StatefulSet, if it has one.
fn identities(stand_in: &StandIn) -> Vec<Option<u64>> {
    let mut cluster = stand_in.cluster();
    let slots: Vec<u32> =
        (0..7).filter(|slot| cluster.find("statefulset", &format!("store-nodes-{slot}-0")).is_some()).collect();
    let identity = |slot| {
        let volume = stand_in.volume(&cluster.volume_name(&format!("store-nodes-{slot}-0-0")));
        let text = std::fs::read_to_string(volume.join(format!("nodes-{slot}-0/identity"))).ok()?;
        serde_json::from_str::<Value>(&text).ok()?["incarnation"]["id"].as_u64()
    };
    slots.into_iter().map(identity).collect()
}

#[test]
fn founders_are_created_once_and_a_rollout_continues_without_a_lost_one() {
    let cluster = StandIn::new("founders");
    cluster.cluster().intercept = Box::new(|call, _| {
        (call.contains("store-nodes-2-0-0") && call.contains("pod create"))
            .then(|| Err("command terminated with exit code 2".into()))
    });
    assert_eq!((deploy(&cluster, &[]).code, identities(&cluster)), (2, vec![Some(0), Some(0), None]));
    cluster.cluster().intercept = Box::new(|_, _| None);
    deploy(&cluster, &[]).succeeds();
    assert_eq!(identities(&cluster), [Some(0); 3]);

    let is_lost = |pod: &str, template: &Value| {
        let mut status = waiting("CrashLoopBackOff", 3);
        status["containerStatuses"][0]["lastState"]["terminated"] =
            json!({ "exitCode": 7, "message": "advice\nit is empty\n" });
        (pod == "store-nodes-1-0-0" && !template.to_string().contains("data-")).then_some(status)
    };
    std::fs::remove_dir_all(cluster.volume("store-nodes-1-0-0")).expect("it is there");
    cluster.cluster().find("pod", "store-nodes-1-0-0").expect("it exists")["status"] =
        is_lost("store-nodes-1-0-0", &Value::Null).expect("it is lost");
    cluster.cluster().status = Box::new(is_lost);
    let words = ["one fault domain at a time", "`nodes` lacks 1 of 3 members, so requests may wait", "nodes/1 is down"];
    deploy(&cluster, &["--apart"]).reports(0, &words);
    assert_eq!(identities(&cluster), [Some(0), None, Some(0)]);
    let words = ["nodes/1 is lost: it is empty", "member replace --deployed store nodes/1"];
    member(&cluster, "list", &[]).reports(0, &words);

    member(&cluster, "replace", &["nodes/1"]).succeeds();
    assert!(identities(&cluster)[1] > Some(0));

    cluster.cluster().objects.retain(|object| object["kind"] != "ConfigMap");
    let labels = json!({ "app.kubernetes.io/name": "store", "app.kubernetes.io/managed-by": "suki-opt" });
    let claim =
        json!({ "kind": "PersistentVolumeClaim", "metadata": { "name": "data-store-nodes-0-0-0", "labels": labels } });
    cluster.cluster().objects.push(claim);
    deploy(&cluster, &[]).exits(2, "it has volume claims, but no ConfigMap");
}

#[test]
fn a_resize_survives_a_conflict_an_interruption_and_a_rollout() {
    let cluster = StandIn::new("resize");
    deploy(&cluster, &[]).succeeds();
    cluster.cluster().find("configmap", "store").expect("it exists")["metadata"]["resourceVersion"] = json!("7");
    let mut writes = 0;
    cluster.cluster().intercept = Box::new(move |call, objects| {
        writes += u32::from(call.contains("--server-side"));
        match &objects["items"][0] {
            _ if call.contains("pod create") => Some(Err("no space\ncommand terminated with exit code 2".into())),
            record if record["kind"] != "ConfigMap" => None,
            record if record["metadata"]["resourceVersion"] != "7" => Some(Err("the write is unconditional".into())),
            _ => (writes == 1).then(|| Err("Operation cannot be fulfilled: the object has been modified".into())),
        }
    });
    // The first command only records the change, and the second cannot create the members.
    let [_, stuck] = [(); 2].map(|()| member(&cluster, "scale", &["nodes=5", "--timeout", "0"]));
    assert!(stuck.code == 1 && stuck.stderr.contains("no space") && stuck.stderr.contains("repeat"), "{stuck:?}");
    assert_eq!(identities(&cluster)[3..], [None, None]);
    cluster.cluster().intercept = Box::new(|_, _| None);

    deploy(&cluster, &[]).exits(0, "member scale --deployed store nodes=5");
    member(&cluster, "scale", &["nodes=5"]).succeeds();
    let five = identities(&cluster);
    assert!(five.len() == 5 && five[3] > Some(0) && five[4] > Some(0), "{five:?}");
    let needed = || {
        cluster
            .cluster()
            .find("poddisruptionbudget", "store-nodes-members")
            .map(|it| it["spec"]["minAvailable"].clone())
    };
    let replaced = cluster.cluster().replaced.len();
    deploy(&cluster, &[]).succeeds();
    assert_eq!((identities(&cluster), needed()), (five, Some(json!(4))));
    assert_eq!(cluster.cluster().replaced.len(), replaced, "`member` must make the pods that `deploy` would");
    member(&cluster, "scale", &["nodes=3"]).succeeds();
    assert_eq!((identities(&cluster), needed()), (vec![Some(0); 3], Some(json!(2))));

    let upgrade = json!({ "id": "1", "image": "store:1", "phase": "restoring" }).to_string();
    cluster.cluster().find("configmap", "store").expect("it exists")["metadata"]["annotations"]["suki-opt/upgrade-v1"] =
        json!(upgrade);
    member(&cluster, "scale", &["nodes=5"]).exits(2, "a rollout of store is in progress");
    deploy(&cluster, &[]).exits(2, "a restore into it has not finished");
    suki_opt(&["member", "list", "store", "-n", "here"]).exits(2, "require --deployed");
}
