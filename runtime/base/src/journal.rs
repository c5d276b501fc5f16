//! Append-only logs on disk: elements are appended, synced, and read at the next start.
//!
//! All elements of a turn are one block of the file, each after its `u32` length.

mod element_type;
mod layout;
mod old_data;
mod repartition;

use crate::disk::File;
pub use element_type::NewTypes;
pub use layout::LogKey;
use layout::{Layout, Names};
pub(crate) use layout::{is_file, is_work_directory};
pub use repartition::repartition;

use crate::block_file::{self, BLOCK_HEADER_BYTES, BlockError, BlockFile, Cut};
use crate::limits::{ELEMENT_BYTES_MAX, FRAME_BYTES_MAX};
use crate::wire::{Codec, Wire, WireError};
use crate::{Log, Place, Plan};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// "suki", and the version of the file format.
const MAGIC: [u8; 8] = *b"sukilog2";
const LENGTH_BYTES: usize = 4;

/// Why a log cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// The plan has logs here, and no folder was given.
    #[error("this process writes logs, so --data is required")]
    NoFolder,
    /// A file cannot be read or written.
    #[error("{}: {error}{}", path.display(), block_file::advice(error))]
    Io {
        /// Which one.
        path: PathBuf,
        /// The error of the system.
        error: io::Error,
    },
    /// A file is no log, or is damaged.
    #[error("{}: {why}", path.display())]
    Damaged {
        /// Which one.
        path: PathBuf,
        /// What is wrong.
        why: &'static str,
    },
    /// The elements of a log have another type than the program has for them.
    #[error(
        "{}: the log has elements of type `{was}`, but the program reads `{now}`. Start the version that wrote it, or \
         rename the log. If only names have changed, or an enum has new variants at its end, remove this file",
        path.display()
    )]
    OtherType {
        /// The file that has the type.
        path: PathBuf,
        /// What it says.
        was: String,
        /// The type in the program.
        now: &'static str,
    },
    /// Another process has opened the file.
    #[error("{}: {}", path.display(), BlockError::Locked)]
    Locked {
        /// Which one.
        path: PathBuf,
    },
}

impl JournalError {
    pub(crate) fn new(path: &Path, error: BlockError) -> JournalError {
        match error {
            BlockError::Io(error) => JournalError::Io { path: path.into(), error },
            BlockError::Locked => JournalError::Locked { path: path.into() },
            BlockError::Magic => JournalError::Damaged { path: path.into(), why: "it is not a log file" },
            BlockError::DamagedEnd(_) => {
                JournalError::Io { path: path.into(), error: io::Error::new(ErrorKind::InvalidData, error) }
            }
            BlockError::Damaged | BlockError::Refused(_) => {
                JournalError::Damaged { path: path.into(), why: block_file::DAMAGED }
            }
        }
    }
}

/// The logs of one process.
#[derive(Debug, Default)]
pub struct Journal {
    /// By log: none for logs of other locations.
    logs: Vec<Option<Open>>,
    /// What interrupted writes had left.
    pub cuts: Vec<Cut>,
    /// The process is durable: its elements are in the log of its turns, and are only noted here.
    is_noted: bool,
    has_noted: bool,
}

#[derive(Debug)]
struct Open {
    path: PathBuf,
    file: Stored,
    /// Elements not written yet, after room for the header of their block. Without elements it is empty.
    pending: Vec<u8>,
}

#[derive(Debug)]
enum Stored {
    /// A file in the present form.
    Blocks(BlockFile),
    /// A file in the first form.
    Records(File),
    /// The host of the process stores the elements.
    ByHost,
}

/// The log records of earlier incarnations.
#[derive(Debug, Default)]
pub struct Recovered {
    logs: Vec<Vec<Vec<u8>>>,
    /// By log: its file, where that is known.
    paths: Vec<Option<PathBuf>>,
}

impl Recovered {
    /// Encoded elements by log, in the order in which they were written.
    pub fn new(logs: Vec<Vec<Vec<u8>>>) -> Self {
        Recovered { logs, paths: Vec::new() }
    }

    /// The elements of a log, in the order in which they were written.
    ///
    /// # Errors
    /// [`WireError::Message`] for a record that is no `T`.
    pub fn read<T: DeserializeOwned>(&self, log: u16) -> Result<Vec<T>, WireError> {
        let records = self.logs.get(log as usize).map_or(&[][..], Vec::as_slice);
        let named = |error| match (error, self.paths.get(log as usize)) {
            (WireError::Message(why), Some(Some(path))) => WireError::Message(format!("{}: {why}", path.display())),
            (error, _) => error,
        };
        records.iter().map(|record| Wire::decode(record).map_err(named)).collect()
    }

    /// How many elements each log has.
    pub(crate) fn counts(&self) -> Vec<u64> {
        self.logs.iter().map(|elements| elements.len() as u64).collect()
    }

    /// Only the first elements of each log.
    pub fn first(&self, counts: &[u64]) -> Recovered {
        let first = |(elements, count): (&Vec<Vec<u8>>, &u64)| elements.iter().take(*count as usize).cloned().collect();
        Recovered { logs: self.logs.iter().zip(counts).map(first).collect(), paths: self.paths.clone() }
    }

    /// Whether there are no records, as at the first start.
    pub fn is_empty(&self) -> bool {
        self.logs.iter().all(Vec::is_empty)
    }
}

impl Journal {
    /// Opens the logs of the roles at `place`, and reads what is in them. They are locked until the process ends.
    ///
    /// `is_durable`: nothing will be appended. Earlier versions did so, and may have left gaps. `keys` are those of
    /// the logs that are split.
    ///
    /// # Errors
    /// Where a file cannot be used; a missing one is made.
    pub fn open(
        plan: &Plan,
        place: Place,
        folder: Option<&Path>,
        is_durable: bool,
        keys: &[LogKey<'_>],
    ) -> Result<(Journal, Recovered), JournalError> {
        let mut journal = Journal { is_noted: is_durable, ..Journal::default() };
        let mut recovered = Recovered::default();
        let roles: Vec<u16> = plan.roles_at(place).map(|(role, _)| role).collect();
        for (number, log) in (0..).zip(plan.logs) {
            let (mut open, mut elements) = (None, Vec::new());
            if roles.contains(&log.role) {
                let key = keys.iter().find(|key| key.log == number);
                let path = folder.ok_or(JournalError::NoFolder)?.join(match key {
                    Some(key) => Names::new(plan, place.member, log).of(key.layout(plan), place.part),
                    None => file_name(plan, place, log),
                });
                let (file, cut) = stored(&path, is_durable, &mut elements)?;
                let is_stray = |element: &Vec<u8>| {
                    key.is_some_and(|key| (key.part_of)(element).is_ok_and(|part| part != place.part))
                };
                if elements.iter().any(is_stray) {
                    let why = "it has elements of other partitions, because its key function has changed: first start a \
                               plan with a different number of partitions";
                    return Err(JournalError::Damaged { path, why });
                }
                journal.cuts.extend(cut);
                open = Some(Open { path, file, pending: Vec::new() });
            }
            recovered.paths.push(open.as_ref().map(|open| open.path.clone()));
            journal.logs.push(open);
            recovered.logs.push(elements);
        }
        Ok((journal, recovered))
    }

    /// Logs whose elements are stored by the host: see [`take`](Self::take).
    pub fn hosted(plan: &Plan, place: Place) -> Journal {
        let open = || Open { path: PathBuf::new(), file: Stored::ByHost, pending: Vec::new() };
        let is_here = |log: &Log| plan.roles_at(place).any(|(role, _)| role == log.role);
        Journal { logs: plan.logs.iter().map(|log| is_here(log).then(open)).collect(), ..Journal::default() }
    }

    /// The logs of a durable process that computes its turns again.
    pub fn noted() -> Journal {
        Journal { is_noted: true, ..Journal::default() }
    }

    /// Whether elements were appended in a durable process; forgets it.
    pub fn take_noted(&mut self) -> bool {
        std::mem::take(&mut self.has_noted)
    }

    /// Takes the appended elements, by log. The host stores them.
    pub fn take(&mut self) -> Vec<(u16, Vec<Vec<u8>>)> {
        let mut taken = Vec::new();
        for (log, open) in self.logs.iter_mut().enumerate() {
            let Some(open) = open.as_mut().filter(|open| !open.pending.is_empty()) else { continue };
            taken.push((log as u16, elements(&open.pending[BLOCK_HEADER_BYTES..]).map(<[u8]>::to_vec).collect()));
            open.pending.clear();
        }
        taken
    }

    /// Appends an element; it is on disk after the next [`sync`](Self::sync).
    ///
    /// # Errors
    /// Where it cannot be encoded, or the log is not one of this process.
    pub fn append<T: Serialize>(&mut self, log: u16, value: &T) -> Result<(), WireError> {
        if self.is_noted {
            self.has_noted = true;
            return Ok(());
        }
        let Some(Some(open)) = self.logs.get_mut(log as usize) else {
            return Err(WireError::Message(format!("log {log} does not belong to this process")));
        };
        let before = open.pending.len();
        if before == 0 {
            open.pending.resize(BLOCK_HEADER_BYTES, 0);
        }
        let start = open.pending.len() + LENGTH_BYTES;
        open.pending.resize(start, 0);
        let encoded = Wire::encode(value, &mut open.pending);
        let length = open.pending.len() - start;
        let length_max = if matches!(open.file, Stored::Records(_)) { FRAME_BYTES_MAX } else { ELEMENT_BYTES_MAX };
        let fits = if length > length_max { Err(WireError::TooLong(length)) } else { Ok(()) };
        if let Err(error) = encoded.and(fits) {
            open.pending.truncate(before);
            return Err(error);
        }
        open.pending[start - LENGTH_BYTES..start].copy_from_slice(&(length as u32).to_le_bytes());
        Ok(())
    }

    /// Writes and syncs all appended elements. Returns whether there were any.
    ///
    /// # Errors
    /// The write has failed; the elements may not be on disk.
    pub fn sync(&mut self) -> Result<bool, JournalError> {
        let mut any = false;
        for open in self.logs.iter_mut().flatten().filter(|open| !open.pending.is_empty()) {
            let written = match &mut open.file {
                Stored::Blocks(file) => file.append(&mut open.pending),
                Stored::Records(file) => {
                    let mut records = Vec::with_capacity(open.pending.len() * 2);
                    elements(&open.pending[BLOCK_HEADER_BYTES..])
                        .for_each(|element| old_data::append(&mut records, element));
                    file.write_all(&records).and_then(|()| file.sync_contents())
                }
                Stored::ByHost => continue,
            };
            written.map_err(|error| JournalError::Io { path: open.path.clone(), error })?;
            open.pending.clear();
            any = true;
        }
        Ok(any)
    }
}

/// Splits the payload of a block into elements.
fn elements(mut block: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, rest) = block.split_first_chunk::<LENGTH_BYTES>()?;
        let (element, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        block = rest;
        Some(element)
    })
}

/// Opens and locks the log at `path`, and reads its elements. A missing one is made.
fn stored(path: &Path, may_have_gaps: bool, found: &mut Vec<Vec<u8>>) -> Result<(Stored, Option<Cut>), JournalError> {
    let io = |error| JournalError::Io { path: path.into(), error };
    let mut file = block_file::open_locked(path).map_err(|error| JournalError::new(path, error))?;
    if !old_data::is_first_form(&file).map_err(io)? {
        let opened = BlockFile::open(file, path, MAGIC, may_have_gaps, &mut |block| {
            found.extend(elements(&block).map(<[u8]>::to_vec));
            Ok(())
        });
        let (file, cut) = opened.map_err(|error| JournalError::new(path, error))?;
        return Ok((Stored::Blocks(file), cut));
    }
    let (records, end, length) = old_data::read_first_form(&file).map_err(|error| JournalError::new(path, error))?;
    *found = records;
    let cut = if end < length { Some(block_file::cut_off(&mut file, path, end, length).map_err(io)?) } else { None };
    file.set_len(end).and_then(|()| file.seek(SeekFrom::Start(end))).map_err(io)?;
    // This format does not show where the last write began, which may be unsynced.
    block_file::rewrite(path, 0, end).map_err(io)?;
    Ok((Stored::Records(file), cut))
}

/// Reads all logs of the roles at `place` while their process runs.
///
/// # Errors
/// A file cannot be read, or is no log.
pub fn read_all(plan: &Plan, place: Place, folder: &Path) -> Result<Recovered, JournalError> {
    let is_here = |log: &Log| plan.roles_at(place).any(|(role, _)| role == log.role);
    let elements = |log| if is_here(log) { read(plan, place, log, folder) } else { Ok(Vec::new()) };
    plan.logs.iter().map(elements).collect::<Result<_, _>>().map(Recovered::new)
}

/// The file of a log that is not split by a key.
fn file_name(plan: &Plan, place: Place, log: &Log) -> String {
    format!("{}-{}.log", plan.name(place).replace('/', "-"), log.name)
}

/// Reads a log while its process may still run. A missing log is empty.
///
/// # Errors
/// The file cannot be read, or is no log.
pub fn read(plan: &Plan, place: Place, log: &Log, folder: &Path) -> Result<Vec<Vec<u8>>, JournalError> {
    let role = &plan.roles[log.role as usize];
    let files = Names::new(plan, place.member, log)
        .found(folder)
        .map_err(|error| JournalError::Io { path: folder.into(), error })?;
    let mut split = files.into_iter().filter(|file| file.layout != Layout::Whole && role.domain != log.role);
    let own = split.find(|file| (file.part, file.layout.parts()) == (place.part, role.parts));
    read_file(&own.map_or_else(|| folder.join(file_name(plan, place, log)), |file| file.path))
}

fn read_file(path: &Path) -> Result<Vec<Vec<u8>>, JournalError> {
    let found = || {
        let file = File::open(path)?;
        if old_data::is_first_form(&file)? {
            return Ok(old_data::read_first_form(&file)?.0);
        }
        let mut found = Vec::new();
        block_file::read(&file, MAGIC, false, &mut |block| {
            found.extend(elements(&block).map(<[u8]>::to_vec));
            Ok(())
        })?;
        Ok(found)
    };
    match found() {
        Err(BlockError::Io(error)) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        found => found.map_err(|error| JournalError::new(path, error)),
    }
}

#[cfg(test)]
mod tests;
