//! The order in which the analyses run, and the results that each one gets from earlier ones.

use super::barrier::{Barriers, Finder};
use super::commits::Commits;
use super::delivery::{Frozen, Restricted};
use super::epochs::Scopes;
use super::gaps::{FreeSends, Gaps};
use super::key_order::{KeyOrders, ordered_by_key};
use super::lazy::DiskUse;
use super::locks::{self, LockedScans};
use super::logs::Logs;
use super::merges::Merges;
use super::motion::Motion;
use super::observed::{self, Divided, ObservedOrders, UnreadOrders};
use super::siblings::{Packing, Siblings};
use super::source::Source;
use super::types::TypeFacts;
use super::view::View;
use super::{Constraints, Encoded};
use crate::Role;
use crate::analyses::ticks;
use crate::analyses::ticks::Split;
use crate::language::PlaceId;
use crate::language::condition::Condition;
use egg::Id;
use rustc_hash::FxHashSet;
use std::cell::LazyCell;
use suki_ir::blocks::Positions;
use suki_ir::check::{Vocabulary, request_paths, unpartitioned_locations};
use suki_ir::delivery::{Delivery, keys_in_order};
use suki_ir::guarantees::Guarantees;
use suki_ir::{Fact, Kind, LocationId, OperatorId, TickId};

/// The results of the analyses that read no e-class, so that saturation does not change them.
pub(crate) struct SourceFacts {
    pub guarantees: Guarantees,
    pub delivery: Delivery,
    /// For each operator, whether its stream carries the order of an `ordered_by` to an observer.
    pub keys_in_order: Vec<bool>,
    pub siblings: Siblings,
    pub commits: Commits,
    pub motion: Motion,
    pub positions: Positions,
    pub types: TypeFacts,
    /// The streams that an `ordered_by` restricts.
    pub ordered_by_key: Vec<OperatorId>,
    /// The streams on which requests reach the joins with their results, if the plan is restricted for them.
    pub request_paths: Vec<OperatorId>,
    /// The forks of such paths that are the results of a channel between two locations, in any plan.
    pub forwarded_requests: Vec<OperatorId>,
    /// The locations that get no partitions, because they lead to a watermark that is fed back without `in_order`.
    pub unpartitioned: FxHashSet<LocationId>,
    /// For each operator, the readers that some output needs.
    pub readers: Vec<Vec<OperatorId>>,
}

impl SourceFacts {
    /// Runs the analyses. The encoder has found `delivery`, and the feedback `variables`.
    pub fn of(
        source: Source<'_>,
        vocabulary: &Vocabulary,
        types: TypeFacts,
        delivery: Delivery,
        variables: &[bool],
    ) -> Self {
        let (Source { program, streams, .. }, mut readers) = (source, source.program.consumers());
        readers.iter_mut().for_each(|readers| readers.retain(|reader| source.is_needed(*reader)));
        let keys_in_order = keys_in_order(program, streams);
        let unpartitioned =
            source.conditions.hold(Condition::WatermarkBehindData).then(|| unpartitioned_locations(program, streams));
        let needed = request_paths(program).into_iter().filter(|path| source.is_needed(path.join));
        let paths = Vec::from_iter(needed.flat_map(|path| path.streams));
        // An operator that moved to the sender would give its branch a channel of its own, which the check of a plan does not see.
        let forwarded_requests = paths.iter().copied().filter(|id| {
            let operator = program.operator(*id);
            operator.op.kind() == Kind::Hop && program.operator(operator.inputs[0]).op.kind() != Kind::Source
        });
        Self {
            forwarded_requests: forwarded_requests.collect(),
            request_paths: if source.conditions.hold(Condition::RequestsFirst) { paths } else { Vec::new() },
            guarantees: Guarantees::of(program, streams, &|op| source.has_one_result(op)),
            delivery,
            ordered_by_key: ordered_by_key(program, &keys_in_order),
            keys_in_order,
            siblings: Siblings::of(source),
            commits: Commits::of(source),
            motion: Motion::of(program, streams, vocabulary, variables),
            positions: Positions::of(program, streams, &|op, ty, path| source.subset.over(ty).copied_field(op, path)),
            types,
            unpartitioned: unpartitioned.into_iter().flatten().collect(),
            readers,
        }
    }
}

/// The results that the algebraic rules read. They are computed while the e-graph has only the nodes of the source.
#[derive(Default)]
pub(crate) struct WrittenFacts {
    pub frozen: Frozen,
    pub free_sends: FreeSends,
    pub unread_orders: UnreadOrders,
}

/// The results that the placement rules read. They are computed when logical classes no longer merge.
#[derive(Default)]
pub(crate) struct PlacementIndex {
    pub definitions: FxHashSet<Id>,
    pub routed: FxHashSet<Id>,
    pub logs: Logs,
    pub disk: DiskUse,
    pub merges: Merges,
    pub restricted: Restricted,
    pub gaps: Gaps,
    pub key_orders: KeyOrders,
    pub locks: LockedScans,
    pub observed: ObservedOrders,
    pub packing: Packing,
    /// The ways to partition each tick.
    pub splits: Vec<Vec<Split>>,
    /// The ticks that every partition may run.
    pub stateless: FxHashSet<TickId>,
    /// The roles of each location of the source program.
    pub roles: Vec<Vec<(Role, PlaceId)>>,
}

impl PlacementIndex {
    fn of(encoded: &Encoded) -> Self {
        let (view, types, program, barriers) = (encoded.view(), encoded.types(), encoded.program(), &encoded.barriers);
        let SourceFacts { guarantees, delivery, keys_in_order, siblings, commits, readers, .. } = &encoded.source_facts;
        let all_ticks = || (0..program.ticks.len()).map(TickId::new);

        let logs = Logs::of(view, types, guarantees);
        let gaps = Gaps::of(view, &encoded.written_facts.free_sends);
        let key_orders = KeyOrders::of(view, keys_in_order, barriers);
        let mut restricted = Restricted::of(view, delivery, siblings, commits);
        encoded.combiners().iter().for_each(|combiner| combiner.restrict_partials(&mut restricted));
        restricted.add_key_orders(&key_orders);
        restricted.add_requests(view, &encoded.source_facts.request_paths);
        let is_unmoved =
            |class| logs.stays_with_log(class) || gaps.is_sent_in_place(class) || restricted.is_unmoved(class);
        let packing = Packing::of(view, types, siblings, &is_unmoved);

        let transparency = &types.facts.transparency;
        let locks = LockedScans::of(view, locks::Inputs { guarantees, siblings, transparency, readers });
        let splits = Vec::from_iter(all_ticks().map(|tick| ticks::splits(encoded, tick).unwrap_or_default()));
        let divided = Divided {
            scans: barriers.scans.iter().filter_map(|shared| view.class(shared.scan)).chain(locks.classes()).collect(),
            ticks: all_ticks().filter(|tick| !splits[tick.index()].is_empty()).collect(),
        };
        Self {
            definitions: view.definitions.iter().map(|(_, definition)| view.graph.find(*definition)).collect(),
            routed: routed(view),
            logs,
            disk: DiskUse::of(view),
            merges: Merges::of(view, types, readers),
            restricted,
            gaps,
            key_orders,
            locks,
            observed: observed::analyze(view, encoded.order_inputs(), &divided),
            packing,
            splits,
            stateless: all_ticks().filter(|tick| ticks::is_stateless(program, view.streams(), *tick)).collect(),
            roles: program.location_ids().map(|domain| encoded.roles_of(domain)).collect(),
        }
    }
}

impl Encoded {
    /// Computes the [`WrittenFacts`] of a program that has just been encoded, and marks the classes that a plan computes once.
    pub(super) fn analyze_written(&mut self) {
        let single = self.source_facts.commits.single.iter().chain(&self.source_facts.request_paths);
        let single = single.flat_map(|id| self.view().classes_of(*id));
        for class in Vec::from_iter(single) {
            self.constrain(class, Constraints { is_single: true, ..Constraints::default() });
        }
        self.graph.rebuild();
        let SourceFacts { guarantees, delivery, siblings, commits, ordered_by_key, readers, .. } = &self.source_facts;
        let unmoved =
            [&ordered_by_key[..], &self.source_facts.request_paths, &self.source_facts.forwarded_requests].concat();
        self.written_facts.frozen = Frozen::of(self.view(), delivery, siblings, commits, &unmoved);
        self.written_facts.free_sends = FreeSends::of(self.view(), guarantees, readers);
        self.written_facts.unread_orders = UnreadOrders::of(self.view(), self.order_inputs(), readers);
    }

    /// Returns the barriers or the obstacle of each `scan`, and of each tick that reads a value. `rate` predicts the elements of a
    /// stream per unit of workload.
    ///
    /// Call this before saturation. The result also serves later encodings of the same program.
    pub fn find_barriers(&self, rate: &dyn Fn(OperatorId) -> f64) -> Barriers {
        let observed = LazyCell::new(|| observed::analyze(self.view(), self.order_inputs(), &Divided::default()));
        Barriers::find(&self.barrier_finder(rate), &observed)
    }

    /// Lets plans use `barriers`, which were found in this program.
    pub fn use_barriers(&mut self, barriers: &Barriers) {
        self.barriers = barriers.usable(self.view(), self.types());
    }

    /// Adds the barriers of ticks whose shared values change seldom only behind a combiner. `rate` is that of [`Self::find_barriers`].
    pub fn share_partial_results(&mut self, rate: &dyn Fn(OperatorId) -> f64) {
        if self.combiners().is_empty() {
            return;
        }
        let is_combined = |id| self.combiners().iter().any(|it| it.in_place_of(self.program(), id).is_some());
        let rate = |id| if is_combined(id) { 0.0 } else { rate(id) };
        let found = self.barriers.further_ticks(&self.barrier_finder(&rate));
        self.barriers.ticks.extend(found);
    }

    /// Completes the analyses that placement rules read. Call this after the algebraic rules, when logical classes no longer merge.
    pub fn settle(&mut self) {
        self.add_combiners();
        if let Some(source) = self.unsettled.take() {
            self.scopes = Some(Scopes::add_to(self, &source));
        }
        if !self.graph.clean {
            self.graph.rebuild();
        }
        self.settled = PlacementIndex::of(self);
        let rate = |id: OperatorId| self.barriers.rates[id.index()];
        self.barriers = self.barriers.with_derived_unions(&self.barrier_finder(&rate), &self.settled.observed);
    }

    fn order_inputs(&self) -> observed::Inputs<'_> {
        let SourceFacts { delivery, ordered_by_key, .. } = &self.source_facts;
        observed::Inputs {
            delivery,
            free_sends: &self.written_facts.free_sends,
            ordered_by_key,
            is_inside: &self.is_inside,
        }
    }

    pub(super) fn barrier_finder<'a>(&'a self, rate: &'a dyn Fn(OperatorId) -> f64) -> Finder<'a> {
        Finder::new(self.view(), self.types(), &self.source_facts.delivery, &self.source_facts.siblings, rate)
    }
}

/// Returns the results of the network operators that the client library may route by key.
fn routed(view: View<'_>) -> FxHashSet<Id> {
    let program = view.program();
    let is_input = |id: &OperatorId| program.hop_of(*id, &Fact::Routed) == Some(*id);
    // If equal network operators share a class, it is routed only if all of them are.
    let (routed, fixed): (Vec<_>, Vec<_>) =
        program.operator_ids().filter(is_input).partition(|id| program.is_routed(*id));
    let classes = |hops: Vec<OperatorId>| FxHashSet::from_iter(hops.into_iter().filter_map(|id| view.class(id)));
    &classes(routed) - &classes(fixed)
}
