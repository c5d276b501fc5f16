//! The build system: generates Cargo workspaces, caches them, and compiles them to executables.

pub mod cache;
pub mod cargo;
mod cargo_config;
pub mod compile;
mod dependencies;
pub mod generate;
pub mod panic_place;
pub mod scratch;
pub mod workspace;
