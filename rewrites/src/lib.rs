//! The e-graph of a distributed program, and the rules that rewrite it.
//!
//! **Scope**: four layers. Each depends only on those before it:
//!
//! 1. [`language`] defines the e-nodes: logical operators, and their implementations at a place.
//! 2. [`analyses`] [encodes](encode()) a program, and derives the facts that rules may assume.
//! 3. [`rules`](mod@rules) has the decoupling, partitioning, fusion and algebraic rules, and [their table](rules()).
//! 4. [`decode`] turns the extracted nodes into a plan, and writes its [`Certificate`].
//!
//! **Out of scope**: scheduling the rules and extracting the plan (`suki-optimizer`), and checking the certificate
//! (`suki-verification`, which shares no code with the rules).

pub mod analyses;
pub mod decode;
pub mod language;
pub mod limits;
pub mod rules;

pub use analyses::encode::{encode, unsupported};
pub use analyses::layout::layouts;
pub use analyses::{Encoded, Rejection};
pub use language::{Place, Role};
pub use rules::{Rule, admissible, rules};
pub use suki_certificate::*;
