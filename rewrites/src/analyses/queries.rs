//! The queries with which rules and the optimizer read an encoded program. Each one looks up the result of an analysis.

use super::barrier::{self, Barriers, SharedScan};
use super::epochs::{self, Form};
use super::lineage::{block_of, position_of};
use super::space::{Choice, Site, Space};
use super::ticks::Split;
use super::{Constraints, Encoded, Observed, siblings};
use crate::language::{Demand, Derived, Node, Side};
use crate::{Key, Logical, Role};
use egg::Id;
use suki_ir::{LocationId, OperatorId, Program, Stream, TickId};
use suki_subset::Unknown;

impl Encoded {
    /// Returns the source program, with the closures of twins marked.
    pub fn program(&self) -> &Program {
        self.view().program()
    }

    /// Returns the inferred stream of each operator of the source program.
    pub fn streams(&self) -> &[Stream] {
        self.view().streams()
    }

    /// Returns the operator of a logical node, or `None` for a located node.
    pub fn logical(&self, node: &Node) -> Option<&Logical> {
        self.view().logical(node)
    }

    /// Returns the canonical class of an operator's stream, if some output needs it.
    pub(crate) fn class(&self, id: OperatorId) -> Option<Id> {
        self.view().class(id)
    }

    /// Returns whether some output needs the operator.
    pub fn is_needed(&self, operator: OperatorId) -> bool {
        self.view().is_needed(operator)
    }

    /// Returns the class that defines a feedback variable.
    pub fn definition(&self, variable: OperatorId) -> Option<Id> {
        self.view().definition(variable)
    }

    /// Returns the key that keeps all elements of one client together, or `None` if the elements do not start with a `ClientId`.
    pub fn client_key(&self, stream: Id) -> Option<Key> {
        self.view().client_key(stream)
    }

    /// Returns the constraints on a stream.
    pub fn constraints(&self, stream: Id) -> Constraints {
        self.view().constraints(stream)
    }

    /// Returns the key that keeps consecutive positions of a stream together, if each of its elements has one.
    pub(crate) fn block_key(&self, stream: Id) -> Option<Key> {
        let facts = self.graph[stream].data.stream();
        block_of(&Key::Path(self.source_facts.positions.field(facts.domain, &facts.element)?))
    }

    /// Returns whether routing a stream by `key` separates consecutive positions.
    pub fn scatters(&self, stream: Id, key: &Key) -> bool {
        let facts = self.graph[stream].data.stream();
        position_of(key).is_none() && self.source_facts.positions.occur_in(facts.domain, &facts.element)
    }

    /// Returns the number of fields of an operator's key that `key` omits, or 0 if no operator has chosen it for `stream`.
    pub fn omitted_fields(&self, stream: Id, key: &Key) -> u32 {
        self.progress.key_widths.omitted_fields(stream, key)
    }

    /// Returns whether a durable process logs the stream when it receives it. A stream that only rewrites have is assumed to be logged.
    pub fn is_logged(&self, stream: Id) -> bool {
        self.settled.disk.is_logged(stream)
    }

    /// Returns whether the stream comes from a network operator whose elements wait for a sync at their lazy sender.
    pub fn waits_for_sync(&self, stream: Id) -> bool {
        self.settled.disk.waits_for_sync(stream)
    }

    /// Lists the inputs of the `scan` that yields `stream`, each with the messages that its locks take for one element.
    ///
    /// The variants of one input are assumed to be equally frequent.
    pub fn lock_messages(&self, stream: Id) -> impl Iterator<Item = (Id, f64)> {
        let operands = self.settled.locks.get(stream).into_iter().flat_map(|locks| &locks.operands);
        operands.filter_map(|(id, messages)| Some((self.class(*id)?, *messages)))
    }

    /// Returns whether an operator's stream is on a path on which a tick or `scan` gets the results of one element together.
    pub fn carries_siblings(&self, id: OperatorId) -> bool {
        self.source_facts.siblings.streams.contains(&id)
    }

    /// Removes the choices that would separate siblings from a space in which every choice can be filled. Returns whether some were
    /// removed, so that others may have lost their inputs.
    pub fn keep_siblings_together(&self, space: &mut Space) -> bool {
        siblings::keep_together(self, space)
    }

    /// Returns whether an equality may be used.
    ///
    /// The paths of a [bundle](suki_ir::delivery::Bundle) stay as written, because a stage that moved before their common network operator would need a channel of
    /// its own. The readers at the borders of volatile streams also stay as written.
    pub fn may_rewrite(&self, derived: &Derived) -> bool {
        let Side { outer, .. } = &derived.left;
        !derived
            .left
            .below()
            .into_iter()
            .chain([outer])
            .flat_map(|node| &node.children)
            .any(|it| self.written_facts.frozen.contains(self.view(), *it))
    }

    /// Lists the streams of rare events of each barrier. A barrier for a maximum has none.
    pub fn rare_events(&self) -> impl Iterator<Item = &[OperatorId]> {
        let Barriers { scans, ticks, .. } = &self.barriers;
        scans.iter().map(|scan| scan.rare.as_slice()).chain(ticks.iter().map(|tick| tick.rare.as_slice()))
    }

    /// Returns the rare events of the barrier behind which `choice` runs a `scan` or a part of a tick, if there is one.
    pub fn barrier_of(&self, site: &Site, choice: &Choice, logical: &Logical) -> Option<&[OperatorId]> {
        let tick = match logical {
            _ if !site.place.role.is_split() => return None,
            Logical::Scan { .. } if choice.rule == barrier::NAME => {
                return Some(&self.barriers.shared_scan(self.view(), site.stream)?.rare);
            }
            Logical::Region { tick, .. } => *tick,
            Logical::Project { output } => {
                self.streams()[self.program().operator(*output).inputs[0].index()].group()?
            }
            _ => return None,
        };
        Some(self.barriers.shared_tick(tick)?.rare.as_slice())
    }

    /// Returns whether the barrier of the `scan` that yields `stream` gathers partial results.
    pub fn is_gathered(&self, stream: Id) -> bool {
        self.barriers.shared_scan(self.view(), stream).is_some_and(SharedScan::gathers)
    }

    /// Lists the locations at which a barrier may copy all tables of a `scan`, whose elements then need no key.
    pub fn copying_locations(&self) -> impl Iterator<Item = LocationId> {
        self.barriers.scans.iter().filter(|it| it.copies_all_tables()).map(|it| self.streams()[it.scan.index()].at)
    }

    /// Returns whether each partition of a tick computes all of the stream `id`, because it depends only on rare events.
    pub fn is_copied(&self, id: OperatorId) -> bool {
        self.barriers.ticks.iter().any(|tick| tick.copied.contains(&id))
    }

    /// Lists the scans and ticks with a state that partitions might share, each with the operator and the condition that prevent a
    /// barrier. `rate` is the one that [`Self::find_barriers`] got.
    ///
    /// Finding the expression behind a condition is slow, so only the operators that are `wanted` are listed.
    pub fn barrier_obstacles(
        &self,
        rate: &dyn Fn(OperatorId) -> f64,
        wanted: &dyn Fn(OperatorId) -> bool,
    ) -> Vec<(OperatorId, Unknown)> {
        self.barriers.describe(&self.barrier_finder(rate), wanted)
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
            matches!(role, Role::Root(_)) || role == epochs::helper(role.domain())
        }
    }

    /// Returns whether the stream defines a feedback variable. It then runs as the network operator that buffers the cycle.
    pub(crate) fn is_definition(&self, stream: Id) -> bool {
        self.settled.definitions.contains(&self.graph.find(stream))
    }

    /// Returns the ways to partition a tick group by key.
    pub fn splits(&self, tick: TickId) -> &[Split] {
        self.settled.splits.get(tick.index()).map_or(&[], Vec::as_slice)
    }

    /// Returns whether the stream is the result of a network operator that the client library may route by key.
    pub fn is_routed(&self, stream: Id) -> bool {
        self.settled.routed.contains(&self.graph.find(stream))
    }

    /// Returns whether `split-stateless-tick` applies to a tick.
    pub(crate) fn is_stateless(&self, tick: TickId) -> bool {
        self.settled.stateless.contains(&tick)
    }

    /// Returns whether some rule can partition a tick.
    pub(crate) fn is_divisible(&self, tick: TickId) -> bool {
        !self.splits(tick).is_empty() || self.is_stateless(tick) || self.barriers.shared_tick(tick).is_some()
    }

    /// Returns the observable order of a stream.
    pub(crate) fn observed(&self, stream: Id) -> &Observed {
        self.settled.observed.get(self.view(), stream)
    }

    /// Returns whether a stream must keep the order of each sender.
    pub(crate) fn keeps_senders(&self, stream: Id) -> bool {
        matches!(self.observed(stream), Observed::BySender(_))
    }
}
