//! Buffers from which whole groups leave. If only the elements of a group decide whether it leaves, the groups that remain also remain
//! in the next tick, unless it has input.

use crate::operators::any_aggregate;
use suki_ir::{Op, OperatorId, Program, Shape, Stream};
use suki_subset::{Subset, Value};

/// The elements of a tick, of which some groups leave and the others remain.
#[derive(Clone, Copy)]
pub struct Remainder {
    /// The operator that carries the remaining elements to the next tick.
    pub defer: OperatorId,
    /// All elements of the tick.
    pub all: OperatorId,
    /// A stream that has elements only for the groups that leave.
    pub chosen: OperatorId,
}

/// Returns the remainder that a `defer_tick` carries, if it is one.
pub fn remainder(source: &Program, streams: &[Stream], subset: &Subset, defer: OperatorId) -> Option<Remainder> {
    let reader = Reader { source, streams, subset };
    let remaining = source.operator(defer).inputs[0];
    let (parting, remains) = reader.through_maps(remaining, Value::Element)?;
    let (Op::AntiJoin, &[pairs, keys]) = (&source.operator(parting).op, &source.operator(parting).inputs[..]) else {
        return None;
    };
    let (all, group) = reader.through_maps(pairs, Value::Element.field("0"))?;
    let is_unchanged = reader.through_maps(pairs, remains)?.1 == Value::Element;
    let mut chosen = keys;
    while reader.is_map(chosen) || source.operator(chosen).op == Op::Unique {
        chosen = source.operator(chosen).inputs[0];
    }
    (is_unchanged && group.is_known() && reader.reads_only_group(keys, all, &group)).then_some(Remainder {
        defer,
        all,
        chosen,
    })
}

struct Reader<'a> {
    source: &'a Program,
    streams: &'a [Stream],
    subset: &'a Subset,
}

impl Reader<'_> {
    /// Returns whether an operator has exactly one result for each element of its only input.
    fn is_map(&self, id: OperatorId) -> bool {
        use Op::{Entries, KeyBy, Keys, Map, Unordered, Values};
        matches!(self.source.operator(id).op, Map(_) | KeyBy(_) | Entries | Keys | Values | Unordered)
    }

    /// Turns a function of the results of a stateless operator into one of its input.
    fn before(&self, id: OperatorId, value: &Value) -> Option<Value> {
        let operator = self.source.operator(id);
        let reader = self.subset.over(&self.streams[operator.inputs[0].index()].element);
        Some(value.over(&reader.yielded(&operator.op, Value::Element)?))
    }

    /// Returns the input of the maps that end at `id`, and a function of their results as one of that input.
    fn through_maps(&self, mut id: OperatorId, mut value: Value) -> Option<(OperatorId, Value)> {
        while self.is_map(id) {
            value = self.before(id, &value)?;
            id = self.source.operator(id).inputs[0];
        }
        Some((id, value))
    }

    /// Returns whether each element of `keys` depends only on the elements of `all` whose `group` equals it.
    fn reads_only_group(&self, keys: OperatorId, all: OperatorId, group: &Value) -> bool {
        let first = Value::Element.field("0");
        let mut open = vec![(keys, Value::Element)];
        let mut seen = Vec::new();
        while let Some(visit) = open.pop() {
            if seen.contains(&visit) {
                continue;
            }
            seen.push(visit.clone());
            let (id, key) = visit;
            let (operator, stream) = (self.source.operator(id), &self.streams[id.index()]);
            let before = match &operator.op {
                _ if id == all => (key == *group).then(Vec::new),
                Op::Union => Some(vec![key.clone(), key]),
                // Elements with different keys must not count as copies.
                Op::Unique => self.subset.over(&stream.element).hashable(&Value::Element).is_ok().then(|| vec![key]),
                Op::Join { until: None } if key == first => Some(vec![key.clone(), key]),
                Op::AntiJoin if key == first => Some(vec![key, Value::Element]),
                any_aggregate!() if key == first && stream.shape == Shape::Keyed => Some(vec![key]),
                Op::Filter(_) | Op::FilterMap(_) => self.before(id, &key).map(|key| vec![key]),
                _ if self.is_map(id) => self.before(id, &key).map(|key| vec![key]),
                _ => None,
            };
            let Some(before) = before else { return false };
            open.extend(operator.inputs.iter().copied().zip(before));
        }
        true
    }
}
