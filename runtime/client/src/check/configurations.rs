//! Just-in-time linearization of the operations on one key (Lowe, "Testing for linearizability", 2017; after Wing and
//! Gong, 1993).
//!
//! A configuration is a state with the pending operations that have taken effect in it. Operations take effect only when the return
//! of some operation requires it, so few configurations exist at a time, and there is no backtracking.
//!
//! Two facts keep their number low. The results of pending operations are already known, since only decided prefixes
//! are checked, so an operation is tried only in states that give its result. And an operation that does not change the
//! state takes effect at once, as reads do: if it is possible anywhere in a valid order, it is possible here. One that is no
//! read, such as the removal of what is not there, may still take effect later instead, where it does change the state.
//! [`Reachable`] tells the two apart.
//!
//! Unanswered operations stay pending, and many subsets of them may explain the same replies. If there are too many, the check
//! continues with two bounds. The history is linearizable if the lower bound retains a configuration, and is not if the upper
//! bound retains none.

use super::pending::{Pending, Positions};
use super::reachable::Reachable;
use super::search::{Group, Overflow, Precision, search};
use super::spec::Spec;
use super::verdict::Verdict;
use crate::limits::{CONCURRENT_MAX, CONFIGURATIONS_MAX};
use std::collections::BTreeSet;
use std::fmt::Write;

/// The configurations that explain the operations on one key so far.
pub(super) struct Configurations<S: Spec> {
    pending: Vec<Option<Pending<S>>>,
    /// Configurations that are possible. It is empty if the history can no longer be shown to be linearizable.
    lower: Vec<Group<S::State>>,
    /// Whether `lower` has all of them.
    is_exact: bool,
    /// Otherwise, a superset of the possible configurations. It is empty if none is known.
    upper: Vec<Group<S::State>>,
    reachable: Reachable<S>,
}

impl<S: Spec> Configurations<S> {
    pub(super) fn new(spec: &S) -> Self {
        let first = Group { state: spec.init(), owed: Positions::default(), alternatives: vec![Positions::default()] };
        Self { pending: Vec::new(), lower: vec![first], is_exact: true, upper: Vec::new(), reachable: Reachable::new() }
    }

    /// Returns whether later operations can still be checked, although an earlier one has had the verdict `Unknown`.
    pub(super) fn can_find_violation(&self) -> bool {
        !self.upper.is_empty()
    }

    /// Begins an operation; returns its position among the pending ones.
    pub(super) fn invoked(&mut self, spec: &S, request: S::Request, value: Option<S::Value>) -> Result<usize, Verdict> {
        let position = self.pending.iter().position(Option::is_none).unwrap_or(self.pending.len());
        if position == CONCURRENT_MAX {
            self.upper.clear();
            return Err(Verdict::Unknown(format!("more than {CONCURRENT_MAX} operations are concurrent on one key")));
        }
        if position == self.pending.len() {
            self.pending.push(None);
        }
        let begun = Pending { request, value };
        for group in self.lower.iter_mut().chain(&mut self.upper) {
            if begun.value.is_some() && !begun.is_no_op(spec, &group.state) {
                group.owed.insert(position);
            }
        }
        self.pending[position] = Some(begun);
        if let Some(begun) = &self.pending[position] {
            self.reachable.invoked(spec, &self.pending, begun);
        }
        Ok(position)
    }

    /// Ends the operation at `position`: it must have taken effect in every configuration.
    pub(super) fn returned(&mut self, spec: &S, position: usize) -> Result<(), Verdict> {
        let (lower, upper) = (std::mem::take(&mut self.lower), std::mem::take(&mut self.upper));
        // Determined when the operation is first seen to change nothing.
        let mut known = None;
        let (reachable, pending) = (&mut self.reachable, &self.pending);
        let mut is_read_only = || {
            *known.get_or_insert_with(|| {
                let states: Vec<_> = lower.iter().chain(&upper).map(|group| &group.state).collect();
                pending[position]
                    .as_ref()
                    .is_some_and(|it| reachable.is_read_only(spec, pending, states.into_iter(), it))
            })
        };
        let mut step = |before, precision| search(spec, pending, position, before, precision, &mut is_read_only);
        let superset = if self.is_exact { &lower } else { &upper };
        let exact = self.is_exact.then(|| step(&lower, Precision::Exact));
        let (possible, is_violated) = match exact {
            Some(Ok(found)) => {
                self.is_exact = !found.is_truncated;
                let is_violated = self.is_exact && found.groups.is_empty();
                (Ok(found), is_violated)
            }
            Some(Err(Overflow::Groups)) => (Err(Overflow::Groups), false),
            Some(Err(Overflow::Alternatives)) | None => {
                self.is_exact = false;
                let bound = step(superset, Precision::Upper).ok().filter(|it| !it.is_truncated && !superset.is_empty());
                let is_violated = bound.as_ref().is_some_and(|found| found.groups.is_empty());
                self.upper = bound.map(|found| found.groups).unwrap_or_default();
                (step(&lower, Precision::Lower), is_violated)
            }
        };
        if is_violated {
            return Err(Verdict::Violated(self.explain(superset, position)));
        }
        self.retire(position);
        let why = match possible {
            Ok(found) if !found.groups.is_empty() => {
                self.lower = found.groups;
                return Ok(());
            }
            Ok(_) => "too many possible orders of operations without an answer or an immediate effect".into(),
            Err(_) => format!("more than {CONFIGURATIONS_MAX} possible orders of one key's operations"),
        };
        Err(Verdict::Unknown(why))
    }

    /// Frees the position of an operation that has returned.
    fn retire(&mut self, position: usize) {
        self.pending[position] = None;
        while self.pending.last().is_some_and(Option::is_none) {
            self.pending.pop();
        }
        if self.pending.is_empty() {
            self.reachable = Reachable::new();
        }
    }

    fn explain(&self, before: &[Group<S::State>], position: usize) -> String {
        const SHOWN_MAX: usize = 6;
        let mut text = String::new();
        let words = |pending: &Pending<S>| match &pending.value {
            Some(value) => format!("{:?} -> {value:?}", pending.request),
            None => format!("{:?}, unanswered", pending.request),
        };
        if let Some(culprit) = &self.pending[position] {
            let _ = write!(text, "no linearization explains {}", words(culprit));
        }
        let states: BTreeSet<String> = before.iter().map(|group| format!("{:?}", group.state)).collect();
        let states: Vec<String> = states.into_iter().take(SHOWN_MAX).collect();
        let _ = write!(text, "; state before: {}", states.join(" or "));
        let others = self.pending.iter().enumerate().filter(|(other, _)| *other != position);
        let others: Vec<String> = others.filter_map(|(_, pending)| pending.as_ref().map(words)).collect();
        if !others.is_empty() {
            let more = if others.len() > SHOWN_MAX { ", .." } else { "" };
            let _ = write!(text, "; concurrent: {}{more}", others[..others.len().min(SHOWN_MAX)].join(", "));
        }
        text
    }
}
