//! The interface between the protocol and the connector of a split file, and the encoding of blocks.
//!
//! The operators of both back ends only call the connector's `read`. A request on the thread changes what that call does.

use crate::wire::{Codec, Wire};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::cell::Cell;

/// Returns the least size of the block at an offset.
pub type BlockSize = fn(u64) -> usize;

enum Slot {
    Cut(BlockSize),
    Block(Vec<u8>),
}

thread_local! {
    static SLOT: Cell<Option<Slot>> = const { Cell::new(None) };
}

/// Makes the connector that `read` calls cut its next block, and returns that. It is empty at the end of the file.
///
/// # Panics
/// Panics if `read` calls no connector that can be split.
pub fn cut(size: BlockSize, read: impl FnOnce()) -> Vec<u8> {
    SLOT.set(Some(Slot::Cut(size)));
    read();
    let Some(Slot::Block(block)) = SLOT.take() else { panic!("the connector cannot be split") };
    block
}

/// Makes the connector that `read` calls return the elements of `block`.
pub fn parse<T>(block: Vec<u8>, read: impl FnOnce() -> T) -> T {
    SLOT.set(Some(Slot::Block(block)));
    read()
}

/// Handles the request of [`cut`] or [`parse`] in a connector, and returns the result of its `read`. Returns `None` without a request.
pub fn serve<T>(cut: impl FnOnce(BlockSize) -> Vec<u8>, parse: impl FnOnce(Vec<u8>) -> Vec<T>) -> Option<Vec<T>> {
    match SLOT.take()? {
        Slot::Cut(size) => {
            SLOT.set(Some(Slot::Block(cut(size))));
            Some(Vec::new())
        }
        // A malformed row must stop the process, and not put the frame with its block into the quarantine.
        Slot::Block(block) => Some(crate::poison::external(|| parse(block))),
    }
}

/// Appends `trailer` to a text, which is thus neither moved nor encoded byte by byte.
///
/// # Panics
/// Panics if the trailer cannot be encoded.
pub fn append_trailer(text: &mut Vec<u8>, trailer: &impl Serialize) {
    let length = text.len() as u64;
    Wire::encode(trailer, text).expect("a trailer is plain data");
    text.extend(length.to_le_bytes());
}

/// Returns the text and the trailer that [`append_trailer`] has joined, or `None` for other bytes.
pub fn split_trailer<T: DeserializeOwned>(block: &[u8]) -> Option<(&[u8], T)> {
    let (rest, length) = block.split_last_chunk()?;
    let (text, trailer) = rest.split_at_checked(usize::try_from(u64::from_le_bytes(*length)).ok()?)?;
    Some((text, Wire::decode(trailer).ok()?))
}
