//! The states of all processes of a program, in one folder.

use super::folder::Folder;
use super::replay::MAGIC;
use super::sections::Saved;
use super::snapshot::{self, DETOUR, HEAD, NAMES, NETWORK};
use super::{Head, Names};
use crate::block_file::{self, BlockError};
use crate::net::{Links, SavedDetour};
use crate::wire::{Codec, Wire};
use crate::{Plan, ServeError};
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use serde::Serialize;
use std::fs::File;
use std::path::{Path, PathBuf};

/// The folder with the programs that have written the logs, in the one of all processes.
const PROGRAMS: &str = "programs";
/// The beginning of the name of one that is being copied; the number of the process follows.
const PART: &str = "part-";

/// What is known of a process without its program.
#[derive(Clone, Debug, Serialize)]
pub struct Member {
    /// As in the membership.
    pub name: String,
    /// The hash of its plan.
    pub plan: u64,
    /// The program that can go on with its log.
    pub program: Option<PathBuf>,
    /// Whether the process runs.
    pub is_running: bool,
    /// Whether all turns are in its snapshot.
    pub is_settled: bool,
    #[serde(skip)]
    folder: Folder,
    #[serde(skip)]
    snapshot: Option<u64>,
}

/// The processes that have their states in `data`, by name: those of `family`, or all if that is empty.
///
/// # Errors
/// A file cannot be used.
pub fn members(data: &Path, family: &[String]) -> Result<Vec<Member>, ServeError> {
    let named = || family.iter().map(|name| Folder::new(data, name)).collect();
    let folders = if family.is_empty() { Folder::all(data)? } else { named() };
    let mut members = folders.into_iter().map(|folder| member(data, folder)).collect::<Result<Vec<_>, _>>()?;
    members.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(members)
}

fn member(data: &Path, folder: Folder) -> Result<Member, ServeError> {
    let extent = folder.extent()?;
    let path = folder.turns(extent.last);
    let mut heads = Vec::new();
    let mut is_settled = extent.snapshot == Some(extent.last);
    let mut read = || {
        block_file::read(&File::open(&path)?, MAGIC, false, &mut |block| {
            match heads.is_empty() {
                true => {
                    heads.push(Wire::decode::<Head>(&block).map_err(|error| BlockError::Refused(error.to_string()))?)
                }
                false => is_settled = false,
            }
            Ok(())
        })
    };
    read().map_err(|error| super::replay::refused(&path, error))?;
    let head = heads.pop().ok_or_else(|| ServeError::State { path, why: "it has no beginning".into() })?;
    Ok(Member {
        program: Some(program(data, head.kind(), head.plan())).filter(|path| path.exists()),
        name: head.process().into(),
        plan: head.plan(),
        is_running: matches!(block_file::open_locked(&folder.lock()), Err(BlockError::Locked)),
        is_settled,
        folder,
        snapshot: extent.snapshot,
    })
}

/// Where the program of a kind of process is kept.
fn program(data: &Path, kind: &str, plan: u64) -> PathBuf {
    data.join(PROGRAMS).join(format!("{kind}-{plan:016x}"))
}

/// Keeps this program beside the state that it writes: another version of it may have to be told first what is in the log.
///
/// # Errors
/// It cannot be copied.
pub fn keep_program(plan: &Plan, kind: u16, data: &Path) -> std::io::Result<()> {
    let path = program(data, plan.processes.get(kind as usize).map_or("?", |process| process.name), plan.hash);
    if path.exists() {
        return Ok(());
    }
    let folder = data.join(PROGRAMS);
    std::fs::create_dir_all(&folder)?;
    // What processes have left that were killed here would fill the disk after some starts.
    for entry in std::fs::read_dir(&folder)?.flatten() {
        let pid = entry.file_name().to_str().and_then(|name| Pid::from_raw(name.strip_prefix(PART)?.parse().ok()?));
        if pid.is_some_and(|pid| test_kill_process(pid) == Err(Errno::SRCH)) {
            let _ = std::fs::remove_file(entry.path());
        }
    }
    // Several processes of the kind may do so at once.
    let beside = folder.join(format!("{PART}{}", std::process::id()));
    let kept = std::fs::copy(std::env::current_exe()?, &beside)
        .and_then(|_| File::open(&beside)?.sync_all())
        .and_then(|()| std::fs::rename(&beside, &path));
    kept.inspect_err(|_| drop(std::fs::remove_file(&beside)))
}

/// A process that is at rest, as its snapshot shows it.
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
    pub fn read(member: &Member) -> Result<Resting, ServeError> {
        let unsettled = || ServeError::State {
            path: member.folder.turns(member.snapshot.unwrap_or(0)),
            why: "it has turns that are in no snapshot: start its processes once more, and stop them".into(),
        };
        let number = member.snapshot.filter(|_| member.is_settled).ok_or_else(unsettled)?;
        let path = member.folder.state(number);
        let read = || -> Result<Resting, BlockError> {
            let mut file = snapshot::open_saved(&path)?;
            let (head, names, links) = (file.value(HEAD)?, file.value(NAMES)?, file.value(NETWORK)?);
            let detour = file.value(DETOUR).unwrap_or_default();
            Ok(Resting { name: member.name.clone(), head, names, links, detour, file })
        };
        read().map_err(|error| super::replay::refused(&path, error))
    }

    /// Its member number.
    pub fn member(&self) -> Option<u32> {
        self.name.split('/').nth(1)?.parse().ok()
    }
}

/// What is on its way between processes that are at rest, in words. `are_all`: otherwise they are one family, whose home keeps what
/// it has for others.
pub fn on_their_way(all: &[Resting], are_all: bool) -> Vec<String> {
    let mut found = Vec::new();
    let named = |name: &str| all.iter().find(|one| one.name == name);
    for from in all {
        if from.links.has_own() {
            found.push(format!("{} has messages for itself", from.name));
        }
        if from.detour.has_barriers() {
            found.push(format!("{} holds messages back", from.name));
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
            if bytes > 0 {
                found.push(format!("{bytes} bytes from {} have not arrived at {to}", from.name));
            }
        }
    }
    found
}
