//! Instead of snapshots where the program was built without them: it says so, and its log grows.

use super::Head;
use crate::Plan;
use crate::block_file::{BlockError, BlockFile};
use crate::folder::{Extent, Folder};
use crate::log::Logger;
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

    pub fn save(&mut self, _: &Logger, _: impl FnOnce(&Folder, u64, &Head) -> Result<(), BlockError>) {
        match *self {}
    }

    pub fn wait(&mut self, _: &Logger) {
        match *self {}
    }

    pub fn check(&mut self, _: &Logger) {
        match *self {}
    }
}
