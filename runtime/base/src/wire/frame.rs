//! One frame: `u32` length of the payload, `u16` channel, payload. Integers are little-endian.

use super::{Codec, Wire, WireError};
use crate::limits::{ELEMENT_BYTES_MAX, FRAME_BYTES_MAX};
use serde::{Deserialize, Serialize};

/// Length and channel.
pub const HEADER_BYTES: usize = 6;
/// Channels from here on are control channels of the session.
pub const CONTROL: u16 = 0xfff0;
/// Acknowledges received bytes; the payload is their number as `u64`.
pub const ACKNOWLEDGE: u16 = CONTROL;
/// Shows that the sender is alive; the payload is 1 as `u8` if it misses another process of its fault domain.
/// Between the nodes of a service, a time may follow as `u64`.
pub const PING: u16 = CONTROL + 1;
/// A piece of the next element; the last piece is a frame of the element's channel.
pub const PIECE: u16 = CONTROL + 2;
/// Reports back-pressure; the payload is the distance to the nearest slow process as `u8`, 0 for none.
pub const PRESSURE: u16 = CONTROL + 3;
/// Ends the pieces of a request or reply; the payload is its channel as `u16`.
pub const END: u16 = CONTROL + 4;
/// Replaces a reply that is longer than the size limit.
pub const TOO_LONG: u16 = CONTROL + 5;
/// Ends the session of the client that sends it.
pub const CLOSE: u16 = CONTROL + 6;
/// Reports to a client that a request has failed without effect; the payload is the request's number, encoded as a `u64` element.
/// It is part of the stream, like a reply. A client that does not know it counts it and ignores it.
pub const FAILED: u16 = CONTROL + 8;
/// Asks a client for [releases](crate::release) on the input of a request. It is encoded and counted like [`FAILED`].
pub const RETAINED: u16 = CONTROL + 9;
/// Reports to a client that the answers to the attempts at a request may differ. It is encoded and counted like [`FAILED`].
pub const NOT_RETAINED: u16 = CONTROL + 10;
/// A client's request for an [`ACKNOWLEDGE`] of its stream so far, which it also gets without a session. It has no payload, and is
/// part of the stream, so a session resends it.
pub const CONFIRM: u16 = CONTROL + 11;

/// Whether frames of a channel stand between those of the stream, and are not counted.
#[inline]
pub fn is_control(channel: u16) -> bool {
    matches!(channel, ACKNOWLEDGE | PING | PRESSURE | CLOSE)
}

/// A frame in a buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frame<'a> {
    /// The channel.
    pub channel: u16,
    /// One encoded element.
    pub payload: &'a [u8],
}

impl Frame<'_> {
    /// Its length on the wire.
    #[inline]
    pub fn bytes(&self) -> usize {
        HEADER_BYTES + self.payload.len()
    }
}

/// The frame at the start of `bytes`; none if it is incomplete.
///
/// # Errors
/// [`WireError::TooLong`] as soon as the length is known and exceeds the limit.
#[inline]
pub fn first(bytes: &[u8]) -> Result<Option<Frame<'_>>, WireError> {
    let Some((header, rest)) = bytes.split_first_chunk::<HEADER_BYTES>() else { return Ok(None) };
    let [a, b, c, d, e, f] = *header;
    let length = u32::from_le_bytes([a, b, c, d]) as usize;
    if length > FRAME_BYTES_MAX {
        return Err(WireError::TooLong(length));
    }
    Ok(rest.get(..length).map(|payload| Frame { channel: u16::from_le_bytes([e, f]), payload }))
}

/// The length of the frame at the start of `bytes`; none if it is not known yet. At most `HEADER_BYTES +
/// FRAME_BYTES_MAX`, since [`first`] refuses longer frames.
#[inline]
pub fn length(bytes: &[u8]) -> Option<usize> {
    let length = bytes.first_chunk::<4>()?;
    Some(HEADER_BYTES + (u32::from_le_bytes(*length) as usize).min(FRAME_BYTES_MAX))
}

/// Appends `value` as a frame and returns its length. After an error `out` is unchanged.
///
/// # Errors
/// [`WireError::TooLong`], or the codec's error.
#[inline]
pub fn append<T: Serialize + ?Sized>(out: &mut Vec<u8>, channel: u16, value: &T) -> Result<usize, WireError> {
    let start = out.len();
    let length = encode(out, |out| Wire::encode(value, out), FRAME_BYTES_MAX)?;
    Ok(finish(out, start, channel, length))
}

/// The same for an element that `write` encodes.
///
/// # Errors
/// [`WireError::TooLong`], or that of `write`.
#[inline]
pub fn append_encoded(
    out: &mut Vec<u8>,
    channel: u16,
    write: impl FnOnce(&mut Vec<u8>) -> Result<(), WireError>,
) -> Result<usize, WireError> {
    let start = out.len();
    let length = encode(out, write, ELEMENT_BYTES_MAX)?;
    if length > FRAME_BYTES_MAX { Ok(divide(out, start, channel)) } else { Ok(finish(out, start, channel, length)) }
}

/// Appends the element that is all `pieces` together, whose length was checked before; returns the length of its frames.
#[inline]
pub(crate) fn append_joined(out: &mut Vec<u8>, channel: u16, pieces: &[&[u8]]) -> usize {
    let start = out.len();
    out.extend_from_slice(&[0; HEADER_BYTES]);
    pieces.iter().for_each(|piece| out.extend_from_slice(piece));
    let length = out.len() - start - HEADER_BYTES;
    if length > FRAME_BYTES_MAX { divide(out, start, channel) } else { finish(out, start, channel, length) }
}

/// Appends room for a header, and the encoded value; returns the length of the latter.
#[inline]
pub(super) fn encode(
    out: &mut Vec<u8>,
    write: impl FnOnce(&mut Vec<u8>) -> Result<(), WireError>,
    bytes_max: usize,
) -> Result<usize, WireError> {
    let start = out.len();
    out.extend_from_slice(&[0; HEADER_BYTES]);
    let error = match write(out).map(|()| out.len() - start - HEADER_BYTES) {
        Ok(length) if length <= bytes_max => return Ok(length),
        Ok(length) => WireError::TooLong(length),
        Err(error) => error,
    };
    out.truncate(start);
    Err(error)
}

/// Writes the header of the frame at `start`; returns the frame's length.
#[inline]
pub(super) fn finish(out: &mut [u8], start: usize, channel: u16, length: usize) -> usize {
    let header = &mut out[start..][..HEADER_BYTES];
    header[..4].copy_from_slice(&(length as u32).to_le_bytes());
    header[4..].copy_from_slice(&channel.to_le_bytes());
    HEADER_BYTES + length
}

/// Makes several frames of the long one at `start`; returns their length.
#[cold]
fn divide(out: &mut Vec<u8>, start: usize, channel: u16) -> usize {
    let long = out.split_off(start);
    let mut pieces = long[HEADER_BYTES..].chunks(FRAME_BYTES_MAX).peekable();
    while let Some(piece) = pieces.next() {
        append_bytes(out, if pieces.peek().is_some() { PIECE } else { channel }, piece);
    }
    out.len() - start
}

/// The start of an element whose last piece is still to come.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Pieces(Vec<u8>);

impl Pieces {
    /// Adds a piece.
    ///
    /// # Errors
    /// [`WireError::TooLong`]: no element has so many.
    pub fn add(&mut self, piece: &[u8]) -> Result<(), WireError> {
        let length = self.0.len() + piece.len();
        if length > ELEMENT_BYTES_MAX {
            return Err(WireError::TooLong(length));
        }
        self.0.extend_from_slice(piece);
        Ok(())
    }

    /// The element whose last piece is `payload`; none if that is all of it.
    #[inline]
    pub fn complete(&mut self, payload: &[u8]) -> Option<Vec<u8>> {
        if self.0.is_empty() {
            return None;
        }
        let mut whole = std::mem::take(&mut self.0);
        whole.extend_from_slice(payload);
        Some(whole)
    }
}

/// Calls `each` with all elements in `bytes`, which are frames that this process has written.
pub fn elements(bytes: &[u8], mut each: impl FnMut(Frame<'_>)) {
    let (mut at, mut pieces) = (0, Pieces::default());
    while let Ok(Some(frame)) = first(&bytes[at..]) {
        at += frame.bytes();
        if frame.channel == PIECE {
            // The sender has divided only what may be sent.
            let _ = pieces.add(frame.payload);
            continue;
        }
        let last = match *frame.payload {
            [low, high] if frame.channel == END => Frame { channel: u16::from_le_bytes([low, high]), payload: &[] },
            _ => frame,
        };
        match pieces.complete(last.payload) {
            Some(whole) => each(Frame { channel: last.channel, payload: &whole }),
            None => each(frame),
        }
    }
}

/// Appends a frame with these bytes.
#[inline]
pub fn append_bytes(out: &mut Vec<u8>, channel: u16, payload: &[u8]) {
    debug_assert!(payload.len() <= FRAME_BYTES_MAX);
    out.extend_from_slice(&(payload.len() as u32).to_le_bytes());
    out.extend_from_slice(&channel.to_le_bytes());
    out.extend_from_slice(payload);
}
