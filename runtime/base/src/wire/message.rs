//! Requests and replies: the messages between a client and a process.
//!
//! A message that fits into a frame is one frame of its channel. A longer one is a run of [`PIECE`] frames, followed by an
//! [`END`] frame that names the channel. A client that does not know these kinds skips them, and so never takes a piece for a reply.
//! The receiver counts a message only when all of it has arrived, so a session always resumes between two messages.

use super::excerpt::excerpt;
use super::fields::Fields;
use super::frame::{self, END, Frame, HEADER_BYTES, PIECE, TOO_LONG};
use super::{Codec, Wire, WireError};
use crate::limits::{FRAME_BYTES_MAX, MESSAGE_BYTES_MAX};
use serde::Serialize;
use std::borrow::Cow;

/// A whole message, or a control frame.
#[derive(Debug, PartialEq, Eq)]
pub struct Message<'a> {
    /// The number of its channel.
    pub channel: u16,
    /// Its bytes, without the headers of its frames.
    pub payload: Cow<'a, [u8]>,
    /// The length of all its frames.
    pub bytes: usize,
}

/// Returns the message at the start of `bytes`, or `None` if it is incomplete.
///
/// # Errors
/// Fails if a frame or the message is too long, or if pieces do not end with an [`END`] frame.
#[inline]
pub fn first(bytes: &[u8]) -> Result<Option<Message<'_>>, WireError> {
    match frame::first(bytes)? {
        Some(Frame { channel: PIECE, .. }) => join(bytes),
        frame => Ok(frame.map(|it| Message { channel: it.channel, payload: it.payload.into(), bytes: it.bytes() })),
    }
}

#[cold]
fn join(bytes: &[u8]) -> Result<Option<Message<'_>>, WireError> {
    let mut pieces = Vec::new();
    let Some((last, length)) = walk(bytes, |piece| pieces.push(piece))? else { return Ok(None) };
    let channel = Fields(last.payload).u16().filter(|channel| last.channel == END && *channel < frame::CONTROL);
    Ok(Some(Message { channel: channel.ok_or(WireError::Control)?, payload: pieces.concat().into(), bytes: length }))
}

/// Returns the last frame and the length of the message at the start of `bytes`, without copying it.
///
/// # Errors
/// Fails if a frame or the message is too long.
pub fn peek(bytes: &[u8]) -> Result<Option<(Frame<'_>, usize)>, WireError> {
    walk(bytes, |_| {})
}

fn walk<'a>(bytes: &'a [u8], mut piece: impl FnMut(&'a [u8])) -> Result<Option<(Frame<'a>, usize)>, WireError> {
    let mut at = 0;
    for _ in 0..=MESSAGE_BYTES_MAX / FRAME_BYTES_MAX {
        let Some(frame) = frame::first(&bytes[at..])? else { return Ok(None) };
        at += frame.bytes();
        if frame.channel != PIECE {
            return Ok(Some((frame, at)));
        }
        piece(frame.payload);
    }
    Err(WireError::TooLong(at))
}

/// Checks whether `bytes` begin with a message that is longer than a frame.
#[inline]
pub fn begins_with_piece(bytes: &[u8]) -> bool {
    bytes.get(HEADER_BYTES - 2..HEADER_BYTES) == Some(&PIECE.to_le_bytes())
}

/// Appends `value` as a message, and returns the length of its frames. After an error `out` is unchanged.
///
/// # Errors
/// Returns [`WireError::TooLong`] if the encoding has more than `limit` bytes, or the codec's error.
#[inline]
pub fn append<T: Serialize + ?Sized>(
    out: &mut Vec<u8>,
    channel: u16,
    value: &T,
    limit: usize,
) -> Result<usize, WireError> {
    append_encoded(out, channel, |out| Wire::encode(value, out), limit)
}

/// Appends the message that `write` encodes, like [`append`].
///
/// # Errors
/// Returns [`WireError::TooLong`] if the encoding has more than `limit` bytes, or the error of `write`.
#[inline]
pub fn append_encoded(
    out: &mut Vec<u8>,
    channel: u16,
    write: impl FnOnce(&mut Vec<u8>) -> Result<(), WireError>,
    limit: usize,
) -> Result<usize, WireError> {
    let start = out.len();
    let length = frame::encode(out, write, limit)?;
    if length <= FRAME_BYTES_MAX {
        return Ok(frame::finish(out, start, channel, length));
    }
    let long = out.split_off(start);
    Ok(append_payload(out, channel, &long[HEADER_BYTES..]))
}

/// Appends an encoded message, and returns the length of its frames.
#[inline]
pub fn append_payload(out: &mut Vec<u8>, channel: u16, payload: &[u8]) -> usize {
    let start = out.len();
    if payload.len() <= FRAME_BYTES_MAX {
        frame::append_bytes(out, channel, payload);
    } else {
        payload.chunks(FRAME_BYTES_MAX).for_each(|piece| frame::append_bytes(out, PIECE, piece));
        frame::append_bytes(out, END, &channel.to_le_bytes());
    }
    out.len() - start
}

/// The notice that replaces a reply above the size limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooLong<'a> {
    /// The channel of the reply.
    pub channel: u16,
    /// The length of its encoding.
    pub bytes: usize,
    /// The size limit, in bytes.
    pub limit: usize,
    /// The reply without its long strings and collections. The client finds the request by it.
    pub excerpt: &'a [u8],
}

impl<'a> TooLong<'a> {
    /// Appends the notice for `value`, and returns the length of its frame.
    #[cold]
    pub fn append<T: Serialize>(out: &mut Vec<u8>, channel: u16, value: &T, bytes: usize, limit: usize) -> usize {
        let [bytes, limit] = [bytes, limit].map(|number| (number as u64).to_le_bytes());
        frame::append_joined(out, TOO_LONG, &[&channel.to_le_bytes(), &bytes, &limit, &excerpt(value)])
    }

    /// Reads the payload of a [`TOO_LONG`] frame.
    ///
    /// # Errors
    /// Fails if fields are missing.
    pub fn decode(payload: &'a [u8]) -> Result<Self, WireError> {
        let mut rest = Fields(payload);
        let mut read = || {
            let (channel, bytes, limit) = (rest.u16()?, rest.u64()? as usize, rest.u64()? as usize);
            Some(TooLong { channel, bytes, limit, excerpt: rest.0 })
        };
        read().ok_or(WireError::Control)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_read_only_when_whole() {
        for length in [0, 1, FRAME_BYTES_MAX, FRAME_BYTES_MAX + 1, 3 * FRAME_BYTES_MAX] {
            let payload: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
            let mut out = Vec::new();
            let bytes = append_payload(&mut out, 7, &payload);
            assert_eq!(begins_with_piece(&out), length > FRAME_BYTES_MAX);
            assert!(first(&out) == Ok(Some(Message { channel: 7, payload: payload.into(), bytes })), "{length}");
            assert!([0, bytes / 2, bytes - 1].iter().all(|end| first(&out[..*end]) == Ok(None)), "{length}");
        }
    }

    #[test]
    fn malformed_pieces_are_refused() {
        let after_pieces = |count: usize, channel: u16, payload: &[u8]| {
            let mut out = Vec::new();
            (0..count).for_each(|_| frame::append_bytes(&mut out, PIECE, b"x"));
            frame::append_bytes(&mut out, channel, payload);
            first(&out).map(|_| ())
        };
        assert_eq!(after_pieces(MESSAGE_BYTES_MAX / FRAME_BYTES_MAX, END, &[7, 0]), Ok(()));
        assert!(after_pieces(MESSAGE_BYTES_MAX / FRAME_BYTES_MAX + 1, END, &[7, 0]).is_err());
        assert!(after_pieces(1, 7, &[7, 0]).is_err() && after_pieces(1, END, &[7]).is_err());
        assert!(after_pieces(1, END, &frame::ACKNOWLEDGE.to_le_bytes()).is_err());
    }
}
