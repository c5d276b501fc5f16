//! What a saved state is, in words that another version of the program, or another plan of it, has as well: the meaning of its
//! stream, and the part of a location that each of its entries belongs to.

mod compiled;
mod forms;
mod guards;
mod history;
mod hops;
mod log_types;
mod route;
mod share;

pub(crate) use compiled::annex;
pub(crate) use forms::{all_forms, clients, forms};
pub(crate) use guards::{Guarded, guards};
pub(crate) use hops::{Hop, Variant, hops};
pub(crate) use log_types::log_types;
pub(crate) use route::Routes;
pub(crate) use share::{Share, reference};

pub(crate) use suki_ir::{HASH_START, hash_text};
