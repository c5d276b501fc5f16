//! The optimizer: saturates the e-graph of a program, and extracts the best plan with its certificate.
//!
//! **Scope**: equality saturation ([`saturate`]), the cost of each choice ([`charge`], [`volume`]), the resulting numeric
//! problem ([`problem`], [`score`]), the search and its bound ([`extract`]), a weaker bound for large programs ([`relaxation`],
//! [`bound`]), and the whole pipeline ([`Planner`], [`optimize()`]).
//! **Out of scope**: rules and their conditions (`suki-rewrites`), constants and estimates (`suki-cost-model`), checking
//! certificates (`suki-verification`), advice (`suki-driver`), printing.

pub mod bound;
pub mod charge;
mod cycle;
mod disjoint_sets;
mod duplicate_sends;
pub mod export;
pub mod extract;
mod goal;
mod groupings;
mod helpers;
pub mod inference;
mod latency;
pub mod limits;
pub mod lists;
mod optimize;
mod outcome;
pub mod problem;
pub mod relaxation;
pub mod saturate;
pub mod score;
pub mod sharing;
pub mod skew;
mod stop;
pub mod volume;

pub use goal::{ConstraintViolation, Constraints, Goal, Interrupt, Objective, Survive};
pub use helpers::configure_helpers;
pub use optimize::{
    Check, Failure, Inputs, Objection, Planner, RefusedCandidate, are_separated, certificate_as_written, fusions,
    optimize,
};
pub use outcome::{EGraphReport, ExtractionReport, Outcome, RuleUse};
pub use stop::Stop;
