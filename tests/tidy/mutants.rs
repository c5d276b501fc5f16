//! The table of seeded bugs agrees with the sources and with its README.

#[path = "../mutants/patch.rs"]
mod patch;

use crate::root;
use patch::{Mutant, all};
use std::fmt::Write;

/// A patch that no longer applies would otherwise show only in the slow tests.
#[test]
fn every_patch_applies() {
    let all = all(root());
    for mutant in all.iter().filter(|mutant| !mutant.is_in_generated_code()) {
        let text = std::fs::read_to_string(root().join(&mutant.file)).expect("the patched file exists");
        assert_ne!(patch::with_bugs(&mutant.file, text.clone(), &all), text, "{}", mutant.file);
    }
}

/// `SUKI_BLESS=1` regenerates the table.
#[test]
fn the_readme_lists_every_bug() {
    let mut rows = String::new();
    for Mutant { file, bug, test, .. } in all(root()) {
        let _ = writeln!(rows, "| `{file}` | {bug} | `{test}` |");
    }
    let path = root().join("tests/mutants/README.md");
    let page = std::fs::read_to_string(&path).expect("the README exists");
    let head = "| file | bug | killed by |\n| --- | --- | --- |\n";
    let start = page.find(head).expect("the page has the table") + head.len();
    let end = start
        + page[start..].split_inclusive('\n').take_while(|line| line.starts_with('|')).map(str::len).sum::<usize>();
    if std::env::var_os("SUKI_BLESS").is_some() {
        std::fs::write(&path, format!("{}{rows}{}", &page[..start], &page[end..])).expect("it can be written");
        return;
    }
    assert_eq!(&page[start..end], rows, "README.md is outdated: SUKI_BLESS=1 cargo test --test tidy mutants");
}
