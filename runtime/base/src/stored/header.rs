//! The headers of the sections of a snapshot, and the error of saving or loading one.

use crate::block_file::BlockError;
use serde::{Deserialize, Serialize};

/// Why a state cannot be saved or loaded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct KeepError(String);

impl KeepError {
    /// An error with this message.
    pub fn new(message: impl Into<String>) -> Self {
        KeepError(message.into())
    }
}

/// The identity of an operator's state, by which another version of the program finds it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Stream {
    /// The stream that the operator defines, or leads to.
    pub name: &'static str,
    /// Which of the operator's states it is; empty for the only one, or the main one.
    pub part: &'static str,
    /// The operator: `join`.
    pub op: &'static str,
    /// Where it is written: `kvs.ir:16`.
    pub place: &'static str,
    /// The location of the source program.
    pub location: &'static str,
    /// The hash of what the stream is, whatever it is called and wherever it is computed.
    pub meaning: u64,
    /// The definition of its keys: a closure, or the size of a quorum.
    pub key: &'static str,
    /// The type of its entries.
    pub entry: &'static str,
    /// Of a join: the side of which each part of the location has a copy, 0 for the left one. Of another operator: 0 if
    /// each part has a copy of the whole state.
    pub copied: Option<u8>,
}

/// The header of a snapshot section: a [`Stream`] as it was saved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "`Stream` documents each field")]
pub struct SectionHeader {
    pub name: String,
    pub part: String,
    pub op: String,
    pub place: String,
    pub location: String,
    pub meaning: u64,
    pub key: String,
    pub entry: String,
    pub copied: Option<u8>,
}

impl From<&Stream> for SectionHeader {
    fn from(stream: &Stream) -> Self {
        SectionHeader {
            name: stream.name.into(),
            part: stream.part.into(),
            op: stream.op.into(),
            place: stream.place.into(),
            location: stream.location.into(),
            meaning: stream.meaning,
            key: stream.key.into(),
            entry: stream.entry.into(),
            copied: stream.copied,
        }
    }
}

impl SectionHeader {
    /// The `op` of a service in the report of a migration. A service has no section of its own.
    ///
    /// If its states were converted, its `key` is the hash of the old ones, and its `meaning` that of the new ones.
    pub const SERVICE: &str = "service";

    /// The mark of data whose plan may have changed states without listing them, as in 0.1.5 and earlier. The command line drops it like
    /// a stream if the old program has run as written.
    pub const UNLISTED: &str = "(unlisted)";

    /// The mark that the command line passes like [`Self::UNLISTED`] if the stored plan shows that the program has been edited.
    pub const EDITED: &str = "(edited)";

    /// The `op` of a discarded field in the report of a migration.
    pub const FIELD: &str = "field";

    /// That of something that is no stream.
    pub fn plain(name: &str) -> Self {
        SectionHeader { name: name.into(), ..SectionHeader::default() }
    }

    /// Whether it belongs to an operator.
    pub fn is_stream(&self) -> bool {
        !self.op.is_empty()
    }
}

impl From<KeepError> for BlockError {
    fn from(error: KeepError) -> Self {
        BlockError::Refused(error.to_string())
    }
}
