//! Creates data directories that only their owner can enter.

use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

/// Creates the data directory `data` with mode 700. An existing one, such as a volume, keeps the mode that its operator has chosen.
///
/// # Errors
/// Fails if it or one of its parents cannot be created.
pub fn create(data: &Path) -> io::Result<()> {
    data.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    DirBuilder::new().recursive(true).mode(0o700).create(data)
}

/// Creates a `folder` directly inside a data directory, and that directory if it is missing.
pub(crate) fn create_folder(folder: &Path) -> io::Result<()> {
    folder.parent().map_or(Ok(()), create)?;
    std::fs::create_dir_all(folder)
}
