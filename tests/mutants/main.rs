//! Mutation tests: seeded bugs in the crates, and mutants of plans. Each is a test of its own.
//!
//! Bugs of generated code are in the same table as those of the crates, but other tests switch them on.

mod crates;
mod patch;
mod plans;
#[path = "../support/mod.rs"]
mod support;
mod workspace;

use libtest_mimic::{Arguments, Trial};
use std::fs::File;
use std::path::Path;

fn main() {
    libtest_mimic::run(&Arguments::from_args(), crates::tests().chain(plans::tests()).collect()).exit();
}

/// Returns a test whose name is `module`, followed by the words of `description`.
fn test(module: &str, description: &str, check: impl FnOnce() + Send + 'static) -> Trial {
    let words = description.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let name = format!("{module}::{}", Vec::from_iter(words).join("_").to_lowercase());
    let trial = Trial::test(name, || {
        check();
        Ok(())
    });
    trial.with_ignored_flag(true)
}

/// Waits until no other thread or process holds the lock with this name, and holds it until the result is dropped.
fn lock(name: &str) -> File {
    let file =
        File::create(Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.lock"))).expect("it is writable");
    file.lock().expect("it can be locked");
    file
}
