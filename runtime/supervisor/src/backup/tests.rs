//! Restores, and the completion of a backup, under power cuts and disk errors.

use super::*;
use crate::migration::commit::UPGRADING;
use suki_runtime_base::control::offline;
use suki_runtime_base::disk::simulated::scenario::*;

const PROCESS: &str = "proposers_helper/1/0";

fn backup() -> &'static Path {
    Path::new("/backups/first")
}

fn data() -> &'static Path {
    Path::new("/data")
}

/// Writes a backup with the files of a real process.
fn write_backup() -> Outcome {
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/system/members/released/data");
    let (files, from) = (backup().join(FILES), entry(&released, PROCESS));
    disk::create_dir_all(&entry(&files, PROCESS))?;
    for (original, name) in [("state.2", SNAPSHOT), ("turns.2", LOG_HEADER)] {
        disk::write(&entry(&files, PROCESS).join(name), std::fs::read(from.join(original))?)?;
    }
    let manifest = BackupManifest::describe(&files, SystemTime::UNIX_EPOCH, vec![PROCESS.into()], Absent::default())?;
    Ok(manifest.write(&backup().join(manifest::FILE))?)
}

const COMPLETION: Scenario = Scenario {
    prepare: || Ok(()),
    run: || write_backup().map(|()| acknowledge(1)),
    recover: || if acknowledged() > 0 { Ok(Backup::open(backup()).map(drop)?) } else { Ok(()) },
};

const RESTORE: Scenario = Scenario {
    prepare: write_backup,
    run: || {
        let restoration = Restoration::prepare(&Backup::open(backup())?, data(), &StopSignal::default())?;
        Ok(restoration.finish().map(|()| acknowledge(1))?)
    },
    recover: || {
        // A process that is started by hand looks only for the marker.
        let is_marked = disk::exists(&data().join(UPGRADING));
        let has_state = entries(data()).is_ok_and(|all| all.iter().any(|path| !target::is_work_directory(path)));
        if acknowledged() > 0 {
            check_startable(data())?;
        }
        if is_marked || !has_state {
            return ensure(acknowledged() == 0, "an unfinished restore");
        }
        let files = offline::state_files(&entry(data(), PROCESS))?;
        let [snapshot, log] = &files[..] else { return ensure(false, files) };
        Snapshot::open(snapshot)?;
        let header = disk::read(&entry(&backup().join(FILES), PROCESS).join(LOG_HEADER))?;
        let id = disk::read_to_string(&data().join(suki_runtime_base::control::service_id::FILE))?;
        ensure(disk::read(log)? == header && id.ends_with('\n'), "a torn file")
    },
};

#[test]
fn a_completed_backup_survives() {
    COMPLETION.assert_recovers();
}

#[test]
fn no_process_starts_on_a_partial_restore() {
    RESTORE.assert_recovers();
}

#[test]
fn every_sync_is_needed() {
    let sources = [
        ("manifest.rs", include_str!("manifest.rs")),
        ("restore.rs", include_str!("restore.rs")),
        ("target.rs", include_str!("target.rs")),
    ];
    assert_syncs_are_needed(&[COMPLETION, RESTORE], &sources);
}
