//! The untyped client of services, on which the typed client and the gateway are built.

use super::call::{Envelope, Metadata, MethodCall};
use super::command::{Nodes, Outcome, Response, ServiceRequest};
use crate::MemberId;
use crate::clients::{At, Clients, Value};
use crate::protocols::Reply;
use std::time::Duration;
use suki_runtime::client::application::{Client, Error};
use suki_runtime::idempotency;

/// The number of the input of the flow, which is its first port.
const CALLS: usize = 0;

/// A call whose arguments are encoded.
pub(crate) struct Invocation<'a> {
    pub service: &'a str,
    /// The canonical text of the key.
    pub key: &'a str,
    pub method: &'a str,
    pub arguments: &'a [u8],
    pub metadata: Metadata,
}

impl Invocation<'_> {
    fn into_envelope(self) -> Result<Envelope, Error> {
        let Invocation { service, key, method, arguments, metadata } = self;
        let idempotency_key = metadata.idempotency_key.as_deref();
        idempotency_key.map_or(Ok(()), idempotency::check_key).map_err(Error::InvalidIdempotencyKey)?;
        let call = MethodCall::new(service, key, method, arguments).map_err(Error::Rejected)?;
        Ok(Envelope::new(call, metadata))
    }
}

/// A connection to a program of services. Clones share it.
#[derive(Clone)]
pub(crate) struct Connection(Client<Clients>);

impl Connection {
    pub fn new(client: Client<Clients>) -> Self {
        Connection(client)
    }

    pub fn within(&self, timeout: Duration) -> Self {
        Connection(self.0.within(timeout))
    }

    /// Sends a call, and returns its encoded result.
    pub fn call(&self, invocation: Invocation<'_>) -> impl Future<Output = Result<Vec<u8>, Error>> + Send + use<> {
        self.send(invocation.into_envelope())
    }

    /// Sends an encoded call like [`call`](Self::call), or returns the error of its encoding.
    pub fn send(
        &self,
        envelope: Result<Envelope, Error>,
    ) -> impl Future<Output = Result<Vec<u8>, Error>> + Send + use<> {
        let client = self.0.clone();
        async move {
            let envelope = envelope?;
            let request =
                ServiceRequest { seq: 0, acked: 0, attempt: 0, shard: envelope.call.shard().into(), envelope };
            let value = Value::new((MemberId::<Nodes>::new(0), request));
            let reply = client.call(At { port: CALLS, value }).await?.value.take::<Reply<Response>>();
            reply.ok_or_else(|| Error::Program("the program has no services".into()))?.value.outcome.into_result()
        }
    }
}

impl Outcome {
    pub(super) fn into_result(self) -> Result<Vec<u8>, Error> {
        match self {
            Outcome::Returned(result) => Ok(result.0),
            Outcome::KeyReused => Err(Error::IdempotencyKeyReused),
            Outcome::Rejected(why) => Err(Error::Rejected(why)),
        }
    }
}
