//! The operators of scopes in the e-graph, and the rules that place them.
//!
//! Each operator is a class without children, so no equality applies to it. Its offers name its inputs. They use only root processes
//! and one more [`helper`] of each location, which does no work outside scopes.

use super::{Choice, FILE_NAME, Space, Step, demands, keys};
use crate::encode::Encoded;
use crate::language::{Head, LogicalId};
use crate::rule::{Demand, Means, Need, Offer};
use crate::space::{self, Selection};
use crate::{Distribution, HopKind, Key, Logical, Role, combiner};
use egg::Id;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use suki_ir::{LocationId, Op, OperatorId, Program, Shape};

/// Returns the role of the partitions that run the scopes of a location.
pub fn helper(family: LocationId) -> Role {
    Role::Split(family, crate::limits::HELPERS_PER_FAMILY)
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
    classes: BTreeMap<(OperatorId, Form), Id>,
    operators: FxHashMap<Id, (OperatorId, Form)>,
    /// The head of each network operator, and of the channel to itself by which an operator carries elements.
    channels: FxHashMap<OperatorId, LogicalId>,
    readers: Vec<Vec<OperatorId>>,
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

impl Encoded {
    /// Analyzes the scopes of `source`, and adds the classes of their other forms.
    pub(crate) fn add_scopes(&mut self, source: &Program) {
        let vocabulary = self.vocabulary.clone().open();
        let space =
            Space::of(source, self.streams(), &vocabulary, self.keeps_closures || self.checks_overflow).into_owned();
        let (mut classes, mut channels) = (BTreeMap::new(), FxHashMap::default());
        let family = |id: OperatorId| source.family(space.streams[id.index()].at);
        for id in Vec::from_iter(source.operator_ids().filter(|id| self.is_inside[id.index()])) {
            let op = space.op(id);
            let is_carried = matches!(op, Op::NextRound | Op::DeferTick { .. });
            classes.extend(self.class(id).map(|class| ((id, Form::Written), class)));
            if let Some(hop) = space.crossed_by(Step { id, is_partial: false }) {
                classes.insert((id, Form::Early), self.add_opaque(op.clone(), family(space.inputs(hop)[0])));
            } else if is_carried || matches!(op, Op::Read { .. }) {
                classes.insert(
                    (id, if is_carried { Form::Carried } else { Form::Blocks }),
                    self.add_opaque(op.clone(), family(id)),
                );
            }
            if let Some(kind) = HopKind::of(op).or(is_carried.then_some(HopKind::Send)) {
                let hop = Logical::Hop { kind, from: family(space.inputs(id)[0]), to: family(id) };
                channels.insert(id, self.graph.analysis.payloads.intern_logical(hop));
            }
        }
        let operators = classes.iter().map(|(operator, class)| (*class, *operator)).collect();
        self.scopes = Some(Scopes { space, classes, operators, channels, readers: source.consumers() });
    }

    /// Returns the operator of a scope that a class stands for.
    pub fn scoped(&self, stream: Id) -> Option<(OperatorId, Form)> {
        self.scopes.as_ref()?.operators.get(&stream).copied()
    }

    /// Returns the key by which a stream of a scope is routed to partitions that need no particular one.
    pub fn spreading_key(&self, stream: Id) -> Option<&Key> {
        self.scopes.as_ref()?.space.allowed[self.scoped(stream)?.0.index()].spreading_key.as_ref()
    }

    /// Lists the classes of the operators of scopes.
    pub fn scoped_classes(&self) -> impl Iterator<Item = (OperatorId, Form, Id)> + '_ {
        self.scopes.iter().flat_map(|scopes| &scopes.classes).map(|((id, form), class)| (*id, *form, *class))
    }

    /// Returns whether only the rules for scopes may meet a demand. A stream that leaves a scope is ordinary from its root process on.
    pub(crate) fn is_within_scope(&self, demand: &Demand) -> bool {
        self.scoped(demand.stream).is_some() && {
            let role = demand.place.role;
            matches!(role, Role::Home(_)) || role == helper(role.family())
        }
    }
}

impl Scopes {
    /// Reads the decisions about scopes off a selection.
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
                    found.early.extend(matches!(means, Means::Enter(_)).then_some(partial));
                    found.split.extend(input.role.is_split().then_some(partial));
                }
                (super::NAME, Means::Widen, Some(crate::Place { distribution: Distribution::Hash(key), .. })) => {
                    found.spreading_keys.insert(id, key.clone());
                    continue;
                }
                (_, Means::Execute(_) | Means::Refer(_), _) => {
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

/// A demand for an operator of a scope.
pub(crate) struct Request<'a> {
    encoded: &'a Encoded,
    scopes: &'a Scopes,
    space: &'a Space<'static>,
    demand: &'a Demand,
    head: LogicalId,
    id: OperatorId,
    form: Form,
}

fn offer(means: Means, needs: impl IntoIterator<Item = Need>) -> Offer {
    Offer { means, needs: needs.into_iter().collect() }
}

impl<'a> Request<'a> {
    /// Returns `None` if the demand is not for the rules of scopes.
    pub fn of(encoded: &'a Encoded, demand: &'a Demand) -> Option<Self> {
        let (id, form) = encoded.scoped(demand.stream).filter(|_| encoded.is_within_scope(demand))?;
        let Head::Logical(head) = encoded.graph[demand.stream].nodes[0].head else { return None };
        let scopes = encoded.scopes.as_ref()?;
        Some(Self { encoded, scopes, space: &scopes.space, demand, head, id, form })
    }

    /// Offers to run the operator at the demanded place, or to bring its result there.
    pub fn placements(self) -> Vec<Offer> {
        let (space, id, stream) = (self.space, self.id, self.demand.stream);
        let allowed = &space.allowed[id.index()];
        let mut offers = Vec::from_iter(self.execution());
        let distribution = &self.demand.place.distribution;
        if self.form == Form::Carried {
            return offers;
        }
        if *distribution == Distribution::Any {
            let own = self.required_key().filter(|_| space.can_split(self.step(false)));
            let asked = self
                .encoded
                .asked_by_key(self.demand.place.role, stream)
                .iter()
                .map(|place| Need { place: *place, stream });
            let keyed = asked.chain(own.map(|key| self.need(Distribution::Hash(key), stream)));
            offers.extend(keyed.map(|need| offer(Means::Widen, [need])));
        }
        // A channel to partitions that need no key routes by the spreading key.
        let can_route = *distribution == Distribution::One || allowed.spreading_key.is_some();
        if can_route && allowed.is_crossable {
            offers.extend(self.arrivals(id, self.class(id, Form::Early)));
        } else if can_route && allowed.can_send {
            offers.extend(self.anywhere(stream).map(|need| offer(Means::Move, [need])));
            let is_forwarded = self.scopes.readers[id.index()].iter().any(|it| space.allowed[it.index()].is_crossable);
            let arrives =
                self.form == Form::Written && !is_forwarded && space.streams[id.index()].shape == Shape::Collection;
            let hop = space.crossed_by(self.step(false)).filter(|_| arrives);
            offers.extend(hop.into_iter().flat_map(|hop| self.arrivals(hop, self.class(id, Form::Early))));
        }
        offers
    }

    /// Offers to merge the partial results that each instance computes where the input is.
    pub fn merges(self) -> Vec<Offer> {
        if !self.space.merges.contains_key(&self.id) || self.execution().is_none() {
            return Vec::new();
        }
        let input = self.space.inputs(self.id)[0];
        let early =
            self.space.crossed_by(self.step(true)).map(|hop| self.arrivals(hop, self.class(input, Form::Early)));
        early.into_iter().flatten().chain([self.on_partitioned_input()]).collect()
    }

    /// Offers to write the rows that the partitions format.
    pub fn formatted_rows(self) -> Vec<Offer> {
        Vec::from_iter(self.space.allowed[self.id.index()].can_format.then(|| self.on_partitioned_input()))
    }

    fn execution(&self) -> Option<Offer> {
        let (space, id, distribution) = (self.space, self.id, &self.demand.place.distribution);
        let fits = match distribution {
            Distribution::One => !space.allowed[id.index()].is_crossable,
            _ if !space.can_split(self.step(false)) => false,
            Distribution::Hash(key) => {
                !space.inputs(id).is_empty() && demands::key_of(space.op(id), 0).is_none_or(|own| own == *key)
            }
            _ => self.required_key().is_none(),
        };
        fits.then_some(())?;
        if let Some(carried) = self.scopes.classes.get(&(id, Form::Carried)).filter(|_| self.form == Form::Written) {
            return Some(offer(Means::Refer(id), [self.demand.beside(*carried)]));
        }
        if let Some(blocks) =
            self.scopes.classes.get(&(id, Form::Blocks)).filter(|_| *distribution != Distribution::One)
        {
            return Some(offer(Means::Execute(self.head), [self.need(Distribution::One, *blocks)]));
        }
        let need = |(position, input): (usize, &OperatorId)| {
            let stream = self.class(*input, if self.form == Form::Early { Form::Early } else { Form::Written });
            let Distribution::Hash(key) = distribution else { return Some(self.need(distribution.clone(), stream)) };
            let pulled_back =
                || keys::pulled_back(&space.lineage, space.op(id), &space.streams[input.index()].element, key);
            Some(self.need(Distribution::Hash(demands::key_of(space.op(id), position).or_else(pulled_back)?), stream))
        };
        let needs = adjacent_inputs(&space.source, &self.encoded.is_inside, id).iter().enumerate().map(need);
        let means = self.scopes.channels.get(&id).map_or(Means::Execute(self.head), |hop| Means::Enter(*hop));
        Some(Offer { means, needs: needs.collect::<Option<_>>()? })
    }

    /// Returns a key of the result, if the operator cannot run at partitions without one.
    fn required_key(&self) -> Option<Key> {
        let op = self.space.op(self.id);
        demands::key_of(op, 0).or_else(|| matches!(op, Op::Unique | Op::Delta).then(Key::whole))
    }

    fn on_partitioned_input(&self) -> Offer {
        let input = self.class(self.space.inputs(self.id)[0], Form::Written);
        offer(Means::Execute(self.head), [self.need(Distribution::Any, input)])
    }

    fn arrivals(&self, hop: OperatorId, sent: Id) -> [Offer; 2] {
        self.anywhere(sent).map(|need| offer(Means::Enter(self.scopes.channels[&hop]), [need]))
    }

    fn anywhere(&self, stream: Id) -> [Need; 2] {
        [Distribution::One, Distribution::Any].map(|distribution| self.need(distribution, stream))
    }

    fn need(&self, distribution: Distribution, stream: Id) -> Need {
        let family = self.encoded.graph[stream].data.stream().family;
        let role = if distribution == Distribution::One { Role::Home(family) } else { helper(family) };
        self.encoded.need(role, distribution, stream)
    }

    /// Returns the class of an operator. The early form of a `send` is its input.
    fn class(&self, id: OperatorId, form: Form) -> Id {
        let is_sent = form == Form::Early && self.space.allowed[id.index()].is_crossable;
        self.scopes.classes[&if is_sent { (self.space.inputs(id)[0], Form::Written) } else { (id, form) }]
    }

    fn step(&self, is_partial: bool) -> Step {
        Step { id: self.id, is_partial }
    }
}
