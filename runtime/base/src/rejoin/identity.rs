//! The file `identity` in the folder of a durable or lazy `#[rejoin]` process.

use super::{Incarnation, named, read_file, write_file};
use crate::disk;
use crate::folder::Folder;
use crate::ids::{JSON_INTEGER_MAX, random_id};
use serde::{Deserialize, Serialize};
use std::io::{self, ErrorKind};
use std::path::Path;

/// The member whose state is in a folder. All processes of a member are created with the same value.
///
/// A process does not start without it, because an empty folder may be a volume that is not mounted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Identity {
    /// The incarnation of the last start. The root process of a lazy member raises the generation at each start.
    pub incarnation: Incarnation,
    /// The number of starts of this process. A peer that has seen a later start knows that the folder is an old copy.
    pub starts: u64,
    /// Whether a peer has shown that the folder is an old copy. The process does not start again.
    pub is_outdated: bool,
    /// Whether no majority of the replicas of its service had the state of this one. The process does not start again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_diverged: bool,
    /// The slots, as bits, whose replicas differ from that of this member, as far as the last start of the process has found.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub differs_from: u32,
    /// Whether only a clock orders the member after its predecessor. A lazy one then asks its peers at its first start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unordered: bool,
}

fn is_zero(bits: &u32) -> bool {
    *bits == 0
}

impl Identity {
    /// The name of the file.
    pub const FILE: &str = "identity";
    /// The reason why a process that [has diverged](Self::has_diverged) does not run, and the remedy.
    pub const DIVERGED: &str = "its state has diverged from that of other nodes, because a method is not deterministic. If a majority \
        still runs, replace this member. Otherwise start all nodes with SUKI_SERVE_DIVERGED=1, overwrite the keys that `backup` names, \
        and restart them without it";

    /// The distance between the generations of two members in a slot. It leaves room for the restarts of the first.
    pub const GENERATIONS_PER_MEMBER: u64 = 1_000_000;

    /// Exceeds the generations that are times in microseconds, and leaves room for all versions among the exact numbers of JSON.
    pub const ABOVE_CLOCKS: u64 = 1 << 52;

    /// Draws the identity of a member that joins with this `version` of the wanted slots. No clock affects its order.
    pub fn joining(version: u32) -> Identity {
        let mut identity = Identity::draw(0);
        identity.incarnation.generation = Self::ABOVE_CLOCKS + u64::from(version) * Self::GENERATIONS_PER_MEMBER;
        identity
    }

    /// Draws the identity of a member that joins, if nothing is known about its predecessor.
    pub fn unordered() -> Identity {
        Identity { is_unordered: true, ..Identity::draw(0) }
    }

    /// Returns the identity of a member that is created with its service.
    pub fn founder() -> Identity {
        Identity::default()
    }

    /// Draws the identity of a replacement or an added member.
    ///
    /// Its generation is the time in microseconds, and above `after`: pass the highest generation that the slot is known to have had, or 0.
    pub fn draw(after: u64) -> Identity {
        // Whatever the clock shows, a successor can be created with `joining`.
        let now_us = crate::environment::wall_clock().as_micros().min(u128::from(Self::ABOVE_CLOCKS / 8 * 7)) as u64;
        let incarnation = Incarnation {
            generation: now_us.max(after.saturating_add(1)),
            id: (random_id() & JSON_INTEGER_MAX).max(1),
        };
        Identity { incarnation, ..Identity::default() }
    }

    /// Reads the identity of the process called `process` (`nodes/1/0`) in the data directory `data`.
    ///
    /// A folder with state and without the file is a founder's. Returns `None` if the folder is missing or has neither.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is not valid.
    pub fn read(data: &Path, process: &str) -> io::Result<Option<Identity>> {
        let folder = Folder::new(data, process);
        let found = read_file(&folder.path().join(Self::FILE))?;
        Ok(found.or_else(|| folder.check_unused().is_err().then(Identity::founder)))
    }

    /// Creates the folder of a process that has none yet, with this identity.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::AlreadyExists`] if the process has an identity or state, or if the folder cannot be written.
    pub fn create(&self, data: &Path, process: &str) -> io::Result<()> {
        let folder = Folder::new(data, process);
        if Identity::read(data, process)?.is_some() {
            let error = io::Error::new(ErrorKind::AlreadyExists, "the folder already belongs to a member");
            return Err(named(folder.path(), &error));
        }
        let created = crate::new_directory::create_folder(folder.path()).and_then(|()| disk::sync_directory(data));
        created.map_err(|error| named(folder.path(), &error))?;
        self.write(data, process)
    }

    /// Replaces the file in an existing folder atomically, and syncs it.
    ///
    /// # Errors
    /// Fails if the folder cannot be written.
    pub fn write(&self, data: &Path, process: &str) -> io::Result<()> {
        write_file(&Folder::new(data, process).path().join(Self::FILE), self)
    }
}
