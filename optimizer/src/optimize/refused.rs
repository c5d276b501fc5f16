//! Rejected candidates, and the rules and placements that are excluded from the next search.

use super::candidate::Provenance;
use crate::outcome::Outcome;
use crate::saturate::{Saturated, ground};
use suki_ir::{LocationId, OperatorId};
use suki_rewrites::analyses::space::{Choice, Site};
use suki_rewrites::analyses::{Encoded, combiner};
use suki_rewrites::rules::{Apply, Rule};
use suki_rewrites::{Certificate, Role};

/// A reason to reject a candidate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Objection {
    /// The operator of the candidate that caused the objection, if any.
    pub operator: Option<OperatorId>,
    /// The rule that caused the objection. If only an operator is given, the rule that placed it is blamed.
    pub rule: Option<String>,
    /// A description for the user.
    pub reason: String,
}

/// A candidate plan that was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusedCandidate {
    /// The plan as text.
    pub plan: String,
    /// Its certificate.
    pub certificate: Certificate,
    /// The descriptions of the objections.
    pub reasons: Vec<String>,
}

impl RefusedCandidate {
    pub(super) fn of(outcome: &Outcome, objections: &[Objection]) -> Self {
        Self {
            plan: outcome.plan.to_string(),
            certificate: outcome.certificate.clone(),
            reasons: objections.iter().map(|objection| objection.reason.clone()).collect(),
        }
    }
}

/// The rules and placements that rejections have excluded. Placements at root processes, as in the source, are never excluded.
#[derive(Default)]
pub(super) struct Forbidden {
    /// The names of the excluded algebraic rules.
    rules: Vec<String>,
    /// The excluded placements at helpers: a rule, and the source operator for which it is excluded, or `None` for all.
    placements: Vec<(String, Option<OperatorId>)>,
    /// True if algebraic rules, combiners and fusion are all excluded, so that only the program's own operators are placed.
    is_plain: bool,
}

impl Forbidden {
    /// Excludes the rules and placements that the objections name. If that would not rule out the candidate, sets `is_plain` instead.
    ///
    /// Returns false if nothing is left to exclude.
    pub fn add(
        &mut self,
        objections: &[Objection],
        rules: &[Rule],
        saturated: &Saturated,
        made_of: &Provenance,
        outcome: &Outcome,
    ) -> bool {
        let known = self.rules.len();
        let placed = self.placements.len();
        for Objection { operator, rule, .. } in objections {
            let placement = operator.and_then(|id| outcome.certificate.placements.get(id.index()));
            let Some(rule) = rule.clone().or_else(|| Some(placement?.rule.clone())) else { continue };
            if rules.iter().any(|known| known.name == rule && matches!(known.apply, Apply::Algebra(_))) {
                if !self.rules.contains(&rule) {
                    self.rules.push(rule);
                }
                continue;
            }
            let stream = operator.and_then(|id| made_of.streams.get(id.index()).copied().flatten());
            self.placements.push((rule, stream.and_then(|stream| source_operator(&saturated.encoded, stream))));
        }
        let (encoded, space) = (&saturated.encoded, saturated.space_or(&made_of.numbered));
        let has_forbidden = || {
            let mut chosen =
                made_of.selection.sites().filter_map(|site| Some((site, made_of.selection.at(space, site)?)));
            chosen.any(|(site, choice)| self.forbids(encoded, &space.sites[site], choice))
        };
        if self.rules.len() > known || (self.placements.len() > placed && has_forbidden()) {
            return true;
        }
        !std::mem::replace(&mut self.is_plain, true)
    }

    /// Returns the rules that are still allowed.
    pub fn left(&self, rules: &[Rule]) -> Vec<Rule> {
        let is_left = |rule: &&Rule| match rule.apply {
            Apply::Algebra(_) => !self.is_plain && !self.rules.iter().any(|name| name == rule.name),
            Apply::Placement(_) => !self.is_plain || rule.name != combiner::NAME,
        };
        rules.iter().filter(is_left).copied().collect()
    }

    /// Removes the ways of fusing locations that are no longer allowed.
    pub fn restrict(&self, fusions: &mut Vec<Vec<Vec<LocationId>>>) {
        if self.is_plain {
            fusions.retain(Vec::is_empty);
        }
    }

    /// Removes the excluded placements from the choices, and then the choices that depend on them.
    pub fn cut(&self, saturated: &mut Saturated) {
        for position in 0..saturated.space.sites.len() {
            let mut choices = std::mem::take(&mut saturated.space.sites[position].choices);
            choices.retain(|choice| !self.forbids(&saturated.encoded, &saturated.space.sites[position], choice));
            saturated.space.sites[position].choices = choices;
        }
        ground(&mut saturated.space);
    }

    fn forbids(&self, encoded: &Encoded, site: &Site, choice: &Choice) -> bool {
        let is_of = |id: &OperatorId| class(encoded, *id) == Some(encoded.graph.find(site.stream));
        let mut placements = self.placements.iter().filter(|(rule, _)| rule == choice.certified_rule(site.place.role));
        !matches!(site.place.role, Role::Root(_)) && placements.any(|(_, stream)| stream.as_ref().is_none_or(is_of))
    }
}

fn class(encoded: &Encoded, id: OperatorId) -> Option<egg::Id> {
    encoded.classes[id.index()].map(|class| encoded.graph.find(class))
}

/// Returns the source operator that yields `stream`, or `None` if a rule created the stream.
fn source_operator(encoded: &Encoded, stream: egg::Id) -> Option<OperatorId> {
    encoded.program().operator_ids().find(|id| class(encoded, *id) == Some(encoded.graph.find(stream)))
}
