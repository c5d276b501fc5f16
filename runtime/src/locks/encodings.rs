//! Encoded keys and values in one buffer, so that a message of locks needs few allocations and is copied at once.

use crate::wire::{Codec, Wire, decode};
use serde::de::{DeserializeOwned, Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The reason why encoding and decoding cannot fail.
pub(super) const TRANSPARENT: &str = "the checker accepts locks only for types that survive encoding";
/// The length that stands for a missing value.
const ABSENT: u32 = u32::MAX;
/// The initial capacity, which suffices for a few entries of numbers.
const USUAL_BYTES: usize = 96;

pub(super) fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> T {
    decode(bytes).expect(TRANSPARENT)
}

/// A list of optional encodings, each after its length.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Encodings(Vec<u8>);

impl Encodings {
    /// Creates a list that starts with `first`.
    pub(super) fn starting_with(first: &[u8]) -> Self {
        let mut list = Self::default();
        list.push_bytes(Some(first));
        list
    }

    #[inline]
    fn push_with<T>(&mut self, item: Option<T>, write: impl FnOnce(T, &mut Vec<u8>)) {
        if self.0.capacity() == 0 {
            self.0 = Vec::with_capacity(USUAL_BYTES);
        }
        self.0.extend_from_slice(&ABSENT.to_le_bytes());
        let Some(item) = item else { return };
        let start = self.0.len();
        write(item, &mut self.0);
        let length = u32::try_from(self.0.len() - start).ok().filter(|length| *length != ABSENT);
        let length = length.expect("a locked entry has less than 4 GiB").to_le_bytes();
        self.0[start - length.len()..start].copy_from_slice(&length);
    }

    pub(super) fn push_bytes(&mut self, bytes: Option<&[u8]>) {
        self.push_with(bytes, |bytes, all| all.extend_from_slice(bytes));
    }

    pub(super) fn push<T: Serialize>(&mut self, value: Option<T>) {
        self.push_with(value, |value, all| Wire::encode(&value, all).expect(TRANSPARENT));
    }

    #[inline]
    pub(super) fn iter(&self) -> impl Iterator<Item = Option<&[u8]>> {
        let mut rest = &self.0[..];
        std::iter::from_fn(move || {
            let length;
            (length, rest) = rest.split_first_chunk()?;
            match u32::from_le_bytes(*length) {
                ABSENT => Some(None),
                length => rest.split_off(..length as usize).map(Some),
            }
        })
    }

    /// Returns the first encoding, or no bytes.
    #[inline]
    pub(super) fn first(&self) -> &[u8] {
        self.iter().next().flatten().unwrap_or_default()
    }
}

impl Serialize for Encodings {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Encodings {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_bytes(BytesVisitor).map(Self)
    }
}

struct BytesVisitor;

impl<'de> Visitor<'de> for BytesVisitor {
    type Value = Vec<u8>;

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("bytes")
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
        Ok(bytes.to_vec())
    }

    // JSON has no bytes.
    fn visit_seq<A: SeqAccess<'de>>(self, mut bytes: A) -> Result<Vec<u8>, A::Error> {
        std::iter::from_fn(|| bytes.next_element().transpose()).collect()
    }
}
