//! All nodes of a replicated store in one process, with a data directory.

use crate::store::store;
use crate::{App, block_on};
use serde_json::{Value, json};
use std::process::Command;
use suki::Embedded;

/// Performs `op` on one key, and returns the previous value.
fn apply(nodes: &Embedded, op: Value) -> Value {
    block_on(async {
        let (status, reply) =
            App::connect(store, nodes).await.json("POST /requests", &[], json!({ "key": "k", "op": op })).await;
        assert_eq!(status, 200, "{reply}");
        reply["value"].clone()
    })
}

#[test]
fn state_survives_a_stop_a_crash_and_a_lost_folder() {
    let (data, crashed) = (harness::Folder::new(), harness::Folder::new());
    let nodes = Embedded::start_durable(store, &*data).expect("it starts");
    apply(&nodes, json!({ "Write": "first" }));
    // The files of running nodes are what a crash would leave.
    harness::run(Command::new("cp").arg("-R").arg(data.join(".")).arg(&*crashed)).succeeds();
    let addresses = nodes.addresses().to_path_buf();
    nodes.stop().expect("it writes its snapshots");
    assert!(!addresses.exists());

    std::fs::remove_dir_all(data.join("nodes-1-0")).expect("it is there");
    for data in [data, crashed] {
        let nodes = Embedded::start_durable(store, &*data).expect("it starts again");
        assert_eq!(apply(&nodes, json!("Read")), "first");
    }
}

#[test]
fn a_directory_in_use_or_of_another_program_is_refused() {
    let data = harness::Folder::new();
    let nodes = Embedded::start_durable(store, &*data).expect("it starts");
    let error = Embedded::start_durable(store, &*data).expect_err("it is in use").to_string();
    assert!(error.contains("nodes/0/0 could not start"), "{error}");
    assert_eq!(apply(&nodes, json!("Read")), Value::Null);
    drop(nodes);
    let error = Embedded::start_durable(crate::board::board, &*data).expect_err("it has other state").to_string();
    assert!(error.contains("belongs to another program or plan"), "{error}");
}

#[test]
fn a_program_that_declares_storage_needs_a_directory_or_consent() {
    for refused in [Embedded::start(store), Embedded::start(crate::jobq::services())] {
        let error = refused.expect_err("its state would be lost").to_string();
        assert!(error.contains("is declared durable") && error.contains("`Embedded::start_in_memory`"), "{error}");
    }
}
