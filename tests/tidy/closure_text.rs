//! No pass decides anything by the spelling of a closure.

use super::{all_sources, forbid, root};

/// The files that may examine the text of closures, with the reason.
const READERS: [(&str, &[&str]); 3] = [
    (
        "They write closures for a feature, and recognize them again.",
        &[
            "ir/src/idiom.rs",
            "ir/src/ask.rs",
            "ir/src/blocks.rs",
            "ir/src/connectors.rs",
            "ir/src/locks.rs",
            "ir/src/positions.rs",
            "ir/src/slots.rs",
        ],
    ),
    ("They are parsers.", &["ir/src/text", "suki/src/native/pick.rs"]),
    (
        "A test only saves work, so a false match changes no result.",
        &["ir/src/check/transfer.rs", "codegen/src/type_probe/mod.rs"],
    ),
];

#[test]
fn only_their_writers_test_the_text_of_closures() {
    let tests =
        [".contains", ".starts_with", ".ends_with", ".find", ".rfind", ".strip_", ".split", ".match", " ==", " !="];
    let tests = tests.map(|test| format!(".text(){test}"));
    let mut files = all_sources();
    files.retain(|(path, _)| !READERS.iter().flat_map(|(_, paths)| *paths).any(|it| path.starts_with(root().join(it))));
    forbid(&files, &tests.each_ref().map(String::as_str), "use `Op::idiom`, `Closure::mentions` or `Closure::parsed`");
    forbid(&files, &["].contains(&closure.text())"], "compare syntax trees, not a list of spellings");
}
