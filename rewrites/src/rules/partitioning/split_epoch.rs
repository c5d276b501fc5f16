//! Runs the operators of an epoch or a loop at every partition, each on its share of the elements. The inputs of a keyed operator are
//! partitioned by its key.
//!
//! ```text
//! before:
//!     epoch job at server: whole;
//!     let words = server.read_from::<String>(lines("words.txt")).batch(job);
//!     let counts = words.send(store).key_by(|word| word.clone()).count();
//! after:
//!     helper store_part of store[4];
//!     epoch job at server: whole;
//!     let words = server.read_from::<String>(lines("words.txt")).batch(job);
//!     let counts = words.send(store_part, |x| x.clone()).key_by(|word| word.clone()).count();
//! ```

use crate::analyses::Encoded;
use crate::analyses::epochs::{Form, NAME, Scopes, adjacent_inputs, helper};
use crate::analyses::epochs::{Space, Step, demands, keys};
use crate::language::{Demand, Head, Implementation, LogicalId, Need, Offer};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Key, Role};
use egg::Id;
use suki_ir::{Op, OperatorId, Shape};

pub(crate) const RULE: Rule = Rule {
    name: NAME,
    effect: Some("operators of an epoch that run at every partition"),
    strength: Strength::Equal,
    statement: "op(x, ..) in an epoch => the union of op over the partitions of x, ..",
    condition: "op is stateless, union, sort or cross_singleton with number(), carries elements to later times, or enters or \
                leaves a loop; or it is join, anti_join, unique, delta or keyed, and its inputs are partitioned by its key; \
                outside the theorem: op is in an epoch, at a process; nothing observes an order that the partitions lose",
    reason: "Each partition has its complete share of an epoch, and elements with different keys do not interact.",
    counter_example: "An anti_join whose keys are at another partition keeps an element that the program removes.",
    theorem: "split_epoch",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Placement(|encoded, demand| Request::of(encoded, demand).map_or(Vec::new(), Request::placements)),
};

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
            offers.extend(keyed.map(|need| Offer::new(Implementation::Widen, [need])));
        }
        // A channel to partitions that need no key routes by the spreading key.
        let can_route = *distribution == Distribution::One || allowed.spreading_key.is_some();
        if can_route && allowed.is_crossable {
            offers.extend(self.arrivals(id, self.class(id, Form::Early)));
        } else if can_route && allowed.can_send {
            offers.extend(self.anywhere(stream).map(|need| Offer::new(Implementation::Move, [need])));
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
    pub(crate) fn formatted_rows(self) -> Vec<Offer> {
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
            return Some(Offer::new(Implementation::Refer(id), [self.demand.beside(*carried)]));
        }
        if let Some(blocks) =
            self.scopes.classes.get(&(id, Form::Blocks)).filter(|_| *distribution != Distribution::One)
        {
            return Some(Offer::new(Implementation::Execute(self.head), [self.need(Distribution::One, *blocks)]));
        }
        let need = |(position, input): (usize, &OperatorId)| {
            let stream = self.class(*input, if self.form == Form::Early { Form::Early } else { Form::Written });
            let Distribution::Hash(key) = distribution else { return Some(self.need(distribution.clone(), stream)) };
            let pulled_back = || keys::pulled_back(space, space.op(id), &space.streams[input.index()].element, key);
            Some(self.need(Distribution::Hash(demands::key_of(space.op(id), position).or_else(pulled_back)?), stream))
        };
        let needs = adjacent_inputs(&space.source, &self.encoded.is_inside, id).iter().enumerate().map(need);
        let means =
            self.scopes.channels.get(&id).map_or(Implementation::Execute(self.head), |hop| Implementation::Enter(*hop));
        Some(Offer { means, needs: needs.collect::<Option<_>>()? })
    }

    /// Returns a key of the result, if the operator cannot run at partitions without one.
    fn required_key(&self) -> Option<Key> {
        let op = self.space.op(self.id);
        demands::key_of(op, 0).or_else(|| matches!(op, Op::Unique | Op::Delta).then(Key::whole))
    }

    fn on_partitioned_input(&self) -> Offer {
        let input = self.class(self.space.inputs(self.id)[0], Form::Written);
        Offer::new(Implementation::Execute(self.head), [self.need(Distribution::Any, input)])
    }

    fn arrivals(&self, hop: OperatorId, sent: Id) -> [Offer; 2] {
        self.anywhere(sent).map(|need| Offer::new(Implementation::Enter(self.scopes.channels[&hop]), [need]))
    }

    fn anywhere(&self, stream: Id) -> [Need; 2] {
        [Distribution::One, Distribution::Any].map(|distribution| self.need(distribution, stream))
    }

    fn need(&self, distribution: Distribution, stream: Id) -> Need {
        let domain = self.encoded.graph[stream].data.stream().domain;
        let role = if distribution == Distribution::One { Role::Root(domain) } else { helper(domain) };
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
