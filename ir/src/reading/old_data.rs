//! Reads a job with the library that it has begun with.

use super::read_sources;
use crate::text::Load;
use crate::{LibraryModule, Reading, Sources};

/// Reads a program as [`read`](crate::read()) does, but with the flow `sessions` of release 0.1.3, so that a job can finish as it has begun.
pub fn read_with_earlier_flows(name: &str, text: &str, load: &mut Load) -> Reading {
    let mut sources = Sources::of(name, text);
    sources.has_earlier_flows = true;
    read_sources(sources, load)
}

impl LibraryModule {
    /// Returns the text with the flow `sessions` of release 0.1.3. It is padded to the same length, so all spans stay valid.
    pub(crate) fn text_with_earlier_flows(&self) -> String {
        const EARLIER: &str = "\
            let open: (Key, Vec<(u64, Value)>) = marked.filter(|(is_over, _)| !*is_over).map(|(_, session)| session);
            marked.filter(|(is_over, _)| *is_over).map(|(_, session)| session)";
        let mut text = self.text.to_string();
        if let Some(start) = text.find("// The cycle carries only the last event")
            && let Some(length) = text[start..].find("\n}\n")
        {
            text.replace_range(start..start + length, &format!("{EARLIER:>length$}"));
        }
        text
    }
}
