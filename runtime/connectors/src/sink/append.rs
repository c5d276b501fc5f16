//! Appends rows as a whole, although a kill or a full disk can interrupt a write.
//!
//! A row that was cut off looks like a last row that a user has saved without a line break. During a write, an extended attribute of
//! the file therefore holds the range of the new bytes. Where that attribute is missing, [`repair`](super::repair) refuses the file.

use super::repair::SECTOR_BYTES;
use rustix::fs::{XattrFlags, fgetxattr, fremovexattr, fsetxattr};
use std::io::{self, Write};
use std::ops::Range;
use suki_runtime::disk::File;

/// The name of the attribute, which ends with the version of its format: two offsets of 8 bytes, little-endian.
const PENDING: &str = "user.suki.pending.1";
const SECTOR: u64 = SECTOR_BYTES as u64;

/// Appends all of `bytes` or nothing to a file, which the caller has locked.
pub fn append_whole(mut file: &File, bytes: &[u8]) -> io::Result<()> {
    let before = file.length()?;
    let range = before..before + bytes.len() as u64;
    // A write is not interrupted within a sector.
    let is_marked = range.start / SECTOR != range.end / SECTOR && mark(file, range);
    // Pipes and devices cannot be truncated.
    let written = file.write_all(bytes).inspect_err(|_| drop(file.set_len(before)));
    if let Some(real) = file.real().filter(|_| is_marked) {
        fremovexattr(real, PENDING)?;
    }
    written
}

/// Records the range of a write. Returns false if the file cannot have attributes.
fn mark(file: &File, range: Range<u64>) -> bool {
    let value = [range.start, range.end].map(u64::to_le_bytes);
    file.real().is_some_and(|real| fsetxattr(real, PENDING, value.as_flattened(), XattrFlags::empty()).is_ok())
}

/// Removes the bytes of an interrupted write from a file, which the caller has locked. None of its rows was acknowledged.
pub fn undo_interrupted(file: &File) -> io::Result<()> {
    let mut value = [[0; 8]; 2];
    let Some(real) = file.real().filter(|real| fgetxattr(real, PENDING, value.as_flattened_mut()).is_ok()) else {
        return Ok(());
    };
    let [start, end] = value.map(u64::from_le_bytes);
    let length = file.length()?;
    // Any other length means that the write was completed, or that the file has been edited since.
    if (start..end).contains(&length) && length.is_multiple_of(SECTOR) {
        file.set_len(start)?;
    }
    Ok(fremovexattr(real, PENDING)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_runtime::disk::Access;

    /// Leaves the file as a killed process does, before both the first and a later write of another process.
    #[test]
    fn the_rows_of_an_interrupted_write_are_removed() -> io::Result<()> {
        let temporary = tempfile::tempdir()?;
        let path = temporary.path().join("rows");
        std::fs::write(&path, "0\n")?;
        for row in [1, 2] {
            let mut file = File::new(&path, Access::Append)?;
            let start = file.length()?;
            assert!(mark(&file, start..600), "the temporary directory needs extended attributes");
            file.write_all(&vec![b'7'; (SECTOR - start) as usize])?;
            crate::lines(&path.to_string_lossy()).write(&row);
        }
        assert_eq!(std::fs::read_to_string(&path)?, "0\n1\n2\n");
        Ok(())
    }
}
