//! The example programs, which an installation has without the repository.

use suki_supervisor::CommandLine;

/// Pairs each name with the text of its file in `examples/`.
macro_rules! examples {
    ($($name:literal,)*) => { &[$(($name, include_str!(concat!("../../examples/", $name, ".ir")))),*] };
}

/// The name and text of each example. Those in `examples/programs` are absent, because they call scripts of the repository.
#[rustfmt::skip]
pub const EXAMPLES: &[(&str, &str)] = examples![
    "cart", "documents", "echo", "gossip_membership", "kvs", "lock_service", "multipaxos", "paxos", "primary_backup", "raft",
    "reliable_broadcast", "store", "tiers", "token_ring", "total_order", "transitive_closure", "two_pc", "voting", "word_count",
    "ask/cart", "ask/inventory", "consensus/single_log", "epochs/bfs", "epochs/cart", "epochs/nexmark", "epochs/word_count",
];

/// Returns the text of the example `name`.
pub fn find(name: &str) -> Option<&'static str> {
    EXAMPLES.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
}

/// Returns a help line with the command that writes an example, if `word` is its name, its file or its path in the repository.
pub fn hint(word: &str) -> Option<String> {
    let example = word.trim_start_matches("./").trim_start_matches("examples/").trim_end_matches(".ir");
    let name = find(example).and(example.rsplit('/').next())?;
    let new = CommandLine::new("suki-opt new").arg(name).flag("--example", example);
    Some(format!("`{new}` writes that example to {name}/{name}.ir"))
}
