//! The encoded form of a call.

use super::Service;
use super::arguments::{Arguments, CAPACITY, Encoded, Names, show};
use serde::{Deserialize, Serialize};
use std::fmt::{self, Debug, Display, Formatter};
use suki_runtime::route::part_of_encoded;

/// The shards of the replicated log.
pub(crate) const SHARDS: usize = 32;
/// The length of a key's text in bytes, at most.
const KEY_BYTES_MAX: usize = 1_024;

/// The error for a key whose text has more than 1,024 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyTooLong {
    bytes: usize,
}

impl KeyTooLong {
    fn check(key: &str) -> Result<(), Self> {
        if key.len() > KEY_BYTES_MAX { Err(KeyTooLong { bytes: key.len() }) } else { Ok(()) }
    }
}

impl Display for KeyTooLong {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "the key has {} bytes, and the limit is {KEY_BYTES_MAX}", self.bytes)
    }
}

impl std::error::Error for KeyTooLong {}

/// The service, method, key and arguments of a call.
///
/// The log copies and decodes a call about ten times, so all four are in one allocation, behind the lengths of the first three.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct MethodCall(Encoded);

/// The parts of a [`MethodCall`].
#[derive(Clone, Copy, Default)]
pub(super) struct Parts<'a> {
    pub service: &'a [u8],
    pub method: &'a [u8],
    pub key: &'a str,
    pub arguments: &'a [u8],
}

impl MethodCall {
    /// Fails if a name or the key is too long.
    pub(super) fn new(service: &str, key: &str, method: &str, arguments: &[u8]) -> Result<Self, String> {
        Ok(Self::without_arguments(service, key, method, arguments.len())?.completed(arguments))
    }

    /// A call without any part.
    pub(super) const EMPTY: MethodCall = MethodCall(Encoded(Vec::new()));

    /// Begins a call, and reserves `capacity` bytes for its arguments.
    fn without_arguments(service: &str, key: &str, method: &str, capacity: usize) -> Result<Self, String> {
        KeyTooLong::check(key).map_err(|error| error.to_string())?;
        let length = |name: &str| u8::try_from(name.len()).map_err(|_| format!("the name `{name}` is too long"));
        let [low, high] = (key.len() as u16).to_le_bytes();
        let header = [length(service)?, length(method)?, low, high];
        let pieces = [&header[..], service.as_bytes(), method.as_bytes(), key.as_bytes()];
        let mut bytes = Vec::with_capacity(pieces.iter().map(|piece| piece.len()).sum::<usize>() + capacity);
        pieces.iter().for_each(|piece| bytes.extend_from_slice(piece));
        Ok(MethodCall(Encoded(bytes)))
    }

    /// Returns the service, the method, the key and the arguments.
    #[inline]
    fn split(&self) -> Option<[&[u8]; 4]> {
        let ([service, method, low, high], rest) = self.0.0.split_first_chunk()?;
        let (service, rest) = rest.split_at_checked((*service).into())?;
        let (method, rest) = rest.split_at_checked((*method).into())?;
        let (key, arguments) = rest.split_at_checked(u16::from_le_bytes([*low, *high]).into())?;
        Some([service, method, key, arguments])
    }

    /// Returns the parts. Those of a malformed call are empty, and so name no service.
    pub(super) fn parts(&self) -> Parts<'_> {
        let [service, method, key, arguments] = self.split().unwrap_or_default();
        str::from_utf8(key).map(|key| Parts { service, method, key, arguments }).unwrap_or_default()
    }

    /// Returns only the service and the method, which avoids validating the key.
    pub(super) fn names(&self) -> Parts<'_> {
        let [service, method, ..] = self.split().unwrap_or_default();
        Parts { service, method, key: "", arguments: &[] }
    }

    /// Returns the shard of the key.
    pub fn shard(&self) -> u8 {
        let [_, _, key, _] = self.split().unwrap_or_default();
        shard_of(key)
    }

    /// Appends the value of the last argument to a call that lacks it.
    pub(super) fn completed(mut self, last: &[u8]) -> Self {
        self.0.0.extend_from_slice(last);
        self
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.0.0
    }

    /// Returns the length in bytes.
    pub(super) fn size(&self) -> usize {
        self.0.0.len()
    }
}

/// Returns the shard of a key. Stored state depends on this function, so it must never change.
pub(super) fn shard_of(key: impl AsRef<[u8]>) -> u8 {
    (part_of_encoded(key.as_ref(), u32::MAX) % SHARDS as u32) as u8
}

/// Formats the method as `Queue::claim`.
impl Display for Parts<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}::{}", String::from_utf8_lossy(self.service), String::from_utf8_lossy(self.method))
    }
}

impl Debug for MethodCall {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let parts = self.parts();
        write!(f, "{parts} at {:?} with ", parts.key)?;
        show(parts.arguments, f)
    }
}

/// The optional facts about a call that are not its arguments.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Metadata {
    pub idempotency_key: Option<String>,
    pub caller: Option<String>,
    pub traceparent: Option<String>,
}

/// A call from a client.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Envelope {
    pub call: MethodCall,
    pub metadata: Option<Box<Metadata>>,
}

impl Envelope {
    pub(super) fn new(call: MethodCall, metadata: Metadata) -> Self {
        Envelope { call, metadata: (metadata != Metadata::default()).then(|| Box::new(metadata)) }
    }
}

/// A key of a service.
#[derive(Clone, Debug)]
pub(super) struct Address {
    pub service: &'static str,
    pub key: String,
}

impl Address {
    pub fn of<S: Service>(key: impl Display) -> Self {
        Address { service: S::descriptor().name, key: key.to_string() }
    }

    /// Fails if no call can name this key.
    pub fn within_limit(self) -> Result<Self, KeyTooLong> {
        KeyTooLong::check(&self.key).map(|()| self)
    }

    /// Encodes a call to this key.
    ///
    /// # Panics
    /// Panics if the key is too long, or an argument has no encoding.
    #[track_caller]
    pub fn call(&self, method: &str, parameters: Names, arguments: &impl Arguments) -> MethodCall {
        let begun = MethodCall::without_arguments(self.service, &self.key, method, CAPACITY);
        self.or_panic(method, begun.and_then(|mut call| arguments.append(parameters, &mut call.0.0).map(|()| call)))
    }

    /// Creates a call from the result of encoding its arguments. Panics as [`call`](Self::call) does.
    #[track_caller]
    pub fn checked(&self, method: &str, arguments: Result<Vec<u8>, String>) -> MethodCall {
        let call = arguments.and_then(|arguments| MethodCall::new(self.service, &self.key, method, &arguments));
        self.or_panic(method, call)
    }

    #[track_caller]
    fn or_panic(&self, method: &str, call: Result<MethodCall, String>) -> MethodCall {
        match call {
            Ok(call) => call,
            Err(why) => panic!("cannot call `{}::{method}`: {why}", self.service),
        }
    }
}
