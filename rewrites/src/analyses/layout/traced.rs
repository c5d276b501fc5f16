//! The key of a state as a function of an earlier element, and the position of a routing key within it.

use super::Tracer;
use crate::Key;
use crate::analyses::lineage::{Memo, without_computations};
use crate::limits::KEY_CASES_MAX;
use std::slice;
use suki_ir::blocks::{BLOCK, block_key};
use suki_ir::syntax::spelled;
use suki_ir::{Op, OperatorId, Ty};
use suki_subset::limits::VALUE_MAX;
use suki_subset::{Passed, Type, Value};

/// A key with its argument, which is a function of the elements of the current stream.
///
/// The key is applied only when it is compared, as the checker does. The subset may know more about a call for one variant than for all.
#[derive(Clone, Debug)]
pub(super) struct Traced {
    pub key: Key,
    pub argument: Value,
}

impl Traced {
    /// Creates a key of the current elements themselves.
    pub fn of(key: &Key) -> Self {
        Self { key: key.clone(), argument: Value::Element }
    }

    /// Returns the same key for an earlier stream, from whose elements `output` makes the current ones.
    pub fn over(&self, output: &Value) -> Option<Self> {
        let argument = self.argument.rewritten(&|part| (*part == Value::Element).then(|| output.clone()));
        (argument.size() <= VALUE_MAX).then(|| Self { key: self.key.clone(), argument })
    }
}

/// Replaces the unknown parts of `value` by those of `other`.
fn completed(value: &Value, other: &Value) -> Value {
    let part = |name: &str, part: &Value| completed(part, &other.field(name));
    match value {
        _ if value.is_known() => value.clone(),
        Value::Tuple(items) => {
            Value::Tuple(items.iter().enumerate().map(|(at, it)| part(&at.to_string(), it)).collect())
        }
        Value::Made(name, fields) => {
            Value::Made(name.clone(), fields.iter().map(|(name, it)| (name.clone(), part(name, it))).collect())
        }
        _ if other.reads_element() => other.clone(),
        _ => value.clone(),
    }
}

/// Returns the position of which `route` is the block.
fn blocked(route: &Value) -> Option<&Value> {
    let Value::Operation(sign, Type::Int(Some("u64")), operands) = route else { return None };
    let [position, Value::Operation(size, ..)] = operands.as_slice() else { return None };
    (sign == "/" && size.parse() == Ok(BLOCK)).then_some(position)
}

impl Tracer<'_> {
    /// Returns the value of a key for the elements of `stream`.
    ///
    /// A plan that was written by hand may use types and functions outside the subset. Its structs are then taken from the text of the
    /// closure, and any other result equals only that of the same text.
    pub(super) fn value(&self, Traced { key, argument }: &Traced, stream: OperatorId) -> Value {
        match key {
            Key::Path(path) => path.iter().fold(argument.clone(), |of, name| of.field(name.trim_start_matches("r#"))),
            Key::Tuple(keys) => {
                let item = |key: &Key| self.value(&Traced { key: key.clone(), argument: argument.clone() }, stream);
                Value::tuple(keys.iter().map(item).collect())
            }
            Key::Closure(closure) => {
                let read =
                    |memo: &Memo, ty: &Ty| memo.subset().over(ty).result(closure.text(), Passed::ByReference, argument);
                let typed = read(&self.memo, self.element(stream));
                if typed.is_known() {
                    return typed;
                }
                let call = Value::Operation(closure.text().into(), Type::Other, vec![argument.clone()]);
                completed(&completed(&typed, &read(&Memo::without_items([closure]), &Ty::Unknown)), &call)
            }
        }
    }

    /// Follows a key of the output of the stateless operator `id` to its input.
    pub(super) fn before_stage(&self, traced: &Traced, id: OperatorId) -> Option<Traced> {
        let (stage, input) = (&self.plan.operator(id).op, self.input(id));
        let computed = match stage {
            Op::KeyBy(key) => Some(key.clone()),
            Op::Map(map) => crate::analyses::lineage::tag_of(map),
            _ => None,
        };
        if let Some(computed) = computed {
            let group = Traced::of(&Key::Closure(computed));
            return match self.value(traced, id) == Value::Element.field("0") {
                true => Some(group),
                false => traced.over(&Value::tuple(vec![self.value(&group, input), Value::Element])),
            };
        }
        let mut output = Value::clone(&self.memo.output(stage, self.element(input)));
        if !output.is_known() {
            output = completed(&output, &Memo::without_items(stage.closures()).output(stage, &Ty::Unknown));
        }
        // Only the parts that the key reads are followed, so the others cannot exceed the limit on size.
        let narrowed = match &traced.key {
            Key::Closure(_) => traced.clone(),
            _ => Traced { key: Key::whole(), argument: self.value(traced, id) },
        };
        narrowed.over(&without_computations(&output))
    }

    /// Lists the ways to write `route` as fields of a state's key. Both are keys of the elements of `stream`.
    ///
    /// There are several if these elements have the same value in two fields. Those of another path need not.
    pub(super) fn within(&self, state: &Traced, route: &Key, stream: OperatorId) -> Vec<Key> {
        let (state, route) = (self.value(state, stream), self.value(&Traced::of(route), stream));
        self.by_variants((&state, &route), &[], &mut { KEY_CASES_MAX }).unwrap_or_default()
    }

    /// Finds the fields that equal `route` for each variant that reaches the state. The route of the others does not matter.
    fn by_variants(&self, (state, route): (&Value, &Value), decided: &[Value], budget: &mut usize) -> Option<Vec<Key>> {
        *budget = budget.checked_sub(1)?;
        Some(self.fields(state, route)).filter(|found| !found.is_empty()).or_else(|| {
            let (subject, variant) = route.undecided(decided)?;
            let decided = [decided, slice::from_ref(subject)].concat();
            let cases = self.memo.subset().variants(variant).into_iter();
            let cases = cases.map(|case| (state.assuming(subject, case), route.assuming(subject, case)));
            let reaching = cases.filter(|(state, _)| *state != Value::Never);
            let mut found = reaching.map(|(state, route)| self.by_variants((&state, &route), &decided, budget));
            let first = found.next()??;
            found.try_fold(first, |all, other| Some(common(all, other?)))
        })
    }

    fn fields(&self, state: &Value, route: &Value) -> Vec<Key> {
        if !route.is_known() {
            return Vec::new();
        }
        let mut found = Vec::from_iter(self.positions(state, route).into_iter().map(Key::Path));
        if let Some(position) = blocked(route).filter(|_| found.is_empty()) {
            found.extend(self.positions(state, position).iter().map(|path| Key::Closure(block_key(path))));
        }
        if let Value::Tuple(items) = route {
            let tuples = items.iter().fold(vec![Vec::new()], |tuples: Vec<Vec<Key>>, item| {
                let mut fields = self.fields(state, item);
                // The back ends evaluate a block only as a whole key.
                fields.retain(|field| !matches!(field, Key::Closure(_)));
                let longer =
                    tuples.iter().flat_map(|it| fields.iter().map(|last| [&it[..], slice::from_ref(last)].concat()));
                longer.take(KEY_CASES_MAX).collect()
            });
            found.extend(tuples.into_iter().map(Key::Tuple));
        }
        found
    }

    fn positions(&self, state: &Value, route: &Value) -> Vec<Vec<String>> {
        let inside = |name: &str, value: &Value| {
            Vec::from_iter(self.positions(value, route).into_iter().map(|rest| [vec![spelled(name)], rest].concat()))
        };
        match (state, route) {
            _ if state == route => vec![Vec::new()],
            (Value::Tuple(items), _) => {
                items.iter().enumerate().flat_map(|(at, item)| inside(&at.to_string(), item)).collect()
            }
            (Value::Made(name, fields), _) if self.structs.contains(name) => {
                fields.iter().flat_map(|(name, value)| inside(name, value)).collect()
            }
            (_, Value::Field(of, name)) => {
                self.positions(state, of).into_iter().map(|outer| [outer, vec![spelled(name)]].concat()).collect()
            }
            _ => Vec::new(),
        }
    }
}

/// Returns the items of `one` that `other` has too.
pub(super) fn common<T: PartialEq>(mut one: Vec<T>, other: Vec<T>) -> Vec<T> {
    one.retain(|item| other.contains(item));
    one
}
