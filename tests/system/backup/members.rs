//! Backups of `#[rejoin]` clusters, whose members may be lazy, diskless, added, removed or lost.

use super::protocols::{read, register, write};
use super::{lines, tool};
use crate::program::serve;
use crate::support::{root, scratch};
use harness::{Folder, Signal};
use serde_json::{Value, json};

/// Takes a backup, and returns its summary.
fn backup(args: &[&str]) -> Value {
    lines(&tool(&[&["backup", "--message-format", "json"], args].concat()).succeeds().stdout).pop().expect("a summary")
}

#[test]
#[ignore = "slow: builds the store"]
fn a_resized_store_is_restored_without_a_lost_member() {
    let (dirs, file) = (Folder::new(), "examples/store.ir");
    let (data, out, restored) = (dirs.at("data"), dirs.at("out"), dirs.at("restored"));
    let mut service = serve(file, &data);
    write(&service, 1, 1_001);
    tool(&["member", "scale", &data, "nodes=5"]).succeeds();
    write(&service, 2, 1_002);
    // The last write is in no log yet when its reply arrives, except as a vote.
    for node in 0..5 {
        let state = tool(&["state", &data, "--process", &format!("nodes/{node}")]).succeeds().stdout;
        assert!(state.contains(r#""1":"1001""#) && state.contains(r#""2":"1002""#), "{state}");
    }
    service.stop(Signal::KILL);

    std::fs::remove_dir_all(dirs.at("data/nodes-1-0")).expect("it is ours");
    tool(&["backup", &data, &out]).exits(2, "add `--without nodes/1`");
    std::fs::write(dirs.at("data/nodes-4-0/turns.0"), "damaged").expect("it is ours");
    tool(&["backup", &data, &out, "--without", "nodes/1"]).exits(2, "nodes-4-0/turns.0");
    let without = ["--without", "nodes/1", "--without", "nodes/4"];
    let minority = tool(&[&["backup", &data, &dirs.at("minority"), "--without", "nodes/0"], &without[..]].concat());
    minority.exits(0, "does not have a majority of `nodes`");
    let summary = backup(&[&[&*data, &out], &without[..]].concat());
    assert_eq!(summary["processes"], json!(["nodes/0/0", "nodes/2/0", "nodes/3/0"]));

    tool(&["restore", &out, "--data", &restored]).exits(0, &format!("member replace {restored} nodes/4"));
    let mut service = serve(file, &restored);
    assert_eq!([read(&service, 1), read(&service, 2)], [1_001, 1_002]);
    for member in ["nodes/1", "nodes/4"] {
        tool(&["member", "replace", &restored, member]).succeeds();
    }
    tool(&["member", "scale", &restored, "nodes=3"]).succeeds();
    write(&service, 3, 1_003);
    let summary = backup(&[&restored, &dirs.at("again")]);
    assert_eq!(summary["processes"], json!(["nodes/0/0", "nodes/1/0", "nodes/2/0"]));
    service.stop(Signal::INT);
}

/// The replicas are called `runtime`, for which generated code chooses another process name.
#[test]
#[ignore = "slow: builds Paxos with three kinds of storage"]
fn diskless_durable_and_lazy_members_are_restored() {
    let text = std::fs::read_to_string(root().join("examples/paxos.ir")).expect("it is there");
    let text = text
        .replace("cluster proposers", "#[rejoin] cluster proposers")
        .replace("cluster acceptors", "#[rejoin] #[slots(5)] #[durable] cluster acceptors")
        .replace("cluster replicas", "#[rejoin] #[slots(4)] #[durable(lazy)] cluster replicas")
        .replace("replicas", "runtime");
    let (dirs, file) = (Folder::new(), scratch("backup_storage.ir", text));
    let (data, out, restored) = (dirs.at("data"), dirs.at("out"), dirs.at("restored"));
    let mut service = serve(&file, &data);
    (1..=20).for_each(|key| assert_eq!(register(&service, json!({ "Put": [key, key] })), 0));
    let summary = backup(&[&data, &out, "--without", "runtime/2"]);
    assert_eq!(summary["without_state"], json!(["proposers/0/0", "proposers/1/0"]));
    assert_eq!(summary["processes"].as_array().map(Vec::len), Some(5), "{summary}");
    service.stop(Signal::KILL);
    tool(&["restore", &out, "--data", &restored]).succeeds();
    let mut service = serve(&file, &restored);
    (1..=20).for_each(|key| assert_eq!(register(&service, json!({ "Get": key })), key));
    service.stop(Signal::INT);
}
