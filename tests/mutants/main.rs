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

fn main() {
    let arguments = Arguments::from_args();
    let mut tests = crates::tests().chain(std::iter::once_with(plans::tests).flatten());
    // Drawing the mutants of plans takes time, so a process that runs one test stops when it has found that.
    let tests = match &arguments.filter {
        Some(name) if arguments.exact => Vec::from_iter(tests.find(|test| test.name() == name)),
        _ => tests.collect(),
    };
    libtest_mimic::run(&arguments, tests).exit();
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
