//! Just-in-time linearization of the operations on one key (Lowe, "Testing for linearizability", 2017; after Wing and
//! Gong, 1993).
//!
//! A configuration is a state with the set of pending operations that have taken effect in it. Operations take effect
//! only when the return of some operation requires it, so few configurations exist at a time. All of them are kept, and
//! there is no backtracking.
//!
//! Two facts keep their number low. The results of pending operations are already known, since only decided prefixes
//! are checked, so an operation is tried only in states that give its result. And an operation that does not change the
//! state takes effect at once, as reads do: if it is possible anywhere in a valid order, it is possible here. One that is no
//! read, such as the removal of what is not there, may still take effect later instead, where it does change the state.
//! [`Reachable`] tells the two apart.

use super::pending::{Pending, Positions};
use super::reachable::Reachable;
use super::spec::Spec;
use super::verdict::Verdict;
use crate::limits::{CONCURRENT_MAX, CONFIGURATIONS_MAX, LATER_EFFECTS_MAX};
use rustc_hash::FxHashSet;
use std::fmt::Write;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Configuration<T> {
    state: T,
    done: Positions,
    /// Those of them that have changed nothing so far.
    idle: Positions,
}

impl<T> Configuration<T> {
    /// Lets all pending operations take effect that do not change the state.
    fn apply_no_ops<S: Spec<State = T>>(&mut self, spec: &S, pending: &[Option<Pending<S>>]) {
        for (position, pending) in pending.iter().enumerate() {
            if !self.done.has(position) && pending.as_ref().is_some_and(|it| it.is_no_op(spec, &self.state)) {
                self.done.insert(position);
                self.idle.insert(position);
            }
        }
    }
}

/// All configurations that explain the operations on one key so far.
pub(super) struct Configurations<S: Spec> {
    pending: Vec<Option<Pending<S>>>,
    configurations: Vec<Configuration<S::State>>,
    /// Whether some were left out, since there were too many ways in which an operation could have changed the state later.
    is_partial: bool,
    reachable: Reachable<S>,
}

impl<S: Spec> Configurations<S> {
    pub(super) fn new(spec: &S) -> Self {
        let first = Configuration { state: spec.init(), done: Positions::default(), idle: Positions::default() };
        Self { pending: Vec::new(), configurations: vec![first], is_partial: false, reachable: Reachable::new() }
    }

    /// Begins an operation; returns its position among the pending ones.
    pub(super) fn invoked(&mut self, spec: &S, request: S::Request, value: Option<S::Value>) -> Result<usize, Verdict> {
        let position = self.pending.iter().position(Option::is_none).unwrap_or(self.pending.len());
        if position == CONCURRENT_MAX {
            return Err(Verdict::Unknown(format!("more than {CONCURRENT_MAX} operations are concurrent on one key")));
        }
        if position == self.pending.len() {
            self.pending.push(None);
        }
        let begun = Pending { request, value };
        for configuration in &mut self.configurations {
            if begun.is_no_op(spec, &configuration.state) {
                configuration.done.insert(position);
                configuration.idle.insert(position);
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
        let before = std::mem::take(&mut self.configurations);
        // Determined when the operation is first seen to change nothing.
        let mut is_read_only = None;
        let (reachable, all) = (&mut self.reachable, &self.pending);
        let mut may_act_later = |configuration: &Configuration<S::State>| {
            configuration.idle.has(position)
                && !*is_read_only.get_or_insert_with(|| {
                    let states = before.iter().map(|configuration| &configuration.state);
                    all[position].as_ref().is_some_and(|operation| reachable.is_read_only(spec, all, states, operation))
                })
        };
        let mut after: Vec<_> = before.iter().filter(|it| it.done.has(position)).cloned().collect();
        let mut open: Vec<_> =
            before.iter().filter(|it| !it.done.has(position) || may_act_later(it)).cloned().collect();
        let mut seen: FxHashSet<Configuration<S::State>> = FxHashSet::default();
        let mut later = 0;
        while let Some(configuration) = open.pop() {
            // What follows is only of interest where the operation changes the state after all.
            let is_idle = configuration.idle.has(position);
            for (next, pending) in self.pending.iter().enumerate() {
                let Some(pending) = pending else { continue };
                let was_idle = configuration.idle.has(next);
                if configuration.done.has(next) && !was_idle {
                    continue;
                }
                let Some(state) = pending.effect(spec, &configuration.state) else { continue };
                if was_idle && state == configuration.state {
                    continue;
                }
                let mut child =
                    Configuration { state, done: configuration.done.clone(), idle: configuration.idle.clone() };
                child.done.insert(next);
                child.idle.remove(next);
                child.apply_no_ops(spec, all);
                if child.done.has(position) && !(is_idle && child.idle.has(position)) {
                    after.push(child.clone());
                }
                let stays_idle = may_act_later(&child);
                if child.done.has(position) && !stays_idle {
                    continue;
                }
                if stays_idle && later == LATER_EFFECTS_MAX {
                    self.is_partial |= !seen.contains(&child);
                } else if seen.insert(child.clone()) {
                    later += usize::from(stays_idle);
                    open.push(child);
                }
            }
            // A single order passes through one configuration for each pending operation.
            if seen.len() + after.len() > CONFIGURATIONS_MAX + all.len() {
                return Err(Verdict::Unknown(format!(
                    "more than {CONFIGURATIONS_MAX} possible orders of one key's operations"
                )));
            }
        }
        if after.is_empty() && self.is_partial {
            return Err(Verdict::Unknown("too many possible orders of operations without an immediate effect".into()));
        }
        if after.is_empty() {
            return Err(Verdict::Violated(self.explain(&before, position)));
        }
        self.retire(position, after);
        Ok(())
    }

    /// Frees the position of an operation that has taken effect in all `configurations`, and continues with those.
    fn retire(&mut self, position: usize, mut configurations: Vec<Configuration<S::State>>) {
        self.pending[position] = None;
        while self.pending.last().is_some_and(Option::is_none) {
            self.pending.pop();
        }
        if self.pending.is_empty() {
            self.reachable = Reachable::new();
        }
        for configuration in &mut configurations {
            configuration.done.remove(position);
            configuration.idle.remove(position);
        }
        if configurations.len() > 1 {
            let mut distinct = FxHashSet::default();
            configurations.retain(|configuration| distinct.insert(configuration.clone()));
        }
        self.configurations = configurations;
    }

    fn explain(&self, before: &[Configuration<S::State>], position: usize) -> String {
        const SHOWN_MAX: usize = 6;
        let mut text = String::new();
        let words = |pending: &Pending<S>| match &pending.value {
            Some(value) => format!("{:?} -> {value:?}", pending.request),
            None => format!("{:?}, unanswered", pending.request),
        };
        if let Some(culprit) = &self.pending[position] {
            let _ = write!(text, "no linearization explains {}", words(culprit));
        }
        let mut seen = FxHashSet::default();
        let states = before.iter().map(|configuration| &configuration.state).filter(|state| seen.insert(*state));
        let states: Vec<String> = states.take(SHOWN_MAX).map(|state| format!("{state:?}")).collect();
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
