//! Scripts with requests that get no answer.

use crate::cluster::{Cluster, accept_as_peer};
use crate::register::{Clients, Fault, IGNORED_KEYS, PLAN, RETRYING, Registers, serve, spec};
use std::time::{Duration, Instant};
use suki_runtime::Place;
use suki_runtime::client::drive::play;
use suki_runtime::client::load::Load;
use suki_runtime::client::script::ScriptLine;

/// If each of the 100 later lines waited for the first request, the script would take 30 s.
#[test]
fn later_lines_do_not_wait_for_an_unanswered_request() {
    for ignored in IGNORED_KEYS {
        let line = |seq| ScriptLine { client: 0, request: (seq, if seq == 0 { ignored } else { 1 }, None), wait: true };
        let start = Instant::now();
        let outputs = serve(&Registers { fault: Fault::None, tcp: false, tls: None }, |folder| {
            let mut load = Load::new(folder.to_path_buf());
            load.settle = Duration::from_millis(300);
            play(Clients(&PLAN), spec(), load, (0..=100).map(line).collect()).expect("it runs")
        });
        assert_eq!(outputs.len(), 100);
        assert!(start.elapsed() < Duration::from_secs(15), "{ignored}: {:?}", start.elapsed());
    }
}

/// The server ignores the line, but would answer any request of the workload.
#[test]
fn a_retry_does_not_replace_a_line() {
    let outputs = serve(&Registers { fault: Fault::None, tcp: false, tls: None }, |folder| {
        let mut load = Load::new(folder.to_path_buf());
        load.settle = Duration::from_millis(500);
        play(Clients(&RETRYING), spec(), load, vec![(0, (0, IGNORED_KEYS[2], None))]).expect("it runs")
    });
    assert_eq!(outputs, [""; 0]);
}

/// The server forgets its hundredth reply.
#[test]
fn a_retry_repeats_a_line_unchanged() {
    let line = |seq| ScriptLine { client: 0, request: (seq, 1_000, Some(seq)), wait: seq >= 99 };
    let outputs = serve(&Registers { fault: Fault::Forget, tcp: false, tls: None }, |folder| {
        play(Clients(&RETRYING), spec(), Load::new(folder.to_path_buf()), (1..=100).map(line).collect())
    });
    let outputs = outputs.expect("it runs");
    assert!(outputs.iter().any(|output| output.contains("[100,")), "{outputs:?}");
}

/// The process welcomes the client, and then reads nothing.
#[test]
fn a_script_fails_if_an_input_without_an_answer_is_not_acknowledged() {
    let cluster = Cluster::new(&PLAN, false);
    let listener = cluster.listen_as(Place { process: 0, member: 0, part: 0 });
    let _process = std::thread::spawn(move || accept_as_peer(&listener));
    let mut load = Load::new(cluster.folder.to_path_buf());
    load.settle = Duration::from_millis(100);
    let played = play(Clients(&PLAN), spec(), load, vec![(0, (0, IGNORED_KEYS[0], None))]);
    assert!(played.as_ref().is_err_and(|error| error.starts_with("server/0/0 has not acknowledged")), "{played:?}");
}
