//! The operators that rely on the order of a stream.
//!
//! An order is followed as far as the language guarantees it. A step that it reaches relies on it if two of its effects do not commute.
//! The usual defenses against reordering are recognized: versions that are compared, entries with their own numbers, reorder buffers and locks.

use super::classes::{Class, ITEM, KEY, Mark, ORDER, VALUE};
use super::code::{Action, Effect};
use super::operators::Step;
use super::{Reliance, reached};
use std::collections::BTreeSet;
use suki_ir::delivery::Delivery;
use suki_ir::{Clause, Kind, Op, OperatorId, Program, View, key_order};

/// An operator that relies on an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OrderUse {
    /// The operator.
    pub operator: OperatorId,
    /// The reason, as a predicate of the operator.
    pub reason: &'static str,
}

/// Returns whether some location reads `log` when it starts.
pub(super) fn is_recovered(program: &Program, log: &str) -> bool {
    program.operators.iter().any(|operator| operator.op.recovers().is_some_and(|(known, _)| known == log))
}

impl Reliance<'_> {
    /// Returns an operator that relies on the order of `stream`.
    pub fn order_of(&self, stream: OperatorId) -> Option<OrderUse> {
        self.order_use(stream, &self.program.consumers()[stream.index()], &[])
    }

    /// Returns an operator that relies on the order in which `reader` gets its first input.
    ///
    /// If `key` has the paths of some fields, only the order of elements that differ in them counts.
    pub fn order_into(&self, reader: OperatorId, key: &[Vec<String>]) -> Option<OrderUse> {
        let stream = *self.program.operator(reader).inputs.first()?;
        let key = key.iter().map(|path| self.field(stream, path)).collect::<Option<Vec<_>>>();
        self.order_use(stream, &[reader], &key.unwrap_or_default())
    }

    /// Identifies the values of a field of `stream`, if they are in the keys of some table.
    pub fn table_key(&self, stream: OperatorId, path: &[String]) -> Option<usize> {
        let states = self.steps.values().flatten().flat_map(|step| self.classes.contents(step.state));
        let mut keys = states.filter_map(|table| self.classes.known_field(table, KEY));
        self.field(stream, path)
            .filter(|field| keys.any(|key| self.classes.contents(key).contains(field)))
            .map(Class::index)
    }

    fn field(&self, stream: OperatorId, path: &[String]) -> Option<Class> {
        let element = self.classes.find(self.elements[stream.index()]);
        path.iter().try_fold(element, |at, name| self.classes.known_field(at, name))
    }

    /// Lists `stream` and the streams from which it comes through stateless and network operators.
    pub(super) fn origins(&self, stream: OperatorId) -> Vec<OperatorId> {
        let passed_on = |id: &OperatorId| {
            let operator = self.program.operator(*id);
            operator.inputs.first().copied().filter(|_| matches!(operator.op.kind(), Kind::Stateless | Kind::Hop))
        };
        std::iter::successors(Some(stream), passed_on).take(self.streams.len()).collect()
    }

    fn order_use(&self, stream: OperatorId, first: &[OperatorId], key: &[Class]) -> Option<OrderUse> {
        let (program, readers) = (self.program, self.program.consumers());
        let op = |id: OperatorId| &program.operator(id).op;
        let requests = self.origins(stream).into_iter().find(|id| self.is_at_clients(*id));
        let is_request = requests.is_some();
        // An `interleave` shows that the author needs some order between locations. It may be that of each key.
        let interleaves = program.operator_ids().filter(|_| is_request || !key.is_empty()).filter_map(|union| {
            Some([&[union][..], &program.operator(union).inputs[..], &self.interleaved(union)?].concat())
        });
        let interleaves = BTreeSet::from_iter(interleaves.flatten());
        let steps = |id: OperatorId| self.steps.get(&id).into_iter().flatten().map(|step| Uses::of(self, step));
        let passes = |id: OperatorId| match op(id) {
            _ if interleaves.contains(&id) => true,
            Op::Union | Op::Unordered | Op::Values | Op::Keys | Op::Entries | Op::Unique | Op::Merge | Op::Sort => {
                false
            }
            Op::Join { .. } | Op::CrossProduct | Op::Quorum { .. } => false,
            // Requests could have arrived in any order, so the first step's results have an order that it could have had before.
            Op::Scan { .. } if !is_request => !steps(id).any(|step| step.is_reorder_buffer()),
            op => !matches!(op, Op::Scan { .. }) && op.kind() != Kind::Aggregate,
        };
        let behind =
            reached(first.iter().copied(), |id| if passes(id) { readers[id.index()].clone() } else { Vec::new() });
        let reason = |id: OperatorId| match op(id) {
            _ if !self.is_complete => Some("is too large to be analyzed"),
            Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. } => {
                let mut bundles = Delivery::of(program, self.streams).bundles.into_iter();
                let is_in_step = bundles.any(|it| it.ends == [id] && !it.streams.is_disjoint(&behind));
                is_in_step.then_some("drops the elements that its watermark overtakes")
            }
            op if key_order::key(op).is_some() && !interleaves.contains(&id) => Some("keeps that order explicitly"),
            Op::PersistTo { log } if is_recovered(program, log) => Some("writes a log that is replayed"),
            Op::First | Op::Last | Op::Enumerate if !is_request => Some("reads the positions of elements"),
            Op::Output { port, .. } => {
                let is_declared = program.clauses().any(
                    |it| matches!(it, Clause::Observe { port: of, view: View::Sequence | View::PerKey } if of == port),
                );
                let is_tested = program.shows_order(op(id)) && steps(id).any(|step| step.tracks_sequence(key));
                (is_declared || is_tested).then_some("has an order that the workload tests")
            }
            _ if is_request => steps(id).find_map(|mut step| {
                // The other inputs of an `interleave` may have numbers of their own.
                if let Some(requests) = requests.filter(|_| !behind.is_disjoint(&interleaves)) {
                    step.input = &step.input & &self.classes.contents(self.elements[requests.index()]);
                }
                step.tracks_sequence(key).then_some(TRACKS_SEQUENCE)
            }),
            _ => steps(id).find_map(|mut step| {
                // Locks help only if the sender learns who has got them.
                if reached([id], |id| readers[id.index()].clone()).contains(&stream) {
                    step.exempt = step.protected(key);
                }
                step.conflict(key, self.is_replica(id) || self.shares_keys(id))
            }),
        };
        behind.iter().find_map(|&operator| Some(OrderUse { operator, reason: reason(operator)? }))
    }

    /// Returns whether another operator has the same kind of state as `id`, or tables with the same keys, as a primary and its backup do.
    fn shares_keys(&self, id: OperatorId) -> bool {
        let keys = |is_own: bool| -> BTreeSet<Class> {
            let steps = self.steps.iter().filter(|(other, _)| (**other == id) == is_own).flat_map(|(_, steps)| steps);
            let of = |step: &Step| {
                let keys =
                    self.classes.contents(step.state).into_iter().filter_map(|it| self.classes.known_field(it, KEY));
                keys.chain([self.classes.find(step.state)])
            };
            steps.flat_map(of).collect()
        };
        !keys(true).is_disjoint(&keys(false))
    }
}

const TRACKS_SEQUENCE: &str = "keeps track of a sequence number";

/// The uses that one step makes of its state.
pub(super) struct Uses<'a> {
    pub reliance: &'a Reliance<'a>,
    pub step: &'a Step,
    /// The classes in its elements.
    input: BTreeSet<Class>,
    /// The collections whose effects do not count.
    exempt: BTreeSet<Class>,
}

impl<'a> Uses<'a> {
    fn of(reliance: &'a Reliance<'a>, step: &'a Step) -> Self {
        Self { reliance, step, input: reliance.classes.contents(step.input), exempt: BTreeSet::new() }
    }

    pub fn on(&self, target: Class) -> impl Iterator<Item = &Effect> {
        self.step.effects.iter().filter(move |effect| self.reliance.classes.are_same(effect.target, target))
    }

    pub fn has(&self, action: Action, target: Class) -> bool {
        self.on(target).any(|effect| effect.action == action)
    }

    /// Returns whether the keys of `table` contain all of `key`.
    pub fn is_by_key(&self, table: Class, key: &[Class]) -> bool {
        let classes = &self.reliance.classes;
        let own = classes.known_field(table, KEY).map(|own| classes.contents(own));
        !key.is_empty() && own.is_some_and(|own| key.iter().all(|field| own.contains(field)))
    }

    /// Lists the effects on the state with their targets, except those within tables whose keys contain all of `key`.
    fn effects(&self, key: &[Class]) -> impl Iterator<Item = (&Effect, Class)> {
        let classes = &self.reliance.classes;
        let is_by_key = |table: Class| self.is_by_key(table, key) || self.exempt.contains(&table);
        let mut state =
            reached([classes.find(self.step.state)], |it| if is_by_key(it) { Vec::new() } else { classes.fields(it) });
        state.retain(|class| !is_by_key(*class));
        let effects = self.step.effects.iter().map(|effect| (effect, classes.find(effect.target)));
        effects.filter(move |(_, target)| state.contains(target))
    }

    /// Returns whether the step stores elements by number, and then always takes them out in a loop with a counter, as `in_order` does.
    fn is_reorder_buffer(&self) -> bool {
        self.effects(&[]).filter(|(it, _)| it.is_loop_condition && it.action != Action::Sweep).any(|(drain, table)| {
            let mut stores = self.on(table).filter(|it| matches!(it.action, Action::Insert | Action::Entry)).peekable();
            self.reliance.classes.known_field(table, KEY).is_some_and(|key| self.has(Action::Count, key))
                && stores.peek().is_some()
                && stores.all(|store| store.arms.starts_with(&drain.arms))
        })
    }

    /// Returns whether a value has a version: a field from the element that the step compares, and does not compute.
    fn is_versioned(&self, value: Class) -> bool {
        self.reliance.classes.contents(value).intersection(&self.input).any(|field| {
            self.has(Action::Compare, *field) && !self.has(Action::Update, *field) && !self.has(Action::Count, *field)
        })
    }

    /// Returns whether the step counts up to a number of its elements, or stores one and compares it with the next.
    fn tracks_sequence(&self, key: &[Class]) -> bool {
        self.effects(key).any(|(effect, target)| match effect.action {
            Action::Count => self.input.contains(&target) && self.reliance.issuer(target).is_none(),
            Action::Assign(_) => self.is_versioned(target) || self.has(Action::Successor, target),
            Action::Insert => self
                .reliance
                .classes
                .known_field(target, VALUE)
                .is_some_and(|value| self.is_versioned(value) || self.has(Action::Successor, value)),
            _ => false,
        })
    }

    /// Returns the reason why two elements that differ in `key` may not commute. The results of a replica must agree with those of others.
    fn conflict(&self, key: &[Class], is_replica: bool) -> Option<&'static str> {
        const OVERWRITES: &str = "overwrites its state without comparing versions";
        let classes = &self.reliance.classes;
        let is_numbered = |class: Class| classes.contents(class).iter().any(|it| classes.has(*it, Mark::Numbered));
        let is_slot = |class: Class| {
            classes.has(class, Mark::Numbered)
                && classes.all().any(|table| classes.known_field(table, KEY) == Some(class))
        };
        let is_flat = |class: &Class| !classes.contents(*class).iter().any(|it| classes.has(*it, Mark::Collection));
        let is_read = |class: Class| classes.contents(self.step.output).contains(&class);
        let reason = |(effect, target): (&Effect, Class)| {
            let [item, key, value, order] = [ITEM, KEY, VALUE, ORDER].map(|name| classes.known_field(target, name));
            let (is_set, has_numbers) = (key.is_some() && key == item, key.is_some_and(is_numbered));
            let is_stored_elsewhere = || {
                let mut stores = self.on(target).filter(|it| matches!(it.action, Action::Insert | Action::Entry));
                stores.any(|it| !it.accompanies(effect))
            };
            Some(match effect.action {
                Action::Assign(_) if is_slot(target) || self.has(Action::Successor, target) => TRACKS_SEQUENCE,
                Action::Assign(holder) if !self.is_versioned(holder.filter(is_flat).unwrap_or(target)) => OVERWRITES,
                Action::Insert if !is_set && !has_numbers && !value.is_some_and(|it| self.is_versioned(it)) => {
                    OVERWRITES
                }
                Action::Append if key.is_none() || key != order => "appends to a list",
                Action::Append if !is_set => OVERWRITES,
                Action::Remove if self.has(Action::Insert, target) || is_stored_elsewhere() => {
                    "removes entries that earlier elements have inserted"
                }
                Action::Lookup if has_numbers && is_stored_elsewhere() => {
                    "reads entries that earlier elements have inserted"
                }
                Action::Count if self.reliance.issuer(target).is_some() => return None,
                Action::Count if self.input.contains(&target) || is_slot(target) => TRACKS_SEQUENCE,
                Action::Count | Action::Update if is_replica && is_read(target) => {
                    "must compute the results of another replica"
                }
                Action::Update if is_replica && self.has(Action::Compare, target) => {
                    "must reach the state of another replica"
                }
                Action::Unknown if !classes.fields(target).is_empty() => {
                    "passes its state to code that cannot be analyzed"
                }
                _ => return None,
            })
        };
        self.effects(key).find_map(reason).filter(|_| !self.is_reorder_buffer())
    }
}
