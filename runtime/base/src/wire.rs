//! The wire format: a handshake, then frames. No I/O; invalid bytes never cause a panic.

mod bincode;
mod codec;
pub mod envelope;
mod excerpt;
pub mod fields;
pub mod form;
pub mod frame;
pub mod greeting;
pub mod hello;
pub mod inlined;
pub mod message;
pub mod named;
pub(crate) mod notice;
pub mod optional;
mod postcard;
mod round_trip;
mod run;
#[cfg(test)]
mod tests;

pub use bincode::Bincode;
pub use codec::{Codec, WireError};
pub use postcard::Postcard;
pub use round_trip::check_round_trip;
pub use run::Run;

use std::cell::Cell;

/// The codec that this build uses for messages.
#[cfg(not(feature = "postcard"))]
pub type Wire = Bincode;
/// The codec that this build uses for messages.
#[cfg(feature = "postcard")]
pub type Wire = Postcard;

/// Passes the encoding of `value` to `take`, in a buffer that the thread reuses for short values.
#[inline]
pub fn with_encoded<T: serde::Serialize + ?Sized>(value: &T, take: impl FnOnce(&[u8])) -> Result<(), WireError> {
    const SPARE_BYTES_MAX: usize = 16 << 10;
    thread_local!(static SPARE: Cell<Vec<u8>> = const { Cell::new(Vec::new()) });
    // A client may send its last messages while the thread ends.
    let mut bytes = SPARE.try_with(Cell::take).unwrap_or_default();
    bytes.clear();
    Wire::encode(value, &mut bytes)?;
    take(&bytes);
    if bytes.capacity() <= SPARE_BYTES_MAX {
        let _ = SPARE.try_with(|spare| spare.set(bytes));
    }
    Ok(())
}

/// A value in pieces of at most so many bytes, to be sent one by one however large it is: at least one. [`whole`] puts them
/// together.
///
/// ```
/// use suki_runtime_base::wire::{pieces, whole};
/// let all = pieces(&vec![7u64; 10_000], 20_000);
/// assert_eq!((all.len(), whole(all)), (5, Some(vec![7u64; 10_000])));
/// ```
pub fn pieces<T: serde::Serialize>(value: &T, bytes_max: usize) -> Vec<Vec<u8>> {
    let mut bytes = Vec::new();
    // What has no encoding yields a piece that is no value.
    if Wire::encode(value, &mut bytes).is_err() || bytes.is_empty() {
        return vec![Vec::new()];
    }
    bytes.chunks(bytes_max.max(1)).map(<[u8]>::to_vec).collect()
}

/// The value that [`pieces`] has taken apart; none when these are not its pieces in their order.
pub fn whole<T: serde::de::DeserializeOwned>(pieces: impl IntoIterator<Item = Vec<u8>>) -> Option<T> {
    let bytes: Vec<u8> = pieces.into_iter().flatten().collect();
    decode(&bytes).ok()
}

/// Reads one message, all of `payload`.
///
/// # Errors
/// [`WireError::Message`] for bytes that are no `T`, too few or too many.
#[inline]
pub fn decode<T: serde::de::DeserializeOwned>(payload: &[u8]) -> Result<T, WireError> {
    Wire::decode(payload)
}
