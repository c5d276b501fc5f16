//! Copies of the programs that have written the logs: another version may have to be told first what is in a log.

use super::fleet::{self, Member};
use crate::{Place, Plan};
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

/// The folder with the programs that have written the logs, in the one of all processes.
const PROGRAMS: &str = "programs";
/// The beginning of the name of one that is being copied; the number of the process follows.
const PART: &str = "part-";

/// Where the program of a kind of process is kept.
pub(super) fn program(data: &Path, kind: &str, plan: u64) -> PathBuf {
    data.join(PROGRAMS).join(format!("{kind}-{plan:016x}"))
}

/// Keeps this program beside the state that it writes.
///
/// A program in Rust comes with the `text` of its plan file. The code of one plan changes with the program's functions and with the
/// version of the runtime, so this program replaces another copy, unless that is still needed for the log of this process.
///
/// # Errors
/// It cannot be copied.
pub fn keep_program(plan: &Plan, me: Place, data: &Path, text: Option<&str>) -> io::Result<()> {
    let path = program(data, plan.processes.get(me.process as usize).map_or("?", |process| process.name), plan.hash);
    let has_log = || fleet::members(data, &[plan.name(me)]).is_ok_and(|own| own.iter().any(|one| !one.is_settled));
    if path.exists() && (is_this(&path) || has_log()) {
        return Ok(());
    }
    if let Some(text) = text {
        put(&path.with_extension("plan"), |beside| std::fs::write(beside, text))?;
    }
    put(&path, |beside| std::fs::copy(std::env::current_exe()?, beside).map(drop))
}

/// Whether another program than this one has written turns of `process` that are in no snapshot.
pub(super) fn needs_another(process: &Member) -> bool {
    !process.is_settled && process.program.as_deref().is_some_and(|program| !is_this(program))
}

/// Whether a file has the bytes of this program.
fn is_this(path: &Path) -> bool {
    let compare = || -> io::Result<bool> {
        let (own, mut other) = (File::open(std::env::current_exe()?)?, File::open(path)?);
        let mut is_same = own.metadata()?.len() == other.metadata()?.len();
        let (mut own, mut theirs) = (BufReader::with_capacity(1 << 16, own), Vec::new());
        while is_same && !own.fill_buf()?.is_empty() {
            theirs.resize(own.buffer().len(), 0);
            other.read_exact(&mut theirs)?;
            is_same = own.buffer() == theirs;
            own.consume(theirs.len());
        }
        Ok(is_same)
    };
    compare().unwrap_or(false)
}

/// Has a file written beside its place, and moves it there.
fn put(path: &Path, write: impl FnOnce(&Path) -> io::Result<()>) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    std::fs::create_dir_all(folder)?;
    // What processes have left that were killed here would fill the disk after some starts.
    for entry in std::fs::read_dir(folder)?.flatten() {
        let pid = entry.file_name().to_str().and_then(|name| Pid::from_raw(name.strip_prefix(PART)?.parse().ok()?));
        if pid.is_some_and(|pid| test_kill_process(pid) == Err(Errno::SRCH)) {
            let _ = std::fs::remove_file(entry.path());
        }
    }
    // Several processes of the kind may do so at once.
    let beside = folder.join(format!("{PART}{}", std::process::id()));
    let kept =
        write(&beside).and_then(|()| File::open(&beside)?.sync_all()).and_then(|()| std::fs::rename(&beside, path));
    kept.inspect_err(|_| drop(std::fs::remove_file(&beside)))
}
