//! A seeded, deterministic simulation of client sessions with a durable process.
//!
//! The simulator of whole programs passes elements directly to nodes, so it never runs the session layer. This test does: the
//! handshake, flow control, pieces, acknowledgements and the end of sessions, with their real limits. A seed gives a list of
//! [`Action`]s, with bursts, values from empty to above the size limit, slow readers, broken connections and client churn.
//! [`world`] runs them, and checks the guarantees. A failing list is shrunk and printed.
//!
//! `SUKI_SEEDS=1000 cargo test --workspace --lib sessions_keep` runs a longer campaign.

mod caller;
mod service;
mod world;

use crate::client::rng::Rng;
use crate::limits::FRAME_BYTES_MAX;
use service::{MESSAGE_MIB, Sizes};

const SEEDS: u64 = 16;
const ACTIONS: usize = 80;
/// Clients at any time.
const CLIENTS: usize = 3;
/// Runs for shrinking one failure.
const SHRINK_RUNS_MAX: usize = 60;

/// One step of a simulation. The first number is the position of a client.
#[derive(Clone, Copy, Debug)]
enum Action {
    /// The client makes so many requests at once.
    Ask(usize, u64, Sizes),
    /// The client connects if necessary and writes, and up to so many of its bytes arrive.
    Send(usize, usize),
    /// The client reads up to so many bytes.
    Read(usize, usize),
    /// The client loses its connection. The process notices that, or is left with a half-open connection.
    Disconnect { client: usize, is_noticed: bool },
    /// The client is replaced by one with a new id. It closes its session, or vanishes.
    Leave { client: usize, closes: bool },
    /// The process runs its turns.
    Turn,
    /// All clients are disconnected until their sessions have expired.
    Outage,
}

fn pick<T: Copy>(rng: &mut Rng, values: &[T]) -> T {
    values[rng.below(values.len() as u64) as usize]
}

/// Draws the length of a value within the size limit: empty, short, about one frame, or in pieces.
fn length(rng: &mut Rng) -> usize {
    let about_a_frame = FRAME_BYTES_MAX - rng.below(32) as usize;
    pick(rng, &[0, 0, 1, 100, 100, 100, 80_000, about_a_frame, FRAME_BYTES_MAX * 3 / 2])
}

fn action(rng: &mut Rng) -> Action {
    let client = rng.below(CLIENTS as u64) as usize;
    let bytes = pick(rng, &[1, 30, 5_000, usize::MAX, usize::MAX]);
    match rng.below(100) {
        0..10 => Action::Ask(client, 1, Sizes { request: length(rng), reply: length(rng) }),
        10..14 => Action::Ask(client, 1 + rng.below(12), Sizes { request: 0, reply: length(rng) }),
        14 => Action::Ask(client, 1, Sizes { request: 0, reply: MESSAGE_MIB << 20 }),
        15..19 => {
            let sizes = Sizes { request: pick(rng, &[0, 3_000]), reply: pick(rng, &[0, 80_000]) };
            Action::Ask(client, 100 + rng.below(200), sizes)
        }
        19..50 => Action::Send(client, bytes),
        50..68 => Action::Read(client, bytes),
        68..73 => Action::Disconnect { client, is_noticed: rng.below(2) == 0 },
        73..77 => Action::Leave { client, closes: rng.below(2) == 0 },
        77 => Action::Outage,
        _ => Action::Turn,
    }
}

/// Removes ranges of actions for as long as the simulation still fails.
fn shrink(seed: u64, mut actions: Vec<Action>, mut why: String) -> (Vec<Action>, String) {
    let (mut length, mut at) = (actions.len() / 2, 0);
    for _ in 0..SHRINK_RUNS_MAX {
        if at >= actions.len() {
            (length, at) = (length / 2, 0);
        }
        if length == 0 {
            break;
        }
        let mut fewer = actions.clone();
        fewer.drain(at..actions.len().min(at + length));
        match world::run(seed, &fewer) {
            Err(still) => (actions, why) = (fewer, still),
            Ok(()) => at += length,
        }
    }
    (actions, why)
}

#[test]
fn sessions_keep_their_guarantees() {
    let seeds = std::env::var("SUKI_SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(SEEDS);
    for seed in 0..seeds {
        let mut rng = Rng::new(seed, 0, 0);
        let actions: Vec<Action> = (0..ACTIONS).map(|_| action(&mut rng)).collect();
        if let Err(why) = world::run(seed, &actions) {
            let (actions, why) = shrink(seed, actions, why);
            let lines: Vec<String> = actions.iter().map(|action| format!("  {action:?}")).collect();
            panic!("seed {seed}: {why}\nafter these actions:\n{}", lines.join("\n"));
        }
    }
}
