//! Programs that run inside the test, and are called through a gateway that is mounted in axum.

#![allow(missing_docs, dead_code, reason = "the programs of tests have methods that only their clients name")]

mod board;
mod embedded;
mod gallery;
mod generated;
mod monitoring;
mod services;

use axum::Router;
use axum::response::Response;
use hyper::Request;
use hyper::body::Body;
use serde_json::Value;
use std::pin::Pin;
use std::time::{Duration, Instant};
use suki::http::Gateway;
use suki::{Embedded, Options, Protocol};
use suki_examples::{checkout, jobq, store};
use tower_service::Service;

/// The time that anything may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);

fn block_on<T>(test: impl Future<Output = T>) -> T {
    // `tracing` disables a call site permanently if its first use coincides with the installation of the subscriber.
    monitoring::recorder();
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("there is an event loop").block_on(test)
}

/// Returns the next piece of a response.
async fn next_piece(response: &mut Response) -> Option<String> {
    let frame = std::future::poll_fn(|context| Pin::new(response.body_mut()).poll_frame(context));
    let frame = tokio::time::timeout(PATIENCE, frame).await.expect("it arrives in time")?.expect("it never fails");
    Some(String::from_utf8_lossy(frame.data_ref()?).into())
}

/// An application that has a gateway under `/api`.
struct App(Router);

impl App {
    async fn connect<Places>(program: impl Protocol<Places>, nodes: &Embedded) -> App {
        let options = Options { timeout: PATIENCE, ..Options::new(nodes.addresses()) };
        App(Router::new().nest_service("/api", Gateway::connect(program, options).await.expect("the nodes run")))
    }

    /// Sends a `request` such as `GET /health`.
    async fn send(&self, request: &str, headers: &[(&str, &str)], body: &str) -> Response {
        let (method, path) = request.split_once(' ').expect("it has both");
        let request = Request::builder().method(method).uri(format!("/api{path}"));
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let Ok(response) = self.0.clone().call(request.body(body.to_string()).expect("it is valid")).await;
        response
    }

    /// Returns the status and the body of a response.
    async fn text(&self, request: &str, headers: &[(&str, &str)], body: &str) -> (u16, String) {
        let mut response = self.send(request, headers, body).await;
        (response.status().as_u16(), next_piece(&mut response).await.unwrap_or_default())
    }

    async fn json(&self, request: &str, headers: &[(&str, &str)], body: Value) -> (u16, Value) {
        let (status, text) = self.text(request, headers, &body.to_string()).await;
        (status, serde_json::from_str(&text).unwrap_or_default())
    }

    /// Repeats a `request` without a body until its response has all `expected` parts, and returns its status.
    async fn wait_for(&self, request: &str, expected: &[&str]) -> u16 {
        let began = Instant::now();
        loop {
            let (status, text) = self.text(request, &[], "").await;
            if expected.iter().all(|part| text.contains(part)) {
                return status;
            }
            assert!(began.elapsed() < PATIENCE, "{expected:?} is not in {text}");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
}
