//! New states take the place of old ones, all at once: while a file says so, no process starts.

use crate::cmd::read::reason;
use crate::problem::Problem;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

/// The file that is there meanwhile. It says what is being done.
const MARK: &str = "upgrading";
/// What it says while the states of one family are removed; their folders follow.
const FAMILY: &str = "family ";
/// The file that takes running processes through a change of plans. It belongs to their states.
pub const STAGE: &str = "stage";
/// The states that are coming, and those that were there.
const NEXT: &str = "next";
const BEFORE: &str = "before";
/// The programs that have written the states: they were needed until these came to rest.
const PROGRAMS: &str = "programs";

/// The file in [`BEFORE`] that shows that `upgrade` made the present states, and started no process.
const UNSTARTED: &str = "unstarted";

/// What is being done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// The states before become the next ones.
    Back,
    /// The present states go to their place.
    Out,
    /// The next ones become the present ones.
    In,
}

const STEPS: [(Step, &str); 3] = [(Step::Back, "back"), (Step::Out, "out"), (Step::In, "in")];

/// Where new states are made.
pub fn next(data: &Path) -> PathBuf {
    data.join(NEXT)
}

/// Removes new states that are not wanted.
pub fn forget_next(data: &Path) -> Result<(), Problem> {
    told(data, remove(&next(data)))
}

/// The states in `next` become the present ones, and these those before.
pub fn exchange(data: &Path) -> Result<(), Problem> {
    let done = remove(&data.join(BEFORE)).and_then(|()| go_on(data, Step::Out));
    told(data, done.and_then(|()| remove(&data.join(PROGRAMS))))
}

/// Records that no process has run with the present states yet. See [`exchange_at_start`].
pub fn mark_unstarted(data: &Path) -> Result<(), Problem> {
    told(data, std::fs::write(data.join(BEFORE).join(UNSTARTED), ""))
}

/// Installs the states in `next` like [`exchange`], but keeps the rollback copy of an `upgrade` whose result has never run.
///
/// `run` may choose another plan than `upgrade` did. `--back` must still lead to the version before both migrations.
pub fn exchange_at_start(data: &Path) -> Result<(), Problem> {
    let entries = std::fs::read_dir(data).into_iter().flatten().flatten();
    let states: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(|path| is_state(path)).collect();
    // A process copies its executable when it starts, and replaces its first snapshot when it stops.
    let has_run = data.join(PROGRAMS).exists() || !states.iter().all(|state| state.join("state.1").exists());
    if has_run || !data.join(BEFORE).join(UNSTARTED).exists() {
        return exchange(data);
    }
    let names: Vec<_> = states.iter().filter_map(|state| state.file_name()?.to_str()).collect();
    told(data, replace(data, &names.join(" ")))
}

/// The states in `next` take the place of those of the processes called `old`. These are not kept: the other families go on, and
/// would know more than they do.
pub fn exchange_family(data: &Path, old: &[String]) -> Result<(), Problem> {
    let folders = old.join(" ").replace('/', "-");
    told(data, remove(&data.join(BEFORE)).and_then(|()| replace(data, &folders)))
}

/// Deletes the states in these `folders`, and installs those in `next`.
fn replace(data: &Path, folders: &str) -> io::Result<()> {
    mark(data, &format!("{FAMILY}{folders}"))?;
    go_on_with_family(data, folders)
}

/// Removes the programs of all plans but the one with this hash.
pub fn forget_programs(data: &Path, hash: &str) {
    for entry in std::fs::read_dir(data.join(PROGRAMS)).into_iter().flatten().flatten() {
        if !entry.file_name().to_string_lossy().contains(hash) {
            // What stays takes only space.
            let _ = std::fs::remove_file(entry.path());
        }
    }
}

/// The states before the last exchange become the present ones, and these those before.
pub fn back(data: &Path) -> Result<(), Problem> {
    if !data.join(BEFORE).is_dir() {
        return Err(Problem::could_not_run(format!("{} has no state from before an upgrade", data.display()))
            .help("it is in DIR/before, from an upgrade to the next"));
    }
    told(data, remove(&next(data)).and_then(|()| go_on(data, Step::Back)))
}

/// Finishes what was interrupted.
pub fn finish(data: &Path) -> Result<(), Problem> {
    let Ok(word) = std::fs::read_to_string(data.join(MARK)) else { return Ok(()) };
    if let Some(folders) = word.strip_prefix(FAMILY) {
        return told(data, go_on_with_family(data, folders));
    }
    match STEPS.iter().find(|(_, name)| *name == word.trim()) {
        Some((step, _)) => told(data, go_on(data, *step)),
        None => Err(Problem::could_not_run(format!("{} says nothing that is known", data.join(MARK).display()))),
    }
}

/// Says what is being done. The file is there in whole or not at all.
fn mark(data: &Path, words: &str) -> io::Result<()> {
    let beside = data.join(format!("{MARK}.part"));
    std::fs::write(&beside, words)?;
    File::open(&beside)?.sync_all()?;
    std::fs::rename(&beside, data.join(MARK))?;
    sync(data)
}

fn go_on_with_family(data: &Path, folders: &str) -> io::Result<()> {
    // Only what is in the folder itself, whatever the file says.
    for name in folders.split_whitespace().filter_map(|name| Path::new(name).file_name()) {
        remove(&data.join(name))?;
    }
    sync(data)?;
    go_on(data, Step::In)
}

fn go_on(data: &Path, from: Step) -> io::Result<()> {
    for (step, word) in STEPS.iter().skip_while(|(step, _)| *step != from) {
        mark(data, word)?;
        match step {
            Step::Back if data.join(BEFORE).exists() => std::fs::rename(data.join(BEFORE), next(data))?,
            Step::Back => {}
            Step::Out => move_all(data, &data.join(BEFORE))?,
            Step::In => move_all(&next(data), data)?,
        }
    }
    remove(&next(data))?;
    std::fs::remove_file(data.join(MARK))?;
    sync(data)
}

/// Moves all states; those that were moved before are there.
fn move_all(from: &Path, to: &Path) -> io::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        if is_state(&entry.path()) {
            std::fs::rename(entry.path(), to.join(entry.file_name()))?;
        }
    }
    sync(to)?;
    sync(from)
}

/// Whether it is the folder of a process, a log, or the stage: there may be other things beside them.
fn is_state(path: &Path) -> bool {
    let name = |path: &Path| path.file_name().map_or(String::new(), |name| name.to_string_lossy().into_owned());
    match std::fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| entry.is_ok_and(|entry| name(&entry.path()).starts_with("turns."))),
        Err(_) => name(path).contains(".log") || name(path) == STAGE,
    }
}

fn sync(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

fn remove(folder: &Path) -> io::Result<()> {
    match std::fs::remove_dir_all(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn told(data: &Path, done: io::Result<()>) -> Result<(), Problem> {
    done.map_err(|error| {
        Problem::could_not_run(format!("could not change {}: {}", data.display(), reason(&error)))
            .help("run the same once more: it goes on where it has stopped")
    })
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

    fn made(name: &str) -> PathBuf {
        let data = std::env::temp_dir().join(format!("suki-exchange-{name}-{}", std::process::id()));
        for folder in ["a", "b", "others", "next/a", "next/c"] {
            std::fs::create_dir_all(data.join(folder)).expect("it can be written");
        }
        for file in ["a/turns.1", "b/turns.0", "next/a/turns.1", "next/c/turns.1", "others/file", "a.log", "next/c.log"]
        {
            std::fs::write(data.join(file), "").expect("it can be written");
        }
        data
    }

    #[test]
    fn states_change_places_and_back() {
        let data = made("back");
        exchange(&data).expect("it can be changed");
        assert_eq!(states(&data), [vec!["a", "c", "c.log"], vec!["a", "a.log", "b"]]);
        back(&data).expect("it can be changed");
        assert_eq!(states(&data), [vec!["a", "a.log", "b"], vec!["a", "c", "c.log"]]);
        assert!(data.join("others/file").exists() && !next(&data).exists() && !data.join(MARK).exists());
        std::fs::remove_dir_all(&data).expect("it is ours");
    }

    #[test]
    fn the_rollback_copy_of_an_upgrade_stays_until_its_result_has_run() {
        for (has_run, before) in [(false, vec!["old"]), (true, vec!["a", "b"])] {
            let data = made(&format!("unstarted-{has_run}"));
            std::fs::remove_file(data.join("a.log")).expect("it is there");
            std::fs::create_dir_all(data.join("before/old")).expect("it can be written");
            for file in ["a/state.1", "b/state.1", "before/old/turns.3", if has_run { PROGRAMS } else { "other" }] {
                let path = data.join(file);
                if file == PROGRAMS { std::fs::create_dir(path) } else { std::fs::write(path, "") }.expect("it is new");
            }
            mark_unstarted(&data).expect("it can be written");
            exchange_at_start(&data).expect("it can be changed");
            assert_eq!(states(&data), [vec!["a", "c", "c.log"], before]);
            std::fs::remove_dir_all(&data).expect("it is ours");
        }
    }

    #[test]
    fn one_family_changes_places_also_after_an_interruption() {
        let expect = [vec!["a", "a.log", "b", "c", "c.log"], vec![]];
        let data = made("family");
        std::fs::create_dir_all(data.join("before/d")).expect("it can be written");
        exchange_family(&data, &["a".into()]).expect("it can be changed");
        assert_eq!(states(&data), expect);
        assert!(!data.join(BEFORE).exists(), "it does not fit the others any more");
        std::fs::remove_dir_all(&data).expect("it is ours");
        let data = made("interrupted");
        std::fs::remove_file(data.join("a/turns.1")).expect("it is there");
        std::fs::write(data.join(MARK), "family a").expect("it can be written");
        finish(&data).expect("it can be changed");
        assert_eq!(states(&data), expect);
        std::fs::remove_dir_all(&data).expect("it is ours");
    }

    #[test]
    fn what_was_interrupted_is_finished() {
        // Some of the present states were moved; or all of them, and some of the next ones.
        for (word, moved) in [
            ("out", &[("a", "before/a")][..]),
            ("in", &[("a", "before/a"), ("b", "before/b"), ("a.log", "before/a.log"), ("next/c", "c")]),
        ] {
            let data = made(word);
            std::fs::create_dir_all(data.join(BEFORE)).expect("it can be written");
            for (from, to) in moved {
                std::fs::rename(data.join(from), data.join(to)).expect("it is there");
            }
            std::fs::write(data.join(MARK), word).expect("it can be written");
            finish(&data).expect("it can be changed");
            assert_eq!(states(&data), [vec!["a", "c", "c.log"], vec!["a", "a.log", "b"]], "{word}");
            std::fs::remove_dir_all(&data).expect("it is ours");
        }
    }
}
