//! Consistent reads of a data directory whose processes may be running.

use super::commit::{BEFORE, NEXT, PROGRAMS, UPGRADING};
use crate::directory::{MANIFEST, PLAN};
use crate::members::request;
use crate::{IoContext, Result};
use std::fs::{File, Metadata};
use std::io::{self, Read};
use std::path::Path;
use suki_runtime_base::data_directory::RETIRED;
use suki_runtime_base::data_directory::private::IGNORE_FILE;
use suki_runtime_base::disk::sync_file_system;

/// How often a directory is scanned while its files keep disappearing.
const SCANS_MAX: usize = 100;
/// The entries of a data directory that are not state.
const NOT_STATE: [&str; 13] = [
    NEXT,
    BEFORE,
    UPGRADING,
    "upgrading.part",
    "stage.part",
    PLAN,
    MANIFEST,
    "plan.part",
    "members.part",
    RETIRED,
    request::MEMBER_REQUESTS,
    "lost+found",
    IGNORE_FILE,
];

/// A file or directory as it was during a scan.
pub struct Entry {
    /// Its path relative to the scanned directory.
    pub name: String,
    /// Its metadata.
    pub metadata: Metadata,
    /// The contents of a file, limited to its length at the time; `None` for a directory.
    pub contents: Option<io::Take<File>>,
}

/// Opens all state in `data`, optionally with the executables that wrote it.
pub fn open_state(data: &Path, with_executables: bool) -> io::Result<Vec<Entry>> {
    open(data, &|name| !NOT_STATE.contains(&name) && (with_executables || name != PROGRAMS))
}

/// Opens the executables that wrote the state in `data`.
pub fn open_executables(data: &Path) -> io::Result<Vec<Entry>> {
    open(data, &|name| name == PROGRAMS)
}

/// Opens everything below the entries of `dir` whose name `is_selected`, so that later deletions do not affect the caller.
///
/// A snapshot and the log after it belong together, so the scan starts over if a file disappears.
pub fn open(dir: &Path, is_selected: &dyn Fn(&str) -> bool) -> io::Result<Vec<Entry>> {
    let mut scans = 1;
    loop {
        let mut all = Vec::new();
        match scan(dir, "", is_selected, &mut all) {
            Err(error) if error.kind() == io::ErrorKind::NotFound && scans < SCANS_MAX => scans += 1,
            scanned => return scanned.map(|()| all),
        }
    }
}

fn scan(dir: &Path, prefix: &str, is_selected: &dyn Fn(&str) -> bool, all: &mut Vec<Entry>) -> io::Result<()> {
    let mut entries = std::fs::read_dir(dir)?.collect::<Result<Vec<_>, _>>()?;
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries.iter().filter(|entry| is_selected(&entry.file_name().to_string_lossy())) {
        let (path, name) = (entry.path(), format!("{prefix}{}", entry.file_name().to_string_lossy()));
        if path.is_dir() {
            all.push(Entry { name: name.clone(), metadata: path.metadata()?, contents: None });
            scan(&path, &format!("{name}/"), &|_| true, all)?;
        } else {
            let file = File::open(&path)?;
            let metadata = file.metadata()?;
            all.push(Entry { name, contents: Some(file.take(metadata.len())), metadata });
        }
    }
    Ok(())
}

/// Copies the state in `data` to the directory `to`, optionally with the executables that wrote it, and syncs the copy.
pub fn copy(data: &Path, to: &Path, with_executables: bool) -> Result<()> {
    let copy = || {
        std::fs::create_dir_all(to)?;
        for Entry { name, metadata, contents } in open_state(data, with_executables)? {
            match contents {
                None => std::fs::create_dir_all(to.join(name))?,
                Some(mut contents) => {
                    let mut file = File::create(to.join(name))?;
                    io::copy(&mut contents, &mut file)?;
                    file.set_permissions(metadata.permissions())?;
                }
            }
        }
        sync_file_system(to)
    };
    copy().context("copy the state in", data)
}
