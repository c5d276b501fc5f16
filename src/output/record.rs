//! The file that lists what a command has written to a directory.

use crate::problem::Problem;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::path::Path;
use suki_supervisor::reason;

/// The version of the file format.
const FORMAT: u64 = 1;

/// The [`hash`] of each written file, by its path relative to the directory. It is stored as JSON.
#[derive(PartialEq, Serialize, Deserialize)]
pub struct Record {
    format: u64,
    /// The files of the completed writes.
    pub files: BTreeMap<String, String>,
    /// The files of a write that is in progress or was interrupted. Each may have this hash or the one in `files`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub pending: BTreeMap<String, String>,
}

impl Record {
    /// Returns a record in the current format.
    pub fn new(files: BTreeMap<String, String>, pending: BTreeMap<String, String>) -> Self {
        Self { format: FORMAT, files, pending }
    }

    /// Reads the record at `path`, if there is one.
    ///
    /// # Errors
    /// Fails if it is damaged, has another format, or names a path outside its directory.
    pub fn read(path: &Path) -> Result<Option<Self>, Problem> {
        let read = match path.metadata() {
            Err(_) => return Ok(None),
            Ok(metadata) if !metadata.is_file() => Err("it is not a regular file".into()),
            Ok(_) => std::fs::read_to_string(path).map_err(|error| reason(&error)).and_then(|text| Self::parse(&text)),
        };
        read.map(Some).map_err(|why| {
            Problem::could_not_run(format!("cannot read {}, the record of generated files: {why}", path.display()))
                .help("restore it, or delete it; without a record, a copy of each replaced file is saved")
        })
    }

    fn parse(text: &str) -> Result<Self, String> {
        let json: serde_json::Value =
            serde_json::from_str(text.trim_start_matches('\u{feff}')).map_err(|error| error.to_string())?;
        if let Some(format) = json["format"].as_u64().filter(|format| *format != FORMAT) {
            return Err(format!("it has format {format}, and this suki-opt reads format {FORMAT}"));
        }
        let record: Self = serde_json::from_value(json).map_err(|error| error.to_string())?;
        for (name, hash) in record.files.iter().chain(&record.pending) {
            if name.split('/').any(|part| ["", ".", ".."].contains(&part)) {
                return Err(format!("`{name}` is not a plain path inside the directory"));
            }
            if hash.len() != 2 * Sha256::output_size()
                || !hash.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f'))
            {
                return Err(format!("`{name}` has an invalid hash"));
            }
        }
        Ok(record)
    }

    /// Returns the contents of the file.
    pub fn text(&self) -> String {
        format!("{:#}\n", serde_json::json!(self))
    }
}

/// Returns the SHA-256 of a file. CRLF counts as LF in text, because git may convert line endings at checkout.
pub fn hash(bytes: &[u8]) -> String {
    let digest = match std::str::from_utf8(bytes) {
        Ok(text) if text.contains('\r') => Sha256::digest(text.replace("\r\n", "\n")),
        _ => Sha256::digest(bytes),
    };
    digest.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}
