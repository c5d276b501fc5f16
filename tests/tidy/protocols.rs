//! Checks that `suki/src/protocols/generated` is up to date with the protocol library in `ir/std`.
//!
//! The generator lives here, and not in the tests of `suki`, because it has to run while that crate does not compile.

mod generate;
mod parse;

use super::{root, sources};
use generate::{Settings, generate};
use std::collections::BTreeMap;
use suki_ir::LIBRARY;

const BLESS: &str = "SUKI_BLESS=1 cargo test --test tidy protocols";

#[test]
fn generated_protocol_items_are_up_to_date() {
    let mut settings: BTreeMap<String, Settings> =
        toml::from_str(include_str!("protocols/settings.toml")).unwrap_or_else(|error| panic!("{error}"));
    let folder = root().join("suki/src/protocols/generated");
    let mut expected = BTreeMap::new();
    for module in LIBRARY {
        let name = module.name;
        let items = generate(module.text, &settings.remove(name).unwrap_or_default())
            .unwrap_or_else(|error| panic!("ir/std/{name}.ir: {error}"));
        let text = format!("// Generated from `ir/std/{name}.ir` by `{BLESS}`. Do not edit.\n\n{items}");
        expected.insert(folder.join(format!("{name}.rs")), text);
    }
    assert!(settings.is_empty(), "settings.toml names protocols that do not exist: {:?}", settings.keys());

    let mut found: BTreeMap<_, _> = sources(&folder).into_iter().collect();
    for (path, text) in expected {
        if found.remove(&path).as_ref() != Some(&text) {
            assert!(std::env::var_os("SUKI_BLESS").is_some(), "{} is stale; run `{BLESS}`", path.display());
            std::fs::write(&path, text).expect("the folder is writable");
        }
    }
    assert!(found.is_empty(), "delete these files, which belong to no protocol: {:?}", found.keys());
}

/// Generates the items of a small protocol with these settings, and returns the error.
fn error_with(settings: &str) -> String {
    let source = "flow count(nodes) { struct Tally { a: u64, b: u64 } nodes.interval(1s) }";
    generate(source, &toml::from_str(settings).expect("the settings are valid")).expect_err("they do not fit")
}

/// Settings must not be ignored silently after the source has changed.
#[test]
fn outdated_protocol_settings_are_rejected() {
    let patch = |find| error_with(&format!("patches = [{{ find = '{find}', replace = '' }}]"));
    assert_eq!(patch("u32"), "the patch `u32` matches 0 times instead of once");
    assert_eq!(patch("u64"), "the patch `u64` matches 2 times instead of once");
    assert_eq!(error_with("public = { 'Tally::c' = 'A count.' }"), "the public item `Tally::c` does not exist");
}
