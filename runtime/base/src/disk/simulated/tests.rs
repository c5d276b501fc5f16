//! The simulated disk loses what a real one may lose, and nothing else.

use super::*;
use crate::disk::{self, Access, File};
use crate::file_lock::{FileLock, is_locked};

/// Returns the distinct results of `read` after random power cuts that follow `write`.
fn outcomes<T: Ord>(write: fn() -> io::Result<()>, read: fn() -> T) -> Vec<T> {
    let disk = SimulatedDisk::default();
    disk.enter(write).expect("there is no fault");
    Vec::from_iter((0..200).map(|seed| disk.restart(Loss::Random(seed)).enter(read)).collect::<BTreeSet<_>>())
}

fn path(name: &str) -> &Path {
    Path::new(name)
}

#[test]
fn unsynced_names_are_lost_in_any_order_but_renames_are_atomic() {
    let write = || {
        disk::replace(path("a"), path("part"), b"")?;
        disk::rename(path("a"), path("b"))?;
        File::create("c")?.sync_with_metadata()
    };
    let names = || ["a", "b", "c"].into_iter().filter(|name| disk::exists(path(name))).collect::<String>();
    assert_eq!(outcomes(write, names), ["a", "ac", "b", "bc"]);
}

#[test]
fn unsynced_writes_are_torn_between_sectors() {
    let write = || {
        disk::replace(path("a"), path("part"), &[1; 1_024])?;
        File::new(path("a"), Access::Update)?.write_all_at(&[2; 4], 510)
    };
    let read = || disk::read(path("a")).expect("its name is synced")[510..514].to_vec();
    assert_eq!(outcomes(write, read), [[1, 1, 1, 1], [1, 1, 2, 2], [2, 2, 1, 1], [2, 2, 2, 2]]);
}

#[test]
fn a_later_sync_does_not_repair_a_failed_one() -> io::Result<()> {
    let disk = SimulatedDisk::default();
    disk.enter(|| disk::replace(path("a"), path("part"), b"old"))?;
    let file = disk.enter(|| File::with_contents(path("a"), Access::Update, b"new"))?;
    disk.fail_after(0, Fault::Io);
    assert_eq!(file.sync_contents().map_err(|error| Errno::from_io_error(&error)), Err(Some(Errno::IO)));
    file.sync_contents()?;
    let read = |loss| disk.restart(loss).enter(|| disk::read_to_string(path("a")));
    assert_eq!([read(Loss::Nothing)?, read(Loss::Everything)?], ["new", "old"]);
    Ok(())
}

#[test]
fn a_replacement_on_a_full_disk_leaves_only_the_old_file() -> io::Result<()> {
    let disk = SimulatedDisk::default();
    disk.enter(|| {
        disk::write(path("a"), "old")?;
        disk.fail_after(1, Fault::Full);
        let replaced = disk::replace(path("a"), path("part"), b"new");
        assert_eq!(replaced.map_err(|error| error.kind()), Err(io::ErrorKind::StorageFull));
        assert_eq!(disk::list(path("/"))?, [path("/a")]);
        assert_eq!(disk::read(path("a"))?, b"old");
        Ok(())
    })
}

#[test]
fn a_lock_ends_with_its_owner() {
    let disk = SimulatedDisk::default();
    let lock = || disk.enter(|| File::create("lock").and_then(FileLock::new));
    let owner = lock().expect("it is free");
    assert!(lock().is_err());
    assert!(!disk.restart(Loss::Nothing).enter(|| is_locked(path("lock"))));
    drop(owner);
    assert!(lock().is_ok());
}
