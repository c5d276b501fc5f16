//! The rule that runs two locations in one process.

pub mod fuse;
