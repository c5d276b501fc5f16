//! From a request to its response.

use crate::Server;
use crate::body::Content;
use crate::service::{Failure, Service};
use hyper::body::Incoming;
use hyper::header::{ALLOW, CACHE_CONTROL, CONNECTION, CONTENT_TYPE, HOST, HeaderMap, LOCATION, ORIGIN};
use hyper::{Method, Request, Response, StatusCode};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use suki_runtime::client::application::Error;

/// The path of the description.
const DOCUMENT: &str = "openapi.json";
/// The path that answers when no request is under way, while new ones are held back. No input begins with a dot.
const REST: &str = ".rest";

/// What is served.
pub struct Gateway {
    /// The program.
    pub service: Arc<dyn Service>,
    /// The names of its inputs.
    pub inputs: Vec<&'static str>,
    /// The names of its outputs.
    pub outputs: &'static [&'static str],
    /// The OpenAPI document.
    pub document: &'static str,
}

/// Why there is no answer: the status, and an object that says it.
pub type Refused = (StatusCode, Value);

/// Responds to one request, and sets `is_uploading` while it reads the body.
pub async fn respond(
    server: &Server,
    request: Request<Incoming>,
    is_uploading: &AtomicBool,
) -> Result<Response<Content>, Infallible> {
    if let Some(mut throttle) = server.throttle.as_ref().and_then(|throttle| throttle.lock().ok()) {
        throttle.throttle();
    }
    let relay = &server.relay;
    if request.uri().path().trim_start_matches('/') == REST {
        let status = if relay.is_at_rest().await { StatusCode::OK } else { StatusCode::CONFLICT };
        return Ok(text(status, ""));
    }
    // Whoever only watches would be under way for ever.
    let call = if request.method() == Method::POST { relay.enter().await } else { None };
    if call.is_none() && (request.method() == Method::POST || relay.is_leaving()) {
        tokio::time::sleep(relay.moment).await;
        return Ok(sent_on(request.uri().path()));
    }
    let responded = answer(server, request, is_uploading).await;
    Ok(responded.unwrap_or_else(|(status, problem)| {
        let mut response = text(status, problem.to_string());
        if status == StatusCode::METHOD_NOT_ALLOWED {
            let other = if problem["method"] == "POST" { "POST" } else { "GET" };
            response.headers_mut().insert(ALLOW, hyper::header::HeaderValue::from_static(other));
        }
        response
    }))
}

/// Asks for the same request at the same address, over another connection: others serve there.
fn sent_on(place: &str) -> Response<Content> {
    let mut response = text(StatusCode::TEMPORARY_REDIRECT, "");
    let headers = response.headers_mut();
    // What was a request is a valid value.
    headers.extend(hyper::header::HeaderValue::from_str(place).ok().map(|place| (LOCATION, place)));
    headers.insert(CONNECTION, hyper::header::HeaderValue::from_static("close"));
    response
}

async fn answer(
    server: &Server,
    request: Request<Incoming>,
    is_uploading: &AtomicBool,
) -> Result<Response<Content>, Refused> {
    let gateway = &server.gateway;
    let name = decoded(request.uri().path().trim_start_matches('/'));
    let input = gateway.inputs.iter().position(|input| *input == name);
    let output = gateway.outputs.iter().find(|output| **output == name);
    match (request.method(), input, output) {
        (&Method::GET, _, _) if name == DOCUMENT => Ok(text(StatusCode::OK, gateway.document)),
        (&Method::POST, Some(input), _) => {
            check_origin(request.headers())?;
            is_uploading.store(true, Ordering::Relaxed);
            let uploaded = server.uploads.read(request.into_body()).await;
            is_uploading.store(false, Ordering::Relaxed);
            let (body, _memory) = uploaded?;
            match gateway.service.call(input, &body).await {
                Ok(Some(answer)) => answered(answer),
                Ok(None) => Ok(text(StatusCode::ACCEPTED, "")),
                Err(failure) => Err(failed(&failure)),
            }
        }
        (&Method::GET, _, Some(output)) => {
            let mut response = Response::new(Content::events(gateway.service.watch(output)));
            response.headers_mut().insert(CONTENT_TYPE, hyper::header::HeaderValue::from_static("text/event-stream"));
            response.headers_mut().insert(CACHE_CONTROL, hyper::header::HeaderValue::from_static("no-cache"));
            Ok(response)
        }
        (_, None, None) if name != DOCUMENT => Err(unknown(gateway, &name)),
        (_, input, _) => {
            let method = if input.is_some() { "POST" } else { "GET" };
            let error = format!("/{name} takes {method}, not {}", request.method());
            Err((StatusCode::METHOD_NOT_ALLOWED, json!({ "error": error, "method": method })))
        }
    }
}

fn text(status: StatusCode, text: impl Into<hyper::body::Bytes>) -> Response<Content> {
    let mut response = Response::new(Content::text(text));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, hyper::header::HeaderValue::from_static("application/json"));
    response
}

fn answered(answer: String) -> Result<Response<Content>, Refused> {
    let Some(why) = suki_runtime::client::json::failure(&answer) else { return Ok(text(StatusCode::OK, answer)) };
    let error = format!("the request was applied, but its reply cannot be written as JSON: {why}");
    Err((StatusCode::BAD_GATEWAY, json!({ "error": error, "unknown": true })))
}

fn unknown(gateway: &Gateway, name: &str) -> Refused {
    let quoted = |names: &[&str]| names.iter().map(|name| format!("/{name}")).collect::<Vec<_>>().join(", ");
    let (inputs, outputs) = (quoted(&gateway.inputs), quoted(gateway.outputs));
    let error = format!("unknown path /{name}: the routes are POST {inputs}, and GET {outputs}, /{DOCUMENT}");
    (StatusCode::NOT_FOUND, json!({ "error": error, "inputs": gateway.inputs, "outputs": gateway.outputs }))
}

fn failed(failure: &Failure) -> Refused {
    match failure {
        Failure::Json(bad) => {
            let (line, column) = bad.place();
            (StatusCode::BAD_REQUEST, json!({ "error": bad.words(), "line": line, "column": column }))
        }
        Failure::Call(error) => {
            let status = match error {
                Error::TimedOut { .. } => StatusCode::GATEWAY_TIMEOUT,
                Error::Failed => StatusCode::INTERNAL_SERVER_ERROR,
                Error::Refused(_) | Error::RequestTooLong { .. } => StatusCode::PAYLOAD_TOO_LARGE,
                Error::ReplyTooLong { .. } => StatusCode::BAD_GATEWAY,
                _ => StatusCode::SERVICE_UNAVAILABLE,
            };
            (status, json!({ "error": error.to_string(), "unknown": error.is_unknown() }))
        }
    }
}

/// Browsers say which page a request comes from. Pages of other sites could change the state of a program on the reader's
/// machine.
fn check_origin(headers: &HeaderMap) -> Result<(), Refused> {
    let read = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let Some(origin) = read(ORIGIN) else { return Ok(()) };
    if origin.split_once("://").map(|(_, host)| host) == read(HOST) {
        return Ok(());
    }
    Err((StatusCode::FORBIDDEN, json!({ "error": format!("cross-origin requests from {origin} are not allowed") })))
}

/// A path without percent-encoding.
fn decoded(path: &str) -> Cow<'_, str> {
    if !path.contains('%') {
        return path.into();
    }
    let mut bytes = Vec::with_capacity(path.len());
    let mut rest = path.as_bytes();
    while let [first, after @ ..] = rest {
        let code = after.get(..2).and_then(|code| u8::from_str_radix(std::str::from_utf8(code).ok()?, 16).ok());
        match code.filter(|_| *first == b'%') {
            Some(byte) => {
                bytes.push(byte);
                rest = &after[2..];
            }
            None => {
                bytes.push(*first);
                rest = after;
            }
        }
    }
    String::from_utf8_lossy(&bytes).into_owned().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_decoded() {
        let check = |path, name: &str| assert_eq!(decoded(path), name);
        check("requests", "requests");
        check("two%20words%2f%C3%A9", "two words/é");
        check("100%", "100%");
        check("%zz%4", "%zz%4");
    }

    #[test]
    fn pages_of_other_sites_are_refused() {
        let check = |origin: Option<&'static str>| {
            let mut headers = HeaderMap::new();
            headers.insert(HOST, hyper::header::HeaderValue::from_static("localhost:8080"));
            headers.extend(origin.map(|origin| (ORIGIN, hyper::header::HeaderValue::from_static(origin))));
            check_origin(&headers).is_ok()
        };
        assert!(check(None) && check(Some("http://localhost:8080")));
        assert!(!check(Some("http://example.org")) && !check(Some("null")));
    }

    #[test]
    fn a_reply_without_a_json_form_is_an_error() {
        use suki_runtime::client::json::write;
        let (status, problem) =
            answered(write(&std::collections::BTreeMap::from([((1, 2), 3)]))).err().expect("an error");
        assert_eq!((status.as_u16(), &problem["unknown"]), (502, &json!(true)));
        assert!(problem.to_string().contains("key must be a string"), "{problem}");
        assert!(answered(write(&None::<u8>)).is_ok());
    }

    #[test]
    fn messages_above_the_limit_name_it() {
        let (bytes, limit) = (3_000_000, 1 << 20);
        for (error, expected) in
            [(Error::RequestTooLong { bytes, limit }, 413), (Error::ReplyTooLong { bytes, limit }, 502)]
        {
            let (status, problem) = failed(&Failure::Call(error));
            assert_eq!((status.as_u16(), &problem["unknown"]), (expected, &json!(expected == 502)));
            assert!(problem.to_string().contains("the limit is 1048576"), "{problem}");
        }
    }

    #[test]
    fn a_time_out_says_that_the_outcome_is_unknown() {
        let after = std::time::Duration::from_secs(1);
        let (status, problem) = failed(&Failure::Call(Error::TimedOut { after, missing: None }));
        assert_eq!((status.as_u16(), &problem["unknown"]), (504, &json!(true)));
        let (status, problem) = failed(&Failure::Call(Error::Busy { after, missing: None }));
        assert_eq!((status.as_u16(), &problem["unknown"]), (503, &json!(false)));
    }
}
