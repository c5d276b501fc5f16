//! Finds the line of a program at which its generated code has panicked.
//!
//! Closures and items are copied into generated code with other line breaks and without comments. The line is therefore the one whose
//! surrounding text agrees best with that of the panic, apart from white space.

use crate::input::read;
use crate::text::Text;
use std::path::Path;

/// The start of the standard description of a panic.
const PREFIX: &str = "panicked at ";
/// The most characters that are compared in each direction.
const CONTEXT: usize = 200;

/// Replaces the place in the description of a panic by a line of `program`, if it is in the author's code within `workspace`.
pub fn relocate(description: &str, workspace: &Path, program: &Text) -> String {
    let relocated = || {
        let (before, rest) = description.split_once(PREFIX)?;
        let (file, rest) = rest.split_at(rest.find(".rs:")? + ".rs".len());
        let [_, line, column, message] = rest.splitn(4, ':').collect::<Vec<_>>()[..] else { return None };
        ["closures/src/", "messages/src/", "client/src/"].iter().find(|folder| file.contains(**folder))?;
        let path = Some(workspace.join(file)).filter(|path| path.starts_with(workspace))?;
        let sources = read::program(program.planned_from.as_deref().unwrap_or(program)).sources;
        let (generated, place) = (std::fs::read_to_string(path).ok()?, (line.parse().ok()?, column.parse().ok()?));
        let found = sources
            .files()
            .iter()
            .rev()
            .filter_map(|file| Some((best_line(&generated, place, &file.text)?, &file.name)));
        let ((_, line), name) = found.max_by_key(|((agreement, _), _)| *agreement)?;
        Some(format!("{before}{PREFIX}{name}:{line}: {}", message.trim_start()))
    };
    relocated().unwrap_or_else(|| description.replacen(":\n", ": ", 1))
}

/// Lists the characters that formatting preserves, each with its line and column.
fn significant(text: &str) -> Vec<(char, (usize, usize))> {
    let lines = text.lines().map(|line| line.split("//").next().unwrap_or(line)).zip(1..);
    let all =
        lines.flat_map(|(text, line)| text.chars().zip(1..).map(move |(letter, column)| (letter, (line, column))));
    all.filter(|(letter, _)| !letter.is_whitespace() && !",;{}".contains(*letter)).collect()
}

/// Returns the number of characters that agree around a place in `generated`, and the line of `source` at which they do.
fn best_line(generated: &str, place: (usize, usize), source: &str) -> Option<(usize, usize)> {
    let (generated, source) = (significant(generated), significant(source));
    let (before, after) = generated.split_at(generated.partition_point(|(_, at)| *at < place));
    let agreement = |at: usize| {
        let forward = source[at..].iter().zip(after).take(CONTEXT).take_while(|(a, b)| a.0 == b.0).count();
        let backward = source[..at].iter().rev().zip(before.iter().rev()).take(CONTEXT).take_while(|(a, b)| a.0 == b.0);
        (forward > 2).then(|| (forward + backward.count(), source[at].1.0))
    };
    (0..source.len()).rev().filter_map(agreement).max_by_key(|(agreement, _)| *agreement)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_found_among_equal_expressions() {
        let workspace = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(workspace.path().join("messages/src")).unwrap();
        let generated = "pub fn f(x: u8) -> u8 {\n    9 / x\n}\npub fn g(x: u8) -> u8 {\n    9 / x\n}\n";
        std::fs::write(workspace.path().join("messages/src/lib.rs"), generated).unwrap();
        let program = Text::new("a.ir", "fn f(x: u8) -> u8 { 9 / x }\n// 9 / x\nfn g(x: u8) -> u8 { // Why?\n9/x }");
        let check = |place: &str, expect: &str| {
            let found = relocate(&format!("panicked at {place}:\nwhy: zero"), workspace.path(), &program);
            assert_eq!(found, format!("panicked at {expect}: why: zero"));
        };
        check("messages/src/lib.rs:2:5", "a.ir:1");
        check("messages/src/lib.rs:5:5", "a.ir:4");
        check("/library/core/src/num.rs:2:5", "/library/core/src/num.rs:2:5");
    }
}
