//! The end of sessions: by the client, by replacement, and by eviction.

use crate::application::block_on;
use crate::cluster::Socket;
use crate::durable::Pair;
use crate::notebook::{CLIENTS, Clients, Notebook, Op, PLAN, clients, eventually, start};
use std::time::Duration;
use suki_runtime::client::application::Options;
use suki_runtime::client::check::NoSpec;
use suki_runtime::client::drive::drive;
use suki_runtime::client::load::Load;
use suki_runtime::limits::SESSIONS_MAX;
use suki_runtime::wire::hello::{From, Hello};
use suki_runtime::{Address, ClientId, Place};

/// Begins a session and disappears, as a client does that is killed, or that is from an earlier release.
fn abandon_session(pair: &Pair, client: u64) {
    let from =
        From::Session { role: CLIENTS, client: ClientId::new(client), incarnation: 1, received: 0, acknowledged: 0 };
    let hello = Hello { plan: PLAN.hash, to: Place { process: 0, member: 0, part: 0 }, from };
    let mut socket = Socket::new(&Address::Unix(pair.folder.join("s0"))).expect("the server listens");
    socket.hello(&hello).expect("there is room");
}

#[test]
fn clients_end_their_sessions_for_good() {
    let mut pair = start(&[]);
    block_on(async {
        let client = Notebook::connect(&pair).await;
        client.call(0, Op::Add).await;
        assert_eq!(clients(&pair), Some(1));
    });
    let mut load = Load::new(pair.folder.join("at"));
    (load.requests, load.connections) = (Some(100), 50);
    drive(Clients(10), NoSpec::new(), load, |_| {}).expect("it runs");
    eventually("all sessions have ended", || clients(&pair) == Some(0));
    // A handshake waits for the log.
    abandon_session(&pair, 1);
    pair.kill(0);
    pair.restart(0);
    eventually("no session has come back", || clients(&pair).is_some_and(|count| count <= 1));
}

/// Requests wait for their turn while replies to earlier ones cannot be written any more.
#[test]
fn requests_of_a_client_that_has_left_are_handled() {
    for files in [&[][..], &[("volatile", "")]] {
        let pair = start(files);
        block_on(async {
            let client = Notebook::connect(&pair).await;
            for _ in 0..100 {
                client.abandon(0, Op::Add);
            }
        });
        let writes = || block_on(async { Notebook::connect(&pair).await.call(0, Op::Read(0)).await.writes });
        eventually("all writes have arrived", || writes() == 100);
    }
}

/// The client has received nothing in its session, so its next hello looks like that of a new one.
#[test]
fn requests_of_an_ended_session_are_not_sent_again() {
    for is_killed in [false, true] {
        let mut pair = start(&[]);
        block_on(async {
            let options = Options { client: Some(ClientId::new(7)), ..Options::new(pair.folder.join("at")) };
            let (client, other) = (Notebook::connect_with(options).await, Notebook::connect(&pair).await);
            client.abandon(0, Op::AddSilently);
            while other.call(0, Op::Read(0)).await.writes == 0 {}
            abandon_session(&pair, 7);
            if is_killed {
                abandon_session(&pair, 8);
                pair.kill(0);
                pair.restart(0);
            }
            // The client notices the end of its connection, and connects again.
            tokio::time::sleep(Duration::from_millis(200)).await;
            assert_eq!(client.call(0, Op::Add).await.writes, 2, "killed: {is_killed}");
        });
    }
}

#[test]
fn abandoned_sessions_give_way_to_live_clients() {
    let pair = start(&[]);
    block_on(async {
        let client = Notebook::connect(&pair).await;
        (0..SESSIONS_MAX as u64 + 100).for_each(|number| abandon_session(&pair, number));
        assert!(clients(&pair).is_some_and(|count| count <= SESSIONS_MAX as u64));
        assert_eq!(client.call(0, Op::Add).await.writes, 1);
        assert_eq!(Notebook::connect(&pair).await.call(0, Op::Add).await.writes, 2);
    });
}
