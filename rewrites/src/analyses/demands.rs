//! Helpers for placement rules: interned places, the roles of each fault domain, and the keys demanded so far.

use super::Encoded;
use super::Rejection;
use crate::language::condition::Condition;
use crate::language::{Demand, LogicalId, Need, PlaceId};
use crate::language::{Implementation, Offer};
use crate::limits::HELPERS_PER_DOMAIN;
use crate::{Distribution, Key, Place, Role};
use egg::Id;
use smallvec::smallvec;
use suki_ir::{LocationId, LocationKind, Op};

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
        let all = std::iter::once((Role::Home(domain), Distribution::One)).chain(solo).chain(split);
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
        self.caches.before.get(&(demand.place_id, operator, input), || {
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
}

/// Offers an exchange of the demanded stream from each role of its fault domain that `gives` accepts.
///
/// Running values, lattice streams and streams that others must not overtake are never exchanged.
pub(crate) fn moved(encoded: &Encoded, demand: &Demand, gives: impl Fn(Role) -> bool) -> impl Iterator<Item = Offer> {
    let stays =
        encoded.graph[demand.stream].data.stream().stays && encoded.conditions.hold(Condition::OneOracleOneMachine);
    let rejection = || match encoded.promise_against_move(demand) {
        Some(Condition::SiblingsTogether) if encoded.keeps_closures && encoded.is_beside_packing(demand.stream) => {
            Some(Rejection::NewPacking)
        }
        Some(promise) => Some(Rejection::Promise(promise)),
        None => (!encoded.is_transparent(demand.stream)).then_some(Rejection::OpaqueType),
    };
    let stays = stays || encoded.stays_with_log(demand.stream) || encoded.is_within_scope(demand);
    // A stream that can be packed is no obstacle.
    let stays = stays || !encoded.keeps_closures && encoded.may_pack(demand.stream);
    let stays = stays || rejection().inspect(|reason| encoded.reject(demand, *reason)).is_some();
    let (is_sent_in_place, to) = (encoded.is_sent_in_place(demand.stream), demand.place.role);
    let may_give = move |role: Role| !(stays || is_sent_in_place && (role.is_split() || to.is_split())) && gives(role);
    let roles = encoded.roles(to.domain()).iter().filter(move |(role, _)| may_give(*role));
    roles.map(|(_, place)| Offer {
        means: Implementation::Move,
        needs: smallvec![Need { place: *place, stream: demand.stream }],
    })
}
