//! Writes the operators around a `scan` with locks. The checker expects exactly those of `suki_ir::locks`.

use super::{Decoder, Wire, closure as key_closure};
use crate::Distribution;
use crate::analyses::locks::Locks;
use crate::language::LOCK_KEYS;
use crate::limits::RATE_STEPS;
use egg::Id;
use suki_ir::locks::{LockedScan, MESSAGES, RESULTS, ROUTE, START, closure};
use suki_ir::{ElementType, Fact, LocationId, Op, OperatorId, Span, Ty};

impl Decoder<'_> {
    /// Adds locks to each `scan` that needs them. One partition has all keys, so its `scan` stays as it is.
    pub(super) fn add_locks(&mut self) {
        let (encoded, space, selection) = (self.encoded, self.space, self.selection);
        for site in selection.sites().filter(|site| selection.at(space, *site).is_some_and(|it| it.rule == LOCK_KEYS)) {
            let (stream, helper) = (space.sites[site].stream, self.helpers.location(space.sites[site].place.role));
            let (Some(locks), Some(Wire::Operator(scan))) =
                (encoded.settled.locks.get(stream), self.done.get(&site).copied())
            else {
                continue;
            };
            match self.plan.parts(helper) {
                1 => self.placements[scan.index()].rule = "implement-scan".into(),
                _ => self.lock(scan, helper, locks, [space.sites[self.choice(site).needs[0]].stream, stream]),
            }
        }
    }

    /// Wires `scan`, which reads the class `events` and yields `results`.
    fn lock(&mut self, scan: OperatorId, helper: LocationId, locks: &Locks, [events, results]: [Id; 2]) {
        let (encoded, order) = (self.encoded, self.input(scan));
        let Op::Scan { init, step } = self.plan.operator(scan).op.clone() else { return };
        let subset = encoded.graph.analysis.lineage.subset();
        let ty = |class: Id| -> Ty { subset.qualified(&encoded.graph[class].data.stream().element) };
        let (init, origin) = init.without_origin().map_or((init, None), |(init, origin)| (init, Some(origin)));
        origin.into_iter().for_each(|origin| self.origin(scan, origin));
        let (keys, tables) = (closure(&locks.locking.keys), closure(&locks.locking.table));
        let op = LockedScan { init, step, route: key_closure(&locks.route), keys, tables }.op(&ty(events).to_string());

        let (readers, input) = (self.plan.consumers().swap_remove(scan.index()), self.input(order));
        let mut add = |op: Op, inputs: Vec<OperatorId>| {
            let id = self.push(LOCK_KEYS, op, Vec::new(), Distribution::Any);
            self.plan.operators[id.index()].inputs = inputs;
            id
        };
        let start = add(Op::Map(closure(START)), vec![input]);
        let messages = add(Op::FilterMap(closure(MESSAGES)), vec![scan]);
        let channel = add(Op::Send { to: helper, key: Some(closure(ROUTE)) }, vec![messages]);
        let union = add(Op::Union, vec![start, channel]);
        let unwrapped = add(Op::FilterMap(closure(RESULTS)), vec![scan]);
        for reader in readers {
            let inputs = self.plan.operators[reader.index()].inputs.iter_mut();
            inputs.filter(|input| **input == scan).for_each(|input| *input = unwrapped);
        }
        self.streams[unwrapped.index()] = self.streams[scan.index()].take();
        self.streams[order.index()] = None;

        let rate = |rate: f64| Fact::Rate((rate * RATE_STEPS).round() / RATE_STEPS);
        let sent: f64 = encoded.lock_messages(results).map(|(class, messages)| (self.rates)(class) * messages).sum();
        let (emitted, operators) = ((self.rates)(results), &mut self.plan.operators);
        // The scan keeps its name, by which a migration finds its state.
        let mut facts = std::mem::replace(&mut operators[scan.index()].facts, vec![rate(emitted + sent)]);
        facts.retain(|fact| !matches!(fact, Fact::Rate(_) | Fact::Selectivity(_)));
        facts.push(rate(emitted));
        // These streams form a cycle, whose types rustc cannot infer.
        let stated = |text: String| Some(ElementType::from_canonical(text, Span::NONE));
        let (event, result) = (ty(events), ty(results));
        let effect = stated(format!("KeyLockEffect<{event}, {result}>"));
        let annotation = std::mem::replace(&mut operators[scan.index()].annotation, effect);
        operators[unwrapped.index()].annotation = annotation.or_else(|| stated(result.to_string()));
        operators[messages.index()].annotation = stated(format!("KeyLockMessage<{event}>"));
        operators[unwrapped.index()].facts = facts;
        operators[messages.index()].facts = vec![rate(sent)];
        operators[scan.index()].op = op;
        let order = &mut operators[order.index()];
        (order.inputs, order.annotation) = (vec![union], None);
        order.facts.retain(|fact| matches!(fact, Fact::Keys(_) | Fact::HotKey(_)));
    }
}
