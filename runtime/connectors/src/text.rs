//! Files as UTF-8, whatever they were saved in, read in pieces.

use crate::input_file::InputFile;
use crate::{fail, gzip};
use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8, WINDOWS_1252};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};

/// Bytes that are read at once.
const PIECE_BYTES: usize = 64 << 10;

/// The byte order mark. Concatenated files may have one at the start of each of their parts.
pub const MARK: &str = "\u{feff}";

/// Returns a line without the byte order marks at its start.
#[inline]
pub fn unmarked(mut line: &[u8]) -> &[u8] {
    while let Some(rest) = line.strip_prefix(MARK.as_bytes()) {
        line = rest;
    }
    line
}

/// Returns a text without the byte order marks at its end. Unless it `is_complete`, that includes the first bytes of one.
fn without_last_marks(mut text: &[u8], is_complete: bool) -> &[u8] {
    let mark = MARK.as_bytes();
    if !is_complete {
        text = text.strip_suffix(&mark[..2]).or(text.strip_suffix(&mark[..1])).unwrap_or(text);
    }
    while let Some(rest) = text.strip_suffix(mark) {
        text = rest;
    }
    text
}

/// The bytes of a file, after decompression.
pub type Bytes = Box<dyn Read + Send + Sync>;

/// Decompresses a file that begins like gzip, whatever its name. Reading fails if it is truncated or corrupt.
fn decompressed(mut file: impl Read + Send + Sync + 'static) -> io::Result<Bytes> {
    let mut magic = Vec::new();
    file.by_ref().take(gzip::MAGIC.len() as u64).read_to_end(&mut magic)?;
    let (is_gzip, all) = (magic == gzip::MAGIC, Cursor::new(magic).chain(file));
    Ok(if is_gzip { Box::new(gzip::Members::new(BufReader::with_capacity(PIECE_BYTES, all))) } else { Box::new(all) })
}

/// The text of a file, as UTF-8. It has no byte order mark at its start, and none at its end, where an appended empty file leaves one.
pub struct Text<R> {
    from: R,
    /// None for UTF-8, which the readers check themselves to name the row of an error.
    decoder: Option<Decoder>,
    /// Decoded bytes that have not been read.
    ready: Cursor<Vec<u8>>,
    /// The marks behind these, which are withheld until more text follows.
    marks: Vec<u8>,
    is_at_end: bool,
}

impl Text<Bytes> {
    /// Wraps a text that is decoded already.
    pub fn decoded(text: Vec<u8>) -> Self {
        Text {
            from: Box::new(io::empty()),
            decoder: None,
            ready: Cursor::new(text),
            marks: Vec::new(),
            is_at_end: true,
        }
    }

    /// Opens a file; one in Windows-1252 says nothing of it, so its reader must.
    pub fn open(path: &str, is_windows_1252: bool) -> Self {
        let file = File::open(path).unwrap_or_else(|error| {
            let folder = std::env::current_dir().map(|folder| folder.display().to_string()).unwrap_or_default();
            fail(&format!("{path} cannot be read from the working directory {folder}: {error}"))
        });
        match InputFile::new(file).and_then(decompressed).and_then(|bytes| Text::new(bytes, is_windows_1252)) {
            Ok(Ok(text)) => text,
            Ok(Err(what)) => fail(&format!("{path} is {what}")),
            Err(error) => fail(&format!("{path} cannot be read: {error}")),
        }
    }
}

impl<R: Read> Text<R> {
    /// Decodes a file by its byte order mark, or else as declared. The inner error says what it is instead of a text.
    fn new(mut from: R, is_windows_1252: bool) -> io::Result<Result<Self, &'static str>> {
        let mut first = Vec::new();
        from.by_ref().take(PIECE_BYTES as u64).read_to_end(&mut first)?;
        if let Some((_, what)) = OTHERS.iter().find(|(mark, _)| first.starts_with(mark)) {
            return Ok(Err(what));
        }
        if first.get(257..).is_some_and(|rest| rest.starts_with(b"ustar\0") || rest.starts_with(b"ustar  \0")) {
            return Ok(Err("a tar archive, not text: extract its files"));
        }
        let declared = if is_windows_1252 { WINDOWS_1252 } else { UTF_8 };
        let (encoding, mark_bytes) = Encoding::for_bom(&first).unwrap_or((declared, 0));
        // UTF-16 without a mark may be valid in these encodings too, so no decoder would report it. Its line breaks have a NUL byte.
        let line_end = first.iter().position(|byte| *byte == b'\n').map_or(first.len(), |at| at + 2);
        if mark_bytes == 0 && first.iter().take(line_end).any(|byte| *byte == 0) {
            return Ok(Err(
                "not UTF-8 text: its first line has a NUL byte, as UTF-16 without a byte order mark has. Save it as UTF-8",
            ));
        }
        let decoder = (encoding != UTF_8).then(|| encoding.new_decoder_without_bom_handling());
        let mut text = Text { from, decoder, ready: Cursor::default(), marks: Vec::new(), is_at_end: false };
        text.add(first.split_off(mark_bytes))?;
        Ok(Ok(text))
    }

    /// Decodes the next bytes of the file.
    fn add(&mut self, mut bytes: Vec<u8>) -> io::Result<()> {
        if let Some(decoder) = &mut self.decoder {
            let capacity = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
            let mut text = String::with_capacity(capacity.unwrap_or_default());
            if decoder.decode_to_string_without_replacement(&bytes, &mut text, self.is_at_end).0
                != DecoderResult::InputEmpty
            {
                // Windows-1252 has a character for every byte.
                let why = match self.is_at_end {
                    true => "it ends within a UTF-16 character",
                    false => "it starts as UTF-16, but continues in another encoding",
                };
                return Err(io::Error::new(io::ErrorKind::InvalidData, why));
            }
            bytes = text.into_bytes();
        }
        if !self.marks.is_empty() {
            self.marks.append(&mut bytes);
            bytes = std::mem::take(&mut self.marks);
        }
        let length = without_last_marks(&bytes, self.is_at_end).len();
        self.marks = bytes.split_off(length);
        self.ready = Cursor::new(bytes);
        Ok(())
    }
}

/// How files begin that are no text, and what to do about it.
const OTHERS: [(&[u8], &str); 4] = [
    (b"PK\x03\x04", "a workbook or archive, not text: save the sheet as CSV"),
    (&[0xd0, 0xcf, 0x11, 0xe0], "an .xls workbook, not text: save the sheet as CSV"),
    (&gzip::MAGIC, "compressed twice: decompress it once"),
    (b"PAR1", "a Parquet file, not text: read it with `parquet(\"..\")`"),
];

impl<R: Read> Read for Text<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.decoder.is_none() && self.marks.is_empty() && self.ready.fill_buf()?.is_empty() {
            let count = self.from.read(out)?;
            if without_last_marks(&out[..count], false).len() == count {
                return Ok(count);
            }
            self.add(out[..count].to_vec())?;
        }
        while self.ready.fill_buf()?.is_empty() && !self.is_at_end {
            let mut bytes = vec![0; PIECE_BYTES];
            let count = self.from.read(&mut bytes)?;
            bytes.truncate(count);
            self.is_at_end = count == 0;
            self.add(bytes)?;
        }
        self.ready.read(out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reader(bytes: &[u8], is_windows: bool) -> impl Read {
        Text::new(bytes, is_windows).expect("it can be read").unwrap_or_else(|what| panic!("{what}"))
    }

    #[test]
    fn one_text_in_all_encodings() {
        let text = "näme;prix €\n𝄞;1\n".repeat(9_000);
        let units = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        let marked = |mark: &[u8], bytes: &[u8]| [mark, bytes].concat();
        let read = |bytes: &[u8]| io::read_to_string(reader(bytes, false)).expect("it is text");
        for bytes in [
            text.as_bytes().to_vec(),
            marked(&[0xef, 0xbb, 0xbf], text.as_bytes()),
            marked(&[0xff, 0xfe], &units(u16::to_le_bytes)),
            marked(&[0xfe, 0xff], &units(u16::to_be_bytes)),
        ] {
            assert!(read(&bytes) == text, "{:?}", &bytes[..4]);
        }
        assert_eq!(read(b""), "");
    }

    #[test]
    fn what_is_no_text_is_called_by_its_name() {
        let refused = |bytes: &[u8]| Text::new(bytes, false).expect("it can be read").err();
        assert!(refused(&[&[0; 257][..], b"ustar\0"].concat()).is_some_and(|what| what.contains("tar")));
        assert!(refused(b"PK\x03\x04..").is_some_and(|what| what.contains("CSV")));
        assert!(refused(&[0x1f, 0x8b, 8]).is_some_and(|what| what.contains("twice")));
        for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            let unmarked = Vec::from_iter("中\n1\n".encode_utf16().flat_map(bytes));
            assert!(refused(&unmarked).is_some_and(|what| what.contains("UTF-16 without a byte order mark")));
        }
    }

    #[test]
    fn malformed_utf_16_is_rejected() {
        let error = |bytes: &[u8]| {
            let read = Text::new(bytes, false).and_then(|text| io::read_to_string(text.map_err(io::Error::other)?));
            read.expect_err("it is malformed").to_string()
        };
        assert!(error(&[0xff, 0xfe, b'a', 0, b'b']).contains("ends within"));
        assert!(error(&[0xff, 0xfe, 0, 0xdc, b'b', 0]).contains("another encoding"));
    }

    #[test]
    fn windows_letters() {
        assert_eq!(io::read_to_string(reader(b"M\xfcller \x80", true)).expect("it is text"), "Müller €");
    }

    #[test]
    fn only_the_marks_at_the_end_are_dropped() {
        // U+FEC0 begins with the same two bytes as the mark.
        let inner = "\u{feff}\u{fec0}\u{feff}\u{fec0}";
        for length in (PIECE_BYTES - 16..=PIECE_BYTES).chain([1]) {
            let text = format!("{}{inner}", "a".repeat(length));
            for (end, size) in [("", 1), (MARK, 1), ("\u{feff}\u{feff}", 2), (MARK, PIECE_BYTES)] {
                let bytes = format!("{text}{end}");
                let mut reader = reader(bytes.as_bytes(), false);
                let mut found = vec![0; length - 1];
                reader.read_exact(&mut found).expect("it is long enough");
                let mut piece = vec![0; size];
                while let count @ 1.. = reader.read(&mut piece).expect("it can be read") {
                    found.extend_from_slice(&piece[..count]);
                }
                assert!(found == text.as_bytes(), "{length} bytes, in pieces of {size}");
            }
        }
    }
}
