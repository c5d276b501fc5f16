//! HTTP that no client library sends: malformed requests, and requests whose responses are read late or never.

use crate::{Gateway, Response};
use std::io::{Read, Write};
use std::net::TcpStream;

/// The first line of a request for metrics, to which a test appends noise.
pub const REQUEST_LINE: &[u8] = b"GET /metrics HTTP/1.1\r\n";

/// A request whose response has not been read. It has no connection if the gateway was killed while it was sent.
pub struct Pending(Option<TcpStream>);

impl Pending {
    /// Sends `body` to an input, and returns once it is written.
    #[track_caller]
    pub fn send(gateway: &Gateway, input: &str, body: &str) -> Pending {
        let head = format!("POST /{input} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length:");
        let mut stream = TcpStream::connect(gateway.address()).expect("the supervisor holds the socket");
        let sent = stream.write_all(format!("{head} {}\r\n\r\n{body}", body.len()).as_bytes());
        Pending(sent.ok().map(|()| stream))
    }

    /// Waits for the response. Returns `None` if the connection breaks before its body.
    pub fn response(self) -> Option<Response> {
        let mut text = String::new();
        self.0?.read_to_string(&mut text).ok()?;
        let (head, body) = text.split_once("\r\n\r\n")?;
        Some(Response { status: head.split(' ').nth(1)?.parse().ok()?, body: body.into() })
    }
}
