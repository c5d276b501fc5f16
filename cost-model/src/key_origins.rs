//! The fields of client requests that partitioning keys are computed from. They are the same in a program and its plans.

use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Program, Shape, Stream};
use suki_subset::{Passed, Subset, Value};

/// For each input port, the keys of a fault domain as functions of a request with its client.
pub(crate) struct KeyOrigins<'a>(BTreeMap<&'a str, Vec<Value>>);

impl<'a> KeyOrigins<'a> {
    /// Follows the keys of each `key_by` and of each table in the fault domain `family` upstream, as far as they stay known.
    pub fn of(program: &'a Program, streams: &[Stream], subset: &Subset, domain: LocationId) -> Self {
        let mut found: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
        for id in program.operator_ids().filter(|id| program.root_of(streams[id.index()].at) == domain) {
            let (mut open, mut seen) = (keys(program, streams, subset, id), BTreeSet::new());
            while let Some((id, key)) = open.pop() {
                let operator = program.operator(id);
                match operator.inputs.first().map(|input| &program.operator(*input).op) {
                    _ if !key.is_known() || !seen.insert(id) => {}
                    Some(Op::Input { port, .. }) => found.entry(port).or_default().push(key),
                    _ if operator.op == Op::Union => {
                        open.extend(operator.inputs.iter().map(|input| (*input, key.clone())))
                    }
                    _ => {
                        open.extend(result(program, streams, subset, id).map(|it| (operator.inputs[0], key.over(&it))))
                    }
                }
            }
        }
        Self(found)
    }

    /// Returns whether two fault domains have no common key for the requests of some port that reach both.
    pub(crate) fn differ_from(&self, other: &Self) -> bool {
        self.0.iter().any(|(port, own)| other.0.get(port).is_some_and(|keys| keys.iter().all(|key| !own.contains(key))))
    }
}

/// Lists the keys that an operator computes, each with its input.
fn keys(program: &Program, streams: &[Stream], subset: &Subset, id: OperatorId) -> Vec<(OperatorId, Value)> {
    let operator = program.operator(id);
    let Some(input) = operator.inputs.first().copied() else { return Vec::new() };
    let reader = subset.over(&streams[input.index()].element);
    let mut keys = match &operator.op {
        Op::KeyBy(key) => vec![reader.result(key.text(), Passed::ByReference, &Value::Element)],
        Op::Scan { init, step } if streams[input.index()].shape != Shape::Keyed => {
            let accesses = reader.accesses(init.text(), step.text());
            accesses.iter().flat_map(|all| all.iter()).map(|(_, entry, _)| entry.clone()).collect()
        }
        _ => Vec::new(),
    };
    // A plan may route by any component of a tuple.
    keys.retain(|key| !matches!(key, Value::Tuple(_)));
    keys.into_iter().map(|key| (input, key)).collect()
}

/// Returns a result of an operator as a function of its first input.
fn result(program: &Program, streams: &[Stream], subset: &Subset, id: OperatorId) -> Option<Value> {
    let operator = program.operator(id);
    let input = &streams[operator.inputs.first()?.index()];
    let (reader, half) = (subset.over(&input.element), |name| Value::Element.field(name));
    match &operator.op {
        Op::Scan { step, .. } if input.shape == Shape::Keyed => {
            Some(Value::tuple(vec![half("0"), reader.pushed_for(step.text(), &half("1")).ok()?.pop()?]))
        }
        Op::Scan { step, .. } => reader.pushed_for(step.text(), &Value::Element).ok()?.pop(),
        op if op.kind() == Kind::Hop => {
            let payload = if matches!(op, Op::Demux { .. }) { half("1") } else { Value::Element };
            let is_tagged = program.location(program.root_of(input.at)).kind != LocationKind::Process;
            Some(if is_tagged { Value::Tuple(vec![Value::Never, payload]) } else { payload })
        }
        Op::ArrivalOrder | Op::Unique | Op::Batch(_) | Op::AllTicks | Op::Barrier(_) => Some(Value::Element),
        op if matches!(op.kind(), Kind::Move | Kind::Effect) => Some(Value::Element),
        op => reader.yielded(op, Value::Element),
    }
}

#[cfg(test)]
mod tests {
    use crate::KeySpread;

    #[test]
    fn equal_counts_of_different_fields_are_not_aligned() {
        for (second, expect) in [("1", true), ("0", false)] {
            let (program, _) = suki_ir::parse(&format!(
                r#"process p; process q; external clients;
                #[keys(32)] let a = clients.input::<(u64, u64)>("in").send(p).key_by(|x| x.1.0).arrival_order()
                    .scan(|| 0u64, |_, (_, (user, page)), out| out.push((page, user))).values();
                #[keys(32)] let b = a.send(q).key_by(|x| x.{second});"#
            ));
            let spreads = KeySpread::by_location(&program);
            assert_eq!(spreads[0].is_aligned_with(&spreads[1]), expect);
        }
    }
}
