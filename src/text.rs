//! Named source texts, and phrases for messages.

use suki_ir::{Sources, closest};

/// A text with the name that messages call it by.
#[derive(Clone, Debug)]
pub struct Text {
    /// The path as given; `<stdin>` for standard input.
    pub name: String,
    /// All of it.
    pub text: String,
    /// What a plan was made from, if this is one that nobody has written to a file.
    pub planned_from: Option<Box<Text>>,
    /// Whether its shards are read as if they had the option `remainder`, because the data that it continues has that function.
    pub has_remainders: bool,
}

impl Text {
    /// The text of a file.
    pub fn new(name: impl Into<String>, text: impl Into<String>) -> Self {
        Text { name: name.into(), text: text.into(), planned_from: None, has_remainders: false }
    }

    /// The text alone, for messages.
    pub fn sources(&self) -> Sources {
        Sources::of(&self.name, &self.text)
    }
}

/// `1 error`, `2 errors`.
pub fn counted(count: usize, what: &str) -> String {
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}

/// Returns a help line that suggests the closest of the `known` names, if one is close, and lists them all after `what`.
pub fn did_you_mean(name: &str, what: &str, known: &[impl AsRef<str>]) -> String {
    let known: Vec<&str> = known.iter().map(AsRef::as_ref).collect();
    let near = closest(name, known.iter().copied()).map(|near| format!("did you mean `{near}`? "));
    format!("{}{what}: {}", near.unwrap_or_default(), known.join(", "))
}

/// Joins `lines`, each indented by two spaces.
pub fn indented(lines: &[String]) -> String {
    lines.iter().flat_map(|line| ["  ", line, "\n"]).collect()
}
