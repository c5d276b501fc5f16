//! The elements of streams as symbolic values.

use crate::{Passed, Reader, Subset, Value};
use std::collections::BTreeSet;
use suki_ir::barrier::{Gathered, is_announcement};
use suki_ir::check::{Transparency, Vocabulary};
use suki_ir::{Kind, LocationKind, Op, OperatorId, Program, Shape, Stream};

/// The change of an element on its way to a `scan`. A cluster may make an event before a channel pairs it with the sender's ID.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tag {
    Same,
    /// It becomes the second half of a pair.
    Added,
    /// Only its second half remains.
    Dropped,
}

impl Tag {
    fn apply(self, value: Value) -> Value {
        match self {
            Tag::Same => value,
            Tag::Added => Value::tuple(vec![Value::Element, value]),
            Tag::Dropped => value.field("1"),
        }
    }
}

/// The operators through which the variant of an element is traced.
const COMPOSED_MAX: usize = 32;

/// Returns whether a value, or a component of a tuple, is of one known variant.
fn has_variant(value: &Value) -> bool {
    let is_variant = |value: &Value| matches!(value, Value::Made(name, _) if name.contains("::"));
    is_variant(value) || matches!(value, Value::Tuple(items) if items.iter().any(is_variant))
}

impl Subset {
    /// Lists the forms that the elements of a stream may have, each as the result of the closure that makes it.
    pub fn forms(&self, plan: &Program, streams: &[Stream], stream: OperatorId) -> Vec<Value> {
        let (mut seen, mut found) = (BTreeSet::new(), Vec::new());
        let mut open = vec![(stream, Tag::Same)];
        while let Some((id, tag)) = open.pop() {
            let operator = plan.operator(id);
            let from = operator.inputs.first().map(|input| &streams[input.index()]);
            let is_untagged =
                from.is_some_and(|from| plan.location(plan.root_of(from.at)).kind == LocationKind::Process);
            let is_unkeyed = from.is_some_and(|from| from.shape == Shape::Collection);
            let inputs = |tag: Tag| operator.inputs.iter().map(move |input| (*input, tag));
            match &operator.op {
                _ if !seen.insert((id, tag)) => {}
                op if op.kind() == Kind::Hop && !self.arrives_unchanged(plan, &streams[id.index()]) => {
                    found.push(Value::Element)
                }
                Op::Scan { step, .. } if tag == Tag::Same || is_unkeyed => {
                    found.push(tag.apply(self.emitted(step.text())))
                }
                Op::Values | Op::KeyBy(_) if tag == Tag::Same => open.extend(inputs(tag)),
                Op::Map(_) | Op::FilterMap(_) | Op::FlatMap(_) => {
                    match from
                        .and_then(|from| self.over(&from.element).yielded(&operator.op, Value::Element))
                        .unwrap_or(Value::Element)
                    {
                        value if is_unkeyed && tag == Tag::Same && value == Value::Element.field("1") => {
                            open.extend(inputs(Tag::Dropped))
                        }
                        value if is_unkeyed => found.push(tag.apply(self.refined(plan, streams, id, value))),
                        value => found.push(tag.apply(value)),
                    }
                }
                Op::Send { .. } | Op::Broadcast { .. } if is_untagged => open.extend(inputs(tag)),
                Op::Send { .. } | Op::Broadcast { .. } if is_unkeyed && tag != Tag::Added => {
                    open.extend(inputs(if tag == Tag::Dropped { Tag::Same } else { Tag::Added }))
                }
                Op::Filter(_) | Op::Unordered | Op::Union | Op::ArrivalOrder => open.extend(inputs(tag)),
                Op::Barrier(step) if step.passes_elements() => {
                    open.push((Gathered::before(plan, id).map_or(operator.inputs[0], Gathered::scan), tag))
                }
                op if op.kind() == Kind::Move => open.extend(inputs(tag)),
                // Any variant.
                _ => found.push(Value::Element),
            }
        }
        found
    }

    /// Returns whether a channel preserves the variants in the elements of a stream, which `#[serde(skip)]` does not.
    fn arrives_unchanged(&self, plan: &Program, stream: &Stream) -> bool {
        let has_codecs = self.items.implements("serialize deserialize")
            || self.items.data.values().any(|data| data.has_own_encoding);
        !has_codecs || Transparency::of(plan, &Vocabulary::of(plan)).check(&stream.element).is_ok()
    }

    /// Composes `form`, the result of the operator `id`, with the stateless operators before it until its variant is known. Returns
    /// `form` itself if that does not happen.
    fn refined(&self, plan: &Program, streams: &[Stream], mut id: OperatorId, form: Value) -> Value {
        let mut composed = form.clone();
        for _ in 0..COMPOSED_MAX {
            if has_variant(&composed) {
                return composed;
            }
            id = plan.operator(id).inputs[0];
            let Some(from) = plan.operator(id).inputs.first().map(|input| &streams[input.index()]) else { break };
            let is_untagged = plan.location(plan.root_of(from.at)).kind == LocationKind::Process;
            let earlier = match &plan.operator(id).op {
                _ if from.shape != Shape::Collection || streams[id.index()].shape != Shape::Collection => None,
                op @ (Op::Map(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::Filter(_) | Op::Unordered) => {
                    self.over(&from.element).yielded(op, Value::Element)
                }
                Op::Send { .. } | Op::Broadcast { .. } if is_untagged => {
                    self.arrives_unchanged(plan, from).then_some(Value::Element)
                }
                op => (op.kind() == Kind::Move).then_some(Value::Element),
            };
            let Some(earlier) = earlier else { break };
            composed = composed.over(&earlier);
        }
        form
    }

    /// Lists the operands of the nested unions that only yield `stream`, each with its [`forms`](Self::forms).
    pub fn operands(&self, plan: &Program, streams: &[Stream], stream: OperatorId) -> Vec<(OperatorId, Vec<Value>)> {
        let (readers, mut open, mut found) = (plan.consumers(), vec![stream], Vec::new());
        while let Some(id) = open.pop() {
            match plan.operator(id).op == Op::Union && readers[id.index()].len() == 1 {
                true => open.extend(plan.operator(id).inputs.iter().rev()),
                false => found.push((id, self.forms(plan, streams, id))),
            }
        }
        found
    }

    /// Returns the forms of the frequent and of the rare elements of a `scan` that `plan` runs behind a barrier.
    pub fn planned_events(&self, plan: &Program, streams: &[Stream], scan: OperatorId) -> [Vec<Value>; 2] {
        let (order, mut events) = (plan.operator(scan).inputs[0], [Vec::new(), Vec::new()]);
        for (id, forms) in plan.operator(order).inputs.iter().flat_map(|union| self.operands(plan, streams, *union)) {
            events[usize::from(is_announcement(plan, id))].extend(forms);
        }
        events
    }
}

impl Reader<'_> {
    /// Returns the output of a stateless operator for `input`, if each input has at most one.
    pub fn yielded(&self, stage: &Op, input: Value) -> Option<Value> {
        Some(match stage {
            Op::Filter(_) | Op::Entries | Op::Unordered => input,
            Op::Map(f) => self.result(f.text(), Passed::ByValue, &input),
            Op::FlatMap(f) if !self.subset.returns_option(f.text()) => return None,
            Op::FilterMap(f) | Op::FlatMap(f) => self.result(f.text(), Passed::ByValue, &input).if_some(),
            Op::KeyBy(f) => Value::tuple(vec![self.result(f.text(), Passed::ByReference, &input), input]),
            Op::Keys => input.field("0"),
            Op::Values => input.field("1"),
            _ => return None,
        })
    }

    /// Returns the field of the element that a stateless operator copies to the field at `path` of its result.
    pub fn copied_field(&self, stage: &Op, path: &[String]) -> Option<Vec<String>> {
        let mut value = path.iter().fold(self.yielded(stage, Value::Element)?, |value, name| value.field(name));
        let mut found = Vec::new();
        while let Value::Field(of, name) = value {
            found.insert(0, name);
            value = *of;
        }
        (value == Value::Element).then_some(found)
    }
}
