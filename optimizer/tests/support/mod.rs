//! Test support: program texts, and queries of their saturated e-graphs.
#![allow(dead_code, missing_docs)]

pub mod generate;
pub mod large;
pub mod placement;
pub mod plan;
pub mod random;
pub mod rename;
pub mod search;
pub mod world;
pub mod written;

use suki_cost_model::Target;
use suki_ir::{Code, Diagnostic, Program, Stream, infer, parse};

pub const EXAMPLES: [&str; 14] = [
    "voting",
    "two_pc",
    "kvs",
    "paxos",
    "echo",
    "reliable_broadcast",
    "primary_backup",
    "total_order",
    "word_count",
    "transitive_closure",
    "lock_service",
    "token_ring",
    "cart",
    "gossip_membership",
];

/// Returns a built-in target. `emulated-cluster` gets fixed prices, so that tests of the search do not depend on its calibration.
pub fn target(name: &str) -> Target {
    let mut target = Target::shipped(name).expect("it is built in");
    if name == "emulated-cluster" {
        (target.link.turn.codec_ns, target.link.turn.codec_ns_per_byte) = (Some(18.0), Some(0.55));
        (target.operators.disk_turn_ns, target.runtime) = (Some(1_300.0), Default::default());
    }
    target
}

pub fn cluster() -> Target {
    target("emulated-cluster")
}

/// Returns `count` seeds from `first` on. `SUKI_PROGRAMS` and `SUKI_SEED` replace these defaults.
pub fn campaign_seeds(first: u64, count: u64) -> std::ops::Range<u64> {
    let number = |name: &str| std::env::var(name).ok().and_then(|number| number.parse().ok());
    let first = number("SUKI_SEED").unwrap_or(first);
    first..first + number("SUKI_PROGRAMS").unwrap_or(count)
}

/// The text of a program of the folder of examples.
pub fn example(name: &str) -> String {
    let path = format!("{}/../../examples/{name}.ir", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).expect("the examples are there")
}

/// The text of a program of `optimizer/tests/programs`.
pub fn microbenchmark(name: &str) -> String {
    let path = format!("{}/../../optimizer/tests/programs/{name}.ir", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).expect("the programs are there")
}

/// An example whose clients know one address for each input.
pub fn with_fixed_addresses(name: &str) -> String {
    let text = example(name);
    let fixed = text.replace("\nlet requests = clients.input", "\n#[fixed_address]\nlet requests = clients.input");
    assert_ne!(fixed, text, "{name} has another input");
    fixed
}

/// The program of a text without errors, with its streams.
#[track_caller]
pub fn read(text: &str) -> (Program, Vec<Stream>) {
    let (program, diagnostics) = parse(text);
    no_errors(&diagnostics, text);
    let (streams, diagnostics) = infer(&program);
    no_errors(&diagnostics, text);
    (program, streams)
}

#[track_caller]
fn no_errors(diagnostics: &[Diagnostic], text: &str) {
    // The language refuses types that are no keys; the rules must not rest on that.
    let counts = |found: &&Diagnostic| found.is_error() && found.code != Code::NoKeyType;
    let errors: Vec<_> = diagnostics.iter().filter(counts).collect();
    assert!(errors.is_empty(), "{errors:#?}\n{text}");
}
