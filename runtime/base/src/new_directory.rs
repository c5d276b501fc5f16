//! Creates private directories for state, whose names survive a power failure.

use crate::disk;
use std::io;
use std::path::Path;

/// Creates a private directory if it is missing, and syncs the path to it.
pub(crate) fn create_synced(data: &Path) -> io::Result<()> {
    data.parent().map_or(Ok(()), disk::create_dir_all)?;
    disk::create_private_dir_all(data)?;
    // An empty directory is new, or its creator may have been killed before this sync.
    if disk::list(data).is_ok_and(|entries| entries.is_empty()) {
        disk::sync_ancestors(data)?;
    }
    Ok(())
}

/// Creates a private `folder` and its parent, as far as they are missing.
pub fn create_folder(folder: &Path) -> io::Result<()> {
    folder.parent().map_or(Ok(()), create_synced)?;
    disk::create_private_dir_all(folder)
}
