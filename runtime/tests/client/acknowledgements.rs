//! A `send` completes only when the process has acknowledged its input.

use crate::application::{block_on, connect};
use crate::cluster::{Cluster, accept_as_peer};
use crate::durable::Pair;
use crate::notebook::{Notebook, Op, PATIENCE, start};
use crate::register::PLAN;
use harness::Signal;
use std::time::Duration;
use suki_runtime::Place;
use suki_runtime::client::application::Error;

const SHORT: Duration = Duration::from_millis(200);
const DURABLE: &[(&str, &str)] = &[];
const VOLATILE: &[(&str, &str)] = &[("volatile", "")];

/// Kills the store too, because it would refuse a server that has restarted without its state.
fn kill_both(pair: &mut Pair) {
    (0..2).for_each(|process| pair.kill(process));
}

fn restart_both(pair: &mut Pair) {
    (0..2).for_each(|process| pair.restart(process));
}

#[track_caller]
fn assert_unknown(sent: Result<(), Error>, cause: &str) {
    let error = sent.expect_err("the input is not acknowledged");
    let text = error.to_string();
    assert!(
        error.is_unknown() && text.starts_with("server/0/0 has not acknowledged") && text.contains(cause),
        "{text}"
    );
}

#[test]
fn acknowledged_inputs_survive_a_crash_of_both_sides() {
    let mut pair = start(DURABLE);
    for round in 1..=5 {
        block_on(async {
            let client = Notebook::connect(&pair).await;
            client.send(Op::AddSilently, PATIENCE).await.expect("it is acknowledged");
            pair.kill(0);
        });
        pair.restart(0);
        assert_eq!(block_on(async { Notebook::connect(&pair).await.call(0, Op::Read(0)).await.writes }), round);
    }
}

#[test]
fn concurrent_sends_and_calls_are_each_applied_once() {
    for files in [DURABLE, VOLATILE] {
        let pair = start(files);
        block_on(async {
            let client = Notebook::connect(&pair).await;
            let write = |client: Notebook| async move {
                for bytes in [0, 10, 50_000, 1_500_000] {
                    client.send(Op::Swap("x".repeat(bytes)), PATIENCE).await.expect("it is acknowledged");
                    client.call(0, Op::Add).await;
                }
            };
            for task in Vec::from_iter((0..10).map(|_| tokio::spawn(write(client.clone())))) {
                task.await.expect("it does not panic");
            }
            assert_eq!(client.call(0, Op::Read(0)).await.writes, 80);
        });
    }
}

#[test]
fn a_send_to_a_process_that_is_down_has_an_unknown_outcome() {
    for files in [DURABLE, VOLATILE] {
        let mut pair = start(files);
        block_on(async {
            let client = Notebook::connect(&pair).await;
            kill_both(&mut pair);
            tokio::time::sleep(SHORT).await;
            assert_unknown(client.send(Op::AddSilently, SHORT).await, "within 200ms, and it cannot be reached");
            let waiting = client.clone();
            let sent = tokio::spawn(async move { waiting.send(Op::AddSilently, PATIENCE).await });
            tokio::task::yield_now().await;
            restart_both(&mut pair);
            sent.await.expect("it does not panic").expect("the new process acknowledges it");
            assert_eq!(client.call(0, Op::Read(0)).await.writes, 2);
        });
    }
}

/// The frozen process never reads the input. Only a durable one has a session, in which the client can send it again.
#[test]
fn a_broken_connection_resends_or_fails_an_unacknowledged_input() {
    for files in [DURABLE, VOLATILE] {
        let mut pair = start(files);
        block_on(async {
            let client = Notebook::connect(&pair).await;
            pair.signal(0, Signal::STOP);
            tokio::time::sleep(SHORT).await;
            let waiting = client.clone();
            let sent = tokio::spawn(async move { waiting.send(Op::AddSilently, PATIENCE).await });
            tokio::time::sleep(SHORT).await;
            assert!(!sent.is_finished(), "a frozen process acknowledges nothing");
            kill_both(&mut pair);
            restart_both(&mut pair);
            let sent = sent.await.expect("it does not panic");
            if files == DURABLE {
                sent.expect("the session continues");
            } else {
                assert_unknown(sent, "its connection or session has ended");
            }
            client.send(Op::AddSilently, PATIENCE).await.expect("the next connection acknowledges its own inputs");
            assert_eq!(client.call(0, Op::Read(0)).await.writes, 1 + u64::from(files == DURABLE));
        });
    }
}

#[test]
fn a_process_that_announces_no_acknowledgements_is_sent_nothing() {
    let cluster = Cluster::new(&PLAN, false);
    let listener = cluster.listen_as(Place { process: 0, member: 0, part: 0 });
    let _process = std::thread::spawn(move || accept_as_peer(&listener));
    block_on(async {
        let client = connect(&PLAN, cluster.folder.to_path_buf()).await.expect("it is there");
        let error = client.send((0, 1, Some(7))).await.expect_err("no acknowledgement could come");
        assert!(!error.is_unknown() && error.to_string().contains("server/0/0 runs an earlier release"), "{error}");
    });
}
