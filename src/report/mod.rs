//! What is told of a plan, for people and for tools.
//!
//! Tools read these types as JSON: fields are added, never changed or removed.

mod assignment;
mod basis;
mod edits;
mod explanation;
mod expression;
mod front;
mod geography;
mod key_names;
mod limit;
mod obstacles;
mod plan;
mod restatement;
mod shards;
mod suggestion;
pub mod words;

pub use assignment::MachineGroup;
pub use basis::{plan_hash, why_uncountable};
pub use edits::Edit;
pub use explanation::{Explanation, RunnerUp};
pub use front::Front;
pub use geography::{Geography, LatencyBasis};
pub use limit::Limit;
pub use plan::{Figures, Kind, Location, Report, finite};
pub use suggestion::Suggestion;
