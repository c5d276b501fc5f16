//! A durable process under power cuts, disk errors and stalls.

use super::*;
use crate::disk;
use crate::disk::simulated::scenario::{Outcome, Scenario, acknowledge, acknowledged, assert_syncs_are_needed, ensure};
use crate::disk::simulated::{Loss, SimulatedDisk};
use crate::rejoin::Identity;
use crate::turn_log::{Head, own_executable};
use std::time::{Duration, Instant};

/// The number in each request. The sum of an [`Adder`] then counts the requests.
const STEP: u64 = 10;

fn data() -> &'static Path {
    Path::new("/data")
}

/// Starts a process that writes its snapshots itself.
fn start(log_bytes: u64) -> Outcome<Running> {
    let options = Options::new(0, 0, Membership::read(Path::new("/"))?);
    Ok(Running::with(&PLAN, &Options { data: Some(data().into()), durable: true, log_bytes, settle: None, ..options })?)
}

impl Running {
    fn requests(&self) -> u64 {
        self.node.sums.values().sum::<u64>() / STEP
    }

    /// Returns the length of the replies that may leave the process.
    fn released_bytes(&self) -> usize {
        self.net.clients.all().map(|client| client.queue.outbox.unwritten().len()).sum()
    }

    /// Handles a request, and acknowledges it if its reply is released.
    fn request(&mut self) -> Outcome {
        let before = self.released_bytes();
        self.arrive(1, STEP);
        while settle_turns(&mut self.node, &mut self.net) && self.net.cx.ended.is_none() {}
        if self.released_bytes() > before {
            acknowledge(self.requests());
        }
        ensure(self.net.cx.ended.is_none() && acknowledged() == self.requests(), &self.net.cx.ended)
    }
}

/// Appends, rotates the log, writes a snapshot, removes the files before it, and appends again.
const SERVE: Scenario = Scenario {
    prepare: || Ok(()),
    run: || {
        let mut running = start(0)?;
        running.request()?;
        running.request()?;
        ensure(save_if_pending(&mut running.node, &mut running.net), "no snapshot")?;
        ensure(running.net.cx.ended.is_none(), &running.net.cx.ended)?;
        running.request()?;
        ensure(!disk::exists(&data().join("adder-0-0/turns.0")), "the first log file")
    },
    recover: || {
        if acknowledged() > 0 {
            let record = disk::read_to_string(&data().join("adder-0-0.started"))?;
            ensure(record == "suki-started-1 adder/0/0\n", record)?;
        }
        let requests = start(u64::MAX)?.requests();
        ensure((acknowledged()..=acknowledged() + 1).contains(&requests), requests).map(|()| acknowledge(requests))
    },
};

fn retain_executable() -> Outcome {
    let path = crate::stored::log_file::program(data(), &Head::new(&PLAN, ME, &Recovered::default()));
    if acknowledged() > 0 || disk::exists(&path) {
        let found = [disk::read_to_string(&path)?, disk::read_to_string(&path.with_extension("plan"))?];
        ensure(found == ["code", "plan"], found)?;
    }
    Ok(keep_program(&PLAN, ME, data(), Some("plan")).map(|()| acknowledge(1))?)
}

const EXECUTABLE: Scenario = Scenario {
    prepare: || {
        disk::create_dir_all(&own_executable().with_file_name(""))?;
        Ok(disk::write(&own_executable(), "code")?)
    },
    run: retain_executable,
    recover: retain_executable,
};

const IDENTITY: Scenario = Scenario {
    prepare: || Ok(()),
    run: || {
        let mut identity = Identity::founder();
        identity.starts = 1;
        identity.create(data(), "p").map(|()| acknowledge(1))?;
        identity.starts = 2;
        Ok(identity.write(data(), "p").map(|()| acknowledge(2))?)
    },
    recover: || {
        let found = Identity::read(data(), "p")?;
        ensure(found.unwrap_or_default().starts >= acknowledged(), found)
    },
};

#[test]
fn answered_requests_survive_rotation_and_snapshot() {
    SERVE.assert_recovers();
}

#[test]
fn an_executable_survives_with_its_plan() {
    EXECUTABLE.assert_recovers();
}

#[test]
fn an_identity_survives() {
    IDENTITY.assert_recovers();
}

#[test]
fn every_sync_is_needed() {
    let sources = [
        ("durable/snapshot.rs", include_str!("../snapshot.rs")),
        ("offline/snapshot.rs", include_str!("../../../base/src/stored/offline/snapshot.rs")),
        ("start_record.rs", include_str!("../../../base/src/start_record.rs")),
        ("programs.rs", include_str!("../programs.rs")),
        ("rejoin.rs", include_str!("../../../base/src/rejoin.rs")),
        ("identity.rs", include_str!("../../../base/src/rejoin/identity.rs")),
    ];
    assert_syncs_are_needed(&[IDENTITY, EXECUTABLE, SERVE], &sources);
}

#[test]
fn a_stalled_disk_delays_replies_but_not_turns() -> Outcome {
    let disk = SimulatedDisk::default();
    let mut running = disk.enter(|| start(u64::MAX))?;
    disk.set_stalled(true);
    for _ in 0..2 {
        running.arrive(1, STEP);
        turn(&mut running.node, &mut running.net);
        write_turns(&mut running.net, true);
        let began = Instant::now();
        while disk.stalled_syncs() == 0 && began.elapsed() < Duration::from_secs(60) {
            std::thread::sleep(Duration::from_millis(1));
        }
    }
    let during = (disk.stalled_syncs(), running.requests(), running.released_bytes());
    disk.set_stalled(false);
    assert_eq!(during, (1, 2, 0));
    running.rest();
    assert!(running.released_bytes() > 0);
    assert_eq!(disk.restart(Loss::Everything).enter(|| start(u64::MAX))?.requests(), 2);
    Ok(())
}
