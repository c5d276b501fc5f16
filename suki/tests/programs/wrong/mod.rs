//! What rustc says to beginners. Each wrong program is one file for all mistakes of its sort, so that rustc runs once.

use std::path::Path;
use std::process::Command;

/// The errors of a file: line and message.
fn errors(name: &str) -> Vec<(usize, String)> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/programs/wrong").join(name);
    let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    rustc.args(["--edition", "2024", "--emit", "metadata", "--error-format", "short", "--cap-lints", "allow"]);
    rustc.args(crate::artifacts::link_flags(&[]));
    let temporary = tempfile::tempdir().expect("a temporary directory");
    rustc.arg("-o").arg(temporary.path().join(name)).arg(source);
    let text = harness::run(&mut rustc).stderr;
    let error = |line: &str| {
        let (_, rest) = line.split_once(".rs:")?;
        let (number, rest) = rest.split_once(':')?;
        let (_, message) = rest.split_once(": error")?;
        Some((number.parse().ok()?, message.split_once(": ").map_or(message, |(_, message)| message).to_string()))
    };
    let found: Vec<_> = text.lines().filter_map(error).collect();
    assert!(!found.is_empty(), "{text}");
    found
}

#[track_caller]
fn check(name: &str, text: &str) {
    let mut expect = Vec::new();
    for (number, line) in text.lines().enumerate() {
        expect.extend(line.split_once(" //~ ").map(|(_, message)| (number + 1, message)));
    }
    let found = errors(name);
    let list = || found.iter().map(|(line, message)| format!("{line}: {message}\n")).collect::<String>();
    for (line, message) in &expect {
        let is_there = found.iter().any(|(at, found)| at == line && found.contains(message));
        assert!(is_there, "{name}:{line}: not `{message}`, but\n{}", list());
    }
    // A mistake is told where it is, and nowhere else.
    let elsewhere = found.iter().filter(|(line, _)| expect.iter().all(|(at, _)| at != line)).count();
    assert_eq!(elsewhere, 0, "{}", list());
}

#[test]
fn mistakes_in_types_have_a_message() {
    check("types.rs", include_str!("types.rs"));
}

#[test]
fn mistakes_in_attributes_have_a_message() {
    check("attributes.rs", include_str!("attributes.rs"));
}
