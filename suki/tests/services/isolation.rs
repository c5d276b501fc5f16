//! Failed calls in real processes, and the command `admin`.

use crate::processes::{call, started};
use crate::running::{block_on, kill, member, options, until};
use crate::tally::first::{Tally, TallyClient};
use harness::{Service, Signal};
use serde_json::Value;
use std::time::Duration;
use tower_service::Service as _;

pub fn items(running: &Service, number: u8, line: &str) -> Value {
    call(running, number, &format!("admin {line} --timeout 90")).json()["items"].take()
}

#[test]
#[ignore = "slow: runs a live upgrade"]
fn a_failed_timer_is_retried_after_an_upgrade_to_its_fix() {
    let mut running = started(1);
    block_on(async {
        let tallies = TallyClient::connect(options(&running)).await.expect("it serves");
        tallies.key("a").add_later(0, vec![13]).await.expect("an answer");
        until("a warning names the key", async || running.log().contains("for the key \"a\"")).await;
    });
    let failed = items(&running, 1, "failed at")[0].take();
    assert!(failed["method"] == "deferred" && failed["arguments"]["amount"] == 13, "{failed}");
    call(&running, 2, "migrate data --live").succeeds();
    let retry = format!("admin retry data {} --timeout 90", failed["id"].as_str().expect("an ID"));
    assert_eq!([(); 2].map(|()| call(&running, 2, &retry).code == 0), [true, false]);
    block_on(until("it has run", async || items(&running, 2, "keys data --key a")[0]["state"]["sum"] == 13));
    running.stop(Signal::TERM);
    assert!(call(&running, 2, "admin keys data").text().contains("it is not running"));
}

/// The first write hangs everywhere, and is skipped. The second one returns at one member, so all must apply it.
#[test]
#[ignore = "slow: waits several times for the time limit of a method"]
fn all_replicas_treat_an_overdue_write_alike() {
    let running = started(1);
    block_on(async {
        let tallies = TallyClient::connect(options(&running)).await.expect("it serves");
        let hasty = tallies.within(Duration::from_secs(5));
        tallies.key("a").add(1).await.expect("an answer");
        for (members, total) in [(&[][..], 1), (&[0, 1], 101)] {
            let processes = members.iter().map(|number| member(&running, *number).expect("it runs").id);
            let _ = hasty.key("a").hang(processes.collect()).await;
            until("the key answers", async || hasty.key("a").total().await.ok() == Some(total)).await;
            // This replays copies of the logs.
            let has_resumed = async || {
                let text = call(&running, 1, "state data").text();
                text.matches(&format!(r#""a":{{"total":{total}}}"#)).count() == 3 && !text.contains(r#""held":[{"#)
            };
            until("all replicas have resumed", has_resumed).await;
        }
    });
    assert!(running.log().contains("the write `Tally::hang` at the key \"a\" has not returned"));
    call(&running, 1, "backup data backup").succeeds();
}

/// The member that crashes during the write might have acknowledged it.
#[test]
#[ignore = "slow: waits for the time limit of a method"]
fn an_overdue_write_waits_for_the_operator_after_a_crash() {
    let running = started(1);
    block_on(async {
        let tallies = TallyClient::connect(options(&running)).await.expect("it serves");
        let hasty = tallies.within(Duration::from_secs(5));
        tallies.key("a").add(1).await.expect("an answer");
        assert!(hasty.key("a").hang(Vec::new()).await.is_err() && kill(&running, 0));
        let is_suspended = async || call(&running, 1, "state data").text().matches(r#""held":[{"#).count() == 3;
        until("it is in doubt", async || running.log().contains("cannot rule out")).await;
        until("all are suspended", is_suspended).await;
        assert!(hasty.key("a").total().await.is_err());
        let mut gateway = suki::http::Gateway::connect(Tally::service(), options(&running)).await.expect("it serves");
        let mut is_healthy = async || {
            let request = hyper::Request::get("/health").body(String::new()).expect("it is valid");
            gateway.call(request).await.is_ok_and(|response| response.status() == 200)
        };
        until("all are ready", async || call(&running, 1, "member list data").text().matches("ready").count() == 3)
            .await;
        assert!(tallies.key("b").add(1).await.is_ok() && !is_healthy().await);
        let id = items(&running, 1, "overdue data")[0]["id"].take();
        call(&running, 1, &format!("admin cancel data {} --timeout 90", id.as_str().expect("an ID"))).succeeds();
        assert_eq!(tallies.key("a").total().await.ok(), Some(1));
        until("it is healthy", is_healthy).await;
    });
}

#[test]
#[ignore = "slow: retries a read for several seconds"]
fn the_retries_of_an_endless_read_leave_a_majority_running() {
    let running = started(1);
    block_on(async {
        let tallies = TallyClient::connect(options(&running)).await.expect("it serves");
        tallies.key("a").add(1).await.expect("an answer");
        let processes = || [0, 1, 2].map(|number| member(&running, number));
        let before = processes();
        assert!(tallies.within(Duration::from_secs(5)).key("a").stare().await.is_err());
        assert_eq!(tallies.key("a").add(1).await.ok(), Some(2));
        assert!(processes().iter().filter(|process| before.contains(process)).count() >= 2);
    });
}
