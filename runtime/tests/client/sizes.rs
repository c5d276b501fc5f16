//! Long requests and replies, and bursts of them.

use crate::application::block_on;
use crate::notebook::{Clients, Notebook, Op, PATIENCE, memory_mib, start, text};
use suki_runtime::client::application::Error;
use suki_runtime::client::check::NoSpec;
use suki_runtime::client::drive::drive;
use suki_runtime::client::load::Load;
use suki_runtime::client::report::Report;
use suki_runtime::limits::FRAME_BYTES_MAX;

const MODES: [(&str, &[(&str, &str)]); 2] = [("durable", &[]), ("volatile", &[("volatile", "")])];

#[test]
fn values_from_nothing_to_16_mb_come_back() {
    for (mode, files) in MODES {
        let pair = start(files);
        block_on(async {
            let client = Notebook::connect(&pair).await;
            // A request has 28 bytes beside its text, and a reply 24.
            let edge = [29, 28, 27, 24, 23].map(|less| FRAME_BYTES_MAX - less);
            for (key, bytes) in (0..).zip([0, 1].into_iter().chain(edge).chain([16_000_000; 2])) {
                let text = text(bytes, key);
                client.call(key, Op::Swap(text.clone())).await;
                assert!(client.call(key, Op::Read(1)).await.text == text, "{mode}: {bytes} bytes");
            }
        });
    }
}

/// The first requests of a client are a write, and reads whose replies are far longer than a backlog.
#[test]
fn a_burst_of_long_replies_repeats_no_write() {
    for (mode, files) in MODES {
        let pair = start(files);
        for key in [0, 1] {
            block_on(async {
                Notebook::connect(&pair).await.call(key, Op::Swap(text(80_000, 0))).await;
                let client = Notebook::connect(&pair).await;
                let reads = client.burst(key, 300);
                assert_eq!(client.call(key, Op::Add).await.writes, 2, "{mode}");
                for read in reads {
                    assert_eq!(read.await.expect("it is answered"), 80_000);
                }
                assert_eq!(client.call(key, Op::Read(0)).await.writes, 2, "{mode}");
            });
        }
    }
}

/// A client asks for 300 MB and stops reading. Its requests wait in place of their replies.
#[test]
fn a_paused_client_delays_nobody_and_takes_little_memory() {
    for (mode, files) in MODES {
        let pair = start(files);
        block_on(async {
            Notebook::connect(&pair).await.call(0, Op::Swap(text(1_000_000, 0))).await;
            let mut reads = Notebook::connect(&pair).await.burst(0, 300).into_iter();
            reads.next().expect("there are many").await.expect("it is answered");
            // Blocking this thread pauses its client.
            let other = async || {
                let other = Notebook::connect(&pair).await;
                for writes in 1..=20 {
                    assert_eq!(other.call(2, Op::Add).await.writes, writes);
                }
            };
            std::thread::scope(|scope| drop(scope.spawn(|| block_on(other()))));
            for read in reads {
                assert_eq!(read.await.expect("it is answered"), 1_000_000);
            }
        });
        let peak = memory_mib(&pair, 0, "VmHWM");
        assert!(peak < 100, "{mode}: {peak} MiB");
    }
}

#[test]
fn only_the_request_above_the_limit_fails() {
    let mut pair = start(&[("mib", "2")]);
    block_on(async {
        let client = Notebook::connect(&pair).await;
        for key in [0, 1] {
            client.call(key, Op::Swap(text(1_000_000, 0))).await;
            let error = client.try_call(key, Op::Swap(text(3_000_000, 0))).await.expect_err("it is too long");
            assert!(matches!(error, Error::RequestTooLong { bytes: 3_000_028, limit: 2_097_152 }), "{error}");
            assert!(!error.is_unknown() && error.to_string().contains("--message-mib"), "{error}");
            let error = client.try_call(key, Op::Read(40)).await.expect_err("it is too long");
            assert!(matches!(error, Error::ReplyTooLong { bytes: 40_000_024, limit: 2_097_152 }), "{error}");
            let reply = client.call(key, Op::Read(2)).await;
            assert_eq!((reply.text.len(), reply.writes), (2_000_000, 1));
        }
        // The log is replayed with the limit under which it was written.
        std::fs::write(pair.folder.join("mib"), "64").expect("it can be written");
        pair.kill(0);
        pair.restart(0);
        assert_eq!(client.call(0, Op::Read(40)).await.text.len(), 40_000_000);
        assert_eq!(client.call(0, Op::Swap(text(3_000_000, 0))).await.writes, 2);
    });
}

fn load(pair: &crate::durable::Pair, bytes: usize, requests: u64) -> Report {
    let mut load = Load::new(pair.folder.join("at"));
    (load.requests, load.connections, load.outstanding, load.settle) = (Some(requests), 2, 3, PATIENCE);
    Report::of(&drive(Clients(bytes), NoSpec::new(), load, |_| {}).expect("it runs"))
}

#[test]
fn the_load_driver_sends_and_receives_long_values() {
    for (mode, files) in MODES {
        let report = load(&start(files), 5_000_000, 8);
        assert!(report.is_right() && report.counts.replies == 8, "{mode}: {report:?}");
    }
}

#[test]
fn the_load_driver_names_the_limit() {
    let mut pair = start(&[("mib", "2")]);
    let report = load(&pair, 3_000_000, 4);
    assert_eq!((report.counts.wrong, report.counts.lost), (4, 0), "{report:?}");
    assert!(report.examples[0].contains("the request has 3000028 bytes, and the limit is 2097152"), "{report:?}");

    assert!(load(&pair, 2_000_000, 8).is_right());
    std::fs::write(pair.folder.join("mib"), "1").expect("it can be written");
    pair.kill(0);
    pair.restart(0);
    let report = load(&pair, 0, 8);
    assert_eq!((report.counts.wrong, report.counts.lost), (2, 0), "{report:?}");
    assert!(report.examples[0].contains("its reply has 2000024 bytes, and the limit is 1048576"), "{report:?}");
}
