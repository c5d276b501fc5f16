//! A program as the server calls it: by the names of its inputs and outputs, with JSON.

use serde::de::DeserializeOwned;
use std::pin::Pin;
use std::sync::Arc;
use suki_runtime::client::application::{Client, Connection, Error, Watch};
use suki_runtime::client::json;
use suki_runtime::client::program::Program;

/// An input, with elements of the type `Q`.
pub struct Input<Q> {
    /// Its name.
    pub name: &'static str,
    /// Reads what a caller says of an element.
    pub read: fn(&str) -> Result<Q, BadJson>,
    /// Whether an output answers it.
    pub is_answered: bool,
}

/// JSON that is not what it should be.
#[derive(Debug)]
pub struct BadJson {
    words: String,
    place: (usize, usize),
}

impl BadJson {
    /// An error after this line and column.
    pub fn new(what: &str, line: usize, column: usize) -> Self {
        Self { words: format!("{what} at line {line} column {column}"), place: (line, column) }
    }

    /// What is wrong, with what was expected.
    pub fn words(&self) -> String {
        self.words.clone()
    }

    /// Line and column, from 1.
    pub fn place(&self) -> (usize, usize) {
        self.place
    }
}

/// Reads the body of a request; one without anything is an object without fields.
///
/// # Errors
/// It is no JSON or no `T`, or has a field that `T` does not have.
pub fn read<T: DeserializeOwned>(body: &str) -> Result<T, BadJson> {
    json::parse(if body.trim().is_empty() { "{}" } else { body })
        .map_err(|error| BadJson { words: error.to_string(), place: (error.line(), error.column()) })
}

/// Why a request has no answer.
pub enum Failure {
    /// What it says is wrong.
    Json(BadJson),
    /// It had no answer.
    Call(Error),
}

/// The answer as JSON; none if there will be none.
pub type Answer = Pin<Box<dyn Future<Output = Result<Option<String>, Failure>> + Send>>;

/// The receiver of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// The input at this position.
    Input(usize),
    /// A method of a service.
    Method {
        /// Its position in [`Service::methods`].
        index: usize,
        /// The key, as the path spells it after decoding.
        key: String,
    },
}

/// The identity of an authenticated caller. Middleware inserts it into the extensions of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller(pub String);

/// The properties of a call besides its arguments.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Metadata {
    /// The header `Idempotency-Key`. Only a target that [honors](Service::honors_idempotency_key) it is called with one.
    pub idempotency_key: Option<String>,
    /// The [`Caller`].
    pub caller: Option<String>,
    /// The header `traceparent`, if it is valid.
    pub traceparent: Option<String>,
}

impl Metadata {
    /// Returns a clone of `client` whose requests have the idempotency key, if there is one.
    pub fn client<P>(&self, client: &Client<P>) -> Client<P>
    where
        P: Program + Send + Sync,
        P::Request: Send + 'static,
        P::Reply: Send + 'static,
    {
        match &self.idempotency_key {
            Some(key) => client.with_idempotency_key(key),
            None => client.clone(),
        }
    }
}

/// Any program.
pub trait Service: Send + Sync {
    /// Sends an element to the input at this position.
    fn call(&self, input: usize, body: &str) -> Answer;
    /// The elements of an output, as JSON.
    fn watch(&self, output: &'static str) -> Watch<String>;

    /// Calls an input or a method. By default, it ignores the metadata.
    fn invoke(&self, target: Target, body: &str, _metadata: Metadata) -> Answer {
        match target {
            Target::Input(input) => self.call(input, body),
            Target::Method { .. } => Box::pin(async { Err(Failure::Call(Error::Program("unknown method".into()))) }),
        }
    }

    /// Returns whether calls of `target` with the same idempotency key are applied once. By default, only methods are.
    ///
    /// Otherwise the gateway refuses a request that has a key, with status 400.
    fn honors_idempotency_key(&self, target: &Target, _body: &str) -> bool {
        matches!(target, Target::Method { .. })
    }

    /// Returns the service and the name of each method.
    fn methods(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Returns the connection to the processes, through which the gateway checks their health.
    fn connection(&self) -> Option<Arc<Connection>> {
        None
    }
}

/// A program with its types.
pub struct Called<P: Program> {
    pub client: Client<P>,
    pub program: P,
    pub inputs: &'static [Input<P::Request>],
}

impl<P> Service for Called<P>
where
    P: Program + Copy + Send + Sync,
    P::Request: Send + 'static,
    P::Reply: Send + 'static,
{
    fn call(&self, input: usize, body: &str) -> Answer {
        self.invoke(Target::Input(input), body, Metadata::default())
    }

    fn invoke(&self, target: Target, body: &str, metadata: Metadata) -> Answer {
        let Target::Input(input) = target else { unreachable!("the router knows no methods") };
        let Input { read, is_answered, .. } = self.inputs[input];
        let (client, program, element) = (metadata.client(&self.client), self.program, read(body));
        Box::pin(async move {
            let element = element.map_err(Failure::Json)?;
            if !is_answered {
                return Box::pin(client.send(element)).await.map(|()| None).map_err(Failure::Call);
            }
            let answer = client.call(element).await.map_err(Failure::Call)?;
            Ok(Some(program.write_json(&answer).1))
        })
    }

    fn honors_idempotency_key(&self, target: &Target, body: &str) -> bool {
        let Target::Input(input) = *target else { return false };
        let Input { read, is_answered, .. } = self.inputs[input];
        // An invalid body is refused in any case.
        is_answered && read(body).ok().is_none_or(|element| self.program.accepts_idempotency_key(&element))
    }

    fn watch(&self, output: &'static str) -> Watch<String> {
        let program = self.program;
        self.client.watch(move |reply| {
            let (port, element) = program.write_json(reply);
            (port == output).then_some(element)
        })
    }

    fn connection(&self) -> Option<Arc<Connection>> {
        Some(self.client.connection())
    }
}
