//! Plans of the examples: their gains, their structure, and the invariants of all plans.
//!
//! A test that only plans a program and counts rules, operators or gain is a `[[plan]]` case of the target `rules` instead.
#![allow(missing_docs)]

#[path = "../../../tests/support/checker.rs"]
mod checker;
#[path = "../support/mod.rs"]
mod support;

mod alternatives;
mod blocks;
mod budgets;
mod combiners;
mod composition;
mod decisions;
mod definitions;
mod epochs;
mod equal_programs;
mod every_program;
mod frontier;
mod fusing;
mod gathering;
mod grounded;
mod large;
mod layouts;
mod less;
mod members;
mod one_search;
mod oracles;
mod paxos;
mod places;
mod prices;
mod refused;
mod relays;
mod renaming;
mod roots;
mod search_space;
mod services;
mod sizing;
mod spellings;
// The library has no test target, so the unit tests of this private module run here.
#[allow(dead_code)]
#[path = "../../src/optimize/numbering/stages.rs"]
mod stages;
mod tables;
mod turns;
mod twice;
mod untuned;
mod watermarks;
