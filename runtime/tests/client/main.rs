//! The load driver and the client of applications against processes that answer rightly, and against some that do not.

mod acknowledgements;
mod application;
#[path = "../processes/authority.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod authority;
mod campaign;
#[path = "../processes/cluster.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod cluster;
mod durable;
#[path = "../processes/namespace.rs"]
mod namespace;
mod notebook;
#[path = "../../src/tests.rs"]
mod plans;
mod quarantine;
mod redirects;
mod register;
mod scripts;
mod sessions;
mod silence;
mod sizes;
mod tls;

use register::{Fault, Registers, drive, drive_all};
use std::time::Duration;
use suki_runtime::Flush;
use suki_runtime::client::load::Load;
use suki_runtime::client::report::Report;

/// Drives registers that have `fault`.
fn run(fault: Fault, change: impl FnOnce(&mut Load)) -> Report {
    drive(&Registers { fault, tcp: false, tls: None }, |load| {
        load.requests = Some(2_000);
        load.settle = Duration::from_millis(300);
        change(load);
    })
}

#[track_caller]
fn check_right(report: &Report, requests: u64) {
    assert!(report.is_right(), "{report:?}");
    let counts = report.counts;
    assert_eq!((counts.requests, counts.replies, report.measured), (requests, requests, requests), "{report:?}");
    let checked = report.linearizable.as_ref().map(|it| (it.verdict, it.operations));
    assert_eq!(checked, Some(("holds", requests)));
    assert!(report.latency_ns.p50 > 0 && report.latency_ns.p50 <= report.latency_ns.p99, "{report:?}");
}

#[test]
fn everything_is_answered_once() {
    for flush in [Flush::Turn, Flush::Each] {
        for (connections, outstanding) in [(1, 1), (1, 1_000), (7, 30)] {
            let report = run(Fault::None, |load| {
                load.connections = connections;
                load.outstanding = outstanding;
                load.flush = flush;
            });
            check_right(&report, 2_000);
        }
    }
}

/// They do not disturb one another, and know that they cannot check a state that others change.
#[test]
fn two_drivers_work_at_once() {
    let change = |requests, seconds| {
        move |load: &mut Load| {
            (load.requests, load.rate_per_s, load.outstanding) = (Some(requests), Some(requests as f64 / seconds), 20);
            load.connections = 3;
        }
    };
    let registers = Registers { fault: Fault::None, tcp: false, tls: None };
    for report in drive_all(&registers, vec![Box::new(change(2_000, 1.0)), Box::new(change(2_000, 1.2))]) {
        let counts = report.counts;
        assert!(report.is_right() && report.linearizable.is_none(), "{report:?}");
        assert_eq!((counts.requests, counts.replies, counts.reconnects), (2_000, 2_000, 0), "{report:?}");
    }
}

/// Each client waits for ten answers that never come, and cannot ask the rest.
#[test]
fn a_silent_service_ends_the_run() {
    let report = run(Fault::Forget, |load| (load.connections, load.outstanding) = (1, 10));
    assert!(!report.is_right() && report.counts.requests < 2_000, "{report:?}");
}

#[test]
fn a_rate_is_kept() {
    let report = run(Fault::None, |load| {
        load.rate_per_s = Some(10_000.0);
        load.connections = 3;
    });
    check_right(&report, 2_000);
    assert!(report.seconds > 0.15, "2,000 requests at 10,000 per second, and not faster: {report:?}");
}

#[test]
fn clients_think() {
    let report = run(Fault::None, |load| {
        (load.requests, load.think) = (Some(50), Duration::from_millis(20));
    });
    check_right(&report, 50);
    assert!(report.seconds > 0.1, "50 requests with 10 ms before each, on average: {report:?}");
}

#[test]
fn whole_waves_are_measured() {
    let report = drive(&Registers { fault: Fault::None, tcp: false, tls: None }, |load| {
        (load.connections, load.outstanding) = (7, 30);
        (load.warm_up, load.measure) = (Duration::from_millis(10), Duration::from_millis(50));
    });
    assert!(report.measured > 0 && report.measured.is_multiple_of(7 * 30), "{report:?}");
    assert!(report.is_right() && report.seconds > 0.0, "{report:?}");
}

#[test]
fn a_stall_at_the_end_counts_for_latency_and_throughput() {
    let report = drive(&Registers { fault: Fault::Stall, tcp: false, tls: None }, |load| {
        (load.rate_per_s, load.settle) = (Some(500.0), Duration::from_secs(30));
        (load.warm_up, load.measure) = (Duration::ZERO, Duration::from_millis(500));
    });
    assert!(report.is_right() && report.latency_ns.p90 > 1_000_000_000, "{report:?}");
    assert!(report.seconds >= 0.5 && report.throughput_per_s < 250.0, "{report:?}");
}

#[test]
fn over_tcp() {
    let report = drive(&Registers { fault: Fault::None, tcp: true, tls: None }, |load| load.requests = Some(500));
    check_right(&report, 500);
}

#[test]
fn lost_replies_are_counted() {
    let report = run(Fault::Forget, |load| load.outstanding = 50);
    assert!(report.counts.lost > 0 && !report.is_right(), "{report:?}");
    assert_eq!(report.counts.duplicated + report.counts.wrong, 0, "{report:?}");
}

#[test]
fn duplicated_replies_are_counted() {
    let report = run(Fault::Repeat, |load| load.outstanding = 50);
    assert!(report.counts.duplicated > 0 && !report.is_right(), "{report:?}");
    assert_eq!(report.counts.lost + report.counts.wrong, 0, "{report:?}");
}

#[test]
fn invented_replies_are_wrong() {
    let report = run(Fault::Invent, |load| load.outstanding = 50);
    assert!(report.counts.wrong > 0 && !report.is_right(), "{report:?}");
    assert!(report.examples[0].contains("matches no request of client 0"), "{:?}", report.examples);
}

#[test]
fn stale_reads_violate() {
    let report = run(Fault::Stale, |load| load.outstanding = 20);
    let found = report.linearizable.as_ref().expect("it is checked");
    assert_eq!(found.verdict, "violated", "{report:?}");
    assert!(found.why.as_ref().is_some_and(|why| why.contains("no linearization explains")), "{found:?}");
}

#[test]
fn unreadable_replies_are_wrong() {
    let report = run(Fault::Garble, |load| load.outstanding = 5);
    assert!(report.counts.wrong > 0 && report.examples[0].contains("cannot decode a reply"), "{report:?}");
}

/// How fast the client is: `cargo test --release -p suki-runtime --test client throughput -- --ignored --nocapture`.
#[test]
#[ignore = "slow: measures for 24 seconds"]
fn throughput() {
    for (connections, outstanding) in [(1, 1), (50, 20), (1, 1_000), (50, 200)] {
        for check_share in [0.0, 1.0] {
            let report = drive(&Registers { fault: Fault::None, tcp: false, tls: None }, |load| {
                load.connections = connections;
                load.outstanding = outstanding;
                load.check_share = check_share;
                load.measure = Duration::from_secs(3);
            });
            let cpu_ns = report.cpu_ns as f64 / report.measured as f64;
            println!(
                "{connections} x {outstanding}, checked {check_share}: {:.0}/s, p50 {} ns, p99 {} ns, {cpu_ns:.0} ns of CPU each",
                report.throughput_per_s, report.latency_ns.p50, report.latency_ns.p99
            );
            assert!(report.is_right(), "{report:?}");
        }
    }
}
