//! The HTTP client for gateways.

use serde_json::Value;
use std::io::{BufRead, BufReader, ErrorKind};
use std::time::Duration;
use ureq::{Agent, Body, Error, Timeout};

/// The time in which [`Gateway::try_call`] expects a response. A gateway gives up on a request after half of it.
const RESPONSE_MAX: Duration = Duration::from_secs(20);

/// The client of one gateway. It never repeats a request.
#[derive(Clone)]
pub struct Gateway {
    address: String,
    agent: Agent,
    reuses_connection: bool,
}

/// A complete response.
#[derive(Debug, PartialEq, Eq)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The body.
    pub body: String,
}

/// The reason why a request has no response.
#[derive(Debug)]
pub enum Failure {
    /// No connection was made, so the request had no effect.
    NotConnected,
    /// The connection broke or timed out, so the request may have had its effect.
    Broken(String),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        let unreachable = [ErrorKind::ConnectionRefused, ErrorKind::HostUnreachable, ErrorKind::NetworkUnreachable];
        match error {
            Error::ConnectionFailed | Error::Timeout(Timeout::Connect) => Failure::NotConnected,
            Error::Io(error) if unreachable.contains(&error.kind()) => Failure::NotConnected,
            error => Failure::Broken(error.to_string()),
        }
    }
}

impl Response {
    /// Parses the body. Returns `null` if it is not JSON.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }
}

impl Gateway {
    /// Returns a client that opens a connection for each request. `address` is `HOST:PORT`, or the URL that a gateway prints.
    pub fn new(address: &str) -> Gateway {
        let config = Agent::config_builder().http_status_as_error(false).proxy(None).user_agent("").accept("");
        let agent = config.timeout_connect(Some(Duration::from_secs(120))).build().new_agent();
        Gateway { address: address.trim_start_matches("http://").into(), agent, reuses_connection: false }
    }

    /// Makes the client send all requests on one connection.
    pub fn with_one_connection(self) -> Gateway {
        Gateway { reuses_connection: true, ..self }
    }

    /// Returns `HOST:PORT`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Sends a request, and returns when the head of its response has arrived. `silence_max` limits each read.
    fn open(
        &self,
        request: &str,
        headers: &[(&str, &str)],
        body: &str,
        silence_max: Option<Duration>,
    ) -> Result<ureq::http::Response<Body>, Error> {
        let (method, path) = request.split_once(' ').expect("a request has a method and a path");
        let builder = ureq::http::Request::builder().method(method).uri(format!("http://{}{path}", self.address));
        let close = (!self.reuses_connection).then_some(&("connection", "close"));
        let builder = headers.iter().chain(close).fold(builder, |builder, (name, value)| builder.header(*name, *value));
        self.agent.run(self.agent.configure_request(builder.body(body)?).timeout_per_read(silence_max).build())
    }

    /// Sends a `request` such as `GET /health`, and waits for its response without a time limit.
    pub fn try_send(&self, request: &str, headers: &[(&str, &str)], body: &str) -> Result<Response, Failure> {
        Ok(self.open(request, headers, body, None).and_then(read)?)
    }

    /// Sends a request like [`Gateway::try_send`], which must get a response.
    #[track_caller]
    pub fn send(&self, request: &str, headers: &[(&str, &str)], body: &str) -> Response {
        self.try_send(request, headers, body).expect(request)
    }

    /// Sends `body` to the input `requests`. Returns the reply, or `None` after any failure, which it prints.
    pub fn try_call(&self, body: &Value) -> Option<Value> {
        match self.open("POST /requests", &[], &body.to_string(), Some(RESPONSE_MAX)).and_then(read) {
            Ok(Response { status: 200, body }) => return serde_json::from_str(&body).ok(),
            // Callers of a stopped service would fill the output.
            Err(Error::Io(error)) if error.kind() == ErrorKind::ConnectionRefused => {}
            failure => println!("no reply: {failure:?}"),
        }
        None
    }

    /// Sends a request like [`Gateway::try_call`], which must get a reply.
    #[track_caller]
    pub fn call(&self, body: &Value) -> Value {
        self.try_call(body).expect("the request is answered")
    }

    /// Subscribes to the event stream at `path`, and returns its lines. They end after a silence of `silence_max`.
    #[track_caller]
    pub fn events(&self, path: &str, silence_max: Duration) -> impl Iterator<Item = String> + use<> {
        let response = self.open(&format!("GET {path}"), &[], "", Some(silence_max)).expect(path);
        BufReader::new(response.into_body().into_reader()).lines().map_while(Result::ok)
    }
}

fn read(mut response: ureq::http::Response<Body>) -> Result<Response, Error> {
    let body = response.body_mut().with_config().limit(u64::MAX).read_to_string()?;
    Ok(Response { status: response.status().as_u16(), body })
}
