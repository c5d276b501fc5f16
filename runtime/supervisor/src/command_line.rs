//! Command lines for a shell. Every command with a variable part that a message advises is a [`CommandLine`].
//!
//! Users paste advice. It must therefore act on the service that the message is about, whatever the current kubectl context is, and a
//! shell must pass each value on unchanged.

use std::ffi::OsStr;
use std::fmt;

/// A command whose values are quoted. Only text from the source code can be added without quotes.
///
/// ```
/// # use suki_supervisor::CommandLine;
/// let undeploy = CommandLine::new("suki-opt undeploy").in_cluster(Some("my test"), None).arg("kvs");
/// assert_eq!(undeploy.to_string(), "suki-opt undeploy kvs --context 'my test'");
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct CommandLine {
    words: Vec<String>,
    /// The flags that select the cluster. They follow all other words.
    cluster: Vec<String>,
}

impl CommandLine {
    /// Starts with fixed `words`: the program, and any verbs, flags and placeholders.
    pub fn new(words: &'static str) -> Self {
        Self { words: vec![words.into()], cluster: Vec::new() }
    }

    /// Appends fixed `words`.
    pub fn words(mut self, words: &'static str) -> Self {
        self.words.push(words.into());
        self
    }

    /// Appends a positional argument. One that looks like a flag can only be a path, and gets the prefix `./`.
    pub fn arg(mut self, value: impl AsRef<OsStr>) -> Self {
        let value = value.as_ref().to_string_lossy();
        let prefix = if value.starts_with('-') && value != "-" { "./" } else { "" };
        self.words.push(Self::quote(&format!("{prefix}{value}")));
        self
    }

    /// Appends several positional arguments.
    pub fn args(self, values: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        values.into_iter().fold(self, Self::arg)
    }

    /// Appends a flag with its value.
    pub fn flag(mut self, name: &'static str, value: impl AsRef<OsStr>) -> Self {
        self.words.push(flag(name, &value.as_ref().to_string_lossy()));
        self
    }

    /// Selects a kubectl context and a namespace, with the flags that `kubectl` and `suki-opt` share.
    pub fn in_cluster(mut self, context: Option<&str>, namespace: Option<&str>) -> Self {
        let flags = [context.map(|name| flag("--context", name)), namespace.map(|name| flag("--namespace", name))];
        self.cluster = flags.into_iter().flatten().collect();
        self
    }

    /// Quotes one word, unless no shell gives any of its characters a meaning.
    pub fn quote(word: &str) -> String {
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "/._-:,@+=".contains(it);
        // In zsh, `=name` expands to the path of a program.
        if !word.is_empty() && !word.starts_with('=') && word.chars().all(is_plain) {
            return word.into();
        }
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

fn flag(name: &str, value: &str) -> String {
    let separator = if value.starts_with('-') { '=' } else { ' ' };
    format!("{name}{separator}{}", CommandLine::quote(value))
}

impl fmt::Display for CommandLine {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&[&self.words[..], &self.cluster[..]].concat().join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::CommandLine;
    use std::process::Command;

    #[test]
    fn a_shell_passes_values_on_unchanged() {
        let values = ["plain/a.ir", "a b", "it's", "$(echo x)", "`echo x`", "a;b", "*", "~", "#", "", "a\nb", r"a\b"];
        let line = CommandLine::new("printf '[%s]'").args(values).to_string();
        let output = Command::new("sh").args(["-c", &line]).output().expect("there is a shell");
        assert_eq!(String::from_utf8_lossy(&output.stdout), values.map(|value| format!("[{value}]")).concat());
    }

    #[test]
    fn no_value_becomes_a_flag() {
        let line = CommandLine::new("suki-opt upgrade").arg("--back").flag("--plan", "-p.ir");
        assert_eq!(line.to_string(), "suki-opt upgrade ./--back --plan=-p.ir");
    }
}
