//! The inputs of the optimizer: validation of the program, the rules, and the machine budget.

use super::Failure;
use super::report::SAME;
use crate::goal::Goal;
use crate::inference::Inference;
use crate::limits::MACHINES_DEFAULT;
use suki_cost_model::{Isolation, Profile, Target};
use suki_ir::{Diagnostic, LocationKind, Program, Stream};
use suki_rewrites::rules::{Rule, rules};

/// A program, and everything that decides which of its plans is the best.
#[derive(Clone, Copy)]
pub struct Inputs<'a> {
    /// The program.
    pub program: &'a Program,
    /// Its measured rates and costs.
    pub profile: &'a Profile,
    /// The machines and the network.
    pub target: &'a Target,
    /// The objective and the limits.
    pub goal: &'a Goal,
    /// The rules. Tests replace them to show the effect of an unsound one.
    pub rules: &'a [Rule],
}

impl<'a> Inputs<'a> {
    /// Returns the inputs for planning with the whole table of rules.
    pub fn new(program: &'a Program, profile: &'a Profile, target: &'a Target, goal: &'a Goal) -> Self {
        Self { program, profile, target, goal, rules: rules() }
    }

    /// Returns the rules that keep the closures and the states of the program, if the goal or the target needs that.
    pub(super) fn suitable_rules(self) -> Vec<Rule> {
        let is_excluded = |rule: &Rule| {
            self.goal.keeps_closures && rule.invents_closures()
                || self.target.has_exact_states() && !rule.keeps_states()
        };
        self.rules.iter().filter(|rule| !is_excluded(rule)).copied().collect()
    }

    /// Returns the machine budget. It reflects the price limit unless the target has regions.
    pub(super) fn machines_max(self) -> u32 {
        let Self { program, target, goal, .. } = self;
        // The default budget is at least the number of machines that the program declares.
        let named = program.locations.iter().map(|location| match location.kind {
            LocationKind::Process => 1,
            LocationKind::Cluster { members, .. } => members,
            LocationKind::Helper { .. } | LocationKind::External => 0,
        });
        let usual = MACHINES_DEFAULT.max(named.fold(0, u32::saturating_add));
        let allowed = goal.machines_max.or(target.machines_max).unwrap_or(usual);
        match (goal.price_per_hour_max, target.machine.price_per_hour, target.isolation) {
            (Some(most), Some(each), Isolation::Machine) if each > 0.0 && target.regions.is_none() => {
                allowed.min((most / each * (1.0 + SAME)) as u32)
            }
            _ => allowed,
        }
    }
}

/// Returns the inferred streams of a program, or fails if it has errors.
pub(super) fn well_formed(program: &Program, inference: &Inference) -> Result<Vec<Stream>, Failure> {
    inference.of(program, |streams, diagnostics, _| {
        if diagnostics.iter().any(Diagnostic::is_error) { Err(Failure::Program(diagnostics)) } else { Ok(streams) }
    })
}
