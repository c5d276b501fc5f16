//! From a request to its response. The stand-alone server and the gateways that are mounted in applications share this path.

use crate::body::Content;
use crate::headers::{self, Origins};
use crate::health::Monitor;
use crate::metrics::{Metrics, Timing};
use crate::options::Settings;
use crate::proxy::Proxy;
use crate::relay::{Admission, Relay};
use crate::routes::{Route, Routes};
use crate::service::{Failure, Metadata, Service, Target};
use crate::socket::Phase;
use crate::upload::Uploads;
use hyper::body::{Body, Bytes};
use hyper::header::{self, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use serde_json::{Value, json};
use std::convert::Infallible;
use std::fmt::Display;
use std::net::SocketAddr;
use std::sync::Arc;
use suki_runtime::client::application::Error;
use suki_runtime::exposure::is_loopback;

/// The reason why a request with an idempotency key is refused.
const KEY_UNSUPPORTED: &str = "this input cannot honor the header Idempotency-Key: it stores no replies, and would apply a \
                               repeated request again; send the request without the header";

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

/// Answers the HTTP requests for a [`Gateway`], whichever server has received them.
pub struct Router {
    service: Arc<dyn Service>,
    document: &'static str,
    routes: Routes,
    origins: Origins,
    pub(crate) proxy: Option<Proxy>,
    /// Whether strangers may monitor it even if calls need a secret.
    without_tls: bool,
    pub(crate) uploads: Uploads,
    metrics: Metrics,
    monitor: Monitor,
    pub(crate) relay: Arc<Relay>,
    /// The address of the stand-alone server. An application that mounts the gateway checks hosts itself.
    pub(crate) address: Option<SocketAddr>,
}

impl Router {
    /// Creates the router of a gateway that is part of another server.
    pub fn new(gateway: Gateway, settings: Settings) -> Self {
        Self::with_relay(gateway, settings, Arc::new(Relay::among_others(None)))
    }

    /// Creates a router whose calls `relay` can hold and hand over.
    pub(crate) fn with_relay(gateway: Gateway, settings: Settings, relay: Arc<Relay>) -> Self {
        let Gateway { service, inputs, outputs, document } = gateway;
        let routes = Routes::new(&settings.path_prefix, inputs, outputs, service.methods());
        Router {
            origins: Origins(settings.origins),
            proxy: settings.proxy,
            without_tls: settings.without_tls,
            uploads: Uploads::new(settings.body_bytes, settings.transfer_timeout),
            metrics: Metrics::new(&routes.calls()),
            monitor: Monitor::new(service.connection()),
            service,
            document,
            routes,
            relay,
            address: None,
        }
    }

    /// Responds to one request. Dropping the future cancels the wait for a reply, but the request may still be applied.
    pub async fn respond<B>(&self, request: Request<B>) -> Response<Content>
    where
        B: Body<Data = Bytes, Error: Display> + Unpin,
    {
        let Ok(response) = self.respond_on(request, &Phase::default()).await;
        response
    }

    /// Responds like [`Router::respond`], and reports to the `phase` of the connection when it reads the body.
    pub(crate) async fn respond_on<B>(
        &self,
        request: Request<B>,
        phase: &Phase,
    ) -> Result<Response<Content>, Infallible>
    where
        B: Body<Data = Bytes, Error: Display> + Unpin,
    {
        let is_preflight = request.method() == Method::OPTIONS;
        let cors = self.origins.response_headers(request.headers(), is_preflight).map(Box::new);
        let host = self.address.map_or(Ok(()), |address| self.origins.check_host(&request, address));
        let mut response = match host.and_then(|()| self.routes.find(request.method(), request.uri().path())) {
            Ok(Route::Call(route, target)) => {
                let timing = self.metrics.start(route);
                let response = self.call(target, request, phase, &timing).await.unwrap_or_else(problem);
                timing.finish(response.status());
                response
            }
            Ok(Route::Events(output)) => self.events(output, request.headers()),
            Ok(Route::Document) => text(StatusCode::OK, self.document),
            // These futures are boxed, so that they do not enlarge that of a call.
            Ok(Route::Health) => Box::pin(self.health(self.may_monitor(request.headers()))).await,
            Ok(Route::Metrics) if self.may_monitor(request.headers()) => Box::pin(self.metrics()).await,
            Ok(Route::Metrics) => {
                let error = "the metrics need the header Suki-Proxy-Secret, or SUKI_METRICS_SECRET as a bearer token";
                problem(refused(StatusCode::FORBIDDEN, error))
            }
            Ok(Route::Drained) if Box::pin(self.relay.is_at_rest()).await => text(StatusCode::OK, ""),
            Ok(Route::Drained) => text(StatusCode::CONFLICT, ""),
            Err(_) if is_preflight && cors.is_some() => text(StatusCode::OK, ""),
            Err(refused) => {
                self.metrics.count_unmatched(refused.0);
                problem(refused)
            }
        };
        if let Some(cors) = cors {
            response.headers_mut().extend(*cors);
        }
        if self.relay.is_leaving() {
            // The caller's next connection leads to another gateway.
            response = with(response, header::CONNECTION, "close");
        }
        Ok(response)
    }

    /// Counts a request that the server does not admit, and returns its response.
    pub(crate) fn refuse(&self, head: &Parts, refused: Refused) -> Response<Content> {
        match self.routes.find(&head.method, head.uri.path()) {
            Ok(Route::Call(route, _)) => self.metrics.start(route).finish(refused.0),
            _ => self.metrics.count_unmatched(refused.0),
        }
        let mut response = problem(refused);
        response.headers_mut().extend(self.origins.response_headers(&head.headers, false).unwrap_or_default());
        response
    }

    async fn call<B>(
        &self,
        target: Target,
        request: Request<B>,
        phase: &Phase,
        timing: &Timing<'_>,
    ) -> Result<Response<Content>, Refused>
    where
        B: Body<Data = Bytes, Error: Display> + Unpin,
    {
        let mut metadata = headers::metadata(&request, &self.origins)?;
        if let Some(proxy) = &self.proxy {
            metadata.caller = proxy.caller(request.headers())?;
        }
        let (head, body) = request.into_parts();
        let (_in_flight, successor) = match self.relay.enter().await {
            Admission::Serve(call) => (call, None),
            Admission::Forward(call, successor) => (call, Some(successor)),
            Admission::TimedOut => {
                let error = "the service is stopped for an upgrade, and the request was not sent to it";
                return Err(refused(StatusCode::GATEWAY_TIMEOUT, error));
            }
            Admission::Redirect => {
                Box::pin(tokio::time::sleep(self.relay.moment)).await;
                return Ok(redirect(head.uri.path()));
            }
        };
        phase.set(Phase::BODY);
        let uploaded = self.uploads.read(body).await;
        phase.set(Phase::IDLE);
        let (body, _memory) = uploaded?;
        metadata.idempotency_key = headers::idempotency_key(&head.headers)?;
        if metadata.idempotency_key.is_some() && !self.service.honors_idempotency_key(&target, &body) {
            return Err(refused(StatusCode::BAD_REQUEST, KEY_UNSUPPORTED));
        }
        if let Some(successor) = successor {
            Box::pin(tokio::time::sleep(self.relay.moment)).await;
            Box::pin(crate::forward::forward(successor, &head, &body)).await.map(|(status, body)| text(status, body))
        } else {
            // The headers refer to the read buffer of the connection, which cannot be reused while they live.
            drop(head);
            self.invoke(target, &body, metadata, timing).await
        }
    }

    async fn invoke(
        &self,
        target: Target,
        body: &str,
        metadata: Metadata,
        timing: &Timing<'_>,
    ) -> Result<Response<Content>, Refused> {
        let is_method = matches!(target, Target::Method { .. });
        match self.service.invoke(target, body, metadata).await {
            Ok(Some(answer)) => {
                if is_method && answer.starts_with(r#"{"Err":"#) {
                    timing.count_error();
                }
                answered(answer)
            }
            Ok(None) => Ok(text(StatusCode::ACCEPTED, "")),
            Err(failure) => Err(failed(&failure)),
        }
    }

    fn events(&self, output: &'static str, headers: &header::HeaderMap) -> Response<Content> {
        if let Some(Err(refused)) = self.proxy.as_ref().map(|proxy| proxy.caller(headers)) {
            return problem(refused);
        }
        let is_reconnect = headers.contains_key("last-event-id");
        let response = Response::new(Content::events(self.service.watch(output), is_reconnect));
        let response =
            with(with(response, header::CONTENT_TYPE, "text/event-stream"), header::CACHE_CONTROL, "no-cache");
        // nginx would otherwise hold events until its buffer is full.
        with(response, HeaderName::from_static("x-accel-buffering"), "no")
    }

    /// Returns whether a caller may see the metrics and the members. Beyond loopback, that needs a secret like a call.
    fn may_monitor(&self, headers: &header::HeaderMap) -> bool {
        let is_local = self.address.is_none_or(|address| is_loopback(address.ip()));
        is_local || self.without_tls || self.proxy.as_ref().is_some_and(|proxy| proxy.admits_scraper(headers))
    }

    async fn health(&self, shows_details: bool) -> Response<Content> {
        if self.relay.is_leaving() {
            let body = json!({ "healthy": false, "error": "the gateway is stopping" });
            return text(StatusCode::SERVICE_UNAVAILABLE, body.to_string());
        }
        let health = self.monitor.health().await;
        let status = if health.problem.is_none() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        let body = if shows_details { health.json() } else { json!({ "healthy": health.problem.is_none() }) };
        text(status, body.to_string())
    }

    async fn metrics(&self) -> Response<Content> {
        let health = self.monitor.health().await;
        let response = text(StatusCode::OK, self.metrics.text(self.relay.in_flight(), &health));
        with(response, header::CONTENT_TYPE, "text/plain; version=0.0.4")
    }
}

/// Describes a request that was not sent to the program, so that its outcome is known.
pub fn refused(status: StatusCode, error: &str) -> Refused {
    (status, json!({ "error": error, "unknown": false }))
}

fn problem((status, body): Refused) -> Response<Content> {
    let response = text(status, body.to_string());
    match status {
        StatusCode::METHOD_NOT_ALLOWED if body["method"] == "POST" => with(response, header::ALLOW, "POST"),
        StatusCode::METHOD_NOT_ALLOWED => with(response, header::ALLOW, "GET"),
        StatusCode::UNSUPPORTED_MEDIA_TYPE => with(response, header::ACCEPT_ENCODING, "identity"),
        _ => response,
    }
}

/// Asks for the same request on another connection. The location is relative, because a proxy may have removed a prefix.
fn redirect(path: &str) -> Response<Content> {
    let mut response = text(StatusCode::TEMPORARY_REDIRECT, "");
    let location = HeaderValue::from_str(&format!("./{}", path.rsplit('/').next().unwrap_or(path)));
    response.headers_mut().extend(location.ok().map(|location| (header::LOCATION, location)));
    response
}

fn with(mut response: Response<Content>, name: HeaderName, value: &'static str) -> Response<Content> {
    response.headers_mut().insert(name, HeaderValue::from_static(value));
    response
}

fn text(status: StatusCode, text: impl Into<Bytes>) -> Response<Content> {
    let mut response = Response::new(Content::text(text));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, const { HeaderValue::from_static("application/json") });
    response
}

fn answered(answer: String) -> Result<Response<Content>, Refused> {
    let Some(why) = suki_runtime::client::json::failure(&answer) else { return Ok(text(StatusCode::OK, answer)) };
    let error = format!("the request was applied, but its reply cannot be written as JSON: {why}");
    Err((StatusCode::BAD_GATEWAY, json!({ "error": error, "unknown": true })))
}

fn failed(failure: &Failure) -> Refused {
    match failure {
        Failure::Json(bad) => {
            let (line, column) = bad.place();
            (StatusCode::BAD_REQUEST, json!({ "error": bad.words(), "line": line, "column": column }))
        }
        Failure::Call(error) => {
            let status = match error {
                Error::TimedOut { .. } | Error::Unacknowledged { .. } => StatusCode::GATEWAY_TIMEOUT,
                Error::Failed => StatusCode::INTERNAL_SERVER_ERROR,
                Error::Refused(_) | Error::RequestTooLong { .. } => StatusCode::PAYLOAD_TOO_LARGE,
                Error::ReplyTooLong { .. } | Error::UnreadableResult(_) => StatusCode::BAD_GATEWAY,
                Error::InvalidIdempotencyKey(_) | Error::Rejected(_) => StatusCode::BAD_REQUEST,
                Error::IdempotencyKeyReused => StatusCode::UNPROCESSABLE_ENTITY,
                _ => StatusCode::SERVICE_UNAVAILABLE,
            };
            (status, json!({ "error": error.to_string(), "unknown": error.is_unknown() }))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_without_a_json_form_is_an_error() {
        use suki_runtime::client::json::write;
        let (status, problem) =
            answered(write(&std::collections::BTreeMap::from([((1, 2), 3)]))).err().expect("an error");
        assert_eq!((status.as_u16(), &problem["unknown"]), (502, &json!(true)));
        assert!(problem.to_string().contains("key must be a string"), "{problem}");
        assert!(answered(write(&None::<u8>)).is_ok());
        assert!(answered(write(&Some(f64::NAN))).is_err());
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
        let (status, problem) =
            failed(&Failure::Call(Error::Unacknowledged { process: "p".into(), why: "late".into() }));
        assert_eq!((status.as_u16(), &problem["unknown"]), (504, &json!(true)));
        let (status, problem) = failed(&Failure::Call(Error::Busy { after, missing: None }));
        assert_eq!((status.as_u16(), &problem["unknown"]), (503, &json!(false)));
    }
}
