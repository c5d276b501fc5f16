//! What is simulated: generated code brings one, and so do programs in Rust.

use crate::limits::SHOWN_CHARS_MAX;
use crate::trace::shortened;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt::{Debug, Write};
use std::panic::AssertUnwindSafe;

use suki_runtime::wire::{Codec, Wire, decode};
use suki_runtime::{Node, Place, Plan};

/// Something of an element of a channel.
type OfElement<T> = Box<dyn Fn(u16, &[u8]) -> T + Sync>;

/// A program with all of its processes.
pub struct SimulatedProgram {
    /// The plan, as all processes know it.
    pub plan: &'static Plan,
    /// By channel: whether elements between two instances keep their order.
    pub ordered: &'static [bool],
    /// By channel: whether it has `claims`. Neither back end has any, because their operators call [`facts::check`](crate::facts::check).
    pub claimed: &'static [bool],
    /// Makes the node of a process.
    pub node: Box<dyn Fn(Place) -> Box<dyn Node> + Sync>,
    /// An element of a channel, for people.
    pub show: OfElement<String>,
    /// What facts say of an element of a channel.
    pub claims: OfElement<Vec<Claim>>,
}

/// What a fact says of one element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The fact, as it is written.
    pub fact: &'static str,
    /// Whether it speaks of what all senders say together, not of one member alone.
    pub of_all: bool,
    /// The fields that determine others, encoded.
    pub determinant: Vec<u8>,
    /// Those that they determine, encoded; none: the determinant never comes again.
    pub dependent: Option<Vec<u8>>,
}

/// A value as on the wire; nothing where it has no encoding.
pub fn encoded<T: Serialize>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::new();
    let _ = Wire::encode(value, &mut bytes);
    bytes
}

impl SimulatedProgram {
    /// Creates a node that can describe the program. If that panics, the first seed reports it.
    pub(crate) fn any_node(&self) -> Option<Box<dyn Node>> {
        std::panic::catch_unwind(AssertUnwindSafe(|| self.plan.places().next().map(&self.node))).ok().flatten()
    }

    /// An element for one line of a trace.
    pub(crate) fn shown(&self, channel: u16, payload: &[u8]) -> String {
        shortened((self.show)(channel, payload), SHOWN_CHARS_MAX)
    }
}

/// An element of type `T` as its `Debug` says it; bytes where they are none.
///
/// ```
/// assert_eq!(suki_simulator::text::<Option<u8>>(&[1, 7]), "Some(7)");
/// ```
pub fn text<T: DeserializeOwned + Debug>(payload: &[u8]) -> String {
    match decode::<T>(payload) {
        Ok(element) => format!("{element:?}"),
        Err(_) => hexadecimal(payload),
    }
}

/// Bytes as they are.
pub fn hexadecimal(payload: &[u8]) -> String {
    payload.iter().fold(String::from("0x"), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}
