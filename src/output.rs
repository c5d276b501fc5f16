//! Writes generated files into a user's directory without losing any of the user's work.
//!
//! A [`Record`] in the directory has the hash of each file that was written. A file that still has this hash may be replaced or
//! removed. An edited file stays as long as its generated contents are the same. Any other file that is in the way is a *conflict*,
//! which the [`Policy`] resolves. Symbolic links below the directory are never written through.

pub mod destination;
mod record;
#[cfg(test)]
mod tests;

use crate::problem::Problem;
use crate::ui::Ui;
use record::{Record, hash};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use suki_supervisor::disk::sync_directory;
use suki_supervisor::reason;

/// The temporary name of a file that is being written.
const PARTIAL: &str = ".suki-partial";
/// The suffix of the copy of a replaced file.
const BACKUP: &str = ".orig";

/// A kind of output. Each has its own record, so that several can share a directory.
#[derive(Clone, Copy)]
pub struct Output {
    name: &'static str,
    policy: Policy,
    /// The mask for the permissions of new files and directories.
    mode_mask: u32,
}

/// The treatment of conflicts, and of the files of earlier runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Policy {
    /// The files work only together. Obsolete ones are removed, and a conflict fails the command before it changes anything.
    /// Without a record, edits cannot be told from generated text, so conflicts get a backup instead.
    Unit,
    /// The results of several runs accumulate. A conflict gets a backup, because a failure could waste a long measurement.
    Collection,
}

/// The files to write.
pub struct Contents {
    /// The files by their relative paths.
    files: BTreeMap<String, Content>,
    /// The canonical paths of the files that [`Contents::sparing`] has named.
    spared: Vec<PathBuf>,
}

struct Content {
    bytes: Vec<u8>,
    is_executable: bool,
}

impl<P: Into<String>, B: Into<Vec<u8>>> FromIterator<(P, B)> for Contents {
    fn from_iter<I: IntoIterator<Item = (P, B)>>(files: I) -> Self {
        let entry = |(path, bytes): (P, B)| (path.into(), Content { bytes: bytes.into(), is_executable: false });
        Self { files: files.into_iter().map(entry).collect(), spared: Vec::new() }
    }
}

impl Contents {
    /// Names files that are still needed, such as the command's input. They are neither removed nor mistaken for generated files.
    pub fn sparing(self, paths: &[&Path]) -> Self {
        Self { spared: paths.iter().filter_map(|path| path.canonicalize().ok()).collect(), ..self }
    }

    /// Reads the files of a directory that has no subdirectories.
    pub fn read(directory: &Path) -> Result<Self, Problem> {
        let read = |entry: io::Result<fs::DirEntry>| {
            let entry = entry?;
            let is_executable = entry.path().metadata()?.permissions().mode() & 0o100 != 0;
            let name = entry.file_name().to_string_lossy().into_owned();
            Ok((name, Content { bytes: fs::read(entry.path())?, is_executable }))
        };
        let files = fs::read_dir(directory).and_then(|entries| entries.map(read).collect());
        files.map(|files| Self { files, spared: Vec::new() }).map_err(|error| cannot_read(directory, &error))
    }
}

/// The state of a path on disk.
enum Present {
    Nothing,
    /// A regular file with this hash.
    File(String),
    /// A symbolic link, with the hash of its target if that is a file.
    Link(Option<String>),
    /// Something that cannot be replaced, with the reason. The hash is that of a file behind a linked directory.
    Obstacle(String, Option<String>),
}

impl Present {
    fn at(directory: &Path, name: &str) -> Result<Self, Problem> {
        let path = directory.join(name);
        let read = || path.is_file().then(|| fs::read(&path).map(|bytes| hash(&bytes))).transpose();
        let hash = read().map_err(|error| cannot_read(&path, &error))?;
        for parent in parents(name) {
            match directory.join(parent).symlink_metadata() {
                Ok(it) if it.is_symlink() => return Ok(Self::Obstacle(format!("{parent} is a symbolic link"), hash)),
                Ok(it) if !it.is_dir() => return Ok(Self::Obstacle(format!("{parent} is not a directory"), hash)),
                _ => {}
            }
        }
        Ok(match hash {
            _ if path.is_symlink() => Self::Link(hash),
            Some(hash) => Self::File(hash),
            None if path.exists() => Self::Obstacle(format!("{name} is not a regular file"), None),
            None => Self::Nothing,
        })
    }

    fn hash(&self) -> Option<&String> {
        match self {
            Self::Nothing => None,
            Self::File(hash) => Some(hash),
            Self::Link(hash) | Self::Obstacle(_, hash) => hash.as_ref(),
        }
    }
}

/// The files that a write has to change or to report.
#[derive(Default, Debug, PartialEq)]
struct Changes {
    written: Vec<String>,
    removed: Vec<String>,
    /// Conflicts that get a backup before they are written.
    displaced: Vec<String>,
    /// Edited files whose generated contents are the same as before.
    edited: Vec<String>,
    /// Files that are not generated now, and that may be obsolete.
    left: Vec<String>,
}

impl Output {
    /// A generated Cargo workspace.
    pub const WORKSPACE: Self = Self::new("workspace", Policy::Unit);
    /// A Kustomize base.
    pub const BASE: Self = Self::new("base", Policy::Unit);
    /// The executables of one side of a measurement.
    pub const EXECUTABLES: Self = Self::new("executables", Policy::Unit);
    /// Plans, reports, profiles and man pages.
    pub const RESULTS: Self = Self::new("results", Policy::Collection);
    /// Certificates and their keys, which only the owner may read.
    pub const CERTIFICATES: Self = Self { mode_mask: 0o700, ..Self::new("certificates", Policy::Collection) };

    const fn new(name: &'static str, policy: Policy) -> Self {
        Self { name, policy, mode_mask: 0o777 }
    }

    fn record_path(self, directory: &Path) -> PathBuf {
        directory.join(format!(".suki-{}", self.name))
    }

    /// Checks the record in `directory`, if it has one, so that a command fails before it does any work.
    pub fn check(self, directory: &Path) -> Result<(), Problem> {
        Record::read(&self.record_path(directory)).map(drop)
    }

    /// Returns whether `directory` is missing, has only hidden entries such as `.git`, or has a record of this output. Fails if the record is invalid.
    pub fn is_available(self, directory: &Path) -> Result<bool, Problem> {
        let is_empty = match fs::read_dir(directory) {
            Ok(entries) => entries.flatten().all(|entry| entry.file_name().as_encoded_bytes().starts_with(b".")),
            Err(error) => return Ok(error.kind() == ErrorKind::NotFound),
        };
        Ok(is_empty || Record::read(&self.record_path(directory))?.is_some())
    }

    /// Writes `contents` to `directory`, and warns of each file that was not simply replaced or removed.
    ///
    /// Files that are already current are not touched. After an interruption each file has its old or its new contents, and the next
    /// call completes the work.
    ///
    /// # Errors
    /// Fails without changing a file if the record is invalid or a conflict cannot be resolved.
    pub fn write(self, directory: &Path, contents: &Contents, ui: &Ui) -> Result<(), Problem> {
        let Changes { displaced, edited, left, .. } = self.update(directory, contents)?;
        let warn = |names: Vec<String>, what: &str, help: &str| {
            if !names.is_empty() {
                ui.warning(&format!("in {}, {what}: {}", directory.display(), names.join(", ")), help);
            }
        };
        warn(
            edited,
            "edited files were left as they are",
            &format!(
                "to get the generated version of a file, delete it and repeat the command; for all files, delete {}",
                self.record_path(directory).display()
            ),
        );
        warn(
            displaced,
            "files that may have your edits were replaced, after saving these copies",
            "move any edits to the new files, then delete the copies",
        );
        warn(
            left,
            "files that are not part of the new output were left as they are",
            "they may contain your own work: keep what you need of it, then delete those of earlier plans",
        );
        Ok(())
    }

    /// Writes one file like [`Output::write`].
    pub fn write_file(self, path: &Path, text: &str, ui: &Ui) -> Result<(), Problem> {
        let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        self.write(
            directory,
            &Contents::from_iter([(path.file_name().unwrap_or_default().to_string_lossy(), text)]),
            ui,
        )
    }

    /// Performs the changes and returns them, with the names of the backups in `displaced`.
    fn update(self, directory: &Path, contents: &Contents) -> Result<Changes, Problem> {
        self.create_directory(directory).map_err(|error| Problem::cannot_write(directory, &error))?;
        // Some file systems cannot lock a directory. Only concurrent commands need the lock.
        let _lock = File::open(directory.join(".")).and_then(|file| file.lock().map(|()| file));
        let record_path = self.record_path(directory);
        let stored = Record::read(&record_path)?;
        let mut wanted =
            BTreeMap::from_iter(contents.files.iter().map(|(name, file)| (name.clone(), hash(&file.bytes))));
        let (mut changes, mut files) = self.compare(directory, stored.as_ref(), &wanted)?;
        let is_spared = |name: &str| directory.join(name).canonicalize().is_ok_and(|it| contents.spared.contains(&it));
        changes.removed.retain(|name| !is_spared(name));
        changes.left.retain(|name| !is_spared(name));
        wanted.retain(|name, _| files.contains_key(name) || !is_spared(name));
        for name in &mut changes.displaced {
            *name = back_up(directory, name)?;
        }
        let store = |record: Record| {
            let content = Content { bytes: record.text().into(), is_executable: false };
            let stored = self.replace(&record_path, &content).and_then(|()| sync_directory(directory));
            stored.map_err(|error| Problem::cannot_write(&record_path, &error))
        };
        if !changes.written.is_empty() {
            store(Record::new(files.clone(), wanted.clone()))?;
        }
        for name in &changes.removed {
            let path = directory.join(name);
            fs::remove_file(&path).map_err(|error| Problem::cannot_write(&path, &error))?;
            // This stops at the first directory that is not empty.
            let _ = parents(name).rev().try_for_each(|parent| fs::remove_dir(directory.join(parent)));
        }
        for name in &changes.written {
            let path = directory.join(name);
            self.replace(&path, &contents.files[name]).map_err(|error| Problem::cannot_write(&path, &error))?;
        }
        for parent in BTreeSet::from_iter(changes.written.iter().flat_map(|name| parents(name))) {
            let path = directory.join(parent);
            sync_directory(&path).map_err(|error| Problem::cannot_write(&path, &error))?;
        }
        files.retain(|name, _| self.policy == Policy::Collection || is_spared(name));
        files.extend(wanted);
        let record = Record::new(files, BTreeMap::new());
        if !changes.written.is_empty() || stored.as_ref() != Some(&record) {
            store(record)?;
        }
        Ok(changes)
    }

    /// Decides what happens to each file. Also returns the hashes at which files may be replaced once the backups exist.
    fn compare(
        self,
        directory: &Path,
        record: Option<&Record>,
        wanted: &BTreeMap<String, String>,
    ) -> Result<(Changes, BTreeMap<String, String>), Problem> {
        let (mut changes, mut conflicts) = (Changes::default(), BTreeSet::new());
        let mut files = record.map(|record| record.files.clone()).unwrap_or_default();
        for (name, hash) in record.iter().flat_map(|record| &record.pending) {
            if Present::at(directory, name)?.hash() == Some(hash) {
                files.insert(name.clone(), hash.clone());
            }
        }
        for (name, recorded) in
            files.iter().filter(|(name, _)| self.policy == Policy::Unit && !wanted.contains_key(*name))
        {
            match Present::at(directory, name)? {
                Present::File(hash) if hash == *recorded => changes.removed.push(name.clone()),
                Present::Nothing => {}
                _ => changes.left.push(name.clone()),
            }
        }
        let makes_backups = self.policy == Policy::Collection || record.is_none();
        for (name, new) in wanted {
            let (present, recorded) = (Present::at(directory, name)?, files.get(name));
            match &present {
                _ if present.hash() == Some(new) => {}
                Present::Nothing => changes.written.push(name.clone()),
                Present::File(hash) if recorded == Some(hash) => changes.written.push(name.clone()),
                _ if present.hash().is_some() && recorded == Some(new) => changes.edited.push(name.clone()),
                Present::Obstacle(why, _) => drop(conflicts.insert(why.clone())),
                _ if makes_backups => {
                    changes.displaced.push(name.clone());
                    changes.written.push(name.clone());
                    files.extend(present.hash().map(|hash| (name.clone(), hash.clone())));
                }
                Present::Link(_) => drop(conflicts.insert(format!("{name} is a symbolic link"))),
                Present::File(_) if recorded.is_some() => drop(conflicts.insert(format!("{name} has been edited"))),
                Present::File(_) => drop(conflicts.insert(format!("{name} is not among the generated files"))),
            }
        }
        if !conflicts.is_empty() {
            let message = format!(
                "cannot write to {}: that would overwrite your files or edits, so nothing was changed",
                directory.display()
            );
            let help = "rename these files, repeat the command, and move your edits to the new files; or name another directory";
            return Err(Problem::could_not_run(message).notes(Vec::from_iter(conflicts)).help(help));
        }
        if self.policy == Policy::Unit && record.is_none() {
            changes.left = other_entries(directory, wanted);
        }
        Ok((changes, files))
    }

    fn create_directory(self, directory: &Path) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(self.mode_mask).create(directory)
    }

    /// Replaces a file atomically. Other hard links to it, and a process that executes it, keep the old contents.
    fn replace(self, path: &Path, content: &Content) -> io::Result<()> {
        path.parent().map_or(Ok(()), |parent| self.create_directory(parent))?;
        let (partial, mode) = (path.with_file_name(PARTIAL), if content.is_executable { 0o777 } else { 0o666 });
        // If the remains of an interrupted write cannot be removed, creating the file fails.
        let _ = fs::remove_file(&partial);
        let mut file = File::options().write(true).create_new(true).mode(mode & self.mode_mask).open(&partial)?;
        let written = file.write_all(&content.bytes).and_then(|()| file.sync_data());
        written.and_then(|()| fs::rename(&partial, path)).inspect_err(|_| drop(fs::remove_file(&partial)))
    }
}

/// Copies the file or symbolic link `name` to an unused name beside it, and returns that name.
///
/// The original stays, so that the directory of an interrupted command is still recognized.
pub fn back_up(directory: &Path, name: &str) -> Result<String, Problem> {
    let mut copy = format!("{name}{BACKUP}");
    for number in 2.. {
        if directory.join(&copy).symlink_metadata().is_err() {
            break;
        }
        copy = format!("{name}{BACKUP}.{number}");
    }
    let (from, to) = (directory.join(name), directory.join(&copy));
    let copied = match fs::read_link(&from) {
        Ok(target) => std::os::unix::fs::symlink(target, &to),
        Err(_) => fs::copy(&from, &to).and_then(|_| File::open(&to)?.sync_all()),
    };
    copied.map(|()| copy).map_err(|error| Problem::cannot_write(&to, &error))
}

/// Returns the visible entries that lie beside the `wanted` files or their parent directories.
fn other_entries(directory: &Path, wanted: &BTreeMap<String, String>) -> Vec<String> {
    let directories = BTreeSet::from_iter(wanted.keys().flat_map(|name| parents(name)).chain([""]));
    let mut others = Vec::new();
    for parent in &directories {
        let names = fs::read_dir(directory.join(parent)).into_iter().flatten().flatten().map(|entry| entry.file_name());
        let visible = names.filter(|name| !name.as_encoded_bytes().starts_with(b"."));
        others.extend(visible.map(|name| Path::new(parent).join(name).display().to_string()));
    }
    others.retain(|name| !wanted.contains_key(name) && !directories.contains(name.as_str()));
    others.sort();
    others
}

/// Returns the directories on a relative path, from the outermost to the innermost.
fn parents(name: &str) -> impl DoubleEndedIterator<Item = &str> {
    name.match_indices('/').map(|(end, _)| &name[..end])
}

fn cannot_read(path: &Path, error: &io::Error) -> Problem {
    Problem::could_not_run(format!("could not read {}: {}", path.display(), reason(error)))
}
