//! A running service gets another program or plan: `suki-opt migrate --live` builds it and asks for it, and the `suki-opt run`
//! that serves it changes over. They meet in the folder with the states.

use super::MissingStreams;
use super::page::{Row, Succession};
use crate::cmd::read::reason;
use crate::cmd::run::signals::Asked;
use crate::problem::Problem;
use rustix::fs::{FlockOperation, flock};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fs::{File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use suki_codegen::Manifest;

/// Locked while a run serves the program. It says whether that has a gateway.
const SERVICE: &str = "service";
const WANTED: &str = "service.wanted";
const ANSWER: &str = "service.answer";
const BEAT: Duration = Duration::from_millis(50);

/// What a service shall go on with.
#[derive(Debug, Serialize, Deserialize)]
pub struct Wanted {
    /// Where its programs are.
    pub programs: PathBuf,
    pub manifest: Manifest,
    /// The text of the plan.
    #[serde(default)]
    pub text: String,
    /// What becomes of streams that it does not have by their names.
    #[serde(flatten)]
    pub missing: MissingStreams,
}

/// What has come of it.
#[derive(Debug, Serialize, Deserialize)]
enum Answer {
    Changed { program: String, is_own: bool, rows: Vec<Row>, clients: usize, how: Option<String> },
    Failed { why: String, notes: Vec<String>, help: Option<String> },
}

/// A service that can be asked.
#[derive(Debug)]
pub struct Service {
    data: PathBuf,
    _lock: File,
}

impl Service {
    /// Lets others know of the service whose states are in `data`.
    pub fn open(data: &Path, has_gateway: bool) -> Result<Service, Problem> {
        let path = data.join(SERVICE);
        let open = || -> io::Result<File> {
            let file = OpenOptions::new().write(true).create(true).truncate(false).open(&path)?;
            flock(&file, FlockOperation::NonBlockingLockExclusive)?;
            std::fs::write(&path, if has_gateway { "http" } else { "" })?;
            // What somebody has asked of an earlier one.
            let _ = std::fs::remove_file(data.join(WANTED));
            Ok(file)
        };
        let lock = open().map_err(|error| Problem::could_not_run(format!("{}: {}", path.display(), reason(&error))))?;
        Ok(Service { data: data.into(), _lock: lock })
    }

    /// What it shall go on with, if somebody has asked since.
    pub fn wanted(&self) -> Option<Wanted> {
        take(&self.data.join(WANTED))
    }

    /// Tells whoever has asked what has come of it.
    pub fn answer(&self, done: &Result<Succession, Problem>) -> Result<(), Problem> {
        let answer = match done {
            Ok(Succession { program, is_own, rows, clients, how, .. }) => Answer::Changed {
                program: program.clone(),
                is_own: *is_own,
                rows: rows.clone(),
                clients: *clients,
                how: how.clone(),
            },
            Err(Problem { message, notes, help, .. }) => {
                Answer::Failed { why: message.clone(), notes: notes.clone(), help: help.clone() }
            }
        };
        put(&self.data.join(ANSWER), &answer)
    }
}

/// Whether the service whose states are in `data` has a gateway.
pub fn has_gateway(data: &Path) -> Result<bool, Problem> {
    let path = data.join(SERVICE);
    let is_running = || flock(File::open(&path).ok()?, FlockOperation::NonBlockingLockShared).err();
    match is_running() {
        Some(_) => Ok(std::fs::read_to_string(&path).unwrap_or_default() == "http"),
        None => Err(Problem::could_not_run(format!("no service runs with the states in {}", data.display()))
            .help("`suki-opt run FILE --data DIR --http PORT` starts one; without it, use `upgrade`, or `--out DIR2`")),
    }
}

/// Has the service go on with another program, and waits for it.
pub fn ask(data: &Path, wanted: &Wanted, asked: &Asked) -> Result<Succession, Problem> {
    let _ = std::fs::remove_file(data.join(ANSWER));
    put(&data.join(WANTED), wanted)?;
    loop {
        match take(&data.join(ANSWER)) {
            Some(Answer::Changed { program, is_own, rows, clients, how }) => {
                return Ok(Succession { program, is_own, rows, clients, how, _locks: Vec::new() });
            }
            Some(Answer::Failed { why, notes, help }) => {
                return Err(Problem { help, ..Problem::could_not_run(why).notes(notes) });
            }
            None => {}
        }
        if let Some(word) = asked.to_stop() {
            // It may have begun.
            let _ = std::fs::remove_file(data.join(WANTED));
            return Err(Problem::could_not_run(word));
        }
        has_gateway(data)?;
        std::thread::sleep(BEAT);
    }
}

/// Writes a file that is there in whole or not at all.
fn put(path: &Path, value: &impl Serialize) -> Result<(), Problem> {
    let beside = path.with_extension("part");
    let text = serde_json::to_string(value).map_err(io::Error::from);
    let written = text.and_then(|text| std::fs::write(&beside, text)).and_then(|()| std::fs::rename(&beside, path));
    written.map_err(|error| Problem::could_not_run(format!("could not write {}: {}", path.display(), reason(&error))))
}

/// Reads a file and removes it.
fn take<T: DeserializeOwned>(path: &Path) -> Option<T> {
    let text = std::fs::read_to_string(path).ok()?;
    // Whoever has written it waits for this.
    let _ = std::fs::remove_file(path);
    serde_json::from_str(&text).ok()
}
