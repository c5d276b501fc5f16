//! Crash-safe installation of migrated state in a data directory.
//!
//! A marker file records the current step. While it exists no process starts, and [`recover`] completes the remaining steps.

use crate::directory::{MANIFEST, PLAN, is_data_directory, process_directories, write_atomically};
use crate::members::folders::retire;
use crate::{Error, Result};
use std::io;
use std::path::{Path, PathBuf};
use suki_runtime_base::data_directory::private::is_incidental;
pub(crate) use suki_runtime_base::data_directory::{BEFORE, NEXT, UPGRADING};
use suki_runtime_base::data_directory::{MEMBERS, is_own, is_state};
use suki_runtime_base::file_lock::FileLock;
use suki_runtime_base::stage::{self, Stage};
pub(crate) use suki_runtime_base::stored::log_file::PROGRAMS;
use suki_runtime_base::{disk, folder, start_record};

/// The marker file contains the name of a [`Step`], or this prefix followed by directory names.
const DELETING: &str = "family ";
/// The file in [`BEFORE`] that shows that no process has run on the current state yet.
const UNSTARTED: &str = "unstarted";
/// The file in [`BEFORE`] that shows that a rollback has put it there, so that it may be the only copy of acknowledged writes.
/// Such a copy is retired under this name.
const ROLLED_BACK: &str = "rolled-back";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// The rollback copy becomes the staged state.
    Back,
    /// The next rollback copy is marked as [`ROLLED_BACK`].
    Label,
    /// The current state becomes the rollback copy.
    Out,
    /// The staged state becomes the current one.
    In,
}

const STEPS: [(Step, &str); 4] = [(Step::Back, "back"), (Step::Label, "label"), (Step::Out, "out"), (Step::In, "in")];

/// Returns the directory in which migrated state is staged.
pub fn staging(data: &Path) -> PathBuf {
    data.join(NEXT)
}

/// Deletes the staged state.
pub fn discard(data: &Path) -> Result<()> {
    // If an interruption left only the plan, it would be taken for a file of the user. The next step reports a failure.
    let _ = disk::remove_file(&staging(data).join(PLAN));
    typed(data, remove(&staging(data)))
}

/// Installs the staged state, and keeps the current state for [`roll_back`]. Removes the previous rollback copy.
pub fn commit(data: &Path) -> Result<()> {
    let moved = remove_rollback_copy(data).and_then(|()| run_steps(data, Step::Out));
    typed(data, moved.and_then(|()| remove(&data.join(PROGRAMS))))
}

/// Commits like [`commit`], but moves the executables of the current state to the rollback copy.
pub(super) fn commit_with_executables(data: &Path) -> Result<()> {
    typed(data, remove_rollback_copy(data).and_then(|()| run_steps(data, Step::Out)))?;
    match disk::rename(&data.join(PROGRAMS), &data.join(BEFORE).join(PROGRAMS)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        moved => typed(data, moved),
    }
}

/// Commits like [`commit`], and records that no process has run on the new state yet.
pub fn commit_unstarted(data: &Path) -> Result<()> {
    commit(data).and_then(|()| mark_unstarted(data))
}

fn mark_unstarted(data: &Path) -> Result<()> {
    typed(data, disk::write(&data.join(BEFORE).join(UNSTARTED), ""))
}

/// Commits like [`commit`], but keeps the rollback copy of a [`commit_unstarted`] whose result has never run.
///
/// `run` may choose another plan than `upgrade` did. A rollback must still lead to the version before both migrations.
pub(super) fn commit_at_start(data: &Path) -> Result<()> {
    let entries = disk::list(data).into_iter().flatten();
    let states: Vec<PathBuf> = entries.filter(|path| is_state(path) && !start_record::is_record(path)).collect();
    // A process copies its executable when it starts, and replaces its first snapshot when it stops.
    let has_run =
        disk::exists(&data.join(PROGRAMS)) || !states.iter().all(|state| disk::exists(&state.join("state.1")));
    if has_run || !disk::exists(&data.join(BEFORE).join(UNSTARTED)) {
        return commit(data);
    }
    let names: Vec<_> = states.iter().filter_map(|state| state.file_name()?.to_str()).collect();
    typed(data, check_staged(data).and_then(|()| replace(data, &names.join(" "))))
}

/// Replaces the state of the processes `old` by the staged state.
///
/// There is no rollback copy afterwards: the other fault domains keep running, so it would be inconsistent with them.
pub(crate) fn commit_domain(data: &Path, old: &[String]) -> Result<()> {
    typed(data, remove_rollback_copy(data).and_then(|()| replace(data, &old.join(" ").replace('/', "-"))))
}

/// Deletes the retained executables of all plans but the one with this hash.
pub(crate) fn remove_other_executables(data: &Path, hash: &str) {
    for entry in disk::list(&data.join(PROGRAMS)).unwrap_or_default() {
        if !entry.file_name().unwrap_or_default().to_string_lossy().contains(hash) {
            // A file that remains only takes space.
            let _ = disk::remove_file(&entry);
        }
    }
}

/// Swaps the current state with the rollback copy. Fails if a process is using the current state.
pub fn roll_back(data: &Path) -> Result<()> {
    if !disk::is_dir(&data.join(BEFORE)) {
        return Err(Error::NoRollback(data.into()));
    }
    crate::directory::check_reserved_names(data)?;
    let files = process_directories(data)?.into_iter().filter_map(|dir| super::open_lock(&dir).ok());
    let _locks: Vec<_> = files.map(FileLock::new).collect::<Result<_, _>>().map_err(|_| Error::Running(data.into()))?;
    typed(data, remove(&staging(data)).and_then(|()| run_steps(data, Step::Back)))
}

/// Completes an interrupted commit or rollback, if there is one. Fails if `data` is a backup or an unfinished restore.
pub fn recover(data: &Path) -> Result<()> {
    crate::backup::check_startable(data)?;
    let Ok(marker) = disk::read_to_string(&data.join(UPGRADING)) else { return Ok(()) };
    match (marker.strip_prefix(DELETING), STEPS.iter().find(|(_, name)| *name == marker.trim())) {
        (Some(dirs), _) => typed(data, replace(data, dirs)),
        // The staging directory is removed before the marker, so it may be gone.
        (None, Some((Step::In, _))) => {
            typed(data, disk::create_dir_all(&staging(data)).and_then(|()| run_steps(data, Step::In)))
        }
        (None, Some((step, _))) => typed(data, run_steps(data, *step)),
        (None, None) => Err(Error::Migrate(format!("{} names an unknown step", data.join(UPGRADING).display()))),
    }
}

/// Fails if there is no staging directory, because a commit would then leave no current state.
fn check_staged(data: &Path) -> io::Result<()> {
    disk::metadata(&staging(data)).map(drop)
}

/// Deletes the rollback copy atomically, by way of the staging directory. Otherwise a rollback could install a part of it.
///
/// A copy that a rollback has set aside, or to which the user has added files, is retired instead.
fn remove_rollback_copy(data: &Path) -> io::Result<()> {
    check_staged(data)?;
    match disk::metadata(&data.join(BEFORE).join(ROLLED_BACK)) {
        Ok(_) => return retire(data, &data.join(BEFORE), ROLLED_BACK),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(error),
    }
    if has_files_of_user(&data.join(BEFORE)) {
        return retire(data, &data.join(BEFORE), BEFORE);
    }
    let discarded = staging(data).join(BEFORE);
    match disk::rename(&data.join(BEFORE), &discarded) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        moved => moved?,
    }
    disk::sync_directory(data)?;
    remove(&discarded)
}

/// Records the next `step` in the marker, once the effects of the previous one are durable.
fn mark(data: &Path, step: &str) -> io::Result<()> {
    disk::sync_directory(data)?;
    write_atomically(&data.join(UPGRADING), step)
}

/// Deletes the directories in the space-separated list `dirs` with their start records, and installs the staged state.
fn replace(data: &Path, dirs: &str) -> io::Result<()> {
    mark(data, &format!("{DELETING}{dirs}"))?;
    // The list may come from the marker file, and must not reach outside the data directory.
    for name in dirs.split_whitespace().filter_map(|name| Path::new(name).file_name()) {
        remove(&data.join(name))?;
        let record = start_record::path(&data.join(name));
        if disk::exists(&record) {
            disk::remove_file(&record)?;
        }
    }
    run_steps(data, Step::In)
}

fn run_steps(data: &Path, from: Step) -> io::Result<()> {
    for (step, word) in STEPS.iter().skip_while(|(step, _)| *step != from) {
        mark(data, word)?;
        match step {
            Step::Back if disk::exists(&data.join(BEFORE)) => disk::rename(&data.join(BEFORE), &staging(data))?,
            Step::Label if !super::provisional::is_unconfirmed(data) => {
                disk::create_dir_all(&data.join(BEFORE))?;
                write_atomically(&data.join(BEFORE).join(ROLLED_BACK), "")?;
            }
            Step::Back | Step::Label => {}
            Step::Out => move_all(data, &data.join(BEFORE))?,
            Step::In => move_all(&staging(data), data)?,
        }
    }
    // After a rollback, the staging directory has whatever the user has added to the rollback copy.
    if has_files_of_user(&staging(data)) {
        retire(data, &staging(data), BEFORE)?;
    }
    remove(&staging(data))?;
    // An empty staging directory that outlived the marker would be committed as the next state.
    disk::sync_directory(data)?;
    disk::remove_file(&data.join(UPGRADING))?;
    disk::sync_directory(data)
}

/// Moves all state entries, and the plan and the members that they belong to. It can be repeated after an interruption.
fn move_all(from: &Path, to: &Path) -> io::Result<()> {
    disk::create_dir_all(to)?;
    for entry in disk::list(from)? {
        if is_state(&entry) || [PLAN, MANIFEST, MEMBERS].iter().any(|name| entry.ends_with(name)) {
            disk::rename(&entry, &to.join(entry.file_name().unwrap_or_default()))?;
        }
    }
    // Redundant sync: where renames are atomic, the next sync of the data directory suffices.
    disk::sync_directory(to)?;
    // Redundant sync: where renames are atomic, syncing their destination suffices.
    disk::sync_directory(from)
}

/// Returns `next`, `before` or `stage` if a user has created that entry in `data`, so that a migration would delete the user's files.
pub(crate) fn foreign_entry(data: &Path) -> Option<&'static str> {
    let is_foreign = |name: &&str| match disk::list(&data.join(name)) {
        // A commit moves entries one by one, so any of them may be there alone.
        Ok(_) if disk::exists(&data.join(UPGRADING)) => false,
        Ok(entries) => {
            let is_empty =
                entries.iter().all(|entry| is_incidental(entry) || disk::list(entry).is_ok_and(|all| all.is_empty()));
            let has_state = entries.iter().any(|entry| is_remnant(entry)) || is_data_directory(&data.join(name));
            // A rollback copy with files of the user is retired, but the staging directory is simply deleted.
            !is_empty && !has_state || *name == NEXT && has_files_of_user(&staging(data))
        }
        Err(error) => error.kind() == io::ErrorKind::NotADirectory,
    };
    let has_foreign_stage = disk::read(&data.join(stage::FILE))
        .is_ok_and(|text| Stage::named(String::from_utf8_lossy(&text).trim()).is_none());
    [NEXT, BEFORE].into_iter().find(is_foreign).or(has_foreign_stage.then_some(stage::FILE))
}

/// Returns whether `entry` may be all that an interrupted migration has written to a directory.
fn is_remnant(entry: &Path) -> bool {
    let is_label = [UNSTARTED, ROLLED_BACK].iter().any(|name| entry.ends_with(name));
    folder::has_files(entry) || is_label && disk::read(entry).is_ok_and(|bytes| bytes.is_empty())
}

/// Returns whether a staged state or a rollback copy has an entry that no process or supervisor writes.
fn has_files_of_user(dir: &Path) -> bool {
    let is_temporary = |entry: &Path| entry.extension().is_some_and(|extension| extension == "part");
    let is_known = |entry: &PathBuf| {
        is_own(entry) || is_incidental(entry) || is_remnant(entry) || is_temporary(entry) || folder::has_name(entry)
    };
    disk::list(dir).is_ok_and(|entries| !entries.iter().all(is_known))
}

/// Returns whether a service has begun to use the directory `data`, as far as its state shows.
pub(crate) fn has_state(data: &Path) -> bool {
    disk::list(data).is_ok_and(|all| all.iter().any(|entry| is_state(entry) || entry.ends_with(UPGRADING)))
}

fn remove(folder: &Path) -> io::Result<()> {
    match disk::remove_dir_all(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn typed(data: &Path, result: io::Result<()>) -> Result<()> {
    result.map_err(|cause| Error::Commit { data: data.into(), cause })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The states in a folder, and those before.
    fn states(data: &Path) -> [Vec<String>; 2] {
        [data.to_path_buf(), data.join(BEFORE)].map(|folder| {
            let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
            let states = entries.filter(|entry| is_state(&entry.path()));
            let mut names: Vec<String> = states.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
            names.sort();
            names
        })
    }

    fn made() -> (tempfile::TempDir, PathBuf) {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let data = temporary.path().to_path_buf();
        for folder in ["a-0-0", "b-0-0", "others", "next/a-0-0", "next/c-0-0"] {
            std::fs::create_dir_all(data.join(folder)).expect("it can be written");
        }
        for file in [
            "a-0-0/turns.1",
            "b-0-0/turns.0",
            "next/a-0-0/turns.1",
            "next/c-0-0/turns.1",
            "others/file",
            "a-0-0-x.log",
            "next/c-0-0-x.log",
        ] {
            std::fs::write(data.join(file), "").expect("it can be written");
        }
        (temporary, data)
    }

    #[test]
    fn a_commit_can_be_rolled_back() {
        let (_temporary, data) = made();
        let plan = || crate::stored_plan(&data).expect("it can be read");
        crate::store_plan(&data, "old").and_then(|()| crate::store_plan(&staging(&data), "new")).expect("it is ours");
        commit(&data).expect("it can be changed");
        assert_eq!(plan().as_deref(), Some("new"));
        assert_eq!(states(&data), [vec!["a-0-0", "c-0-0", "c-0-0-x.log"], vec!["a-0-0", "a-0-0-x.log", "b-0-0"]]);
        let running = disk::File::create(data.join("c-0-0/lock")).and_then(FileLock::new).expect("it is free");
        assert!(matches!(roll_back(&data), Err(Error::Running(_))));
        drop(running);
        roll_back(&data).expect("it can be changed");
        assert_eq!(plan().as_deref(), Some("old"));
        assert_eq!(states(&data), [vec!["a-0-0", "a-0-0-x.log", "b-0-0"], vec!["a-0-0", "c-0-0", "c-0-0-x.log"]]);
        assert!(data.join("others/file").exists() && !staging(&data).exists() && !data.join(UPGRADING).exists());
    }

    #[test]
    fn commits_leave_the_files_of_the_user_alone() {
        let (_temporary, data) = made();
        let files = ["server.log", "build.started", "a-0-0.bak/turns.1"].map(|name| data.join(name));
        std::fs::create_dir(data.join("a-0-0.bak")).expect("it is new");
        files.iter().for_each(|file| std::fs::write(file, "mine").expect("it can be written"));
        commit(&data).expect("it can be changed");
        assert_eq!(files.map(|file| file.exists()), [true; 3]);
    }

    #[test]
    fn files_that_the_user_adds_to_the_rollback_copy_are_retired() {
        let commit_again = |data: &Path| std::fs::create_dir(staging(data)).map(|()| commit(data));
        for replace_copy in [commit_again, |data: &Path| Ok(roll_back(data))] {
            let (_temporary, data) = made();
            commit(&data).expect("it can be changed");
            std::fs::write(data.join("before/notes"), "mine").expect("it is new");
            replace_copy(&data).expect("it is new").expect("it can be changed");
            assert!(data.join("retired/before/notes").exists());
        }
    }

    /// A record that outlived its folder would keep the service from starting.
    #[test]
    fn start_records_follow_their_folders() {
        let recorded = || {
            let (temporary, data) = made();
            for file in ["b-0-0.started", "next/c-0-0.started"] {
                std::fs::write(data.join(file), "").expect("it can be written");
            }
            (temporary, data)
        };
        let records = |data: &Path| ["b-0-0.started", "c-0-0.started"].map(|name| data.join(name).exists());
        let (_temporary, data) = recorded();
        commit(&data).expect("it can be changed");
        assert_eq!(records(&data), [false, true]);
        roll_back(&data).expect("it can be changed");
        assert_eq!(records(&data), [true, false]);
        let (_temporary, data) = recorded();
        commit_domain(&data, &["a-0-0".into(), "b-0-0".into()]).expect("it can be changed");
        assert_eq!(records(&data), [false, true]);
    }

    #[test]
    fn the_rollback_copy_of_an_upgrade_stays_until_its_result_has_run() {
        for (has_run, before) in [(false, vec!["old-0-0"]), (true, vec!["a-0-0", "b-0-0", "b-0-0.started"])] {
            let (_temporary, data) = made();
            std::fs::remove_file(data.join("a-0-0-x.log")).expect("it is there");
            std::fs::create_dir_all(data.join("before/old-0-0")).expect("it can be written");
            for file in
                ["a-0-0/state.1", "b-0-0/state.1", "before/old-0-0/turns.3", if has_run { PROGRAMS } else { "other" }]
            {
                let path = data.join(file);
                if file == PROGRAMS { std::fs::create_dir(path) } else { std::fs::write(path, "") }.expect("it is new");
            }
            std::fs::write(data.join("b-0-0.started"), "").expect("it can be written");
            mark_unstarted(&data).expect("it can be written");
            commit_at_start(&data).expect("it can be changed");
            assert_eq!(states(&data), [vec!["a-0-0", "c-0-0", "c-0-0-x.log"], before]);
        }
    }

    #[test]
    fn a_fault_domain_is_committed_also_after_an_interruption() {
        let expect = [vec!["a-0-0", "a-0-0-x.log", "b-0-0", "c-0-0", "c-0-0-x.log"], vec![]];
        let (_temporary, data) = made();
        std::fs::create_dir_all(data.join("before/d-0-0")).expect("it can be written");
        commit_domain(&data, &["a-0-0".into()]).expect("it can be changed");
        assert_eq!(states(&data), expect);
        assert!(!data.join(BEFORE).exists(), "it does not fit the others any more");
        let (_temporary, data) = made();
        std::fs::remove_file(data.join("a-0-0/turns.1")).expect("it is there");
        std::fs::write(data.join(UPGRADING), "family a-0-0").expect("it can be written");
        recover(&data).expect("it can be changed");
        assert_eq!(states(&data), expect);
    }

    #[test]
    fn an_interrupted_commit_is_recovered() {
        // Some of the present states were moved; or all of them, and some of the next ones.
        for (word, moved) in [
            ("out", &[("a-0-0", "before/a-0-0")][..]),
            (
                "in",
                &[
                    ("a-0-0", "before/a-0-0"),
                    ("b-0-0", "before/b-0-0"),
                    ("a-0-0-x.log", "before/a-0-0-x.log"),
                    ("next/c-0-0", "c-0-0"),
                ],
            ),
        ] {
            let (_temporary, data) = made();
            std::fs::create_dir_all(data.join(BEFORE)).expect("it can be written");
            for (from, to) in moved {
                std::fs::rename(data.join(from), data.join(to)).expect("it is there");
            }
            std::fs::write(data.join(UPGRADING), word).expect("it can be written");
            recover(&data).expect("it can be changed");
            assert_eq!(
                states(&data),
                [vec!["a-0-0", "c-0-0", "c-0-0-x.log"], vec!["a-0-0", "a-0-0-x.log", "b-0-0"]],
                "{word}"
            );
        }
    }
}
