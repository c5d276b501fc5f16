//! Candidates that are refused, and what is left out of the search for the next one.

use super::candidate::MadeOf;
use crate::outcome::Outcome;
use crate::saturate::{Saturated, ground};
use suki_ir::{LocationId, OperatorId};
use suki_rewrites::analyses::space::{Choice, Site};
use suki_rewrites::analyses::{Encoded, combiner};
use suki_rewrites::rules::{Apply, Rule};
use suki_rewrites::{Certificate, Role};

/// Something that speaks against a candidate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Objection {
    /// The operator of the candidate that it is about, if it is about one.
    pub operator: Option<OperatorId>,
    /// The rule that it is about. Of an operator without one it is the rule that allows its place.
    pub rule: Option<String>,
    /// In words.
    pub reason: String,
}

/// A plan that was found and refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusedCandidate {
    /// The plan as text.
    pub plan: String,
    /// Its certificate.
    pub certificate: Certificate,
    /// What speaks against it, in words.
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

/// What refusals have named. Work that stays at home, as the program has it, is never forbidden.
#[derive(Default)]
pub(super) struct Forbidden {
    /// Algebraic rules.
    rules: Vec<String>,
    /// Rules that place something at helpers, each for one stream of the source, or for all.
    placements: Vec<(String, Option<OperatorId>)>,
    /// Whether nothing is allowed but to place the program's operators as they are written.
    is_plain: bool,
}

impl Forbidden {
    /// Forbids what the objections name, or more than that when the candidate has none of it. False when nothing is left
    /// to forbid.
    pub fn add(
        &mut self,
        objections: &[Objection],
        rules: &[Rule],
        saturated: &Saturated,
        (made_of, outcome): (&MadeOf, &Outcome),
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
            self.placements.push((rule, stream.and_then(|stream| written(&saturated.encoded, stream))));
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

    /// The rules that are left.
    pub fn left(&self, rules: &[Rule]) -> Vec<Rule> {
        let is_left = |rule: &&Rule| match rule.apply {
            Apply::Algebra(_) => !self.is_plain && !self.rules.iter().any(|name| name == rule.name),
            Apply::Placement(_) | Apply::Process => !self.is_plain || rule.name != combiner::NAME,
        };
        rules.iter().filter(is_left).copied().collect()
    }

    /// Leaves the ways of fusing locations that are allowed.
    pub fn restrict(&self, fusions: &mut Vec<Vec<Vec<LocationId>>>) {
        if self.is_plain {
            fusions.retain(Vec::is_empty);
        }
    }

    /// Takes forbidden placements out of the choices.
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
        !matches!(site.place.role, Role::Home(_)) && placements.any(|(_, stream)| stream.as_ref().is_none_or(is_of))
    }
}

fn class(encoded: &Encoded, id: OperatorId) -> Option<egg::Id> {
    encoded.classes[id.index()].map(|class| encoded.graph.find(class))
}

/// The operator of the source that yields a stream; none for one that rules have made.
fn written(encoded: &Encoded, stream: egg::Id) -> Option<OperatorId> {
    encoded.program().operator_ids().find(|id| class(encoded, *id) == Some(encoded.graph.find(stream)))
}
