//! Forwards the requests that a stopping gateway has held to its successor.
//!
//! The processes may have changed their messages meanwhile, so only a new gateway can serve these requests.

use crate::headers::{IDEMPOTENCY_KEY, TRACEPARENT};
use crate::load::http::exchange;
use crate::proxy;
use crate::respond::{Refused, refused};
use hyper::StatusCode;
use hyper::http::request::Parts;
use serde_json::json;
use std::time::Duration;
use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout_at};

/// The time for a response. Kubernetes kills a pod 30 s after SIGTERM.
const RESPONSE_MAX: Duration = Duration::from_secs(20);
/// The time for finding a gateway that takes the request.
const CONNECT_MAX: Duration = Duration::from_secs(10);
/// The time for one attempt to connect, and the pause after one that fails.
const ATTEMPT: (Duration, Duration) = (Duration::from_secs(2), Duration::from_millis(200));

/// Sends a request to the gateways at `address`. Returns the status and the body of the response.
///
/// # Errors
/// No gateway took the request in time, or its response did not arrive.
pub async fn forward(address: &str, head: &Parts, body: &str) -> Result<(StatusCode, String), Refused> {
    let (began, mut request) = (Instant::now(), format!("POST {} HTTP/1.1\r\nHost: {address}\r\n", head.uri.path()));
    for name in [IDEMPOTENCY_KEY, TRACEPARENT, proxy::SECRET, proxy::CALLER] {
        for value in head.headers.get_all(name) {
            request.push_str(&format!("{name}: {}\r\n", String::from_utf8_lossy(value.as_bytes())));
        }
    }
    request.push_str(&format!("Connection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len()));
    while began.elapsed() < CONNECT_MAX {
        if let Ok(Ok(stream)) = tokio::time::timeout(ATTEMPT.0, TcpStream::connect(address)).await {
            let response = timeout_at(began + RESPONSE_MAX, exchange(&mut BufReader::new(stream), &request)).await;
            match response.unwrap_or_else(|late| Err(late.into())) {
                // That gateway is stopping too, and has not sent the request.
                Ok((StatusCode::TEMPORARY_REDIRECT, _)) => {}
                Ok(response) => return Ok(response),
                Err(error) => {
                    let error = format!(
                        "the next gateway did not respond ({error}): the request may or may not have been applied"
                    );
                    return Err((StatusCode::GATEWAY_TIMEOUT, json!({ "error": error, "unknown": true })));
                }
            }
        }
        sleep(ATTEMPT.1).await;
    }
    Err(refused(
        StatusCode::SERVICE_UNAVAILABLE,
        &format!("not sent: this gateway is stopping, and none responds at {address}"),
    ))
}
