//! The manifest of a backup: its processes, and the length and checksum of each file.

use super::{Absent, Failure};
use crate::directory::entries;
use crate::migration::commit::PROGRAMS;
use crate::{IoContext, Result, reason};
use serde::{Deserialize, Serialize};
use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path};
use std::time::{SystemTime, UNIX_EPOCH};
use suki_runtime_base::control::offline;
use suki_runtime_base::disk::{self, Access, File};

/// The name of the manifest.
pub const FILE: &str = "suki-backup.json";
/// The version of the manifest and of the layout that it describes.
const FORMAT: u64 = 1;

/// The contents of a backup.
#[derive(Debug, Serialize, Deserialize)]
pub struct BackupManifest {
    format: u64,
    /// The start of the backup in milliseconds since 1970. The backup has everything that was acknowledged before.
    pub taken_at_ms: u64,
    /// The processes whose state it has.
    pub processes: Vec<String>,
    /// The parts of the service that it does not have.
    #[serde(flatten)]
    pub absent: Absent,
    /// All its files.
    pub files: Vec<StoredFile>,
}

/// A file in a backup.
#[derive(Debug, Serialize, Deserialize)]
pub struct StoredFile {
    /// Its path below `files/`.
    pub name: String,
    /// Its length.
    pub bytes: u64,
    checksum: String,
}

impl StoredFile {
    fn read(files: &Path, name: &str) -> io::Result<StoredFile> {
        let (bytes, checksum) = offline::checksum(&files.join(name))?;
        Ok(StoredFile { name: name.into(), bytes, checksum: format!("{checksum:016x}") })
    }

    /// Returns its permissions, which give access only to the owner. They are not stored, since archives may lose them.
    pub(super) fn permissions(&self) -> Permissions {
        let path = Path::new(&self.name);
        Permissions::from_mode(if path.starts_with(PROGRAMS) && path.extension().is_none() { 0o700 } else { 0o600 })
    }
}

impl BackupManifest {
    /// Describes everything in the directory `files`, makes it private, and syncs it.
    pub(super) fn describe(files: &Path, taken_at: SystemTime, processes: Vec<String>, absent: Absent) -> Result<Self> {
        let taken_at_ms = taken_at.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64);
        let mut manifest = BackupManifest { format: FORMAT, taken_at_ms, processes, absent, files: Vec::new() };
        manifest.add(files, files)?;
        manifest.files.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(manifest)
    }

    fn add(&mut self, files: &Path, path: &Path) -> Result<()> {
        let permissions = if disk::is_dir(path) {
            entries(path)?.iter().try_for_each(|entry| self.add(files, entry))?;
            Permissions::from_mode(0o700)
        } else {
            let name = path.strip_prefix(files).unwrap_or(path).to_string_lossy();
            let file = StoredFile::read(files, &name).context("read", path)?;
            let permissions = file.permissions();
            self.files.push(file);
            permissions
        };
        // File systems without Unix permissions refuse this. Their mount options decide who has access.
        let _ = disk::set_permissions(path, permissions);
        // A sync of the whole file system would also delay the logs of a service on the same disk.
        File::open(path).and_then(|file| file.sync_with_metadata()).context("sync", path)
    }

    /// Writes the manifest atomically and durably, which completes the backup.
    pub(super) fn write(&self, path: &Path) -> Result<()> {
        let temporary = path.with_extension("part");
        let write = || File::with_contents(&temporary, Access::NewPrivate, &serde_json::to_vec_pretty(self)?);
        disk::replace_with(path, &temporary, write).context("write", path)?;
        // The directory of the backup may be new as well.
        disk::sync_ancestors(path.parent().unwrap_or(path)).context("write", path)
    }

    /// Reads the manifest of the backup in `dir`.
    pub(super) fn read(dir: &Path) -> Result<Self> {
        let damaged = |why: String| Failure::Damaged { backup: dir.into(), problems: vec![format!("{FILE}: {why}")] };
        let bytes = disk::read(&dir.join(FILE)).context("read", dir.join(FILE))?;
        let json: serde_json::Value = serde_json::from_slice(&bytes).map_err(|error| damaged(error.to_string()))?;
        if let Some(format) = json["format"].as_u64().filter(|format| *format > FORMAT) {
            return Err(Failure::LaterFormat { backup: dir.into(), format }.into());
        }
        let manifest: Self = serde_json::from_value(json).map_err(|error| damaged(error.to_string()))?;
        let leaves = |name: &&String| !Path::new(name).components().all(|part| matches!(part, Component::Normal(_)));
        let outside = manifest.files.iter().map(|file| &file.name).chain(&manifest.processes).find(leaves).cloned();
        outside.map_or(Ok(manifest), |name| Err(damaged(format!("`{name}` is outside the backup")).into()))
    }

    /// Returns a description of each listed file that is missing from the directory `files`, or differs.
    pub(super) fn mismatches(&self, files: &Path) -> Vec<String> {
        let check = |expected: &StoredFile| {
            let why = match StoredFile::read(files, &expected.name) {
                Err(error) => reason(&error),
                Ok(found) if found.bytes != expected.bytes => {
                    format!("it has {} bytes instead of {}", found.bytes, expected.bytes)
                }
                Ok(found) if found.checksum != expected.checksum => "its checksum is wrong".into(),
                Ok(_) => return None,
            };
            Some(format!("{}/{}: {why}", super::FILES, expected.name))
        };
        self.files.iter().filter_map(check).collect()
    }
}
