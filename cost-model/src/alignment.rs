//! Aligned network operators: those that connect only partitions with equal numbers.
//!
//! Alignment is assumed if both ends declare the same `#[keys]`. Between fused helpers it also follows from the routing keys: an element
//! that is routed by the field that brought it to its partition stays in its process.

use crate::KeySpread;
use crate::keys::is_aligned;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use suki_ir::{AffinityKind, Kind, LocationKind, Op, OperatorId, Program, Shape, Stream};
use suki_subset::{Passed, Subset, Value};

/// Returns for each operator of a plan whether it is aligned.
pub(crate) fn aligned(program: &Program, streams: &[Stream]) -> Vec<bool> {
    let (spreads, fused) = (KeySpread::by_location(program), program.groups(AffinityKind::Fuse));
    let routes = LazyCell::new(|| Routes { program, streams, subset: Subset::of(program) });
    let is_aligned = |id: OperatorId| {
        let operator = program.operator(id);
        let Some(input) = operator.inputs.first().copied() else { return false };
        let [from, to] = [input, id].map(|id| streams[id.index()].at);
        is_aligned(program, &spreads, &operator.op, from)
            || matches!(operator.op, Op::Send { key: Some(_), .. })
                && program.root_of(from) != program.root_of(to)
                && program.location(program.root_of(from)).kind == LocationKind::Process
                && fused.iter().any(|group| group.contains(&from) && group.contains(&to))
                && spreads[from.index()].is_striped() == spreads[to.index()].is_striped()
                && routes.key(id).is_some_and(|key| routes.is_partitioned_by(input, key))
    };
    program.operator_ids().map(is_aligned).collect()
}

/// The path to a field of an element, outermost name first.
type Path = Vec<String>;

struct Routes<'a> {
    program: &'a Program,
    streams: &'a [Stream],
    subset: Subset,
}

impl Routes<'_> {
    /// Returns the field by which a channel chooses the partition.
    fn key(&self, channel: OperatorId) -> Option<Path> {
        let key = self.program.operator(channel).op.closures().into_iter().next()?;
        path(&self.subset.over(&self.streams[channel.index()].element).result(
            key.text(),
            Passed::ByReference,
            &Value::Element,
        ))
    }

    /// Returns whether all elements of a stream have reached their partition by the value of the field `key`.
    fn is_partitioned_by(&self, stream: OperatorId, key: Path) -> bool {
        let (mut open, mut seen) = (vec![(stream, key)], BTreeSet::new());
        while let Some((id, key)) = open.pop() {
            let operator = self.program.operator(id);
            if operator.op.target().is_some() {
                if self.key(id) != Some(key) {
                    return false;
                }
            } else if seen.insert((id, key.clone())) {
                let Some(before) = self.before(id, key) else { return false };
                let inputs = operator.inputs.iter().take(if operator.op == Op::Union { usize::MAX } else { 1 });
                open.extend(inputs.map(|input| (*input, before.clone())));
            }
        }
        true
    }

    /// Returns the field of an operator's first input that it copies to the field `key` of its results.
    fn before(&self, id: OperatorId, key: Path) -> Option<Path> {
        let operator = self.program.operator(id);
        let input = &self.streams[operator.inputs.first()?.index()];
        let is_in_group_key = key.first().is_some_and(|name| name == "0");
        let made = match &operator.op {
            Op::Union | Op::Unique | Op::ArrivalOrder => Value::Element,
            Op::Batch(_) | Op::AllTicks | Op::Persist | Op::Delta | Op::AntiJoin => Value::Element,
            op if op.kind() == Kind::Effect => Value::Element,
            Op::Join { .. } if is_in_group_key => Value::Element,
            Op::Scan { step, .. } if input.shape != Shape::Keyed => {
                let results = self.subset.over(&input.element).pushed_for(step.text(), &Value::Element).ok()?;
                let mut copied = results.into_iter().map(|result| path(&field(result, &key)));
                return copied.next()?.filter(|first| copied.all(|other| other.as_ref() == Some(first)));
            }
            op if matches!(op, Op::Scan { .. }) || op.kind() == Kind::Aggregate => {
                (is_in_group_key && input.shape == Shape::Keyed).then_some(Value::Element)?
            }
            op => self.subset.over(&input.element).yielded(op, Value::Element)?,
        };
        path(&field(made, &key))
    }
}

fn field(value: Value, path: &[String]) -> Value {
    path.iter().fold(value, |value, name| value.field(name))
}

fn path(value: &Value) -> Option<Path> {
    match value {
        Value::Element => Some(Vec::new()),
        Value::Field(of, name) => Some([path(of)?, vec![name.clone()]].concat()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks a `send` by the first field, after `stages` on pairs that have arrived by their first field.
    #[track_caller]
    fn check(stages: &str, expect: bool) {
        let plan = crate::testing::Fixture::of(&format!(
            r#"process p; process q; external clients; helper g of p[4]; helper h of q[4]; fuse(p, q); fuse(g, h);
            let pairs = clients.input::<(u64, u64)>("in").send(g, |x| x.1.0.clone()).map(|x| x.1);
            let sent = pairs{stages}.send(h, |x| x.0.clone());"#
        ));
        assert_eq!(aligned(&plan.program, &plan.streams).contains(&true), expect, "{stages}");
    }

    #[test]
    fn only_a_copied_routing_key_stays_in_its_process() {
        check(".filter(|x| x.1 > 0).map(|(a, b)| (a, b * 3))", true);
        check(".union(pairs).key_by(|x| x.0).entries()", true);
        check(".arrival_order().scan(|| 0u64, |sum, (a, b), out| { *sum += b; out.push((a, *sum)); })", true);
        check(".arrival_order().scan(|| 0u64, |_, (a, b), out| { out.push((a, b)); out.push((b, a)); })", false);
        check(".map(|(a, b)| (b, a))", false);
        check(".map(|(a, b)| (a + 1, b))", false);
        check(".union(pairs.exchange(g, |x| x.1.clone()))", false);
    }
}
