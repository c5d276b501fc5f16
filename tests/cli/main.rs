//! The command line from outside: the built binary, its output, its exit codes.
//!
//! Goldens are in `tests/golden` (plans) and `tests/errors` (diagnostics). `SUKI_BLESS=1 cargo test --test cli` writes
//! them; whoever does that means it, and reads the difference before it is committed.

mod applications;
mod arguments;
mod as_placed;
mod ask;
mod atoms;
mod backup;
mod bench;
mod book;
mod browser;
mod cache;
mod calibrate;
mod campaign;
mod caveats;
mod certificate;
mod certificates;
mod datalog;
mod dependencies;
mod deploy;
mod diff;
mod editors;
mod emit;
mod epochs;
mod errors;
mod examples;
mod faults;
mod fmt;
mod help;
mod hosts;
mod instructions;
mod interrupt;
mod invocations;
mod json;
mod laws;
mod logs;
mod lsp;
mod members;
mod model;
mod new;
mod pareto;
mod pictures;
mod plans;
mod profile;
mod programs;
mod run;
mod serving;
mod support;
mod terraform;
mod textmate;
mod upgrade;
mod verbs;
mod verify;
mod watch;
mod why;
