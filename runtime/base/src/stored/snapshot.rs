//! The file of a snapshot: its fixed sections, and its two formats.

use super::first_form::{self, FirstReader};
use super::sections::{self, Saved};
use crate::block_file::BlockError;
use crate::disk::File;
use std::io::{Read, Seek};
use std::path::Path;

/// The names of the sections that all snapshots have. No operator can be called so.
pub const HEAD: &str = "the head";
pub const NAMES: &str = "the plan";
pub const NETWORK: &str = "the network";
pub const CALLERS: &str = "plans of clients";
pub const FORMS: &str = "forms of channels";
pub const PORTS: &str = "ports of clients";
pub const EARLIER: &str = "earlier plans";
pub const DETOUR: &str = "the detour";
pub const MEMBERS: &str = "members";
pub const LIMIT: &str = "limit of messages";
pub const GENERATION: &str = "generation of sessions";

/// A snapshot in either form.
pub enum Form {
    First(FirstReader),
    Second(Saved),
}

/// Opens a snapshot whose checksum is right.
pub fn open(path: &Path) -> Result<Form, BlockError> {
    let mut file = File::open(path)?;
    sections::check(&mut file)?;
    let mut magic = [0; sections::MAGIC.len()];
    file.read_exact(&mut magic)?;
    file.rewind()?;
    match magic {
        sections::MAGIC => Saved::of(file).map(Form::Second),
        first_form::MAGIC => FirstReader::of(file).map(Form::First),
        _ => Err(BlockError::Magic),
    }
}

/// Opens a snapshot that another program can read, too.
///
/// # Errors
/// It is damaged, or in the first form.
pub fn open_saved(path: &Path) -> Result<Saved, BlockError> {
    match open(path)? {
        Form::Second(saved) => Ok(saved),
        Form::First(_) => Err(BlockError::Refused(
            "only the program that wrote it can read it. Rebuild that program with this version of suki-opt, then start \
             and stop it to write a new snapshot".into(),
        )),
    }
}
