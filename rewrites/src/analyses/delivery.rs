//! The classes that delivery guarantees restrict: sender order, watermarks, `source_iter`, siblings and commits.

use super::commits::Commits;
use super::key_order::KeyOrders;
use super::lazy::volatile_borders;
use super::reached;
use super::senders::bundles;
use super::siblings::Siblings;
use super::view::View;
use crate::language::condition::Condition;
use crate::language::{Demand, Node};
use crate::{Distribution, Logical, Role};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::delivery::Delivery;
use suki_ir::{Kind, Op, OperatorId, scope};

/// The classes whose readers no algebraic rule may rewrite.
#[derive(Default)]
pub(crate) struct Frozen(Vec<Id>);

impl Frozen {
    /// Collects the classes. `unmoved` has the further streams that a plan must read where it computes them.
    pub(super) fn of(
        view: View<'_>,
        delivery: &Delivery,
        siblings: &Siblings,
        commits: &Commits,
        unmoved: &[OperatorId],
    ) -> Self {
        let (borders, feeders) = (volatile_borders(view.program(), view.streams()), sensitive_feeders(view));
        // A stage that moved before a union would be another stream, without these restrictions.
        let stages = commits.unmoved.iter().map(|id| view.program().operator(*id));
        let operands = stages.filter(|stage| stage.op.kind() != Kind::Hop).flat_map(|stage| &stage.inputs);
        let streams = bundles(view, delivery).flat_map(|bundle| &bundle.streams).chain(&borders).chain(operands);
        let streams = streams.chain(&siblings.streams).chain(&siblings.causes).chain(&siblings.preloading);
        Self(view.bags_of(streams.chain(&commits.unmoved).chain(unmoved).chain(&feeders)).collect())
    }

    /// Returns whether the readers of a stream must stay as they are written.
    pub(crate) fn contains(&self, view: View<'_>, stream: Id) -> bool {
        let stream = view.graph.find(stream);
        self.0.iter().any(|class| view.graph.find(*class) == stream)
    }
}

/// The restricted classes of an e-graph, computed after the algebraic rules.
#[derive(Default)]
pub(crate) struct Restricted {
    /// The streams that only the root process may compute, each with the guarantee that requires it.
    at_root: FxHashMap<Id, Condition>,
    /// The streams that must be read in the process that computes them, each with the guarantee that requires it.
    unmoved: FxHashMap<Id, Condition>,
    /// The streams on the paths of siblings, which may be exchanged only in one message.
    siblings: FxHashSet<Id>,
    /// The partial results among them that may be partitioned as they are.
    merged_siblings: FxHashSet<Id>,
}

impl Restricted {
    pub(super) fn of(view: View<'_>, delivery: &Delivery, siblings: &Siblings, commits: &Commits) -> Self {
        let because = |condition: Condition| move |class: Id| (class, condition);
        let [together, committed] = Condition::ATOMICITY.map(because);
        let mut found = Self {
            unmoved: first_items(view).into_iter().map(because(Condition::ItemsFirst)).collect(),
            ..Self::default()
        };
        for bundle in bundles(view, delivery) {
            let condition = Condition::of_bundle(view.program(), bundle);
            if condition == Condition::WatermarkBehindData {
                let streams = bundle.local.iter().chain(&bundle.ends).flat_map(|id| view.classes_of(*id));
                found.at_root.extend(streams.flat_map(|class| view.with_forgotten(class)).map(because(condition)));
            } else {
                let streams = bundle.local.difference(&bundle.roots).flat_map(|id| view.classes_of(*id));
                found.unmoved.extend(streams.map(because(condition)));
            }
        }
        found.siblings = view.bags_of(&siblings.streams).collect();
        found.unmoved.extend(view.bags_of(&siblings.preloading).map(together));
        found.unmoved.extend(view.bags_of(&commits.unmoved).map(committed));
        found.at_root.extend(view.bags_of(&commits.at_root).map(committed));
        found.at_root.extend(view.bags_of(&sensitive_feeders(view)).map(because(Condition::WatermarkBehindData)));
        found
    }

    /// Adds the streams that an `ordered_by` keeps in their process.
    pub(super) fn add_key_orders(&mut self, key_orders: &KeyOrders) {
        for class in &key_orders.unmoved {
            self.unmoved.entry(*class).or_insert(Condition::SenderOrder);
        }
    }

    /// Adds the streams on which requests must reach their joins.
    pub(super) fn add_requests(&mut self, view: View<'_>, paths: &[OperatorId]) {
        for class in view.bags_of(paths) {
            self.unmoved.entry(class).or_insert(Condition::RequestsFirst);
        }
    }

    /// Restricts the partial results of a combiner like their `classes` in `written`, the program with only that combiner.
    ///
    /// `is_merged` returns whether the combiner has merged the siblings of each key.
    pub(super) fn add_partial(
        &mut self,
        partial: Id,
        written: &Self,
        classes: &[Id],
        is_merged: impl FnOnce() -> bool,
    ) {
        for (own, written) in [(&mut self.at_root, &written.at_root), (&mut self.unmoved, &written.unmoved)] {
            own.extend(classes.iter().find_map(|class| Some((partial, *written.get(class)?))));
        }
        if classes.iter().any(|class| written.has_siblings(*class)) {
            self.siblings.insert(partial);
            self.merged_siblings.extend(is_merged().then_some(partial));
        }
    }

    /// Returns the guarantee that keeps the demanded place from computing its stream, if any. It may still receive that stream.
    pub(crate) fn promise_against_computing(&self, demand: &Demand) -> Option<Condition> {
        match demand.place.role {
            Role::Root(_) => None,
            Role::Solo(..) | Role::Split(..) => self.at_root.get(&demand.stream).copied(),
        }
    }

    /// Returns the guarantee that an exchange to the demanded place could break.
    pub(crate) fn promise_against_move(&self, demand: &Demand) -> Option<Condition> {
        let Restricted { unmoved, merged_siblings, .. } = self;
        let is_by_key = matches!(demand.place.distribution, Distribution::Hash(_));
        let separates = self.has_siblings(demand.stream) && !(is_by_key && merged_siblings.contains(&demand.stream));
        unmoved.get(&demand.stream).copied().or(separates.then_some(Condition::SiblingsTogether))
    }

    /// Returns whether a stream carries the results of one element to an operator that must get them together.
    pub(crate) fn has_siblings(&self, stream: Id) -> bool {
        self.siblings.contains(&stream)
    }

    /// Returns whether a delivery guarantee forbids exchanging a stream, even in one message.
    pub(super) fn is_unmoved(&self, stream: Id) -> bool {
        self.unmoved.contains_key(&stream)
    }
}

/// Returns the streams that carry recovered elements or the items of a `source_iter` to a timing-dependent operator of the same location.
fn first_items(view: View<'_>) -> FxHashSet<Id> {
    let (graph, program) = (view.graph, view.program());
    let is_source = |id: &OperatorId| matches!(program.operator(*id).op, Op::SourceIter { .. } | Op::Recover { .. });
    let sources = program.operator_ids().filter(is_source).filter(|_| view.conditions.hold(Condition::ItemsFirst));
    let mut open: Vec<Id> = sources.flat_map(|id| view.classes_of(id)).collect();
    let (mut carrying, mut read) = (FxHashSet::default(), Vec::new());
    while let Some(class) = open.pop() {
        if !carrying.insert(class) {
            continue;
        }
        for reader in view.readers(class) {
            let reads = |node: &&Node| node.children.iter().any(|child| graph.find(*child) == class);
            for node in graph[reader].nodes.iter().filter(reads) {
                let Some(logical) = view.logical(node) else { continue };
                let (waits, propagates) = match logical {
                    Logical::Trigger { .. } => (true, false),
                    Logical::Hop { .. } | Logical::Argument { .. } | Logical::Sink { .. } => (false, false),
                    Logical::Keyed(Op::Quorum { until: Some(_), .. }) => (true, true),
                    Logical::ArrivalOrder { .. } | Logical::Effect { .. } => (logical.fixes_order(), true),
                    // A pair exists at the start only if both of its halves do.
                    Logical::Keyed(Op::Join { .. }) | Logical::Whole(Op::CrossProduct) => {
                        let both = node.children[..2].iter().all(|side| carrying.contains(&graph.find(*side)));
                        (node.children.len() > 2, both)
                    }
                    _ => (false, true),
                };
                read.extend(waits.then_some(class));
                open.extend(propagates.then_some(reader));
            }
        }
    }
    let enters_scope = |op: &Op| scope::entered(op).is_some_and(|tick| program.tick_kind(tick).is_scope());
    let entering =
        program.operators.iter().filter(|it| enters_scope(&it.op)).flat_map(|it| view.classes_of(it.inputs[0]));
    read.extend(entering.filter(|class| carrying.contains(class)));
    reached(read, |class| {
        let inputs = graph[class].nodes.iter().flat_map(|node| &node.children).map(|child| graph.find(*child));
        inputs.filter(|input| carrying.contains(input)).collect()
    })
}

/// Lists the streams before epochs that stay as they are written.
fn sensitive_feeders(view: View<'_>) -> Vec<OperatorId> {
    let (program, streams) = (view.program(), view.streams());
    scope::sensitive_entries(program, streams).into_iter().flat_map(|id| scope::feeders(program, streams, id)).collect()
}
