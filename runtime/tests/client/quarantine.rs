//! Requests that crash a durable process. The tests act as the supervisor and the operator of real processes.

use crate::application::{block_on, connect};
use crate::durable::{ABORTS_STORE, FIXED, PLAN, POISONS_SERVER, POISONS_STORE, Pair};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Sends a good put, `poison` and another put in one burst. Restarts processes, and calls `operate` with the exit codes so far,
/// until both puts are answered. Then checks that the state survives a replay. Returns the codes and the poisoned register.
fn survive(pair: &mut Pair, poison: u64, mut operate: impl FnMut(&Pair, &[Option<i32>])) -> (Vec<Option<i32>>, u64) {
    block_on(async {
        let client =
            connect(&PLAN, &pair.folder.join("at")).await.expect("it is there").within(Duration::from_secs(60));
        let puts = [(1, 7), (2, poison), (1, 8)].map(|(key, value)| {
            let client = client.clone();
            tokio::spawn(async move { client.call((0, key, Some(value))).await.expect("an answer").1 })
        });
        let (mut codes, began) = (Vec::new(), Instant::now());
        while !puts[2].is_finished() {
            assert!(began.elapsed() < Duration::from_secs(60), "the service does not return: {codes:?}");
            tokio::time::sleep(Duration::from_millis(10)).await;
            for process in [0, 1] {
                if let Some(status) = pair.ended(process) {
                    codes.push(status.code());
                    operate(pair, &codes);
                    pair.restart(process);
                }
            }
        }
        let [first, _, last] = puts;
        assert_eq!((first.await.expect("it is answered"), last.await.expect("it is answered")), (0, 7));
        for process in [0, 1] {
            pair.kill(process);
            pair.restart(process);
        }
        assert_eq!(client.call((0, 1, None)).await.expect("an answer").1, 8);
        (codes, client.call((0, 2, None)).await.expect("an answer").1)
    })
}

fn records(pair: &Pair, process: &str, status: &str) -> Vec<PathBuf> {
    let files = std::fs::read_dir(pair.folder.join("data").join(process)).expect("it is there").flatten();
    files.map(|file| file.path()).filter(|path| path.extension().is_some_and(|last| last == status)).collect()
}

fn skip_held(pair: &Pair) {
    let [held] = &records(pair, "store-0-0", "held")[..] else { panic!("one message is held") };
    std::fs::rename(held, held.with_extension("skipped")).expect("it can be renamed");
}

#[test]
fn a_request_of_a_client_is_skipped_automatically() {
    let mut pair = Pair::start();
    assert_eq!(survive(&mut pair, POISONS_SERVER, |_, _| {}), (vec![None, Some(6)], 0));
    let [skipped] = &records(&pair, "server-0-0", "skipped")[..] else { panic!("one request is skipped") };
    let text = std::fs::read_to_string(skipped).expect("it is there");
    assert!(text.contains(r#""channel":"requests""#) && text.contains("the server is poisoned"), "{text}");
}

#[test]
fn a_message_of_a_peer_is_held_until_the_operator_skips_it() {
    let operate = |pair: &Pair, codes: &[Option<i32>]| {
        if codes.len() == 3 {
            skip_held(pair);
        }
    };
    let survived = survive(&mut Pair::start(), POISONS_STORE, operate);
    assert_eq!(survived, (vec![None, Some(6), Some(6)], 0));
}

#[test]
fn a_fixed_version_handles_a_held_message() {
    let mut pair = Pair::start();
    let fix = |pair: &Pair| std::fs::write(pair.folder.join(FIXED), "").expect("a file");
    let survived = survive(&mut pair, POISONS_STORE, |pair, codes| {
        if codes.len() == 2 {
            fix(pair);
        }
    });
    assert_eq!(survived, (vec![None, Some(6)], POISONS_STORE));
    assert_eq!(records(&pair, "store-0-0", "held"), Vec::<PathBuf>::new());
}

/// No hook runs after a stack overflow or a failed allocation, so the supervisor leaves the marker.
#[test]
fn a_message_that_aborts_without_a_panic_is_held() {
    let operate = |pair: &Pair, codes: &[Option<i32>]| match codes.len() {
        1 => std::fs::write(pair.folder.join("data/store-0-0/quarantine"), "").expect("a file"),
        3 => skip_held(pair),
        _ => {}
    };
    assert_eq!(survive(&mut Pair::start(), ABORTS_STORE, operate), (vec![None; 3], 0));
}
