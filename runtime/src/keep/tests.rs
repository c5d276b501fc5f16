//! Fixtures for the tests of snapshots.

use super::sections::{Saved, Writer};
use super::{KeepError, Parts, Stream};

/// Describes the stream `name` of the location `server`.
pub const fn described(name: &'static str, op: &'static str, key: &'static str, entry: &'static str) -> Stream {
    Stream { name, part: "", op, place: "a.ir:1", location: "server", meaning: 1, key, entry, copied: None }
}

/// Returns a snapshot in memory.
pub fn written(keep: impl FnOnce(&mut Parts<'_>) -> Result<(), KeepError>) -> Saved {
    let mut writer = Writer::in_memory();
    keep(&mut Parts::save(&mut writer)).expect("it can be saved");
    Saved::of(std::io::Cursor::new(writer.into_bytes())).expect("it has sections")
}
