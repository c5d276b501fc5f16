//! Planning errors.

use suki_ir::Span;
use suki_optimizer::{Failure, Survive};
use suki_verification::Refusal;

/// The reason why planning failed.
#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    /// A location requires a region that the target does not define.
    #[error("`{location}`: target `{target}` has no region `{region}`")]
    UnknownRegion {
        /// The name of the location.
        location: String,
        /// The position of its declaration.
        span: Span,
        /// The requested region.
        region: String,
        /// The name of the target.
        target: String,
        /// The regions that the target defines.
        known: Vec<String>,
    },
    /// The goal has a price limit, but the target defines no prices.
    #[error("target `{target}` has no prices")]
    NoPrice {
        /// The name of the target.
        target: String,
    },
    /// The goal colocates a location that the program does not have.
    #[error("unknown process or cluster `{name}`")]
    UnknownLocation {
        /// The unknown name.
        name: String,
        /// The processes and clusters of the program.
        known: Vec<String>,
    },
    /// The goal colocates two locations that the program separates.
    #[error("the program separates `{one}` and `{other}` with `separate`")]
    Separated {
        /// The first location.
        one: String,
        /// The second location.
        other: String,
    },
    /// No placement survives the failure that the goal names.
    #[error("cannot survive the loss of a {survive}: {why}")]
    NoSurvival {
        /// The failure.
        survive: Survive,
        /// The cause, as a clause.
        why: String,
    },
    /// Requests could not be traced in a simulated run.
    #[error("{0}")]
    Untraced(String),
    /// The search found no plan.
    #[error(transparent)]
    NotFound(#[from] Failure),
    /// The checker rejected every candidate, including the unchanged program. This is a bug in suki-opt.
    #[error("the checker rejected every plan; this is a bug in suki-opt")]
    Refused(Vec<Refusal>),
}

/// A profile entry for a stream or operator that the program does not have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownMeasurement {
    /// The stream that the entry names.
    pub stream: String,
    /// The unknown operator, or `None` if the stream itself is unknown.
    pub operator: Option<String>,
    /// The valid names: the program's streams, or the operators of this stream.
    pub known: Vec<String>,
}
