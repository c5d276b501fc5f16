//! Which part of a location has the state of a key. The elements of the key come by a hop or move that computes the part from
//! another key; that one is read from the key of the state here.

use super::Share;
use crate::limits::ROUTE_VISITS_MAX;
use crate::plan::Plan;
use crate::program_items::items;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use suki_ir::barrier::is_behind_barrier;
use suki_ir::op::builtin_aggregate;
use suki_ir::state::copied_side;
use suki_ir::{Closure, Op, OperatorId};
use suki_physical::Partitions;
use suki_rewrites::Key;
use suki_rewrites::barrier::{may_copy_tables, planned_accumulators, planned_keys};
use suki_rewrites::lineage::{Absent, EntryKey, Memo, TABLES, Value, call, fields, key_of, result, substitute};

/// Finds routes.
pub(crate) struct Routes<'a> {
    plan: &'a Plan<'a>,
    memo: Memo,
    /// The structs of the program: of others no field can be read.
    structs: BTreeSet<String>,
    seen: RefCell<BTreeSet<OperatorId>>,
    /// Whether a route must hold for every element. Otherwise the plan is assumed to be correct, and one path shows the route.
    is_exact: bool,
    /// Operators that the current search has visited.
    visits: Cell<usize>,
}

/// What the key of a state is, as a function of an element on its way here.
#[derive(Clone, Debug)]
enum Known {
    /// Fields, or a closure that may call functions of the program.
    Key(Key),
    /// A value that is made of fields, such as a struct.
    Value(Value),
}

impl<'a> Routes<'a> {
    pub fn new(plan: &'a Plan<'a>) -> Self {
        let structs = items(plan.program).into_iter().filter_map(|item| match item {
            syn::Item::Struct(item) => Some(item.ident.to_string()),
            _ => None,
        });
        let (seen, visits) = Default::default();
        Self { plan, memo: Memo::of(plan.program), structs: structs.collect(), seen, is_exact: false, visits }
    }

    /// Finds only routes that hold for every element, as guards need them.
    pub fn exact(plan: &'a Plan<'a>) -> Self {
        Self { is_exact: true, ..Self::new(plan) }
    }

    /// The share of the keys that a join gets from its input at `position`.
    pub fn of_side(&self, id: OperatorId, position: usize) -> Share {
        self.share(id, self.plan.input(id, position), &Key::Path(vec!["0".into()]))
    }

    /// The share of the main state of an operator that saves it entry by entry.
    pub fn of(&self, id: OperatorId) -> Share {
        let (first, inputs) = (Key::Path(vec!["0".into()]), &self.plan.operator(id).inputs);
        let found = match self.plan.op(id) {
            Op::Quorum { key, .. } => self.votes(id, key),
            // The results of a keyed operator are partitioned by their first component.
            Op::DeferTick { .. } if self.plan.is_carried(id) => {
                self.share(id, inputs[0], &Key::whole()).or(|| match self.share(id, inputs[0], &first) {
                    Share::Of(key, partitions) => substitute(&key, &Value::argument().field("0"))
                        .map_or(Share::Unknown, |key| Share::Of(key, partitions)),
                    other => other,
                })
            }
            Op::Unique | Op::Delta | Op::Persist | Op::DeferTick { .. } => self.share(id, inputs[0], &Key::whole()),
            Op::AntiJoin => self.share(id, inputs[0], &first).or(|| self.share(id, inputs[1], &Key::whole())),
            Op::Join { .. } => self.share(id, inputs[0], &first).or(|| self.share(id, inputs[1], &first)),
            Op::CrossProduct if self.partitions(id).count > 1 => Share::Unknown,
            Op::CrossProduct => Share::All,
            _ => self.share(id, inputs[0], &first),
        };
        match (found, copied_side(self.plan.program, &self.plan.streams, id)) {
            // An element of the other side finds all partners at any part.
            (Share::All | Share::Unknown, Some(_)) => Share::Of(Key::whole(), self.partitions(id)),
            (found, _) => found,
        }
    }

    fn partitions(&self, id: OperatorId) -> Partitions {
        self.plan.topology.partitions(self.plan.at(id))
    }

    /// The share of an operator that keeps one state for each `part` of the elements of `input`.
    fn share(&self, id: OperatorId, input: OperatorId, part: &Key) -> Share {
        let value = value_of(part).map(Known::Value);
        self.known(id, input, [Some(Known::Key(part.clone())), value].into_iter().flatten())
    }

    /// What tells the entries of the state of a scan that an element concerns, with its place in the keys of each table. Plans may
    /// divide these tables by it. Of several the one that this plan has them divided by, if it is known; none if the state has
    /// other parts.
    pub fn entries(&self, id: OperatorId, init: &Closure, step: &Closure) -> Option<(EntryKey, Share)> {
        let is_own = TABLES.iter().any(|name| self.structs.contains(*name));
        let element = &self.plan.streams[self.plan.input(id, 0).index()].element;
        let entries = match is_behind_barrier(self.plan.program, id) && !self.plan.is_keyed(id) {
            true => planned_keys(self.plan.program, &self.plan.streams, id, &self.memo),
            false => None,
        };
        let entries = entries.unwrap_or_else(|| self.memo.state_keys(init, step, element));
        let share = |entry: &EntryKey| (entry.clone(), self.share(id, self.plan.input(id, 0), &entry.key));
        let shares = entries.keys.iter().filter(|_| !is_own).map(share);
        let shares: Vec<_> = shares.collect();
        let known = shares.iter().position(|(_, share)| *share != Share::Unknown);
        shares.into_iter().nth(known.unwrap_or(0))
    }

    /// Returns whether a plan that partitions a scan copies the rest of its state, outside the tables of [`Self::entries`].
    pub fn has_shared_state(&self, id: OperatorId) -> bool {
        let Op::Scan { init, step } = self.plan.op(id) else { return false };
        let element = &self.plan.streams[self.plan.input(id, 0).index()].element;
        let reads_constants = || self.memo.subset().over(element).reads_constants(init.text(), step.text());
        !self.plan.is_keyed(id)
            && (is_behind_barrier(self.plan.program, id)
                || self.memo.shared_keys(init, step, element).is_some()
                || may_copy_tables(self.plan.program, &self.plan.streams, id, &self.memo)
                || reads_constants())
    }

    /// Returns whether each partition has a copy of the single map of a scan, which other plans partition and save entry by entry.
    pub fn has_copied_entries(&self, id: OperatorId) -> bool {
        let Op::Scan { init, step } = self.plan.op(id) else { return false };
        let element = &self.plan.streams[self.plan.input(id, 0).index()].element;
        is_behind_barrier(self.plan.program, id)
            && self.memo.shared_keys(init, step, element).is_none()
            && self.is_saved_by_entry(init, step)
    }

    /// Lists the numbers of a scan's state of which each partition has a partial value, each with its merge and its type.
    pub fn accumulators(&self, id: OperatorId) -> Vec<[String; 3]> {
        if !is_behind_barrier(self.plan.program, id) {
            return Vec::new();
        }
        let found = planned_accumulators(self.plan.program, &self.plan.streams, id, &self.memo);
        found.into_iter().map(|it| [it.field, it.monoid.name().into(), it.ty.to_string()]).collect()
    }

    /// Returns whether snapshots hold the single map of a scan entry by entry. Stored snapshots depend on the answer, so it
    /// ignores the keys that only types reveal.
    pub fn is_saved_by_entry(&self, init: &Closure, step: &Closure) -> bool {
        !self.memo.entries(init, step).keys.is_empty()
    }

    /// The share of votes, whose key is computed from what a member has sent.
    fn votes(&self, id: OperatorId, of_vote: &Closure) -> Share {
        let value = called(of_vote);
        let key = substitute(&Key::whole(), &value).map(Known::Key);
        self.known(id, self.plan.input(id, 0), key.into_iter().chain([Known::Value(value)]))
    }

    fn known(&self, id: OperatorId, input: OperatorId, mut keys: impl Iterator<Item = Known>) -> Share {
        if self.partitions(id).count <= 1 {
            return Share::All;
        }
        let found = keys.find_map(|key| {
            self.seen.borrow_mut().clear();
            self.visits.set(0);
            self.behind(input, &key)
        });
        match found {
            Some(Found::Copies) => Share::All,
            Some(Found::Route(route)) => Share::Of(route, self.partitions(id)),
            None => Share::Unknown,
        }
    }

    /// How elements of `id` have come here, as a function of their `key`.
    fn behind(&self, id: OperatorId, key: &Known) -> Option<Found> {
        self.visits.set(self.visits.get() + 1);
        // An exact search follows each path of a diamond.
        let is_open =
            if self.is_exact { self.visits.get() <= ROUTE_VISITS_MAX } else { self.seen.borrow_mut().insert(id) };
        if !is_open {
            return None;
        }
        let op = self.plan.op(id);
        let before = |key: &Known| self.behind(self.plan.input(id, 0), key);
        match op {
            Op::Send { key: Some(route), .. }
            | Op::Broadcast { key: Some(route), .. }
            | Op::Demux { key: Some(route), .. }
            | Op::RecoverPart { key: route, .. }
            | Op::Exchange { key: route, .. } => self.within(key, &key_of(route)).map(Found::Route),
            Op::Replicate { .. } => Some(Found::Copies),
            Op::Union if self.is_exact => {
                // Rare events add no entries.
                let inputs = self.plan.operator(id).inputs.iter();
                let inputs = inputs.filter(|input| !suki_ir::barrier::is_announcement(self.plan.program, **input));
                let mut found = inputs.map(|input| self.behind(*input, key));
                found.next()?.filter(|first| found.all(|other| other.as_ref() == Some(first)))
            }
            Op::Union => {
                let found: Vec<Found> =
                    self.plan.operator(id).inputs.iter().filter_map(|input| self.behind(*input, key)).collect();
                found.into_iter().reduce(|one, other| if matches!(one, Found::Copies) { other } else { one })
            }
            Op::ArrivalOrder
            | Op::Unique
            | Op::Inspect(_)
            | Op::Batch(_)
            | Op::AllTicks
            | Op::Persist
            | Op::Delta
            | Op::Sort
            | Op::AntiJoin
            | Op::FilterIfSome
            | Op::FilterIfNone
            | Op::PersistTo { .. } => before(key),
            Op::DeferTick { .. } | Op::Snapshot(_) if self.plan.streams[id.index()].scope.is_some() => before(key),
            Op::CrossSingleton if self.plan.streams[id.index()].scope.is_some() => {
                before(&key.over(&Value::Tuple(vec![Value::argument(), Value::Unknown]))?)
            }
            Op::Barrier(suki_ir::barrier::Step::Hold) => before(key),
            // The results are where a channel would have sent them by their copy of the scan's own routing key.
            Op::Scan { init, step } if !self.plan.is_keyed(id) => {
                let (element, seen) =
                    (&self.plan.streams[self.plan.input(id, 0).index()].element, self.seen.borrow().clone());
                self.memo.copied_keys(init, step, element).iter().find_map(|(copy, of)| {
                    let route = self.within(key, copy)?;
                    self.seen.borrow_mut().clone_from(&seen);
                    (before(&Known::Key(of.clone()))? == Found::Route(Key::whole())).then_some(Found::Route(route))
                })
            }
            // Without keys, a result need not begin with the key of its argument.
            Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!() if self.is_exact && !self.plan.is_keyed(id) => None,
            // Their results have the keys of their arguments.
            Op::Join { .. } | Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!() => {
                key.reads_first().then(|| before(key)).flatten()
            }
            Op::Quorum { key: of_vote, .. } => before(&key.over(&called(of_vote))?),
            Op::Map(_)
            | Op::Filter(_)
            | Op::FilterMap(_)
            | Op::FlatMap(_)
            | Op::KeyBy(_)
            | Op::Entries
            | Op::Unordered
            | Op::Keys
            | Op::Values => before(&match key {
                Known::Key(key) => {
                    let element = &self.plan.streams[self.plan.input(id, 0).index()].element;
                    Known::Key(self.memo.pull_back_typed(key, std::slice::from_ref(op), element)?)
                }
                Known::Value(value) => Known::Value(over(value, &result(op))),
            }),
            _ => None,
        }
    }

    /// `wanted` as fields of the key of a state, whose value is `known` of the same element.
    fn within(&self, known: &Known, wanted: &Key) -> Option<Key> {
        match (known, wanted) {
            (Known::Key(known), wanted) if known == wanted => Some(Key::whole()),
            (Known::Key(key), Key::Path(path)) => self.position(&value_of(key)?, path).map(Key::Path),
            (Known::Value(known), Key::Path(path)) => self.position(known, path).map(Key::Path),
            (_, Key::Tuple(items)) => {
                items.iter().map(|item| self.within(known, item)).collect::<Option<_>>().map(Key::Tuple)
            }
            (_, Key::Closure(_)) => None,
        }
    }

    /// Where a field of the element is in what is known of it.
    fn position(&self, known: &Value, field: &[String]) -> Option<Vec<String>> {
        let inside = |name: String, value: &Value| Some([vec![name], self.position(value, field)?].concat());
        match known {
            Value::Field(path) => field.strip_prefix(path.as_slice()).map(<[String]>::to_vec),
            Value::Tuple(items) => items.iter().enumerate().find_map(|(index, item)| inside(index.to_string(), item)),
            Value::Made { name, fields } if self.structs.contains(name) => {
                fields.iter().find_map(|(field, value)| inside(field.clone(), value))
            }
            Value::Made { .. } | Value::Unknown => None,
        }
    }
}

impl Known {
    /// Whether it reads the first component of an element only.
    fn reads_first(&self) -> bool {
        let is_first = |path: &[String]| path.first().is_some_and(|first| first == "0");
        match self {
            Known::Key(key) => fields(key).is_some_and(|fields| fields.iter().all(|path| is_first(path))),
            Known::Value(Value::Field(path)) => is_first(path),
            Known::Value(_) => false,
        }
    }

    /// The same of an element that is `value` of another one.
    fn over(&self, value: &Value) -> Option<Known> {
        match self {
            Known::Key(key) => substitute(key, value).map(Known::Key),
            Known::Value(own) => Some(Known::Value(over(own, value))),
        }
    }
}

#[derive(PartialEq)]
enum Found {
    /// Each part has all of them.
    Copies,
    /// The fields of the key that the part is computed from.
    Route(Key),
}

/// What the closure of a quorum makes of an element with the member that has sent it.
fn called(of_vote: &Closure) -> Value {
    call(&of_vote.closure(), &Value::argument().field("1"), Absent::Counts)
}

/// A key as a value; none for a closure.
fn value_of(key: &Key) -> Option<Value> {
    match key {
        Key::Path(path) => Some(Value::Field(path.clone())),
        Key::Tuple(items) => items.iter().map(value_of).collect::<Option<_>>().map(Value::Tuple),
        Key::Closure(_) => None,
    }
}

/// `value` of an element that is itself `element` of another one.
fn over(value: &Value, element: &Value) -> Value {
    match value {
        Value::Field(path) => element.at(path),
        Value::Tuple(items) => Value::Tuple(items.iter().map(|item| over(item, element)).collect()),
        Value::Made { name, fields } => {
            let fields = fields.iter().map(|(field, value)| (field.clone(), over(value, element)));
            Value::Made { name: name.clone(), fields: fields.collect() }
        }
        Value::Unknown => Value::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;
    use crate::types::Types;

    /// The share of the state of the operator that defines `stream`, a function of `key`.
    #[track_caller]
    fn check(program: &str, expect: &str) {
        let text = format!(
            "struct Vote {{ id: u64, slot: u64 }} process p; cluster c[3]; external clients; helper h of p[4];
             let asked = clients.input::<Vote>(\"a\").send(h, |x| x.1.id.clone());
             {program}
             clients.output(\"b\", seen.map(|x| (ClientId::new(0), x)));"
        );
        let (program, diagnostics) = suki_ir::parse(&text);
        assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
        let types = Types::empty(&program);
        let plan = Plan::new(&program, &types, Source { name: "a.ir", text: &text });
        let seen = program.operator_ids().find(|id| program.operator(*id).name.as_deref() == Some("seen"));
        let share = Routes::new(&plan).of(seen.expect("it is there"));
        let found = suki_ir::text::tokens(quote::quote!(#share));
        assert_eq!(found.strip_prefix("suki_runtime::keep::Share::"), Some(expect));
    }

    #[test]
    fn routes_are_read_from_keys() {
        check("let seen = asked.map(|(_, vote)| vote.id).unique();", "of(key, 4)");
        check("let seen = asked.map(|(_, vote)| vote).unique();", "of(&key.id, 4)");
        check("let seen = asked.map(|(_, vote)| Vote { id: 0, slot: vote.id }).unique();", "of(&key.slot, 4)");
        check("let seen = asked.map(|(_, vote)| (vote.slot, vote.id)).unique();", "of(&key.1, 4)");
        let seen = "let pairs = asked.map(|(c, vote)| ((vote.slot, vote.id), c)); let seen = pairs.join(pairs);";
        check(seen, "of(&key.1, 4)");
    }

    #[test]
    fn what_meets_a_replicated_side_goes_to_one_part() {
        let all = "let all = clients.input::<u64>(\"c\").send(p).map(|(client, n)| (n, client)).replicate(h);";
        check(&format!("{all} let seen = asked.map(|(c, vote)| (vote.slot, c)).join(all);"), "of(key, 4)");
        check(&format!("{all} let seen = asked.cross_product(all);"), "of(key, 4)");
        // Each part has the watermark, but not the votes.
        let votes = "asked.map(|(c, vote)| (vote.slot, c))";
        check(&format!("{all} let seen = {votes}.join({votes}).until(all.map(|x| x.0), |slot| *slot);"), "Unknown");
    }

    #[test]
    fn what_cannot_be_read_is_not_guessed() {
        check("let seen = asked.map(|(_, vote)| vote.slot).unique();", "Unknown");
        check("let seen = asked.map(|(_, vote)| vote.id % 2).unique();", "Unknown");
    }
}
