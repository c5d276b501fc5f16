//! Methods that crash their process, by a stack overflow or a failed allocation.

use crate::isolation::items;
use crate::processes::{call, started};
use crate::running::{block_on, options, until, within};
use crate::tally::first::TallyClient;
use harness::Service;
use std::time::Duration;
use suki::Error;

const MINUTE: Duration = Duration::from_secs(60);

/// Starts a service in which the keys `a` and `b`, of different shards, have the total 1.
async fn start() -> (Service, TallyClient) {
    let running = started(1);
    let tallies = TallyClient::connect(options(&running)).await.expect("it serves");
    for key in ["a", "b"] {
        tallies.key(key).add(1).await.expect("an answer");
    }
    (running, tallies.within(Duration::from_secs(2)))
}

/// Checks that the write which `provoke` causes at the key `a` suspends only its shard, until it is cancelled.
fn check_write(method: &str, failed: usize, provoke: impl AsyncFnOnce(&TallyClient)) {
    block_on(async {
        let (running, tallies) = start().await;
        provoke(&tallies).await;
        let warning = format!("twice during `Tally::{method}` at the key \"a\"");
        let is_contained =
            async || running.log().matches(&warning).count() == 3 && tallies.key("b").total().await.ok() == Some(1);
        within(MINUTE, "the other shard answers", is_contained).await;
        let tallies = tallies.within(MINUTE);
        assert_eq!(tallies.key("b").add(1).await.ok(), Some(2));

        until("it is listed", async || items(&running, 1, "overdue data")[0].is_object()).await;
        let mut item = items(&running, 1, "overdue data")[0].take();
        assert!(item["method"] == method && item["key"] == "a", "{item}");
        let id = item["id"].take();
        call(&running, 1, &format!("admin cancel data {}", id.as_str().expect("an ID"))).succeeds();
        assert_eq!(tallies.key("a").add(1).await.ok(), Some(2));
        assert_eq!(items(&running, 1, "failed data").as_array().map(Vec::len), Some(failed));
    });
}

#[test]
#[ignore = "slow: restarts all nodes three times"]
fn a_write_that_overflows_the_stack_suspends_only_its_shard() {
    check_write("overflow", 0, async |tallies| assert!(tallies.key("a").overflow().await.is_err()));
}

#[test]
#[ignore = "slow: restarts all nodes three times"]
fn a_write_that_fails_to_allocate_suspends_only_its_shard() {
    check_write("allocate", 0, async |tallies| assert!(tallies.key("a").allocate().await.is_err()));
}

#[test]
#[ignore = "slow: restarts all nodes three times"]
fn a_timer_that_overflows_the_stack_suspends_only_its_shard() {
    check_write("overflow", 1, async |tallies| drop(tallies.key("a").overflow_later().await));
}

#[test]
#[ignore = "slow: restarts all nodes three times"]
fn a_message_that_overflows_the_stack_suspends_only_its_shard() {
    check_write("overflow", 1, async |tallies| drop(tallies.key("b").overflow_at("a".into()).await));
}

#[test]
#[ignore = "slow: restarts the nodes several times"]
fn a_read_that_overflows_the_stack_fails() {
    block_on(async {
        let (_running, tallies) = start().await;
        let tallies = tallies.within(MINUTE);
        assert!(matches!(tallies.key("a").depth().await, Err(Error::Failed)));
        assert_eq!(tallies.key("a").add(1).await.ok(), Some(2));
    });
}

#[test]
#[ignore = "slow: restarts the nodes several times"]
fn an_effect_that_overflows_the_stack_is_not_started_again() {
    block_on(async {
        let (running, tallies) = start().await;
        let _ = tallies.key("a").overflow_outside().await;
        within(MINUTE, "it is refused", async || running.log().contains("it has crashed this node twice")).await;
        assert_eq!(tallies.within(MINUTE).key("a").add(1).await.ok(), Some(2));
    });
}
