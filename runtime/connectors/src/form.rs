//! How programs read and write elements: as lines of JSON, or as bytes behind their number.

use crate::raw;
use crate::{fail, line_of, type_name};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io::BufRead;

/// The number of bytes stands before them in so many bytes, the most significant first.
const PREFIX_BYTES: usize = 4;
/// Messages are shorter. Text that a program writes by mistake would begin with a larger number.
const MESSAGE_BYTES_MAX: usize = 512 << 20;

/// What one element is among others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Form {
    /// A line of JSON.
    #[default]
    Line,
    /// Bytes or text as they are, behind their number.
    Bytes,
}

impl Form {
    /// What a program has to write for an element.
    pub fn word(self) -> &'static str {
        match self {
            Form::Line => "line",
            Form::Bytes => "message",
        }
    }

    /// An element as a program reads it.
    pub fn message(self, element: &(impl Serialize + ?Sized)) -> Vec<u8> {
        if self == Form::Line {
            return line_of(element);
        }
        let mut message = vec![0; PREFIX_BYTES];
        if element.serialize(raw::Writer::new(&mut message)).is_err() {
            fail(
                "`.bytes()` needs elements of type `Vec<u8>` or `String`: convert them first, or remove it to use JSON",
            );
        }
        let count = message.len() - PREFIX_BYTES;
        if count >= MESSAGE_BYTES_MAX {
            fail(&format!("an element of {count} bytes is too long for a program: the limit is {MESSAGE_BYTES_MAX}"));
        }
        let prefix = u32::try_from(count).unwrap_or_default().to_be_bytes();
        message[..PREFIX_BYTES].copy_from_slice(&prefix);
        message
    }

    /// The element in what a program has written.
    ///
    /// # Errors
    /// It is another one.
    pub fn element<T: DeserializeOwned>(self, message: &[u8]) -> Result<T, String> {
        let (found, words) = match self {
            Form::Line => (serde_json::from_slice(message).map_err(|error| error.to_string()), " in JSON"),
            Form::Bytes => {
                let bytes = message.get(PREFIX_BYTES..).unwrap_or_default();
                (T::deserialize(raw::Reader(bytes)).map_err(|error| error.to_string()), "")
            }
        };
        found.map_err(|error| format!("which is not a valid {}{words}: {error}", type_name::<T>()))
    }

    /// Whether there is no element in a message.
    pub fn is_empty(self, message: &[u8]) -> bool {
        self == Form::Line && message.trim_ascii().is_empty()
    }

    /// Where the first message ends, if all of it is there; its first `seen` bytes had no end.
    ///
    /// # Errors
    /// It is too long.
    pub fn end(self, bytes: &[u8], seen: usize) -> Result<Option<usize>, String> {
        match (self, bytes.first_chunk()) {
            (Form::Line, _) => Ok(bytes[seen..].iter().position(|byte| *byte == b'\n').map(|at| seen + at + 1)),
            (Form::Bytes, None) => Ok(None),
            (Form::Bytes, Some(prefix)) => {
                let end = PREFIX_BYTES + length(*prefix)?;
                Ok((end <= bytes.len()).then_some(end))
            }
        }
    }

    /// The next message of a program; none when it has ended, or an error when the message is too long.
    pub fn read(self, output: &mut impl BufRead) -> Option<Result<Vec<u8>, String>> {
        let mut message = Vec::new();
        if self == Form::Line {
            return output.read_until(b'\n', &mut message).is_ok_and(|count| count > 0).then_some(Ok(message));
        }
        let mut prefix = [0; PREFIX_BYTES];
        output.read_exact(&mut prefix).ok()?;
        let length = match length(prefix) {
            Ok(length) => length,
            Err(why) => return Some(Err(why)),
        };
        message.extend(prefix);
        message.resize(PREFIX_BYTES + length, 0);
        output.read_exact(&mut message[PREFIX_BYTES..]).ok()?;
        Some(Ok(message))
    }
}

fn length(prefix: [u8; PREFIX_BYTES]) -> Result<usize, String> {
    let length = u32::from_be_bytes(prefix) as usize;
    if length < MESSAGE_BYTES_MAX {
        return Ok(length);
    }
    let text = String::from_utf8_lossy(&prefix).into_owned();
    Err(format!(
        "a message starts with {text:?}, which means a length of {length} bytes. Prefix each message with its length, as \
         {PREFIX_BYTES} big-endian bytes"
    ))
}

#[cfg(test)]
mod tests {
    use super::Form;
    use std::io::Cursor;

    #[test]
    fn bytes_and_text_are_written_as_they_are() {
        assert_eq!(Form::Bytes.message(&vec![1u8, 0, 10]), [0, 0, 0, 3, 1, 0, 10]);
        assert_eq!(Form::Bytes.message("a\n"), *b"\0\0\0\x02a\n");
        assert_eq!(Form::Bytes.message(&[7u8; 2]), [0, 0, 0, 2, 7, 7]);
        assert_eq!(Form::Bytes.message(&Vec::<u8>::new()), [0; 4]);
        assert_eq!(Form::Line.message(&vec![1u8, 0]), *b"[1,0]\n");
    }

    #[test]
    fn other_elements_are_refused() {
        let refused =
            |element: &dyn Fn() -> Vec<u8>| std::panic::catch_unwind(std::panic::AssertUnwindSafe(element)).is_err();
        assert!(refused(&|| Form::Bytes.message(&1u8)));
        assert!(refused(&|| Form::Bytes.message(&vec![1u32])));
        assert!(refused(&|| Form::Bytes.message(&vec![vec![1u8]])));
        assert!(refused(&|| Form::Bytes.message(&(1u8, "a"))));
        assert!(refused(&|| Form::Bytes.message(&vec!["a"])));
    }

    #[test]
    fn elements_are_read_as_their_type_says() {
        let message = *b"\0\0\0\x02a\n";
        assert_eq!(Form::Bytes.element(&message), Ok(vec![b'a', b'\n']));
        assert_eq!(Form::Bytes.element(&message), Ok("a\n".to_string()));
        assert_eq!(Form::Bytes.element(&message), Ok(*b"a\n"));
        let no_text = Form::Bytes.element::<String>(&[0, 0, 0, 1, 255]);
        assert!(no_text.as_ref().is_err_and(|why| why.contains("which is not a valid String: ")), "{no_text:?}");
        assert!(Form::Bytes.element::<Vec<u32>>(&message).is_err());
        assert!(Form::Bytes.element::<u64>(&message).is_err());
        assert_eq!(Form::Line.element(b" 7 \n"), Ok(7));
    }

    #[test]
    fn messages_follow_one_another() {
        let both = *b"\0\0\0\x01a\0\0\0\0";
        let check = |count: usize, expect: Option<usize>| assert_eq!(Form::Bytes.end(&both[..count], 0), Ok(expect));
        check(0, None);
        check(3, None);
        check(4, None);
        check(5, Some(5));
        check(9, Some(5));
        let mut output = Cursor::new(both);
        let mut next = || Form::Bytes.read(&mut output);
        assert_eq!([next(), next(), next()], [Some(Ok(both[..5].to_vec())), Some(Ok(vec![0; 4])), None]);
        // A program that writes text, and one that ends within a message.
        assert!(Form::Bytes.end(b"hello", 0).is_err_and(|why| why.contains("starts with \"hell\"")));
        assert_eq!(Form::Bytes.read(&mut Cursor::new(*b"\0\0\0\x02a")), None);
        assert!(Form::Bytes.read(&mut Cursor::new(*b"hello")).is_some_and(|read| read.is_err()));
        assert_eq!(Form::Line.end(b"ab\nc\n", 1), Ok(Some(3)));
    }
}
