//! From calls to the optimizer's [`Program`], with the compiled operators beside it.

mod annotate;
mod build;
mod closure;
mod complete;
mod connector;
mod encoding;
mod identity;
mod instances;
mod items;
mod names;
mod namesakes;
mod places;
mod statements;
pub(crate) mod tables;
mod types;
mod written;

pub use build::{Flow, build};
pub(crate) use build::{
    affinity, amend, clause, declare, define, entered, keyed_by, later, location, named, operator, or_in_epoch, port,
    reaches, report, services, tick, workload,
};
pub(crate) use closure::{Signature, Texts};
