//! The reference semantics of programs: an interpreter with explicit nondeterminism, and a refinement check between two
//! programs.
//!
//! **Scope**: untyped values ([`Value`]), closures as functions on them ([`Closures`]), one file for each
//! operator (`op`), a program or plan as a state machine ([`Machine`]), epochs and loops ([`Epochs`]), refinement (`refine`), the
//! histories that clients can observe ([`check_histories`]), generated code compared
//! with the interpreter (`conformance`).
//! **Out of scope**: rewrite rules, plans, code generation. The crate depends on `suki-ir` alone, so that it
//! repeats no mistake of the optimizer. Nothing here does I/O.

mod bounds;
pub mod bytes;
mod choices;
mod closures;
mod collapse;
mod conformance;
mod error;
mod explore;
mod histories;
mod layout;
pub mod limits;
mod machine;
mod native_closures;
mod op;
mod origin;
mod partial_order_reduction;
pub mod refine;
mod run;
mod scopes;
mod shrink;
mod splitmix;
mod store;
mod symmetry;
mod trace;
mod unique_ids;
mod value;

pub use bounds::Bounds;
pub use choices::{Choices, Recorded, Seeded};
pub use closures::{CallResult, Closures, EvalContext, FunctionId};
pub use conformance::{Arrivals, Comparison, Difference, Message, ProcessId, Transducers, compare};
pub use error::InterpretError;
pub use explore::{Explored, explore};
pub use histories::{Counterexample, HistoryCheck, Specification, check_histories};
pub use machine::{Machine, Outputs, State, Step};
pub use native_closures::{Cast, Native, NativeClosures};
pub use refine::{Budget, Verdict, refines};
pub use run::{Run, run};
pub use scopes::{Epoch, Epochs, Evaluation, evaluate};
pub use store::{Store, ValueId};
pub use trace::Event;
pub use value::Value;

// The runtime shares the source of `bytes`, which imports these names.
use bytes::get_text as get_name;
use error::InterpretError as ValueError;
