//! The elements of one client or cluster member reach the same state in the order in which they were sent.

use super::{Broken, Flow, Graph, reached};
use crate::conditions::Placing;
use crate::encode::View;
use std::collections::BTreeSet;
use suki_ir::{LocationKind, OperatorId, Order};
use suki_rewrites::{Distribution, Key};
use suki_subset::Value;

/// The streams that have no order as a whole, but one for each sender.
pub(super) fn in_order(source: &Graph<'_>) -> BTreeSet<OperatorId> {
    let begins = |id: &OperatorId| match source.flow(*id) {
        Flow::Input => true,
        Flow::Hop => tags(source, *id) && source.is_ordered(source.inputs(*id)[0]),
        _ => false,
    };
    let readers = |id: OperatorId| source.readers[id.index()].iter().copied();
    reached(source.ids().filter(begins), |id| readers(id).filter(|reader| source.keeps_order(*reader)))
}

/// The streams whose order can change a result, if that of the `forks` can.
pub(super) fn read(source: &Graph<'_>, forks: impl Iterator<Item = OperatorId>) -> BTreeSet<OperatorId> {
    let program = source.view.program;
    let reads = |id: &OperatorId| match source.flow(*id) {
        Flow::Entry | Flow::Scan | Flow::Sequence => true,
        Flow::Inspect => source.is_ordered(*id),
        Flow::Output => source.is_ordered(source.inputs(*id)[0]) && program.shows_order(source.op(*id)),
        Flow::Running => source.op(*id).closures().last().is_some_and(|step| !step.has_attribute("commutative")),
        _ => false,
    };
    let before = |id: OperatorId| match source.flow(id) {
        Flow::Recover => suki_ir::dataflow::writer(program, source.view.streams, id),
        flow if flow == Flow::Choice || source.keeps_order(id) => source.inputs(id).first().copied(),
        _ => None,
    };
    reached(source.ids().filter(reads).map(|id| source.inputs(id)[0]).chain(forks), before)
}

/// Whether a hop tags each element with its sender.
fn tags(graph: &Graph<'_>, hop: OperatorId) -> bool {
    let program = graph.view.program;
    let from = program.family(graph.view.streams[graph.inputs(hop)[0].index()].at);
    program.location(from).kind != LocationKind::Process
}

impl Placing<'_> {
    /// Checks that each instance gets its share of a stream in the order of each sender. A channel keeps that order, and so does
    /// a helper that has each sender at one part.
    pub(super) fn keeps_senders(&self, plan: &Graph<'_>, stream: OperatorId) -> Result<(), Broken> {
        let reordered = |id| (id, String::from("one sender's elements may reach a stateful operator out of order"));
        // The channel that takes elements from several parts, until the one is found that has spread them.
        let (mut id, mut merges) = (stream, None);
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
                if let Some(merge) = merges.filter(|_| !self.is_by_sender(plan, id)) {
                    return Err(reordered(merge));
                }
                merges = self.is_split(self.place(input)).then_some(id);
                if flow == Flow::Hop && self.stream(input).order == Order::Total && plan.is_ordered(input) {
                    return merges.map_or(Ok(()), |merge| Err(reordered(merge)));
                }
            }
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
            match plan.flow(id) {
                Flow::Hop => {
                    if tags(plan, id) {
                        match path.first().map(String::as_str) {
                            Some("0") => return true,
                            Some(_) => path.remove(0),
                            None => return false,
                        };
                    }
                    // The member that an element names does not arrive with it.
                    if self.op(id).name() == "demux" {
                        path.insert(0, String::from("1"));
                    }
                }
                Flow::Each => match self.field_before(id, path) {
                    Some(before) => path = before,
                    None => return false,
                },
                Flow::Move | Flow::Inspect | Flow::Log => {}
                _ => return false,
            }
            id = self.inputs(id)[0];
        }
        false
    }

    /// The field of a stateless operator's input that the field at `path` of each result is a copy of.
    fn field_before(&self, id: OperatorId, path: Vec<String>) -> Option<Vec<String>> {
        self.keys.over(&self.stream(self.inputs(id)[0]).element);
        let field = self.keys.of(&Key::Path(path), &self.yielded(id).ok()?).ok()?;
        let (mut value, mut before) = (&field, Vec::new());
        while let Value::Field(of, name) = value {
            before.insert(0, name.clone());
            value = of;
        }
        (*value == Value::Element).then_some(before)
    }
}
