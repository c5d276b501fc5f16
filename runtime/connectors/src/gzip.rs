//! Decompresses gzip files, which may have several members and zeros at the end.

use flate2::bufread::GzDecoder;
use std::io::{self, BufRead, ErrorKind, Read};

pub const MAGIC: [u8; 2] = [0x1f, 0x8b];

/// A reader of all members. It has no decoder after the last.
pub struct Members<R>(Option<GzDecoder<R>>);

impl<R: BufRead> Members<R> {
    pub fn new(file: R) -> Self {
        Members(Some(GzDecoder::new(file)))
    }
}

impl<R: BufRead> Read for Members<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let count = member.read(out).map_err(explained)?;
            if count > 0 || out.is_empty() {
                return Ok(count);
            }
            let rest = member.get_mut();
            if rest.fill_buf()?.first() == Some(&MAGIC[0]) {
                self.0 = self.0.take().map(|member| GzDecoder::new(member.into_inner()));
            } else if rest.bytes().find(|byte| !matches!(byte, Ok(0))).transpose()?.is_some() {
                return Err(io::Error::other("other data follows the end of the gzip data. Compress the file again"));
            } else {
                self.0 = None;
            }
        }
        Ok(0)
    }
}

fn explained(error: io::Error) -> io::Error {
    match error.kind() {
        ErrorKind::UnexpectedEof => io::Error::other("the gzip file is truncated. Copy or compress it again"),
        _ => error,
    }
}
