//! The search for the configurations in which a returning operation has taken effect.
//!
//! A configuration is a state, the pending operations that are *owed* because they must still take effect, and those that are *spent*
//! because they have changed the state. The others may take effect or not: they are unanswered, or have had their result without a
//! change. Of two configurations with the same state and owed operations, one that has spent a superset is redundant.

use super::pending::{Pending, Positions};
use super::spec::Spec;
use crate::limits::{CONFIGURATIONS_MAX, LATER_EFFECTS_MAX};
use rustc_hash::FxHashMap;
use std::collections::VecDeque;
use std::hash::Hash;

/// The alternatives of one group in an exact search.
const ALTERNATIVES_MAX: usize = 128;
/// The alternatives of one group in a lower bound.
const ALTERNATIVES_RETAINED: usize = 4;
/// The alternatives that one search may expand, in all groups.
const EXPANSIONS_MAX: usize = 16 * CONFIGURATIONS_MAX;

/// Configurations that differ only in their spent operations.
#[derive(Clone)]
pub(super) struct Group<T> {
    pub state: T,
    pub owed: Positions,
    /// The spent operations of each configuration.
    pub alternatives: Vec<Positions>,
}

/// The treatment of a group with many alternatives.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Precision {
    /// Retains all of them, or fails.
    Exact,
    /// Retains those that have spent the least. Every result is possible, but some may be missing.
    Lower,
    /// Retains their intersection. No result is missing, but an operation may take effect twice.
    Upper,
}

/// The limit that has ended a search.
#[derive(Clone, Copy)]
pub(super) enum Overflow {
    Groups,
    Alternatives,
}

/// The result of a search.
pub(super) struct Found<T> {
    pub groups: Vec<Group<T>>,
    /// Whether [`LATER_EFFECTS_MAX`] has cut off some orders.
    pub is_truncated: bool,
}

/// A set of configurations without redundant ones.
struct Table<T> {
    groups: FxHashMap<(T, Positions), Vec<Positions>>,
    precision: Precision,
}

impl<T: Clone + Eq + Hash> Table<T> {
    fn new(precision: Precision) -> Self {
        Table { groups: FxHashMap::default(), precision }
    }

    /// Adds the configurations of `group`, and returns the alternatives that are new.
    fn insert(&mut self, group: Group<T>) -> Result<Vec<Positions>, Overflow> {
        let known = self.groups.entry((group.state, group.owed)).or_default();
        let mut added = group.alternatives;
        added.retain_mut(|spent| admit(known, spent, self.precision));
        if known.len() > ALTERNATIVES_MAX {
            return Err(Overflow::Alternatives);
        }
        if added.len() > 1 {
            added.retain(|spent| known.contains(spent));
        }
        Ok(added)
    }

    /// Adds configurations in which the operation at `position` has had its result, and frees that position.
    fn insert_without(&mut self, mut group: Group<T>, position: usize) -> Result<(), Overflow> {
        group.alternatives.iter_mut().for_each(|spent| spent.remove(position));
        self.insert(group).map(drop)
    }

    fn has_group(&self, group: &Group<T>) -> bool {
        self.groups.contains_key(&(group.state.clone(), group.owed.clone()))
    }
}

/// Adds an alternative to the `known` ones of its group, unless it is redundant or left out. An upper bound reduces `spent` first.
fn admit(known: &mut Vec<Positions>, spent: &mut Positions, precision: Precision) -> bool {
    if known.iter().any(|other| other.is_subset(spent)) {
        return false;
    }
    if precision == Precision::Upper {
        known.iter().for_each(|other| spent.intersect(other));
    }
    known.retain(|other| !spent.is_subset(other));
    if precision == Precision::Lower && known.len() == ALTERNATIVES_RETAINED {
        let Some(worst) = known.iter_mut().max_by_key(|other| other.count()) else { return false };
        let is_better = spent.count() < worst.count();
        if is_better {
            worst.clone_from(spent);
        }
        return is_better;
    }
    known.push(spent.clone());
    true
}

impl<T> Group<T> {
    /// Returns the configurations after the operation at `position` has changed the state, if it can.
    fn successor<S: Spec<State = T>>(&self, spec: &S, pending: &[Option<Pending<S>>], position: usize) -> Option<Self>
    where
        T: PartialEq,
    {
        let mut unspent = self.alternatives.iter().filter(|spent| !spent.has(position)).peekable();
        unspent.peek()?;
        let state = pending[position].as_ref()?.effect(spec, &self.state).filter(|state| *state != self.state)?;
        let mut alternatives: Vec<Positions> = unspent.cloned().collect();
        alternatives.iter_mut().for_each(|spent| spent.insert(position));
        let mut owed = self.owed.clone();
        owed.remove(position);
        for (other, operation) in pending.iter().enumerate() {
            if owed.has(other) && operation.as_ref().is_some_and(|it| it.is_no_op(spec, &state)) {
                owed.remove(other);
            }
        }
        Some(Group { state, owed, alternatives })
    }
}

/// Returns the configurations that follow from those `before` when the operation at `position` returns.
///
/// Orders end with that operation, because the others can still take effect afterwards. If it has had its result without a change,
/// the search continues for a later effect, unless it `is_read_only`.
///
/// # Errors
/// Fails if there are too many configurations.
pub(super) fn search<S: Spec>(
    spec: &S,
    pending: &[Option<Pending<S>>],
    position: usize,
    before: &[Group<S::State>],
    precision: Precision,
    is_read_only: &mut impl FnMut() -> bool,
) -> Result<Found<S::State>, Overflow> {
    let (mut seen, mut after) = (Table::new(precision), Table::new(precision));
    let mut open = VecDeque::new();
    for group in before {
        let is_owed = group.owed.has(position);
        if !is_owed {
            after.insert_without(group.clone(), position)?;
        }
        if is_owed || (group.alternatives.iter().any(|spent| !spent.has(position)) && !is_read_only()) {
            let mut group = group.clone();
            group.alternatives.retain(|spent| !spent.has(position));
            group.alternatives = seen.insert(group.clone())?;
            open.push_back(group);
        }
    }
    // Each unanswered operation may add as many states as all the answered ones.
    let unanswered = pending.iter().flatten().filter(|operation| operation.value.is_none()).count();
    let later_max = (LATER_EFFECTS_MAX * (1 + unanswered)).min(CONFIGURATIONS_MAX / 2);
    let (mut later, mut expansions, mut is_truncated) = (0, 0, false);
    // Breadth first, so that alternatives come before the supersets that they make redundant.
    while let Some(group) = open.pop_front() {
        for next in 0..pending.len() {
            let Some(mut child) = group.successor(spec, pending, next) else { continue };
            if next == position {
                after.insert_without(child, position)?;
                continue;
            }
            if !child.owed.has(position) {
                if group.owed.has(position) {
                    after.insert_without(child.clone(), position)?;
                }
                if is_read_only() {
                    continue;
                }
                let is_new = !seen.has_group(&child);
                if is_new && later == later_max {
                    is_truncated = true;
                    continue;
                }
                later += usize::from(is_new);
            }
            child.alternatives = seen.insert(child.clone())?;
            expansions += child.alternatives.len();
            if !child.alternatives.is_empty() {
                open.push_back(child);
            }
        }
        // A single order passes through one group for each pending operation.
        if seen.groups.len() + after.groups.len() > CONFIGURATIONS_MAX + pending.len() {
            return Err(Overflow::Groups);
        }
        if expansions > EXPANSIONS_MAX {
            return Err(Overflow::Alternatives);
        }
    }
    let groups = after.groups.into_iter().map(|((state, owed), alternatives)| Group { state, owed, alternatives });
    Ok(Found { groups: groups.collect(), is_truncated })
}
