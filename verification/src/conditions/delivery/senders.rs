//! The elements of one client or cluster member reach the same state in the order in which they were sent.

use super::{Broken, Flow, Graph, reached};
use crate::conditions::Placing;
use crate::encode::View;
use crate::limits::KEY_PARTS_MAX;
use std::collections::BTreeSet;
use suki_certificate::{Distribution, Key};
use suki_ir::{LocationKind, OperatorId, Order};
use suki_subset::Value;

/// The streams that have no order as a whole, but one for each sender.
pub(super) fn in_order(source: &Graph<'_>) -> BTreeSet<OperatorId> {
    let readers = |id: OperatorId| source.readers[id.index()].iter().copied();
    reached(source.ids().filter(|id| begins(source, *id)), |id| {
        readers(id).filter(|reader| source.keeps_order(*reader))
    })
}

/// Returns whether each client or member contributes a sequence to the stream of `id`.
pub(super) fn begins(source: &Graph<'_>, id: OperatorId) -> bool {
    let flow = source.flow(id);
    flow == Flow::Input || flow == Flow::Hop && tags(source, id) && source.is_ordered(source.inputs(id)[0])
}

/// The streams whose order can change a result, if that of the `forks` can.
pub(super) fn read(source: &Graph<'_>, forks: impl Iterator<Item = OperatorId>) -> BTreeSet<OperatorId> {
    let program = source.view.program;
    let reads = |id: &OperatorId| match source.flow(*id) {
        Flow::Entry | Flow::Scan | Flow::Sequence => true,
        Flow::Each => suki_ir::key_order::key(source.op(*id)).is_some(),
        Flow::Inspect => source.is_ordered(*id),
        Flow::Output => source.is_ordered(source.inputs(*id)[0]) && program.shows_order(source.op(*id)),
        Flow::Running => source.op(*id).closures().last().is_some_and(|step| !step.has_attribute("commutative")),
        _ => false,
    };
    let before = |id: OperatorId| match source.flow(id) {
        Flow::Recover => source.writer(id),
        flow if flow == Flow::Choice || source.keeps_order(id) => source.inputs(id).first().copied(),
        _ => None,
    };
    reached(source.ids().filter(reads).map(|id| source.inputs(id)[0]).chain(forks), before)
}

/// Whether a hop tags each element with its sender.
fn tags(graph: &Graph<'_>, hop: OperatorId) -> bool {
    let program = graph.view.program;
    let from = program.root_of(graph.view.streams[graph.inputs(hop)[0].index()].at);
    program.location(from).kind != LocationKind::Process
}

impl Placing<'_> {
    /// Checks that each instance gets its share of a stream in the order of each sender. A channel keeps that order, and so does
    /// a helper that has each sender at one part. If the reader `is_keyed`, so does a helper that has each of its keys at one part.
    pub(super) fn keeps_senders(&self, plan: &Graph<'_>, stream: OperatorId, is_keyed: bool) -> Result<(), Broken> {
        let reordered = |id| (id, String::from("one sender's elements may reach a stateful operator out of order"));
        // The channel that takes elements from several parts, until the one is found that has spread them.
        let (mut id, mut merges) = (stream, None);
        let is_keyed = is_keyed && self.keys.canonical_type(&self.keys.first(&self.stream(stream).element)).is_ok();
        // The fields of `id` on which elements with the same key agree.
        let mut fields = Vec::from_iter(is_keyed.then(|| vec![String::from("0")]));
        // The whole key, as a function of the elements of `id`.
        let mut key = is_keyed.then(|| Value::Element.field("0"));
        for _ in plan.ids() {
            let flow = plan.flow(id);
            if flow == Flow::Input {
                return Ok(());
            }
            if !plan.keeps_order(id) {
                break;
            }
            let input = self.inputs(id)[0];
            if flow.is_channel() {
                self.keys.over(&self.stream(id).element);
                let is_by_key = self.hash(id).is_ok_and(|hash| {
                    matches!(hash, Key::Path(path) if fields.contains(path))
                        || key.as_ref().is_some_and(|key| self.keys.same_over(hash, key, hash).is_ok())
                });
                if let Some(merge) = merges.filter(|_| !is_by_key && !self.is_by_sender(plan, id)) {
                    return Err(reordered(merge));
                }
                merges = self.is_split(self.place(input)).then_some(id);
                if flow == Flow::Hop && self.stream(input).order == Order::Total && plan.is_ordered(input) {
                    // If the member has the key of the receiver, the elements of that key take one channel.
                    return merges.filter(|_| !self.keeps_key(id)).map_or(Ok(()), |merge| Err(reordered(merge)));
                }
            }
            fields =
                fields.into_iter().flat_map(|field| self.fields_before(plan, id, field)).take(KEY_PARTS_MAX).collect();
            key = key.and_then(|key| Some(key.over(&self.result(plan, id)?))).filter(Value::is_known);
            id = input;
        }
        Err(reordered(id))
    }

    /// Returns whether the source has the input of a `batch` in order, in total or for each sender.
    pub(in crate::conditions) fn enters_in_order(&self, logic: &View<'_>, batch: OperatorId) -> bool {
        let source = Graph::of(logic);
        self.view.origins[batch.index()].is_none_or(|written| {
            let input = source.inputs(written)[0];
            self.written[input.index()].order != Order::None || in_order(&source).contains(&input)
        })
    }

    /// Checks that one partition gets all elements of a sender for a `batch`, if the source has them in order.
    pub(in crate::conditions) fn keeps_each_sender_together(
        &self,
        logic: &View<'_>,
        batch: OperatorId,
    ) -> Result<(), String> {
        let (source, plan) = (Graph::of(logic), Graph::of(self.view));
        let written = self.view.origins[batch.index()].ok_or("the batch has no origin")?;
        let before = |id: &OperatorId| self.inputs(*id).first().copied();
        let channel =
            std::iter::successors(Some(batch), before).take(plan.readers.len()).find(|id| plan.flow(*id).is_channel());
        let is_together = |channel: OperatorId| {
            *self.distribution(channel) == Distribution::Hash(Key::Tuple(Vec::new()))
                || self.is_by_sender(&plan, channel)
        };
        if !in_order(&source).contains(&source.inputs(written)[0]) || channel.is_some_and(is_together) {
            return Ok(());
        }
        Err("a later element of one sender may read an older shared state".into())
    }

    /// Whether a channel spreads its elements by a field that some hop has tagged them with.
    fn is_by_sender(&self, plan: &Graph<'_>, mut id: OperatorId) -> bool {
        let Distribution::Hash(Key::Path(path)) = self.distribution(id) else { return false };
        let mut path = path.clone();
        for _ in plan.ids() {
            if plan.flow(id) == Flow::Hop && tags(plan, id) && path.first().is_some_and(|name| name == "0") {
                return true;
            }
            match self.value_before(plan, id, path).as_ref().and_then(as_path) {
                Some(before) => path = before,
                None => return false,
            }
            id = self.inputs(id)[0];
        }
        false
    }

    /// Returns the result of an operator as a function of its input. The tag of a hop is not such a function.
    fn result(&self, plan: &Graph<'_>, id: OperatorId) -> Option<Value> {
        self.keys.over(&self.stream(*self.inputs(id).first()?).element);
        match plan.flow(id) {
            Flow::Hop => {
                // The member that an element names does not arrive with it.
                let payload = if self.op(id).name() == "demux" { Value::Element.field("1") } else { Value::Element };
                Some(if tags(plan, id) { Value::Tuple(vec![Value::Never, payload]) } else { payload })
            }
            Flow::Each => self.yielded(id).ok(),
            Flow::Move | Flow::Inspect | Flow::Log => Some(Value::Element),
            _ => None,
        }
    }

    /// Returns the field at `path` of an operator's result as a function of its input.
    fn value_before(&self, plan: &Graph<'_>, id: OperatorId, path: Vec<String>) -> Option<Value> {
        self.keys.of(&Key::Path(path), &self.result(plan, id)?).ok()
    }

    /// Lists the fields of an operator's input that the field at `path` of its result contains.
    fn fields_before(&self, plan: &Graph<'_>, id: OperatorId, path: Vec<String>) -> Vec<Vec<String>> {
        let (mut open, mut found) = (Vec::from_iter(self.value_before(plan, id, path)), Vec::new());
        while let Some(value) = open.pop() {
            match value {
                Value::Tuple(items) => open.extend(items),
                other => found.extend(as_path(&other)),
            }
        }
        found
    }
}

/// Returns the path of a value that is a field of the element.
fn as_path(mut value: &Value) -> Option<Vec<String>> {
    let mut path = Vec::new();
    while let Value::Field(of, name) = value {
        path.insert(0, name.clone());
        value = of;
    }
    (*value == Value::Element).then_some(path)
}
