//! Partitioning of tick groups by key.
//!
//! A group can be partitioned if all elements that interact in a tick have the same key. Each connected part of the group has
//! its own key. Each candidate key of one operator is propagated forwards and backwards through that part, and is dropped if two streams
//! disagree.

use super::{Cause, Edges, Obstacle};
use crate::Key;
use crate::analyses::barrier::SharedTick;
use crate::analyses::keys;
use crate::analyses::keys::within_group_key;
use crate::analyses::lineage::apply;
use crate::analyses::senders::{bundles, has_sender_order, sender_keys};
use crate::analyses::ticks::idle::observer_of_idle_ticks;
use crate::analyses::view::View;
use crate::limits::{FIELDS_MAX, KEY_COMBINATIONS_MAX, SPLITS_PER_TICK_MAX};
use egg::Id;
use rustc_hash::FxHashMap;
use std::collections::{BTreeSet, VecDeque};
use suki_ir::delivery::Delivery;
use suki_ir::guarantees::Guarantees;
use suki_ir::reach::reached;
use suki_ir::{Kind, Op, OperatorId, Order, Shape, TickId, Ty};
use suki_subset::Value;

/// One way to split a group: the key of the elements of each of its streams.
#[derive(Clone, Debug, Default)]
pub struct Split(FxHashMap<Id, Key>);

impl Split {
    /// Returns the key of a stream of the group, or `None` if it has no known key.
    pub(super) fn key_of(&self, view: View<'_>, stream: Id) -> Option<&Key> {
        self.0.get(&view.graph.find(stream))
    }
}

/// Finds the ways to partition a tick group. `shared` is its barrier, if it has one.
pub(super) fn find(
    view: View<'_>,
    edges: &Edges,
    guarantees: &Guarantees,
    delivery: &Delivery,
    shared: Option<&SharedTick>,
    tick: TickId,
) -> Result<Vec<Split>, Obstacle> {
    let unkeyed: Vec<OperatorId> = shared.into_iter().flat_map(|shared| shared.unkeyed()).collect();
    let is_inside = |id: &OperatorId| {
        view.streams()[id.index()].group() == Some(tick) && view.is_needed(*id) && !unkeyed.contains(id)
    };
    let readers = view.program().consumers();
    let group = Group {
        view,
        edges,
        guarantees,
        delivery,
        readers,
        inside: view.program().operator_ids().filter(is_inside).collect(),
    };
    let find = |fails: &dyn Fn(OperatorId) -> bool| group.inside.iter().copied().find(|id| fails(*id));
    if let Some(id) = find(&|id| !group.is_keyed(id)) {
        return Err(Cause::Unkeyed.at(id));
    }
    let anchor = find(&|id| group.has_group_key(id)).ok_or(Obstacle { operator: None, cause: Cause::Unkeyed })?;
    if let Some(id) = observer_of_idle_ticks(view.program(), view.streams(), &view.graph.analysis.lineage, tick) {
        return Err(Cause::Idle.at(id));
    }
    if let Some(id) = find(&|id| matches!(group.op(id), Op::Batch(_)) && group.has_observable_input_order(id)) {
        return Err(Cause::OrderedInput.at(id));
    }
    // A shared value reveals the order of requests with different keys, so all requests of a sender must go to one partition.
    let requests = shared.map_or_else(Vec::new, |shared| shared.requests(view.program()));
    let check = |split: Split| {
        let reordered = find(&|id| !group.keeps_key_order(&split, id))
            .or_else(|| requests.iter().copied().find(|batch| !group.keeps_senders_together(&split, *batch)));
        let obstacle =
            group.out_of_step(&split).map(|id| Cause::Fork.at(id)).or(reordered.map(|id| Cause::Order.at(id)));
        obstacle.map_or(Ok(split), Err)
    };
    successes(group.candidates()?.into_iter().map(check), SPLITS_PER_TICK_MAX, Cause::NoCommonKey.at(anchor))
}

/// Returns the first `count` successes. If there are none, it returns the first failure, or else `otherwise`.
fn successes<T>(
    results: impl Iterator<Item = Result<T, Obstacle>>,
    count: usize,
    otherwise: Obstacle,
) -> Result<Vec<T>, Obstacle> {
    let mut failure = None;
    let found = Vec::from_iter(
        results.filter_map(|it| it.map_err(|error| failure.get_or_insert(error).cause).ok()).take(count),
    );
    if found.is_empty() { Err(failure.unwrap_or(otherwise)) } else { Ok(found) }
}

struct Group<'a> {
    view: View<'a>,
    edges: &'a Edges,
    guarantees: &'a Guarantees,
    delivery: &'a Delivery,
    /// The readers of each operator.
    readers: Vec<Vec<OperatorId>>,
    inside: Vec<OperatorId>,
}

impl Group<'_> {
    fn op(&self, id: OperatorId) -> &Op {
        &self.view.program().operator(id).op
    }

    /// Returns whether the operator's results for a key depend only on its inputs with that key.
    fn is_keyed(&self, id: OperatorId) -> bool {
        let shape = self.view.streams()[id.index()].shape;
        match self.op(id) {
            _ if !matches!(shape, Shape::Collection | Shape::Keyed) => false,
            Op::Batch(_) | Op::Persist | Op::Delta | Op::AntiJoin | Op::Unique | Op::Join { until: None } => true,
            Op::DeferTick { init: None } => true,
            Op::Snapshot(_) => self.is_by_key(id),
            // Behind a barrier, the shared value is not part of the group.
            Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone => {
                !self.inside.contains(&self.view.program().operator(id).inputs[1])
            }
            Op::Scan { .. } => shape == Shape::Keyed,
            op => matches!(op.kind(), Kind::Stateless | Kind::Aggregate),
        }
    }

    /// Returns whether the input of `batch` is a sequence whose order is observable elsewhere.
    ///
    /// An observer that has seen the result of one element then expects it to reflect all earlier elements, whatever their keys. An order
    /// that an `arrival_order` chooses for this tick alone is not observable, but one that it only passes on is.
    fn has_observable_input_order(&self, batch: OperatorId) -> bool {
        let program = self.view.program();
        let mut at = program.operator(batch).inputs[0];
        if self.view.streams()[at.index()].order != Order::Total {
            return false;
        }
        loop {
            let operator = program.operator(at);
            let is_read_elsewhere = self.readers[at.index()].len() > 1;
            match operator.op {
                _ if is_read_elsewhere => return true,
                Op::ArrivalOrder if self.guarantees[operator.inputs[0]].order != Order::Total => return false,
                Op::ArrivalOrder => at = operator.inputs[0],
                ref op if matches!(op.kind(), Kind::Stateless | Kind::Effect) => at = operator.inputs[0],
                _ => return true,
            }
        }
    }

    /// Returns whether the elements that an `ordered_by` has kept in order stay at one partition, if they enter at `id` as a sequence.
    fn keeps_key_order(&self, split: &Split, id: OperatorId) -> bool {
        let (view, guarantees) = (self.view, self.guarantees);
        if !matches!(self.op(id), Op::Batch(_)) {
            return true;
        }
        let input = |id: OperatorId| view.program().operator(id).inputs[0];
        // The order is not observable, so this path ends at the input of the `arrival_order` that has chosen it.
        let before = |id: &OperatorId| (guarantees[*id].order == Order::Total).then(|| input(*id));
        let path = Vec::from_iter(std::iter::successors(Some(input(id)), before));
        if !matches!(path[..], [_, .., chosen_from] if guarantees[chosen_from].by_key) {
            return true;
        }
        let (subset, is_kept) =
            (view.graph.analysis.lineage.subset(), |id| path.contains(&id) || guarantees[id].by_key);
        view.class(id).and_then(|class| split.key_of(view, class)).is_some_and(|key| {
            let route = apply(&subset.over(&view.streams()[id.index()].element), key, &Value::Element);
            subset.is_fixed_by_order_key((view.program(), view.streams()), &is_kept, path[0], &route)
        })
    }

    /// Returns whether a snapshot reads a keyed running value that no atomic region computes.
    fn is_by_key(&self, id: OperatorId) -> bool {
        let read = self.view.program().operator(id).inputs[0];
        let stream = &self.view.streams()[read.index()];
        stream.shape == Shape::RunningKeyed && stream.atomic.is_none()
    }

    /// Returns an entry that needs its stream by another key than a second entry does. The stream would reach them on several channels.
    fn out_of_step(&self, split: &Split) -> Option<OperatorId> {
        let (view, program) = (self.view, self.view.program());
        bundles(view, self.delivery).find_map(|bundle| {
            let entry = bundle.ends.iter().copied().find(|end| self.inside.contains(end))?;
            let at_root = |end: &OperatorId| {
                let mut key = split.key_of(view, view.classes[end.index()]?)?.clone();
                let mut id = program.operator(*end).inputs[0];
                while !bundle.roots.contains(&id) {
                    let input = program.operator(id).inputs[0];
                    if self.op(id).kind() == Kind::Stateless {
                        let (stage, element) =
                            (std::slice::from_ref(self.op(id)), &view.streams()[input.index()].element);
                        key = view.graph.analysis.lineage.pull_back_confirmed(&key, stage, element)?;
                    }
                    id = input;
                }
                Some(key)
            };
            let keys: Vec<Option<Key>> = bundle.ends.iter().map(at_root).collect();
            keys.iter().any(|key| key.is_none() || *key != keys[0]).then_some(entry)
        })
    }

    /// Returns whether a `batch` is partitioned by the sender, or has no order for each sender.
    fn keeps_senders_together(&self, split: &Split, batch: OperatorId) -> bool {
        let (view, input) = (self.view, self.view.program().operator(batch).inputs[0]);
        let (Some(inside), Some(outside)) = (view.classes[batch.index()], view.classes[input.index()]) else {
            return true;
        };
        !has_sender_order(view, self.delivery, input)
            || split.key_of(view, inside).is_some_and(|key| sender_keys(view, outside).contains(key))
    }

    fn has_group_key(&self, id: OperatorId) -> bool {
        matches!(self.op(id), Op::Join { .. } | Op::AntiJoin | Op::Scan { .. }) || self.op(id).kind() == Kind::Aggregate
    }

    /// Combines the keys of the connected parts of the group. Combinations of earlier keys come first.
    fn candidates(&self) -> Result<Vec<Split>, Obstacle> {
        let mut combined = vec![(0, Split::default())];
        let mut rest = BTreeSet::from_iter(self.inside.iter().copied());
        while let Some(&start) = rest.first() {
            let neighbors = |id: OperatorId| {
                let all = self.view.program().operator(id).inputs.iter().chain(&self.readers[id.index()]);
                all.copied().filter(|id| rest.contains(id))
            };
            let part = reached([start], neighbors);
            // The first operator that groups by key supplies the candidate keys.
            let is_entry = |id: &&OperatorId| matches!(self.op(**id), Op::Batch(_));
            let anchor =
                *part.iter().find(|id| self.has_group_key(**id)).or(part.iter().find(is_entry)).unwrap_or(&start);
            let keys = self.paths(&self.view.streams()[anchor.index()].element).into_iter();
            let splits =
                successes(keys.map(|key| self.spread(&part, anchor, key)), FIELDS_MAX, Cause::NoCommonKey.at(anchor))?;
            let with_each = |(rank, earlier): &(usize, Split)| {
                let with = |(at, split): (usize, &Split)| {
                    (rank + at, Split(earlier.0.clone().into_iter().chain(split.0.clone()).collect()))
                };
                Vec::from_iter(splits.iter().enumerate().map(with))
            };
            combined = combined.iter().flat_map(with_each).collect();
            combined.sort_by_key(|(rank, _)| *rank);
            combined.truncate(KEY_COMBINATIONS_MAX);
            rest.retain(|id| !part.contains(id));
        }
        Ok(combined.into_iter().map(|(_, split)| split).collect())
    }

    /// Propagates `key` from `anchor` to all streams of its connected `part`. Fails if a stream gets no key, or two different ones.
    fn spread(&self, part: &BTreeSet<OperatorId>, anchor: OperatorId, key: Key) -> Result<Split, Obstacle> {
        let mut found: FxHashMap<OperatorId, Key> = FxHashMap::from_iter([(anchor, key)]);
        let mut open = VecDeque::from([anchor]);
        while let Some(id) = open.pop_front() {
            let key = found[&id].clone();
            for (position, input) in self.view.program().operator(id).inputs.iter().enumerate() {
                if !self.inside.contains(input) {
                    continue;
                }
                match (self.before(id, position, &key), found.get(input)) {
                    (Some(before), None) => {
                        found.insert(*input, before);
                        open.push_back(*input);
                    }
                    (Some(before), Some(known)) if before == *known => {}
                    // An operator without a key is acceptable if it can move out of the tick.
                    (None, None) if self.edges.contains(id) => {}
                    _ => return Err(Cause::NoCommonKey.at(id)),
                }
            }
            for reader in self.inside.iter().copied().filter(|reader| !found.contains_key(reader)).collect::<Vec<_>>() {
                let inputs = &self.view.program().operator(reader).inputs;
                let Some(position) = inputs.iter().position(|input| *input == id) else { continue };
                let element = &self.view.streams()[reader.index()].element;
                let after = self
                    .paths(element)
                    .into_iter()
                    .find(|after| self.before(reader, position, after).is_some_and(|before| before == key));
                match after {
                    Some(after) => {
                        found.insert(reader, after);
                        open.push_back(reader);
                    }
                    None if self.edges.contains(reader) => {}
                    None => return Err(Cause::NoCommonKey.at(reader)),
                }
            }
        }
        if let Some(id) = part.iter().find(|id| !found.contains_key(id) && !self.edges.contains(**id)) {
            return Err(Cause::NoCommonKey.at(*id));
        }
        Ok(Split(found.into_iter().filter_map(|(id, key)| Some((self.view.class(id)?, key))).collect()))
    }

    /// Returns the key of the input at `position`, given the key of the result.
    fn before(&self, id: OperatorId, position: usize, key: &Key) -> Option<Key> {
        let op = self.op(id);
        let element = &self.view.streams()[self.view.program().operator(id).inputs[position].index()].element;
        let is_key =
            |path: &[String]| keys::type_at(self.view, element, path).is_some_and(|ty| keys::is_key(self.view, &ty));
        let is_by_group = || within_group_key(key) && is_key(&["0".to_string()]);
        match op {
            Op::Unique if !is_key(&[]) => None,
            Op::Union | Op::Unique | Op::Persist | Op::Delta | Op::DeferTick { .. } => Some(key.clone()),
            Op::FilterIfSome | Op::FilterIfNone => Some(key.clone()),
            // The second input of an `anti_join` consists of bare keys, and `cross_singleton` puts its element first in a pair.
            Op::AntiJoin | Op::CrossSingleton if position == 1 || *op == Op::CrossSingleton => match key {
                Key::Path(path) if path.first().is_some_and(|name| name == "0") => Some(Key::Path(path[1..].to_vec())),
                _ => None,
            },
            Op::Join { .. } | Op::AntiJoin | Op::Scan { .. } => is_by_group().then(|| key.clone()),
            op if op.kind() == Kind::Aggregate => is_by_group().then(|| key.clone()),
            op if op.kind() == Kind::Stateless => {
                self.view.graph.analysis.lineage.pull_back_confirmed(key, std::slice::from_ref(op), element)
            }
            _ => None,
        }
    }

    /// Returns the element and those of its nested fields that are valid keys, breadth first.
    fn paths(&self, element: &Ty) -> Vec<Key> {
        let mut open = VecDeque::from([(Vec::new(), element.clone())]);
        let mut found = Vec::new();
        while let Some((path, ty)) = open.pop_front() {
            if found.len() == FIELDS_MAX {
                break;
            }
            open.extend(
                keys::fields(self.view, &ty).into_iter().map(|(name, ty)| ([path.clone(), vec![name]].concat(), ty)),
            );
            if keys::is_key(self.view, &ty) {
                found.push(Key::Path(path));
            }
        }
        found
    }
}
