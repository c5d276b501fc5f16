//! Precomputed answers to the queries that placement rules make repeatedly.

use super::delivery::Restricted;
use super::gaps::Gaps;
use super::key_order::KeyOrders;
use super::lazy::DiskUse;
use super::locks::Locks;
use super::logs::Logs;
use super::merges::Merges;
use super::siblings::Packing;
use super::{Encoded, Observed};
use crate::Role;
use crate::analyses::ticks;
use crate::analyses::ticks::Split;
use crate::language::PlaceId;
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::OnceCell;
use suki_ir::{Fact, LocationId, OperatorId, TickId};

#[derive(Default)]
pub(super) struct PlacementIndex {
    pub(super) definitions: FxHashSet<Id>,
    pub(super) routed: FxHashSet<Id>,
    pub(super) logs: Logs,
    pub(super) disk: DiskUse,
    pub(super) merges: Merges,
    pub(super) restricted: Restricted,
    pub(super) gaps: Gaps,
    pub(super) key_orders: KeyOrders,
    pub(super) locks: FxHashMap<Id, Locks>,
    /// These two read closures and the other fields, so they are computed on first use.
    pub(super) observed: OnceCell<FxHashMap<Id, Observed>>,
    pub(super) packing: OnceCell<Packing>,
    /// The ways to partition each tick.
    pub(super) splits: Vec<Vec<Split>>,
    /// The ticks that every partition may run.
    stateless: FxHashSet<TickId>,
    /// The roles of each location of the source program.
    pub(super) roles: Vec<Vec<(Role, PlaceId)>>,
}

impl Encoded {
    /// Returns whether `split-stateless-tick` applies to a tick.
    pub(crate) fn is_stateless(&self, tick: TickId) -> bool {
        self.settled.stateless.contains(&tick)
    }

    /// Returns whether some rule can partition a tick.
    pub(crate) fn is_divisible(&self, tick: TickId) -> bool {
        !self.splits(tick).is_empty() || self.is_stateless(tick) || self.shared_tick(tick).is_some()
    }

    /// Completes the analyses that placement rules read. Call this after the algebraic rules, when logical classes no longer merge.
    pub fn settle(&mut self) {
        self.add_combiners();
        if let Some(source) = self.unsettled.take() {
            self.add_scopes(&source);
        }
        if !self.graph.clean {
            self.graph.rebuild();
        }
        let graph = &self.graph;
        let program = self.program();
        let is_input = |id: &OperatorId| program.hop_of(*id, &Fact::Routed) == Some(*id);
        // If equal network operators share a class, it is routed only if all of them are.
        let (routed, fixed): (Vec<_>, Vec<_>) =
            program.operator_ids().filter(is_input).partition(|id| program.is_routed(*id));
        let classes = |hops: Vec<OperatorId>| -> FxHashSet<Id> {
            hops.into_iter().filter_map(|id| self.classes[id.index()]).map(|class| graph.find(class)).collect()
        };
        let (routed, fixed) = (classes(routed), classes(fixed));
        let is_stateless = |tick: &TickId| ticks::is_stateless(program, self.streams(), *tick);
        self.settled = PlacementIndex {
            definitions: self.definitions.iter().map(|(_, definition)| graph.find(*definition)).collect(),
            routed: routed.difference(&fixed).copied().collect(),
            logs: Logs::of(self),
            disk: DiskUse::of(self),
            merges: Merges::of(self),
            restricted: Restricted::of(self),
            gaps: Gaps::of(self),
            key_orders: KeyOrders::of(self),
            locks: Locks::all(self),
            observed: OnceCell::new(),
            packing: OnceCell::new(),
            splits: (0..self.program().ticks.len()).map(|tick| ticks::splits(self, TickId::new(tick))).collect(),
            stateless: (0..program.ticks.len()).map(TickId::new).filter(is_stateless).collect(),
            roles: (0..self.program().locations.len()).map(|domain| self.roles_of(LocationId::new(domain))).collect(),
        };
        self.match_derived_unions();
    }
}
