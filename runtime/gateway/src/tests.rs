//! The limits of a gateway, over connections on the loopback interface. Its program returns each body.

mod exposure;
mod http2;

use super::*;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

/// The program of the gateway at this address.
struct Echo(SocketAddr);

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

    fn invoke(&self, _: Target, body: &str, metadata: Metadata) -> Answer {
        let body = body.replace("caller", &format!("{:?}", metadata.caller));
        self.call(0, &body.replace("whoami", &format!("{} {:?}", self.0, metadata.idempotency_key)))
    }

    fn honors_idempotency_key(&self, _: &Target, body: &str) -> bool {
        !body.contains("plain")
    }

    fn watch(&self, _: &'static str) -> application::Watch<String> {
        unreachable!("there are no outputs")
    }
}

/// Starts a gateway with three threads, for bodies of 100,000 bytes and transfers of one second, which ends with the tests.
fn start(connections_max: usize) -> SocketAddr {
    start_with(connections_max, Relay::among_others(None)).0
}

/// Starts a gateway like [`start`], which also serves `connections_max` requests at once over HTTP/2. Its
/// connections may be idle for three seconds, and the pages of `app.test` may call it.
fn start_with(connections_max: usize, relay: Relay) -> (SocketAddr, Arc<Relay>) {
    start_behind(None, connections_max, relay)
}

/// Starts a gateway like [`start`], whose idle and upload timeouts do not expire during a test. A connection that ends therefore has
/// another cause.
fn start_patient(connections_max: usize) -> (SocketAddr, Arc<Relay>) {
    start_changed(connections_max, Relay::among_others(None), |server| {
        server.idle_timeout = Duration::from_secs(3_600);
        server.router.uploads = crate::upload::Uploads::new(100_000, server.idle_timeout);
    })
}

fn start_behind(proxy: Option<proxy::Proxy>, connections_max: usize, relay: Relay) -> (SocketAddr, Arc<Relay>) {
    start_changed(connections_max, relay, |server| server.router.proxy = proxy)
}

fn start_changed(connections_max: usize, relay: Relay, change: impl FnOnce(&mut Server)) -> (SocketAddr, Arc<Relay>) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("there is a free port");
    let address = listener.local_addr().expect("it is bound");
    listener.set_nonblocking(true).expect("it is a socket");
    let mut server = server(address, connections_max, relay);
    change(&mut server);
    let relay = Arc::clone(&server.router.relay);
    spawn(async move { accept(server, TcpListener::from_std(listener).expect("it is a socket")).await.is_ok() });
    (address, relay)
}

fn server(address: SocketAddr, connections_max: usize, relay: Relay) -> Server {
    let gateway = Gateway { service: Arc::new(Echo(address)), inputs: vec!["in"], outputs: &[], document: "" };
    let (relay, transfer_timeout, idle_timeout) = (Arc::new(relay), Duration::from_secs(1), Duration::from_secs(3));
    let settings =
        Settings::default().body_bytes(100_000).transfer_timeout(transfer_timeout).allow_origin("https://app.test/");
    let (router, connections) =
        (Router::with_relay(gateway, settings, relay), Arc::new(Semaphore::new(connections_max)));
    let streams = Semaphore::new(connections_max);
    Server { router, transfer_timeout, idle_timeout, connections, streams, threads: 3, throttle: None }
}

fn spawn<T: Send + 'static>(task: impl Future<Output = T> + Send + 'static) -> std::thread::JoinHandle<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("there is an event loop");
    std::thread::spawn(move || runtime.block_on(task))
}

/// Sends `body`, which is incomplete if `declared` is larger.
fn post(address: SocketAddr, declared: usize, body: &str) -> TcpStream {
    send(address, &format!("Content-Length: {declared}\r\n\r\n{body}"))
}

fn send(address: SocketAddr, rest: &str) -> TcpStream {
    send_raw(address, &format!("POST /in HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{rest}"))
}

fn send_raw(address: SocketAddr, requests: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).expect("it listens");
    stream.set_read_timeout(Some(Duration::from_secs(30))).expect("it is a socket");
    stream.write_all(requests.as_bytes()).expect("it reads");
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
    let chunked = format!("Transfer-Encoding: chunked\r\n\r\n10000\r\n{chunk}\r\n10000\r\n{chunk}");
    check(send(address, &chunked), 413, "100000");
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
    let request = |body, more| format!("POST /in HTTP/1.1\r\nHost: localhost\r\n{more}Content-Length: 1\r\n\r\n{body}");
    let all = request('7', "") + &request('8', "Connection: close\r\n");
    check(send_raw(start(1), &all), 200, "\r\n\r\n7HTTP/1.1 200");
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

/// Sends a request without closing the connection, and returns the head of the response. `7` is the body of both.
fn keep_alive(stream: &mut TcpStream, method: &str, headers: &str) -> String {
    stream.set_read_timeout(Some(Duration::from_secs(30))).expect("it is a socket");
    let request = format!("{method} /in HTTP/1.1\r\nHost: localhost\r\n{headers}Content-Length: 1\r\n\r\n7");
    stream.write_all(request.as_bytes()).expect("it reads");
    let mut response = [0; 1_000];
    let length = stream.read(&mut response).expect("it responds");
    String::from_utf8_lossy(&response[..length]).into()
}

/// A proxy that reuses a connection which the gateway has just closed reports 502.
#[test]
fn idle_connections_outlast_the_transfer_timeout() {
    let mut stream = TcpStream::connect(start_patient(10).0).expect("it listens");
    assert!(keep_alive(&mut stream, "POST", "").starts_with("HTTP/1.1 200"));
    std::thread::sleep(Duration::from_millis(1_500));
    assert!(keep_alive(&mut stream, "POST", "").starts_with("HTTP/1.1 200"));
}

#[test]
fn idle_connections_end_after_the_idle_timeout() {
    let mut stream = TcpStream::connect(start(10)).expect("it listens");
    assert!(keep_alive(&mut stream, "POST", "").starts_with("HTTP/1.1 200"));
    assert_eq!(stream.read(&mut [0]).expect("it is closed in time"), 0);
}

#[test]
fn idle_connections_make_room_for_waiting_callers() {
    let address = start_patient(1).0;
    let mut idle = TcpStream::connect(address).expect("it listens");
    keep_alive(&mut idle, "POST", "");
    check(post(address, 1, "7"), 200, "7");
}

#[test]
fn allowed_origins_get_cors_headers() {
    let address = start(10);
    let ask = |method, origin: &str| {
        let headers = format!("Origin: {origin}\r\nAccess-Control-Request-Headers: idempotency-key\r\n");
        keep_alive(&mut TcpStream::connect(address).expect("it listens"), method, &headers)
    };
    let allowed = "access-control-allow-origin: https://app.test\r\n";
    let preflight = ask("OPTIONS", "https://app.test");
    assert!(preflight.starts_with("HTTP/1.1 200") && preflight.contains(allowed), "{preflight}");
    assert!(preflight.contains("access-control-allow-headers: idempotency-key"), "{preflight}");
    let called = ask("POST", "https://app.test");
    assert!(called.contains(allowed), "{called}");
    assert!(!ask("OPTIONS", "https://other.test").contains("access-control-allow"));
    assert!(ask("POST", "https://other.test").starts_with("HTTP/1.1 403"));
}

#[test]
fn a_stopping_gateway_answers_and_closes_the_connection() {
    let (address, relay) = start_with(10, Relay::among_others(None));
    let mut stream = TcpStream::connect(address).expect("it listens");
    assert!(!keep_alive(&mut stream, "POST", "").contains("connection: close"));
    let leaving = Arc::clone(&relay);
    spawn(async move { leaving.leave().await });
    spawn(async move { relay.left().await }).join().expect("it begins to leave");
    let response = keep_alive(&mut stream, "POST", "");
    assert!(response.starts_with("HTTP/1.1 200") && response.contains("connection: close"), "{response}");
}

#[test]
fn a_held_request_times_out_with_a_known_outcome() {
    let (address, relay) = start_with(10, Relay::among_others(None).holding_at_most(Duration::from_millis(50)));
    relay.hold(true);
    check(send(address, "Content-Length: 0\r\n\r\n"), 504, r#""unknown":false"#);
}

#[test]
fn held_requests_are_forwarded_to_the_successor() {
    let successor = start(10);
    let (address, relay) = start_with(10, Relay::among_others(Some(successor.to_string())));
    relay.hold(true);
    let held = send(address, "Idempotency-Key: k1\r\nContent-Length: 6\r\n\r\nwhoami");
    std::thread::sleep(Duration::from_millis(100));
    spawn(async move { relay.leave().await });
    check(held, 200, &format!("\r\n\r\n{successor} Some(\"k1\")"));
}

#[test]
fn an_input_that_cannot_honor_a_key_refuses_it() {
    let address = start(10);
    let ambiguous = "Idempotency-Key: a\r\nIdempotency-Key: b\r\n";
    let call =
        |headers: &str, body: &str| send(address, &format!("{headers}Content-Length: {}\r\n\r\n{body}", body.len()));
    check(call("Idempotency-Key: a\r\n", "plain"), 400, "cannot honor the header Idempotency-Key");
    check(call("", "plain whoami"), 200, &format!("plain {address} None"));
    check(call("Idempotency-Key: a\r\n", "keyed whoami"), 200, &format!("keyed {address} Some("));
    check(call(ambiguous, "keyed"), 400, "has several values");
}

#[test]
fn connections_have_no_nagle_delay() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("there is a free port");
    let address = listener.local_addr().expect("it is bound");
    let (_caller, (accepted, _)) = (TcpStream::connect(address), listener.accept().expect("it has a caller"));
    let served = accepted.set_nonblocking(true).and_then(|()| accepted.try_clone()).expect("it is a socket");
    let serving = spawn(async move {
        let server = Arc::new(server(address, 1, Relay::among_others(None)));
        let permit = Arc::clone(&server.connections).try_acquire_owned().expect("it is the first");
        Workers::start(1).expect("it needs no thread").serve(server, served.try_into().expect("a socket"), permit);
    });
    serving.join().expect("it is served");
    assert!(accepted.nodelay().expect("it is a socket"));
}

#[test]
fn every_route_checks_the_host() {
    let address = start(10);
    let ask = |head: String| send_raw(address, &format!("{head}\r\nConnection: close\r\n\r\n"));
    for route in ["POST /in", "GET /metrics"] {
        check(ask(format!("{route} HTTP/1.1\r\nHost: other.test:{}", address.port())), 403, "--allow-origin");
        check(ask(format!("{route} HTTP/1.1")), 400, "one header Host");
        check(ask(format!("{route} HTTP/1.1\r\nHost: a\r\nHost: b")), 400, "one header Host");
    }
}

#[test]
fn compressed_bodies_are_unsupported() {
    check(send(start(1), "Content-Encoding: gzip\r\nContent-Length: 1\r\n\r\n7"), 415, "accept-encoding: identity");
}

#[test]
fn only_a_proxy_with_the_secret_names_the_caller() {
    let call = |address, headers: &str| send(address, &format!("{headers}Content-Length: 6\r\n\r\ncaller"));
    let (secret, ada) = ("Suki-Proxy-Secret: 0123456789abcdef\r\n", "Suki-Caller: ada\r\n");
    let proxy = proxy::Proxy::new("0123456789abcdef".into(), None);
    let behind = |next| start_behind(Some(proxy.clone()), 10, Relay::among_others(next));
    let (address, both) = (behind(None).0, [secret, ada].concat());
    check(call(start(10), &both), 200, "None");
    check(call(address, &both), 200, "Some(\"ada\")");
    check(call(address, secret), 200, "None");
    check(call(address, &[secret, ada, ada].concat()), 400, "one value");
    for wrong in [ada, &both.replace("def", "de"), &both.replace("def", "deg")] {
        check(call(address, wrong), 403, "through the proxy");
    }

    let (stopping, relay) = behind(Some(address.to_string()));
    relay.hold(true);
    let held = call(stopping, &both);
    spawn(async move { relay.leave().await });
    check(held, 200, "Some(\"ada\")");
}
