//! Converts between file paths and the URIs of the protocol.

use lsp_types::Uri;
use serde_json::Value;
use std::str::FromStr;

/// The path of a `file:` URI, with its escapes undone; any other URI is its own name.
pub fn path(uri: &Uri) -> String {
    let text = uri.as_str();
    let Some(path) = text.strip_prefix("file://") else { return text.to_string() };
    let mut bytes = Vec::with_capacity(path.len());
    let mut rest = path.as_bytes();
    while let [first, tail @ ..] = rest {
        let hex = tail
            .get(..2)
            .and_then(|hex| std::str::from_utf8(hex).ok())
            .and_then(|hex| u8::from_str_radix(hex, 16).ok());
        match hex.filter(|_| *first == b'%') {
            Some(byte) => {
                bytes.push(byte);
                rest = &tail[2..];
            }
            None => {
                bytes.push(*first);
                rest = tail;
            }
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The URI of a path; none for the protocols of the library, which are no files.
pub fn uri(path: &str) -> Option<Uri> {
    if path.starts_with("std::") {
        return None;
    }
    if !path.starts_with('/') {
        return Uri::from_str(path).ok();
    }
    Uri::from_str(&format!("file://{}", escape(path, |_| false))).ok()
}

/// Escapes the invalid URIs in the parameters of a message. Some editors leave brackets or non-ASCII letters as they are.
pub fn escape_uris(parameters: &mut Value) {
    match parameters {
        Value::Array(items) => items.iter_mut().for_each(escape_uris),
        Value::Object(fields) => {
            for (key, value) in fields {
                match (key.as_str(), value) {
                    ("uri" | "rootUri", Value::String(text)) if Uri::from_str(text).is_err() => {
                        *text = escape(text, |rest| match rest {
                            [b'%', high, low, ..] => high.is_ascii_hexdigit() && low.is_ascii_hexdigit(),
                            _ => rest.starts_with(b":"),
                        });
                    }
                    (_, value) => escape_uris(value),
                }
            }
        }
        _ => {}
    }
}

/// Percent-encodes the special bytes of a path, except where `is_kept` accepts the text from that byte on.
fn escape(text: &str, is_kept: impl Fn(&[u8]) -> bool) -> String {
    let encode = |(at, byte): (usize, u8)| {
        let is_plain = byte.is_ascii_alphanumeric() || b"/-_.~".contains(&byte) || is_kept(&text.as_bytes()[at..]);
        if is_plain { char::from(byte).to_string() } else { format!("%{byte:02X}") }
    };
    text.bytes().enumerate().map(encode).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_survive_uris() {
        for name in ["/a/b.ir", "/with space/é.ir", "/100%/x.ir"] {
            assert_eq!(path(&uri(name).unwrap()), name);
        }
        assert_eq!(uri("/with space").unwrap().as_str(), "file:///with%20space");
        assert_eq!(path(&Uri::from_str("untitled:one").unwrap()), "untitled:one");
    }
}
