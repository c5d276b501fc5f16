//! Copies of the executables that wrote the logs.
//!
//! A log can only be replayed, and only code that sends the same bytes can replay it. A migration therefore runs these copies
//! to obtain snapshots. Each log file has one writer, and its head names the copy, so a copy never reads entries of later code.

use super::fleet;
use crate::disk::{self, Access, File};
use crate::folder::Folder;
use crate::stored::log_file::{PROGRAMS, program};
use crate::turn_log::Head;
use crate::turn_log::writer::own_executable;
use crate::{Place, Plan, Recovered};
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use std::io;
use std::path::{Path, PathBuf};
use suki_runtime_base::new_directory;

/// The prefix of a copy that is being written; the process id follows.
const PART: &str = "part-";

/// Copies the running executable into `data`, and removes the copies of its kind that no log needs any more.
///
/// A program in Rust comes with the `text` of its plan file.
///
/// # Errors
/// Fails if the copy cannot be written.
pub fn keep_program(plan: &Plan, me: Place, data: &Path, text: Option<&str>) -> io::Result<()> {
    let head = Head::new(plan, me, &Recovered::default());
    let path = program(data, &head);
    if !disk::exists(&path) {
        remove_unused(data, &head);
        if let Some(text) = text {
            // An executable that survives a power failure must have its plan.
            put(&path.with_extension("plan"), |beside| File::with_contents(beside, Access::Truncate, text.as_bytes()))?;
        }
        put(&path, |beside| disk::copy(&own_executable(), beside).and_then(|()| File::open(beside)))?;
    } else {
        // The process that has made the copy may not have synced its name yet.
        disk::sync_name(&path)?;
    }
    disk::sync_directory(data)
}

/// Removes the copies of the kind of `own` that neither it nor the last log of any process names. Keeps all if a head is unreadable.
fn remove_unused(data: &Path, own: &Head) {
    let heads = Folder::all(data).and_then(|all| all.iter().map(fleet::last_head).collect::<Result<Vec<_>, _>>());
    let Ok(heads) = heads else { return };
    let used: Vec<PathBuf> = heads.iter().chain([own]).map(|head| program(data, head)).collect();
    for entry in disk::list(&data.join(PROGRAMS)).unwrap_or_default() {
        // A kind may be called like the prefix of an unfinished copy, whose name has only one hyphen and no plan hash.
        let name = entry.file_name().unwrap_or_default().to_string_lossy();
        let is_of_kind = name.split_once('-').is_some_and(|(kind, hashes)| kind == own.kind() && hashes.len() >= 16);
        if is_of_kind && !used.contains(&entry.with_extension("")) {
            // A copy that stays only takes space.
            let _ = disk::remove_file(&entry);
        }
    }
}

/// Has a file written beside its place, and moves it there.
fn put(path: &Path, write: impl FnOnce(&Path) -> io::Result<File>) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    new_directory::create_folder(folder)?;
    // What processes have left that were killed here would fill the disk after some starts.
    for entry in disk::list(folder)? {
        let pid = entry.file_name().and_then(|name| Pid::from_raw(name.to_str()?.strip_prefix(PART)?.parse().ok()?));
        if pid.is_some_and(|pid| test_kill_process(pid) == Err(Errno::SRCH)) {
            let _ = disk::remove_file(&entry);
        }
    }
    // Several processes of the kind may do so at once.
    let beside = folder.join(format!("{PART}{}", std::process::id()));
    disk::replace_with(path, &beside, || write(&beside))
}
