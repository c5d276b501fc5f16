//! Confirmation of the optimizer's guesses by the subset that the checker reads.
//!
//! The readers in this module's siblings know no types and may be wrong. A key is offered only if `suki-subset` agrees, so the
//! checker has no reason to refuse the plan.

use super::{Known, Memo};
use crate::Key;
use std::rc::Rc;
use suki_ir::{Closure, Op, Ty};
use suki_subset::{Passed, Reader, Subset, Unknown, Value};

/// The subset of one program, with its answers so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Confirmed {
    pub subset: Rc<Subset>,
    keys: Known<Ty, bool>,
    routes: Known<(Closure, Ty), bool>,
    results: Known<(Vec<Op>, Ty), Rc<Value>>,
    splits: Known<(Closure, Closure, Ty, Key), bool>,
}

impl Confirmed {
    pub fn new(subset: Subset) -> Self {
        Self { subset: Rc::new(subset), ..Self::default() }
    }
}

fn apply(reader: &Reader<'_>, key: &Key, element: &Value) -> Value {
    match key {
        Key::Path(path) => path.iter().fold(element.clone(), |value, name| value.field(name)),
        Key::Tuple(keys) => Value::tuple(keys.iter().map(|key| apply(reader, key, element)).collect()),
        Key::Closure(closure) => reader.result(closure.text(), Passed::ByReference, element),
    }
}

/// Returns the output of a stateless operator for `input`, if each input has at most one.
fn output(reader: &Reader<'_>, input: Value, stage: &Op) -> Option<Value> {
    Some(match stage {
        Op::Filter(_) | Op::Entries | Op::Unordered => input,
        Op::Map(f) => reader.result(f.text(), Passed::ByValue, &input),
        Op::FilterMap(f) => reader.result(f.text(), Passed::ByValue, &input).if_some(),
        Op::KeyBy(f) => Value::tuple(vec![reader.result(f.text(), Passed::ByReference, &input), input]),
        Op::Keys => input.field("0"),
        Op::Values => input.field("1"),
        _ => return None,
    })
}

impl Memo {
    /// Returns the subset in which the checker reads the closures of the program.
    pub fn subset(&self) -> &Subset {
        &self.confirmed.subset
    }

    /// Returns whether equal values of a type have equal encodings.
    pub(crate) fn is_key(&self, ty: &Ty) -> bool {
        self.confirmed.keys.get(ty, || self.subset().over(ty).hashable(&Value::Element).is_ok())
    }

    /// Returns whether `key` is a known function of the element with a hashable result, and cannot panic.
    pub(crate) fn can_route(&self, key: &Key, element: &Ty) -> bool {
        let is_hashable = || {
            let reader = self.subset().over(element);
            reader.hashable(&apply(&reader, key, &Value::Element)).is_ok()
        };
        match key {
            Key::Path(_) => is_hashable(),
            Key::Tuple(keys) => keys.iter().all(|key| self.can_route(key, element)),
            Key::Closure(closure) => self.confirmed.routes.get(&(closure.clone(), element.clone()), || {
                is_hashable() && self.subset().over(element).total(closure.text(), Passed::ByReference).is_ok()
            }),
        }
    }

    /// Pulls `key` back through stateless operators whose input has the type `element`, if the subset confirms the result.
    pub(crate) fn pull_back_confirmed(&self, key: &Key, stages: &[Op], element: &Ty) -> Option<Key> {
        self.pull_back(key, stages).filter(|before| self.is_same_key(key, stages, before, element))
    }

    /// Returns whether `key` of the output of `stages` is `before` of their input.
    pub(crate) fn is_same_key(&self, key: &Key, stages: &[Op], before: &Key, element: &Ty) -> bool {
        let reader = self.subset().over(element);
        let result = self.confirmed.results.get(&(stages.to_vec(), element.clone()), || {
            let result = stages.iter().try_fold(Value::Element, |input, stage| output(&reader, input, stage));
            Rc::new(result.unwrap_or(Value::Never))
        });
        let after = apply(&reader, key, &result);
        after.is_known() && after == apply(&reader, before, &Value::Element)
    }

    /// Returns whether `key` of the quorum key that `group` computes is `before` of a vote with its member.
    pub(crate) fn is_same_vote_key(&self, key: &Key, group: &Closure, before: &Key, vote: &Ty) -> bool {
        let reader = self.subset().over(vote);
        let after = apply(&reader, key, &reader.result(group.text(), Passed::ByReference, &Value::Element.field("1")));
        after.is_known() && after == apply(&reader, before, &Value::Element)
    }

    /// Returns whether elements with different values of `key` access different entries of a scan's state.
    pub(crate) fn separates(&self, key: &Key, init: &Closure, step: &Closure, element: &Ty) -> bool {
        self.confirmed.splits.get(&(init.clone(), step.clone(), element.clone(), key.clone()), || {
            let reader = self.subset().over(element);
            let accesses = reader.accesses(init.text(), step.text());
            accesses.and_then(|accesses| accesses.are_separated_by(&apply(&reader, key, &Value::Element))).is_ok()
        })
    }

    /// Returns the reason why elements cannot be routed by the closure `key`.
    pub fn why_not_routed(&self, key: &Closure, element: &Ty) -> Option<Unknown> {
        let reader = self.subset().over(element);
        let hashable = reader.hashable(&reader.result(key.text(), Passed::ByReference, &Value::Element));
        hashable.and_then(|()| reader.total(key.text(), Passed::ByReference)).err()
    }

    /// Returns the reason why a `scan` that has tables cannot be partitioned. With `by_fields`, closures cannot route.
    pub fn why_whole(&self, init: &Closure, step: &Closure, element: &Ty, by_fields: bool) -> Option<Unknown> {
        if !self.subset().has_table(init.text()) && !super::TABLES.iter().any(|table| init.text().contains(table)) {
            return None;
        }
        let entries = self.entries(init, step);
        let keys =
            || entries.keys.iter().map(|entry| &entry.key).filter(|key| !by_fields || matches!(key, Key::Path(_)));
        if keys().any(|key| self.can_route(key, element) && self.separates(key, init, step, element)) {
            return None;
        }
        let outside =
            self.subset().over(element).accesses(init.text(), step.text()).and_then(|accesses| accesses.known());
        let partial = || {
            keys().find_map(|key| if let Key::Closure(key) = key { self.why_not_routed(key, element) } else { None })
        };
        let no_key = || Unknown {
            expression: "the step".into(),
            reason: "has no key that the optimizer finds in all of its table accesses and can route by",
            fix: "compute the key in a `map` before the `scan`, and start the key of every entry with that field",
        };
        Some(outside.err().or_else(partial).unwrap_or_else(no_key))
    }
}
