//! The operators of scopes in the e-graph.
//!
//! Each operator is a class without children, so no equality applies to it. Its offers name its inputs. They use only root processes
//! and one more [`helper`] of each location, which does no work outside scopes.

use super::{Choice, FILE_NAME, Space, Step};
use crate::analyses::space::Selection;
use crate::analyses::{Encoded, combiner, space};
use crate::language::{Implementation, LogicalId};
use crate::{Distribution, HopKind, Logical, Role};
use egg::Id;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use suki_ir::{LocationId, Op, OperatorId, Program};

/// Returns the role of the partitions that run the scopes of a location.
pub fn helper(domain: LocationId) -> Role {
    Role::Split(domain, crate::limits::HELPERS_PER_DOMAIN)
}

/// The classes that one operator of a scope can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Form {
    /// Its result, at the location where the source has it.
    Written,
    /// Its result at the sender of the preceding `send`.
    Early,
    /// The elements that it carries to the next epoch or round. They define its result, as for a feedback variable.
    Carried,
    /// The blocks of its file, which the root process deals to the partitions.
    Blocks,
}

/// The operators of the scopes of one program.
pub(crate) struct Scopes {
    pub space: Space<'static>,
    pub classes: BTreeMap<(OperatorId, Form), Id>,
    pub operators: FxHashMap<Id, (OperatorId, Form)>,
    /// The head of each network operator, and of the channel to itself by which an operator carries elements.
    pub channels: FxHashMap<OperatorId, LogicalId>,
    pub readers: Vec<Vec<OperatorId>>,
}

/// Returns the inputs that must be wherever an operator of a scope runs. All others are at the root process in every plan.
pub(crate) fn adjacent_inputs<'a>(program: &'a Program, is_inside: &[bool], id: OperatorId) -> &'a [OperatorId] {
    let operator = program.operator(id);
    let is_feed =
        |id: &OperatorId| is_inside[id.index()] && !matches!(program.operator(*id).op, Op::AllTicks | Op::Late);
    match suki_ir::scope::entered(&operator.op) {
        Some(scope) if program.tick_kind(scope).is_epoch() && !operator.inputs.iter().all(is_feed) => &[],
        // Late elements appear where their `window` runs, which need not be where its results are.
        None if operator.op == Op::Late => adjacent_inputs(program, is_inside, operator.inputs[0]),
        _ => &operator.inputs,
    }
}

impl Scopes {
    /// Analyzes the scopes of `source`, and adds the classes of their other forms.
    pub(crate) fn add_to(encoded: &mut Encoded, source: &Program) -> Self {
        let vocabulary = encoded.vocabulary.clone().open();
        let space = Space::of(source, encoded.streams(), &vocabulary, encoded.keeps_closures).into_owned();
        let (mut classes, mut channels) = (BTreeMap::new(), FxHashMap::default());
        let domain = |id: OperatorId| source.root_of(space.streams[id.index()].at);
        for id in Vec::from_iter(source.operator_ids().filter(|id| encoded.is_inside[id.index()])) {
            let op = space.op(id);
            let is_carried = matches!(op, Op::NextRound | Op::DeferTick { .. });
            classes.extend(encoded.class(id).map(|class| ((id, Form::Written), class)));
            if let Some(hop) = space.crossed_by(Step { id, is_partial: false }) {
                classes.insert((id, Form::Early), encoded.add_opaque(op.clone(), domain(space.inputs(hop)[0])));
            } else if is_carried || matches!(op, Op::Read { .. }) {
                classes.insert(
                    (id, if is_carried { Form::Carried } else { Form::Blocks }),
                    encoded.add_opaque(op.clone(), domain(id)),
                );
            }
            if let Some(kind) = HopKind::of(op).or(is_carried.then_some(HopKind::Send)) {
                let hop = Logical::Hop { kind, from: domain(space.inputs(id)[0]), to: domain(id) };
                channels.insert(id, encoded.graph.analysis.payloads.intern_logical(hop));
            }
        }
        let operators = classes.iter().map(|(operator, class)| (*class, *operator)).collect();
        Self { space, classes, operators, channels, readers: source.consumers() }
    }

    /// Derives the decisions about scopes from a selection.
    pub fn choice(&self, space: &space::Space, selection: &Selection) -> Choice {
        let mut found =
            Choice { helpers: self.space.source.location_ids().collect(), has_keys: true, ..Choice::default() };
        for (site, choice) in
            selection.sites().filter_map(|site| Some((&space.sites[site], selection.at(space, site)?)))
        {
            let Some((id, form)) = self.operators.get(&site.stream).copied() else { continue };
            let input = choice.needs.first().map(|need| &*space.sites[*need].place);
            let (whole, partial) = (Step { id, is_partial: false }, Step { id, is_partial: true });
            match (choice.rule, &choice.means, input) {
                (FILE_NAME, ..) => _ = found.formatted.insert(id),
                (combiner::NAME, means, Some(input)) => {
                    found.combined.insert(id);
                    found.early.extend(matches!(means, Implementation::Enter(_)).then_some(partial));
                    found.split.extend(input.role.is_split().then_some(partial));
                }
                (
                    super::NAME,
                    Implementation::Widen,
                    Some(crate::Place { distribution: Distribution::Hash(key), .. }),
                ) => {
                    found.spreading_keys.insert(id, key.clone());
                    continue;
                }
                (_, Implementation::Execute(_) | Implementation::Refer(_), _) => {
                    found.early.extend((form == Form::Early).then_some(whole))
                }
                _ => continue,
            }
            found.split.extend(site.place.role.is_split().then_some(whole));
            if let Distribution::Hash(key) = &site.place.distribution {
                found.keys.insert(id, key.clone());
            }
        }
        self.space.repaired(found)
    }
}
