//! Refuses snapshots in a program that was built without the feature `durable`.

use crate::folder::Folder;

use crate::Node;
use crate::block_file::BlockError;
use crate::net::Net;
use crate::turn_log::Head;
use std::path::Path;

/// Refuses it.
pub fn load(_: &Path, _: &mut dyn Node, _: &mut Net) -> Result<(Head, bool), BlockError> {
    Err(BlockError::Refused("it is a snapshot: build the program with `--features durable`".into()))
}

/// Fails. It is never called, because such a program has no snapshot schedule.
pub fn save(_: &Folder, _: u64, _: &Head, _: &mut dyn Node, _: &Net) -> Result<(), BlockError> {
    Err(BlockError::Refused("build the program with `--features durable`".into()))
}
