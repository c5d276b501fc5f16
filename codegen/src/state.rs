//! The properties of state and channels that need key lineage or inferred types: the partition of each entry, the keys that
//! guards check, and the signatures of channels.

mod compiled;
mod guards;
mod hops;
mod log_types;
mod route;
mod share;

pub(crate) use compiled::annex;
pub(crate) use guards::{Guarded, guards};
pub(crate) use hops::{Hop, Variant, hops};
pub(crate) use log_types::log_types;
pub(crate) use route::Routes;
pub(crate) use share::{Share, part_of, reference};

pub(crate) use suki_ir::{HASH_START, hash_text};
