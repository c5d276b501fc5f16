//! The classes that delivery guarantees restrict: sender order, watermarks, `source_iter`, siblings and commits.

use super::logs::reached;
use super::source::SourceFacts;
use super::{Constraints, Encoded};
use crate::analyses::keys;
use crate::language::condition::Condition;
use crate::language::{Demand, Derived, Node, Side};
use crate::limits::SENDER_DEPTH_MAX;
use crate::{Distribution, HopKind, Key, Logical};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::delivery::Bundle;
use suki_ir::{Kind, LocationKind, Op, OperatorId, Ty, scope};

/// The restricted classes of an e-graph, computed after the algebraic rules.
#[derive(Default)]
pub(super) struct Restricted {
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
    pub(super) fn of(encoded: &Encoded) -> Self {
        let because = |condition: Condition| move |class: Id| (class, condition);
        let [together, committed] = Condition::ATOMICITY.map(because);
        let mut found = Self {
            unmoved: first_items(encoded).into_iter().map(because(Condition::ItemsFirst)).collect(),
            ..Self::default()
        };
        for bundle in encoded.bundles() {
            let condition = Condition::of_bundle(encoded.program(), bundle);
            if condition == Condition::WatermarkBehindData {
                let streams = bundle.local.iter().chain(&bundle.ends).flat_map(|id| encoded.classes_of(*id));
                found.at_root.extend(streams.flat_map(|class| encoded.with_forgotten(class)).map(because(condition)));
            } else {
                let streams = bundle.local.difference(&bundle.roots).flat_map(|id| encoded.classes_of(*id));
                found.unmoved.extend(streams.map(because(condition)));
            }
        }
        let SourceFacts { siblings, commits, .. } = &encoded.source_facts;
        found.siblings = encoded.bags_of(&siblings.streams).collect();
        found.unmoved.extend(encoded.bags_of(&siblings.preloading).map(together));
        found.unmoved.extend(encoded.bags_of(&commits.unmoved).map(committed));
        found.at_root.extend(encoded.bags_of(&commits.at_root).map(committed));
        for combiner in encoded.combiners() {
            let Restricted { at_root, unmoved, siblings, .. } = &combiner.written.settled.restricted;
            for (own, written) in [(&mut found.at_root, at_root), (&mut found.unmoved, unmoved)] {
                let promise = |id| combiner.written.classes_of(id).find_map(|class| written.get(&class).copied());
                own.extend(combiner.partials().filter_map(|(id, class)| Some((class, promise(id)?))));
            }
            let has_siblings = |id| combiner.written.classes_of(id).any(|class| siblings.contains(&class));
            for (id, class) in combiner.partials().filter(|(id, _)| has_siblings(*id)) {
                found.siblings.insert(class);
                found
                    .merged_siblings
                    .extend(combiner.written.has_merged_siblings(combiner.exits[0], id).then_some(class));
            }
        }
        found
            .at_root
            .extend(encoded.bags_of(&encoded.sensitive_feeders()).map(because(Condition::WatermarkBehindData)));
        found
    }
}

impl Encoded {
    /// Returns whether an equality may be used.
    ///
    /// The paths of a [`Bundle`] stay as written, because a stage that moved before their common network operator would need a channel of
    /// its own. The readers at the borders of volatile streams also stay as written.
    pub fn may_rewrite(&self, derived: &Derived) -> bool {
        let Side { outer, .. } = &derived.left;
        !derived.left.below().into_iter().chain([outer]).flat_map(|node| &node.children).any(|it| self.is_frozen(*it))
    }

    /// Returns whether the readers of a stream must stay as they are written.
    pub(crate) fn is_frozen(&self, stream: Id) -> bool {
        let stream = self.graph.find(stream);
        self.frozen.iter().any(|class| self.graph.find(*class) == stream)
    }

    /// Finds the classes whose readers [`Self::may_rewrite`] protects, and those that are computed once.
    pub(super) fn restrict_delivery(&mut self) {
        let (SourceFacts { siblings, commits, .. }, borders) = (&self.source_facts, self.volatile_borders());
        // A stage that moved before a union would be another stream, without these restrictions.
        let stages = commits.unmoved.iter().map(|id| self.program().operator(*id));
        let operands = stages.filter(|stage| stage.op.kind() != Kind::Hop).flat_map(|stage| &stage.inputs);
        let streams = self.bundles().flat_map(|bundle| &bundle.streams).chain(&borders).chain(operands);
        let streams = streams.chain(&siblings.streams).chain(&siblings.causes).chain(&siblings.preloading);
        let ordered_by_key = self.ordered_by_key();
        let streams = streams.chain(&commits.unmoved).chain(&ordered_by_key);
        self.frozen = self.bags_of(streams.chain(&self.sensitive_feeders())).collect();
        for class in Vec::from_iter(commits.single.iter().flat_map(|id| self.classes_of(*id))) {
            self.constrain(class, Constraints { is_single: true, ..Constraints::default() });
        }
        self.graph.rebuild();
    }

    /// Lists the streams before epochs that stay as they are written.
    fn sensitive_feeders(&self) -> Vec<OperatorId> {
        let (program, streams) = (self.program(), self.streams());
        scope::sensitive_entries(program, streams)
            .into_iter()
            .flat_map(|id| scope::feeders(program, streams, id))
            .collect()
    }

    /// Lists the classes of `operators`, with and without their order.
    pub(super) fn bags_of<'a>(&self, operators: impl IntoIterator<Item = &'a OperatorId>) -> impl Iterator<Item = Id> {
        operators.into_iter().flat_map(|id| self.classes_of(*id)).flat_map(|class| self.with_forgotten(class))
    }

    /// Returns whether some state depends on the order of each sender in a stream of the source.
    pub(crate) fn has_sender_order(&self, id: OperatorId) -> bool {
        self.source_facts.delivery.by_sender[id.index()] && self.conditions.hold(Condition::SenderOrder)
    }

    /// Returns the class of the same elements without their order, if there is one, and else `class`.
    pub(crate) fn without_order(&self, class: Id) -> Id {
        self.with_forgotten(class).next().unwrap_or(class)
    }

    /// Lists the bundles that some output needs, and whose condition is in force.
    pub(crate) fn bundles(&self) -> impl Iterator<Item = &Bundle> {
        self.source_facts.delivery.bundles.iter().filter(|bundle| {
            let condition = Condition::of_bundle(self.program(), bundle);
            self.conditions.hold(condition) && bundle.ends.iter().any(|end| self.is_needed(*end))
        })
    }

    /// Returns the guarantee that confines the computation of a stream to the root process, if any. Helpers receive it from there.
    pub(crate) fn promise_at_root(&self, stream: Id) -> Option<Condition> {
        self.settled.restricted.at_root.get(&stream).copied()
    }

    /// Returns the guarantee that an exchange to the demanded place could break.
    pub(crate) fn promise_against_move(&self, demand: &Demand) -> Option<Condition> {
        let Restricted { unmoved, merged_siblings, .. } = &self.settled.restricted;
        let is_by_key = matches!(demand.place.distribution, Distribution::Hash(_));
        let separates = self.has_siblings(demand.stream) && !(is_by_key && merged_siblings.contains(&demand.stream));
        let in_place = self.settled.key_orders.unmoved.contains(&demand.stream).then_some(Condition::SenderOrder);
        unmoved.get(&demand.stream).copied().or(in_place).or(separates.then_some(Condition::SiblingsTogether))
    }

    /// Returns whether a stream carries the results of one element to an operator that must get them together.
    pub(crate) fn has_siblings(&self, stream: Id) -> bool {
        self.settled.restricted.siblings.contains(&stream)
    }

    /// Returns whether a delivery guarantee forbids exchanging a stream, even in one message.
    pub(super) fn is_unmoved_for_delivery(&self, stream: Id) -> bool {
        self.settled.restricted.unmoved.contains_key(&stream) || self.settled.key_orders.unmoved.contains(&stream)
    }

    /// Returns the fields of a stream's elements that identify their sender. Only the first two levels of nesting are searched.
    pub(crate) fn sender_keys(&self, stream: Id) -> Vec<Key> {
        let mut fields = Vec::new();
        for (name, ty) in keys::fields(self, &self.graph[stream].data.stream().element) {
            fields.extend(keys::fields(self, &ty).into_iter().map(|(inner, ty)| (vec![name.clone(), inner], ty)));
            fields.push((vec![name], ty));
        }
        let is_id = |ty: &Ty| matches!(ty, Ty::Path(name, _) if name == "ClientId" || name == "MemberId");
        let senders = fields.into_iter().filter(|(path, ty)| is_id(ty) && self.is_sender(stream, path.clone()));
        senders.map(|(path, _)| Key::Path(path)).collect()
    }

    /// Returns whether a field holds the sender ID that a network operator attached. The type is not enough, because such a field may also
    /// name another client or member.
    fn is_sender(&self, mut stream: Id, mut path: Vec<String>) -> bool {
        for _ in 0..SENDER_DEPTH_MAX {
            let Some(node) = self.graph[stream].nodes.iter().find(|node| self.preserves_sender_order(node)) else {
                return false;
            };
            match self.logical(node) {
                Some(Logical::Stateless(stages)) => {
                    let element = &self.graph[node.children[0]].data.stream().element;
                    let before = self.graph.analysis.lineage.pull_back_confirmed(&Key::Path(path), stages, element);
                    let Some(Key::Path(before)) = before else { return false };
                    path = before;
                }
                Some(Logical::Hop { kind, from, .. }) => {
                    if self.program().location(*from).kind != LocationKind::Process {
                        match path.first().map(String::as_str) {
                            Some("0") => return true,
                            Some(_) => path.remove(0),
                            None => return false,
                        };
                    }
                    if *kind == HopKind::Demux {
                        path.insert(0, String::from("1"));
                    }
                }
                Some(Logical::Effect { .. } | Logical::Variable { .. }) => {}
                _ => return false,
            }
            let Some(before) = self.passed(node) else { return false };
            stream = before;
        }
        false
    }

    /// Returns whether the node preserves the order of each sender.
    fn preserves_sender_order(&self, node: &Node) -> bool {
        self.passed(node).is_some()
    }

    /// Returns the input whose per-sender order the node preserves.
    pub(super) fn passed(&self, node: &Node) -> Option<Id> {
        let input = match self.logical(node)? {
            Logical::Stateless(_) | Logical::Hop { .. } | Logical::Effect { .. } => node.children[0],
            Logical::Whole(op) if op.kind() == Kind::Aggregate => node.children[0],
            Logical::Variable { origin } => self.definition(*origin)?,
            _ => return None,
        };
        Some(self.graph.find(input))
    }

    /// Lists the class of an operator's stream and, for a feedback variable, the class of its definition.
    pub(crate) fn classes_of(&self, id: OperatorId) -> impl Iterator<Item = Id> {
        self.classes[id.index()].into_iter().chain(self.definition(id)).map(|class| self.graph.find(class))
    }

    /// Lists the class of the same elements without their order, if there is one, and then `class` itself.
    pub(super) fn with_forgotten(&self, class: Id) -> impl Iterator<Item = Id> {
        let forgets = move |reader: &Id| {
            let is_it = |node: &Node| {
                self.logical(node) == Some(&Logical::Forget) && self.graph.find(node.children[0]) == class
            };
            self.graph[*reader].nodes.iter().any(is_it)
        };
        self.readers(class).filter(forgets).chain([class])
    }
}

/// Returns the streams that carry the items of a `source_iter` to a timing-dependent operator of the same location.
fn first_items(encoded: &Encoded) -> FxHashSet<Id> {
    let (graph, program) = (&encoded.graph, encoded.program());
    let is_source = |id: &OperatorId| matches!(program.operator(*id).op, Op::SourceIter { .. });
    let sources = program.operator_ids().filter(is_source).filter(|_| encoded.conditions.hold(Condition::ItemsFirst));
    let mut open: Vec<Id> = sources.flat_map(|id| encoded.classes_of(id)).collect();
    let (mut carrying, mut read) = (FxHashSet::default(), Vec::new());
    while let Some(class) = open.pop() {
        if !carrying.insert(class) {
            continue;
        }
        for reader in encoded.readers(class) {
            let reads = |node: &&Node| node.children.iter().any(|child| graph.find(*child) == class);
            for node in graph[reader].nodes.iter().filter(reads) {
                let Some(logical) = encoded.logical(node) else { continue };
                let (waits, propagates) = match logical {
                    Logical::Trigger { .. } => (true, false),
                    Logical::Hop { .. } | Logical::Argument { .. } | Logical::Sink { .. } => (false, false),
                    Logical::ArrivalOrder { .. } | Logical::Keyed(Op::Quorum { until: Some(_), .. }) => (true, true),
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
        program.operators.iter().filter(|it| enters_scope(&it.op)).flat_map(|it| encoded.classes_of(it.inputs[0]));
    read.extend(entering.filter(|class| carrying.contains(class)));
    reached(read, |class| {
        let inputs = graph[class].nodes.iter().flat_map(|node| &node.children).map(|child| graph.find(*child));
        inputs.filter(|input| carrying.contains(input)).collect()
    })
}
