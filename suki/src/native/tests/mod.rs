//! Programs beside the reference meaning, and what their ticks cost.
//!
//! The modules that compile whole programs run only with `cargo test --workspace --test suki`.

#![allow(unexpected_cfgs, reason = "the feature belongs to the package `suki-examples`")]

#[cfg(feature = "whole-programs")]
mod epochs;
#[cfg(feature = "whole-programs")]
mod examples;
#[cfg(feature = "whole-programs")]
mod gaps;
mod held;
mod history;
mod programs;
mod reference;
mod renamed;
mod run;
mod saved;
#[cfg(feature = "whole-programs")]
mod split;
mod stored;

use std::path::Path;

/// Reads the file at `path` in the repository, whichever of its packages these tests are compiled in.
fn read(path: &str) -> String {
    let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let root = folders.find(|folder| folder.join("Cargo.lock").exists()).expect("the workspace has a lock file");
    std::fs::read_to_string(root.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}
