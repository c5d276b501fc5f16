//! Snapshots in memory, for processes without a disk.

use super::KeepError;
use super::sections::Saved;
use std::io::Cursor;

/// The state of a node between two turns, in the form that a snapshot has.
#[derive(Clone, Debug)]
pub struct Image(Vec<u8>);

impl Image {
    pub(crate) fn from_bytes(bytes: Vec<u8>) -> Self {
        Image(bytes)
    }

    pub(crate) fn into_bytes(self) -> Vec<u8> {
        self.0
    }

    pub(crate) fn saved(&self) -> Result<Saved, KeepError> {
        Saved::of(Cursor::new(self.0.clone())).map_err(|_| KeepError::new("it is not a snapshot"))
    }
}
