//! The rules: D-terms and located streams in one e-graph, the rule table, certificates.
//!
//! **Scope**: the two sorts of the e-graph ([`language`], [`facts`]), programs to D-terms ([`encode()`]), what
//! closures do to keys ([`lineage`]), every rule ([`rules`]), the plans of programs with [`epochs`], what a plan proves
//! itself with ([`Certificate`]).
//! **Out of scope**: which demands are worked on when, what a plan costs and which one is chosen (`suki-optimizer`);
//! whether a certificate is right (`suki-verification`, which shares no code with the rules).

mod algebra;
pub mod barrier;
mod certificate;
pub mod certify;
pub mod combiner;
pub mod condition;
pub mod decode;
pub mod dependency;
pub mod encode;
pub mod epochs;
pub mod facts;
mod key;
pub mod language;
pub mod limits;
pub mod lineage;
mod logical;
mod place;
mod placement;
mod planned;
pub mod rule;
pub mod space;
pub mod spread;
pub mod ticks;

pub use certificate::{Certificate, FORMAT_VERSION, Instance, Origin, Placement, Term};
pub use encode::{Encoded, Rejection, encode};
pub use key::Key;
pub use logical::{HopKind, Logical, Sort, Sorts};
pub use place::{Distribution, Place, Role};
pub use placement::admissible;
#[allow(deprecated, reason = "the old name goes on to work")]
pub use planned::unplanned;
pub use planned::unsupported;
pub use rule::{Rule, rules};
