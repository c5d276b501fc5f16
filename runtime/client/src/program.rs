//! A program as its clients see it: a workload and the network.

use super::workload::Workload;
use crate::wire::{Codec, Wire, WireError};
use crate::{ClientId, Instance, Plan};
use serde::ser::SerializeTuple;
use serde::{Serialize, Serializer};

/// Implemented by the generated client crate: routes requests and decodes replies.
pub trait Program: Workload + 'static {
    /// The plan, for handshakes and addresses.
    fn plan(&self) -> &'static Plan;

    /// The index of the external location.
    fn role(&self) -> u16;

    /// Sends `request` on every channel that the input feeds.
    fn send(&self, client: ClientId, request: &Self::Request, out: &mut impl Outbox);

    /// Decodes an element of an output.
    ///
    /// # Errors
    /// The channel is no output, or the payload is none of its elements.
    fn receive(&self, channel: u16, payload: &[u8]) -> Result<Self::Reply, WireError>;

    /// Whether the program names clients by their numbers, so that these are 0, 1 and so on.
    fn names_clients(&self) -> bool {
        false
    }

    /// Returns whether the processes with this index in [`Plan::processes`] belong to a `#[rejoin]` cluster.
    ///
    /// Their slots may be vacant, so clients neither wait for them nor queue requests for them.
    fn can_rejoin(&self, _process: u16) -> bool {
        false
    }

    /// Returns whether `request` goes to a protocol that honors [idempotency keys](crate::idempotency).
    fn accepts_idempotency_key(&self, _request: &Self::Request) -> bool {
        false
    }

    /// Groups of logs that must agree on every transaction, by their names.
    fn atomic(&self) -> &'static [&'static [&'static str]] {
        &[]
    }

    /// Parses an element of the input `port` from JSON, for scripts.
    ///
    /// # Errors
    /// Describes what is wrong.
    fn read_json(&self, port: &str, value: &str) -> Result<Self::Request, String>;

    /// The output's name, and the element as JSON.
    fn write_json(&self, reply: &Self::Reply) -> (&'static str, String);
}

/// Sends requests.
pub trait Outbox {
    /// Sends `value` to one instance.
    fn send<T: Serialize + ?Sized>(&mut self, channel: u16, to: Instance, value: &T);

    /// Sends a value that is encoded already.
    fn send_encoded(&mut self, channel: u16, to: Instance, payload: &[u8]) {
        self.send(channel, to, &Encoded(payload));
    }
}

/// An outbox that collects the encoded messages of requests.
#[derive(Debug, Default)]
pub struct Collected {
    /// The receiver, channel and payload of each message.
    pub messages: Vec<(Instance, u16, Vec<u8>)>,
    /// The reason why a message could not be encoded. That message is missing.
    pub error: Option<WireError>,
}

impl Collected {
    /// Collects the messages that `client` sends for `request`.
    pub fn of<P: Program>(program: &P, client: ClientId, request: &P::Request) -> Self {
        let mut out = Self::default();
        program.send(client, request, &mut out);
        out
    }
}

impl Outbox for Collected {
    fn send<T: Serialize + ?Sized>(&mut self, channel: u16, to: Instance, value: &T) {
        let mut payload = Vec::new();
        match Wire::encode(value, &mut payload) {
            Ok(()) => self.messages.push((to, channel, payload)),
            Err(error) => self.error = Some(error),
        }
    }

    fn send_encoded(&mut self, channel: u16, to: Instance, payload: &[u8]) {
        self.messages.push((to, channel, payload.to_vec()));
    }
}

/// Bytes that encode as themselves.
struct Encoded<'a>(&'a [u8]);

impl Serialize for Encoded<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        // Sequences have their length in front, tuples do not.
        let mut tuple = to.serialize_tuple(self.0.len())?;
        self.0.iter().try_for_each(|byte| tuple.serialize_element(byte))?;
        tuple.end()
    }
}
