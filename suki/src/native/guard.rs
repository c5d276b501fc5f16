//! The run-time guards ([`suki_runtime::guard`]) of compiled operators, whose keys and states are known through serde.

use super::data::{Element, State};
use super::pick::Picks;
use super::serde_path::SerdePath;
use super::site::Site;
use serde::Serialize;
use std::any::type_name;
use std::cell::OnceCell;
use std::fmt::{self, Debug};
use suki_ir::state::{Guarded, is_spread, names};
use suki_ir::{Closure, Span};
use suki_physical::Partitions;
use suki_runtime::guard::{Guard, Step, Visitor, numbers, path_text, visit};
use suki_runtime::op::Repeat;
use suki_runtime::unique_ids::Partition;
use suki_runtime::value::{Shown, Value};

/// Computes the part of a key.
struct Owner {
    picks: Picks,
    /// The fields of `picks`, resolved for the type of the keys.
    resolved: OnceCell<Option<Picks>>,
    parts: Partitions,
}

impl Owner {
    fn resolved(&self, ty: &'static str) -> Option<&Picks> {
        self.resolved.get_or_init(|| self.picks.resolved(ty).ok()).as_ref()
    }

    /// Checks a key, unless serde does not show the fields that it is routed by.
    fn check<K: Serialize>(&self, guard: &Guard, key: &K) {
        if let Some(picks) = self.resolved(type_name::<K>())
            && let Some(owner) = picks.part_if_present(key, self.parts)
        {
            guard.check_key(&Serialized(key), |_| owner);
        }
    }
}

/// A key that is formatted through serde.
struct Serialized<'a, K>(&'a K);

impl<K: Serialize> Debug for Serialized<'_, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Shown::text(self.0))
    }
}

/// The guard of the keys that one input brings to a split operator. It does nothing for other operators.
pub(super) struct KeyGuard(Option<(Guard, Owner)>);

impl KeyGuard {
    /// Checks `key` if it `is_new`.
    #[inline]
    pub fn check<K: Element>(&self, key: &K, is_new: impl FnOnce() -> bool) {
        if let Some((guard, owner)) = &self.0
            && is_new()
        {
            owner.check(guard, key);
        }
    }
}

/// The guard of a split `scan` without keys.
pub(super) struct ScanGuard {
    guard: Guard,
    /// The numbers before the first step. They need not be the initial ones, since the state may come from an earlier version.
    numbers: Option<Vec<(Vec<Step>, Value)>>,
    /// The tables, by their paths.
    tables: Vec<(String, Owner)>,
    /// The partition whose IDs a step issues.
    partition: Partition,
    /// Whether the `scan` is behind a barrier, so that its steps may change values of which all partitions have a copy.
    has_copies: bool,
}

impl ScanGuard {
    /// Runs a `step` on `state`, and checks the result.
    pub fn step<S: State>(&mut self, state: &mut S, step: impl FnOnce(&mut S)) {
        let ScanGuard { guard, tables, .. } = self;
        let before = self.numbers.get_or_insert_with(|| numbers(state));
        let entered = if self.has_copies { self.partition.enter_for(&*state) } else { self.partition.enter() };
        step(state);
        drop(entered);
        if !before.is_empty() {
            for (path, after) in numbers(state) {
                // A serializer may skip fields, so positions may differ.
                if let Some((_, before)) = before.iter().find(|(known, before)| *known == path && *before != after) {
                    let name = if path.is_empty() { "the state".into() } else { path_text(&path) };
                    guard.check_number(&name, &Shown(before), &Shown(&after));
                }
            }
        }
        if !tables.is_empty() {
            guard.check_tables(|guard| {
                let mut check = TableCheck { guard, tables, current: None, entries: 0 };
                visit(state, &mut check);
                check.entries
            });
        }
    }
}

struct TableCheck<'a> {
    guard: &'a Guard,
    tables: &'a [(String, Owner)],
    current: Option<&'a Owner>,
    entries: usize,
}

impl Visitor for TableCheck<'_> {
    fn table(&mut self, path: &[Step]) -> bool {
        let path = path_text(path);
        self.current = self.tables.iter().find(|(table, _)| *table == path).map(|(_, owner)| owner);
        self.current.is_some()
    }

    fn key<K: Serialize>(&mut self, key: &K) {
        self.entries += 1;
        self.current.inspect(|owner| owner.check(self.guard, key));
    }
}

/// The name under which an operator reports a repeated key, unless the program may send copies to it.
pub(super) struct RepeatGuard(Option<String>);

impl RepeatGuard {
    /// Returns the meaning of a repeated key.
    #[inline]
    pub(super) fn repeat(&self) -> Repeat<'_> {
        self.0.as_deref().map_or(Repeat::Allowed, Repeat::Violation)
    }
}

impl Site<'_, '_> {
    /// Returns the guard of the input at `position`, for an operator that frees its state.
    pub(super) fn repeat_guard(&self, position: usize) -> RepeatGuard {
        RepeatGuard((!self.builder.plan.allows_repeats(self.id, position)).then(|| self.stream_name()))
    }

    /// Returns the name of the operator's stream in reports.
    fn stream_name(&self) -> String {
        names(&self.builder.plan.program, &[], suki_calls::identifier).swap_remove(self.id.index())
    }

    fn guard(&self) -> Guard {
        let name = self.stream_name();
        let place = self.builder.makes[self.id.index()].as_ref().and_then(|make| make.at);
        let place = place.map_or_else(|| "in the plan".into(), |at| format!("{}:{}", at.file(), at.line()));
        let mut guard = Guard::new(format!("`{name}` ({}, {place})", self.op().name()));
        guard.set_part(self.builder.me.part);
        guard
    }

    fn guarded(&self) -> Option<&Guarded> {
        self.builder.annex?.guards.get(&self.id.0)
    }

    /// Returns the owner of the keys from the input at `position`. The routed key is at `place` within them.
    fn owner(&self, position: usize, place: &[String]) -> Option<Owner> {
        let text = self.guarded()?.keys.get(position)?.clone()?;
        let picks = Picks::of(&Closure::from_canonical(text, Span::NONE))?.behind(place);
        Some(Owner { picks, resolved: OnceCell::new(), parts: self.builder.plan.topology.partitions(self.builder.at) })
    }

    /// Returns the guard of the keys from the input at `position`. It needs the plan's metadata.
    pub(super) fn key_guard(&self, position: usize) -> KeyGuard {
        KeyGuard(self.owner(position, &[]).map(|owner| (self.guard(), owner)))
    }

    /// Returns the guard of a `scan` without keys, if it is split. Its tables are checked only if the plan has its metadata.
    /// `state` is rustc's name for the type of its state.
    pub(super) fn scan_guard(&self, state: &'static str) -> Option<ScanGuard> {
        let plan = self.builder.plan;
        let tables = self.guarded().into_iter().flat_map(|guarded| &guarded.tables);
        let name = |table: &[String]| Some(SerdePath::of(state, table).ok()?.names.join("."));
        let tables = tables.filter_map(|(table, place)| Some((name(table)?, self.owner(0, place)?))).collect();
        let Partitions { count, is_striped } = plan.topology.partitions(self.builder.at);
        let has_copies = suki_ir::barrier::is_behind_barrier(&plan.program, self.id);
        is_spread(&plan.program, &plan.streams, self.id).then(|| ScanGuard {
            partition: Partition { part: self.builder.me.part, parts: count, is_striped },
            guard: self.guard(),
            // Behind a barrier, rare events may change the numbers.
            numbers: has_copies.then(Vec::new),
            has_copies,
            tables,
        })
    }
}
