//! The operators with which a plan runs a `scan` whose steps access entries at several partitions.
//!
//! ```text
//! let effects = events.map(START).union(forwarded).arrival_order().scan(.., |state, message, out| state.1.step(..));
//! let forwarded = effects.filter_map(MESSAGES).send(helper, ROUTE);
//! let results = effects.filter_map(RESULTS);
//! ```
//!
//! The state of that `scan` is the program's state with the runtime's `KeyLocks`, and its closures contain the program's.

use crate::{Closure, Op, Operator, OperatorId, Program, Span};
use syn::spanned::Spanned;

/// The names of the runtime's types that these operators use.
pub const TYPES: [&str; 3] = ["KeyLocks", "KeyLockMessage", "KeyLockEffect"];
/// The closure of the `map` that turns an event into a message.
pub const START: &str = "|event| KeyLockMessage::start(event)";
/// The closure of the `filter_map` that selects the messages for other partitions.
pub const MESSAGES: &str = "|effect| effect.into_message()";
/// The key of the `send` for these messages.
pub const ROUTE: &str = crate::idiom::LOCK_ROUTE;
/// The closure of the `filter_map` that selects the program's results.
pub const RESULTS: &str = "|effect| effect.into_result()";

/// The largest number of keys that the runtime locks one by one.
const FEW_KEYS_MAX: usize = 8;
/// The start of the step, after its attributes.
const STEP: &str = "|state, message, out| state.1.step(";

/// The closures from which a `scan` with locks is built.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockedScan {
    /// The program's initializer.
    pub init: Closure,
    /// The program's step.
    pub step: Closure,
    /// The key by which an event has been routed to its first partition.
    pub route: Closure,
    /// The closure that lists the keys of an event.
    pub keys: Closure,
    /// The closure that returns a table of the state by its number.
    pub tables: Closure,
}

/// Returns the closure for a source text.
pub fn closure(text: &str) -> Closure {
    Closure::from_canonical(text.parse().map_or_else(|_| text.into(), crate::text::tokens), Span::NONE)
}

/// Splits the text of a closure into its attributes and the rest.
fn attributes(closure: &Closure) -> (&str, &str) {
    let text = closure.text();
    text.split_at(text[..text.find('|').unwrap_or(0)].rfind("] ").map_or(0, |end| end + 2))
}

impl LockedScan {
    /// Returns the `scan` for events of the type `element`.
    pub fn op(&self, element: &str) -> Op {
        let Self { route, keys, tables, .. } = self;
        let ((of_init, init), (of_step, step)) = (attributes(&self.init), attributes(&self.step));
        Op::Scan {
            init: closure(&format!("{of_init}|| (({init})(), KeyLocks::<{element}>::default())")),
            step: closure(&format!("{of_step}{STEP}&mut state.0, message, out, {step}, {route}, {keys}, {tables})")),
        }
    }

    /// Returns whether an event may have so many keys that the runtime locks those of a partition in one visit.
    pub fn may_have_many_keys(&self) -> bool {
        self.keys.text().contains(" for ") || self.keys.text().matches(" keys.").count() > FEW_KEYS_MAX
    }

    /// Reads the closures back from a `scan`. It has no other code if [`Self::op`] returns it again.
    pub fn of(op: &Op) -> Option<Self> {
        let (Op::Scan { init, step }, true) = (op, is_locked(op)) else { return None };
        let parse = |outer: &Closure| syn::parse_str::<syn::Expr>(outer.text()).ok();
        let (syn::Expr::Closure(outer_init), syn::Expr::Closure(outer_step)) = (parse(init)?, parse(step)?) else {
            return None;
        };
        let (syn::Expr::Tuple(state), syn::Expr::MethodCall(call)) = (&*outer_init.body, &*outer_step.body) else {
            return None;
        };
        let syn::Expr::Call(first) = state.elems.first()? else { return None };
        let syn::Expr::Paren(inner_init) = &*first.func else { return None };
        let [_, _, _, inner_step, route, keys, tables] = Vec::from_iter(&call.args)[..] else { return None };
        // Printing a syntax tree would separate tokens such as `||`, and so change the canonical text.
        let read =
            |attributes: &str, expr: &syn::Expr| Some(closure(&format!("{attributes}{}", expr.span().source_text()?)));
        let (init, step) = (read(attributes(init).0, &inner_init.expr)?, read(attributes(step).0, inner_step)?);
        Some(Self { init, step, route: read("", route)?, keys: read("", keys)?, tables: read("", tables)? })
    }
}

/// Returns whether `op` is a `scan` with locks.
pub fn is_locked(op: &Op) -> bool {
    matches!(op, Op::Scan { init, step } if init.text().contains(" KeyLocks::<") && attributes(step).1.starts_with(STEP))
}

/// Returns whether `plan` has a `scan` with locks.
pub fn are_used(plan: &Program) -> bool {
    plan.operators.iter().any(|operator| is_locked(&operator.op))
}

/// The operators around a `scan` with locks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the module's comment shows them")]
pub struct Wiring {
    pub events: OperatorId,
    pub start: OperatorId,
    pub union: OperatorId,
    pub order: OperatorId,
    pub scan: OperatorId,
    pub messages: OperatorId,
    pub channel: OperatorId,
    pub results: OperatorId,
}

impl Wiring {
    /// Lists the scans with locks that have exactly the operators of the module's comment. No other operator reads the inner streams.
    pub fn all(plan: &Program) -> Vec<Self> {
        let scans = Vec::from_iter(plan.operator_ids().filter(|id| is_locked(&plan.operator(*id).op)));
        let readers = if scans.is_empty() { Vec::new() } else { plan.consumers() };
        scans.into_iter().filter_map(|scan| Self::of(plan, &readers, scan)).collect()
    }

    fn of(plan: &Program, readers: &[Vec<OperatorId>], scan: OperatorId) -> Option<Self> {
        let (op, first) = (|id| &plan.operator(id).op, |id| plan.operator(id).inputs.first().copied());
        let order = first(scan)?;
        let union = first(order)?;
        let [start, channel] = plan.operator(union).inputs[..] else { return None };
        let (events, messages) = (first(start)?, first(channel)?);
        let results = *readers[scan.index()].iter().find(|reader| **reader != messages)?;
        let fits = [op(order), op(union), op(start), op(messages), op(results)]
            == [
                &Op::ArrivalOrder,
                &Op::Union,
                &Op::Map(closure(START)),
                &Op::FilterMap(closure(MESSAGES)),
                &Op::FilterMap(closure(RESULTS)),
            ]
            && matches!(op(channel), Op::Send { key: Some(key), .. } if key.text() == ROUTE)
            && (first(messages) == Some(scan) && readers[scan.index()].len() == 2)
            && [order, union, start, messages, channel].iter().all(|id| readers[id.index()].len() == 1);
        fits.then_some(Self { events, start, union, order, scan, messages, channel, results })
    }

    /// Lists the operators that the program does not have.
    pub fn added(&self) -> [OperatorId; 5] {
        [self.start, self.union, self.messages, self.channel, self.results]
    }

    /// Restores the program's `scan` in `plan`, and bypasses the [added](Self::added) operators, which keep their positions.
    pub fn bypass(&self, plan: &mut Program) -> Option<LockedScan> {
        let locked = LockedScan::of(&plan.operator(self.scan).op)?;
        let Operator { annotation, facts, .. } = plan.operator(self.results).clone();
        let scan = &mut plan.operators[self.scan.index()];
        scan.op = Op::Scan { init: locked.init.clone(), step: locked.step.clone() };
        (scan.annotation, scan.facts) = (annotation, facts);
        // The events may be the results of another scan, which has been restored already.
        plan.operators[self.order.index()].inputs = plan.operator(self.start).inputs.clone();
        let inputs = plan.operators.iter_mut().flat_map(|operator| &mut operator.inputs);
        inputs.filter(|input| **input == self.results).for_each(|input| *input = self.scan);
        for id in self.added() {
            plan.operators[id.index()] = Operator::new(Op::Unordered, vec![self.scan]);
        }
        Some(locked)
    }
}

/// Returns `plan` with each `scan` as its program has it, and without the operators of its locks.
pub fn remove(plan: &Program) -> Program {
    let (wirings, mut plain) = (Wiring::all(plan), plan.clone());
    let added = Vec::from_iter(wirings.iter().filter(|it| it.bypass(&mut plain).is_some()).flat_map(Wiring::added));
    let ids = Vec::from_iter(plan.operator_ids().filter(|id| !added.contains(id)));
    plain.operators = ids.iter().map(|id| plain.operator(*id).clone()).collect();
    for input in plain.operators.iter_mut().flat_map(|operator| &mut operator.inputs) {
        *input = OperatorId::new(ids.partition_point(|id| id < input));
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_closures_of_a_scan_are_read_back_unchanged() {
        let step = "#[cost_ns(5)] |s, (a, b), out| { let v: Vec<Vec<u8>> = f(|| a.0.1 >> 1, &&b); out.push(v) }";
        let texts = ["|| State::new()", step, "|x| x.0.clone()", "|x, keys| {}", "|state, _| &mut (*state).0"];
        let [init, step, route, keys, tables] = texts.map(closure);
        let scan = LockedScan { init, step, route, keys, tables };
        assert_eq!(LockedScan::of(&scan.op("(u8, Vec<u8>)")), Some(scan));
    }
}
