//! Quick tests of the command line: the output and the exit codes of the binary. `tests/system` has those that build programs.
//!
//! The golden files are in `tests/golden` (plans) and `tests/errors` (diagnostics). `SUKI_BLESS=1 cargo test --workspace --test cli`
//! regenerates them. Review the difference before you commit it.

mod advice;
mod arguments;
mod as_placed;
mod book;
mod browser;
mod calibrate;
mod caveats;
mod certificate;
mod certificates;
mod cores;
mod diff;
mod early_refusals;
mod editors;
mod edits;
mod egraph_picture;
mod errors;
mod fmt;
mod generate;
mod help;
mod json;
mod keyed;
mod lsp;
mod model;
mod new;
mod outputs;
mod pareto;
mod pictures;
mod plans;
mod rates;
mod recheck;
mod requests;
mod shards;
mod simulate;
mod spellings;
mod stand_ins;
#[path = "../support/mod.rs"]
mod support;
mod terraform;
mod textmate;
mod verbs;
mod watch;
mod watermarks;
mod why;
