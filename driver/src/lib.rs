//! suki-opt as a library: from a program to a plan whose certificate has been checked.
//!
//! **In this room**: a request for a plan ([`Request`], [`Options`]), the plan ([`CheckedPlan`]), and what is told of it:
//! costs ([`CostedProgram`]), reasons and alternatives ([`explain`]), plans for other budgets ([`mod@front`]),
//! and its [`machines`].
//! **Not in this room**: files, terminals, flags, processes.
//!
#![doc = include_str!("../../book/src/library.md")]

pub mod costed;
mod error;
pub mod explain;
pub mod front;
pub mod machines;
mod options;
mod parallel;
mod plan;
mod regions;
mod request;
mod unreadable;

pub use costed::CostedProgram;
pub use error::{PlanError, UnknownMeasurement};
pub use options::Options;
pub use plan::{CheckedPlan, plan};
pub use regions::{ChosenRegion, RegionChoice};
pub use request::{Request, known_price, permissions};

pub use suki_cost_model as cost_model;
pub use suki_ir as ir;
pub use suki_optimizer as optimizer;
pub use suki_rewrites as rewrites;
pub use suki_verification as verification;

/// Stack of the threads that plan. Programs may nest as deep as the language allows.
pub const STACK_BYTES: usize = 64 << 20;
