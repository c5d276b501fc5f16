//! Checks and inference: what is known of a program's streams, and what is wrong with it.
//!
//! **Scope**: one pass for each property of a stream, each with the diagnostics that it can give:
//! `place` (location, clock, shape), `order`, `element` (types, by way of `closure`); then the
//! checks that read them. `infer` runs all of them. A pass never stops at an error: what an error leaves
//! open is unknown, and the unknown is in conflict with nothing, so that no error follows from another.
//! **Out of scope**: the text, and facts about keys that only the optimizer needs.
mod acceptance;
mod affinity;
mod agreement;
mod ask;
mod bound;
mod closed;
mod closure;
mod connector;
mod constant;
mod constraint;
mod cycle;
mod data;
mod dead;
mod dependency;
mod durable;
mod element;
mod encoding;
mod expect;
mod fact;
mod field;
mod graph;
mod growth;
mod helper;
mod hint;
mod import;
mod infer;
mod key;
mod key_type;
mod lattice;
mod log;
mod loss;
mod memo;
mod message;
mod observation;
mod order;
mod place;
mod purity;
mod recover;
mod rejoin;
mod replica;
mod request_order;
mod requests;
mod resolve;
mod retries;
mod scope;
mod shape;
mod signature;
mod stalled;
mod timer;
mod transfer;
pub mod transparency;
mod type_error;
mod unused;
pub mod vocabulary;
mod watermark;
mod workload;

use crate::{Diagnostic, Program};
pub use acceptance::with_losses_accepted;
pub(crate) use acceptance::without_acceptances;
pub use agreement::missing_agreement;
pub use bound::{
    is_own_growth, joins_that_free, keeps_all, operators_that_free, redundant_uniques, streams_with_copies,
};
pub use closed::{Closedness, closedness, is_determined};
pub use closure::copies::{PUBLIC_INPUT, may_disclose_input};
pub use closure::{result_type, stage_type};
pub use constant::constants;
pub use constraint::{Constraint, constraints, declared_constraints};
pub use dependency::{Dependency, dependencies};
pub(crate) use infer::infer_whole;
pub use infer::{infer, infer_by};
pub use loss::implicitly_lossy_hop;
pub use memo::Memo;
pub(crate) use request_order::late_branches;
pub use requests::{RequestPath, keeps_forks, overtaken_requests, request_paths};
pub use retries::retried_streams;
pub use transparency::Transparency;
pub use vocabulary::{Vocabulary, items, parsed_items};
pub use watermark::{unordered_watermarks, unpartitioned_locations};

/// Everything that is wrong or doubtful about `program`, in textual order.
pub fn check(program: &Program) -> Vec<Diagnostic> {
    infer(program).1
}

#[cfg(test)]
mod tests;
