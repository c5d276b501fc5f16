//! Commits and rollbacks under power cuts and disk errors. Each directory must hold one whole version afterwards.

use super::commit::{self, BEFORE, NEXT, UPGRADING};
use super::provisional;
use crate::directory::PLAN;
use std::path::Path;
use suki_runtime_base::disk;
use suki_runtime_base::disk::simulated::SimulatedDisk;
use suki_runtime_base::disk::simulated::scenario::*;

/// The files of a version. Each contains the name of the version.
const FILES: [&str; 3] = ["a-0-0/turns.1", "b-0-0-votes.log", PLAN];

fn data() -> &'static Path {
    Path::new("/data")
}

fn prepare() -> Outcome {
    for (dir, version) in [(BEFORE, "older"), ("", "old"), (NEXT, "new")] {
        disk::create_dir_all(&data().join(dir).join("a-0-0"))?;
        FILES.iter().try_for_each(|file| disk::write(&data().join(dir).join(file), version))?;
    }
    Ok(provisional::close(&commit::staging(data()), "id").map(drop)?)
}

fn version(dir: &Path) -> Outcome<String> {
    if !disk::exists(dir) {
        return Ok("none".into());
    }
    let found = FILES.map(|file| disk::read_to_string(&dir.join(file)).ok());
    ensure(found.iter().all(|it| it.is_some() && *it == found[0]), (dir, &found))?;
    Ok(found[0].clone().unwrap_or_default())
}

/// Recovers, and compares the current version and the rollback copy with the `allowed` pairs. The last is the acknowledged result.
fn check(allowed: &[[&str; 2]]) -> Outcome {
    ensure(acknowledged() == 0 || !disk::exists(&data().join(UPGRADING)), "the marker")?;
    commit::recover(data())?;
    let found = [version(data())?, version(&data().join(BEFORE))?];
    let first = if acknowledged() > 0 { allowed.len() - 1 } else { 0 };
    ensure(allowed[first..].iter().any(|pair| found == *pair), found)
}

fn done(result: crate::Result<()>) -> Outcome {
    Ok(result.map(|()| acknowledge(1))?)
}

const COMMIT: Scenario = Scenario {
    prepare,
    run: || done(commit::commit(data())),
    recover: || check(&[["old", "older"], ["old", "none"], ["new", "old"]]),
};

const DOMAIN: Scenario = Scenario {
    prepare,
    run: || done(commit::commit_domain(data(), &["a-0-0".into()])),
    recover: || check(&[["old", "older"], ["old", "none"], ["new", "none"]]),
};

const ROLLBACK: Scenario = Scenario {
    prepare,
    run: || done(commit::roll_back(data())),
    recover: || check(&[["old", "older"], ["older", "old"]]),
};

/// The version "old" has writes that only the rollback copy holds.
const COMMIT_AFTER_ROLLBACK: Scenario = Scenario {
    prepare: || {
        prepare()?;
        commit::roll_back(data())?;
        disk::create_dir_all(&data().join(NEXT).join("a-0-0"))?;
        Ok(FILES.iter().try_for_each(|file| disk::write(&data().join(NEXT).join(file), "new"))?)
    },
    run: || done(commit::commit(data())),
    recover: || {
        check(&[["older", "old"], ["older", "none"], ["new", "older"]])?;
        let copies = [version(&data().join(BEFORE))?, version(&data().join("retired/rolled-back"))?];
        ensure(copies.contains(&"old".into()), copies)
    },
};

/// A rollout repeats a step until it succeeds.
const INSTALL: Scenario = Scenario {
    prepare,
    run: || done(provisional::install(data())),
    recover: || {
        provisional::install(data())?;
        check(&[["new", "old"]])
    },
};

const CONFIRM: Scenario = Scenario {
    prepare: || prepare().and_then(|()| Ok(provisional::install(data())?)),
    run: || done(provisional::confirm(data())),
    recover: || {
        if acknowledged() == 0 {
            done(provisional::confirm(data()))?;
        }
        provisional::revert(data(), "id")?;
        check(&[["new", "old"]])
    },
};

const COPY_LOG: Scenario = Scenario {
    prepare,
    run: || done(super::members::copy_log(&data().join("b-0-0-votes.log"), Path::new("/"))),
    recover: || ensure(acknowledged() == 0 || disk::read(Path::new("/b-0-0-votes.log"))? == b"old", "a torn copy"),
};

#[test]
fn a_copied_log_survives() {
    COPY_LOG.assert_recovers();
}

#[test]
fn a_commit_is_atomic() {
    COMMIT.assert_recovers();
}

#[test]
fn the_commit_of_a_fault_domain_is_atomic() {
    DOMAIN.assert_recovers();
}

#[test]
fn a_rollback_is_atomic() {
    ROLLBACK.assert_recovers();
}

#[test]
fn a_commit_keeps_the_writes_that_a_rollback_has_set_aside() {
    COMMIT_AFTER_ROLLBACK.assert_recovers();
}

#[test]
fn a_repeated_installation_commits_once() {
    INSTALL.assert_recovers();
}

#[test]
fn a_confirmed_commit_is_never_reverted() {
    CONFIRM.assert_recovers();
}

#[test]
fn a_commit_without_staged_state_changes_nothing() -> Outcome {
    SimulatedDisk::default().enter(|| {
        prepare()?;
        commit::discard(data())?;
        assert!(commit::commit(data()).is_err());
        check(&[["old", "older"]])
    })
}

#[test]
fn every_sync_is_needed() {
    let sources = [
        ("migration/members.rs", include_str!("members.rs")),
        ("commit.rs", include_str!("commit.rs")),
        ("provisional.rs", include_str!("provisional.rs")),
        ("src/directory.rs", include_str!("../directory.rs")),
    ];
    assert_syncs_are_needed(&[COPY_LOG, CONFIRM, ROLLBACK, INSTALL, COMMIT, DOMAIN], &sources);
}
