//! The harness for processes in tests.
//!
//! A [`Service`] runs a supervisor of either back end in a temporary directory: `suki-opt run` for an `.ir` file, or the command
//! `run` of a Rust program. Tests call it through its [`Gateway`], and signal each of its [`Process`]es. Any other command either runs
//! to its end with [`run`], or becomes a [`Child`]. All of these clean up when a test fails.
//!
//! This crate does not know where executables are, so the caller builds each command. It depends on no crate of the workspace, and
//! therefore reaches the product only as a user does. Checks of particular programs belong to their tests.

mod command;
mod folder;
mod http;
mod process;
pub mod raw;
mod service;
mod wait;

pub use command::{Child, Run, WAITING, progress, run, run_cleanly};
pub use folder::{Folder, build_once, copy_folder, lock, write};
pub use http::{Failure, Gateway, Response};
pub use process::Process;
pub use rustix::process::Signal;
pub use service::Service;
pub use wait::{OnDrop, under_load, wait_until, wait_within};
