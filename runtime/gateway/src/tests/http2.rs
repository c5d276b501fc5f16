//! The limits of a gateway over HTTP/2.

use super::{SocketAddr, spawn, start, start_patient};
use h2::client::{ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use hyper::Request;
use hyper::body::Bytes;
use hyper::http::request::Builder;
use std::future::poll_fn;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

/// A connection, and the task that ends with it.
struct Caller(SendRequest<Bytes>, JoinHandle<Result<(), h2::Error>>);

impl Caller {
    async fn connect(address: SocketAddr) -> Caller {
        let stream = TcpStream::connect(address).await.expect("it listens");
        let mut builder = h2::client::Builder::new();
        // Otherwise it may exceed the limit of the gateway before it has learned it.
        builder.initial_max_send_streams(100);
        let (sender, connection) =
            builder.initial_connection_window_size(1 << 20).handshake(stream).await.expect("it speaks HTTP/2");
        Caller(sender, tokio::spawn(connection))
    }

    /// Sends the headers and the start of a body.
    async fn begin(&self, head: Builder, body: &str, is_complete: bool) -> (ResponseFuture, SendStream<Bytes>) {
        let mut sender = self.0.clone().ready().await.expect("the connection is open");
        let (response, mut stream) =
            sender.send_request(head.body(()).expect("it is valid"), false).expect("it is open");
        stream.send_data(Bytes::copy_from_slice(body.as_bytes()), is_complete).expect("it is open");
        (response, stream)
    }

    async fn post(&self, body: &str) -> ResponseFuture {
        self.begin(head(), body, true).await.0
    }
}

fn head() -> Builder {
    Request::post("http://localhost/in")
}

async fn read(mut body: RecvStream) -> Result<String, h2::Error> {
    let mut bytes = Vec::new();
    while let Some(data) = body.data().await.transpose()? {
        body.flow_control().release_capacity(data.len())?;
        bytes.extend_from_slice(&data);
    }
    Ok(String::from_utf8_lossy(&bytes).into())
}

/// Checks the status and a part of the body, which it returns.
async fn check(response: ResponseFuture, status: u16, text: &str) -> String {
    let (head, body) = response.await.expect("it responds").into_parts();
    let body = read(body).await.expect("the body is complete");
    assert!(head.status == status && body.contains(text) && head.headers.contains_key("date"), "{head:?} {body:.300}");
    body
}

fn run(test: impl Future<Output = ()> + Send + 'static) {
    spawn(async { timeout(Duration::from_secs(60), test).await.expect("it ends in time") }).join().expect("it passes");
}

#[test]
fn requests_overtake_one_that_waits() {
    run(async {
        let caller = Caller::connect(start(2_000)).await;
        let (_waiting, mut responses) = (caller.post("never").await, Vec::new());
        // More than a connection takes at once.
        for number in 0..1_500 {
            responses.push(caller.post(&format!("[{number}]")).await);
        }
        for (number, response) in responses.into_iter().enumerate() {
            check(response, 200, &format!("[{number}]")).await;
        }
    });
}

#[test]
fn bodies_may_be_empty_or_larger_than_the_window() {
    run(async {
        let caller = Caller::connect(start(10)).await;
        assert_eq!(check(caller.post("").await, 200, "").await, "");
        assert_eq!(check(caller.post("large").await, 200, " ").await.len(), 32 << 20);
        // Only two of these have memory at a time.
        let mut responses = Vec::new();
        for _ in 0..8 {
            responses.push(caller.post(&"7".repeat(100_000)).await);
        }
        for response in responses {
            assert_eq!(check(response, 200, "777").await.len(), 100_000);
        }
    });
}

#[test]
fn a_refused_request_leaves_the_connection_open() {
    run(async {
        let caller = Caller::connect(start(10)).await;
        let (declared, _stream) = caller.begin(head().header("content-length", "1000000000"), "", false).await;
        check(declared, 413, "limit of 100000 bytes").await;
        check(caller.post(&" ".repeat(300_000)).await, 413, "limit of 100000 bytes").await;
        let (stalled, _stream) = caller.begin(head(), "7", false).await;
        check(stalled, 408, "within 1 s").await;
        assert_eq!(check(caller.begin(head().method("HEAD"), "", true).await.0, 405, "").await, "");
        check(caller.post("7").await, 200, "7").await;
    });
}

/// curl and httpx discard the response if its stream is reset while they are sending.
#[test]
fn the_body_of_a_refused_request_may_still_be_sent() {
    run(async {
        let caller = Caller::connect(start(10)).await;
        let began = Instant::now();
        let (response, mut stream) = caller.begin(head().uri("http://localhost/nowhere"), "7", false).await;
        check(response, 404, "nowhere").await;
        let reset = timeout(Duration::from_millis(200), poll_fn(|context| stream.poll_reset(context))).await;
        // On a busy machine the grace period may be over already.
        assert!(reset.is_err() || began.elapsed() >= crate::socket::LINGER, "{reset:?}");
        assert_eq!(poll_fn(|context| stream.poll_reset(context)).await.ok(), Some(h2::Reason::NO_ERROR));
    });
}

/// With room for one request, the next is served only once the previous one has been dropped.
#[test]
fn cancelled_and_unread_requests_free_their_place() {
    run(async {
        let caller = Caller::connect(start(1)).await;
        let waiting = caller.post("never").await;
        check(caller.post("7").await, 503, "not sent").await;
        drop(waiting);
        let metrics = loop {
            let response = caller.begin(Request::get("http://localhost/metrics"), "", true).await.0;
            let response = response.await.expect("it responds");
            if response.status() == 200 {
                break read(response.into_body()).await.expect("the body is complete");
            }
            sleep(Duration::from_millis(10)).await;
        };
        assert!(metrics.contains(r#"{route="/in",status="503"} 1"#), "{metrics}");
        let unread = caller.post("large").await.await.expect("it responds");
        assert_eq!(unread.status(), 200);
        while caller.post("7").await.await.expect("it responds").status() != 200 {
            sleep(Duration::from_millis(100)).await;
        }
        assert!(read(unread.into_body()).await.is_err_and(|error| error.is_reset()));
    });
}

/// With room for one connection, the last caller is served only once those before it have been dropped.
#[test]
fn silent_callers_free_their_connections() {
    run(async {
        let address = start(1);
        let mut silent = Vec::new();
        for start in ["PR", "PRI * HTTP", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"] {
            silent.push(TcpStream::connect(address).await.expect("it listens"));
            silent.last_mut().expect("it was added").write_all(start.as_bytes()).await.expect("it reads");
        }
        check(Caller::connect(address).await.post("7").await, 200, "7").await;
        for mut stream in silent {
            stream.read_to_end(&mut Vec::new()).await.expect("it was closed");
        }
    });
}

#[test]
fn an_idle_connection_ends_after_the_idle_timeout_and_a_busy_one_stays() {
    run(async {
        let address = start(10);
        let (idle, busy) = (Caller::connect(address).await, Caller::connect(address).await);
        let (_waiting, began) = (busy.post("never").await, Instant::now());
        check(idle.post("7").await, 200, "7").await;
        idle.1.await.expect("it does not panic").expect("the end is orderly");
        assert!(began.elapsed() >= Duration::from_secs(3), "{:?}", began.elapsed());
        check(busy.post("7").await, 200, "7").await;
    });
}

#[test]
fn a_stopping_gateway_answers_and_ends_the_connection() {
    run(async {
        let (address, relay) = start_patient(10);
        let early = Caller::connect(address).await;
        let (response, mut stream) = early.begin(head(), "7", false).await;
        check(early.post("6").await, 200, "6").await;
        tokio::spawn(async move { relay.leave().await });
        sleep(Duration::from_millis(100)).await;
        stream.send_data("8".into(), true).expect("it is open");
        check(response, 200, "78").await;
        let late = Caller::connect(address).await;
        check(late.post("9").await, 200, "9").await;
        for caller in [early, late] {
            let ended = timeout(Duration::from_secs(30), caller.1).await.expect("it ends before the idle timeout");
            ended.expect("it does not panic").expect("the end is orderly");
        }
    });
}

#[test]
fn the_own_origin_is_that_of_the_uri() {
    run(async {
        let caller = Caller::connect(start(10)).await;
        for (origin, status) in [("http://localhost", 200), ("http://other.test", 403)] {
            check(caller.begin(head().header("origin", origin), "7", true).await.0, status, "").await;
        }
    });
}

#[test]
fn pages_can_read_that_the_gateway_is_busy() {
    run(async {
        let caller = Caller::connect(start(1)).await;
        let _waiting = caller.post("never").await;
        let busy = caller.begin(head().header("origin", "https://app.test"), "7", true).await.0;
        let busy = busy.await.expect("it responds");
        assert!(busy.status() == 503 && busy.headers().contains_key("access-control-allow-origin"), "{busy:?}");
    });
}
