//! The logs of 0.1.0, which keep their format: a record for each element, `u32` length, `u64` checksum of
//! the payload, payload.

use crate::block_file::{BLOCK_HEADER_BYTES, BlockError, is_torn};
use crate::disk::File;
use crate::limits::FRAME_BYTES_MAX;
use std::io::{self, Read, Seek, SeekFrom};
use twox_hash::XxHash3_64;

pub const MAGIC: [u8; 8] = *b"sukilog1";
/// Magic number, and the hash of the plan that made the log.
pub const HEADER_BYTES: usize = 16;
const RECORD_HEADER_BYTES: usize = 12;

/// Whether a file is in the first form.
pub fn is_first_form(mut file: &File) -> io::Result<bool> {
    let mut magic = Vec::new();
    file.seek(SeekFrom::Start(0))?;
    file.take(MAGIC.len() as u64).read_to_end(&mut magic)?;
    Ok(magic == MAGIC)
}

/// The elements of a file in the first form, the end of the last whole one, and the length of the file.
pub fn read_first_form(mut file: &File) -> Result<(Vec<Vec<u8>>, u64, u64), BlockError> {
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(0))?;
    file.read_to_end(&mut bytes)?;
    // A log whose header was interrupted has the rest of it now.
    bytes.resize(bytes.len().max(HEADER_BYTES), 0);
    let (found, end) = records(&bytes[HEADER_BYTES..]).ok_or(BlockError::Damaged)?;
    let end = HEADER_BYTES + end;
    if is_damaged_record(&bytes[end..], end as u64) {
        return Err(BlockError::DamagedEnd(end as u64));
    }
    Ok((found, end as u64, bytes.len() as u64))
}

/// The payloads, and the end of the last whole record. None: a damaged record is followed by whole ones, or the
/// version in the header is damaged.
pub fn records(body: &[u8]) -> Option<(Vec<Vec<u8>>, usize)> {
    let (mut records, mut at) = (Vec::new(), 0);
    while let Some(payload) = record(&body[at..]) {
        records.push(payload.to_vec());
        at += RECORD_HEADER_BYTES + payload.len();
    }
    let is_damaged = (at == 0 && has_blocks(body)) || (at + 1..body.len()).any(|at| record(&body[at..]).is_some());
    (!is_damaged).then_some((records, at))
}

/// Whether `rest`, the bytes from `at` on in which no record is whole, are a complete record that was damaged later.
pub fn is_damaged_record(rest: &[u8], at: u64) -> bool {
    let Some(([a, b, c, d, sum @ ..], payload)) = rest.split_first_chunk::<RECORD_HEADER_BYTES>() else { return false };
    let length = u32::from_le_bytes([*a, *b, *c, *d]) as usize;
    let has_wrong_length = checksum(payload) == u64::from_le_bytes(*sum);
    has_wrong_length || rest.get(..RECORD_HEADER_BYTES + length).is_some_and(|record| !is_torn(record, at))
}

/// Whether lengths of blocks lead exactly to the end, as in a file of the present form.
fn has_blocks(mut body: &[u8]) -> bool {
    while let Some(length) = body.first_chunk().map(|length| u32::from_le_bytes(*length)).filter(|length| *length > 0) {
        match body.get(BLOCK_HEADER_BYTES + length as usize..) {
            Some([]) => return true,
            rest => body = rest.unwrap_or_default(),
        }
    }
    false
}

/// The payload of a whole record at the start of `bytes`.
fn record(bytes: &[u8]) -> Option<&[u8]> {
    let ([a, b, c, d, sum @ ..], rest) = bytes.split_first_chunk::<RECORD_HEADER_BYTES>()?;
    let length = u32::from_le_bytes([*a, *b, *c, *d]) as usize;
    let payload = rest.get(..length).filter(|_| length <= FRAME_BYTES_MAX)?;
    (checksum(payload) == u64::from_le_bytes(*sum)).then_some(payload)
}

/// Appends a record.
pub fn append(out: &mut Vec<u8>, payload: &[u8]) {
    out.extend_from_slice(&(payload.len() as u32).to_le_bytes());
    out.extend_from_slice(&checksum(payload).to_le_bytes());
    out.extend_from_slice(payload);
}

fn checksum(payload: &[u8]) -> u64 {
    XxHash3_64::oneshot(payload)
}
