//! A folder with a small file for each running process: `process-member-part`, and the same with `.admin`. A process keeps
//! its files locked until it ends, so that others can tell whether an address is still its own.

use super::MembershipError;
use crate::Address;
use crate::disk::{self, File};
use crate::file_lock;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// The folder.
#[derive(Debug)]
pub struct Directory {
    pub(super) path: PathBuf,
    /// The files that this process has written, locked.
    own: Mutex<Vec<File>>,
}

impl Directory {
    /// Uses this folder.
    pub fn new(path: &Path) -> Directory {
        Directory { path: path.into(), own: Mutex::default() }
    }

    fn file(&self, name: &str) -> PathBuf {
        self.path.join(name.replace('/', "-"))
    }

    /// The address of a process; none if it has not started.
    pub fn address(&self, name: &str) -> Result<Option<Address>, MembershipError> {
        let path = self.file(name);
        match std::fs::read_to_string(&path) {
            Ok(text) => match text.trim().parse() {
                Ok(address) => Ok(Some(address)),
                Err(error) => Err(MembershipError::Address { path, error }),
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(MembershipError::Io { path, error }),
        }
    }

    /// Returns the names of the processes that have a file, in order.
    pub(super) fn names(&self) -> Vec<String> {
        let name = |entry: std::fs::DirEntry| {
            let file = entry.file_name().into_string().ok()?;
            let (rest, part) = file.rsplit_once('-')?;
            let (process, member) = rest.rsplit_once('-')?;
            Some(format!("{process}/{}/{}", member.parse::<u32>().ok()?, part.parse::<u32>().ok()?))
        };
        let mut names: Vec<String> =
            std::fs::read_dir(&self.path).into_iter().flatten().flatten().filter_map(name).collect();
        names.sort_unstable();
        names
    }

    /// Whether the process that has announced this address has not ended.
    pub fn is_held(&self, name: &str) -> bool {
        file_lock::is_locked(&self.file(name))
    }

    /// Writes the address atomically: the file is moved into place.
    pub fn announce(&self, name: &str, address: &Address, admin: Option<&Address>) -> Result<(), MembershipError> {
        if let Some(admin) = admin {
            self.write(self.file(name).with_extension("admin"), admin)?;
        }
        self.write(self.file(name), address)
    }

    fn write(&self, path: PathBuf, address: &Address) -> Result<(), MembershipError> {
        let half = path.with_extension("half");
        let written = || {
            let mut file = File::create(&half)?;
            // Some file systems have no locks.
            let _ = file_lock::try_lock(&file);
            writeln!(file, "{address}")?;
            disk::rename(&half, &path)?;
            Ok(file)
        };
        let file = written().map_err(|error| MembershipError::Io { path: path.clone(), error })?;
        self.own.lock().unwrap_or_else(PoisonError::into_inner).push(file);
        Ok(())
    }
}
