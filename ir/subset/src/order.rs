//! The relation between the key of an `ordered_by` and the partitions that its elements pass.

use crate::{Passed, Subset, Value, split, unknown};
use suki_ir::{Kind, LocationKind, Op, OperatorId, Program, Stream, key_order};

/// The operators that one query may visit. Each path through a union counts separately.
const VISITS_MAX: usize = 1_000;

impl Subset {
    /// Returns the result of an operator that handles its elements one by one, as a function of its input.
    fn passed(&self, program: &Program, streams: &[Stream], id: OperatorId) -> Option<Value> {
        let operator = program.operator(id);
        let input = &streams[operator.inputs.first()?.index()];
        match operator.op.kind() {
            Kind::Move | Kind::Effect => Some(Value::Element),
            _ if matches!(operator.op, Op::Union | Op::ArrivalOrder) => Some(Value::Element),
            Kind::Stateless => self.over(&input.element).yielded(&operator.op, Value::Element),
            Kind::Hop => {
                let payload =
                    if matches!(operator.op, Op::Demux { .. }) { Value::Element.field("1") } else { Value::Element };
                let sender = Value::from(unknown::VARIES.at("the sender"));
                let is_untagged = program.location(program.root_of(input.at)).kind == LocationKind::Process;
                Some(if is_untagged { payload } else { Value::Tuple(vec![sender, payload]) })
            }
            _ => None,
        }
    }

    /// Returns whether any two elements of `stream` that an `ordered_by` keeps in order agree on `route`, a function of these elements.
    ///
    /// `is_kept` selects the streams that carry such an order.
    pub fn is_fixed_by_order_key(
        &self,
        (program, streams): (&Program, &[Stream]),
        is_kept: &dyn Fn(OperatorId) -> bool,
        stream: OperatorId,
        route: &Value,
    ) -> bool {
        let mut open = vec![(stream, route.clone())];
        for _ in 0..VISITS_MAX {
            let Some((id, route)) = open.pop() else { return true };
            if let Some(key_by) = key_order::start(program, id).map(|id| program.operator(id)) {
                let reader = self.over(&streams[key_by.inputs[0].index()].element);
                let Some(key) = key_order::key(&key_by.op) else { return false };
                let key = reader.result(key.text(), Passed::ByReference, &Value::Element);
                if reader.hashable(&key).is_err() || !split::determines(&self.items, &[key], &route) {
                    return false;
                }
                continue;
            }
            let Some(result) = self.passed(program, streams, id) else { return false };
            let inputs = program.operator(id).inputs.iter().filter(|input| is_kept(**input));
            open.extend(inputs.map(|input| (*input, route.over(&result))));
        }
        false
    }

    /// Returns the unkeyed `scan` whose results reach the operator `id` through stateless operators only, with these operators.
    pub fn scan_before(program: &Program, id: OperatorId) -> Option<(OperatorId, Vec<OperatorId>)> {
        let before = |id: &OperatorId| program.operator(*id).inputs.first().copied();
        let mut stages = Vec::new();
        for id in std::iter::successors(before(&id), before).take(VISITS_MAX) {
            match program.operator(id).op {
                Op::Scan { .. } => return Some((id, stages)),
                Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) => stages.insert(0, id),
                _ => break,
            }
        }
        None
    }

    /// Returns whether equal values of `key` imply the same partition, if `route` chooses it.
    ///
    /// `key` is a function of the results of `scan` after the stateless `stages`. `route` is a function of the input that caused them.
    pub fn fixes_route_of_scan(
        &self,
        (program, streams): (&Program, &[Stream]),
        (scan, stages): (OperatorId, &[OperatorId]),
        key: &Value,
        route: &Value,
    ) -> bool {
        let Op::Scan { init, step } = &program.operator(scan).op else { return false };
        let last = self.over(&streams[stages.last().unwrap_or(&scan).index()].element);
        let pulled_back = |key: Value, stage: &OperatorId| Some(key.over(&self.passed(program, streams, *stage)?));
        let key = last.hashable(key).ok().and_then(|()| stages.iter().rev().try_fold(key.clone(), pulled_back));
        let reader = self.over(&streams[program.operator(scan).inputs[0].index()].element);
        key.zip(reader.pushed(init.text(), step.text()).ok()).is_some_and(|(key, results)| {
            let keys = Vec::from_iter(results.iter().map(|result| key.over(result)));
            split::determines(&self.items, &keys, route) || self.are_routes_or_new_ids(&keys, route)
        })
    }

    /// Returns whether some of the `keys` are `route` itself, and all others are new IDs, which are routed to the partition that issues them.
    fn are_routes_or_new_ids(&self, keys: &[Value], route: &Value) -> bool {
        let mut others = keys.iter().filter(|key| !key.is_fresh_id() && **key != Value::Never).peekable();
        route.is_known() && others.peek().is_some() && others.all(|key| split::is_copy(&self.items, key, route))
    }
}
