//! Recovered logs that another plan has written are divided anew, before a process opens them.
//!
//! The first process that starts does it for all parts, in the folder `NAME.parts`: it fills `writing`, renames that to `written`,
//! moves the old files to `before`, and renames `written` to `new`. A crash before the first rename changes nothing; after it, the
//! next process goes on. Each part takes its file out of `new`, and waits until the others have theirs. So a part with another
//! `--data` cannot serve from an empty log: its fault domain is not complete.

use super::layout::{Layout, LogFile, LogKey, Names, record_of_use};
use super::{JournalError, MAGIC, read_file};
use crate::block_file::{self, BLOCK_HEADER_BYTES, BlockError, BlockFile, FILE_HEADER_BYTES};
use crate::disk::{self, File};
use crate::file_lock::FileLock;
use crate::log::{Level, Logger};
use crate::{Log, Place, Plan};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const WRITING: &str = "writing";
const WRITTEN: &str = "written";
const NEW: &str = "new";
const BEFORE: &str = "before";
/// A file at the root process: parts have the log, perhaps on other machines.
const SPLIT: &str = "split";
/// A block of a new file ends after so many bytes.
const BLOCK_BYTES: usize = 1 << 20;
const POLL: Duration = Duration::from_millis(10);
/// A process that has waited so long says for what.
const WARN_AFTER: Duration = Duration::from_secs(3);

/// Gives all recovered logs of the fault domain at `place` the layout of `plan`. Blocks until the other parts have their files.
///
/// # Errors
/// Files are missing, in use or damaged; they are unchanged then.
pub fn repartition(
    plan: &Plan,
    place: Place,
    folder: &Path,
    keys: &[LogKey<'_>],
    logger: &Logger,
) -> Result<(), JournalError> {
    let is_here = |role: u16| plan.roles_at(place).any(|(here, _)| here == role);
    // All processes go through the logs in one order, so none waits for one that waits for it.
    for (number, log) in (0..).zip(plan.logs) {
        let role = &plan.roles[log.role as usize];
        let key = keys.iter().find(|key| key.log == number);
        if key.is_none() && !(role.restartable && is_here(role.domain)) {
            continue;
        }
        let names = Names::new(plan, place.member, log);
        let log_folder = LogFolder { work: folder.join(format!("{}.parts", names.stem)), names, folder, logger };
        let done = log_folder.check_fusion(plan, place.member, log).and_then(|()| match key {
            Some(key) => log_folder.take(key.layout(plan), place.part, Some(key)),
            None if log.role == role.domain => log_folder.take_whole(),
            None => log_folder.leave_to_parts(),
        });
        done.map_err(|error| match error {
            Failure::Io(error) => JournalError::Io { path: log_folder.work, error },
            Failure::Refused(error) => error,
        })?;
    }
    Ok(())
}

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Refused(#[from] JournalError),
}

fn refused<T>(path: PathBuf, why: &'static str) -> Result<T, Failure> {
    Err(JournalError::Damaged { path, why }.into())
}

/// One member's log in a data folder.
struct LogFolder<'a> {
    names: Names,
    folder: &'a Path,
    work: PathBuf,
    logger: &'a Logger,
}

impl LogFolder<'_> {
    /// Fails if a file of another process has elements of this log. Its name does not prove whose it is, so the user must move it.
    fn check_fusion(&self, plan: &Plan, member: u32, log: &Log) -> Result<(), Failure> {
        for path in if_there(Names::of_other_fusions(plan, member, log, self.folder))? {
            if has_elements(&path)? {
                let error = io::Error::other(format!(
                    "a plan that fuses other locations has written this log: rename it to `{}`, or move it away if it is out of date",
                    self.names.of(Layout::Whole, 0)
                ));
                return Err(JournalError::Io { path, error }.into());
            }
        }
        Ok(())
    }

    /// At the root process, where the plan splits the log.
    fn leave_to_parts(&self) -> Result<(), Failure> {
        let whole = self.folder.join(self.names.of(Layout::Whole, 0));
        let help = "this plan partitions it: start a helper that recovers it with this --data";
        self.wait(&whole, help, || Ok(!has_elements(&whole)?))?;
        disk::create_dir_all(&self.work)?;
        File::create(self.work.join(SPLIT))?;
        Ok(disk::sync_ancestors(&self.work.join(SPLIT))?)
    }

    /// At the root process, where the plan has the log.
    fn take_whole(&self) -> Result<(), Failure> {
        let (files, split) = (self.files()?, self.work.join(SPLIT));
        if !disk::exists(&self.work) && files.iter().all(|file| file.layout == Layout::Whole) {
            return Ok(());
        }
        if files.is_empty() && disk::exists(&split) && !disk::exists(&self.work.join(WRITTEN)) {
            let why = "the previous plan partitioned this log: move the files of its partitions to this --data, or remove \
                       this file to start empty";
            return refused(split, why);
        }
        self.take(Layout::Whole, 0, None)?;
        Ok(if_there(disk::remove_file(&split))?)
    }

    /// Takes the file of a partition, and waits until the other partitions have theirs.
    fn take(&self, layout: Layout, part: u32, key: Option<&LogKey<'_>>) -> Result<(), Failure> {
        self.take_own(layout, part, key)?;
        let new = self.work.join(NEW);
        let help = "start the other partitions; if one has a different --data, stop it and move its file there";
        Ok(self.wait(&new, help, || Ok(self.names.found(&new)?.is_empty()))?)
    }

    /// Leaves the file of a part in the data folder, if the log has elements.
    fn take_own(&self, layout: Layout, part: u32, key: Option<&LogKey<'_>>) -> Result<(), Failure> {
        let (_lock, new) = (self.lock()?, self.work.join(NEW));
        self.replace()?;
        let files = self.files()?;
        if files.iter().any(|file| file.layout != layout) {
            self.divide(&files, layout, key)?;
        }
        let name = self.names.of(layout, part);
        let (from, to) = (new.join(&name), self.folder.join(&name));
        if disk::exists(&from) && has_elements(&to)? {
            return refused(from, "--data also has a file with this name: remove the one that is out of date");
        }
        if_there(disk::rename(&from, &to))?;
        Ok(())
    }

    /// Replaces `files` by those of `layout`.
    fn divide(&self, files: &[LogFile], layout: Layout, key: Option<&LogKey<'_>>) -> Result<(), Failure> {
        let mut filled: Option<Layout> = None;
        for file in files {
            if has_elements(&file.path)? && filled.replace(file.layout).is_some_and(|other| other != file.layout) {
                return refused(
                    file.path.clone(),
                    "two plans have written this log: remove the files that are out of date",
                );
            }
        }
        let others = || files.iter().filter(|file| file.layout != layout);
        let Some(from) = filled.or(others().map(|file| file.layout).next_back()) else { return Ok(()) };
        let mut old = Vec::new();
        for part in (0..from.parts()).filter(|_| from != layout) {
            let Some(file) = files.iter().find(|file| (file.layout, file.part) == (from, part)) else {
                let why = "it is missing: to change the plan, move the files of all partitions to one --data";
                return refused(self.folder.join(self.names.of(from, part)), why);
            };
            old.push(file.path.as_path());
        }
        // A process of the plan before may still write.
        let lock =
            |file: &LogFile| block_file::open_locked(&file.path).map_err(|error| JournalError::new(&file.path, error));
        let _locks = others().map(lock).collect::<Result<Vec<_>, _>>()?;
        if filled.is_none_or(|filled| filled == layout) {
            others().try_for_each(|file| if_there(disk::remove_file(&record_of_use(&file.path))))?;
            return Ok(others().try_for_each(|file| disk::remove_file(&file.path))?);
        }
        let _own_locks = files.iter().filter(|file| file.layout == layout).map(lock).collect::<Result<Vec<_>, _>>()?;
        self.write(&old, layout, key)?;
        self.replace()?;
        let (parts, before) = (layout.parts(), self.work.join(BEFORE));
        self.logger.line(Level::Info, "log_repartitioned", &[("parts", &parts), ("old_files", &before.display())]);
        Ok(())
    }

    /// Makes the folder `written`, with the elements of the `old` files in their order.
    fn write(&self, old: &[&Path], layout: Layout, key: Option<&LogKey<'_>>) -> Result<(), Failure> {
        let writing = self.work.join(WRITING);
        if_there(disk::remove_dir_all(&writing))?;
        let mut parts = Vec::new();
        for part in 0..layout.parts() {
            let path = writing.join(self.names.of(layout, part));
            let made = block_file::open_locked(&path)
                .and_then(|file| BlockFile::open(file, &path, MAGIC, false, &mut |_| Ok(())));
            parts.push((made.map_err(|error| JournalError::new(&path, error))?.0, vec![0; BLOCK_HEADER_BYTES]));
        }
        for path in old {
            for element in read_file(path)? {
                let Ok(part) = key.map_or(Ok(0), |key| (key.part_of)(&element)) else {
                    return refused(path.into(), "its element type differs from that of the program's log");
                };
                let (file, block) = &mut parts[part as usize];
                block.extend((element.len() as u32).to_le_bytes().iter().chain(&element));
                if block.len() > BLOCK_BYTES {
                    file.write(block)?;
                    block.truncate(BLOCK_HEADER_BYTES);
                }
            }
        }
        parts.iter_mut().try_for_each(|(file, block)| file.append(block))?;
        if_there(disk::remove_dir_all(&self.work.join(BEFORE)))?;
        disk::rename(&writing, &self.work.join(WRITTEN))?;
        Ok(disk::sync_directory(&self.work)?)
    }

    /// If there is a folder `written`, lets its files take the place of all others.
    fn replace(&self) -> io::Result<()> {
        let (written, before) = (self.work.join(WRITTEN), self.work.join(BEFORE));
        if !disk::exists(&written) {
            return Ok(());
        }
        disk::create_dir_all(&before)?;
        for file in self.files()? {
            disk::rename(&file.path, &before.join(self.names.of(file.layout, file.part)))?;
        }
        // Redundant sync: where renames are atomic, syncing their source suffices.
        disk::sync_directory(&before)?;
        // Redundant sync: where renames are atomic, syncing their destination suffices.
        disk::sync_directory(self.folder)?;
        disk::rename(&written, &self.work.join(NEW))?;
        disk::sync_directory(&self.work)
    }

    /// All files of the log, also those that no part has taken yet.
    fn files(&self) -> io::Result<Vec<LogFile>> {
        let mut files = self.names.found(self.folder)?;
        files.extend(self.names.found(&self.work.join(NEW))?);
        files.sort();
        Ok(files)
    }

    fn lock(&self) -> Result<FileLock, JournalError> {
        let path = self.work.join("lock");
        loop {
            match block_file::lock(&path) {
                Err(BlockError::Locked) => std::thread::sleep(POLL),
                opened => return opened.map_err(|error| JournalError::new(&path, error)),
            }
        }
    }

    fn wait(&self, path: &Path, help: &str, is_over: impl Fn() -> io::Result<bool>) -> io::Result<()> {
        let mut began = Some(Instant::now());
        while !is_over()? {
            if began.take_if(|began| began.elapsed() > WARN_AFTER).is_some() {
                self.logger.line(Level::Warn, "log_not_taken", &[("path", &path.display()), ("help", &help)]);
            }
            std::thread::sleep(POLL);
        }
        Ok(())
    }
}

/// Whether a file is there, and has more than a header.
fn has_elements(path: &Path) -> io::Result<bool> {
    if_there(disk::metadata(path).map(|file| file.length > FILE_HEADER_BYTES as u64))
}

/// A file that is missing is no error.
fn if_there<T: Default>(result: io::Result<T>) -> io::Result<T> {
    result.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(T::default()) } else { Err(error) })
}

#[cfg(test)]
mod tests;
