//! Why a search ended. A limit is never called saturation.

use serde::Serialize;

/// Why a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stop {
    /// No rule yields anything new.
    Saturated,
    /// The e-graph reached [`suki_rewrites::limits::NODES_MAX`], or the algebra what it may have of that
    /// ([`crate::limits::ALGEBRA_GROWTH_MAX`]).
    Nodes,
    /// No move of the local search makes the plan better.
    LocalOptimum,
    /// The bound is reached: no plan of the e-graph is better.
    Optimal,
    /// The gain from helpers is within the error of the model, so nothing was moved.
    GainTooSmall,
    /// More throughput would take machines that bring less than [`crate::limits::MACHINE_GAIN_MIN`] asks for.
    MachinesSpared,
    /// A fault domain needed more than [`crate::limits::LABELS_MAX`] labels, or the algebra reached
    /// [`crate::limits::ALGEBRA_WORK_MAX`].
    Work,
    /// The time that it was given is over.
    Time,
    /// Every plan that was found was refused, so that the program is left as it is written.
    Refused,
}

impl Stop {
    /// The reason in words.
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
