//! The identity of a caller, as a trusted proxy states it.
//!
//! The proxy proves itself with a shared secret. Its address would prove nothing behind a load balancer, or after a gateway has
//! forwarded the request to its successor.

use crate::respond::{Refused, refused};
use hyper::header::AUTHORIZATION;
use hyper::{HeaderMap, StatusCode};
use std::fmt;

pub const SECRET: &str = "suki-proxy-secret";
pub const CALLER: &str = "suki-caller";

/// The proxy through which all calls must come.
#[derive(Clone)]
pub struct Proxy {
    secret: String,
    metrics_secret: Option<String>,
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Proxy").finish_non_exhaustive()
    }
}

impl Proxy {
    /// Describes the proxy that has the `secret`, and a scraper that may have its own.
    pub fn new(secret: String, metrics_secret: Option<String>) -> Proxy {
        Proxy { secret, metrics_secret }
    }

    /// Returns the caller that the proxy names, if any.
    ///
    /// # Errors
    /// The request lacks the secret, or its caller is ambiguous.
    pub fn caller(&self, headers: &HeaderMap) -> Result<Option<String>, Refused> {
        if !self.has_sent(headers) {
            let error = "the header Suki-Proxy-Secret is missing or wrong; send the gateway's value of SUKI_PROXY_SECRET in it, \
                         or call through the proxy";
            return Err(refused(StatusCode::FORBIDDEN, error));
        }
        let mut names = headers.get_all(CALLER).iter().map(|name| str::from_utf8(name.as_bytes()));
        match (names.next(), names.next()) {
            (None | Some(Ok("")), None) => Ok(None),
            (Some(Ok(name)), None) => Ok(Some(name.into())),
            _ => Err(refused(StatusCode::BAD_REQUEST, "the header Suki-Caller must have one value, in UTF-8")),
        }
    }

    /// Returns whether a request may read the metrics and the details of the health.
    ///
    /// A scraper sends its secret as a bearer token, because a PodMonitor cannot set other headers.
    pub fn admits_scraper(&self, headers: &HeaderMap) -> bool {
        let token = headers.get(AUTHORIZATION).and_then(|value| value.as_bytes().strip_prefix(b"Bearer "));
        let is_scraper = self.metrics_secret.as_ref().zip(token).is_some_and(|(own, shown)| is_equal(own, shown));
        is_scraper || self.has_sent(headers)
    }

    fn has_sent(&self, headers: &HeaderMap) -> bool {
        headers.get(SECRET).is_some_and(|shown| is_equal(&self.secret, shown.as_bytes()))
    }
}

/// Compares in a time that does not depend on the position of a difference.
fn is_equal(secret: &str, shown: &[u8]) -> bool {
    let difference = secret.bytes().zip(shown).fold(0, |all, (a, b)| std::hint::black_box(all | (a ^ b)));
    shown.len() == secret.len() && difference == 0
}
