//! Standard output, and the plain text form of an element.

use crate::{fail, sink};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use suki_runtime::staged::{Format, Target};

/// Standard output, with one element on each line.
///
/// A string is written as it is, the items of a tuple or list are separated by tabs, and any other value is written as JSON.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct StdoutConnector;

/// Returns the standard output of the process.
pub fn stdout() -> StdoutConnector {
    StdoutConnector
}

impl StdoutConnector {
    /// Writes an element as a line. Returns nothing to log.
    ///
    /// # Panics
    /// Panics if it cannot be written.
    pub fn write(&self, element: &(impl Serialize + ?Sized)) -> String {
        sink::once(|| {
            suki_runtime::log::product_bytes(&line(element))
                .unwrap_or_else(|error| fail(&format!("standard output cannot be written: {error}")));
        })
    }
}

impl Format for StdoutConnector {
    fn target(&self) -> Target {
        Target::StandardOutput
    }

    fn encode<T: Serialize + ?Sized>(&self, element: &T, _: bool, out: &mut Vec<u8>) {
        append_line(element, out);
    }
}

/// Returns the line of an element.
pub(crate) fn line(element: &(impl Serialize + ?Sized)) -> Vec<u8> {
    let mut line = Vec::new();
    append_line(element, &mut line);
    line
}

/// Appends the line of an element to `out`.
pub(crate) fn append_line(element: &(impl Serialize + ?Sized), out: &mut Vec<u8>) {
    let json = suki_runtime::json::to_string_with_non_finite(element)
        .unwrap_or_else(|error| fail(&format!("an element cannot be written as text: {error}")));
    let mut rest = json.strip_prefix('[').and_then(|items| items.strip_suffix(']')).unwrap_or(&json);
    loop {
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<IgnoredAny>();
        values.next();
        let (item, after) = rest.split_at(values.byte_offset());
        append_item(item, out);
        let Some(after) = after.strip_prefix(',') else { break };
        out.push(b'\t');
        rest = after;
    }
    out.push(b'\n');
}

/// Appends a JSON value, without the quotes and escapes of a string.
fn append_item(json: &str, out: &mut Vec<u8>) {
    let text = json.starts_with('"').then(|| serde_json::from_str::<String>(json).ok()).flatten();
    out.extend_from_slice(text.as_deref().unwrap_or(json).as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_are_plain_and_tuples_have_tabs() {
        assert_eq!(line("a \"b\"\tc"), b"a \"b\"\tc\n");
        assert_eq!(line(&("a", u64::MAX, (1.5, "b"))), b"a\t18446744073709551615\t[1.5,\"b\"]\n");
        assert_eq!(line(&(f64::NAN, f64::INFINITY, None::<f64>)), b"NaN\tinf\tnull\n");
        assert_eq!(line(&std::collections::BTreeMap::from([("k", 1)])), b"{\"k\":1}\n");
    }
}
