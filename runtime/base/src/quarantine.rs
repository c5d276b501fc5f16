//! Quarantine of messages that crash a durable process.
//!
//! A turn is logged after it has run, so such a message comes back by retransmission, not by replay. A panic leaves the marker file
//! `quarantine`. A process that finds it *screens* its input for a while: each message gets a turn of its own, so the next crash
//! has one suspect. The suspect is saved in `quarantine.ID.held` or `quarantine.ID.skipped`, and the process exits.
//!
//! A skipped message is acknowledged and logged, but not delivered. A client's request is skipped at once, because to the program
//! that is a request that was never sent. A message from another process is only held, because dropping it can break a protocol:
//! every start tries it again, until the program is fixed or the operator renames the file with `suki-opt quarantine skip`.
//!
//! A stack overflow or a failed allocation runs no panic hook. Therefore the marker names the suspect while its turn runs, and the
//! next start holds what it finds there. That is never skipped automatically: the process may simply have been killed.

use crate::disk::{self, Access, File};
use crate::folder::Folder;
use crate::limits::{QUARANTINE_BYTES_MAX, QUARANTINE_SKIPPED_MAX, SCREENING_MS};
use crate::log::{Level, Logger};
use crate::wire::frame::Frame;
use crate::{Place, Plan};
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use twox_hash::XxHash3_64;

/// The exit code of a process that has saved the message that makes it panic.
pub const EXIT_CODE: i32 = 6;

/// The name of the marker file, and the prefix of saved messages.
pub const MARKER: &str = "quarantine";
/// The extension of a message that each start tries again.
pub const HELD: &str = "held";
/// The extension of a message that is not delivered.
pub const SKIPPED: &str = "skipped";
/// The version of [`Record`].
pub const FORMAT: u32 = 1;
/// The end of the name of a channel on which partitions lock keys. Dropping one of its messages would tear a step apart, so none is skipped.
pub const LOCKS_SUFFIX: &str = "_key_locks";

thread_local! {
    /// The folder of the durable process on this thread, once it has replayed its log.
    static FOLDER: RefCell<Option<PathBuf>> = const { RefCell::new(None) };
    /// The only message of the current turn, with the start of its payload.
    static SUSPECT: RefCell<Option<(Record, Vec<u8>)>> = const { RefCell::new(None) };
}

/// A saved message, as JSON.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Record {
    /// The version of this format: [`FORMAT`].
    pub format: u32,
    /// A hash of the sender, the position in its session and the content, which a retransmission has too.
    pub id: String,
    /// The receiver.
    pub process: String,
    /// The sender.
    pub from: String,
    is_from_client: bool,
    /// The name of the channel.
    pub channel: String,
    /// The size of the encoded element.
    pub bytes: usize,
    /// The start of the encoded element, in hexadecimal.
    payload: String,
    /// The panic message.
    pub why: String,
    /// The source location of the panic, if known.
    pub at: String,
}

impl Record {
    /// Returns whether partitions lock keys with this message.
    ///
    /// A channel of the program may have the same suffix, but locks pass only between the partitions of one helper.
    pub fn holds_locks(&self) -> bool {
        let [sender, receiver] =
            [&self.from, &self.process].map(|name| name.rsplit_once('/').map(|(helper, _)| helper));
        self.channel.ends_with(LOCKS_SUFFIX) && !self.is_from_client && sender == receiver
    }
}

/// The treatment of arriving messages.
#[derive(Debug, Default)]
pub enum Screening {
    /// All are delivered.
    #[default]
    Off,
    /// The log that is being replayed says that the next one was skipped.
    SkipNext,
    /// Each gets a turn of its own.
    On(Box<Screen>),
}

/// The state of a process that screens its input.
#[derive(Debug)]
pub struct Screen {
    folder: PathBuf,
    marker: File,
    held: BTreeSet<String>,
    skipped: BTreeSet<String>,
    until: Instant,
    origin: Option<Origin>,
}

/// The sender of the frame that is arriving, and the position of the frame in its session.
#[derive(Debug)]
pub struct Origin {
    /// The name of the sender.
    pub name: String,
    /// Whether the sender is a client, and not a peer.
    pub is_client: bool,
    /// The position of the frame in its session.
    pub position: u64,
}

/// Starts to watch for panics of the process that has this folder, and screens its input if it has crashed before.
///
/// # Errors
/// The folder cannot be read.
pub fn open(folder: &Folder, log: &Logger) -> io::Result<Screening> {
    let folder = folder.path().to_path_buf();
    FOLDER.set(Some(folder.clone()));
    let marker = match File::new(&folder.join(MARKER), Access::Update) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Screening::Off),
        opened => opened?,
    };
    let (mut held, skipped) = (list(&folder, HELD)?, list(&folder, SKIPPED)?);
    let named = disk::read(&folder.join(MARKER))?;
    let first_line = named.split(|byte| *byte == b'\n').next().unwrap_or_default();
    if let Ok(record) = serde_json::from_slice::<Record>(first_line)
        && !skipped.contains(&record.id)
        && held.insert(record.id.clone())
    {
        let why = "the process exited without a panic while handling this message".into();
        // Without space on the disk, the next start tries again.
        let _ = save(&folder, &Record { why, ..record }, HELD);
    }
    // The operator may have skipped a message while the process was about to hold it once more.
    held.intersection(&skipped).for_each(|id| drop(disk::remove_file(&path(&folder, id, HELD))));
    log.line(Level::Info, "screening", &[("held", &held.difference(&skipped).count())]);
    let until = Instant::now() + Duration::from_millis(SCREENING_MS);
    Ok(Screening::On(Box::new(Screen { folder, marker, held, skipped, until, origin: None })))
}

impl Screening {
    /// Whether the process screens its input. Ends that when its time is over.
    #[inline]
    pub fn is_on(&mut self) -> bool {
        let Screening::On(screen) = self else { return false };
        if Instant::now() < screen.until {
            return true;
        }
        // If the marker stays, the next start screens once more.
        let _ = disk::remove_file(&screen.folder.join(MARKER));
        *self = Screening::Off;
        false
    }

    /// Sets the sender of the frame that arrives next.
    pub fn set_origin(&mut self, origin: Option<Origin>) {
        if let Screening::On(screen) = self {
            screen.origin = origin;
        }
    }

    /// Decides whether a whole element that has arrived is skipped. Otherwise it becomes the suspect.
    #[cold]
    pub fn is_skipped(&mut self, plan: &Plan, me: Place, log: &Logger, element: Frame<'_>) -> bool {
        let Screening::On(screen) = self else {
            return matches!(std::mem::take(self), Screening::SkipNext);
        };
        // Messages of the process to itself have no origin.
        let Some(Origin { name: from, is_client, position }) = screen.origin.take() else { return false };
        let seed = XxHash3_64::oneshot(format!("{from} {position} {}", element.channel).as_bytes());
        let id = format!("{:016x}", XxHash3_64::oneshot_with_seed(seed, element.payload));
        let channel = plan.channels.get(element.channel as usize).map_or("rerouted", |it| it.name);
        let record = Record {
            format: FORMAT,
            id,
            process: plan.name(me),
            from,
            is_from_client: is_client,
            channel: channel.into(),
            bytes: element.payload.len(),
            ..Record::default()
        };
        if screen.skipped.contains(&record.id) {
            if !record.holds_locks() {
                log.line(Level::Warn, "skipped", &[("id", &record.id), ("from", &record.from)]);
                return true;
            }
            log.line(Level::Warn, "not_skipped", &[("id", &record.id), ("why", &"it holds locks: deploy a fix")]);
        }
        // The marker only helps where no panic hook runs, so the process continues without it.
        let _ = screen.marker.write_all_at(&line(&record), 0);
        SUSPECT.set(Some((record, element.payload[..element.payload.len().min(QUARANTINE_BYTES_MAX)].to_vec())));
        false
    }

    /// Clears the suspect, whose turn has ended, and forgets that it was held.
    pub fn acquit(&mut self) {
        if let (Some((record, _)), Screening::On(screen)) = (SUSPECT.take(), self) {
            let _ = screen.marker.write_all_at(b"\n", 0);
            if screen.held.remove(&record.id) {
                let _ = disk::remove_file(&path(&screen.folder, &record.id, HELD));
            }
        }
    }
}

/// Handles a panic that ends the process: leaves the marker, and saves the suspect if there is one. Returns its ID, and whether
/// it is skipped. Unless the message `is_to_blame` for certain, it is only held.
pub fn blame(why: &str, at: &str, is_to_blame: bool) -> Option<(String, bool)> {
    let folder = FOLDER.take()?;
    File::create(folder.join(MARKER)).ok()?;
    let (record, payload) = SUSPECT.take()?;
    let payload = payload.iter().map(|byte| format!("{byte:02x}")).collect();
    let record = Record { payload, why: why.into(), at: at.into(), ..record };
    let is_skipped = record.is_from_client && is_to_blame;
    save(&folder, &record, if is_skipped { SKIPPED } else { HELD }).ok()?;
    Some((record.id, is_skipped))
}

fn path(folder: &Path, id: &str, status: &str) -> PathBuf {
    folder.join(format!("{MARKER}.{id}.{status}"))
}

fn line(record: &Record) -> Vec<u8> {
    let mut line = serde_json::to_vec(record).unwrap_or_default();
    line.push(b'\n');
    line
}

/// Writes a record, whole or not at all.
fn save(folder: &Path, record: &Record, status: &str) -> io::Result<()> {
    disk::replace(&path(folder, &record.id, status), &folder.join(format!("{MARKER}.new")), &line(record))
}

/// Returns the IDs of the records with a status, and removes the oldest of them beyond the limit.
fn list(folder: &Path, status: &str) -> io::Result<BTreeSet<String>> {
    let mut found = Vec::new();
    for entry in disk::list(folder)? {
        if let [MARKER, id, last] =
            entry.file_name().unwrap_or_default().to_string_lossy().split('.').collect::<Vec<_>>()[..]
            && last == status
        {
            found.push((disk::metadata(&entry).ok().and_then(|found| found.modified), id.to_string()));
        }
    }
    found.sort_unstable();
    let excess = found.len().saturating_sub(QUARANTINE_SKIPPED_MAX);
    found.drain(..excess).for_each(|(_, id)| drop(disk::remove_file(&path(folder, &id, status))));
    Ok(found.into_iter().map(|(_, id)| id).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use disk::simulated::scenario::*;

    #[test]
    fn a_record_survives_power_cuts_whole() {
        let scenario = Scenario {
            prepare: || Ok(()),
            run: || Ok(save(Path::new("/"), &Record::default(), HELD).map(|()| acknowledge(1))?),
            recover: || match disk::read(&path(Path::new("/"), "", HELD)) {
                Ok(bytes) => ensure(bytes == line(&Record::default()), bytes),
                Err(error) => ensure(acknowledged() == 0, error),
            },
        };
        scenario.assert_recovers();
        assert_syncs_are_needed(&[scenario], &[(file!(), include_str!("quarantine.rs"))]);
    }
}
