//! Partitioning keys, and the distributions that they give.

use serde::{Deserialize, Serialize};
use std::fmt;
use suki_ir::Closure;

/// A function of an element whose hash selects the element's partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Key {
    /// A path of field names, outermost first. Tuple fields are `0`, `1` and so on. The empty path is the element itself.
    Path(Vec<String>),
    /// A tuple of keys.
    Tuple(Vec<Key>),
    /// A computed key: a closure that takes a reference to the element.
    Closure(Closure),
}

impl Key {
    /// Returns the key that is the element itself.
    pub fn whole() -> Key {
        Key::Path(Vec::new())
    }

    /// Returns the text of a closure that computes the key, such as `|x| x.1.slot.clone()`.
    pub fn to_closure_text(&self) -> String {
        fn expression(key: &Key, x: &str) -> String {
            match key {
                Key::Path(path) => {
                    let fields: String = path.iter().map(|field| format!(".{field}")).collect();
                    format!("{x}{fields}.clone()")
                }
                Key::Tuple(items) => {
                    let items: Vec<String> = items.iter().map(|item| expression(item, x)).collect();
                    match items.as_slice() {
                        [one] => format!("({one},)"),
                        many => format!("({})", many.join(", ")),
                    }
                }
                Key::Closure(closure) => format!("({})({x})", closure.text()),
            }
        }
        match self {
            Key::Closure(closure) => closure.text().to_string(),
            other => format!("|x| {}", expression(other, "x")),
        }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Key::Path(path) if path.is_empty() => f.write_str("the element"),
            Key::Path(path) => f.write_str(&path.join(".")),
            Key::Tuple(items) => write!(f, "({})", Vec::from_iter(items.iter().map(Key::to_string)).join(", ")),
            Key::Closure(closure) => write!(f, "{closure}"),
        }
    }
}

/// The distribution of a stream over the partitions of a role.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Distribution {
    /// One instance has all elements.
    One,
    /// Each element is at one arbitrary partition.
    Any,
    /// Each element is at the partition that the hash of its key selects.
    Hash(Key),
    /// Every partition has all elements.
    Replicated,
}
