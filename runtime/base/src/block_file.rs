//! A file that grows by blocks. Each write is one block and is synced before the next, so that an interrupted write
//! leaves at most one incomplete block, at the end.
//!
//! The file starts with a magic number and a random id, whose lowest bits check the others. A block is a `u32` length, a `u32` check of the length, a `u64`
//! checksum of the payload, and the payload. The checks depend on the id and on the block's position, so that payloads
//! cannot contain anything that looks like a block. Integers are little-endian.
//!
//! An interrupted write is short, or has zeros where sectors did not reach the disk. A last block that is wrong in another way
//! may have been acknowledged, so it is refused and not cut off; see [`is_torn`].

use crate::disk::{self, Access, File};
use crate::file_lock::{self, FileLock};
use crate::ids::random_id;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use twox_hash::XxHash3_64;

/// Magic number and id.
pub const FILE_HEADER_BYTES: usize = 16;
/// Length, its check, and the checksum.
pub const BLOCK_HEADER_BYTES: usize = 16;
/// Bits of an id that check the others.
const ID_CHECK_BITS: u32 = 16;
/// Bytes that are searched for a block at a time.
const WINDOW_BYTES: usize = 1 << 20;

/// The smallest unit that a disk writes as a whole.
const SECTOR_BYTES: u64 = 512;
/// The longest that a new file can be before its first sync.
const NEW_FILE_BYTES_MAX: u64 = 4_096;
/// The longest payload in which a flipped bit is searched for. The time grows with the square of the length.
const SEARCHED_BYTES_MAX: usize = 2_048;

/// What is said of a file with a damaged block that others follow.
pub const DAMAGED: &str =
    "a record in the middle of the file is damaged: replace the member, or restore the service from a backup";

/// What to do about an error, where that is known.
pub fn advice(error: &io::Error) -> &'static str {
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            ". Free disk space and restart the process: no acknowledged data is lost"
        }
        _ => "",
    }
}

/// A file that blocks are appended to.
#[derive(Debug)]
pub struct BlockFile {
    file: File,
    id: u64,
    /// Where the next block begins.
    end: u64,
}

/// Why a file cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum BlockError {
    /// The system refuses.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The file has another beginning.
    #[error("it is not a log file")]
    Magic,
    /// A block is damaged that others follow.
    #[error("{DAMAGED}")]
    Damaged,
    /// The last block, which begins at this position, was written completely and is damaged.
    #[error(
        "the last record is damaged, and may hold acknowledged writes: replace the member, restore the service from a backup, \
         or discard the record with `truncate -s {0} FILE`"
    )]
    DamagedEnd(u64),
    /// Another process has opened the file.
    #[error("another process has locked it: this instance is already running, or shares its --data with another")]
    Locked,
    /// The reader cannot use a block.
    #[error("{0}")]
    Refused(String),
}

/// Bytes after the last whole block that were cut off.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The file that they were cut off.
    pub path: PathBuf,
    /// How many.
    pub bytes: u64,
    /// Where they are kept; none if they were only zeros.
    pub kept: Option<PathBuf>,
}

impl BlockFile {
    /// Continues a file after its last whole block, and passes all blocks to `each`. An empty or unfinished file gets a
    /// header. What an interrupted write has left is moved to a file beside it; where `may_have_gaps`, so is everything
    /// after a damaged block.
    ///
    /// # Errors
    /// The file is of another kind, or is damaged, or `each` refuses a block; it is unchanged then.
    pub fn open(
        mut file: File,
        path: &Path,
        magic: [u8; 8],
        may_have_gaps: bool,
        each: &mut dyn FnMut(Vec<u8>) -> Result<(), BlockError>,
    ) -> Result<(BlockFile, Option<Cut>), BlockError> {
        let length = file.length()?;
        let found = read(&file, magic, may_have_gaps, each)?;
        let Some(Found { id, last, end }) = found else {
            let id = checked_id(random_id());
            let header = [magic, id.to_le_bytes()].concat();
            file.set_len(0)?;
            file.seek(SeekFrom::Start(0))?;
            file.write_all(&header)?;
            file.sync_with_metadata()?;
            let zeros =
                (length > FILE_HEADER_BYTES as u64).then(|| Cut { path: path.into(), bytes: length, kept: None });
            return Ok((BlockFile { file, id, end: FILE_HEADER_BYTES as u64 }, zeros));
        };
        rewrite(path, last, end)?;
        let cut = if end < length { Some(cut_off(&mut file, path, end, length)?) } else { None };
        file.seek(SeekFrom::Start(end))?;
        Ok((BlockFile { file, id, end }, cut))
    }

    /// Begins a new file with a block, and syncs both it and its folder. The first [`BLOCK_HEADER_BYTES`] of `first` are
    /// room for its header.
    ///
    /// # Errors
    /// There is such a file, or it cannot be written.
    pub fn begin(path: &Path, magic: [u8; 8], first: &mut [u8]) -> io::Result<BlockFile> {
        let id = checked_id(random_id());
        let mut file = File::new(path, Access::New)?;
        file.write_all(&[magic, id.to_le_bytes()].concat())?;
        let mut begun = BlockFile { file, id, end: FILE_HEADER_BYTES as u64 };
        begun.write(first)?;
        begun.file.sync_with_metadata()?;
        disk::sync_name(path)?;
        Ok(begun)
    }

    /// Its length in bytes.
    pub fn length(&self) -> u64 {
        self.end
    }

    /// Writes a block and syncs it. The first [`BLOCK_HEADER_BYTES`] of `block` are room for its header.
    ///
    /// # Errors
    /// The block may not be on disk. Nothing may be appended after that.
    pub fn append(&mut self, block: &mut [u8]) -> io::Result<()> {
        self.write(block)?;
        self.file.sync_contents()
    }

    /// Writes a block that need not survive a power failure.
    ///
    /// # Errors
    /// The block may be incomplete. Nothing may be appended after that.
    pub fn write(&mut self, block: &mut [u8]) -> io::Result<()> {
        let (header, payload) = block.split_at_mut(BLOCK_HEADER_BYTES);
        let length = u32::try_from(payload.len()).map_err(|_| io::Error::from(ErrorKind::FileTooLarge))?;
        header[..4].copy_from_slice(&length.to_le_bytes());
        header[4..8].copy_from_slice(&check(self.id, self.end, length).to_le_bytes());
        header[8..].copy_from_slice(&sum(self.id, self.end, payload).to_le_bytes());
        self.file.write_all(block)?;
        self.end += block.len() as u64;
        Ok(())
    }
}

/// A file's id, and where its last whole block ends.
pub struct Found {
    /// The ID in the header of the file.
    pub id: u64,
    /// The start of the last whole block; 0 if there is only the header.
    pub last: u64,
    /// The offset after the last whole block.
    pub end: u64,
}

/// Passes all whole blocks to `each`. None: the file has no complete header yet.
///
/// # Errors
/// The file is of another kind, or is damaged, or `each` refuses a block.
pub fn read(
    file: &File,
    magic: [u8; 8],
    may_have_gaps: bool,
    each: &mut dyn FnMut(Vec<u8>) -> Result<(), BlockError>,
) -> Result<Option<Found>, BlockError> {
    // Whatever is appended meanwhile is not read.
    let length = file.length()?;
    let mut input = io::BufReader::new(file);
    input.seek(SeekFrom::Start(0))?;
    let mut header = [0; FILE_HEADER_BYTES];
    let header = &mut header[..length.min(FILE_HEADER_BYTES as u64) as usize];
    input.read_exact(header)?;
    if header.iter().zip(magic).any(|(found, expected)| *found != expected) {
        // After a power failure, a new file can have its length and none of its bytes.
        let is_unwritten = length <= NEW_FILE_BYTES_MAX && is_zero(&read_at(file, 0, length)?);
        return if is_unwritten { Ok(None) } else { Err(BlockError::Magic) };
    }
    let Some(id) = header.last_chunk().filter(|_| header.len() == FILE_HEADER_BYTES) else { return Ok(None) };
    let id = u64::from_le_bytes(*id);
    let is_damaged = id != checked_id(id);
    if is_damaged && length == FILE_HEADER_BYTES as u64 {
        return Ok(None);
    }
    let (mut last, mut end) = (0, FILE_HEADER_BYTES as u64);
    while let Some(payload) = block(&mut input, id, end, length)? {
        last = end;
        end += (BLOCK_HEADER_BYTES + payload.len()) as u64;
        each(payload)?;
    }
    // Under a damaged id no block is whole. Where some are, an earlier version has drawn all bits of it.
    let has_lost_all = is_damaged && end == FILE_HEADER_BYTES as u64;
    if has_lost_all || (!may_have_gaps && has_block_after(&mut input, id, end, length)?) {
        Err(BlockError::Damaged)
    } else if !may_have_gaps && is_damaged_block(&read_at(file, end, length)?, id, end) {
        Err(BlockError::DamagedEnd(end))
    } else {
        Ok(Some(Found { id, last, end }))
    }
}

/// Whether `rest`, the bytes from `at` on in which no block is whole, are a complete block that was damaged later.
fn is_damaged_block(rest: &[u8], id: u64, at: u64) -> bool {
    let Some((header, payload)) = rest.split_at_checked(BLOCK_HEADER_BYTES) else { return false };
    let has_sum = |payload: &[u8]| header[8..] == sum(id, at, payload).to_le_bytes();
    match length(header, id, at) {
        Some(length) if length > payload.len() => false,
        Some(length) if is_torn(&rest[..BLOCK_HEADER_BYTES + length], at) => {
            // The zeros may be data. They are if one flipped bit elsewhere explains the checksum.
            let found = u64::from_le_bytes(std::array::from_fn(|byte| header[8 + byte]));
            let mut payload = payload[..length].to_vec();
            let bits = if length <= SEARCHED_BYTES_MAX { 8 * length } else { 0 };
            (found ^ sum(id, at, &payload)).is_power_of_two()
                || (0..bits).any(|bit| {
                    payload[bit / 8] ^= 1 << (bit % 8);
                    // A sector that held nothing but this bit may simply be missing.
                    let is_found =
                        has_sum(&payload) && !in_zero_sector(&rest[..BLOCK_HEADER_BYTES + length], at, bit / 8);
                    payload[bit / 8] ^= 1 << (bit % 8);
                    is_found
                })
        }
        Some(_) => true,
        None => {
            let first = &rest[..rest.len().min((SECTOR_BYTES - at % SECTOR_BYTES) as usize)];
            !is_torn(rest, at) || (has_sum(payload) && !is_zero(first))
        }
    }
}

/// Whether a record that begins at `at` looks like a write that a power failure interrupted: its part of some sector is all
/// zeros, or it ends in as many zeros as a header has bytes.
pub fn is_torn(record: &[u8], at: u64) -> bool {
    let (first, others) = record.split_at(record.len().min((SECTOR_BYTES - at % SECTOR_BYTES) as usize));
    is_zero(first)
        || others.chunks(SECTOR_BYTES as usize).any(is_zero)
        || record.last_chunk::<BLOCK_HEADER_BYTES>().is_some_and(|end| is_zero(end))
}

/// Whether the sector with the byte at `offset` of the payload has only zeros of the block that begins at `at`.
fn in_zero_sector(block: &[u8], at: u64, offset: usize) -> bool {
    let sector = |index: usize| (at + index as u64) / SECTOR_BYTES;
    (0..block.len()).all(|index| sector(index) != sector(BLOCK_HEADER_BYTES + offset) || block[index] == 0)
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}

fn read_at(file: &File, from: u64, to: u64) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; (to - from) as usize];
    file.read_exact_at(&mut bytes, from)?;
    Ok(bytes)
}

/// Writes a range of the file again, and syncs the file.
///
/// The last block may be in the page cache only: its writer was killed before the sync, or the sync failed, after which Linux
/// does not try to write the pages again.
pub fn rewrite(path: &Path, from: u64, to: u64) -> io::Result<()> {
    let file = File::new(path, Access::Update)?;
    file.write_all_at(&read_at(&file, from, to)?, from)?;
    file.sync_contents()
}

/// Reads the block at `at`, where `input` is. None: there is no whole one.
fn block(input: &mut (impl Read + Seek), id: u64, at: u64, end: u64) -> io::Result<Option<Vec<u8>>> {
    if end - at < BLOCK_HEADER_BYTES as u64 {
        return Ok(None);
    }
    let mut header = [0; BLOCK_HEADER_BYTES];
    input.read_exact(&mut header)?;
    let Some(length) = length(&header, id, at).filter(|length| at + (BLOCK_HEADER_BYTES + length) as u64 <= end) else {
        return Ok(None);
    };
    let mut payload = vec![0; length];
    input.read_exact(&mut payload)?;
    Ok((header[8..] == sum(id, at, &payload).to_le_bytes()).then_some(payload))
}

/// The length in a block's header, if its check is right.
fn length(header: &[u8], id: u64, at: u64) -> Option<usize> {
    let (length, rest) = header.split_first_chunk::<4>()?;
    let length = u32::from_le_bytes(*length);
    (*rest.first_chunk::<4>()? == check(id, at, length).to_le_bytes()).then_some(length as usize)
}

/// Whether a whole block begins anywhere after `at`.
fn has_block_after(input: &mut (impl Read + Seek), id: u64, at: u64, end: u64) -> io::Result<bool> {
    let mut from = at + 1;
    let mut window = Vec::new();
    while from + (BLOCK_HEADER_BYTES as u64) <= end {
        window.clear();
        input.seek(SeekFrom::Start(from))?;
        input.by_ref().take((end - from).min(WINDOW_BYTES as u64)).read_to_end(&mut window)?;
        let headers = window.windows(BLOCK_HEADER_BYTES);
        let checked = headers.len() as u64;
        for (at, header) in (from..).zip(headers) {
            if length(header, id, at).is_some() {
                input.seek(SeekFrom::Start(at))?;
                if block(input, id, at, end)?.is_some() {
                    return Ok(true);
                }
            }
        }
        if checked == 0 {
            break;
        }
        from += checked;
    }
    Ok(false)
}

/// Moves everything from `at` on to a file of its own.
pub fn cut_off(file: &mut File, path: &Path, at: u64, length: u64) -> io::Result<Cut> {
    let mut rest = Vec::new();
    file.seek(SeekFrom::Start(at))?;
    Read::by_ref(file).take(length - at).read_to_end(&mut rest)?;
    let kept = if !is_zero(&rest) {
        let mut name = path.as_os_str().to_os_string();
        name.push(format!(".cut-{at}"));
        let mut kept = File::create(&name)?;
        kept.write_all(&rest)?;
        kept.sync_with_metadata()?;
        disk::sync_name(path)?;
        Some(PathBuf::from(name))
    } else {
        None
    };
    file.set_len(at)?;
    file.sync_with_metadata()?;
    Ok(Cut { path: path.into(), bytes: length - at, kept })
}

/// Locks a file like [`open_locked`], until the result is dropped.
pub fn lock(path: &Path) -> Result<FileLock, BlockError> {
    open_locked(path).map(FileLock)
}

/// Opens a file for one process only, and makes it and its folder where they are missing.
///
/// # Errors
/// [`BlockError::Locked`] while another process has it.
pub fn open_locked(path: &Path) -> Result<File, BlockError> {
    let folder = path.parent().unwrap_or(Path::new("."));
    crate::new_directory::create_folder(folder)?;
    let file = File::new(path, Access::UpdateOrCreate)?;
    match file_lock::try_lock(&file) {
        Err(error) if error.kind() == ErrorKind::WouldBlock => return Err(BlockError::Locked),
        // Some file systems have no locks.
        Err(error) if error.kind() != ErrorKind::Unsupported => return Err(error.into()),
        Ok(()) | Err(_) => {}
    }
    // The file, and the folder itself, may be new: a power failure must not take them.
    disk::sync_directory(folder)?;
    disk::sync_name(folder)?;
    Ok(file)
}

/// The same id with the check of its upper bits in the lower ones.
fn checked_id(id: u64) -> u64 {
    let upper = id >> ID_CHECK_BITS;
    upper << ID_CHECK_BITS | XxHash3_64::oneshot(&upper.to_le_bytes()) >> (u64::BITS - ID_CHECK_BITS)
}

/// The check of a length.
fn check(id: u64, at: u64, length: u32) -> u32 {
    XxHash3_64::oneshot_with_seed(id.wrapping_add(at), &length.to_le_bytes()) as u32
}

fn sum(id: u64, at: u64, payload: &[u8]) -> u64 {
    XxHash3_64::oneshot_with_seed(id.wrapping_add(at), payload)
}

#[cfg(test)]
mod tests;
