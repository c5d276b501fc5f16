//! The HTTP that the load driver needs. Its only server is the gateway, whose responses have a length or are event streams.

use hyper::StatusCode;
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

/// The longest time for which an idle connection is reused. A gateway that has no room for connections closes it after 30 s.
const IDLE_MAX: Duration = Duration::from_secs(10);
/// The time between two attempts to reach a gateway that is starting.
const REDIAL: Duration = Duration::from_millis(20);
/// The maximum number of headers in a response, including those that proxies add.
const HEADERS_MAX: usize = 64;

type Connection = BufReader<TcpStream>;

/// Keep-alive connections to a set of gateways.
pub struct Pool {
    addresses: Vec<SocketAddr>,
    opened: Cell<usize>,
    /// The idle connections with the time of their last use, oldest first.
    idle: RefCell<VecDeque<(Connection, Instant)>>,
}

impl Pool {
    /// Creates a pool for one or more `addresses`.
    pub fn new(addresses: Vec<SocketAddr>) -> Self {
        Pool { addresses, opened: Cell::new(0), idle: RefCell::default() }
    }

    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// Sends a request on an idle or a new connection. Returns the status and the body of the response.
    pub async fn post(&self, path: &str, body: &str) -> io::Result<(u16, String)> {
        let idle = std::iter::from_fn(|| self.idle.borrow_mut().pop_front()).find(|it| it.1.elapsed() < IDLE_MAX);
        let mut connection = match idle {
            Some((connection, _)) => connection,
            None => connect(self.addresses[self.opened.replace(self.opened.get() + 1) % self.addresses.len()]).await?,
        };
        let request =
            format!("POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        let (status, response) = exchange(&mut connection, &request).await?;
        if status.is_success() {
            self.idle.borrow_mut().push_back((connection, Instant::now()));
        }
        Ok((status.as_u16(), response))
    }
}

async fn connect(address: SocketAddr) -> io::Result<Connection> {
    let stream = suki_runtime::congestion::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(BufReader::new(stream))
}

/// Waits until a gateway listens, which it does once it has reached the processes.
pub async fn wait_for(address: SocketAddr) -> io::Result<()> {
    let deadline = Instant::now() + crate::START_MAX;
    loop {
        match connect(address).await {
            Err(_) if Instant::now() < deadline => tokio::time::sleep(REDIAL).await,
            result => return result.map(drop),
        }
    }
}

/// Opens the event stream at `path`. No later event is missed.
pub async fn subscribe(address: SocketAddr, path: &str) -> io::Result<Connection> {
    let mut connection = connect(address).await?;
    // HTTP/1.0 has no chunks.
    match exchange(&mut connection, &format!("GET {path} HTTP/1.0\r\n\r\n")).await? {
        (StatusCode::OK, _) => Ok(connection),
        (status, _) => Err(io::Error::other(format!("GET {path} has status {status}"))),
    }
}

/// Returns the next element of an event stream. Fails if the gateway has dropped some.
pub async fn next_event(connection: &mut Connection) -> io::Result<String> {
    let mut lines = connection.lines();
    loop {
        let line = lines.next_line().await?.ok_or(ErrorKind::UnexpectedEof)?;
        if line == "event: missed" {
            return Err(io::Error::other("the gateway's buffer was full"));
        }
        if let Some(element) = line.strip_prefix("data: ") {
            return Ok(element.into());
        }
    }
}

/// Writes a request, and returns the status and the body of the response. A body without a length is left unread.
pub async fn exchange(connection: &mut Connection, request: &str) -> io::Result<(StatusCode, String)> {
    connection.write_all(request.as_bytes()).await?;
    let (mut head, mut body) = (Vec::with_capacity(256), String::new());
    while !head.ends_with(b"\r\n\r\n") {
        if connection.read_until(b'\n', &mut head).await? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
    }
    let (status, length) = parse_head(&head).ok_or(ErrorKind::InvalidData)?;
    if connection.take(length).read_to_string(&mut body).await? as u64 != length {
        return Err(ErrorKind::UnexpectedEof.into());
    }
    Ok((status, body))
}

/// Returns the status and the content length in the head of a response.
fn parse_head(bytes: &[u8]) -> Option<(StatusCode, u64)> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut head = httparse::Response::new(&mut headers);
    head.parse(bytes).ok()?;
    let length: u64 = match head.headers.iter().find(|header| header.name.eq_ignore_ascii_case("content-length")) {
        Some(header) => std::str::from_utf8(header.value).ok()?.parse().ok()?,
        None => 0,
    };
    Some((StatusCode::from_u16(head.code?).ok()?, length))
}
