//! A client replaces a connection whose packets are dropped, whichever end has unacknowledged data.

use crate::application::{block_on, connect};
use crate::namespace::{Network, OUTAGE, RECOVERY_MAX, in_namespace};
use crate::register::{Fault, PLAN, Registers, serve};
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// Drops the packets that match `filter`, given the server's port, for [`OUTAGE`]. Checks that the client notices that, and that a
/// call succeeds soon afterwards.
fn check_recovery(network: &Network, filter: impl FnOnce(&str) -> String) {
    serve(&Registers { fault: Fault::None, tcp: true, tls: None }, |folder| {
        block_on(async {
            let client = connect(&PLAN, folder).await.expect("it is there");
            client.call((0, 1, Some(7))).await.expect("an answer");
            let address = std::fs::read_to_string(folder.join("server-0-0")).expect("it is published");
            network.drop_packets(&filter(address.trim().rsplit(':').next().expect("it has a port")));
            let sent = client.within(Duration::from_millis(100)).send((0, 2, None)).await;
            assert!(sent.expect_err("no acknowledgement arrives").is_unknown());
            sleep(OUTAGE).await;
            network.restore();
            let (restored, client) = (Instant::now(), client.within(Duration::from_millis(500)));
            while client.call((0, 1, None)).await.map(|reply| reply.1).ok() != Some(7) {
                assert!(restored.elapsed() < RECOVERY_MAX, "no call succeeds after the outage");
                sleep(Duration::from_millis(50)).await;
            }
        });
    });
}

#[test]
#[ignore = "slow: drops packets in a network namespace"]
fn dropped_packets_with_a_request_delay_a_client_only_while_they_last() {
    in_namespace(|network| check_recovery(&network, |_| String::new()));
}

/// Only segments with data are dropped, so the request is acknowledged and the client has nothing to retransmit.
#[test]
#[ignore = "slow: drops packets in a network namespace"]
fn dropped_packets_with_a_reply_delay_a_client_only_while_they_last() {
    in_namespace(|network| check_recovery(&network, |port| format!("tcp sport {port} tcp flags & psh == psh")));
}
