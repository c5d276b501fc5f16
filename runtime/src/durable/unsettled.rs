//! Instead of snapshots where the program was built without them: it says so, and its log grows.

use super::Head;
use super::folder::{Extent, Folder};
use crate::block_file::BlockFile;
use crate::log::Logger;
use crate::{Net, Node, Plan};
use std::io;
use std::process::Command;

/// There is none.
#[derive(Debug)]
pub(crate) enum Settling {}

impl Settling {
    pub fn new(_: Folder, _: Extent, _: Head, _: Option<fn() -> Command>, _: u64) -> Option<Settling> {
        None
    }

    pub fn is_due(&self, _: u64) -> bool {
        match *self {}
    }

    pub fn is_empty(&self, _: u64) -> bool {
        match *self {}
    }

    pub fn has_snapshot(&self) -> bool {
        match *self {}
    }

    pub fn next_file(&mut self, _: &Plan) -> io::Result<BlockFile> {
        match *self {}
    }

    pub fn next_header(&mut self, _: &Plan) -> io::Result<(std::path::PathBuf, Vec<u8>)> {
        match *self {}
    }

    pub fn start(&mut self, _: &Logger) {
        match *self {}
    }

    pub fn is_pending(&self) -> bool {
        match *self {}
    }

    pub fn save(&mut self, _: &mut dyn Node, _: &Net) {
        match *self {}
    }

    pub fn wait(&mut self, _: &Logger) {
        match *self {}
    }

    pub fn check(&mut self, _: &Logger) {
        match *self {}
    }
}

pub mod snapshot {
    use super::Head;
    use crate::Node;
    use crate::block_file::BlockError;
    use crate::net::Net;
    use std::path::Path;

    /// Refuses it.
    pub fn load(_: &Path, _: &mut dyn Node, _: &mut Net) -> Result<(Head, bool), BlockError> {
        Err(BlockError::Refused("it is a snapshot: build the program with `--features durable`".into()))
    }
}
