//! The partition that holds each entry of a state.
//!
//! A partitioned `scan` without keys follows its certified [`Layout`]. For other operators, the key of the state is traced to its channel.

mod old_data;

use super::Share;
use crate::plan::Plan;
use suki_ir::barrier::is_behind_barrier;
use suki_ir::locks::is_locked;
use suki_ir::state::{copied_side, is_spread};
use suki_ir::syntax::spelled;
use suki_ir::{Closure, Op, OperatorId, Ty};
use suki_physical::Partitions;
use suki_rewrites::analyses::barrier::may_copy_tables;
use suki_rewrites::analyses::layout::{Route, Tracer};
use suki_rewrites::analyses::lineage::{Memo, prefixed};
use suki_rewrites::{Key, Layout};

/// The path of each table of a state, with the position in its keys by which it is partitioned.
type Tables = Vec<(Vec<String>, Vec<String>)>;

/// Finds routes.
pub(crate) struct Routes<'a> {
    plan: &'a Plan<'a>,
    memo: Memo,
    tracer: Tracer<'a>,
}

impl<'a> Routes<'a> {
    pub fn new(plan: &'a Plan<'a>) -> Self {
        Self::with_precision(plan, false)
    }

    /// Finds only routes that hold for every element, as guards need them.
    pub fn exact(plan: &'a Plan<'a>) -> Self {
        Self::with_precision(plan, true)
    }

    fn with_precision(plan: &'a Plan<'a>, is_exact: bool) -> Self {
        let memo = Memo::of(plan.program);
        Self { plan, tracer: Tracer::new(plan.program, &plan.streams, memo.clone(), is_exact), memo }
    }

    /// The share of the keys that a join gets from its input at `position`.
    pub fn of_side(&self, id: OperatorId, position: usize) -> Share {
        self.share(id, self.plan.input(id, position), &Key::Path(vec!["0".into()]))
    }

    /// The share of the main state of an operator that saves it entry by entry.
    pub fn of(&self, id: OperatorId) -> Share {
        let (first, inputs) = (Key::Path(vec!["0".into()]), &self.plan.operator(id).inputs);
        let found = match self.plan.op(id) {
            Op::Quorum { key, .. } => self.traced(id, || self.tracer.route_of_votes(inputs[0], key)),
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
        self.traced(id, || self.tracer.route(input, part))
    }

    /// Returns the tables of an unkeyed scan, and the share of the value at their positions.
    ///
    /// If this plan does not partition the scan, these are the tables that another plan may have partitioned, which a migration merges.
    pub fn tables(&self, id: OperatorId, init: &Closure, step: &Closure) -> Option<(Tables, Share)> {
        let has_std_tables = !self.tracer.has_own_tables();
        if let Some(layout) = self.plan.layouts().get(&id).filter(|_| has_std_tables || is_locked(self.plan.op(id))) {
            let escaped = |path: &[String]| path.iter().map(|field| spelled(field)).collect();
            let tables = layout.tables().iter().map(|(table, position)| (escaped(table), escaped(position))).collect();
            return Some((
                tables,
                layout.hashed.clone().map_or(Share::Unknown, |key| Share::Of(key, self.partitions(id))),
            ));
        }
        if let Some(tables) = self.refused_tables(id) {
            let path = |table: &String| table.split('.').filter(|field| !field.is_empty()).map(String::from).collect();
            return Some((tables.iter().map(|table| (path(table), Vec::new())).collect(), Share::All));
        }
        let element = self.element(self.plan.input(id, 0));
        let keys = self.memo.state_keys(init, step, element);
        let tables = keys.keys.first().filter(|_| has_std_tables).map(|entry| entry.tables.clone());
        if is_spread(self.plan.program, &self.plan.streams, id) {
            return Some((tables?, Share::Unknown));
        }
        let locked = || Some(self.memo.subset().over(element).locking(init.text(), step.text()).ok()?.tables);
        Some((tables.or_else(locked)?, Share::All))
    }

    /// Returns whether a plan that partitions a scan copies the rest of its state, outside the tables of [`Self::tables`].
    pub fn has_shared_state(&self, id: OperatorId) -> bool {
        let Op::Scan { init, step } = self.plan.op(id) else { return false };
        let element = &self.plan.streams[self.plan.input(id, 0).index()].element;
        let has_other_values = || self.memo.subset().over(element).has_values_beside_tables(init.text(), step.text());
        !self.plan.is_keyed(id)
            && (is_behind_barrier(self.plan.program, id)
                || self.memo.shared_keys(init, step, element).is_some()
                || may_copy_tables(self.plan.program, &self.plan.streams, id, &self.memo)
                || has_other_values()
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
    pub fn accumulators(&self, id: OperatorId) -> Vec<[&str; 3]> {
        self.plan.layouts().get(&id).map_or(Vec::new(), Layout::accumulators)
    }

    /// Returns whether snapshots hold the single map of a scan entry by entry. Stored snapshots depend on the answer, so it
    /// ignores the keys that only types reveal.
    pub fn is_saved_by_entry(&self, init: &Closure, step: &Closure) -> bool {
        !self.memo.entries(init, step).keys.is_empty()
    }

    fn traced(&self, id: OperatorId, route: impl FnOnce() -> Option<Route>) -> Share {
        if self.partitions(id).count <= 1 {
            return Share::All;
        }
        match route() {
            Some(Route::Copies) => Share::All,
            Some(Route::Hashed(route)) => Share::Of(route, self.partitions(id)),
            None => Share::Unknown,
        }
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
    fn a_tuple_of_fields_is_read_from_a_key_with_more() {
        let routed = "let both = asked.exchange(h, |x| (x.1.slot.clone(), x.1.id.clone()));";
        let seen = |key: &str| format!("{routed} let seen = both.map(|(client, vote)| {key}).unique();");
        check(&seen("(vote.slot, vote.id)"), "of(key, 4)");
        check(&seen("(vote.id, client, vote.slot)"), "of(&(&key.2, &key.0,), 4)");
    }

    #[test]
    fn a_block_is_computed_from_the_position_in_a_key() {
        let votes = "let seen = asked.map(|x| x.1).broadcast(c).send(h, |x| x.1.slot / 64_u64)";
        check(&format!("{votes}.quorum(|vote| vote.clone(), 2);"), "of(&(u64::clone(&key.slot) / 64u64), 4)");
        check(&format!("{votes}.quorum(|vote| vote.slot, 2);"), "of(&(u64::clone(key) / 64u64), 4)");
        check(&format!("{votes}.quorum(|vote| vote.id, 2);"), "Unknown");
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
