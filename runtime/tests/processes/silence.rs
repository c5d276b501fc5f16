//! A connection whose packets are dropped is replaced. One whose receiver only does not read is left open.

use crate::cluster::{Cluster, Socket};
use crate::domain::{self, ASKED, ROOT_PLACE, Root, helper, part};
use crate::echo::{self, ECHO_PLACE, Frozen, LEADER_PLACE, Leader, REPLIES, REQUESTS, echoing};
use crate::namespace::{Network, OUTAGE, RECOVERY_MAX, in_namespace};
use std::thread::sleep;
use std::time::{Duration, Instant};
use suki_runtime::{Address, Writing, bind_tcp, connect};

fn drop_all_but(network: &Network, client: &Socket) {
    let Socket::Tcp(stream) = client else { panic!("the cluster uses TCP") };
    let port = stream.local_addr().expect("it is connected").port();
    // With single ports instead of sets, nftables 1.0 merges both conditions into one comparison.
    network.drop_packets(&format!("tcp sport != {{ 0, {port} }} tcp dport != {{ 0, {port} }}"));
}

/// Drops all packets but those of `client` for [`OUTAGE`], which begins with its `request`. Checks that it is answered soon afterwards.
fn check_recovery(
    network: &Network,
    client: &mut Socket,
    request: impl FnOnce(&mut Socket),
    expect_replies: impl FnOnce(&mut Socket),
) {
    drop_all_but(network, client);
    request(client);
    sleep(OUTAGE);
    network.restore();
    let restored = Instant::now();
    expect_replies(client);
    assert!(restored.elapsed() < RECOVERY_MAX, "the reply came {:?} after the outage", restored.elapsed());
}

#[test]
#[ignore = "slow: drops packets in a network namespace"]
fn dropped_packets_pause_a_fault_domain_only_while_they_last() {
    let log = in_namespace(|network| {
        let cluster = Cluster::new(&domain::PLAN, true);
        let _root = cluster.start(ROOT_PLACE, Root::default);
        let _helpers = [part(0), part(1)].map(|place| cluster.start(place, move || helper(place)));
        let mut client = cluster.client(ROOT_PLACE, domain::CLIENTS, 1);
        client.send(ASKED, &true);
        crate::outage::expect_replies(&mut client);
        check_recovery(&network, &mut client, |client| client.send(ASKED, &true), crate::outage::expect_replies);
    });
    // Closing the connections must not interrupt the pause of any of the three processes.
    if let Some(log) = log {
        assert_eq!(log.matches("waiting").count(), 3, "{log}");
    }
}

#[test]
#[ignore = "slow: drops packets in a network namespace"]
fn dropped_packets_delay_a_peer_only_while_they_last() {
    in_namespace(|network| {
        let cluster = Cluster::new(&echo::PLAN, true);
        let _running = [cluster.start(LEADER_PLACE, Leader::default), cluster.start(ECHO_PLACE, echoing)];
        let mut client = cluster.client(LEADER_PLACE, echo::CLIENTS, 1);
        let expect = |client: &mut Socket, value: u64| assert_eq!(client.receive().ok(), Some((REPLIES, value)));
        client.send(REQUESTS, &1_u64);
        expect(&mut client, 2);
        check_recovery(&network, &mut client, |client| client.send(REQUESTS, &2_u64), |client| expect(client, 3));
        // The request was not repeated.
        client.send(REQUESTS, &3_u64);
        expect(&mut client, 4);
    });
}

/// Fills the window of a frozen peer, calls `meanwhile`, and checks that nothing is lost. Returns the number of reconnections.
fn reconnects_to_frozen_peer(meanwhile: impl FnOnce(&Socket)) -> u64 {
    // These are several times the size of a receive buffer.
    const COUNT: u64 = 50_000;
    let cluster = Cluster::new(&echo::PLAN, true);
    // The host of the frozen echo still answers the probes of the full window.
    let frozen = || Frozen(echoing(), OUTAGE);
    let _running = [cluster.start(LEADER_PLACE, Leader::default), cluster.start(ECHO_PLACE, frozen)];
    let mut client = cluster.client(LEADER_PLACE, echo::CLIENTS, 1);
    cluster.wait_health(LEADER_PLACE, r#""missing":[]"#);
    (0..COUNT).for_each(|value| client.send(REQUESTS, &value));
    meanwhile(&client);
    for value in 0..COUNT {
        assert_eq!(client.receive::<u64>().expect("a reply"), (REPLIES, value + 1));
    }
    cluster.counter(LEADER_PLACE, "reconnects")
}

#[test]
#[ignore = "slow: waits for timeouts"]
fn a_frozen_peer_with_a_full_window_keeps_its_connection() {
    assert_eq!(reconnects_to_frozen_peer(|_| {}), 0);
}

#[test]
#[ignore = "slow: drops packets in a network namespace"]
fn dropped_packets_are_noticed_behind_a_full_window() {
    let log = in_namespace(|network| {
        let reconnects = reconnects_to_frozen_peer(|client| {
            sleep(Duration::from_millis(500));
            drop_all_but(&network, client);
            sleep(OUTAGE);
            network.restore();
        });
        assert!(reconnects > 0);
    });
    if let Some(log) = log {
        assert!(log.contains(r#""process":"leader/0/0","event":"connection_silent","with":"echo/0/0""#), "{log}");
    }
}

/// A listener on all interfaces has IPv6 sockets for its IPv4 connections.
#[test]
fn the_kernel_reports_both_ends_of_a_connection() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
    for listen in ["127.0.0.1:0", "*:0"] {
        runtime.block_on(async {
            let listener = bind_tcp(listen).await.expect("there is a free port");
            let address = Address::Tcp(format!("127.0.0.1:{}", listener.local_addr().expect("it is bound").port()));
            let (_reading, connecting) = connect(&address).await.expect("it listens");
            let (_reading, accepting) = listener.accept().await.expect("it has connected").0.into_split();
            // The kernel would report the listener in place of a connection that it does not find.
            drop(listener);
            for end in [connecting, Writing::Tcp(accepting)] {
                assert!(!end.abandon_if_silent().expect("the kernel finds it"), "{listen}");
            }
        });
    }
}
