//! Kills durable processes while long values, bursts and short-lived clients pass through them.
//!
//! Every write returns the number of writes that its key has had, so a lost or repeated write shows at once. At the end, processes
//! that have served a whole round without a kill must be back at the memory that they began with.
//!
//! The full size takes minutes: `SUKI_CAMPAIGN=full cargo test -p suki-runtime --test client campaign -- --nocapture`.

use crate::application::block_on;
use crate::durable::Pair;
use crate::notebook::{Notebook, Op, clients, eventually, memory_mib, start, text};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use suki_runtime::client::application::Options;
use suki_runtime::client::rng::Rng;

/// Memory that may stay with the allocator, and in spare buffers.
const SLACK_MIB: u64 = 48;
/// Short-lived clients at a time.
const VISITORS: u64 = 50;
/// The time after which the pauses between kills grow faster.
const ROUND_TIME: Duration = Duration::from_secs(30);

#[derive(Clone, Copy)]
struct Size {
    values: usize,
    bursts: usize,
    clients: u64,
}

/// Swaps values of all sizes, and checks that each swap returns the value before.
async fn swap_values(client: Notebook, key: u64, count: usize) {
    let sizes = [16_000_000, 0, 1 << 20, 1, 80_000, 3_000_000].into_iter().cycle().take(count);
    let mut before = String::new();
    for (writes, bytes) in (1..).zip(sizes.chain([0])) {
        let text = text(bytes, writes);
        let reply = client.call(key, Op::Swap(text.clone())).await;
        assert!(reply.writes == writes && reply.text == before, "key {key}: write {writes} is {}", reply.writes);
        before = text;
    }
}

/// Sends bursts of 500 writes and 500 reads of 80 kB.
async fn send_bursts(client: Notebook, key: u64, count: usize) {
    client.call(key, Op::Swap(text(80_000, key))).await;
    for first in (2..).step_by(500).take(count) {
        let reads = client.burst(key, 500);
        let add = |client: Notebook| tokio::spawn(async move { client.call(key, Op::Add).await.writes });
        let mut writes = Vec::new();
        for task in std::iter::repeat_n(client.clone(), 500).map(add).collect::<Vec<_>>() {
            writes.push(task.await.expect("it is answered"));
        }
        writes.sort_unstable();
        assert!(writes.into_iter().eq(first..first + 500), "key {key}");
        for read in reads {
            assert_eq!(read.await.expect("it is answered"), 80_000);
        }
    }
}

/// Connects one client after the other, each for one write.
async fn visit(membership: PathBuf, key: u64, count: u64) {
    for writes in 1..=count {
        let client = Notebook::connect_with(Options::new(&membership)).await;
        assert_eq!(client.call(key, Op::Add).await.writes, writes, "key {key}");
    }
}

/// Runs all kinds of traffic at once, on keys from `first` on.
fn round(membership: &Path, first: u64, size: Size) {
    block_on(async {
        let client = Notebook::connect_with(Options::new(membership)).await;
        let mut tasks = Vec::new();
        for key in [first, first + 1] {
            tasks.push(tokio::spawn(swap_values(client.clone(), key, size.values)));
            tasks.push(tokio::spawn(send_bursts(client.clone(), key + 2, size.bursts)));
        }
        let visits = (0..VISITORS).map(|nth| visit(membership.into(), first + 4 + nth, size.clients / VISITORS));
        tasks.extend(visits.map(tokio::spawn));
        for task in tasks {
            task.await.expect("nothing is lost or repeated");
        }
    });
}

/// Kills the server, the store or both until `is_over`. Returns the number of kills.
fn kill_until(pair: &mut Pair, is_over: impl Fn() -> bool) -> u64 {
    let (mut rng, started) = (Rng::new(1, 0, 0), Instant::now());
    for kills in 0.. {
        // The pauses grow, so that a slow machine can replay the longest values and answer before the requests time out.
        let overtime = started.elapsed().saturating_sub(ROUND_TIME);
        std::thread::sleep(Duration::from_millis(50 + rng.below(200) + 40 * kills) + overtime / 4);
        if is_over() {
            return kills;
        }
        let victims: &[usize] = [&[0][..], &[1], &[0, 1]][kills as usize % 3];
        victims.iter().for_each(|process| pair.kill(*process));
        victims.iter().for_each(|process| pair.restart(*process));
    }
    unreachable!("the loop has no end")
}

#[test]
fn no_write_is_lost_or_repeated_and_memory_returns() {
    let is_full = std::env::var("SUKI_CAMPAIGN").is_ok_and(|size| size == "full");
    let size = match is_full {
        true => Size { values: 60, bursts: 20, clients: 100_000 },
        false => Size { values: 6, bursts: 1, clients: 500 },
    };
    let mut pair = start(&[]);
    let membership = pair.folder.join("at");
    block_on(async { Notebook::connect(&pair).await.call(1, Op::Add).await });
    let before = [0, 1].map(|process| memory_mib(&pair, process, "VmRSS"));

    let kills = std::thread::scope(|scope| {
        let traffic = scope.spawn(|| round(&membership, 100, size));
        kill_until(&mut pair, || traffic.is_finished())
    });
    assert!(kills > 0);
    // A client that closes while the server is down leaves its session to expire.
    let mut left = None;
    eventually("the server is back", || {
        left = clients(&pair);
        left.is_some()
    });
    assert!(left <= Some(2 * VISITORS * (kills + 1)), "{left:?} sessions after {kills} kills");

    round(&membership, 200, size);
    eventually("the sessions of the last round have ended", || clients(&pair).is_some_and(|now| Some(now) <= left));
    let now = || [0, 1].map(|process| memory_mib(&pair, process, "VmRSS"));
    // Buffers shrink in the next maintenance round.
    std::thread::sleep(Duration::from_secs(1));
    println!("{kills} kills, {left:?} sessions left; MiB before {before:?}, after {:?}", now());
    eventually("memory has returned", || before.iter().zip(now()).all(|(before, now)| now <= before + SLACK_MIB));
}
