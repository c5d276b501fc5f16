//! The files of a durable process: its snapshots and the heads of its log files.
//!
//! A process writes them with its program. Tools read them without it, for backups and upgrades.

pub mod closure_text;
pub mod head;
mod header;
pub mod links;
pub mod log_file;
pub mod names;
pub mod offline;
pub mod old_data;
pub mod origin;
pub mod report;
pub mod sections;
pub mod service_log;
pub mod snapshot;
pub mod writer;

pub use header::{KeepError, SectionHeader, Stream};
