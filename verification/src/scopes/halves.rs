//! Plans that change both the inside of scopes and the operators around them.
//!
//! Such a plan is checked as two plans of the same source. The *outer* one has the scopes of the source, and shows that they get the
//! same inputs. The *inner* one has the surroundings of the source, and shows that the scopes compute the same results from any inputs.
//! The halves meet only at root processes, and share no helper.

use super::require;
use crate::operators::decides_type;
use crate::refusal::{Refusal, Side};
use crate::well_formed;
use std::collections::BTreeSet;
use suki_certificate::{Certificate, Distribution, Origin, Placement};
use suki_ir::scope::{interior, is_pinned, keeps_ends};
use suki_ir::{Kind, LocationId, Operator, OperatorId, Program, Stream, Wishes};

/// The rule that claims that an operator of a scope is unchanged.
const OPAQUE: &str = "implement-source";

/// One of the two plans.
pub struct Half {
    pub plan: Program,
    pub certificate: Certificate,
    /// The ID in the whole plan of each of the first operators. The rest come from the source.
    pub ids: Vec<OperatorId>,
}

/// A program whose operators are divided into the inside of scopes and the rest.
struct Divided<'a> {
    program: &'a Program,
    streams: Vec<Stream>,
    is_inside: Vec<bool>,
    origins: Vec<Option<OperatorId>>,
}

/// Returns the outer and the inner plan, or `None` if the certificate claims that all scopes are unchanged.
pub fn halves(source: &Program, plan: &Program, certificate: &Certificate) -> Result<Option<[Half; 2]>, Vec<Refusal>> {
    if !plan.has_scopes() || certificate.placements.len() != plan.operators.len() {
        return Ok(None);
    }
    let planned = Divided::of(Side::Plan, plan, certificate.origins.iter().copied())?;
    let is_opaque =
        |id: &OperatorId| is_pinned(plan, &planned.streams, *id) && plan.operator(*id).op.kind() != Kind::Hop;
    if plan.operator_ids().filter(is_opaque).all(|id| certificate.placements[id.index()].rule == OPAQUE) {
        return Ok(None);
    }
    let written = Divided::of(Side::Source, source, source.operator_ids().map(|id| Origin { plan: id, source: id }))?;
    divide(&written, &planned, certificate).map(Some).map_err(|reason| vec![Refusal::Declaration { reason }])
}

fn divide(written: &Divided<'_>, planned: &Divided<'_>, certificate: &Certificate) -> super::Checked<[Half; 2]> {
    let (source, plan) = (written.program, planned.program);
    let [Some(outer), Some(mut inner)] = [false, true].map(|is_inner| half(written, planned, certificate, is_inner))
    else {
        return Err("a stream enters or leaves a scope elsewhere than in the source".into());
    };
    let [around, within] = [false, true].map(|is_inside| -> BTreeSet<LocationId> {
        planned.side(is_inside).map(|id| planned.streams[id.index()].at).filter(|at| plan.root_of(*at) != *at).collect()
    });
    require(around.is_disjoint(&within), "a helper works both inside and outside scopes")?;
    let entries = planned.side(true).filter(|id| !plan.operator(*id).inputs.is_empty());
    let twins = entries.filter_map(|id| {
        planned.origins[id.index()]
            .filter(|it| source.operators.get(it.index()).is_some_and(|it| it.op == plan.operator(id).op))
            .zip(Some(id))
    });
    require(keeps_ends(source, plan, twins), "the end of the input does not reach the same operators")?;
    around.iter().for_each(|at| inner.plan.locations[at.index()].wishes = Wishes::default());
    (inner.plan.ticks, inner.plan.affinities) = (source.ticks.clone(), source.affinities.clone());
    (inner.certificate.terms, inner.certificate.instances, inner.certificate.variables) = Default::default();
    Ok([outer, inner])
}

/// Joins one side of the plan and the other side of the source. Returns `None` if their borders differ.
fn half(written: &Divided<'_>, planned: &Divided<'_>, certificate: &Certificate, is_inner: bool) -> Option<Half> {
    let (programs, ids) =
        ([planned, written], [Vec::from_iter(planned.side(is_inner)), Vec::from_iter(written.side(!is_inner))]);
    let position =
        |side: usize, id: OperatorId| Some(OperatorId::new(side * ids[0].len() + ids[side].binary_search(&id).ok()?));
    let (mut operators, mut origins, mut placements) = (Vec::new(), Vec::new(), Vec::new());
    for (side, id) in [0, 1].into_iter().flat_map(|side| ids[side].iter().map(move |id| (side, *id))) {
        let (own, other, operator) = (programs[side], programs[1 - side], programs[side].program.operator(id));
        let input =
            |input: &OperatorId| position(side, *input).or_else(|| position(1 - side, own.across(other, *input, id)?));
        operators
            .push(Operator { inputs: operator.inputs.iter().map(input).collect::<Option<_>>()?, ..operator.clone() });
        let is_stage = side == 1 && !is_inner && !is_pinned(own.program, &own.streams, id);
        let origin = own.origins[id.index()].filter(|_| !is_stage || decides_type(&operator.op));
        origins.extend(origin.map(|source| Origin { plan: OperatorId::new(placements.len()), source }));
        let rule = match operator.op.kind() {
            Kind::Hop => "enter",
            _ if is_stage => "implement-stateless",
            _ => OPAQUE,
        };
        let unchanged = Placement { rule: rule.into(), distribution: Distribution::One };
        placements.push(if side == 0 { certificate.placements[id.index()].clone() } else { unchanged });
    }
    let [ids, _] = ids;
    let plan = Program { operators, ..planned.program.clone() };
    Some(Half { plan, certificate: Certificate { origins, placements, ..certificate.clone() }, ids })
}

impl<'a> Divided<'a> {
    fn of(side: Side, program: &'a Program, listed: impl Iterator<Item = Origin>) -> Result<Self, Vec<Refusal>> {
        let streams = well_formed::streams_in_scopes(side, program)?;
        let mut origins = vec![None; streams.len()];
        for (index, Origin { plan, source }) in listed.enumerate() {
            if origins.get_mut(plan.index()).is_none_or(|origin| origin.replace(source).is_some()) {
                let reason = "the operator does not exist, or has two origins".into();
                return Err(vec![Refusal::Entry { list: "origins", index, reason }]);
            }
        }
        Ok(Self { is_inside: interior(program, &streams), program, streams, origins })
    }

    fn side(&self, is_inside: bool) -> impl Iterator<Item = OperatorId> + '_ {
        self.program.operator_ids().filter(move |id| self.is_inside[id.index()] == is_inside)
    }

    /// Returns the operator of `other` that stands for `input`, which `reader` reads across the border.
    fn across(&self, other: &Self, input: OperatorId, reader: OperatorId) -> Option<OperatorId> {
        let enters = self.is_inside[reader.index()];
        let border = if enters { reader } else { input };
        let twin = other.at_border(self.origins[border.index()]?, enters)?;
        (self.at_border(self.origins[border.index()]?, enters)? == border)
            .then(|| if enters { other.program.operator(twin).inputs[0] } else { twin })
    }

    /// Returns the operator at a root process by which the source's stream `origin` enters or leaves, if there is exactly one.
    fn at_border(&self, origin: OperatorId, enters: bool) -> Option<OperatorId> {
        let mut found = self.side(true).filter(|id| {
            let at = self.streams[id.index()].at;
            let reads_outside =
                matches!(self.program.operator(*id).inputs[..], [input] if !self.is_inside[input.index()]);
            self.origins[id.index()] == Some(origin) && self.program.root_of(at) == at && reads_outside == enters
        });
        found.next().filter(|_| found.next().is_none())
    }
}
