//! The interface of serializers.

use serde::Serialize;
use serde::de::DeserializeOwned;

/// Errors in received or sent messages.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// A payload is no message of its channel.
    #[error("invalid message for this channel: {0}")]
    Message(String),
    /// A frame is longer than [`FRAME_BYTES_MAX`](crate::limits::FRAME_BYTES_MAX).
    #[error("a frame of {0} bytes exceeds the size limit")]
    TooLong(usize),
    /// A frame on a channel that does not lead from its sender to this process.
    #[error("channel {0} does not connect this sender to this process")]
    Channel(u16),
    /// A control frame that makes no sense.
    #[error("invalid control frame")]
    Control,
}

/// An encoding of messages. A program uses the same one everywhere: [`Wire`](crate::wire::Wire).
pub trait Codec {
    /// Appends `value` to `out`.
    ///
    /// # Errors
    /// [`WireError::Message`] where the type has no encoding.
    fn encode<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), WireError>;

    /// Reads one value from all of `bytes`. Lengths in `bytes` are checked against what is left of it before
    /// anything is allocated for them, beyond a fixed 1 MiB that serde may reserve.
    ///
    /// # Errors
    /// [`WireError::Message`] for bytes that are no `T`, too few or too many.
    fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError>;
}
