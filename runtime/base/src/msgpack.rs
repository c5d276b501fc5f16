//! MessagePack with the names of fields and variants. So a type can read what an earlier version of it has written: fields may
//! be added with a default or as an `Option`, removed or moved, variants added, and integers made wider.
//!
//! `Some(None)` and `Some(())` would look like `None`; they are an extension of their own. So are integers of more than 64
//! bits.

mod changes;
pub mod json;
mod observe;
mod output;
mod read;
#[cfg(test)]
mod tests;
mod write;

pub use changes::{Change, changes};
pub use observe::{Field, Observations, checks_itself, observe};
pub use output::Output;
pub use read::{Input, decode};
pub use write::encode;
pub use write::encode_to;

use std::fmt;

/// The name of a newtype struct that stands for an encoded value: its visitor receives the encoding of the next value as bytes,
/// and the bytes that it serializes are written without a header.
pub const RAW: &str = "$raw";

const NIL: u8 = 0xc0;
/// The extension for a nil in `Some`: its byte says in how many.
const NIL_IN_SOME: u8 = 1;
/// The extensions for integers of 16 bytes, little-endian.
const SIGNED: u8 = 2;
const UNSIGNED: u8 = 3;

/// Why a value cannot be encoded, or bytes are no such value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// The fields from the outside in.
    path: Vec<String>,
    why: String,
}

impl Error {
    fn new(why: impl Into<String>) -> Error {
        Error { path: Vec::new(), why: why.into() }
    }

    /// The same error, in a field.
    fn within(mut self, field: &str) -> Error {
        self.path.insert(0, field.to_string());
        self
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_empty() {
            write!(f, "field `{}`: ", self.path.join("."))?;
        }
        f.write_str(&self.why)
    }
}

impl std::error::Error for Error {}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        Error::new(error.to_string())
    }
}

impl serde::ser::Error for Error {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Error::new(message.to_string())
    }
}

impl serde::de::Error for Error {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Error::new(message.to_string())
    }
}
