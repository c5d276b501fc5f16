//! The identity of a caller, as a trusted proxy states it.
//!
//! The proxy proves itself with a shared secret. Its address would prove nothing behind a load balancer, or after a gateway has
//! forwarded the request to its successor.

use crate::respond::{Refused, refused};
use hyper::{HeaderMap, StatusCode};
use std::fmt;

/// The variable with the secret. It has no flag, because every user of a host can read command lines.
pub const VARIABLE: &str = "SUKI_PROXY_SECRET";
pub const SECRET: &str = "suki-proxy-secret";
pub const CALLER: &str = "suki-caller";
const SECRET_BYTES_MIN: usize = 16;

/// The proxy through which all calls must come.
#[derive(Clone)]
pub struct Proxy {
    secret: String,
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Proxy").finish_non_exhaustive()
    }
}

impl Proxy {
    /// Checks a value of [`VARIABLE`].
    ///
    /// # Errors
    /// The secret is short, or cannot be sent in a header.
    pub fn new(secret: &str) -> Result<Proxy, String> {
        // A secret that was made from a file usually ends with a newline.
        let secret = secret.trim();
        if secret.len() < SECRET_BYTES_MIN || !secret.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(format!(
                "invalid {VARIABLE}: expected at least {SECRET_BYTES_MIN} ASCII characters without spaces"
            ));
        }
        Ok(Proxy { secret: secret.into() })
    }

    /// Returns the caller that the proxy names, if any.
    ///
    /// # Errors
    /// The request lacks the secret, or its caller is ambiguous.
    pub fn caller(&self, headers: &HeaderMap) -> Result<Option<String>, Refused> {
        if !headers.get(SECRET).is_some_and(|shown| self.has_secret(shown.as_bytes())) {
            let error = "the header Suki-Proxy-Secret is missing or wrong; send the request through the proxy";
            return Err(refused(StatusCode::FORBIDDEN, error));
        }
        let mut names = headers.get_all(CALLER).iter().map(|name| str::from_utf8(name.as_bytes()));
        match (names.next(), names.next()) {
            (None | Some(Ok("")), None) => Ok(None),
            (Some(Ok(name)), None) => Ok(Some(name.into())),
            _ => Err(refused(StatusCode::BAD_REQUEST, "the header Suki-Caller must have one value, in UTF-8")),
        }
    }

    /// Compares in a time that does not depend on the position of a difference.
    fn has_secret(&self, shown: &[u8]) -> bool {
        let difference = self.secret.bytes().zip(shown).fold(0, |all, (a, b)| std::hint::black_box(all | (a ^ b)));
        shown.len() == self.secret.len() && difference == 0
    }
}
