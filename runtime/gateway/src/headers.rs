//! The request headers that the gateway acts on: the metadata of a call, and the origin and host of a browser's request.

use crate::respond::{Refused, refused};
use crate::service::{Caller, Metadata};
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::{Request, StatusCode, Uri, Version};
use std::net::{Ipv4Addr, SocketAddr};

pub const IDEMPOTENCY_KEY: &str = "idempotency-key";
pub const TRACEPARENT: &str = "traceparent";
/// The length of a `traceparent` of version 0.
const TRACEPARENT_BYTES: usize = 55;

/// Reads the metadata of a call except its [`idempotency_key`], and checks its origin.
///
/// # Errors
/// The request comes from a page that may not call, or its body is compressed.
pub fn metadata<B>(request: &Request<B>, origins: &Origins) -> Result<Metadata, Refused> {
    let caller = request.extensions().get::<Caller>().map(|caller| caller.0.clone());
    let mut metadata = Metadata { caller, idempotency_key: None, traceparent: None };
    // One pass is cheaper than hashing each name.
    for (name, value) in request.headers() {
        match name.as_str() {
            "origin" => origins.check(value, request.headers(), request.uri())?,
            "content-encoding" if !value.is_empty() && !value.as_bytes().eq_ignore_ascii_case(b"identity") => {
                let error = "the header Content-Encoding is not supported; send the body uncompressed";
                return Err(refused(StatusCode::UNSUPPORTED_MEDIA_TYPE, error));
            }
            TRACEPARENT => metadata.traceparent = traceparent(value).map(String::from),
            _ => {}
        }
    }
    Ok(metadata)
}

/// Reads the header `Idempotency-Key`.
///
/// # Errors
/// The key is ambiguous or not text.
pub fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, Refused> {
    let invalid = |why| refused(StatusCode::BAD_REQUEST, &format!("the header Idempotency-Key {why}"));
    let mut found = None;
    for (_, value) in headers.iter().filter(|(name, _)| name.as_str() == IDEMPOTENCY_KEY) {
        let key = std::str::from_utf8(value.as_bytes()).map_err(|_| invalid("is not UTF-8"))?;
        // The IETF draft quotes the key, and most clients do not.
        let key = key.strip_prefix('"').and_then(|key| key.strip_suffix('"')).unwrap_or(key);
        if found.replace(key).is_some_and(|earlier| earlier != key) {
            return Err(invalid("has several values"));
        }
    }
    Ok(found.map(String::from))
}

/// Returns a valid W3C `traceparent`, without the fields that later versions append. The standard has invalid ones ignored.
fn traceparent(value: &HeaderValue) -> Option<&str> {
    let (known, rest) = value.to_str().ok()?.split_at_checked(TRACEPARENT_BYTES)?;
    let [version, trace, parent, flags] = known.split('-').collect::<Vec<_>>()[..] else { return None };
    let is_hex = |(field, digits): &(&str, usize)| {
        field.len() == *digits && field.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
    };
    let is_valid = [(version, 2), (trace, 32), (parent, 16), (flags, 2)].iter().all(is_hex)
        && [trace, parent].iter().all(|id| id.bytes().any(|digit| digit != b'0'))
        && version != "ff"
        && (rest.is_empty() || version != "00" && rest.starts_with('-'));
    is_valid.then_some(known)
}

/// The origins of other sites whose pages may call the program. `*` stands for all.
pub struct Origins(pub Vec<String>);

impl Origins {
    fn allows(&self, origin: &HeaderValue) -> bool {
        self.0.iter().any(|allowed| allowed == "*" || allowed.as_bytes().eq_ignore_ascii_case(origin.as_bytes()))
    }

    /// Refuses the pages of other sites, which could otherwise change the state of a program on their reader's machine.
    ///
    /// A proxy may have rewritten `Host`. A page can neither forge `Sec-Fetch-Site`, nor set `X-Forwarded-Host` without a preflight.
    fn check(&self, origin: &HeaderValue, headers: &HeaderMap, uri: &Uri) -> Result<(), Refused> {
        let read = |name: &str| headers.get(name)?.to_str().ok()?.split(',').next();
        let text = String::from_utf8_lossy(origin.as_bytes());
        // HTTP/2 has the host in the URI.
        let hosts = [read("host"), read("x-forwarded-host"), uri.authority().map(|authority| authority.as_str())];
        let is_own = text.split_once("://").is_some_and(|(_, host)| hosts.contains(&Some(host)));
        if is_own || read("sec-fetch-site") == Some("same-origin") || self.allows(origin) {
            return Ok(());
        }
        Err(refused(
            StatusCode::FORBIDDEN,
            &format!("cross-origin requests from {text} are not allowed (--allow-origin)"),
        ))
    }

    /// Checks the host that a request names, for a server that listens on `address`.
    ///
    /// A site can make its own name resolve to the loopback address (DNS rebinding), so that its pages have the gateway's origin. Their
    /// requests name the gateway's port, and their calls have an origin without TLS. Those through a proxy with TLS have neither.
    ///
    /// # Errors
    /// The host is missing or ambiguous, or the request may come from such a page.
    pub fn check_host<B>(&self, request: &Request<B>, address: SocketAddr) -> Result<(), Refused> {
        let mut values = request.headers().get_all(header::HOST).iter();
        let first = values.next();
        if values.next().is_some() || (first.is_none() && request.version() == Version::HTTP_11) {
            return Err(refused(StatusCode::BAD_REQUEST, "the request must have exactly one header Host"));
        }
        let host = request.uri().authority().map(|it| it.as_str()).or_else(|| str::from_utf8(first?.as_bytes()).ok());
        let Some(host) = host.filter(|_| address.ip().to_canonical().is_loopback()) else { return Ok(()) };
        let (name, port) = host.split_once(':').unwrap_or((host, "80"));
        if is_fixed(name) {
            return Ok(());
        }
        let is_suspect = match request.headers().get(header::ORIGIN) {
            Some(origin) => !origin.as_bytes().starts_with(b"https://") && !self.allows(origin),
            None => port.parse() == Ok(address.port()),
        };
        let names_host = |origin: &str| origin.split_once("://").is_some_and(|(_, it)| it.eq_ignore_ascii_case(host));
        if !is_suspect || self.0.iter().any(|allowed| allowed == "*" || names_host(allowed)) {
            return Ok(());
        }
        let help = "use `localhost` or an IP address, or name the site in --allow-origin";
        Err(refused(StatusCode::FORBIDDEN, &format!("requests for the host {host} are not allowed: {help}")))
    }

    /// Returns the CORS headers of the response to a request with these `headers`. There are none unless origins are allowed.
    pub fn response_headers(&self, headers: &HeaderMap, is_preflight: bool) -> Option<HeaderMap> {
        if self.0.is_empty() {
            return None;
        }
        let mut added = HeaderMap::from_iter([(header::VARY, HeaderValue::from_static("Origin"))]);
        if let Some(origin) = headers.get(header::ORIGIN).filter(|origin| self.allows(origin)) {
            added.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
            if is_preflight {
                let asked = headers.get(header::ACCESS_CONTROL_REQUEST_HEADERS).cloned();
                added.extend(asked.map(|asked| (header::ACCESS_CONTROL_ALLOW_HEADERS, asked)));
                added.insert(header::ACCESS_CONTROL_ALLOW_METHODS, HeaderValue::from_static("GET, POST"));
                added.insert(header::ACCESS_CONTROL_MAX_AGE, HeaderValue::from_static("600"));
            }
        }
        Some(added)
    }
}

/// Returns whether no site controls the address of a host: it is in the domain `localhost`, or an IP address. `[` begins one of IPv6.
fn is_fixed(name: &str) -> bool {
    let is_local = |domain: &str| domain.eq_ignore_ascii_case("localhost");
    name.parse::<Ipv4Addr>().is_ok()
        || name.starts_with('[')
        || name.rsplit_terminator('.').next().is_some_and(is_local)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(headers: &[(&str, &str)]) -> Result<Metadata, u16> {
        let request = Request::builder().header("host", "localhost:8080");
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, value.as_bytes()));
        let origins = Origins(vec!["https://app.test".into()]);
        metadata(&request.body(()).expect("the headers are valid"), &origins).map_err(|(status, _)| status.as_u16())
    }

    #[test]
    fn pages_of_other_sites_are_refused() {
        let check = |headers: &[(&str, &str)], expected| assert_eq!(read(headers).err(), expected, "{headers:?}");
        check(&[], None);
        check(&[("origin", "http://localhost:8080")], None);
        check(&[("origin", "https://app.test")], None);
        check(&[("origin", "https://shop.test"), ("x-forwarded-host", "shop.test, inner.test")], None);
        check(&[("origin", "https://shop.test"), ("sec-fetch-site", "same-origin")], None);
        check(&[("origin", "https://other.test"), ("x-forwarded-host", "shop.test")], Some(403));
        check(&[("origin", "https://other.test"), ("sec-fetch-site", "same-site")], Some(403));
        check(&[("origin", "null")], Some(403));
    }

    #[test]
    fn rebound_names_are_refused_on_loopback() {
        let accepts = |address: &str, host: &str, origin: Option<&str>| {
            let request =
                origin.iter().fold(Request::builder().header("host", host), |it, at| it.header("origin", *at));
            let origins = Origins(vec!["http://app.test:8080".into()]);
            origins.check_host(&request.body(()).expect("it is valid"), address.parse().expect("an address")).is_ok()
        };
        for host in ["localhost:8080", "a.LOCALHOST.:8080", "127.0.0.1:8080", "[::1]:8080", "app.test:8080", "proxy"] {
            assert!(accepts("127.0.0.1:8080", host, None), "{host}");
        }
        for host in ["other.test:8080", "localhost.other.test:8080", "127.0.0.1.other.test:8080"] {
            assert!(!accepts("[::1]:8080", host, None) && accepts("0.0.0.0:8080", host, None), "{host}");
        }
        assert!(!accepts("127.0.0.1:80", "other.test", None));
        assert!(!accepts("127.0.0.1:8080", "other.test:9", Some("http://other.test:9")), "through a tunnel");
        assert!(accepts("127.0.0.1:8080", "shop.test", Some("https://shop.test")), "through a proxy");
    }

    #[test]
    fn an_idempotency_key_may_be_quoted_but_not_ambiguous() {
        let key = |values: &[&str]| {
            let request = values
                .iter()
                .fold(Request::builder(), |request, value| request.header(IDEMPOTENCY_KEY, value.as_bytes()));
            idempotency_key(request.headers_ref().expect("they are valid")).map_err(|(status, _)| status.as_u16())
        };
        assert_eq!(key(&["é 1", "\"é 1\""]), Ok(Some("é 1".into())));
        assert_eq!(key(&["a", "b"]), Err(400));
    }

    #[test]
    fn invalid_trace_contexts_are_ignored() {
        let valid = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        let found = |value: &str| read(&[(TRACEPARENT, value)]).expect("it is no error").traceparent;
        assert_eq!(found(valid).as_deref(), Some(valid));
        assert_eq!(found(&format!("01{}-more", &valid[2..])).map(|it| it.len()), Some(55));
        let zero = valid.replace("b7ad6b7169203331", "0000000000000000");
        for invalid in [&valid[1..], &valid.to_uppercase(), &format!("{valid}-more"), &zero, &valid.replace('c', "\"")]
        {
            assert_eq!(found(invalid), None, "{invalid}");
        }
    }
}
