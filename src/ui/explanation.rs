//! The page of an error code, for each reader.

use super::paint::Paint;
use super::{json, level, snippet};
use serde_json::json;
use suki_ir::{Diagnostic, Page, Sources};

/// Renders the page for people: the cause, the failing example with its diagnostics, and the fix.
pub fn page(page: &Page, example: &Sources, diagnostics: &[Diagnostic], paint: Paint) -> String {
    let mut text = format!("{}: {}\n\n{}\n\n", paint.bold(page.code.as_str()), page.title, page.cause);
    for file in example.files() {
        text.push_str(&format!("{}\n\n", paint.bold(&format!("{}:", file.name))));
        for line in file.text.lines() {
            text.push_str(format!("    {line}").trim_end());
            text.push('\n');
        }
        text.push('\n');
    }
    text.push_str(&format!("{}\n\n", paint.bold("Diagnostics:")));
    for diagnostic in diagnostics.iter().filter(|diagnostic| diagnostic.code == page.code) {
        text.push_str(&snippet::diagnostic(example, diagnostic, paint));
        text.push('\n');
    }
    text + &format!("{}\n\n{}\n", paint.bold("Fix:"), page.mend)
}

/// One line.
pub fn line(page: &Page) -> String {
    format!("{}[{}]: {}\n", severity(page), page.code.as_str(), page.title)
}

/// For tools: one object.
pub fn object(page: &Page) -> String {
    json::object(&json!({
        "reason": "explanation", "code": page.code.as_str(), "level": severity(page), "title": page.title,
        "cause": page.cause, "example": page.example, "mend": page.mend,
    }))
}

fn severity(page: &Page) -> &'static str {
    level(page.code.severity())
}
