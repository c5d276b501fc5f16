//! Lazy durability: the contents of the log, synced channels, replay and snapshots.

use crate::cluster::eventually;
use crate::plans::channel;
use crate::relay::{DIRECT, FRONT, Service, worker};
use harness::{Folder, copy_folder};
use std::time::Duration;
use suki_runtime::rejoin::Storage;
use suki_runtime::wire::frame;
use suki_runtime::{ExitReason, Plan};

/// Two maintenance rounds, in each of which a lazy process syncs its log.
const ROUNDS: Duration = Duration::from_millis(600);

fn log_bytes(service: &Service) -> u64 {
    std::fs::metadata(service.folder(0).join("turns.0")).expect("it exists").len()
}

#[test]
fn a_synced_reply_survives_a_crash_and_replay_sends_nothing() {
    let service = Service::new(&DIRECT, Storage::Lazy);
    let (_front, crashed) = (service.start(FRONT), Folder::new());
    let (mut client, mut expected) = (service.client(), (0, 0, 0));
    for generation in 1..=3 {
        let zero = service.start(worker(0));
        assert_eq!(service.joined(0).generation, generation);
        for number in 1..=20 {
            let before = log_bytes(&service);
            // A replay runs each turn under the generation that has run it first.
            expected = (0, expected.1 + number, expected.2 + generation * number);
            assert_eq!(client.ask(0, number), expected);
            assert!(log_bytes(&service) > before, "the reply has left before its request was on disk");
        }
        copy_folder(&service.folder(0), &crashed);
        assert_eq!(zero.stop(), ExitReason::Stopped);
        copy_folder(&crashed, &service.folder(0));
    }
}

#[test]
fn an_acknowledgement_waits_for_the_log() {
    static TO_WORKERS: Plan =
        Plan { channels: &[channel("jobs", 0, 2), channel("sums", 2, 1), channel("replies", 1, 0)], ..DIRECT };
    let mut service = Service::new(&TO_WORKERS, Storage::Lazy);
    service.layout.synced = &[];
    let _all = [FRONT, worker(0)].map(|place| service.start(place));
    service.joined(0);
    let (mut client, mut bytes) = (service.cluster.client(worker(0), 0, 1), Vec::new());
    frame::append(&mut bytes, 0, &(0_u32, 1_u64, 0_usize)).expect("it has an encoding");
    frame::append_bytes(&mut bytes, frame::CONFIRM, &[]);
    for count in 1..=20 {
        let before = log_bytes(&service);
        client.write(&bytes).expect("it is connected");
        assert_eq!(client.receive().expect("it is acknowledged"), (frame::ACKNOWLEDGE, count * bytes.len() as u64));
        assert!(log_bytes(&service) > before, "the acknowledgement has left before its input was on disk");
    }
}

#[test]
fn an_idle_process_and_unlogged_elements_write_nothing() {
    let mut service = Service::new(&DIRECT, Storage::Lazy);
    service.layout.logged = &[];
    let _all = [FRONT, worker(0), worker(1)].map(|place| service.start(place));
    service.joined(0);
    eventually("ready", || service.status(worker(0)).has_completed(0).then_some(()));
    let (mut client, before) = (service.client(), log_bytes(&service));
    (1..=50).for_each(|sum| assert_eq!(client.ask(0, 1).1, sum));
    service.want(1, &[0]);
    std::thread::sleep(ROUNDS);
    assert_eq!(log_bytes(&service), before);
}

#[test]
fn elements_that_nothing_waits_for_are_synced_together() {
    let mut service = Service::new(&DIRECT, Storage::Lazy);
    service.layout.synced = &[];
    let _all = [FRONT, worker(0)].map(|place| service.start(place));
    service.joined(0);
    let (mut client, start) = (service.client(), std::time::Instant::now());
    let before = log_bytes(&service);
    (1..=50).for_each(|sum| assert_eq!(client.ask(0, 1).1, sum));
    eventually("the sync", || (log_bytes(&service) > before + 50 * 40).then_some(()));
    let (syncs, rounds) = (service.cluster.counter(worker(0), "syncs"), start.elapsed().as_millis() as u64 / 250);
    assert!(syncs <= rounds + 3, "{syncs} syncs in {rounds} rounds");
}

#[test]
fn snapshots_keep_the_log_short() {
    let service = Service::new(&DIRECT, Storage::Lazy);
    let (_front, zero) = (service.start(FRONT), service.start_with(worker(0), |options| options.log_bytes = 2_000));
    service.joined(0);
    let mut client = service.client();
    (1..=100).for_each(|sum| assert_eq!(client.ask(0, 1).1, sum));
    eventually("a snapshot", || (!service.folder(0).join("turns.0").exists()).then_some(()));
    assert_eq!(client.ask(0, 1).1, 101);
    assert_eq!(zero.stop(), ExitReason::Stopped);
    let _zero = service.start(worker(0));
    assert_eq!(service.joined(0).generation, 2);
    assert_eq!(client.ask(0, 1), (0, 102, 103));
}

#[test]
fn another_version_resumes_from_a_snapshot_but_replays_no_log() {
    static CHANGED: Plan = Plan { hash: 13, ..DIRECT };
    let (old, new) = (Service::new(&DIRECT, Storage::Lazy), Service::new(&CHANGED, Storage::Lazy));
    let (_front, zero) = (old.start(FRONT), old.start(worker(0)));
    old.joined(0);
    assert_eq!(old.client().ask(0, 4).1, 4);
    copy_folder(&old.folder(0), &new.folder(0));
    assert!(new.refusal(worker(0)).contains("another version of the program wrote it"));

    assert_eq!(zero.stop(), ExitReason::Stopped);
    copy_folder(&old.folder(0), &new.folder(0));
    let _all = [FRONT, worker(0)].map(|place| new.start(place));
    new.joined(0);
    assert_eq!(new.client().ask(0, 1).1, 5);
}
