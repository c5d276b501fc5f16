//! The reasons why saturation or extraction ends. Reaching a limit is never reported as saturation.

use serde::Serialize;

/// The reason why a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stop {
    /// No rule yields anything new.
    Saturated,
    /// The e-graph reached [`suki_rewrites::limits::NODES_MAX`], or the algebraic rules reached their own limit on nodes
    /// ([`crate::limits::ALGEBRA_GROWTH_MAX`]).
    Nodes,
    /// No step of the local search improves the plan.
    LocalOptimum,
    /// The bound is reached: no plan of the e-graph is better.
    Optimal,
    /// The gain from helpers is within the error of the model, so nothing was moved.
    GainTooSmall,
    /// More throughput would need machines that each add less than [`crate::limits::MACHINE_GAIN_MIN`].
    MachinesSpared,
    /// A fault domain needed more than [`crate::limits::LABELS_MAX`] labels, or the algebra reached
    /// [`crate::limits::ALGEBRA_WORK_MAX`].
    Work,
    /// The time limit expired.
    Time,
    /// Every candidate was rejected, so the program is left unchanged.
    Refused,
}

impl Stop {
    /// Returns a description for the user.
    pub fn as_str(self) -> &'static str {
        match self {
            Stop::Saturated => "saturated",
            Stop::Nodes => "node limit",
            Stop::LocalOptimum => "local optimum",
            Stop::Optimal => "optimal under these rules",
            Stop::GainTooSmall => "helpers would gain too little",
            Stop::MachinesSpared => "more machines would gain too little",
            Stop::Work => "work limit",
            Stop::Time => "time limit",
            Stop::Refused => "other plans were rejected",
        }
    }
}
