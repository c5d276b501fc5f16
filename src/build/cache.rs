//! The build cache: generated workspaces, and one `target` directory in which they share their compiled dependencies.
//!
//! Each workspace has its own lock. Cargo builds one workspace at a time in `target`, and puts executables with equal names in the
//! same place, so `target` has a lock too. A process that needs both takes the lock of the workspace first. Only the holder of the lock
//! on `target` evicts entries, or writes crates that several workspaces use.

mod evict;

use super::workspace;
use crate::args::Search;
use crate::problem::Problem;
use crate::ui::Ui;
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use suki_codegen::Files;
use suki_supervisor::file_lock::{self, FileLock};

/// Cargo's target directory.
pub const TARGET: &str = "target";
/// The directory in which cargo builds type probes.
pub const PROBE: &str = "probe";
/// The prefix of the files that hold the output of a type probe.
pub const TYPES: &str = "types-";
/// The lock file of a directory. Its modification time is the time of the last use.
const LOCK: &str = "suki.lock";

/// Returns the directory of the cache: `$SUKI_CACHE`, else `$XDG_CACHE_HOME/suki`, else `~/.cache/suki`.
pub fn root() -> PathBuf {
    let from = |name: &str, below: &str| {
        std::env::var_os(name).filter(|value| !value.is_empty()).map(|value| PathBuf::from(value).join(below))
    };
    let found =
        from("SUKI_CACHE", "").or_else(|| from("XDG_CACHE_HOME", "suki")).or_else(|| from("HOME", ".cache/suki"));
    let root = found.unwrap_or_else(|| std::env::temp_dir().join("suki"));
    std::path::absolute(&root).unwrap_or(root)
}

/// The folder for one plan of one file, and for the flags that it was looked for with: the same as long as all of them
/// are, so that an edit of the file recompiles only what it changes.
pub fn folder(file: &Path, plan: &str, search: Option<&Search>) -> PathBuf {
    let stem = file.file_stem().map_or_else(|| "program".into(), |stem| stem.to_string_lossy().into_owned());
    let identity = (file.canonicalize().unwrap_or_else(|_| file.to_path_buf()), format!("{search:?}"));
    root().join(format!("{stem}-{plan}-{:08x}", hash(&identity) as u32))
}

/// Hashes a value for a name in the cache.
pub fn hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Creates `folder` and locks it until the result is dropped. Prints a note if it has to wait.
pub fn lock(folder: &Path, ui: &Ui) -> Result<FileLock, Problem> {
    let acquire = || -> io::Result<FileLock> {
        let lock = FileLock::new(open_lock(folder)?).or_else(|_| {
            ui.say(&format!("waiting for the lock on {}, which another build holds", folder.display()));
            FileLock::wait(open_lock(folder)?)
        })?;
        let file = lock.file();
        if file.metadata()?.ino() != folder.join(LOCK).metadata()?.ino() {
            return Err(io::ErrorKind::NotFound.into());
        }
        // Only the order of eviction depends on it.
        let _ = file.set_modified(SystemTime::now());
        Ok(lock)
    };
    // The previous holder may have evicted the folder together with its lock file.
    let locked =
        acquire().or_else(|error| if error.kind() == io::ErrorKind::NotFound { acquire() } else { Err(error) });
    locked.map_err(|error| Problem::cannot_write(folder, &error))
}

/// Returns whether another process holds the lock on `folder`.
pub fn is_locked(folder: &Path) -> bool {
    file_lock::is_locked(&folder.join(LOCK))
}

fn open_lock(folder: &Path) -> io::Result<File> {
    std::fs::create_dir_all(folder)?;
    File::options().append(true).create(true).open(folder.join(LOCK))
}

/// Locks the target directory, and evicts entries if the cache exceeds its size limit.
pub fn lock_target(root: &Path, ui: &Ui) -> Result<FileLock, Problem> {
    let limit = evict::limit()?;
    let lock = lock(&root.join(TARGET), ui)?;
    if evict::is_due(root) {
        evict::shrink(root, limit);
    }
    Ok(lock)
}

/// Writes crates that several workspaces use. The caller holds the lock on the target directory.
pub fn write_shared(crates: &[(PathBuf, Files)], ui: &Ui) -> Result<(), Problem> {
    crates
        .iter()
        .try_for_each(|(folder, files)| lock(folder, ui).and_then(|_lock| workspace::write_cached(folder, files)))
}

/// Gives the crates of `files` a version of their own, after the folder that they go to: cargo tells crates of workspaces
/// that share a `target` apart by name and version alone.
pub fn mark(folder: &Path, files: &mut Files) {
    let name = folder.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    give_version("0.0.0", &format!("{name}-h{:08x}", hash(&folder) as u32), files);
}

/// Gives all crates of `files` a version of their own, after the program: an application that depends on two of them has one
/// `Cargo.lock`, in which no two crates have one name and version. What is generated differs between the plans of a program, too,
/// which may share a `target`.
pub fn tell_apart(program: &str, files: &mut Files) {
    give_version("0.0.0", &format!("of-{program}-h{:08x}", hash(files) as u32), files);
    give_version(env!("CARGO_PKG_VERSION"), &format!("of-{program}"), files);
}

fn give_version(version: &str, tag: &str, files: &mut Files) {
    let fits = |letter: char| if letter.is_ascii_alphanumeric() { letter } else { '-' };
    let tag: String = tag.chars().map(fits).collect();
    let (from, to) = (format!("\nversion = \"{version}\"\n"), format!("\nversion = \"{version}-{tag}\"\n"));
    files
        .iter_mut()
        .filter(|(path, _)| path.ends_with("Cargo.toml"))
        .for_each(|(_, text)| *text = text.replace(&from, &to));
}

/// Moves the embedded crates, such as the runtime, out of `files`, so that they are compiled once for all workspaces. Returns each with
/// its directory, whose name is a hash of its contents.
pub fn share(root: &Path, files: &mut Files) -> Vec<(PathBuf, Files)> {
    // The runtime is first, because the manifests of the others name its directory.
    let names = ["runtime", "simulator", "connectors", "suki-gateway"];
    names.into_iter().filter_map(|name| share_crate(root, name, files)).collect()
}

fn share_crate(root: &Path, name: &str, files: &mut Files) -> Option<(PathBuf, Files)> {
    let prefix = format!("{name}/");
    let (mut shared, rest): (Files, Files) =
        std::mem::take(files).into_iter().partition(|(path, _)| path.starts_with(&prefix));
    *files = rest;
    if shared.is_empty() {
        return None;
    }
    // The crate, and those that are nested in it, are no longer members of a workspace.
    for (_, manifest) in shared.iter_mut().filter(|(path, _)| path.ends_with("Cargo.toml")) {
        *manifest = manifest.replace("[lints]\nworkspace = true\n", "");
    }
    let folder = root.join(format!("{name}-{:08x}", hash(&shared) as u32));
    let there = format!("path = {:?}", folder.display().to_string());
    for (path, text) in files.iter_mut().filter(|(path, _)| path.ends_with("Cargo.toml")) {
        *text = match path.as_str() {
            "Cargo.toml" => text.replace(&format!(", \"{name}\""), ""),
            _ => text.replace(&format!("path = \"../{name}\""), &there),
        };
    }
    Some((folder, shared.into_iter().map(|(path, text)| (path[prefix.len()..].to_string(), text)).collect()))
}
