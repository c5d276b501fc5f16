//! The state of saturation: interned places, the roles of each fault domain, and the demands, offers and rejections so far.

use super::Encoded;
use super::Rejection;
use super::key_width::KeyWidths;
use super::lineage::Known;
use crate::language::condition::Condition;
use crate::language::{Demand, Head, LogicalId, Need, Node, PlaceId};
use crate::language::{Implementation, Offer};
use crate::limits::{HELPERS_PER_DOMAIN, UNIONS_PASSED_MAX};
use crate::{Distribution, Key, Place, Role};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::RefCell;
use suki_ir::{LocationId, LocationKind, Op};

/// The record of the rules that saturation has tried.
#[derive(Default)]
pub(crate) struct Progress {
    /// The name of the rule that has added each located node, by the node's ID.
    pub offered_by: Vec<&'static str>,
    /// The streams for which a rule has rejected a demand, with the reasons.
    pub rejected: RefCell<FxHashSet<(Id, Rejection)>>,
    /// The places that have been demanded for a stream, by role.
    asked: FxHashMap<(Role, Id), Vec<PlaceId>>,
    /// For each stateless operator, the unions that rules have tried to push it through.
    passed: FxHashMap<Head, FxHashSet<Id>>,
    pub key_widths: KeyWidths,
    /// The cache of [`Encoded::before`], keyed by demanded place, stateless operator and input class.
    before: Known<(PlaceId, LogicalId, Id), Option<PlaceId>>,
}

impl Encoded {
    /// Returns the need for a stream at `role` with `distribution`.
    pub fn need(&self, role: Role, distribution: Distribution, stream: Id) -> Need {
        Need { place: self.graph.analysis.payloads.intern_place(Place { role, distribution }), stream }
    }

    /// Returns the roles of a fault domain, each with its least specific place: `Any` for a partitioned helper, and `One` otherwise.
    pub(crate) fn roles(&self, domain: LocationId) -> &[(Role, PlaceId)] {
        &self.settled.roles[domain.index()]
    }

    /// Computes the list that [`Self::roles`] returns.
    pub(super) fn roles_of(&self, domain: LocationId) -> Vec<(Role, PlaceId)> {
        let helpers = match self.program().location(domain).kind {
            LocationKind::External => 0,
            _ => HELPERS_PER_DOMAIN,
        };
        let solo = (0..helpers).map(|helper| (Role::Solo(domain, helper), Distribution::One));
        let split = (0..helpers).map(|helper| (Role::Split(domain, helper), Distribution::Any));
        let all = std::iter::once((Role::Root(domain), Distribution::One)).chain(solo).chain(split);
        let place = |(role, distribution)| (role, Place { role, distribution });
        all.map(place).map(|(role, place)| (role, self.graph.analysis.payloads.intern_place(place))).collect()
    }

    /// Converts a need to the demand that placement rules receive.
    pub fn demand(&self, need: Need) -> Demand {
        Demand { place: self.graph.analysis.payloads.place(need.place), place_id: need.place, stream: need.stream }
    }

    /// Returns the place at which stateless `stages` must read their input for their result to be partitioned by `key`.
    ///
    /// Returns `None` if lineage analysis cannot pull the key back through them.
    pub(crate) fn before(
        &self,
        demand: &Demand,
        operator: LogicalId,
        key: &Key,
        stages: &[Op],
        input: Id,
    ) -> Option<PlaceId> {
        self.progress.before.get(&(demand.place_id, operator, input), || {
            let element = &self.graph[input].data.stream().element;
            let distribution = Distribution::Hash(self.graph.analysis.lineage.routing_key(key, stages, element)?);
            Some(self.graph.analysis.payloads.intern_place(Place { role: demand.place.role, distribution }))
        })
    }

    /// Returns the hash-partitioned places of `role` at which the stream has been demanded.
    pub fn asked_by_key(&self, role: Role, stream: Id) -> &[PlaceId] {
        self.progress.asked.get(&(role, stream)).map_or(&[], Vec::as_slice)
    }

    /// Records a demand for a hash-partitioned stream, and returns whether it is new. Returns `false` for other distributions.
    ///
    /// A new key matters to the rules that accept any key, which read [`Self::asked_by_key`].
    pub fn ask(&mut self, demand: &Demand) -> bool {
        if !matches!(demand.place.distribution, Distribution::Hash(_)) {
            return false;
        }
        let places = self.progress.asked.entry((demand.place.role, demand.stream)).or_default();
        let is_new = !places.contains(&demand.place_id);
        if is_new {
            places.push(demand.place_id);
        }
        is_new
    }

    /// Records why a rule does not meet `demand`.
    pub(crate) fn reject(&self, demand: &Demand, reason: Rejection) {
        self.progress.rejected.borrow_mut().insert((demand.stream, reason));
    }

    /// Unites a located class with a node that `rule` offers. Of two rules that offer the same node, the first counts.
    pub fn implement(&mut self, class: Id, node: Node, rule: &'static str) {
        let added = self.graph.add(node);
        if self.graph.union(class, added) {
            self.progress.offered_by.resize(usize::from(added), "");
            self.progress.offered_by.push(rule);
        }
    }

    /// Lists the located nodes that implement a class, each with the name of the rule that has added it.
    pub fn implementations(&self) -> impl Iterator<Item = (&Node, &'static str)> {
        self.graph.nodes().iter().zip(self.progress.offered_by.iter().copied()).filter(|(_, rule)| !rule.is_empty())
    }

    /// Returns whether a rule may try to push `operator` through `union`, and records the attempt.
    ///
    /// Each operator may be tried on at most [`UNIONS_PASSED_MAX`] different unions. Repeated attempts are always allowed.
    pub(crate) fn pass(&mut self, operator: Head, union: Id) -> bool {
        let passed = self.progress.passed.entry(operator).or_default();
        passed.contains(&union) || (passed.len() < UNIONS_PASSED_MAX && passed.insert(union))
    }
}

/// Offers an exchange of the demanded stream from each role of its fault domain that `gives` accepts.
///
/// Running values, lattice streams and streams that others must not overtake are never exchanged.
pub(crate) fn moved(encoded: &Encoded, demand: &Demand, gives: impl Fn(Role) -> bool) -> impl Iterator<Item = Offer> {
    let stays =
        encoded.graph[demand.stream].data.stream().stays && encoded.conditions.hold(Condition::OneOracleOneMachine);
    let rejection = || match encoded.settled.restricted.promise_against_move(demand) {
        Some(Condition::SiblingsTogether)
            if encoded.keeps_closures && encoded.settled.packing.is_beside_packing(demand.stream) =>
        {
            Some(Rejection::NewPacking)
        }
        Some(promise) => Some(Rejection::Promise(promise)),
        None => (!encoded.types().is_transparent(demand.stream)).then_some(Rejection::OpaqueType),
    };
    let stays = stays || encoded.settled.logs.stays_with_log(demand.stream) || encoded.is_within_scope(demand);
    // A stream that can be packed is no obstacle.
    let stays = stays || !encoded.keeps_closures && encoded.settled.packing.may_pack(demand.stream);
    let stays = stays || rejection().inspect(|reason| encoded.reject(demand, *reason)).is_some();
    let (is_sent_in_place, to) = (encoded.settled.gaps.is_sent_in_place(demand.stream), demand.place.role);
    let may_give = move |role: Role| !(stays || is_sent_in_place && (role.is_split() || to.is_split())) && gives(role);
    let roles = encoded.roles(to.domain()).iter().filter(move |(role, _)| may_give(*role));
    roles.map(|(_, place)| Offer::new(Implementation::Move, [Need { place: *place, stream: demand.stream }]))
}
