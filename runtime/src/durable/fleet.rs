//! The states of all processes of a program, in one folder.

use super::Names;
use super::snapshot::{self, DETOUR, HEAD, NAMES, NETWORK};
use crate::ServeError;
use crate::block_file::{self, BlockError};
use crate::disk::{self, File};
use crate::folder::Folder;
use crate::keep::sections::Saved;
use crate::net::{Links, SavedDetour};
use crate::stored::log_file::program;
use crate::stored::report::StoredProcess;
use crate::turn_log::{Head, MAGIC, refused};
use std::path::Path;

/// The processes that have their states in `data`, by name: those of `family`, or all if that is empty.
///
/// # Errors
/// A file cannot be used.
pub fn members(data: &Path, domain: &[String]) -> Result<Vec<StoredProcess>, ServeError> {
    let named = || domain.iter().map(|name| Folder::new(data, name)).collect();
    let folders = if domain.is_empty() { Folder::all(data)? } else { named() };
    let mut members = folders.into_iter().map(|folder| member(data, folder)).collect::<Result<Vec<_>, _>>()?;
    members.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(members)
}

/// Reads the head of the last log file of a process.
///
/// # Errors
/// Fails if a file is missing or damaged.
pub fn last_head(folder: &Folder) -> Result<Head, ServeError> {
    let extent = folder.extent()?;
    // A crash can leave the last file without its head. The file before it has one then.
    for path in [extent.last].into_iter().chain(extent.closed().next_back()).map(|number| folder.turns(number)) {
        if let Some(block) = block_at(&path, 0)? {
            return Head::decode(&block).map_err(|why| ServeError::State { path, why });
        }
    }
    Err(ServeError::State { path: folder.turns(extent.last), why: "the start of the log is missing".into() })
}

/// Returns the block of a log file at this position, without reading the later ones.
fn block_at(path: &Path, position: usize) -> Result<Option<Vec<u8>>, ServeError> {
    let (mut before, mut found) = (0..position, None);
    let read = File::open(path).map_err(BlockError::from).and_then(|file| {
        block_file::read(&file, MAGIC, false, &mut |block| {
            if before.next().is_some() {
                return Ok(());
            }
            found = Some(block);
            // Only an error ends the reading.
            Err(BlockError::Refused(String::new()))
        })
    });
    match read {
        Err(error) if found.is_none() => Err(refused(path, error)),
        _ => Ok(found),
    }
}

fn member(data: &Path, folder: Folder) -> Result<StoredProcess, ServeError> {
    let (extent, head) = (folder.extent()?, last_head(&folder)?);
    let is_settled = extent.snapshot == Some(extent.last) && block_at(&folder.turns(extent.last), 1)?.is_none();
    Ok(StoredProcess {
        program: Some(program(data, &head)).filter(|path| disk::exists(path)),
        name: head.process().into(),
        plan: head.plan(),
        is_running: matches!(block_file::lock(&folder.lock()), Err(BlockError::Locked)),
        is_settled,
        head,
        folder,
        snapshot: extent.snapshot,
    })
}

/// A drained process, as its snapshot shows it.
#[derive(Debug)]
pub struct Resting {
    pub name: String,
    pub head: Head,
    pub names: Names,
    pub links: Links,
    pub detour: SavedDetour,
    pub file: Saved,
}

impl Resting {
    /// Reads the snapshot of a settled process.
    ///
    /// # Errors
    /// There is none, or another program cannot read it.
    pub fn read(member: &StoredProcess) -> Result<Resting, ServeError> {
        let unsettled = || ServeError::State {
            path: member.folder.turns(member.snapshot.unwrap_or(0)),
            why: "it has log entries that are not in a snapshot: start its processes again, then stop them".into(),
        };
        let number = member.snapshot.filter(|_| member.is_settled).ok_or_else(unsettled)?;
        let path = member.folder.state(number);
        let read = || -> Result<Resting, BlockError> {
            let mut file = snapshot::open(&path)?;
            let (head, names, links) = (file.value(HEAD)?, file.value(NAMES)?, file.value(NETWORK)?);
            let detour = file.value(DETOUR).unwrap_or_default();
            Ok(Resting { name: member.name.clone(), head, names, links, detour, file })
        };
        read().map_err(|error| refused(&path, error))
    }

    /// Its member number.
    pub fn member(&self) -> Option<u32> {
        self.name.split('/').nth(1)?.parse().ok()
    }
}

/// Describes the messages in flight between drained processes. Unless `are_all`, they are one fault domain, whose root process retains its
/// messages for others. Messages for which `may_lose` holds, given the sender and the name of the receiver, are left out.
pub fn on_their_way(all: &[Resting], are_all: bool, may_lose: impl Fn(&Resting, &str) -> bool) -> Vec<String> {
    let mut found = Vec::new();
    let named = |name: &str| all.iter().find(|one| one.name == name);
    for from in all {
        if from.links.has_own() && !may_lose(from, &from.name) {
            found.push(format!("{} has pending messages to itself", from.name));
        }
        if from.detour.has_barriers() {
            found.push(format!("{} has messages that it has not sent yet", from.name));
        }
        let direct = from.names.places.iter().enumerate().filter_map(|(index, name)| {
            let back =
                named(name).and_then(|to| to.links.peer(to.names.places.iter().position(|it| *it == from.name)?));
            Some((name, from.links.peer(index)?, back))
        });
        let links = from.detour.links.iter().filter(|_| are_all);
        let links = links.map(|(name, link)| (name, link, named(name).and_then(|to| to.detour.links.get(&from.name))));
        for (to, link, back) in direct.chain(links) {
            let bytes = link.sent().saturating_sub(back.map_or(0, |back| back.received()));
            if bytes > 0 && !may_lose(from, to) {
                found.push(match named(to) {
                    Some(_) => format!("{bytes} bytes from {} are still in flight to {to}", from.name),
                    None => format!("{} has sent {bytes} bytes to {to}, which has no stored state", from.name),
                });
            }
        }
    }
    found
}
