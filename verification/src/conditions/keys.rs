//! Keys: the functions that they compute, whether they may be hashed, and what determines them.

use crate::limits;
use std::cell::RefCell;
use suki_certificate::{Distribution, Key};
use suki_ir::{Closure, Ty};
use suki_subset::{Passed, Reader, Subset, Value};

/// The keys and closures of one plan.
pub struct Keys<'a> {
    pub subset: &'a Subset,
    /// The reader for the current element type.
    reader: RefCell<Reader<'a>>,
}

/// Returns whether a closure can be parsed safely: it is short, or a program could contain it.
fn is_within_limits(closure: &Closure) -> bool {
    let program = || format!("process p; let keys = p.interval(1s).map({closure});");
    closure.text().len() <= limits::UNFOLDED_MAX || suki_ir::parse(&program()).1.is_empty()
}

impl<'a> Keys<'a> {
    pub fn new(subset: &'a Subset) -> Self {
        Self { subset, reader: RefCell::new(subset.over(&Ty::Unknown)) }
    }

    /// Sets the type of the elements that all following keys are applied to.
    pub fn over(&self, element: &Ty) {
        self.reader.replace(self.subset.over(element));
    }

    /// Checks that a claimed key is small. Its closures are never run, only read within the limits of the subset.
    pub(crate) fn is_admissible(&self, distribution: &Distribution) -> Result<(), String> {
        let Distribution::Hash(key) = distribution else { return Ok(()) };
        let (mut open, mut parts) = (vec![key], 0);
        while let Some(key) = open.pop() {
            parts += 1;
            match key {
                Key::Path(path) => parts += path.len(),
                Key::Tuple(keys) => open.extend(keys),
                Key::Closure(closure) if is_within_limits(closure) && closure.parsed().is_some() => {}
                Key::Closure(_) => return Err("the key is no closure within the limits of the language".into()),
            }
            if parts + open.len() > limits::KEY_PARTS_MAX {
                return Err("KEY_PARTS_MAX is exceeded".into());
            }
        }
        Ok(())
    }

    fn apply(&self, key: &Key, element: &Value) -> Value {
        match key {
            Key::Path(path) => path.iter().fold(element.clone(), |value, name| value.field(name)),
            Key::Tuple(keys) => Value::tuple(keys.iter().map(|key| self.apply(key, element)).collect()),
            Key::Closure(closure) => self.borrowed(closure.text(), element),
        }
    }

    /// Applies `key` to `element`, and fails unless the result is known.
    pub fn of(&self, key: &Key, element: &Value) -> Result<Value, String> {
        let value = self.apply(key, element);
        value.known().map_err(|unknown| format!("the key `{key}` cannot be read from its input: {unknown}"))?;
        Ok(value)
    }

    /// Checks that both keys are one function of the element.
    pub fn same(&self, a: &Key, b: &Key) -> Result<(), String> {
        self.same_over(a, &self.of(b, &Value::Element)?, b)
    }

    /// Checks that `key` is the function `expected`, which is `other` of elements that may have another type.
    pub(crate) fn same_over(&self, key: &Key, expected: &Value, other: &Key) -> Result<(), String> {
        if self.of(key, &Value::Element)? == *expected {
            return Ok(());
        }
        Err(format!("partitioned by `{key}` on one side and by `{other}` on the other"))
    }

    /// Checks that the closure of a move or hop computes `key`, and cannot panic: it sees elements that the program would drop first.
    pub fn computed_by(&self, key: &Key, closure: &str) -> Result<(), String> {
        if self.borrowed(closure, &Value::Element) != self.of(key, &Value::Element)? {
            return Err(format!("the key `{key}` differs from the result of `{closure}`"));
        }
        let total = self.reader.borrow().total(closure, Passed::ByReference);
        total.map_err(|unknown| format!("the key `{key}` may fail where the program does not: {unknown}"))
    }

    /// Checks that `key` of `result` is `before` of the element. For a variant of an enum that has no result, `before` may be anything.
    pub fn pulled_back(&self, key: &Key, result: &Value, before: &Value) -> Result<(), String> {
        let after = self.of(key, result)?;
        if after == *before || self.reader.borrow().is_copy(&after, before) {
            return Ok(());
        }
        Err(format!("the key `{key}` is not the key of the input, pulled back through the closure"))
    }

    /// Returns the result of a closure that consumes the element.
    pub fn consumed(&self, closure: &str) -> Value {
        self.reader.borrow().result(closure, Passed::ByValue, &Value::Element)
    }

    /// Checks that a closure that consumes the element cannot panic.
    pub fn total(&self, closure: &str) -> Result<(), String> {
        self.reader.borrow().total(closure, Passed::ByValue).map_err(|unknown| unknown.to_string())
    }

    /// Returns whether no value of the type `element` passes two filters.
    pub fn are_exclusive(&self, element: &Ty, one: &suki_ir::Op, other: &suki_ir::Op) -> bool {
        self.subset.over(element).are_exclusive(one, other)
    }

    /// Returns the result of a closure that borrows `argument`.
    pub fn borrowed(&self, closure: &str, argument: &Value) -> Value {
        self.reader.borrow().result(closure, Passed::ByReference, argument)
    }

    /// Checks that elements for which a scan accesses the same entry of its state have the same `key`.
    pub(crate) fn determined_by_entry(&self, key: &Key, init: &str, step: &str) -> Result<(), String> {
        let accesses = self.reader.borrow().accesses(init, step);
        let accesses = accesses.map_err(|unknown| format!("global state is partitioned: {unknown}"))?;
        let separated = accesses.are_separated_by(&self.of(key, &Value::Element)?);
        separated
            .map_err(|unknown| format!("`{key}` does not determine which state entry an element accesses: {unknown}"))
    }

    /// Checks that `key` of each result of a scan over tables is `before` of the element that causes it.
    pub(crate) fn copied_by_scan(&self, key: &Key, before: &Key, init: &str, step: &str) -> Result<(), String> {
        let (reader, expected) = (self.reader(), self.of(before, &Value::Element)?);
        let results = reader.pushed(init, step).map_err(|unknown| format!("its results are unknown: {unknown}"))?;
        if results.iter().all(|result| reader.is_copy(&self.apply(key, result), &expected)) {
            return Ok(());
        }
        Err(format!("`{key}` of a result may differ from `{before}` of its input"))
    }

    /// Returns the reader for the current element type.
    pub fn reader(&self) -> Reader<'a> {
        self.reader.borrow().clone()
    }

    /// Checks that `key` depends on nothing but the first component: the key of a keyed stream or of a join.
    pub(crate) fn determined_by_first(&self, key: &Key) -> Result<(), String> {
        if self.of(key, &Value::Element)?.is_determined_by_first() {
            return Ok(());
        }
        Err(format!("`{key}` is not determined by the group key"))
    }

    /// Checks that `key` of the element may be hashed.
    pub fn canonical(&self, key: &Key) -> Result<(), String> {
        let hashable = self.reader.borrow().hashable(&self.of(key, &Value::Element)?);
        hashable.map_err(|unknown| format!("`{key}` does not have a valid key type: {unknown}"))
    }

    /// Checks that elements of type `element` agree on `key` if their values of `group` are equal. The key reads nothing else.
    pub fn keeps_groups(&self, element: &Ty, group: &Value, key: &Key) -> Result<(), String> {
        let reader = self.subset.over(element);
        let value = Keys { subset: self.subset, reader: reader.clone().into() }.apply(key, &Value::Element);
        if reader.hashable(group).is_ok() || reader.follows_from_equality(group, &value) {
            return Ok(());
        }
        Err(format!("`{}` is not a valid key type: equal values may differ in `{key}`", reader.type_of(group)))
    }

    /// Checks that equality of a type is equality of its encoding.
    pub(crate) fn canonical_type(&self, ty: &Ty) -> Result<(), String> {
        self.subset
            .over(ty)
            .hashable(&Value::Element)
            .map_err(|_| format!("`{ty}` is not a valid key type: equal values may have different encodings"))
    }

    /// Returns the type of the first component of a pair.
    pub fn first(&self, element: &Ty) -> Ty {
        match element.peeled() {
            Ty::Tuple(items) => items.first().cloned().unwrap_or(Ty::Unknown),
            _ => Ty::Unknown,
        }
    }
}
