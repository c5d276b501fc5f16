//! Programs and files that take elements. A simulation changes nothing outside, so it leaves them out.

mod append;
mod repair;
#[cfg(test)]
pub mod tests;

pub use repair::Syntax;

use crate::fail;
use crate::program::again;
use crate::running::{Running, Terms};
use append::{append_whole, undo_interrupted};
use rustix::fs::FlockOperation;
use serde::Serialize;
use std::cell::RefCell;
use std::collections::HashMap;
use std::io::{self, Seek, SeekFrom};
use std::path::Path;
use std::sync::Arc;
use suki_runtime::answers::{self, OutputFile, is_simulated};
use suki_runtime::disk::{self, Access, File};
use suki_runtime::log::{Level, Logger};

/// The size at which the rows of a turn are appended before its end.
const BUFFER_BYTES: usize = 1 << 20;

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
    let message = terms.form.message(element);
    answers::answer(|| {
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
    sink: Arc<OutputFile>,
    /// False for pipes and devices, which cannot be synced.
    is_regular: bool,
    /// The rows of the current turn that have not been written.
    buffer: Vec<u8>,
}

impl Open {
    fn flush(&mut self) {
        if !self.buffer.is_empty() {
            let written = locked(&self.sink.file, |file| append_whole(file, &self.buffer));
            self.buffer.clear();
            written.unwrap_or_else(|error| unwritable(&self.sink.path, &error));
        }
    }
}

fn unwritable(path: &str, error: &io::Error) -> ! {
    fail(&format!("{path} cannot be written: {error}"))
}

/// Appends the result of `line` to a file, under a lock, so that several processes can share the file.
///
/// `line` gets whether the file is empty. Before the first write, the file is checked and [repaired](repair). Later rows are appended
/// together at the end of their turn, because each lock costs a network file system several round trips.
pub fn to_file(path: &str, syntax: &dyn Syntax, line: impl FnOnce(bool) -> Vec<u8>) -> String {
    once(|| {
        FILES.with_borrow_mut(|all| {
            if let Some(open) = all.get_mut(path) {
                open.buffer.extend(line(false));
                if !answers::flush_after_turn(flush_files) || open.buffer.len() >= BUFFER_BYTES {
                    open.flush();
                }
            } else {
                let open = write_first(path, syntax, line).unwrap_or_else(|error| unwritable(path, &error));
                all.insert(path.into(), open);
            }
            if let Some(open) = all.get(path).filter(|open| open.is_regular) {
                open.sink.sync_with_turn();
            }
        });
    })
}

fn flush_files() {
    FILES.with_borrow_mut(|all| all.values_mut().for_each(Open::flush));
}

/// Runs `action` under the lock of a file, after undoing the last write if its process was killed meanwhile.
fn locked(file: &File, action: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
    file.flock(FlockOperation::LockExclusive)?;
    let result = undo_interrupted(file).and_then(|()| action(file));
    file.flock(FlockOperation::Unlock)?;
    result
}

fn write_first(name: &str, syntax: &dyn Syntax, line: impl FnOnce(bool) -> Vec<u8>) -> io::Result<Open> {
    let path = Path::new(name);
    let file = File::new(path, Access::Append)?;
    let is_regular = disk::is_file(path);
    // On SMB, only the descriptor with the lock can repair the file. A file that allows only appending cannot be opened for that.
    let updatable = is_regular.then(|| File::new(path, Access::Update).ok()).flatten();
    // The header belongs to the process that finds the file empty.
    locked(updatable.as_ref().unwrap_or(&file), |mut file| {
        let mut ending = "";
        if is_regular && file.length()? > 0 {
            let readable = if updatable.is_some() { file } else { &File::open(path)? };
            ending = repair::repair(readable, path, syntax)?;
            file.seek(SeekFrom::End(0))?;
        }
        append_whole(file, &[ending.as_bytes(), &line(file.length()? == 0)].concat())
    })?;
    if is_regular && answers::is_logged() {
        disk::sync_path(&disk::canonicalize(path)?)?;
    }
    Ok(Open { sink: Arc::new(OutputFile { file, path: name.into() }), is_regular, buffer: Vec::new() })
}
