//! The functions that imported programs call. The translation copies those that a program uses into its text.
//!
//! Blank lines separate the functions of each module, so there is none inside one. A function is copied if its name precedes
//! `(` or `)`. Only the tests compile the modules that the translation does not call itself.

#[cfg(test)]
mod collections;
#[cfg(test)]
mod records;
#[cfg_attr(not(test), expect(dead_code, reason = "only imported programs call `is_match`"))]
mod regex;
#[cfg(test)]
mod scalars;

pub use regex::*;
use std::sync::LazyLock;
#[cfg(test)]
pub use {collections::*, records::*, scalars::*};

/// The name and the text of each function.
pub static FUNCTIONS: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| {
    let modules = [
        include_str!("prelude/scalars.rs"),
        include_str!("prelude/records.rs"),
        include_str!("prelude/regex.rs"),
        include_str!("prelude/collections.rs"),
    ];
    let items = modules.into_iter().flat_map(|text| text.split("\n\n"));
    items
        .filter_map(|item| Some((item.split_once("\npub fn ")?.1.split(['(', '<']).next()?, item.trim_end())))
        .collect()
});
