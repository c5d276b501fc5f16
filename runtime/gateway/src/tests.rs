//! The limits of a gateway, over connections on the loopback interface. Its program returns each body.

use super::*;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

struct Echo;

impl Service for Echo {
    fn call(&self, _: usize, body: &str) -> Answer {
        let answer = match body {
            "never" => return Box::pin(std::future::pending()),
            "large" => " ".repeat(32 << 20),
            "thread" => format!("{:?}", std::thread::current().id()),
            _ => body.to_string(),
        };
        Box::pin(async { Ok(Some(answer)) })
    }

    fn watch(&self, _: &'static str) -> application::Watch<String> {
        unreachable!("there are no outputs")
    }
}

/// Starts a gateway with three threads, for bodies of 100,000 bytes and transfers of one second, which ends with the tests.
fn start(connections_max: usize) -> SocketAddr {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("there is a free port");
    let address = listener.local_addr().expect("it is bound");
    listener.set_nonblocking(true).expect("it is a socket");
    let gateway = Gateway { service: Arc::new(Echo), inputs: vec!["in"], outputs: &[], document: "" };
    let (relay, transfer_timeout) = (Arc::new(Relay::among_others()), Duration::from_secs(1));
    let uploads = Uploads::new(100_000, transfer_timeout);
    let server = Server { gateway, relay, uploads, transfer_timeout, threads: 3, throttle: None };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("there is an event loop");
    let serve =
        async move { accept(server, TcpListener::from_std(listener).expect("it is a socket"), connections_max).await };
    std::thread::spawn(move || runtime.block_on(serve));
    address
}

/// Sends `body`, which is incomplete if `declared` is larger.
fn post(address: SocketAddr, declared: usize, body: &str) -> TcpStream {
    send(address, &format!("Content-Length: {declared}\r\n\r\n{body}"))
}

fn send(address: SocketAddr, rest: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).expect("it listens");
    stream.set_read_timeout(Some(Duration::from_secs(30))).expect("it is a socket");
    stream.write_all(format!("POST /in HTTP/1.1\r\nConnection: close\r\n{rest}").as_bytes()).expect("it reads");
    stream
}

#[track_caller]
fn check(mut stream: TcpStream, status: u16, text: &str) {
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("the connection is closed in time");
    assert!(response.starts_with(&format!("HTTP/1.1 {status}")) && response.contains(text), "{response:.300}");
}

#[test]
fn the_task_of_a_connection_is_small() {
    fn future_bytes<F>(_: impl Fn(Arc<Server>, tokio::net::TcpStream) -> F) -> usize {
        size_of::<F>()
    }
    let bytes = future_bytes(connection::serve);
    assert!(bytes < 8 << 10, "{bytes}");
}

#[test]
fn long_bodies_are_refused_with_the_limit() {
    let address = start(10);
    check(post(address, 1_000_000_000, ""), 413, "limit of 100000 bytes");
    let chunk = " ".repeat(0x10_000);
    check(
        send(address, &format!("Transfer-Encoding: chunked\r\n\r\n10000\r\n{chunk}\r\n10000\r\n{chunk}")),
        413,
        "100000",
    );
    check(post(address, 100_000, &"7".repeat(100_000)), 200, "777");
}

#[test]
fn stalled_uploads_are_dropped_and_free_their_memory() {
    let address = start(10);
    let stalled = [0; 2].map(|_| post(address, 100_000, &" ".repeat(50_000)));
    check(post(address, 100_000, &"7".repeat(100_000)), 200, "777");
    stalled.into_iter().for_each(|stream| check(stream, 408, "within 1 s"));
}

/// With room for one connection, the last caller is served only once those before it have been dropped.
#[test]
fn stalled_callers_free_their_connections() {
    let address = start(1);
    let (_in_headers, mut unread) = (send(address, "Content-"), post(address, 5, "large"));
    check(post(address, 1, "7"), 200, "\r\n\r\n7");
    let mut response = Vec::new();
    let _ = unread.read_to_end(&mut response);
    assert!(response.len() < 32 << 20, "the response was cut off");
}

/// With room for one connection, the second caller is served only if the call of the first is cancelled.
#[test]
fn a_caller_that_leaves_frees_its_connection() {
    let address = start(1);
    for pause_ms in [0, 200] {
        let waiting = post(address, 5, "never");
        std::thread::sleep(Duration::from_millis(pause_ms));
        drop(waiting);
        check(post(address, 1, "7"), 200, "\r\n\r\n7");
    }
}

#[test]
fn a_truncated_body_gets_a_response() {
    let address = start(1);
    // The connection waits to be accepted until its end has arrived too.
    let first = TcpStream::connect(address).expect("it listens");
    let truncated = post(address, 9, "7");
    truncated.shutdown(std::net::Shutdown::Write).expect("it is connected");
    drop(first);
    check(truncated, 400, "truncated");
}

#[test]
fn pipelined_requests_are_answered_in_order() {
    let mut stream = TcpStream::connect(start(1)).expect("it listens");
    let request = |body, more| format!("POST /in HTTP/1.1\r\n{more}Content-Length: 1\r\n\r\n{body}");
    let all = request('7', "") + &request('8', "Connection: close\r\n");
    stream.write_all(all.as_bytes()).expect("it reads");
    check(stream, 200, "\r\n\r\n7HTTP/1.1 200");
}

#[test]
fn a_byte_order_mark_is_ignored() {
    check(post(start(1), 4, "\u{feff}7"), 200, "\r\n\r\n7");
}

#[test]
fn connections_are_dealt_to_all_threads() {
    let address = start(10);
    let thread = |_| {
        let mut response = String::new();
        post(address, 6, "thread").read_to_string(&mut response).expect("the connection is closed in time");
        response.split_once("ThreadId").expect("it is answered").1.to_string()
    };
    assert_eq!((0..6).map(thread).collect::<std::collections::BTreeSet<_>>().len(), 3);
}
