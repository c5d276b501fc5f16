//! The files of the write-ahead log, and the name of the executable that can replay one.

use super::head::Head;
use crate::block_file::{BLOCK_HEADER_BYTES, BlockError};
use crate::wire::WireError;
use crate::{JournalError, ServeError};
use std::path::{Path, PathBuf};

/// "suki", and the version of the file format.
pub const MAGIC: [u8; 8] = *b"sukitrn1";

/// The first block of a file of turns, after room for its header.
///
/// # Errors
/// It has no encoding, which does not happen.
pub fn first_block(head: &Head) -> Result<Vec<u8>, ServeError> {
    let mut block = vec![0; BLOCK_HEADER_BYTES];
    head.encode(&mut block).map_err(|error| WireError::Message(error.to_string()))?;
    Ok(block)
}

/// Why a file cannot be used.
pub fn refused(path: &Path, error: BlockError) -> ServeError {
    match error {
        BlockError::Refused(why) => ServeError::State { path: path.into(), why },
        error => JournalError::new(path, error).into(),
    }
}

/// The subfolder of the data folder that holds the copies.
pub const PROGRAMS: &str = "programs";

/// Returns the path of the executable that began the file with this `head`: `KIND-PLAN-EXECUTABLE`, or `KIND-PLAN` for a head in the
/// first format.
pub fn program(data: &Path, head: &Head) -> PathBuf {
    let executable = head.writer().executable.map_or_else(String::new, |hash| format!("-{hash:016x}"));
    data.join(PROGRAMS).join(format!("{}-{:016x}{executable}", head.kind(), head.plan()))
}
