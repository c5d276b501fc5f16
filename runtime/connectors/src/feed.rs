//! A program as a source: what it writes is read as it comes.

use crate::running::{Running, Terms};
use crate::{PIECE_ELEMENTS_MAX, excerpt, fail};
use serde::de::DeserializeOwned;
use std::io::BufReader;
use std::sync::mpsc::{Receiver, RecvTimeoutError, TryRecvError, sync_channel};
use std::time::Duration;
use suki_runtime::answers::{is_simulated, note_running_source};

/// A program that has ended so often in a row without a line is not started again.
const ENDS_MAX: usize = 3;
/// How long a simulation, which has no time of its own, waits for a line.
const SIMULATED_WAIT: Duration = Duration::from_secs(1);

/// Standard tools that print a file from its start in each run, because they do not know `SUKI_TAKEN`.
const FILE_PRINTERS: &str = "cat zcat gzip gunzip bzcat bzip2 xzcat xz zstdcat zstd lz4cat lz4 unzip";

/// One element, or why there are no more: the program does not write what it should.
type Message = Result<Vec<u8>, String>;

/// The elements of a program.
pub struct Feed {
    command: String,
    terms: Terms,
    /// Elements that were read, by earlier runs of the program too.
    taken: u64,
    /// Its program and what it writes; none when it has ended well.
    source: Option<(Running, Receiver<Message>)>,
    /// How often it has ended since the last element.
    ends: usize,
}

impl Feed {
    /// Starts the program.
    pub fn new(command: &str, terms: Terms, taken: u64) -> Feed {
        Feed { command: command.into(), terms, taken, source: Some(start(command, terms, taken)), ends: 0 }
    }

    /// The elements that are there.
    pub fn elements<T: DeserializeOwned>(&mut self, count: usize) -> Vec<T> {
        let mut elements = Vec::new();
        while elements.len() < count {
            let Some((running, messages)) = &mut self.source else { break };
            let next = match messages.try_recv() {
                Err(TryRecvError::Empty) if is_simulated() && elements.is_empty() => {
                    messages.recv_timeout(SIMULATED_WAIT).map_err(|error| error == RecvTimeoutError::Disconnected)
                }
                next => next.map_err(|error| error == TryRecvError::Disconnected),
            };
            match next {
                Ok(Err(why)) => fail(&format!("`{}` wrote invalid output: {why}", self.command)),
                Ok(Ok(message)) if self.terms.form.is_empty(&message) => {}
                Ok(Ok(message)) => {
                    elements.push(self.element(&message));
                    (self.taken, self.ends) = (self.taken + 1, 0);
                }
                Err(false) => break,
                Err(true) => {
                    let (how, has_all) = (running.ended(), running.ended_well);
                    self.source = None;
                    // A program that has ended well has no more elements.
                    if has_all {
                        break;
                    }
                    self.ends += 1;
                    if self.ends >= ENDS_MAX {
                        fail(&format!(
                            "`{}` exited {ENDS_MAX} times in a row without writing an element: {how}",
                            self.command
                        ));
                    }
                    self.source = Some(start(&self.command, self.terms, self.taken));
                }
            }
        }
        if self.source.is_some() {
            note_running_source();
        }
        elements
    }

    fn element<T: DeserializeOwned>(&self, message: &[u8]) -> T {
        self.terms.form.element(message).unwrap_or_else(|why| {
            fail(&format!("`{}` wrote `{}` after {} elements, {why}", self.command, excerpt(message), self.taken))
        })
    }
}

/// Starts the program, and reads its elements on a thread. When these are not taken, the program waits.
fn start(command: &str, terms: Terms, taken: u64) -> (Running, Receiver<Message>) {
    let mut running = Running::start(command, terms, taken);
    let executable = crate::command::words(command).ok().and_then(|words| words.into_iter().next()).unwrap_or_default();
    let starts_over = FILE_PRINTERS.split(' ').any(|tool| executable.rsplit('/').next() == Some(tool));
    let mut repeated = if starts_over { taken } else { 0 };
    let (sender, receiver) = sync_channel(PIECE_ELEMENTS_MAX);
    if let Some(output) = running.take_output() {
        std::thread::spawn(move || {
            let mut output = BufReader::new(output);
            // A program that ends within an element has not written it.
            while let Some(message) = terms.form.read(&mut output) {
                if repeated > 0 && message.as_ref().is_ok_and(|message| !terms.form.is_empty(message)) {
                    repeated -= 1;
                    continue;
                }
                let is_last = message.is_err();
                if sender.send(message).is_err() || is_last {
                    return;
                }
            }
        });
    }
    (running, receiver)
}
