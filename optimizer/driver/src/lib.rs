//! The optimizer of suki-opt as a library: it turns a program into a plan with a checked certificate.
//!
//! **Scope**: the input ([`Request`], [`Options`]), the result ([`CheckedPlan`]), and analyses of a plan: its costs
//! ([`CostedProgram`]), explanations and alternatives ([`explain`]), the Pareto front ([`mod@front`]) and its [`machines`].
//! **Out of scope**: file I/O, terminal output, flags and processes.
//!
#![doc = include_str!("../embedded/library.md")]

mod advice;
pub mod alternatives;
pub mod costed;
mod error;
pub mod explain;
pub mod front;
pub mod machines;
mod options;
mod parallel;
mod placed;
mod plan;
mod regions;
#[doc(hidden)]
pub mod reliance;
mod request;

pub use costed::CostedProgram;
pub use error::{PlanError, UnknownMeasurement};
pub use options::Options;
pub use placed::PlacedProgram;
pub use plan::{CheckedPlan, plan};
pub use regions::{ChosenRegion, Outage, RegionChoice, Tracer};
pub use request::{Request, permissions};

pub use suki_cost_model::{Estimate, Flush, Profile, RoleEstimate, Target};
pub use suki_optimizer::{Goal, Objective, Survive};
pub use suki_rewrites::Certificate;

/// Reading, checking and printing programs. A [`Program`](ir::Program) prints as its text.
pub mod ir {
    pub use suki_ir::{Diagnostic, LocationId, OperatorId, Program, Severity, Span, check, parse};
}

/// The stack size for threads that plan. It suffices for the deepest nesting that the language allows.
pub const STACK_BYTES: usize = 64 << 20;
