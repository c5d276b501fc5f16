//! Clusters whose members come and go (`#[rejoin]`).
//!
//! Such a cluster has a fixed number of *slots*. A slot is vacant, or holds a member with an [`Incarnation`]. The operator states in
//! the [`Wanted`] file which slots should be occupied, and each process with a disk records its member in an [`Identity`] file.
//!
//! A session with a member can end, which discards the messages in flight. Observers learn of it through a [`Change`]: after any loss
//! comes `Lost` or `Joined`, and elements sent after the last `Joined` arrive.

mod change;
mod greeting;
mod identity;
mod layout;
mod status;
mod wanted;

pub use crate::ids::Incarnation;
pub use change::Change;
pub use identity::Identity;
pub use layout::{Cluster, Layout, Storage};
pub use status::{MembersStatus, Obstacle, SlotStatus};
pub use wanted::Wanted;

use crate::disk::{self, File};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::cell::Cell;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

/// The version of the formats of [`Identity`], [`Wanted`] and [`MembersStatus`].
pub const FORMAT: u32 = 1;

process_local! {
    static OWN: Cell<Incarnation> = const { Cell::new(Incarnation::FOUNDER) };
}

impl Incarnation {
    /// The incarnation of the members that were created with the service, and of locations without `#[rejoin]`.
    pub const FOUNDER: Incarnation = Incarnation { generation: 0, id: 0 };

    /// Returns the incarnation under which a process with this storage creates its initial state.
    ///
    /// A lazy process creates it again at each start until it has a snapshot, so the generation must not matter.
    pub fn at_start(self, storage: Storage) -> Incarnation {
        if storage == Storage::Lazy { Incarnation { generation: 0, ..self } } else { self }
    }
}

/// Returns the incarnation of the member whose closure is running.
#[inline]
pub fn self_incarnation() -> Incarnation {
    OWN.get()
}

/// Sets the result of [`self_incarnation`] on this thread. The runtime calls it, and so do interpreters.
#[inline]
pub fn set_self_incarnation(incarnation: Incarnation) {
    OWN.set(incarnation);
}

/// A value with the version of its format.
#[derive(Serialize)]
struct Versioned<'a, T> {
    format: u32,
    #[serde(flatten)]
    value: &'a T,
}

/// Returns the contents of a JSON file with a version marker.
fn file_text<T: Serialize>(value: &T) -> String {
    serde_json::to_string(&Versioned { format: FORMAT, value }).expect("it has only string keys") + "\n"
}

/// Reads a JSON file with a version marker. Returns `None` if it does not exist. Errors name the file.
fn read_file<T: DeserializeOwned>(path: &Path) -> io::Result<Option<T>> {
    let read = || {
        let mut text = String::new();
        match File::open(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            file => file?.take(crate::limits::MEMBERSHIP_BYTES_MAX).read_to_string(&mut text)?,
        };
        let value: serde_json::Value = serde_json::from_str(&text)?;
        if value.get("format").and_then(serde_json::Value::as_u64) != Some(FORMAT.into()) {
            let why = format!("expected `\"format\": {FORMAT}`; a later version of suki-opt may have written the file");
            return Err(io::Error::new(ErrorKind::InvalidData, why));
        }
        Ok(Some(serde_json::from_value(value)?))
    };
    read().map_err(|error| named(path, &error))
}

/// Replaces a JSON file atomically, and syncs it. Errors name the file.
fn write_file<T: Serialize>(path: &Path, value: &T) -> io::Result<()> {
    disk::replace(path, &path.with_extension("new"), file_text(value).as_bytes()).map_err(|error| named(path, &error))
}

fn named(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}
