//! The service id, which keeps a restored service apart from the one that its backup was taken from.
//!
//! Both have the same plan and the same sessions, so nothing else would stop their processes from connecting to each other. The id is
//! part of the hash that peers compare in the handshake. The file is in the data directory, or else beside the membership, where all
//! volumes of a deployment share it. Without one the id is 0, which leaves that hash unchanged.

use crate::disk;
use crate::ids::random_id;
use crate::{Membership, ServeError};
use std::io::ErrorKind;
use std::path::Path;

/// The file that contains the id.
pub const FILE: &str = "service-id";
/// The name and version of the format. The id follows in hexadecimal.
const MARKER: &str = "suki-service-1 ";

/// Returns the contents of [`FILE`] for a new service.
pub fn generate() -> String {
    format!("{MARKER}{:016x}\n", random_id())
}

/// Returns the id of the service in `data`.
///
/// # Errors
/// Fails if the file exists, but cannot be read.
pub fn read(data: &Path, membership: &Membership) -> Result<u64, ServeError> {
    let own = data.join(FILE);
    let is_missing = disk::metadata(&own).is_err_and(|error| error.kind() == ErrorKind::NotFound);
    let path = if is_missing { membership.shared_file(FILE) } else { own };
    let id = match disk::read_to_string(&path) {
        Ok(text) => parse(&text).ok_or_else(|| "it is damaged, or a later version of suki-opt wrote it".into()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(0),
        Err(error) => Err(error.to_string()),
    };
    id.map_err(|why| ServeError::State { path, why })
}

fn parse(text: &str) -> Option<u64> {
    u64::from_str_radix(text.strip_prefix(MARKER)?.trim_end(), 16).ok()
}
