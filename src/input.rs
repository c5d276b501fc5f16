//! Reads and checks the files that the command line names: programs, targets and profiles.

pub mod connectors;
pub mod constants;
pub mod examples;
pub mod read;
