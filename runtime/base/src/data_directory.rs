//! Creates data directories that only their owner can enter.

use crate::disk;
use std::io;
use std::path::Path;

/// Creates the data directory `data` with mode 700. An existing one, such as a volume, keeps the mode that its operator has chosen.
///
/// # Errors
/// Fails if it or one of its parents cannot be created or synced.
pub fn create(data: &Path) -> io::Result<()> {
    data.parent().map_or(Ok(()), disk::create_dir_all)?;
    disk::create_private_dir_all(data)?;
    // An empty directory is new, or its creator may have been killed before this sync.
    if disk::list(data).is_ok_and(|entries| entries.is_empty()) {
        disk::sync_ancestors(data)?;
    }
    Ok(())
}

/// Creates a `folder` directly inside a data directory, and that directory if it is missing.
#[doc(hidden)]
pub fn create_folder(folder: &Path) -> io::Result<()> {
    folder.parent().map_or(Ok(()), create)?;
    disk::create_dir_all(folder)
}
