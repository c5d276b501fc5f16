//! The file `wanted`, beside the membership.

use super::{file_text, read_file, write_file};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

/// The slots that the operator wants to be occupied. Each process reads the file in every maintenance round.
///
/// A process ignores a file whose version is not above the one that it has. The default, version 0, wants the founders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wanted {
    /// Rises with each replacement or resize of any cluster in the program.
    pub version: u64,
    /// The slots, by the name of the cluster. A cluster that is not listed has its founders.
    pub clusters: BTreeMap<String, BTreeSet<u32>>,
}

impl Wanted {
    /// The name of the file.
    pub const FILE: &str = "wanted";

    /// Returns the path of the file for a `--membership`: inside a directory, or beside a file.
    pub fn path(membership: &Path) -> PathBuf {
        if membership.is_dir() { membership.join(Self::FILE) } else { membership.with_file_name(Self::FILE) }
    }

    /// Reads the file at `path`. Returns the default if there is none.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is not valid.
    pub fn read(path: &Path) -> io::Result<Wanted> {
        read_file(path).map(Option::unwrap_or_default)
    }

    /// Replaces the file at `path` atomically, and syncs it.
    ///
    /// # Errors
    /// Fails if its directory cannot be written.
    pub fn write(&self, path: &Path) -> io::Result<()> {
        write_file(path, self)
    }

    /// Returns the contents of the file.
    pub fn text(&self) -> String {
        file_text(self)
    }

    /// Returns the wanted slots of a cluster that has this many founders.
    pub fn slots(&self, cluster: &str, founders: u32) -> BTreeSet<u32> {
        self.clusters.get(cluster).cloned().unwrap_or_else(|| (0..founders).collect())
    }
}
