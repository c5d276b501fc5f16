//! Which part of a location has the state of a key. The elements of the key come by a hop or move that computes the part from
//! another key; that one is read from the key of the state here.

mod traced;

use super::Share;
use crate::limits::ROUTE_VISITS_MAX;
use crate::plan::Plan;
use crate::program_items::items;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use suki_ir::barrier::is_behind_barrier;
use suki_ir::locks::{LockedScan, Wiring, is_locked};
use suki_ir::op::builtin_aggregate;
use suki_ir::state::copied_side;
use suki_ir::{Closure, LocationId, Op, OperatorId, Ty};
use suki_physical::Partitions;
use suki_rewrites::Key;
use suki_rewrites::analyses::barrier::{may_copy_tables, planned_accumulators, planned_keys};
use suki_rewrites::analyses::lineage::{EntryKey, Memo, TABLES, prefixed};
use suki_subset::{Unknown, Value};
use traced::Traced;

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
            Op::Quorum { key, .. } => self.traced(id, inputs[0], &of_vote(key)),
            // The results of a keyed operator are partitioned by their first component.
            Op::DeferTick { .. } if self.plan.is_carried(id) => {
                self.share(id, inputs[0], &Key::whole()).or(|| match self.share(id, inputs[0], &first) {
                    Share::Of(key, partitions) => {
                        prefixed(&key, "0").map_or(Share::Unknown, |key| Share::Of(key, partitions))
                    }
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

    fn element(&self, stream: OperatorId) -> &Ty {
        &self.plan.streams[stream.index()].element
    }

    fn partitions(&self, id: OperatorId) -> Partitions {
        self.plan.topology.partitions(self.plan.at(id))
    }

    /// The share of an operator that keeps one state for each `part` of the elements of `input`.
    fn share(&self, id: OperatorId, input: OperatorId, part: &Key) -> Share {
        self.traced(id, input, &Traced::of(part))
    }

    /// What tells the entries of the state of a scan that an element concerns, with its place in the keys of each table. Plans may
    /// divide these tables by it. Of several the one that this plan has them divided by, if it is known; none if the state has
    /// other parts.
    pub fn entries(&self, id: OperatorId, init: &Closure, step: &Closure) -> Option<(EntryKey, Share)> {
        if let Some(locked) = LockedScan::of(self.plan.op(id)) {
            let events = Wiring::all(self.plan.program).into_iter().find(|wiring| wiring.scan == id)?.events;
            let entry = self.locked_tables(&locked.init, &locked.step, self.element(events))?;
            return Some((entry, Share::Of(Key::whole(), self.partitions(id))));
        }
        let is_own = TABLES.iter().any(|name| self.structs.contains(*name));
        let element = &self.plan.streams[self.plan.input(id, 0).index()].element;
        let entries = match is_behind_barrier(self.plan.program, id) && !self.plan.is_keyed(id) {
            true => planned_keys(self.plan.program, &self.plan.streams, id, &self.memo),
            false => None,
        };
        let entries = entries.unwrap_or_else(|| self.memo.state_keys(init, step, element));
        if let Some(tables) = self.refused_tables(id) {
            let path = |table: &String| table.split('.').filter(|field| !field.is_empty()).map(String::from).collect();
            let tables = tables.iter().map(|table| (path(table), Vec::new())).collect();
            return Some((EntryKey { key: Key::whole(), tables }, Share::All));
        }
        let share = |entry: &EntryKey| (entry.clone(), self.share(id, self.plan.input(id, 0), &entry.key));
        let shares = entries.keys.iter().filter(|_| !is_own).map(share);
        let shares: Vec<_> = shares.collect();
        // Of a computed key and a field of it, the plan's own key is chosen.
        let is_coarser = |(entry, share): &(EntryKey, Share)| matches!((&entry.key, share), (Key::Closure(_), Share::Of(route, _)) if *route != Key::whole());
        let known = shares.iter().enumerate().filter(|(_, (_, share))| *share != Share::Unknown);
        let known = known.min_by_key(|(_, found)| is_coarser(found)).map(|(position, _)| position);
        let is_whole = self.partitions(id).count <= 1 && !self.plan.is_keyed(id);
        let locked = || Some((self.locked_tables(init, step, element).filter(|_| is_whole)?, Share::All));
        shares.into_iter().nth(known.unwrap_or(0)).or_else(locked)
    }

    /// Returns the tables of a scan as a plan with locks partitions them.
    fn locked_tables(&self, init: &Closure, step: &Closure, element: &Ty) -> Option<EntryKey> {
        let locking = self.memo.subset().over(element).locking(init.text(), step.text()).ok()?;
        Some(EntryKey { key: Key::whole(), tables: locking.tables })
    }

    /// Returns the tables that a wrong plan of an earlier release may have partitioned, if no plan can partition the scan any more.
    pub fn refused_tables(&self, id: OperatorId) -> Option<Vec<String>> {
        let Op::Scan { init, step } = self.plan.op(id) else { return None };
        let element = self.element(self.plan.input(id, 0));
        let is_whole = self.partitions(id).count <= 1 && !self.plan.is_keyed(id);
        let has_std_tables = !TABLES.iter().any(|name| self.structs.contains(*name));
        let has_no_keys =
            || !self.is_saved_by_entry(init, step) && self.memo.state_keys(init, step, element).keys.is_empty();
        let reader = (is_whole && has_std_tables && has_no_keys()).then(|| self.memo.subset().over(element))?;
        reader.tables_of_refused_sharing(init.text(), step.text())
    }

    /// Returns whether a scan at `at` runs behind a barrier that the analysis refuses. Its accumulators are then unknown.
    pub fn has_refused_barrier(&self, at: LocationId) -> bool {
        let plan = self.plan;
        let mut scans = plan.order().filter(|id| plan.at(*id) == at && matches!(plan.op(*id), Op::Scan { .. }));
        scans.any(|id| {
            is_behind_barrier(plan.program, id)
                && !plan.belongs_to_barrier(id)
                && planned_keys(plan.program, &plan.streams, id, &self.memo).is_none()
        })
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
                || reads_constants()
                || is_locked(self.plan.op(id))
                || self.memo.subset().scan_has_ids(init.text(), step.text())
                || self.refused_tables(id).is_some())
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

    fn traced(&self, id: OperatorId, input: OperatorId, key: &Traced) -> Share {
        if self.partitions(id).count <= 1 {
            return Share::All;
        }
        self.seen.borrow_mut().clear();
        self.visits.set(0);
        match self.behind(input, key) {
            Some(Found::Copies) => Share::All,
            Some(Found::Route(route)) => Share::Of(route, self.partitions(id)),
            None => Share::Unknown,
        }
    }

    /// How elements of `id` have come here, as a function of their `key`.
    fn behind(&self, id: OperatorId, key: &Traced) -> Option<Found> {
        self.visits.set(self.visits.get() + 1);
        // An exact search follows each path of a diamond.
        let is_open =
            if self.is_exact { self.visits.get() <= ROUTE_VISITS_MAX } else { self.seen.borrow_mut().insert(id) };
        if !is_open {
            return None;
        }
        let op = self.plan.op(id);
        let before = |key: &Traced| self.behind(self.plan.input(id, 0), key);
        if let Some(route) = suki_ir::packing::routing_key(self.plan.program, id) {
            return self.within(key, &Key::Closure(route.clone()), id).map(Found::Route);
        }
        match op {
            Op::Send { key: Some(route), .. }
            | Op::Broadcast { key: Some(route), .. }
            | Op::Demux { key: Some(route), .. }
            | Op::RecoverPart { key: route, .. }
            | Op::Exchange { key: route, .. } => self.within(key, &Key::Closure(route.clone()), id).map(Found::Route),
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
                let singleton = Unknown { expression: op.name().into(), reason: "is no part of the element", fix: "" };
                before(&key.over(&Value::Tuple(vec![Value::Element, singleton.into()]))?)
            }
            Op::Barrier(suki_ir::barrier::Step::Hold) => before(key),
            // The results are where a channel would have sent them by their copy of the scan's own routing key.
            Op::Scan { init, step } if !self.plan.is_keyed(id) => {
                let (element, seen) = (self.element(self.plan.input(id, 0)), self.seen.borrow().clone());
                self.memo.copied_keys(init, step, element).iter().find_map(|(copy, of)| {
                    let route = self.within(key, copy, id)?;
                    self.seen.borrow_mut().clone_from(&seen);
                    (before(&Traced::of(of))? == Found::Route(Key::whole())).then_some(Found::Route(route))
                })
            }
            // Without keys, a result need not begin with the key of its argument.
            Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!() if self.is_exact && !self.plan.is_keyed(id) => None,
            // Their results have the keys of their arguments.
            Op::Join { .. } | Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!() => {
                self.value(key, id).is_determined_by_first().then(|| before(key)).flatten()
            }
            Op::Quorum { key: group, .. } => before(&key.over(&self.value(&of_vote(group), self.plan.input(id, 0)))?),
            Op::Map(_)
            | Op::Filter(_)
            | Op::FilterMap(_)
            | Op::FlatMap(_)
            | Op::KeyBy(_)
            | Op::Entries
            | Op::Unordered
            | Op::Keys
            | Op::Values => before(&self.before_stage(key, id)?),
            _ => None,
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

/// Returns the key of a quorum for its votes, each of which is paired with the member that has sent it.
fn of_vote(group: &Closure) -> Traced {
    Traced { key: Key::Closure(group.clone()), argument: Value::Element.field("1") }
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
    fn a_tuple_of_fields_is_read_from_a_key_with_more() {
        let routed = "let both = asked.exchange(h, |x| (x.1.slot.clone(), x.1.id.clone()));";
        let seen = |key: &str| format!("{routed} let seen = both.map(|(client, vote)| {key}).unique();");
        check(&seen("(vote.slot, vote.id)"), "of(key, 4)");
        check(&seen("(vote.id, client, vote.slot)"), "of(&(&key.2, &key.0,), 4)");
    }

    /// Returns the statements for a stream `acks` whose elements reach the partitions by `route`.
    fn acks(route: &str) -> String {
        format!(
            "enum Ack {{ Seen(Vote), Stored {{ slot: u64, id: u64 }} }}
            let acks = clients.input::<Ack>(\"c\").send(h, |x| match &x.1 {{ {route} }});"
        )
    }

    #[test]
    fn routes_are_followed_into_variants() {
        let seen =
            "let seen = acks.filter_map(|(_, ack)| match ack { Ack::Seen(vote) => Some(vote), _ => None }).unique();";
        check(&(acks("Ack::Seen(vote) => vote.id, Ack::Stored { slot, .. } => *slot") + seen), "of(&key.id, 4)");
        let both = "let seen = acks.map(|(_, ack)| match ack { Ack::Seen(vote) => vote.id, Ack::Stored { id, .. } => id }).unique();";
        check(&(acks("Ack::Seen(vote) => vote.id, Ack::Stored { id, .. } => *id") + both), "of(key, 4)");
        check(&(acks("Ack::Seen(vote) => vote.id, Ack::Stored { slot, .. } => *slot") + both), "Unknown");
    }

    /// Stored plans spell a computed key differently on the two sides of a `map`.
    #[test]
    fn computed_routes_are_compared_by_value() {
        let numbers = "let numbers = clients.input::<u64>(\"c\").send(h, |x| { let n = &x.1; n % 8 });";
        let counts = "let seen = numbers.map(|(_, id)| Vote { id, slot: 0 }).key_by(|vote| vote.id % 8).count();";
        check(&format!("{numbers} {counts}"), "of(key, 4)");
        check(&format!("{numbers} {}", counts.replace("% 8", "% 9")), "Unknown");
    }

    #[test]
    fn edited_plans_may_use_foreign_items() {
        check("let seen = asked.map(|(_, vote)| Foreign { id: vote.id }).map(|it| it.id).unique();", "of(key, 4)");
        let numbers = "let numbers = clients.input::<u64>(\"c\").send(h, |x| foreign(x.1));";
        check(&format!("{numbers} let seen = numbers.key_by(|x| foreign(x.1)).count();"), "of(key, 4)");
        check(&format!("{numbers} let seen = numbers.key_by(|x| other(x.1)).count();"), "Unknown");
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
    fn routes_are_followed_into_the_lists_of_each_key() {
        let seen =
            "tick t at h; let seen = asked.map(|(_, vote)| vote).arrival_order().batch(t).key_by(|x| x.slot.clone())
            .fold(|| Vec::<Vote>::new(), |packed, partial| packed.push(partial)).entries().all_ticks()
            .exchange(h, |(key, _)| key.clone()).flat_map(|(_, packed)| packed).unique();";
        check(seen, "of(&key.slot, 4)");
    }

    #[test]
    fn what_cannot_be_read_is_not_guessed() {
        check("let seen = asked.map(|(_, vote)| vote.slot).unique();", "Unknown");
        check("let seen = asked.map(|(_, vote)| vote.id % 2).unique();", "Unknown");
    }
}
