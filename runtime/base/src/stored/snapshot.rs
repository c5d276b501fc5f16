//! The file of a snapshot: its fixed sections, and how it is opened.

use super::sections::{self, Saved};
use crate::block_file::BlockError;
use crate::disk::File;
use std::io::{Read, Seek};
use std::path::Path;

// No operator can have the name of one of these sections.

/// The section with the head.
pub const HEAD: &str = "the head";
/// The section with the names of the plan.
pub const NAMES: &str = "the plan";
/// The section with the sessions.
pub const NETWORK: &str = "the network";
/// The section with the other plans whose clients are accepted.
pub const CALLERS: &str = "plans of clients";
/// The section with the schema fingerprints of the channels.
pub const FORMS: &str = "forms of channels";
/// The section with the ports of clients.
pub const PORTS: &str = "ports of clients";
/// The section with the earlier plans of the service.
pub const EARLIER: &str = "earlier plans";
/// The section with the state of rerouting.
pub const DETOUR: &str = "the detour";
/// The section with the known members.
pub const MEMBERS: &str = "members";
/// The section with the size limit of messages.
pub const LIMIT: &str = "limit of messages";
/// The section with the generation of client sessions.
pub const GENERATION: &str = "generation of sessions";

/// Opens a snapshot.
///
/// # Errors
/// Fails if its checksum is wrong, or if the file is no snapshot.
pub fn open(path: &Path) -> Result<Saved, BlockError> {
    let mut file = File::open(path)?;
    sections::check(&mut file)?;
    let mut magic = [0; sections::MAGIC.len()];
    file.read_exact(&mut magic)?;
    file.rewind()?;
    if magic == sections::MAGIC { Saved::of(file) } else { Err(BlockError::Magic) }
}
