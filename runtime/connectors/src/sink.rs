//! Programs and files that take elements. A simulation changes nothing outside, so it leaves them out.

use crate::fail;
use crate::program::again;
use crate::running::{Running, Terms};
use rustix::fs::{FlockOperation, flock};
use serde::Serialize;
use std::cell::RefCell;
use std::collections::HashMap;
use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use suki_runtime::answers::{self, SinkFile, is_simulated};
use suki_runtime::disk;
use suki_runtime::log::{Level, Logger};

const UTF_16: &str = "it is UTF-16, but rows are written as UTF-8. Convert it, or move it away";

thread_local! {
    static PROGRAMS: RefCell<HashMap<String, Running>> = RefCell::default();
    /// The first program that has exited while it still had input, and how.
    static EARLY_EXIT: RefCell<Option<(String, String)>> = RefCell::default();
    static FILES: RefCell<HashMap<String, Open>> = RefCell::default();
}

/// Writes once for each turn that happens: not when it is computed again.
pub fn once(write: impl FnOnce()) -> String {
    if !is_simulated() {
        answers::io(|| {
            write();
            Vec::new()
        });
    }
    String::new()
}

/// Gives an element to a program. What it writes itself goes to the log.
pub fn to_program(command: &str, terms: Terms, element: &(impl Serialize + ?Sized)) -> String {
    if is_simulated() {
        return String::new();
    }
    answers::answer(|| {
        let message = terms.form.message(element);
        let mut running = PROGRAMS.with_borrow_mut(|all| all.remove(command));
        if running.is_none() {
            answers::finish_at_end("programs", await_programs);
        }
        again(command, terms, &mut running, &message, |running| {
            running.discard_output();
            running.give(&message).inspect_err(|how| note_early_exit(command, how))
        });
        PROGRAMS.with_borrow_mut(|all| running.and_then(|running| all.insert(command.into(), running)));
        Vec::new()
    });
    String::new()
}

/// Reports that the elements in the pipe of a program are lost.
fn note_early_exit(command: &str, how: &str) {
    let why = "it exited before the end of its input, so the elements that it had not handled are lost";
    Logger::here().line(Level::Warn, "sink_restarted", &[("program", &command), ("why", &why)]);
    EARLY_EXIT.with_borrow_mut(|first| *first = first.take().or_else(|| Some((command.into(), how.into()))));
}

/// Waits until all programs have handled their elements and exited.
///
/// # Panics
/// Panics if one of them fails, or had to be restarted.
fn await_programs() {
    if let Some((command, how)) = EARLY_EXIT.take() {
        fail(&format!(
            "`{command}` exited before the end of its input, so some results may not have reached it: {how}"
        ));
    }
    let mut programs = PROGRAMS.take();
    // One may wait for the end of another.
    programs.values_mut().for_each(Running::close_input);
    for (command, mut running) in programs {
        running
            .await_exit()
            .unwrap_or_else(|how| fail(&format!("`{command}` has failed after its last element: {how}")));
    }
}

/// A file that this process has written to.
struct Open {
    sink: Arc<SinkFile>,
    /// False for pipes and devices, which cannot be synced.
    is_regular: bool,
}

/// Appends the result of `line` to a file, under a lock, so that several processes can share the file.
///
/// `line` gets whether the file is empty. Before the first write to a file that is not, `check` can read it and refuse it. If that
/// file ends within a line, `is_torn` decides whether the line is the remains of an interrupted write, which are removed.
pub fn to_file(
    path: &str,
    check: impl FnOnce(&mut dyn BufRead) -> Result<(), String>,
    is_torn: fn(&[u8]) -> bool,
    line: impl FnOnce(bool) -> Vec<u8>,
) -> String {
    once(|| {
        FILES.with_borrow_mut(|all| {
            let written = match all.get(path) {
                Some(open) => locked(&open.sink.file, |file| append_whole(file, &line(false))),
                None => write_first(path, check, is_torn, line).map(|open| drop(all.insert(path.into(), open))),
            };
            written.unwrap_or_else(|error| fail(&format!("{path} cannot be written: {error}")));
            if let Some(open) = all.get(path).filter(|open| open.is_regular) {
                answers::sync_with_turn(&open.sink);
            }
        });
    })
}

fn locked(file: &File, action: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
    flock(file, FlockOperation::LockExclusive)?;
    let result = action(file);
    flock(file, FlockOperation::Unlock)?;
    result
}

/// Appends all of `bytes` or nothing: a full disk must not leave a partial row.
fn append_whole(mut file: &File, bytes: &[u8]) -> io::Result<()> {
    let before = file.metadata()?.len();
    // Pipes and devices cannot be truncated.
    file.write_all(bytes).inspect_err(|_| drop(file.set_len(before)))
}

/// Returns the bytes after the last line break of a file.
fn last_line(file: &File, length: u64) -> io::Result<Vec<u8>> {
    let mut wanted = 1;
    loop {
        let mut tail = vec![0; wanted.min(length) as usize];
        file.read_exact_at(&mut tail, length.saturating_sub(wanted))?;
        match tail.iter().rposition(|byte| *byte == b'\n') {
            Some(at) => return Ok(tail.split_off(at + 1)),
            None if wanted >= length => return Ok(tail),
            None => wanted *= 8,
        }
    }
}

fn write_first(
    path: &str,
    check: impl FnOnce(&mut dyn BufRead) -> Result<(), String>,
    is_torn: fn(&[u8]) -> bool,
    line: impl FnOnce(bool) -> Vec<u8>,
) -> io::Result<Open> {
    let file = OpenOptions::new().append(true).create(true).open(path)?;
    let is_regular = file.metadata()?.is_file();
    // The header belongs to the process that finds the file empty.
    locked(&file, |file| {
        let (length, mut bytes) = (file.metadata()?.len(), Vec::new());
        if is_regular && length > 0 {
            let existing = File::open(path)?;
            let last = last_line(&existing, length)?;
            let mut existing = BufReader::new(existing);
            if matches!(existing.fill_buf()?, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) {
                return Err(io::Error::other(UTF_16));
            }
            check(&mut existing).map_err(io::Error::other)?;
            match last.len() as u64 {
                0 => {}
                torn if is_torn(&last) => file.set_len(length - torn)?,
                _ => bytes.push(b'\n'),
            }
        }
        bytes.extend(line(length == 0));
        append_whole(file, &bytes)
    })?;
    if is_regular && answers::is_logged() {
        sync_name(Path::new(path))?;
    }
    Ok(Open { sink: Arc::new(SinkFile { file, path: path.into() }), is_regular })
}

/// Syncs the folder that contains `path`, so that a new file or folder survives a power failure.
pub fn sync_name(path: &Path) -> io::Result<()> {
    disk::sync_name(&path.canonicalize()?)
}
